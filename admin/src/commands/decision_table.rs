//! Decisions, and the results of changes, as tables for people.

use crate::{
    escape,
    moment::time_left,
    output::{Columns, View, table, terminal},
};
use netguard_proto::json::{Decision, SHORT_ID_DIGITS, WriteResult};

const DECISION_COLUMNS: [&str; 8] = ["TARGET", "VERB", "STATE", "LEFT", "ORIGIN", "KINDS", "ID", "REASON"];
const UNBLOCKED: &str = "unblocked";

/// Returns the reason, with the number of further ones.
fn reasons(decision: &Decision) -> String {
    match decision.claims.len() {
        0 | 1 => decision.reason.clone(),
        claims => format!("{} (and {} more)", decision.reason, claims - 1),
    }
}

fn state(decision: &Decision) -> &'static str {
    match (decision.simulated, decision.held_by_rollout) {
        (true, _) => "simulated",
        (false, 0) => "enforced",
        (false, _) => "canary",
    }
}

fn row(decision: &Decision, state: &str, now: u64) -> [String; 8] {
    let id = &decision.id;
    [
        decision.target_text(),
        decision.verb.to_owned(),
        state.to_owned(),
        if state == UNBLOCKED { "-".to_owned() } else { time_left(decision.expires_at_us, now) },
        decision.origin.to_owned(),
        decision.kinds.join(","),
        id.get(id.len().saturating_sub(SHORT_ID_DIGITS)..).unwrap_or(id).to_owned(),
        reasons(decision),
    ]
}

pub(super) fn decisions_table(columns: &mut Columns, decisions: &[Decision], now: u64) -> String {
    let mut decisions: Vec<&Decision> = decisions.iter().collect();
    if terminal::width().is_some() {
        decisions.sort_by_key(|decision| decision.origin != "admin");
    }
    let rows = decisions.into_iter().map(|decision| {
        let [target, verb, state, left, rest @ ..] = row(decision, state(decision), now);
        let [origin, kinds, id, reason] = rest;
        let (packets, bytes) = (decision.packets.to_string(), decision.bytes.to_string());
        [target, verb, state, left, packets, bytes, origin, kinds, id, reason]
    });
    let [target, verb, state, left, origin, kinds, id, reason] = DECISION_COLUMNS;
    columns.part([target, verb, state, left, "PACKETS", "BYTES", origin, kinds, id, reason], rows)
}

/// Formats decisions that may have ended, with the times at which they were made.
pub(super) fn past_table(columns: &mut Columns, decisions: &[Decision], now: u64) -> String {
    let rows = decisions.iter().map(|decision| {
        let end = match (decision.lifted_at_us, decision.expires_at_us) {
            (1.., _) => ",unblocked",
            (0, end) if end <= now => ",ended",
            _ => "",
        };
        let at = decision.created_at.as_deref().and_then(|at| at.split_once('.'));
        let location = decision.location.clone().unwrap_or_default();
        [
            at.map(|(second, _)| format!("{second}Z")).unwrap_or_default(),
            decision.target_text(),
            decision.verb.to_owned(),
            format!("{}{end}", state(decision)),
            decision.kinds.join(","),
            decision.service.clone().unwrap_or_default(),
            decision.sensors.join(","),
            location.country.unwrap_or_default(),
            location.asn.map(|asn| format!("AS{asn}")).unwrap_or_default(),
            reasons(decision),
        ]
    });
    columns.part(
        ["AT", "TARGET", "VERB", "STATE", "KINDS", "SERVICE", "HOSTS", "COUNTRY", "NETWORK", "REASON"],
        rows,
    )
}

impl View for WriteResult {
    fn text(&self, now: u64) -> String {
        let outcome = if self.outcome.is_empty() { "done" } else { &self.outcome };
        let notes = self.notes.iter().map(|note| format!("\n  {}", escape::one_line(note)));
        let outcome: String = std::iter::once(escape::lines(outcome)).chain(notes).collect();
        if self.decisions.is_empty() {
            return outcome;
        }
        let rows = self.decisions.iter().map(|decision| {
            let state = if self.lifted { UNBLOCKED } else { state(decision) };
            row(decision, state, now)
        });
        format!("{outcome}\n{}", table(DECISION_COLUMNS, rows))
    }
}
