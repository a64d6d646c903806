//! A copy of the ledger on which changes are tried.
//!
//! Invariant: a copy takes the same commands as the ledger, after the same checks, and nothing that happens to it reaches
//! the cluster.

use super::error::ServiceError;
use netguard_cluster::raft::Consensus;
use netguard_core::decision::DecisionId;
use netguard_ledger::{Applied, Change, Command, Ledger, Request};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::{sync::Semaphore, task::spawn_blocking};

/// A copy of the ledger. Clones share it.
#[derive(Debug, Clone)]
pub(super) struct LedgerCopy {
    state: Arc<Mutex<Trial>>,
    /// Limits how many commands are tried at the same time.
    searches: Arc<Semaphore>,
}

/// What was tried, and the ledger before and after it.
#[derive(Debug, Clone)]
pub(super) struct Trial {
    pub(super) before: Arc<Ledger>,
    pub(super) after: Arc<Ledger>,
    pub(super) commands: Vec<TriedCommand>,
}

/// A command that was applied to a copy.
#[derive(Debug, Clone)]
pub(super) struct TriedCommand {
    pub(super) command: Command,
    pub(super) applied: Applied,
    /// Whether the cluster has applied the same request before.
    pub(super) is_repeated: bool,
    /// The decisions that it made or changed.
    pub(super) changed: Vec<DecisionId>,
}

impl LedgerCopy {
    /// Copies a ledger, which takes the same time however much it contains.
    pub(super) fn of(ledger: Arc<Ledger>, searches: Arc<Semaphore>) -> Self {
        let trial = Trial { before: Arc::clone(&ledger), after: ledger, commands: Vec::new() };
        Self { state: Arc::new(Mutex::new(trial)), searches }
    }

    fn state(&self) -> MutexGuard<'_, Trial> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the copy as it is now.
    pub(super) fn ledger(&self) -> Arc<Ledger> {
        Arc::clone(&self.state().after)
    }

    /// Returns what was tried so far.
    pub(super) fn trial(&self) -> Trial {
        self.state().clone()
    }

    /// Applies a request to the copy, with the outcome that the cluster would return now. A command can end every decision,
    /// so this does not run on a thread that serves requests.
    ///
    /// Errors: the cluster would not accept the command.
    pub(super) async fn apply(
        &self,
        consensus: &Consensus,
        request: Request,
    ) -> Result<Applied, ServiceError> {
        consensus.check(&request)?;
        let before = self.ledger();
        // The semaphore is never closed.
        let _permit = self.searches.acquire().await.ok();
        let tried = spawn_blocking(move || {
            let mut ledger = Ledger::clone(&before);
            let is_repeated = ledger.has_applied(request.id);
            let log_index = ledger.log_index() + 1;
            let (applied, changes) = ledger.apply(log_index, &request);
            let changed = changes.iter().filter_map(|change| match change {
                Change::Put(entry) => Some(entry.decision),
                _ => None,
            });
            let changed = changed.collect();
            (ledger, TriedCommand { command: request.command, applied, is_repeated, changed })
        });
        let (ledger, tried) = tried.await.map_err(|error| ServiceError::internal(error.to_string()))?;
        let applied = tried.applied.clone();
        let mut state = self.state();
        state.after = Arc::new(ledger);
        state.commands.push(tried);
        Ok(applied)
    }
}
