//! A client for all coordinators of a cluster: each call goes to one that answers.
//!
//! Invariants: a call that would take effect twice if it were sent twice is only sent again with an id that
//! prevents this; every call has a time limit.

use crate::{
    BoxFuture,
    connection::{self, ClientError, Connector, Lane},
    endpoints::Endpoints,
    enrolment::request_renewal,
    failure::{Failure, failure_from_status, is_unreachable},
    gateway::{self, Gateway},
    identity::{Identity, IdentityDir},
    known_coordinators::KnownCoordinators,
    operator::{RenewalLock, identity_directory, load_identity},
    renewal::{self, RenewedCertificate},
};
use anyhow::Context as _;
use netguard_proto::{
    COORDINATOR_SERVER_NAME, LOCAL_READ_METADATA, MAX_LIST_BYTES, STALE_METADATA,
    v1::{self, GetStatusRequest, admin_service_client::AdminServiceClient},
};
use std::{
    any::Any,
    collections::VecDeque,
    path::PathBuf,
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant, SystemTime},
};
use time::{PrimitiveDateTime, macros::format_description};
use tokio::time::timeout;
use tonic::{
    Request, Response, Status,
    metadata::{MetadataMap, MetadataValue},
    service::{Interceptor, interceptor::InterceptedService},
    transport::Channel,
};

/// Longest wait for an answer. A write may wait 10 s for the election of a new leader.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(15);
/// Longest wait for a renewal. It is tried hours before the certificate expires, so nobody has to wait longer for it.
const RENEW_TIMEOUT: Duration = Duration::from_secs(4);
/// A certificate that seems to have expired at most this long ago is still offered for renewal, because this host's
/// clock may be ahead. The cluster refuses one that has really expired.
const MAX_CLOCK_ERROR: Duration = Duration::from_secs(72 * 3600);
/// Clock differences up to this are ignored: a coordinator's clock is read from an HTTP header in whole seconds,
/// and the answer takes some time.
pub const CLOCK_TOLERANCE: Duration = Duration::from_secs(3);

/// A client of `AdminService`.
pub type Client = AdminServiceClient;

type AnyAnswer = Box<dyn Any + Send>;
type AnyCall<'a> = dyn Fn(Client) -> BoxFuture<'a, Result<Response<AnyAnswer>, Status>> + Sync + 'a;

/// Marks requests that a coordinator may answer from its own data, even if that is out of date.
#[derive(Debug, Clone, Copy)]
pub struct ReadConsistency {
    stale: bool,
}

impl Interceptor for ReadConsistency {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        if self.stale {
            request.metadata_mut().insert(LOCAL_READ_METADATA, MetadataValue::from_static("1"));
        }
        Ok(request)
    }
}

/// Whether a call may be sent to a second coordinator when the first one did not answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Retry {
    /// The call only reads, or has the same effect when it is repeated.
    Safe,
    /// The call could take effect twice.
    Never,
}

/// How to reach a cluster, as given on a command line.
#[derive(Debug, Clone, Default)]
pub struct ClusterOptions {
    /// `host:port` of the coordinators.
    pub servers: Vec<String>,
    /// The directory of the identity; `None` for the user's own or that of the host.
    pub identity: Option<PathBuf>,
    /// Whether the answer of one coordinator is accepted without confirmation that it is current.
    pub stale: bool,
}

/// The client. Clones share the open connection, and each switches to another coordinator independently.
#[derive(Debug, Clone)]
pub struct Cluster {
    /// The coordinators that the user gave. The first one is tried first; one that did not answer moves to the end.
    servers: VecDeque<String>,
    /// The addresses that the cluster has sent. They are only named if no given coordinator answers: a monitoring
    /// system that checks one coordinator must not get the answer of another one.
    known: KnownCoordinators,
    client: Option<Client>,
    /// The identity and its directory. Without one, connections are not encrypted, as only tests have them.
    identity: Option<(PathBuf, Identity)>,
    /// The system that forwards connections and confirms the user, if the identity is from a login.
    gateway: Option<Arc<dyn Gateway>>,
    reads: ReadConsistency,
    /// The last coordinator whose answer no leader confirmed as current; shared by all clones.
    stale_answer_from: Arc<Mutex<Option<String>>>,
    clock: ClusterClock,
}

/// The clock of the coordinator that answered last, since that of this host may be wrong. Clones share it.
#[derive(Debug, Clone, Default)]
pub struct ClusterClock(Arc<Mutex<Option<(SystemTime, Instant)>>>);

impl ClusterClock {
    /// Returns the time by this clock. If it agrees with that of this host within [`CLOCK_TOLERANCE`], or no
    /// coordinator has sent its time, that of this host counts.
    #[must_use]
    pub fn now(&self) -> SystemTime {
        let ours = SystemTime::now();
        let Some((clock, received_at)) = self.last_answer() else { return ours };
        let theirs = clock + received_at.elapsed();
        let difference = ours.duration_since(theirs).unwrap_or_else(|behind| behind.duration());
        if difference > CLOCK_TOLERANCE { theirs } else { ours }
    }

    /// Returns the time that a coordinator sent last, and when its answer arrived.
    fn last_answer(&self) -> Option<(SystemTime, Instant)> {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Sets the time of a coordinator whose answer has just arrived. A proxy may have removed it.
    pub fn set(&self, clock: Option<SystemTime>) {
        let answer = clock.map(|clock| (clock, Instant::now()));
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = answer;
    }
}

impl Cluster {
    /// Reads the identity, and renews it if half of its lifetime has passed. `warn` receives the reason if that
    /// fails while the identity is still valid.
    ///
    /// Errors: the identity or an address cannot be used, or the certificate has expired and was not renewed.
    pub async fn open(options: &ClusterOptions, mut warn: impl FnMut(&str)) -> Result<Self, Failure> {
        let directory = identity_directory(options.identity.as_deref());
        let identity = load_identity(&directory)?;
        let servers = options.servers.iter().map(|server| server.trim().to_owned());
        let servers: Vec<_> = servers.filter(|server| !server.is_empty()).collect();
        let endpoints = Endpoints::new(servers.clone())?.remembering(&directory);
        let mut cluster = Self {
            servers: servers.into(),
            known: endpoints.known().clone(),
            client: None,
            identity: Some((directory, identity)),
            gateway: None,
            reads: ReadConsistency { stale: options.stale },
            stale_answer_from: Arc::default(),
            clock: ClusterClock::default(),
        };
        if let Err(why) = cluster.refresh_identity().await {
            match &cluster.identity {
                Some((directory, identity)) if identity.is_expired(SystemTime::now()) => {
                    return Err(Failure::Refused(format!(
                        "the certificate in {} has expired and could not be renewed ({why:#}); ask an owner for a new one \
                         (netguard-coordinator issue-admin)",
                        directory.display()
                    )));
                }
                _ => warn(&format!(
                    "the certificate could not be renewed (the next command tries again): {why:#}"
                )),
            }
        }
        Ok(cluster)
    }

    /// Returns a client whose identity comes from `gateway`, and is renewed before the calls that need it. Without
    /// servers in `options`, it uses those of the gateway.
    ///
    /// Errors: the user is refused, or the certificate has expired and was not renewed.
    pub async fn open_through(gateway: Arc<dyn Gateway>, options: &ClusterOptions) -> Result<Self, Failure> {
        let directory = identity_directory(options.identity.as_deref());
        let identity = gateway::current_identity(&*gateway, &directory).await?;
        let servers = if options.servers.is_empty() { gateway.servers() } else { &options.servers };
        Ok(Self {
            servers: servers.iter().map(|server| server.trim().to_owned()).collect(),
            known: KnownCoordinators::default(),
            client: None,
            identity: Some((directory, identity)),
            gateway: Some(gateway),
            reads: ReadConsistency { stale: options.stale },
            stale_answer_from: Arc::default(),
            clock: ClusterClock::default(),
        })
    }

    /// Returns a client that uses no TLS, for tests.
    #[cfg(any(test, feature = "testing"))]
    #[must_use]
    pub fn without_tls(servers: &[&str]) -> Self {
        Self {
            servers: servers.iter().map(|server| (*server).to_owned()).collect(),
            known: KnownCoordinators::default(),
            client: None,
            identity: None,
            gateway: None,
            reads: ReadConsistency { stale: false },
            stale_answer_from: Arc::default(),
            clock: ClusterClock::default(),
        }
    }

    /// Returns the CA certificates with which coordinators are verified, or an empty text without TLS.
    #[must_use]
    pub fn ca_pem(&self) -> &str {
        self.identity.as_ref().map_or("", |(_, identity)| &identity.ca_pem)
    }

    /// Returns a warning if an answer may be out of date although `--stale` was not given. Each warning is returned
    /// once.
    #[must_use]
    pub fn stale_warning(&self) -> Option<String> {
        let node = self.stale_answer_from.lock().unwrap_or_else(PoisonError::into_inner).take()?;
        (!self.reads.stale).then(|| {
            format!(
                "no leader confirmed this answer of coordinator {node}, so it may be out of date; \
                 `netguard coordinators status` shows whether there is a leader"
            )
        })
    }

    /// Renews the identity if that is due, or loads one that another command renewed. For commands that run for
    /// longer than a certificate is valid.
    ///
    /// Errors: the reason. The identity in use stays in use.
    pub async fn refresh_identity(&mut self) -> anyhow::Result<()> {
        if self.gateway.is_some() {
            return Ok(self.refresh_login().await?);
        }
        let Some((directory, in_use)) = &self.identity else { return Ok(()) };
        let (directory, in_use) = (directory.clone(), in_use.serial.clone());
        let mut identity = load_identity(&directory)?;
        if renewal::is_due(&identity, SystemTime::now())
            && let Some(renewed) = self.renew(&IdentityDir::at(&directory), &identity).await?
        {
            identity = renewed;
        }
        if identity.serial != in_use {
            self.client = None;
            self.identity = Some((directory, identity));
        }
        Ok(())
    }

    /// Does the same for an identity from a gateway. That lasts only minutes, which any command may exceed.
    async fn refresh_login(&mut self) -> Result<(), Failure> {
        let (Some(gateway), Some((directory, in_use))) = (&self.gateway, &mut self.identity) else {
            return Ok(());
        };
        let identity = gateway::current_identity(&**gateway, directory).await?;
        if identity.serial != in_use.serial {
            *in_use = identity;
            self.client = None;
        }
        Ok(())
    }

    /// Renews the identity although that is not due, such as for a new authority.
    ///
    /// Errors: the reason. The identity in use stays in use.
    pub async fn renew_identity(&mut self) -> anyhow::Result<()> {
        let Some((directory, in_use)) = self.identity.clone() else { return Ok(()) };
        if let Some(renewed) = self.renew(&IdentityDir::at(&directory), &in_use).await? {
            self.client = None;
            self.identity = Some((directory, renewed));
        }
        Ok(())
    }

    /// Returns the role and the name of the identity, as `role/name`.
    #[must_use]
    pub fn own_name(&self) -> Option<String> {
        self.identity.as_ref().map(|(_, identity)| format!("{}/{}", identity.spiffe.role, identity.spiffe.id))
    }

    /// Requests a new certificate and stores it. Returns `None` while another command renews the identity.
    async fn renew(&self, directory: &IdentityDir, identity: &Identity) -> anyhow::Result<Option<Identity>> {
        if let Some(gateway) = &self.gateway {
            return Ok(Some(gateway::log_in(&**gateway, directory.path()).await?));
        }
        anyhow::ensure!(
            SystemTime::now() <= identity.not_after + MAX_CLOCK_ERROR,
            "it expired more than 3 days ago"
        );
        let lock = RenewalLock::take(directory.path())
            .with_context(|| format!("{} cannot be written", directory.path().display()))?;
        let Some(_lock) = lock else { return Ok(None) };
        let request = |csr: Vec<u8>| self.request_certificate(identity, csr);
        renewal::renew_once(identity, directory, &request).await.map(Some)
    }

    /// Requests a certificate from one coordinator after the other, until one issues it.
    async fn request_certificate(
        &self,
        identity: &Identity,
        csr: Vec<u8>,
    ) -> anyhow::Result<RenewedCertificate> {
        let mut last = anyhow::Error::from(ClientError::NoAddress);
        for server in &self.servers {
            let renewal = async {
                let channel = connection::connect(identity, server, COORDINATOR_SERVER_NAME).await?;
                anyhow::Ok(request_renewal(channel, csr.clone()).await?)
            };
            match timeout(RENEW_TIMEOUT, renewal).await {
                Ok(Ok(answer)) => {
                    self.known.remember(&answer.coordinators);
                    return Ok(answer.into());
                }
                Ok(Err(error)) => last = error.context(server.clone()),
                Err(_) => last = anyhow::anyhow!("{server} did not answer in time"),
            }
        }
        Err(last)
    }

    async fn connect(&self, server: &str) -> Result<Channel, Failure> {
        let gateway =
            self.gateway.as_ref().filter(|gateway| gateway.servers().iter().any(|own| own == server));
        match (&self.identity, gateway) {
            (Some((_, identity)), Some(gateway)) => {
                let connector = Connector::mutual(identity, COORDINATOR_SERVER_NAME, Lane::of(identity))?;
                Ok(connection::connect_over(gateway.open(server).await?, connector, server).await?)
            }
            (Some((_, identity)), None) => {
                Ok(connection::connect(identity, server, COORDINATOR_SERVER_NAME).await?)
            }
            (None, _) => {
                let connected = connection::endpoint(server)?.connect().await;
                Ok(connected.map_err(|error| ClientError::from_transport(server, error))?)
            }
        }
    }

    /// Sends a call to the first coordinator that answers.
    pub async fn call<T: Send + 'static, F: Future<Output = Result<Response<T>, Status>> + Send>(
        &mut self,
        retry: Retry,
        call: impl Fn(Client) -> F + Sync,
    ) -> Result<T, Failure> {
        self.call_within(ANSWER_TIMEOUT, retry, call).await
    }

    /// Sends a call like [`Cluster::call`], and waits up to `time_limit` for the answer.
    pub async fn call_within<T: Send + 'static, F: Future<Output = Result<Response<T>, Status>> + Send>(
        &mut self,
        time_limit: Duration,
        retry: Retry,
        call: impl Fn(Client) -> F + Sync,
    ) -> Result<T, Failure> {
        let erased = |client| -> BoxFuture<'_, Result<Response<AnyAnswer>, Status>> {
            let answer = call(client);
            Box::pin(async { Ok(answer.await?.map(|answer| Box::new(answer) as AnyAnswer)) })
        };
        let answer = self.call_boxed(time_limit, retry, &erased).await?;
        Ok(*answer.downcast().expect("the answer is that of `call`"))
    }

    /// Boxes [`Self::call_each`] in this crate, so that it is compiled once for all calls.
    fn call_boxed<'a, 'call: 'a>(
        &'a mut self,
        time_limit: Duration,
        retry: Retry,
        call: &'a AnyCall<'call>,
    ) -> BoxFuture<'a, Result<AnyAnswer, Failure>> {
        Box::pin(self.call_each(time_limit, retry, call))
    }

    /// Sends a call to one coordinator after the other, until one answers.
    async fn call_each(
        &mut self,
        time_limit: Duration,
        retry: Retry,
        call: &AnyCall<'_>,
    ) -> Result<AnyAnswer, Failure> {
        self.refresh_login().await?;
        let mut failures = Vec::new();
        for _ in 0..self.servers.len() {
            let server = self.servers.front().cloned().unwrap_or_default();
            let failure = match self.client().await {
                Err(failure) => failure,
                Ok(client) => {
                    let answer = timeout(time_limit, call(client)).await;
                    let status = match answer {
                        Ok(Ok(response)) => {
                            self.clock.set(coordinator_clock(response.metadata()));
                            if let Some(node) = response.metadata().get(STALE_METADATA) {
                                let node = node.to_str().unwrap_or("?").to_owned();
                                *self.stale_answer_from.lock().unwrap_or_else(PoisonError::into_inner) =
                                    Some(node);
                            }
                            return Ok(response.into_inner());
                        }
                        Ok(Err(status)) => status,
                        Err(_) => {
                            Status::deadline_exceeded(format!("no answer within {} s", time_limit.as_secs()))
                        }
                    };
                    if is_unreachable(&status) && retry == Retry::Never {
                        return Err(Failure::Unreachable(format!(
                            "{server} did not confirm the change ({}); it may have been made, so check before you repeat the command",
                            status.message()
                        )));
                    }
                    failure_from_status(&server, &status)
                }
            };
            match failure {
                Failure::Unreachable(why) => {
                    failures.push(why);
                    self.client = None;
                    self.servers.rotate_left(1);
                }
                other => return Err(other),
            }
        }
        let others = self.known.addresses().into_iter().filter(|address| !self.servers.contains(address));
        let others: Vec<_> = others.collect();
        let hint = if others.is_empty() {
            String::new()
        } else {
            format!("; the cluster also had coordinators at {}: try them with --server", others.join(", "))
        };
        Err(Failure::Unreachable(format!(
            "no coordinator reached: {}; check that the coordinators run and that their ports are open{hint}",
            failures.join("; ")
        )))
    }

    /// Returns the cluster's clock, for times that the cluster has sent.
    #[must_use]
    pub fn clock(&self) -> ClusterClock {
        self.clock.clone()
    }

    /// Returns the time by the cluster's clock.
    ///
    /// Errors: no coordinator answers.
    pub async fn now(&mut self) -> Result<SystemTime, Failure> {
        if self.clock.last_answer().is_none() {
            self.call(Retry::Safe, async |mut client| client.get_status(GetStatusRequest {}).await).await?;
        }
        Ok(self.clock.now())
    }

    /// Queries the status of every coordinator that the user gave.
    pub async fn query_each(&self) -> Vec<(String, Result<StatusAnswer, Failure>)> {
        let mut answers = Vec::new();
        for server in &self.servers {
            answers.push((server.clone(), self.query_one(server).await));
        }
        answers
    }

    async fn query_one(&self, server: &str) -> Result<StatusAnswer, Failure> {
        let mut client = AdminServiceClient::new(self.connect(server).await?);
        let answer = timeout(ANSWER_TIMEOUT, client.get_status(GetStatusRequest {})).await;
        let answer = answer.map_err(|_| {
            Failure::Unreachable(format!("{server}: no answer within {} s", ANSWER_TIMEOUT.as_secs()))
        })?;
        let answer = answer.map_err(|status| failure_from_status(server, &status))?;
        let at = SystemTime::now();
        let clock = coordinator_clock(answer.metadata());
        Ok(StatusAnswer { status: answer.into_inner(), received_at: at, coordinator_clock: clock })
    }

    /// Returns the client in use, or connects first if there is none.
    async fn client(&mut self) -> Result<Client, Failure> {
        if let Some(client) = &self.client {
            return Ok(client.clone());
        }
        let server = self.servers.front().cloned().unwrap_or_default();
        let client =
            AdminServiceClient::new(InterceptedService::new(self.connect(&server).await?, self.reads))
                .max_decoding_message_size(MAX_LIST_BYTES);
        self.client = Some(client.clone());
        Ok(client)
    }

    /// Switches to the next coordinator, after a stream from this one broke off.
    pub fn use_next_server(&mut self) {
        self.client = None;
        self.servers.rotate_left(1);
    }
}

/// The status that one coordinator returned.
#[derive(Debug)]
pub struct StatusAnswer {
    pub status: v1::Status,
    /// When the answer arrived, by this host's clock.
    pub received_at: SystemTime,
    /// The coordinator's clock, in whole seconds. `None` if a proxy removed the header.
    pub coordinator_clock: Option<SystemTime>,
}

/// Returns the time at which a coordinator answered, by its own clock.
fn coordinator_clock(metadata: &MetadataMap) -> Option<SystemTime> {
    parse_http_date(metadata.get("date")?.to_str().ok()?)
}

/// Parses a date such as `Fri, 18 Dec 2026 15:58:18 GMT` (RFC 9110 section 5.6.7).
#[must_use]
pub fn parse_http_date(text: &str) -> Option<SystemTime> {
    let format = format_description!(
        "[weekday repr:short], [day] [month repr:short] [year] [hour]:[minute]:[second] GMT"
    );
    Some(PrimitiveDateTime::parse(text, format).ok()?.assume_utc().into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_clock_of_this_host_counts_unless_a_coordinator_has_sent_another_time() {
        let (clock, start) = (ClusterClock::default(), SystemTime::now());
        assert!(clock.now() >= start);
        clock.set(Some(SystemTime::UNIX_EPOCH));
        assert!(clock.clone().now() < start);
        clock.set(None);
        assert!(clock.now() >= start);
    }

    #[tokio::test]
    async fn an_address_without_a_port_is_a_usage_error() {
        let mut cluster = Cluster::without_tls(&["no port"]);
        let status =
            cluster.call(Retry::Safe, async |mut client| client.get_status(GetStatusRequest {}).await).await;
        let failure = status.unwrap_err();
        assert!(matches!(failure, Failure::Usage(_)), "{failure}");
    }
}
