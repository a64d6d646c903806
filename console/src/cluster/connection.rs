//! Sends calls to a coordinator that answers.
//!
//! Invariant: a call that changes something is sent once. Whether it took effect is not known if no answer arrives, and its error says
//! so.

use super::{Cluster, health::Health};
use crate::{
    client::Client,
    credential::{Credential, add_client},
};
use bytes::Bytes;
use http::{HeaderMap, Request, Response};
use http_body_util::{BodyExt as _, Full};
use netguard_client::{
    cluster::{ClusterClock, parse_http_date},
    coordinators::Coordinators,
};
use netguard_proto::{RETRY_AFTER_METADATA, STALE_METADATA, methods::rules_of};
use std::{
    future::Future,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};
use tokio::{sync::Semaphore, time::timeout};
use tonic::{Code, Status, body::Body};
use tower::{Service, ServiceExt as _};

/// Most coordinators that are tried for a call.
const MAX_ATTEMPTS: usize = 3;
/// When to try again after too many calls at a time.
const BUSY_RETRY_SECONDS: u64 = 5;
/// The service whose answers say whether a leader confirmed them.
const CONFIRMED_SERVICE: &str = "/netguard.v1.AdminService/";

/// A connection to the cluster, for calls that all carry the same metadata. It is cheap to clone.
#[derive(Debug, Clone)]
pub struct Connection {
    coordinators: Coordinators,
    clock: ClusterClock,
    health: Health,
    metadata: HeaderMap,
    time_limit: Duration,
    places: Arc<Semaphore>,
}

impl Connection {
    pub(super) fn for_person(cluster: &Cluster, time_limit: Duration, credential: &Credential) -> Self {
        let mut metadata = HeaderMap::new();
        credential.add_to(&mut metadata);
        Self::new(cluster, time_limit, metadata, cluster.places.of(credential))
    }

    pub(super) fn for_console(cluster: &Cluster, time_limit: Duration, client: Option<Client>) -> Self {
        let mut metadata = HeaderMap::new();
        let Some(client) = client else {
            // The console's own call waits for nobody.
            return Self::new(cluster, time_limit, metadata, Arc::new(Semaphore::new(1)));
        };
        add_client(&mut metadata, client.address);
        Self::new(cluster, time_limit, metadata, Arc::clone(&cluster.places.strangers))
    }

    fn new(cluster: &Cluster, time_limit: Duration, metadata: HeaderMap, places: Arc<Semaphore>) -> Self {
        let Cluster { coordinators, clock, health, .. } = cluster.clone();
        Self { coordinators, clock, health, metadata, time_limit, places }
    }

    async fn send(self, request: Request<Body>) -> Result<Response<Body>, Status> {
        // The semaphore is never closed.
        let Ok(_place) = timeout(self.time_limit, self.places.acquire()).await else { return Err(busy()) };
        let (mut parts, body) = request.into_parts();
        parts.headers.extend(self.metadata.clone());
        let message = body.collect().await?.to_bytes();
        let is_read = is_read(parts.uri.path());
        let mut last = Status::unavailable("no coordinator answers");
        for _ in 0..MAX_ATTEMPTS {
            let (address, channel) = match self.coordinators.connect().await {
                Ok(connected) => connected,
                Err(error) => {
                    last = Status::unavailable(error.to_string());
                    break;
                }
            };
            let request = Request::from_parts(parts.clone(), Body::new(Full::<Bytes>::new(message.clone())));
            let failure = match timeout(self.time_limit, channel.oneshot(request)).await {
                Ok(Ok(answer)) if !(is_read && is_unavailable(&answer)) => {
                    if self.record(parts.uri.path(), answer.headers()) {
                        self.coordinators.leave(&address).await;
                    }
                    return Ok(answer);
                }
                Ok(Ok(_)) => Status::unavailable(format!("coordinator {address} cannot answer now")),
                Ok(Err(error)) => Status::unavailable(format!("the connection to {address} failed: {error}")),
                Err(_) => Status::unavailable(format!(
                    "coordinator {address} did not answer within {} s",
                    self.time_limit.as_secs()
                )),
            };
            self.coordinators.leave(&address).await;
            if !is_read {
                return Err(Status::unavailable(format!(
                    "{}; the change may have been made, so check before you repeat it",
                    failure.message()
                )));
            }
            last = failure;
        }
        self.health.record_unreachable();
        Err(last)
    }

    /// Records the time of an answer, and whether a leader confirmed it. Returns whether another coordinator should be tried next.
    fn record(&self, path: &str, headers: &HeaderMap) -> bool {
        let date = headers.get("date").and_then(|date| date.to_str().ok());
        self.clock.set(date.and_then(parse_http_date));
        if path.starts_with(CONFIRMED_SERVICE) {
            return self.health.record_answer(!headers.contains_key(STALE_METADATA));
        }
        self.health.record_reachable();
        false
    }
}

impl Service<Request<Body>> for Connection {
    type Response = Response<Body>;
    type Error = Status;
    type Future = Pin<Box<dyn Future<Output = Result<Response<Body>, Status>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Status>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        Box::pin(self.clone().send(request))
    }
}

/// Returns the refusal of a call that had no place in time.
fn busy() -> Status {
    let mut status =
        Status::resource_exhausted("too many requests at a time: wait for the answers to the others");
    status.metadata_mut().insert(RETRY_AFTER_METADATA, BUSY_RETRY_SECONDS.into());
    status
}

/// Returns whether a call changes nothing, so that it can be sent again. `path` is `/package.Service/Call`.
fn is_read(path: &str) -> bool {
    rules_of(path).is_some_and(|rules| rules.is_read_only)
}

/// Returns whether an answer is a refusal with which another coordinator may be tried. Such an answer has its status in the headers.
fn is_unavailable(answer: &Response<Body>) -> bool {
    Status::from_header_map(answer.headers()).is_some_and(|status| status.code() == Code::Unavailable)
}

#[cfg(test)]
mod tests {
    use super::{super::places::MAX_OF_PERSON, *};
    use crate::testing::{FakeCoordinator, visitor_credential};
    use netguard_proto::v1;

    #[test]
    fn only_reads_are_repeated() {
        for (call, expected) in [
            ("ListDecisions", true),
            ("GetStatus", true),
            ("Preview", true),
            ("Block", false),
            ("ApplyPolicy", false),
            ("SignIn", false),
            ("RevertRollout", false),
            ("TestOutput", false),
        ] {
            assert_eq!(is_read(&format!("/netguard.v1.AdminService/{call}")), expected, "{call}");
        }
    }

    #[tokio::test]
    async fn a_read_goes_to_another_coordinator_when_one_cannot_answer() {
        let fake = FakeCoordinator::start().await;
        let mut refuse = true;
        fake.answer("GetStatus", move |_: v1::GetStatusRequest| {
            if std::mem::take(&mut refuse) {
                return Err(Status::unavailable("it stops"));
            }
            Ok(v1::Status { version: "1.2.3".into(), ..v1::Status::default() })
        });
        let cluster = fake.cluster();
        let answer = cluster.as_person(&visitor_credential()).get_status(v1::GetStatusRequest {}).await;
        assert_eq!(answer.unwrap().into_inner().version, "1.2.3");
        assert_eq!(fake.calls("GetStatus"), 2);
        assert_eq!(fake.metadata("GetStatus", "authorization"), "Bearer session");
    }

    #[tokio::test]
    async fn a_change_is_sent_once_and_its_refusal_is_returned() {
        let fake = FakeCoordinator::start().await;
        fake.answer("Block", |_: v1::BlockRequest| -> Result<v1::WriteResponse, _> {
            Err(Status::unavailable("no leader"))
        });
        let refused =
            fake.cluster().as_person(&visitor_credential()).block(v1::BlockRequest::default()).await;
        assert_eq!(refused.unwrap_err().message(), "no leader");
        assert_eq!(fake.calls("Block"), 1);
    }

    #[tokio::test]
    async fn a_person_with_many_calls_in_progress_delays_nobody_else() {
        let fake = FakeCoordinator::start().await;
        fake.answer("GetStatus", |_: v1::GetStatusRequest| Ok(v1::Status::default()));
        let (cluster, busy) = (fake.cluster(), visitor_credential());
        let places = cluster.places.of(&busy);
        let _in_progress = places.acquire_many(MAX_OF_PERSON).await.unwrap();
        let mut of_busy = cluster.as_person_within(Duration::from_millis(1), &busy);
        let refused = of_busy.get_status(v1::GetStatusRequest {}).await.unwrap_err();
        assert_eq!(refused.code(), Code::ResourceExhausted, "{refused}");
        assert_eq!(fake.calls("GetStatus"), 0);
        let other = Credential::new("other", Client { address: [192, 0, 2, 9].into(), port: None }).unwrap();
        cluster.as_person(&other).get_status(v1::GetStatusRequest {}).await.unwrap();
    }
}
