//! Commits everything that a caller changes.
//!
//! Invariant: whatever the front end, a change is idempotent (a request that is sent twice takes effect once),
//! traced, and audited under the caller's identity by the command that makes it.

use super::{Service, error::ServiceError, ledger_copy::LedgerCopy};
use crate::caller::Caller;
use netguard_cluster::{
    raft::{Consensus, MembershipError},
    wall_clock,
};
use netguard_core::{
    decision::{Decision, DecisionId},
    trace::TraceParent,
};
use netguard_daemon::telemetry::{set_error, set_parent, traceparent_of};
use netguard_ledger::{Actor, Applied, Command, Outcome, Request, RequestId};
use netguard_proto::v1;
use sha2::{Digest, Sha256};
use tracing::Instrument;

/// Who requests a change, and how a repetition of the request is recognised.
#[derive(Debug, Clone)]
pub(crate) struct ChangeContext {
    pub(crate) caller: Caller,
    /// The id that the client drew for the request. `None`: each request counts, even if it is repeated.
    pub(crate) request_id: Option<RequestId>,
    /// The client's W3C trace context, or empty.
    pub(crate) traceparent: String,
}

/// The result of a change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Written {
    /// The ledger's revision after the change.
    pub(crate) revision: u64,
    pub(crate) log_index: u64,
    /// The outcome, in words.
    pub(crate) outcome: String,
    /// The decisions that were made, extended or lifted, or the first of them.
    pub(crate) decisions: Vec<Decision>,
    /// The number of all.
    pub(crate) total: Option<u64>,
    /// Further information for the caller, such as the disabled parts of a new pack.
    pub(crate) notes: Vec<String>,
}

impl Written {
    /// Returns a result that concerns no decision.
    pub(super) const fn without_decisions(revision: u64, log_index: u64, outcome: String) -> Self {
        Self { revision, log_index, outcome, decisions: Vec::new(), total: Some(0), notes: Vec::new() }
    }
}

/// A change that is to be committed, or to be tried on a copy of the ledger.
#[derive(Debug)]
pub(super) struct Writer {
    pub(super) caller: Caller,
    consensus: Consensus,
    copy: Option<LedgerCopy>,
    id: RequestId,
    span: tracing::Span,
    trace: TraceParent,
}

impl Service {
    /// Begins a change. `action` is its name in traces, and must be the same for each repetition.
    pub(super) fn writer(&self, action: &'static str, context: ChangeContext) -> Writer {
        let ChangeContext { caller, request_id, traceparent } = context;
        let id =
            request_id.map_or_else(|| RequestId(rand::random()), |id| scoped_to_caller(&caller, action, id));
        let copy = self.copy.clone();
        let span = match &copy {
            Some(_) => tracing::Span::none(),
            None => tracing::info_span!("admin.write", action, %caller, otel.kind = "server"),
        };
        set_parent(&span, &traceparent);
        // Without a tracer of its own, the coordinator passes the caller's context on unchanged.
        let own = TraceParent::parse(&traceparent_of(&span));
        let trace = if own.is_empty() { TraceParent::parse(&traceparent) } else { own };
        Writer { caller, consensus: self.shared.consensus.clone(), copy, id, span, trace }
    }
}

/// Derives a request id that is valid for its caller and action only, so that nobody can read the outcome of another's
/// request.
pub(super) fn scoped_to_caller(caller: &Caller, action: &str, id: RequestId) -> RequestId {
    let digest = Sha256::new()
        .chain_update(caller.to_string())
        .chain_update([0])
        .chain_update(action)
        .chain_update([0])
        .chain_update(id.0.to_be_bytes())
        .finalize();
    RequestId(digest.iter().take(16).fold(0, |id, byte| (id << 8) | u128::from(*byte)))
}

impl Writer {
    /// Returns the id for a decision that this change makes. It is the same for each repetition.
    pub(super) fn decision_id(&self) -> DecisionId {
        DecisionId(self.id.0)
    }

    /// Returns the caller as the audit trail names it.
    pub(super) fn actor(&self) -> Actor {
        self.caller.actor()
    }

    /// Commits a command and returns its outcome once it is applied here.
    ///
    /// Errors: the refusal, or that no majority was reached.
    pub(super) async fn commit(self, command: Command) -> Result<(Applied, Outcome), ServiceError> {
        let applied = self.commit_chunk(0, command).await?;
        match applied.outcome.clone() {
            Ok(outcome) => Ok((applied, outcome)),
            Err(refusal) => {
                let caller = &self.caller;
                if self.copy.is_none() {
                    self.span.in_scope(|| tracing::info!(%caller, "refused: {refusal}"));
                }
                Err(refusal.into())
            }
        }
    }

    /// Commits one of several commands of the same change. A repetition of the change applies none of them twice.
    ///
    /// Errors: that no majority was reached.
    pub(super) async fn commit_chunk(&self, number: u32, command: Command) -> Result<Applied, ServiceError> {
        let id = RequestId(self.id.0.wrapping_add(u128::from(number)));
        if let Some(copy) = &self.copy {
            // The leader would set the time.
            let (at, actor, trace) = (wall_clock::now(), self.actor(), self.trace.clone());
            return copy.apply(&self.consensus, Request { id, at, actor, trace, command }).await;
        }
        let proposed = self.consensus.propose(id, self.actor(), self.trace.clone(), command);
        let applied =
            proposed.instrument(self.span.clone()).await.inspect_err(|error| set_error(&self.span, error))?;
        if let Err(refusal) = &applied.outcome {
            set_error(&self.span, refusal);
        }
        Ok(applied)
    }

    /// Commits a command, as [`Self::commit`], and describes its outcome.
    pub(super) async fn commit_and_describe(
        self,
        command: Command,
        describe: impl FnOnce(&Outcome) -> String,
    ) -> Result<Written, ServiceError> {
        let (applied, outcome) = self.commit(command).await?;
        let description = describe(&outcome);
        let (total, decisions) = match outcome {
            Outcome::Decisions(decisions) => (decisions.len() as u64, decisions),
            Outcome::Lifted { count, first } => (count, first),
            _ => (0, Vec::new()),
        };
        let shown = decisions.len();
        let note = (total > shown as u64).then(|| format!("only the first {shown} of them are listed"));
        Ok(Written {
            revision: applied.revision,
            log_index: applied.log_index,
            outcome: description,
            decisions,
            total: Some(total),
            notes: note.into_iter().collect(),
        })
    }

    /// Carries out a change of the cluster's members, which Raft makes and audits. Steps that are already done are
    /// skipped, so that a repetition has no further effect. Returns the log index of the change.
    ///
    /// Errors: see [`MembershipError`]. Such a change cannot be tried.
    pub(super) async fn change_members<F>(
        &self,
        change: impl FnOnce(Consensus, Actor) -> F,
    ) -> Result<u64, ServiceError>
    where
        F: Future<Output = Result<u64, MembershipError>>,
    {
        if self.copy.is_some() {
            return Err(ServiceError::precondition("a change of the cluster's members has no preview"));
        }
        Ok(change(self.consensus.clone(), self.actor()).instrument(self.span.clone()).await?)
    }
}

impl From<Written> for v1::WriteResponse {
    fn from(written: Written) -> Self {
        let Written { revision, log_index, outcome, decisions, total, notes } = written;
        let decisions = decisions.into_iter().map(Into::into).collect();
        Self { revision, log_index, outcome, decisions, notes, total }
    }
}
