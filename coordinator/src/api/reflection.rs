//! gRPC's reflection, with which clients such as grpcurl find the services and their messages.

use http::{Request, Response};
use netguard_daemon::BoxFuture;
use std::{
    convert::Infallible,
    sync::{Arc, OnceLock},
    task::{Context, Poll},
};
use tonic::{Status, body::Body, server::NamedService, service::Routes};
use tonic_reflection::{
    pb::{v1, v1alpha},
    server::{Builder, Error},
};
use tower::{Service, ServiceExt as _};

/// The largest request: the name of a file or a symbol.
const MAX_REQUEST_BYTES: usize = 4 << 10;

/// Adds both versions of the protocol, which list `services` and those of gRPC itself. Many clients know only the older
/// one.
pub(crate) fn add_to(routes: Routes, services: Vec<&'static str>) -> Routes {
    let same = services.clone();
    let current = move || Ok(builder(&services).build_v1()?.max_decoding_message_size(MAX_REQUEST_BYTES));
    let older = move || Ok(builder(&same).build_v1alpha()?.max_decoding_message_size(MAX_REQUEST_BYTES));
    routes.add_service(BuiltOnFirstCall::new(current)).add_service(BuiltOnFirstCall::new(older))
}

fn builder(services: &[&'static str]) -> Builder<'static> {
    let builder = Builder::configure()
        .register_encoded_file_descriptor_set(netguard_proto::FILE_DESCRIPTOR_SET)
        .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
        .register_encoded_file_descriptor_set(v1::FILE_DESCRIPTOR_SET)
        .register_encoded_file_descriptor_set(v1alpha::FILE_DESCRIPTOR_SET);
    let of_grpc = [
        tonic_health::pb::health_server::SERVICE_NAME,
        v1::server_reflection_server::SERVICE_NAME,
        v1alpha::server_reflection_server::SERVICE_NAME,
    ];
    services.iter().chain(&of_grpc).fold(builder, |builder, name| builder.with_service_name(*name))
}

/// A service that takes no memory until it is called. Reflection copies and indexes all protocol files, and most
/// coordinators never need that.
#[derive(Clone)]
struct BuiltOnFirstCall<S> {
    build: Arc<dyn Fn() -> Result<S, Error> + Send + Sync>,
    built: Arc<OnceLock<Result<S, Error>>>,
}

impl<S> BuiltOnFirstCall<S> {
    fn new(build: impl Fn() -> Result<S, Error> + Send + Sync + 'static) -> Self {
        Self { build: Arc::new(build), built: Arc::default() }
    }
}

impl<S: NamedService> NamedService for BuiltOnFirstCall<S> {
    const NAME: &'static str = S::NAME;
}

impl<S> Service<Request<Body>> for BuiltOnFirstCall<S>
where
    S: Service<Request<Body>, Response = Response<Body>, Error = Infallible> + Clone + Send + 'static,
    S::Future: Send,
{
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Response<Body>, Infallible>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        match self.built.get_or_init(|| (self.build)()) {
            Ok(service) => Box::pin(service.clone().oneshot(request)),
            Err(error) => {
                let status = Status::internal(format!("the protocol files cannot be read: {error}"));
                Box::pin(async move { Ok(status.into_http()) })
            }
        }
    }
}
