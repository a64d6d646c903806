//! Keeps the digests of honeytokens ready for agents, and makes events of their uses.

use netguard_cluster::raft::Consensus;
use netguard_core::{
    event::{EventTarget, HoneytokenEvent},
    honeytoken::{HoneytokenUse, SecretDigest},
    kind::Kind,
    net::Prefix,
    policy::first_row,
    trace::TraceParent,
};
use netguard_ledger::{Actor, Command, DecoyCommand, RequestId};
use netguard_proto::v1;
use std::{
    collections::HashMap,
    net::IpAddr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};
use tokio::{sync::watch, time::Instant};
use tokio_util::sync::CancellationToken;

/// In each period a secret causes one command, and one event for each of [`MAX_SOURCES`] sources with proof and as many
/// without.
const PERIOD: Duration = Duration::from_secs(60);
const MAX_SOURCES: usize = 4;

/// The honeytokens in force.
#[derive(Debug)]
pub(crate) struct HoneytokenHub {
    consensus: Consensus,
    digests: watch::Sender<v1::HoneytokenDigests>,
    secrets: Mutex<HashMap<SecretDigest, Secret>>,
}

#[derive(Debug, Default)]
struct Secret {
    honeytoken: String,
    /// When the current period began, and the sources in it, each with whether it is proven.
    since: Option<Instant>,
    sources: Vec<(Option<IpAddr>, bool)>,
}

impl HoneytokenHub {
    pub(crate) fn start(consensus: Consensus, stop: &CancellationToken) -> Arc<Self> {
        let mut applied = consensus.applied();
        let hub = Arc::new(Self { consensus, digests: watch::Sender::default(), secrets: Mutex::default() });
        let (following, mut changes) = (hub.clone(), hub.read_ledger());
        tokio::spawn(stop.clone().run_until_cancelled_owned(async move {
            while applied.changed().await.is_ok() {
                if following.consensus.ledger().decoy_changes() != changes {
                    changes = following.read_ledger();
                }
            }
        }));
        hub
    }

    /// Returns the number of changes that the ledger has had.
    fn read_ledger(&self) -> u64 {
        let (ledger, mut digests) = (self.consensus.ledger(), v1::HoneytokenDigests::default());
        let mut secrets = HashMap::new();
        for token in ledger.honeytokens() {
            digests.credentials.extend(token.credential.iter().flatten());
            digests.links.extend(token.link.iter().flatten());
            for digest in token.credential.into_iter().chain(token.link) {
                secrets.insert(digest, Secret { honeytoken: token.id.clone(), ..Secret::default() });
            }
        }
        if *self.digests.borrow() != digests {
            *self.secrets() = secrets;
            self.digests.send_replace(digests);
        }
        ledger.decoy_changes()
    }

    pub(crate) fn digests(&self) -> watch::Receiver<v1::HoneytokenDigests> {
        self.digests.subscribe()
    }

    pub(crate) fn has_credentials(&self) -> bool {
        !self.digests.borrow().credentials.is_empty()
    }

    /// Returns the event of a use, and has the ledger record its time.
    ///
    /// Errors: the reason for which it is only counted.
    pub(crate) fn record(&self, agent: &str, used: HoneytokenUse) -> Result<HoneytokenEvent, &'static str> {
        let HoneytokenUse { digest, source, proven, seen_in, .. } = used;
        let (ledger, mut secrets) = (self.consensus.ledger(), self.secrets());
        let found = secrets.get_mut(&digest).and_then(|it| Some((ledger.honeytoken(&it.honeytoken)?, it)));
        let (token, secret) = found.ok_or("honeytoken_unknown")?;
        if secret.since.is_none_or(|since| since.elapsed() >= PERIOD) {
            (secret.since, secret.sources) = (Some(Instant::now()), Vec::new());
            tokio::spawn(record_time(self.consensus.clone(), token.id.clone()));
        }
        let alike = secret.sources.iter().filter(|(_, is_proven)| *is_proven == proven).count();
        if alike >= MAX_SOURCES || secret.sources.contains(&(source, proven)) {
            return Err("honeytoken_repeated");
        }
        secret.sources.push((source, proven));
        let credential = token.credential == Some(digest);
        let technique = first_row(Kind::Honeytoken).filter(|_| credential).map(|row| row.technique.into());
        Ok(HoneytokenEvent {
            honeytoken: token.id.clone(),
            honeytoken_kind: token.kind.name().to_owned(),
            place: token.place.clone(),
            credential,
            target: source.map(|source| EventTarget::Source(Prefix::host(source))),
            proven,
            agent: agent.to_owned(),
            seen_in,
            techniques: technique.into_iter().collect(),
        })
    }

    fn secrets(&self) -> MutexGuard<'_, HashMap<SecretDigest, Secret>> {
        self.secrets.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn record_time(consensus: Consensus, id: String) {
    let command = Command::Decoy(Box::new(DecoyCommand::HoneytokenUsed { id }));
    let (request, actor) = (RequestId(rand::random()), Actor::Leader(consensus.node_id()));
    if let Err(error) = consensus.propose(request, actor, TraceParent::default(), command).await {
        tracing::warn!(%error, "cannot record when a honeytoken was used; its event has the time");
    }
}
