//! Names the latest blocked and the forgotten addresses to sensors, and keeps the leaks that they find across restarts.

use crate::enforcement::agents::Agents;
use netguard_cluster::{raft::Consensus, wall_clock::now};
use netguard_core::{
    decision::{DecisionId, Verb},
    identity::Role,
    net::Prefix,
    time::Timestamp,
};
use netguard_daemon::{replace, ticks};
use netguard_ledger::{Change, Ledger};
use netguard_proto::{convert::address_bytes, v1};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    net::IpAddr,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

/// Blocks that sensors watch. A path around the firewall is open to all sources, so the latest show it.
const MAX_WATCHED: usize = 128;
/// The pause between two instructions, and its growth with each sensor: at most 200 are sent in a second.
const PAUSE: Duration = Duration::from_secs(2);
const PAUSE_PER_SENSOR: Duration = Duration::from_millis(5);
const LEAK_SHOWN_FOR: Duration = Duration::from_secs(86_400);
/// No standing is older than this.
const FORGOTTEN_FOR: Duration = Duration::from_secs(31 * 86_400);

/// The last answer on a host that a block should have prevented.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Leak {
    pub(super) decision: DecisionId,
    pub(super) source: IpAddr,
    pub(super) port: u16,
    pub(super) seen_at: Timestamp,
    /// The packets that the host had stopped for the decision by then.
    pub(super) stopped: u64,
}

type Leaks = BTreeMap<String, Leak>;

#[derive(Debug)]
pub(crate) struct StandingHub {
    pub(super) instruction: watch::Sender<v1::StandingInstruction>,
    /// The policy, for the settings of groups.
    pub(super) policy: watch::Sender<netguard_core::policy::Policy>,
    leaks: Mutex<Leaks>,
}

impl StandingHub {
    pub(super) fn start(
        consensus: Consensus,
        agents: Agents,
        data_dir: &Path,
        stop: &CancellationToken,
    ) -> Arc<Self> {
        let file = data_dir.join("ineffective-blocks.json");
        let stored = std::fs::read(&file).and_then(|bytes| Ok(serde_json::from_slice(&bytes)?));
        let leaks = stored.unwrap_or_else(|error| {
            if error.kind() != io::ErrorKind::NotFound {
                tracing::warn!(file = %file.display(), %error, "cannot read which blocks were ineffective");
            }
            Leaks::new()
        });
        let hub = Arc::new(Self {
            instruction: watch::Sender::new(instruction(&consensus.ledger(), &[])),
            policy: watch::Sender::new(consensus.ledger().policy().clone()),
            leaks: Mutex::new(leaks),
        });
        tokio::spawn(stop.clone().run_until_cancelled_owned(hub.clone().run(consensus, agents, file)));
        hub
    }

    /// Returns the leaks by host.
    pub(super) fn leaks(&self) -> MutexGuard<'_, Leaks> {
        self.leaks.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn run(self: Arc<Self>, consensus: Consensus, agents: Agents, file: PathBuf) {
        let (mut watched, mut revision, mut stored) = (Vec::new(), 0, self.leaks().clone());
        loop {
            let ledger = consensus.ledger();
            watched = latest_blocks(
                &consensus,
                &ledger,
                std::mem::replace(&mut revision, ledger.revision()),
                watched,
            );
            if *self.policy.borrow() != *ledger.policy() {
                self.policy.send_replace(ledger.policy().clone());
            }
            let new = instruction(&ledger, &watched);
            if *self.instruction.borrow() != new {
                self.instruction.send_replace(new);
            }
            self.leaks().retain(|_, it| {
                now().since(it.seen_at) < LEAK_SHOWN_FOR && ledger.forgotten_at(it.source) < Some(it.seen_at)
            });
            drop(ledger);
            if *self.leaks() != stored {
                stored = self.leaks().clone();
                if let Err(error) = store(file.clone(), &stored).await {
                    tracing::warn!(file = %file.display(), %error, "cannot store which blocks are ineffective: check the disk");
                }
            }
            let sensors = u32::try_from(agents.connected_count(Role::Sensor)).unwrap_or(u32::MAX);
            ticks::pause(PAUSE.max(PAUSE_PER_SENSOR * sensors)).await;
        }
    }
}

async fn store(file: PathBuf, leaks: &Leaks) -> io::Result<()> {
    let bytes = serde_json::to_vec(leaks)?;
    tokio::task::spawn_blocking(move || replace::file(&file, &bytes, 0o600)).await?
}

/// Returns the address that a decision blocks, if it is a single one.
fn blocked_address(ledger: &Ledger, id: DecisionId) -> Option<IpAddr> {
    let source = ledger
        .decision(id)
        .filter(|it| it.verb == Verb::Block && !it.is_simulated() && !ledger.is_challengeable(it))?
        .target
        .source()?;
    Some(source.address()).filter(|address| Prefix::host(*address) == source)
}

/// Returns the blocks that were made after a revision, then the `earlier` ones, then any.
fn latest_blocks(
    consensus: &Consensus,
    ledger: &Ledger,
    after: u64,
    earlier: Vec<DecisionId>,
) -> Vec<DecisionId> {
    let revisions = consensus.changes_after(after).unwrap_or_default();
    let changes = revisions.iter().rev().flat_map(|revision| revision.changes.iter());
    let new = changes
        .filter_map(|change| if let Change::Put(entry) = change { Some(entry.decision) } else { None });
    let (any, mut seen) = (ledger.decisions().take(MAX_WATCHED).map(|it| it.id), BTreeSet::new());
    new.chain(earlier)
        .chain(any)
        .filter(|id| blocked_address(ledger, *id).is_some() && seen.insert(*id))
        .take(MAX_WATCHED)
        .collect()
}

fn instruction(ledger: &Ledger, watched: &[DecisionId]) -> v1::StandingInstruction {
    let forgotten = ledger.forgotten().filter(|(_, at)| now().since(*at) < FORGOTTEN_FOR);
    v1::StandingInstruction {
        blocked: watched.iter().filter_map(|id| blocked_address(ledger, *id)).map(address_bytes).collect(),
        forgotten: forgotten
            .map(|(address, at)| v1::ForgottenAddress { address: address_bytes(address), at: at.as_micros() })
            .collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_ineffective_blocks_of_each_release_are_read() {
        for release in ["0.4.0", "0.5.0"] {
            let fixtures = format!("{}/tests/fixtures/{release}", env!("CARGO_MANIFEST_DIR"));
            let file = &std::path::Path::new(&fixtures).join("ineffective-blocks.json");
            let stored = std::fs::read(file).unwrap();
            let read = serde_json::from_slice::<Leaks>(&stored).unwrap();
            assert_eq!(serde_json::to_vec(&read).unwrap(), stored);
            assert_eq!(read.len(), 1);
        }
    }
}
