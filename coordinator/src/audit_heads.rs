//! Signs heads of the audit trail, and writes them to a witness outside of the cluster.
//!
//! The leader signs a head when there are new entries, and proposes it to the ledger. From there it gets into the event stream, and so to
//! every output, and into the file of each coordinator that has one.

use netguard_cluster::{authority::Authorities, key_ring::KeyRing, raft::Consensus, wall_clock};
use netguard_core::{audit_chain::SignedAuditHead, trace::TraceParent};
use netguard_daemon::config::HumanDuration;
use netguard_ledger::{Actor, Command, Ledger, RequestId};
use schemars::JsonSchema;
use serde::Deserialize;
use std::{
    fs::OpenOptions,
    io::{self, Write as _},
    os::unix::fs::OpenOptionsExt as _,
    path::{Path, PathBuf},
    sync::Arc,
    thread,
    time::Duration,
};
use tokio::{sync::oneshot, time::sleep};

/// Shortest pause between two heads, or between two attempts to sign one.
const MIN_INTERVAL: Duration = Duration::from_millis(100);
/// Pause after a head could not be written, as while the disk of the witness is away.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Signed heads of the audit trail, with which `netguard audit verify` finds every change of it.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct AuditConfig {
    /// File to which this coordinator appends every head, on a disk that an intruder on the coordinator cannot change. The events
    /// of the type `audit_head` contain the heads too, for syslog and the outputs of the relay.
    pub heads_file: Option<PathBuf>,
    /// How often the leader signs a head, if there are new entries.
    pub heads_every: HumanDuration,
}

impl Default for AuditConfig {
    fn default() -> Self {
        Self { heads_file: None, heads_every: HumanDuration(Duration::from_secs(60)) }
    }
}

/// Signs heads whenever this node leads.
pub(crate) async fn sign_heads(consensus: Consensus, ring: Arc<KeyRing>, interval: Duration) {
    let (mut applied, mut cluster) = (consensus.applied(), consensus.cluster());
    loop {
        applied.borrow_and_update();
        let leads = cluster.borrow_and_update().leader == Some(consensus.node_id());
        let ledger = consensus.ledger();
        let chain = ledger.audit_chain();
        if leads && chain.last() > chain.signed_to {
            if let Err(error) = sign_head(&consensus, &ring.presented(), &ledger).await {
                tracing::warn!("the audit trail was not signed, trying again: {error:#}");
            }
            sleep(interval.max(MIN_INTERVAL)).await;
            continue;
        }
        // An error means that the coordinator stops.
        tokio::select! {
            changed = applied.changed() => if changed.is_err() { return },
            changed = cluster.changed() => if changed.is_err() { return },
        }
    }
}

async fn sign_head(consensus: &Consensus, authorities: &Authorities, ledger: &Ledger) -> anyhow::Result<()> {
    let head = ledger.audit_chain().head_at(ledger.id(), wall_clock::now().as_secs());
    let signature = authorities.agents.sign_text(&head.to_string())?;
    let last = head.last;
    let command = Command::AuditHead { last, head: SignedAuditHead { head, signature }.to_string() };
    let actor = Actor::Leader(consensus.node_id());
    let proposed = consensus.propose(RequestId(rand::random()), actor, TraceParent::default(), command);
    proposed.await?.outcome?;
    Ok(())
}

/// Appends every head that is applied here to `file`. After a restart, the latest one is there twice.
pub(crate) async fn write_heads(consensus: Consensus, file: PathBuf) {
    let mut applied = consensus.applied();
    let (mut written, mut has_failed) = (String::new(), false);
    loop {
        applied.borrow_and_update();
        let head = consensus.ledger().audit_chain().head.clone();
        if head != written {
            match append_in_thread(file.clone(), format!("{head}\n")).await {
                Ok(()) => (written, has_failed) = (head, false),
                Err(error) => {
                    if !has_failed {
                        tracing::warn!(file = %file.display(), %error, "a head of the audit trail could not be written; trying again");
                    }
                    has_failed = true;
                    // The ledger may not change for long, and this head covers its last entries.
                    sleep(RETRY_PAUSE).await;
                    continue;
                }
            }
        }
        if applied.changed().await.is_err() {
            return;
        }
    }
}

/// Appends a line in a thread of its own. While the disk of the witness does not respond, one of tokio's threads would keep the coordinator
/// from stopping.
async fn append_in_thread(path: PathBuf, line: String) -> io::Result<()> {
    let (sender, receiver) = oneshot::channel();
    thread::Builder::new().name("audit-heads".to_owned()).spawn(move || sender.send(append(&path, &line)))?;
    receiver.await.map_err(io::Error::other)?
}

fn append(path: &Path, line: &str) -> io::Result<()> {
    let mut file = OpenOptions::new().append(true).create(true).mode(0o644).open(path)?;
    file.write_all(line.as_bytes())?;
    file.sync_data()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{process::Command as Program, sync::mpsc};

    #[test]
    fn a_witness_that_does_not_respond_keeps_no_coordinator_from_stopping() {
        let directory = tempfile::tempdir().unwrap();
        let pipe = directory.path().join("witness");
        assert!(Program::new("mkfifo").arg(&pipe).status().unwrap().success());
        let runtime = tokio::runtime::Runtime::new().unwrap();
        // Nobody reads the pipe, so the file cannot be opened.
        let written = runtime.block_on(async {
            tokio::time::timeout(MIN_INTERVAL, append_in_thread(pipe, "head\n".to_owned())).await
        });
        assert!(written.is_err());
        let (stopped, stops) = mpsc::channel();
        thread::spawn(move || {
            drop(runtime);
            stopped.send(()).unwrap();
        });
        stops.recv_timeout(netguard_testkit::waiting::TIMEOUT).expect("the runtime does not stop");
    }
}
