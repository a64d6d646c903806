//! Connects an enrolled program with the coordinators.

use crate::{
    ContentLink, DecoyLink, SensorLink, UplinkMetrics,
    update::{UplinkUpdate, WatchedInterfaces},
    uplink::Uplink,
};
use netguard_client::{
    connection::ClientError, endpoints::Endpoints, enrolment::keep_renewed, identity::Identity,
    leaving::leave_on_stop,
};
use netguard_core::honeytoken::Honeytokens;
use netguard_daemon::{drain::Drain, metrics::DropCounters};
use netguard_proto::convert::LogReport;
use std::{
    net::IpAddr,
    path::{Path, PathBuf},
    sync::Arc,
};
use tokio::sync::{mpsc, watch};

/// An enrolled program that can start to send evidence.
#[derive(Debug)]
pub struct Producer {
    identity: Identity,
    directory: PathBuf,
    endpoints: Endpoints,
    spool: Option<(PathBuf, u64)>,
}

/// The limits and counters of an uplink.
#[derive(Debug)]
pub struct UplinkSettings {
    /// Largest total size of the evidence in memory, waiting or kept for repetition. Five minutes of a hundred
    /// records a second with 200 bytes each are 6 MB.
    pub retained_bytes: usize,
    pub metrics: UplinkMetrics,
    pub dropped: DropCounters,
    /// For a program that uses content from the cluster, such as rule packs.
    pub content: Option<ContentLink>,
    /// For a program that reads logs: their current states.
    pub logs: Option<watch::Receiver<LogReport>>,
    /// For a program that looks for honeytokens: receives those in force.
    pub honeytokens: Option<watch::Sender<Arc<Honeytokens>>>,
    pub decoy: Option<DecoyLink>,
    pub sensor: Option<SensorLink>,
}

/// The state of a producer that was started.
#[derive(Debug, Clone)]
pub struct RunningProducer {
    /// The identity in use, which is renewed automatically.
    pub identity: watch::Receiver<Arc<Identity>>,
    /// Whether a coordinator is connected.
    pub connected: watch::Receiver<bool>,
}

impl Producer {
    /// Reads the identity in `directory`. `coordinators` are `host:port` each.
    ///
    /// Errors: the program is not enrolled, or an address is wrong.
    pub fn open(directory: &Path, coordinators: Vec<String>) -> Result<Self, ClientError> {
        Self::new(Identity::load(directory)?, directory, coordinators)
    }

    /// Creates a producer with an identity that was read from `directory`.
    ///
    /// Errors: an address is wrong.
    pub fn new(identity: Identity, directory: &Path, coordinators: Vec<String>) -> Result<Self, ClientError> {
        let endpoints = Endpoints::new(coordinators)?.remembering(directory);
        Ok(Self { identity, directory: directory.to_owned(), endpoints, spool: None })
    }

    /// Keeps up to `max_bytes` of evidence in `directory` while it cannot be sent; none with 0.
    #[must_use]
    pub fn with_spool(self, directory: PathBuf, max_bytes: u64) -> Self {
        Self { spool: (max_bytes > 0).then_some((directory, max_bytes)), ..self }
    }

    /// Connects from this address.
    #[must_use]
    pub fn with_source(self, source: IpAddr) -> Self {
        Self { endpoints: self.endpoints.with_source(source), ..self }
    }

    #[must_use]
    pub fn endpoints(&self) -> &Endpoints {
        &self.endpoints
    }

    /// Sends the `updates` until `drain` begins, and keeps the identity renewed. Evidence about networks that are
    /// not `watched` is refused by the cluster.
    pub fn start(
        self,
        updates: mpsc::Receiver<UplinkUpdate>,
        watched: watch::Receiver<WatchedInterfaces>,
        settings: UplinkSettings,
        drain: &Drain,
    ) -> RunningProducer {
        let Self { identity, directory, endpoints, spool } = self;
        let identity = keep_renewed(identity, &directory, endpoints.clone(), drain.token());
        drain.spawn(leave_on_stop(&endpoints, drain.token()));
        let UplinkSettings { retained_bytes, metrics, dropped, content, logs, honeytokens, decoy, sensor } =
            settings;
        let mut uplink = Uplink::new(endpoints, identity.clone(), watched, retained_bytes, dropped, metrics)
            .with_content(content)
            .with_logs(logs)
            .with_honeytokens(honeytokens)
            .with_decoy(decoy)
            .with_sensor(sensor);
        if let Some((directory, max_bytes)) = spool {
            uplink.outbox.open_spool(directory, max_bytes);
        }
        let connected = uplink.connected.subscribe();
        drain.spawn(uplink.run(updates, drain.clone()));
        RunningProducer { identity, connected }
    }
}
