//! The tower layer that authorises every call.

use super::{
    Admitted, Denied, PresentedCertificate,
    call_limits::CallLimits,
    check_access,
    console_headers::ConsoleHeaders,
    revocable_body::{BodyDirection, RevocableBody},
    rules_of,
};
use crate::{
    caller::{Caller, Registry, Sessions},
    log_budget::LogBudget,
};
use http::{Request, Response};
use netguard_core::{identity::Role, time::Timestamp};
use std::{
    fmt,
    future::Future,
    net::SocketAddr,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
};
use tokio_util::sync::CancellationToken;
use tonic::body::Body;
use tower::{Layer, Service};

/// Reads the peer's address and certificate from a request's extensions.
pub type ReadPresented = fn(&http::Extensions) -> Option<(SocketAddr, PresentedCertificate)>;

type Answer<E> = Pin<Box<dyn Future<Output = Result<Response<Body>, E>> + Send>>;

/// The state of the layer, which all its services use.
struct LayerState {
    registry: Arc<dyn Registry>,
    sessions: Sessions,
    clock: fn() -> Timestamp,
    presented: ReadPresented,
    on_admitted: Box<dyn Fn(&Caller) + Send + Sync>,
    on_denied: Box<dyn Fn(&'static str) + Send + Sync>,
    log: LogBudget,
    calls: CallLimits,
}

/// Adds [`Authorise`] to every service of a listener.
#[derive(Clone)]
pub struct AuthoriseLayer {
    shared: Arc<LayerState>,
}

impl fmt::Debug for AuthoriseLayer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AuthoriseLayer").finish_non_exhaustive()
    }
}

impl AuthoriseLayer {
    /// Creates the layer. For the metrics, `on_admitted` is called for every admitted call, and `on_denied` with the
    /// reason of each refusal.
    pub fn new(
        registry: Arc<dyn Registry>,
        sessions: Sessions,
        clock: fn() -> Timestamp,
        presented: ReadPresented,
        on_admitted: impl Fn(&Caller) + Send + Sync + 'static,
        on_denied: impl Fn(&'static str) + Send + Sync + 'static,
    ) -> Self {
        let shared = LayerState {
            registry,
            sessions,
            clock,
            presented,
            on_admitted: Box::new(on_admitted),
            on_denied: Box::new(on_denied),
            log: LogBudget::default(),
            calls: CallLimits::default(),
        };
        Self { shared: Arc::new(shared) }
    }
}

impl<S> Layer<S> for AuthoriseLayer {
    type Service = Authorise<S>;

    fn layer(&self, inner: S) -> Authorise<S> {
        Authorise { inner, shared: self.shared.clone() }
    }
}

/// Passes a call on together with its [`Caller`], or refuses it.
#[derive(Clone)]
pub struct Authorise<S> {
    inner: S,
    shared: Arc<LayerState>,
}

impl<S> fmt::Debug for Authorise<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Authorise").finish_non_exhaustive()
    }
}

impl<S> Service<Request<Body>> for Authorise<S>
where
    S: Service<Request<Body>, Response = Response<Body>> + Clone + Send + 'static,
    S::Future: Send,
{
    type Response = Response<Body>;
    type Error = S::Error;
    type Future = Answer<S::Error>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        // `poll_ready` was called for this service, not for the clone, so this one has to take the call.
        let next = self.inner.clone();
        let mut inner = std::mem::replace(&mut self.inner, next);
        let shared = self.shared.clone();
        // Each step is boxed, so that a call that lasts for hours keeps the memory of none but the last.
        #[allow(clippy::async_yields_async, reason = "the first step is freed before the second runs")]
        let starting = Box::pin(async move {
            let call = IncomingCall {
                method: request.uri().path().to_owned(),
                presented: (shared.presented)(request.extensions()),
                console: ConsoleHeaders::read(request.headers()),
            };
            let answer: Self::Future = match admit(&shared, &call).await {
                Err(denied) => {
                    let refusal = refuse(&shared, &call, &denied);
                    Box::pin(async { Ok(refusal) })
                }
                Ok(None) => Box::pin(inner.call(request)),
                Ok(Some(caller)) => start_admitted(&shared, inner, request, caller).await,
            };
            answer
        });
        Box::pin(async {
            let answer = starting.await;
            answer.await
        })
    }
}

/// What the decision about a call depends on.
struct IncomingCall {
    method: String,
    presented: Option<(SocketAddr, PresentedCertificate)>,
    console: ConsoleHeaders,
}

async fn admit(shared: &LayerState, call: &IncomingCall) -> Result<Option<Caller>, Denied> {
    let (remote, presented) = call.presented.as_ref().ok_or(Denied::NoCertificate)?;
    let registry = shared.registry.as_ref();
    let renamed = presented.certificate.as_ref().and_then(|(uri, not_after)| {
        let (identity, generation) = registry.renamed(uri, presented.details.generation)?;
        let details = crate::caller::CertificateDetails { generation, is_renamed: true, ..presented.details };
        Some(PresentedCertificate {
            certificate: Some((identity.to_string(), *not_after)),
            details,
            ..*presented
        })
    });
    let presented = renamed.as_ref().unwrap_or(presented);
    let ConsoleHeaders { secret, client_address, is_background } = call.console;
    let check = || check_access(&call.method, presented, secret.as_ref(), registry, (shared.clock)());
    let mut access = check();
    let may_be_new = match &access {
        Err(Denied::NotEnrolled { .. } | Denied::RefusedCertificate { .. }) => true,
        Err(Denied::NotSignedIn) => secret.is_some(),
        _ => false,
    };
    if may_be_new {
        registry.catch_up().await;
        access = check();
    }
    if let Err(Denied::NotEnrolled { identity }) = &access {
        registry.note_unknown(identity);
    }
    Ok(access?.map(|Admitted { identity, not_after, person }| {
        let is_console = identity.role == Role::Console;
        Caller {
            spiffe: identity,
            person,
            client_address: client_address.filter(|_| is_console),
            is_background,
            remote: *remote,
            not_after,
            certificate: presented.details,
            session: CancellationToken::new(),
        }
    }))
}

fn refuse(shared: &LayerState, call: &IncomingCall, denied: &Denied) -> Response<Body> {
    let remote = call.presented.as_ref().map(|(remote, _)| remote.to_string());
    (shared.on_denied)(denied.reason());
    if shared.log.spend() {
        // The path comes from the caller and may contain control characters, which the debug format escapes.
        tracing::warn!(method = ?call.method, remote, reason = denied.reason(), "refused a call: {denied}");
    }
    denied.status().into_http()
}

async fn start_admitted<S>(
    shared: &LayerState,
    mut inner: S,
    mut request: Request<Body>,
    caller: Caller,
) -> Answer<S::Error>
where
    S: Service<Request<Body>, Response = Response<Body>, Future: Send + 'static>,
{
    (shared.on_admitted)(&caller);
    request.extensions_mut().insert(caller.clone());
    if let Some(row) = rules_of(request.uri().path()).filter(|row| !row.is_streaming) {
        let permits = shared.calls.acquire(&caller, row).await;
        let response = Box::pin(inner.call(request));
        return Box::pin(async move {
            let _permits = permits;
            response.await
        });
    }
    let session = caller.session.clone();
    let guard = Arc::new(shared.sessions.register(caller));
    let response = Box::pin(inner.call(request.map(|body| {
        Body::new(RevocableBody::new(BodyDirection::ToHandler, body, session.clone(), guard.clone()))
    })));
    Box::pin(async move {
        tokio::select! {
            response = response => {
                Ok(response?.map(|body| Body::new(RevocableBody::new(BodyDirection::ToCaller, body, session.clone(), guard.clone()))))
            }
            () = session.cancelled() => Ok(guard.end_status().into_http()),
        }
    })
}
