//! The short answer of `explain`: the state of a subject, the reason, and the next step.

use super::locations;
use crate::{
    escape,
    moment::time_left,
    output::{View, pairs},
};
use netguard_core::{identity::with_short_names, net::Prefix, plural::counted};
use netguard_proto::json::{ExplainedDecision, Explanation};
use serde::Serialize;

/// The most lines, with the first sentence and the hint at `--verbose`.
const MAX_LINES: usize = 10;
/// The most hosts without the rule that are named.
const MAX_NAMED_HOSTS: usize = 3;

type Line = (&'static str, String);

#[derive(Debug, Serialize)]
#[serde(transparent)]
pub(super) struct Brief(pub(super) Explanation);

impl View for Brief {
    fn text(&self, now: u64) -> String {
        let Self(explanation) = self;
        let strongest = explanation.decisions.first();
        let is_stopped = strongest.is_some_and(|it| it.active && !it.decision.simulated);
        let rule = explanation.refused_by.first().filter(|_| !is_stopped);
        let leading = strongest.filter(|_| rule.is_none());
        let mut lines: Vec<Line> = leading.map(facts).unwrap_or_default();
        lines.extend(explanation.listings.first().map(|_| ("listed by", feeds(explanation))));
        lines.extend(explanation.location.as_ref().map(|location| {
            let country = location.country.iter().cloned();
            let parts: Vec<_> =
                country.chain([locations::network(location)]).filter(|it| !it.is_empty()).collect();
            ("location", format!("{} (by {})", parts.join(", "), explanation.locations.credit))
        }));
        let others = explanation.decisions.iter().skip(usize::from(leading.is_some())).filter(|it| it.active);
        lines.extend(others.map(|it| ("also", state(it, now))));
        lines.extend(explanation.plain_notes().map(|note| ("note", with_short_names(note))));
        // Scores say why there is no decision, unless a balance does.
        if rule.is_none() && explanation.balances.is_empty() && leading.is_none_or(|it| !it.active) {
            lines.extend(explanation.score_notes().map(|note| ("note", note.to_owned())));
        }
        lines.retain(|(_, value)| !value.is_empty());
        let rows = explanation.balances.iter().flat_map(|balance| &balance.rows);
        let mut rows: Vec<Line> =
            rows.map(|row| ("points", format!("{}  {}", row.points, row.words))).collect();
        // A part of a statement would not add up.
        if lines.len() + rows.len() <= MAX_LINES - 2 {
            lines.append(&mut rows);
        }
        let left_out = lines.drain(lines.len().min(MAX_LINES - 2)..).count() + rows.len();
        let first = match (leading, rule) {
            (Some(explained), _) => state(explained, now),
            (None, Some(rule)) => format!("The access rule {rule} refuses {}", explanation.query),
            (None, None) => format!("There is no decision about {}", explanation.query),
        };
        let parts = [format!("{}.", escape::one_line(&first)), pairs(&lines), next_step(leading, left_out)];
        parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("\n")
    }
}

fn state(explained: &ExplainedDecision, now: u64) -> String {
    let decision = &explained.decision;
    let (target, left) = (decision.target_text(), time_left(decision.expires_at_us, now));
    match (explained.active, decision.simulated) {
        (false, _) => format!("The {} of {target} has ended", decision.verb),
        (true, true) => format!("The {} of {target} is only simulated, so nothing is stopped", decision.verb),
        (true, false) if matches!(explained.host_counts(), (0, 1..)) => {
            format!(
                "{target} should be {} for another {left}, but no host enforces that",
                decision.past_verb()
            )
        }
        (true, false) => format!("{target} is {} for another {left}", decision.past_verb()),
    }
}

fn facts(explained: &ExplainedDecision) -> Vec<Line> {
    let decision = &explained.decision;
    let is_explained = decision.simulated || decision.kinds.is_empty();
    let packets = decision.packets;
    vec![
        ("reason", decision.reason.clone()),
        ("because", if is_explained { explained.because.clone() } else { String::new() }),
        ("closes", decision.closed_endpoints.join(", ")),
        ("seen by", decision.sensors.join(", ")),
        ("firewalls", hosts(explained)),
        (
            "stopped",
            if packets > 0 {
                format!("{}, {} bytes", counted(packets, "packet"), decision.bytes)
            } else {
                String::new()
            },
        ),
        ("trace page", explained.trace_url.clone().unwrap_or_default()),
    ]
}

/// Counts the hosts that enforce a decision, and names some that do not.
fn hosts(explained: &ExplainedDecision) -> String {
    let (effective, all) = explained.host_counts();
    if all == 0 {
        return String::new();
    }
    let missing = explained.hosts.iter().filter(|host| !host.effective).take(MAX_NAMED_HOSTS);
    let missing = missing.map(|host| {
        let state = if host.disconnected { "unknown" } else { "not" };
        format!("; {state} on {}: {}", host.responder, host.why_not)
    });
    format!("effective on {effective} of {all} hosts{}", missing.collect::<String>())
}

fn feeds(explanation: &Explanation) -> String {
    let listings =
        explanation.listings.iter().map(|it| format!("{} (confidence {})", it.feed, it.confidence));
    listings.collect::<Vec<_>>().join(", ")
}

fn next_step(leading: Option<&ExplainedDecision>, left_out: usize) -> String {
    let more = match left_out {
        0 => "--verbose shows all details.".to_owned(),
        1 => "--verbose shows 1 more line, and all details.".to_owned(),
        lines => format!("--verbose shows {lines} more lines, and all details."),
    };
    match leading.filter(|it| it.active && !it.decision.simulated).map(|it| &it.decision) {
        Some(decision) => {
            // The name of a network would also lift all decisions within it.
            let is_address = decision.target.parse().is_ok_and(|prefix: Prefix| prefix.is_host());
            let subject = if is_address { &decision.target } else { &decision.id };
            format!("`netguard unblock {}` removes it. {more}", escape::one_line(subject))
        }
        None if leading.is_some() || left_out > 0 => more,
        None => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_proto::v1;

    fn explanation(notes: &[&str], scores: &[&str]) -> Explanation {
        let host = |name: &str, effective: bool| v1::HostEffect {
            responder: name.to_owned(),
            effective,
            disconnected: !effective,
            why_not: if effective { String::new() } else { "not connected".to_owned() },
            ..v1::HostEffect::default()
        };
        let decision = v1::Decision {
            id: vec![7; 16],
            verb: v1::Verb::Block.into(),
            target: Some(netguard_core::decision::Target::Source("203.0.113.7".parse().unwrap()).into()),
            kinds: vec!["brute_force".into()],
            reason: "8 refused logins".into(),
            sensors: vec!["web-1".into()],
            expires_at: 600_000_000,
            ..v1::Decision::default()
        };
        let explained = v1::ExplainedDecision {
            decision: Some(decision),
            active: true,
            hosts: vec![host("web-1", true), host("web-2", false)],
            ..v1::ExplainedDecision::default()
        };
        let texts = |texts: &[&str]| texts.iter().map(ToString::to_string).collect::<Vec<_>>();
        let (notes, scores) = ([texts(scores), texts(notes)].concat(), texts(scores));
        let answer =
            v1::Explanation { decisions: vec![explained], notes, scores, ..v1::Explanation::default() };
        Explanation::new("203.0.113.7".into(), answer)
    }

    #[test]
    fn a_block_is_explained_without_its_scores_and_with_the_hosts_that_may_lack_it() {
        let text = Brief(explanation(&["8 lines, such as user=alice"], &["0.8 points"])).text(0);
        assert_eq!(
            text.lines().collect::<Vec<_>>(),
            [
                "203.0.113.7 is blocked for another 10m.",
                "reason     8 refused logins",
                "seen by    web-1",
                "firewalls  effective on 1 of 2 hosts; unknown on web-2: not connected",
                "note       8 lines, such as user=alice",
                "`netguard unblock 203.0.113.7` removes it. --verbose shows all details.",
            ]
        );
    }

    #[test]
    fn a_block_that_no_host_has_is_not_called_blocked() {
        let mut explained = explanation(&[], &[]);
        explained.decisions[0].hosts.remove(0);
        assert!(
            Brief(explained)
                .text(0)
                .starts_with("203.0.113.7 should be blocked for another 10m, but no host")
        );
    }

    #[test]
    fn the_answer_has_ten_lines_at_most_and_counts_the_others() {
        let text = Brief(explanation(&["a\nnote"; 30], &[])).text(0);
        assert_eq!(text.lines().count(), MAX_LINES, "{text}");
        assert!(text.ends_with("--verbose shows 25 more lines, and all details."), "{text}");
    }

    #[test]
    fn without_a_decision_the_scores_say_how_far_it_is() {
        let explained = Explanation { decisions: Vec::new(), ..explanation(&[], &["0.8 points"]) };
        assert_eq!(Brief(explained).text(0), "There is no decision about 203.0.113.7.\nnote  0.8 points");
    }

    #[test]
    fn an_access_rule_comes_first_unless_a_decision_stops_the_address() {
        let refused = || Explanation { refused_by: vec!["ssh".into()], ..explanation(&[], &["0.8 points"]) };
        assert!(Brief(refused()).text(0).starts_with("203.0.113.7 is blocked"));
        let mut ended = refused();
        ended.decisions[0].active = false;
        assert_eq!(Brief(ended).text(0), "The access rule ssh refuses 203.0.113.7.");
    }

    #[test]
    fn people_are_named_without_their_cluster_and_role() {
        let text = Brief(explanation(&["spiffe://prod/admin:owner/alice unblocked it"], &[])).text(0);
        assert!(text.contains(" alice unblocked it"), "{text}");
    }
}
