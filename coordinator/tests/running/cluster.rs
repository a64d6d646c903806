//! Starts coordinators on free ports and connects clients to them.

use netguard_cluster::setup;
use netguard_coordinator::{
    api::bouncers::Tls,
    app::Running,
    config::Config,
    events::relay::{EventsConfig, Syslog},
    sign_in::oidc::SignInConfig,
    testing::{self, FREE_PORT, create_cluster, local_config},
};
use netguard_core::identity::Role;
use netguard_daemon::{
    client::{self, ClientError},
    drain::Drain,
    identity::{Identity, JoinToken, NewKey, new_key, pinned_channel},
    telemetry::TelemetryConfig,
};
use netguard_proto::{
    COORDINATOR_SERVER_NAME,
    v1::{
        CreateTokenRequest, EnrollRequest, EnrollResponse, admin_service_client::AdminServiceClient,
        enroll_service_client::EnrollServiceClient,
    },
};
use netguard_testkit::waiting;
use netguard_testkit::waiting::until;
use std::{future::Future, net::SocketAddr, path::Path, time::Duration};
use tempfile::TempDir;
use tonic::{Code, Status, Streaming, transport::Channel};

/// Longest wait for a condition.
pub(crate) const TIMEOUT: Duration = waiting::TIMEOUT;

/// If a socket of this name exists beside the nodes' directories, they send their events to it.
pub(crate) const EVENTS: &str = "events";

/// The setting `telemetry.trace_url` of all coordinators.
const TRACE_URL: &str = "https://jaeger.example/trace/{trace_id}";

pub(crate) struct Cluster {
    pub(crate) dir: TempDir,
    pub(crate) running: Running,
    pub(crate) owner: Identity,
    drain: Drain,
    settings: Settings,
}

/// What differs from the usual configuration.
#[derive(Clone)]
struct Settings {
    listener: BouncerListener,
    sign_in: SignInConfig,
}

/// The bouncers' listener.
#[derive(Clone)]
pub(crate) struct BouncerListener {
    pub(crate) listen: SocketAddr,
    pub(crate) tls: Option<Tls>,
}

impl BouncerListener {
    pub(crate) fn at(address: &str) -> Self {
        Self { listen: address.parse().unwrap(), tls: None }
    }
}

impl Cluster {
    pub(crate) async fn start() -> Self {
        Self::start_with_bouncer_listener(|_| BouncerListener { listen: FREE_PORT, tls: None }).await
    }

    /// Starts a cluster with a special bouncers' listener. Its files may be in the directory that the closure gets.
    pub(crate) async fn start_with_bouncer_listener(listener: impl FnOnce(&Path) -> BouncerListener) -> Self {
        netguard_daemon::crypto::install();
        let dir = tempfile::tempdir().unwrap();
        let owner = create_cluster(dir.path()).unwrap();
        let settings = Settings { listener: listener(dir.path()), sign_in: SignInConfig::default() };
        Self::run(dir, owner, settings).await
    }

    /// Starts a cluster whose people can sign in at an OpenID Connect provider.
    pub(crate) async fn start_with_provider(sign_in: SignInConfig) -> Self {
        netguard_daemon::crypto::install();
        let dir = tempfile::tempdir().unwrap();
        let owner = create_cluster(dir.path()).unwrap();
        let listener = BouncerListener { listen: FREE_PORT, tls: None };
        Self::run(dir, owner, Settings { listener, sign_in }).await
    }

    async fn run(dir: TempDir, owner: Identity, settings: Settings) -> Self {
        let drain = Drain::new();
        let running = run_with_settings(&dir.path().join("data"), drain.clone(), settings.clone()).await;
        tokio::time::timeout(TIMEOUT, running.readiness.ready()).await.expect("there is no leader");
        Self { dir, running, owner, drain, settings }
    }

    /// Stops the coordinator like SIGTERM, and starts it again with the same files.
    pub(crate) async fn restart(self) -> Self {
        let Self { dir, running, owner, drain, settings } = self;
        drain.start();
        running.finished().await.unwrap();
        Self::run(dir, owner, settings).await
    }

    /// Stops the coordinator like SIGTERM. Returns the directory with its files.
    pub(crate) async fn stop(self) -> TempDir {
        self.drain.start();
        self.running.finished().await.unwrap();
        self.dir
    }

    pub(crate) fn address(&self) -> String {
        self.running.agents.to_string()
    }

    pub(crate) fn data_dir(&self) -> std::path::PathBuf {
        self.dir.path().join("data")
    }

    pub(crate) async fn connect(&self, identity: &Identity) -> Channel {
        connect(identity, &self.address()).await
    }

    pub(crate) async fn admin(&self, identity: &Identity) -> AdminServiceClient {
        AdminServiceClient::new(self.connect(identity).await)
    }

    pub(crate) async fn owner(&self) -> AdminServiceClient {
        self.admin(&self.owner).await
    }

    pub(crate) fn issue_admin(&self, role: Role, name: &str) -> Identity {
        setup::issue_admin(&self.data_dir(), role, name, &self.dir.path().join(name)).unwrap()
    }

    pub(crate) async fn token(&self, role: &str, name: &str, ttl_seconds: u64) -> JoinToken {
        let request =
            CreateTokenRequest { role: role.into(), name: name.into(), ttl_seconds, ..Default::default() };
        let made = self.owner().await.create_token(request).await.unwrap().into_inner();
        made.token.parse().unwrap()
    }

    /// Enrols an agent with a new token.
    pub(crate) async fn enrol(&self, role: &str, name: &str) -> Identity {
        let token = self.token(role, name, 0).await;
        let (key, response) = self.try_enrol(&token, "").await.unwrap();
        Identity::from_pem(&response.certificate, &key.key_pem, &response.agents_ca).unwrap()
    }

    pub(crate) async fn try_enrol(
        &self,
        token: &JoinToken,
        wished_id: &str,
    ) -> Result<(NewKey, EnrollResponse), Status> {
        let key = new_key().unwrap();
        let request = EnrollRequest {
            token: token.to_string(),
            csr: key.csr_der.clone(),
            wished_id: wished_id.into(),
            ..EnrollRequest::default()
        };
        let response = self.send_enrol(request).await?;
        Ok((key, response))
    }

    pub(crate) async fn send_enrol(&self, request: EnrollRequest) -> Result<EnrollResponse, Status> {
        let pin = self.owner.ca_spki_sha256().unwrap();
        let channel = connect_pinned(&self.address(), pin).await;
        EnrollServiceClient::new(channel).enroll(request).await.map(tonic::Response::into_inner)
    }
}

/// Connects to the agents' listener of a coordinator.
pub(crate) async fn connect(identity: &Identity, address: &str) -> Channel {
    until("the coordinator accepts a connection", async || {
        accepted(client::connect(identity, address, COORDINATOR_SERVER_NAME).await)
    })
    .await
}

/// Connects to the agents' listener of a coordinator without a certificate.
pub(crate) async fn connect_pinned(address: &str, pin: [u8; 32]) -> Channel {
    until("the coordinator accepts a connection", async || {
        accepted(pinned_channel(address, pin, COORDINATOR_SERVER_NAME).await)
    })
    .await
}

/// Returns a new connection, or `None` if the coordinator has to be tried again because the machine is busy.
fn accepted(connected: Result<Channel, ClientError>) -> Option<Channel> {
    match connected {
        Ok(channel) => Some(channel),
        Err(ClientError::Unreachable { .. }) => None,
        Err(error) => panic!("{error}"),
    }
}

/// Runs the node in a data directory on free ports, also for bouncers.
pub(crate) async fn run_node(data_dir: &Path, drain: Drain) -> Running {
    let listener = BouncerListener { listen: FREE_PORT, tls: None };
    run_with_settings(data_dir, drain, Settings { listener, sign_in: SignInConfig::default() }).await
}

async fn run_with_settings(data_dir: &Path, drain: Drain, settings: Settings) -> Running {
    let Settings { listener, sign_in } = settings;
    let events = data_dir.with_file_name(EVENTS);
    let syslog = events.exists().then_some(Syslog::Unix(events));
    let config = Config {
        events: EventsConfig { syslog, ..EventsConfig::default() },
        bouncer_listen: Some(listener.listen),
        bouncer_tls: listener.tls,
        sign_in,
        telemetry: TelemetryConfig { trace_url: TRACE_URL.parse().ok(), ..TelemetryConfig::default() },
        ..local_config(data_dir)
    };
    testing::start(&config, &drain).await.unwrap()
}

/// Waits for a condition with a deadline.
pub(crate) async fn eventually<F, R>(what: &str, mut condition: F)
where
    F: FnMut() -> R,
    R: Future<Output = bool>,
{
    waiting::poll(TIMEOUT, async || condition().await.then_some(())).await.expect(what);
}

/// Waits until a coordinator ends a stream. Returns the code of the error, or `None` if there was none.
pub(crate) async fn end_of_stream<T>(stream: &mut Streaming<T>) -> Option<Code> {
    let end = async {
        loop {
            match stream.message().await {
                Ok(Some(_)) => {}
                Ok(None) => break None,
                Err(status) => break Some(status.code()),
            }
        }
    };
    tokio::time::timeout(TIMEOUT, end).await.expect("the stream was not ended")
}

/// Returns the permissions of all key files below a directory.
pub(crate) fn key_modes(dir: &Path) -> Vec<u32> {
    use std::os::unix::fs::PermissionsExt;
    let mut modes = Vec::new();
    for entry in std::fs::read_dir(dir).unwrap().map(Result::unwrap) {
        if entry.path().is_dir() {
            modes.extend(key_modes(&entry.path()));
        } else if entry.file_name().to_string_lossy().contains("key") {
            modes.push(entry.metadata().unwrap().permissions().mode() & 0o777);
        }
    }
    modes
}
