//! Decisions in a table, each with a link to its explanation.

use super::{Moment, attack, count, counted, explain_link, state_badge};
use crate::untrusted::text;
use maud::{Html, html};
use netguard_proto::{
    json::{Blocklist, Decision},
    v1::HostPage,
};

/// On how many hosts decisions are in force, by the revision up to which each host enforces all of them.
#[derive(Debug, Clone, Default)]
pub(crate) struct Enforcement(pub(crate) HostPage);

impl Enforcement {
    /// Returns the number of hosts that enforce everything up to `revision`, and that of all hosts.
    pub(crate) fn at(&self, revision: u64) -> (usize, usize) {
        (self.0.enforcing(revision), self.0.responders as usize)
    }
}

/// Returns a table. The caption says what it lists.
pub(crate) fn decisions_table(
    caption: &Html,
    decisions: &[Decision],
    enforcement: &Enforcement,
    now: Moment,
) -> Html {
    html! {
        table {
            caption { (caption) }
            thead {
                tr {
                    th scope="col" { "Source or service" }
                    th scope="col" { "State" }
                    th.grows scope="col" { "Why" }
                    th scope="col" { "Hosts" }
                    th scope="col" { "Ends" }
                    th.wide.number scope="col" { "Packets stopped" }
                }
            }
            tbody {
                @for decision in decisions { (row(decision, enforcement, now)) }
            }
        }
    }
}

fn row(decision: &Decision, enforcement: &Enforcement, now: Moment) -> Html {
    let (holds, hosts) = enforcement.at(decision.revision);
    html! {
        tr {
            th scope="row" { a href=(explain_link(&decision.id)) { (text(&decision.target_text())) } }
            td { (state_badge(decision, now)) }
            td.grows {
                (attack(decision))
                @if decision.claims.len() > 1 { " (and " (decision.claims.len() - 1) " more)" }
            }
            td.short {
                @if decision.simulated || decision.held_by_rollout > 0 { "–" }
                @else { span.warning[holds < hosts] { (holds) " of " (hosts) } }
            }
            td { (now.until(decision.expires_at_us)) }
            td.wide.number { (count(decision.packets)) }
        }
    }
}

/// Returns the number of attackers on all pages of a list by source.
pub(crate) fn attackers(list: &Blocklist) -> u64 {
    list.total.unwrap_or(list.decisions.len() as u64).saturating_sub(list.floods.unwrap_or(0))
}

/// Returns what such a list has in words, such as "10 attackers and 1 flood".
pub(crate) fn attackers_and_floods(list: &Blocklist) -> String {
    match (attackers(list), list.floods) {
        (0, Some(floods)) => counted(floods, "flood"),
        (attackers, Some(floods)) => {
            format!("{} and {}", counted(attackers, "attacker"), counted(floods, "flood"))
        }
        (attackers, None) => counted(attackers, "attacker"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_proto::v1::{Agent, HostQuery};

    #[test]
    fn only_hosts_that_reached_its_revision_enforce_a_decision() {
        let agent = |role: &str, revision, connected| Agent {
            role: role.into(),
            effective_revision: revision,
            connected,
            ..Agent::default()
        };
        let revoked = Agent { revoked: true, ..agent("responder", 9, true) };
        let agents = [
            agent("responder", 7, true),
            agent("responder", 5, true),
            agent("responder", 9, false),
            agent("sensor", 0, true),
            revoked,
        ];
        let agents = agents.map(netguard_proto::convert::AgentStatus::from);
        let rows = agents.iter().map(|agent| netguard_proto::hosts::Row::of(agent, 0)).collect();
        let enforcement = Enforcement(netguard_proto::hosts::select(rows, &HostQuery::default()).unwrap().1);
        assert_eq!([4, 6, 8].map(|revision| enforcement.at(revision)), [(2, 3), (1, 3), (0, 3)]);
    }
}
