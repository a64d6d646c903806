//! Waits for the response of the cluster to an attack, and prints it.

use super::{Attack, Demonstration, STOP_DEADLINE};
use crate::{demo::report::in_words, figures::milliseconds, fleet::POLL_INTERVAL, world::tap::Tap};
use anyhow::Context;
use netguard_core::{decision::Verb, time::Timestamp};
use netguard_proto::v1;
use std::time::Instant;

/// The response of the cluster to an attack: the decision and its effect on each host.
#[derive(Default)]
pub(super) struct Response {
    pub(super) decision: Option<v1::Decision>,
    pub(super) effects: Vec<v1::HostEffect>,
}

impl Response {
    pub(super) fn enforced_effects(&self) -> impl Iterator<Item = &v1::HostEffect> {
        self.effects.iter().filter(|effect| effect.effective)
    }
}

impl Demonstration<'_> {
    /// Polls the cluster until the attack is stopped on every host or [`STOP_DEADLINE`] has passed.
    pub(super) async fn watch(&mut self, attack: &Attack, tap: &Tap) -> anyhow::Result<Response> {
        let address = attack.namespace(self.world).context("the world has too few attackers")?.address();
        let target = attack.target(self.world, address);
        let deadline = Instant::now() + STOP_DEADLINE;
        let mut printed = false;
        loop {
            if attack.kill_leader && !self.leader_killed && tap.first_packet().is_some() {
                let leader = self.fleet.coordinators.kill_leader().await?.node;
                (self.leader_killed, self.killed_coordinator) = (true, Some(leader));
                self.print(&format!("The leader, coordinator {leader}, is killed with kill -9."));
            }
            self.fleet.check()?;
            let explained = self.fleet.admin.explain(&target).await?;
            let found = explained.decisions.into_iter().find(|explained| {
                explained.decision.as_ref().is_some_and(|decision| self.is_expected(attack, decision))
            });
            let response = found.map_or_else(Response::default, |found| Response {
                decision: found.decision,
                effects: found.hosts,
            });
            if let Some(decision) = &response.decision {
                if !printed {
                    self.print_decision(decision, tap);
                    printed = true;
                }
                if !self.enforce || response.enforced_effects().count() >= self.fleet.hosts.len() {
                    self.print_effects(&response);
                    return Ok(response);
                }
            }
            if Instant::now() >= deadline {
                for note in explained.notes {
                    self.print(&format!("the judge: {note}"));
                }
                return Ok(response);
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    fn is_expected(&self, attack: &Attack, decision: &v1::Decision) -> bool {
        decision.origin() == v1::Origin::Detector
            && decision.simulated != self.enforce
            && verb_of(decision.verb()).is_some_and(|verb| attack.expected.contains(&verb))
    }

    fn print_decision(&self, decision: &v1::Decision, tap: &Tap) {
        let after = tap
            .first_packet()
            .map_or(0.0, |first| milliseconds(first, Timestamp::from_micros(decision.created_at)));
        let verb = in_words(verb_of(decision.verb()).map(Verb::name));
        let simulated = if decision.simulated { " (simulated)" } else { "" };
        self.print(&format!(
            "DECISION {after:.0} ms after the first packet: {verb}{simulated}: {} (seen by {})",
            decision.reason,
            decision.sensors.join(", "),
        ));
    }

    fn print_effects(&self, response: &Response) {
        let Some(decision) = &response.decision else { return };
        let hosts: Vec<_> = response
            .enforced_effects()
            .zip(delays(decision, response.enforced_effects()))
            .map(|(effect, delay)| format!("{} after {delay:.1} ms", effect.responder))
            .collect();
        if !hosts.is_empty() {
            self.print(&format!("In the kernel of {}.", hosts.join(", ")));
        }
    }
}

/// Returns how long the decision took until each of these effects, in milliseconds.
pub(super) fn delays<'a>(
    decision: &v1::Decision,
    effects: impl Iterator<Item = &'a v1::HostEffect>,
) -> Vec<f64> {
    let created = Timestamp::from_micros(decision.created_at);
    effects.map(|effect| milliseconds(created, Timestamp::from_micros(effect.effective_at))).collect()
}

pub(super) fn verb_of(verb: v1::Verb) -> Option<Verb> {
    match verb {
        v1::Verb::Block => Some(Verb::Block),
        v1::Verb::Throttle => Some(Verb::Throttle),
        v1::Verb::Shield => Some(Verb::Shield),
        v1::Verb::Unspecified => None,
    }
}

/// Returns the expected kind if the decision names it, otherwise the first kind that it does name.
pub(super) fn kind_of(attack: &Attack, decision: Option<&v1::Decision>) -> String {
    let expected = attack.kind.name();
    match decision {
        Some(decision) if !decision.kinds.iter().any(|kind| kind == expected) => {
            decision.kinds.first().cloned().unwrap_or_default()
        }
        _ => expected.to_owned(),
    }
}
