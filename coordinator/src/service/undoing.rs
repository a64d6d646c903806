//! Takes back a block, an unblock or a change of the allowlist.

use super::{
    Service,
    error::ServiceError,
    writer::{ChangeContext, Written},
};
use netguard_core::plural::counted;
use netguard_ledger::{AuditEntry, Command, Ledger, Outcome, Undone};
use netguard_proto::{convert, v1};

impl Service {
    pub(crate) async fn undo(
        &self,
        by: ChangeContext,
        request: v1::UndoRequest,
    ) -> Result<Written, ServiceError> {
        let v1::UndoRequest { number, log_index, reason, .. } = request;
        let (writer, reason) = (self.writer("undo", by), convert::text("reason", reason)?);
        let log_index = match log_index {
            0 => find_change(&self.ledger(), number, &writer.actor().to_string())?,
            given => given,
        };
        let (applied, outcome) = writer.commit(Command::Undo { log_index, reason }).await?;
        let Outcome::Undone(undone) = outcome else {
            return Err(ServiceError::internal("the ledger returned an unexpected outcome"));
        };
        Ok(Written::without_decisions(applied.revision, applied.log_index, describe(&undone)))
    }
}

/// Returns the log index of the audit entry with this number, or for 0 that of the actor's last change that
/// has had an effect and is not undone.
fn find_change(ledger: &Ledger, number: u64, actor: &str) -> Result<u64, ServiceError> {
    let mut entries = ledger.latest_audit(u64::MAX, usize::MAX);
    let entry = if number == 0 {
        let mut own =
            entries.filter(|entry| entry.actor == actor && entry.is_by_person() && has_effect(entry));
        let mut undos = 0_u32;
        own.find(|entry| {
            let is_undo = entry.action == "undo";
            let is_undone = !is_undo && undos > 0 && !ledger.can_undo(entry.log_index);
            undos = undos + u32::from(is_undo) - u32::from(is_undone);
            !is_undo && !is_undone
        })
    } else {
        entries.find(|entry| entry.number == number)
    };
    let missing = || ServiceError::not_found("there is no such change: `netguard audit` has their numbers");
    entry.map(|entry| entry.log_index).ok_or_else(missing)
}

fn has_effect(entry: &AuditEntry) -> bool {
    entry.outcome != "unchanged" && !entry.outcome.starts_with("refused")
}

fn describe(Undone { what, restored, lifted, allowed, disallowed }: &Undone) -> String {
    let count = |decisions: &[_], fate| {
        (!decisions.is_empty()).then(|| format!("{} {fate}", counted(decisions.len(), "decision")))
    };
    let parts = [
        Some(format!("{what} is undone")),
        allowed.as_ref().map(|entry| format!("{} is on the allowlist as before", entry.prefix)),
        disallowed.map(|prefix| format!("{prefix} is no longer on the allowlist")),
        count(restored, "restored"),
        count(lifted, "removed"),
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join("; ")
}
