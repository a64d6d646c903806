//! Says what the mode of a policy does not affect: kinds that only report, and decisions that exist already.

use netguard_core::{
    decision::{Decision, Origin},
    kind::Kind,
    plural::counted,
    policy::{KINDS, Mode, Policy},
    rules::RuleSet,
};
use netguard_ledger::Ledger;
use std::{collections::BTreeSet, fmt::Write as _};

/// The most kinds that are named. Packs can have thousands of rules.
const MAX_NAMED: usize = 40;

/// Returns the kinds that only report even in the mode `enforce`, and that a mode of their own would enforce.
pub(super) fn reporting_kinds(policy: &Policy, rules: &RuleSet) -> Vec<Kind> {
    let enforcing = Policy { mode: Mode::Enforce, ..policy.clone() };
    let rows = KINDS
        .iter()
        .chain(rules.rows())
        .filter(|row| !row.measure.is_report_only() && !row.measure.is_strict());
    let applied = rows.filter_map(|row| enforcing.apply_settings(row, None));
    let mut seen = BTreeSet::new();
    let reporting = applied.filter(|rule| rule.mode != Mode::Enforce).map(|rule| rule.row.kind);
    reporting.filter(|kind| seen.insert(*kind)).collect()
}

fn names(kinds: &[Kind]) -> Vec<String> {
    let named = kinds.iter().take(MAX_NAMED).map(ToString::to_string);
    let more = (kinds.len() > MAX_NAMED).then(|| format!("and {} more", kinds.len() - MAX_NAMED));
    named.chain(more).collect()
}

/// Returns a YAML comment that names the kinds that only report, or an empty text if there are none.
pub(super) fn comment(policy: &Policy, rules: &RuleSet) -> String {
    let kinds = reporting_kinds(policy, rules);
    if kinds.is_empty() {
        return String::new();
    }
    let mut comment = "# These detections only report, whatever the mode of the policy.\n\
        # To enforce one, run netguard policy set kinds.NAME.mode=enforce\n"
        .to_owned();
    for name in names(&kinds) {
        // Writing to a string cannot fail.
        let _ = writeln!(comment, "#   {name}");
    }
    comment
}

/// Returns notes for somebody who applies `policy`. There are none unless a mode changes.
pub(super) fn of_change(ledger: &Ledger, policy: &Policy, rules: &RuleSet) -> Vec<String> {
    let before = ledger.policy();
    let own_mode = |policy: &Policy, name: &String| policy.kinds.get(name).and_then(|kind| kind.mode);
    let mut named = before.kinds.keys().chain(policy.kinds.keys());
    if before.mode == policy.mode && named.all(|name| own_mode(before, name) == own_mode(policy, name)) {
        return Vec::new();
    }
    let mut notes = Vec::new();
    let kinds = reporting_kinds(policy, rules);
    if let (Mode::Enforce, Some(first)) = (policy.mode, kinds.first()) {
        notes.push(format!(
            "these detections still only report: {}; to enforce one, name it as in `netguard policy set \
             kinds.{first}.mode=enforce`",
            names(&kinds).join(", ")
        ));
    }
    let is_enforced_by = |policy: &Policy, decision: &Decision| {
        decision.kinds.iter().any(|kind| policy.mode_of(*kind, decision.verb) == Mode::Enforce)
    };
    let (mut simulated, mut in_force) = (0, 0);
    for decision in ledger.decisions().filter(|it| matches!(it.origin, Origin::Detector | Origin::Decoy)) {
        let is_enforced = is_enforced_by(policy, decision);
        if decision.is_simulated() {
            simulated += usize::from(is_enforced || policy.mode == Mode::Enforce);
        } else {
            in_force += usize::from(!is_enforced);
        }
    }
    if simulated > 0 {
        notes.push(format!(
            "{} will stay simulated: new evidence is judged by the new mode; `netguard blocklist` shows them, and \
             `netguard block ADDRESS` stops a source now",
            counted(simulated, "earlier decision")
        ));
    }
    if in_force > 0 {
        notes.push(format!(
            "{} will stay in force for the time that is left: `netguard blocklist` shows \
             them, and `netguard unblock ADDRESS` removes one now",
            counted(in_force, "automatic decision")
        ));
    }
    notes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_kinds_that_only_report_depend_on_the_installation_and_their_own_modes() {
        let reports = |policy: &Policy, kind| reporting_kinds(policy, &RuleSet::default()).contains(&kind);
        let mut policy = Policy::default();
        assert!(reports(&policy, Kind::WebSqli) && !reports(&policy, Kind::WebScan));
        policy.reports_web_scanners = true;
        assert!(reports(&policy, Kind::WebScan));
        policy.kinds.entry("web_sqli".to_owned()).or_default().mode = Some(Mode::Enforce);
        policy.kinds.entry("syn_flood".to_owned()).or_default().mode = Some(Mode::Simulate);
        assert!(!reports(&policy, Kind::WebSqli) && reports(&policy, Kind::SynFlood));
    }

    #[test]
    fn only_a_change_of_a_mode_has_notes() {
        let notes = |policy: Policy| of_change(&Ledger::new(), &policy, &RuleSet::default());
        assert!(notes(Policy { act_score: 50, ..Policy::default() }).is_empty());
        let enforcing = notes(Policy { mode: Mode::Enforce, ..Policy::default() });
        assert!(enforcing[0].contains("web_sqli") && enforcing[0].contains(".mode=enforce"), "{enforcing:?}");
    }
}
