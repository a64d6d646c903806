//! The position at which a receiver continues: after the last event that it received. It is in the ledger, so that
//! the next leader continues there, and this coordinator after a restart.

use crate::history::Cursor;
use netguard_cluster::raft::Consensus;
use netguard_core::trace::TraceParent;
use netguard_daemon::backoff::Backoff;
use netguard_ledger::{Actor, Command, OutputProgress, RelayCommand, RequestId};
use std::time::Duration;

/// The longest pause between attempts to reach a majority, without which the position is not known.
const MAX_RETRY_PAUSE: Duration = Duration::from_secs(2);

/// The position of one receiver in the ledger.
#[derive(Debug)]
pub(super) struct StoredPosition {
    consensus: Consensus,
    /// The name of the receiver there.
    output: String,
    stored: Option<Cursor>,
}

impl StoredPosition {
    pub(super) fn new(consensus: Consensus, output: String) -> Self {
        Self { consensus, output, stored: None }
    }

    /// Returns the id of the installation whose ledger has the position.
    pub(super) fn installation(&self) -> String {
        crate::installation::id(&self.consensus.ledger())
    }

    /// Returns the last position that any coordinator stored, or `None` if there is none yet. Waits for a majority.
    pub(super) async fn load(&mut self) -> Option<Cursor> {
        let mut pause = Backoff::between(Duration::from_millis(50), MAX_RETRY_PAUSE);
        while self.consensus.ensure_linearizable().await.is_err() {
            pause.wait().await;
        }
        self.stored =
            self.consensus.ledger().output_position(&self.output).and_then(|position| position.parse().ok());
        self.stored.clone()
    }

    /// Stores a position, if it has changed. If that fails, the next call does it.
    pub(super) async fn store(&mut self, position: &Cursor) {
        if self.stored.as_ref() == Some(position) {
            return;
        }
        let progress = OutputProgress {
            name: self.output.clone(),
            position: Some(position.to_string()),
            ..OutputProgress::default()
        };
        let command = Command::Relay(RelayCommand::Progress { holder: None, outputs: vec![progress] });
        let actor = Actor::Leader(self.consensus.node_id());
        let id = RequestId(rand::random());
        match self.consensus.propose(id, actor, TraceParent::default(), command).await {
            Ok(_) => self.stored = Some(position.clone()),
            Err(error) => {
                tracing::debug!(output = self.output, %error, "cannot store the position of a receiver yet")
            }
        }
    }
}
