//! Finds what keeps a host from stopping an attacker now, whatever its sensor sees.

use super::{DECISIONS_FULL, EVIDENCE_IGNORED, PROXY_NOT_ENFORCING};
use crate::enforcement::agents::Fleet;
use netguard_core::{
    alert::{ENFORCEMENT_STOPPED, FIREWALL_BYPASSED, Problem},
    identity::Role,
    kind::Kind,
    logs::Protection,
    policy::{HostGroup, KINDS, Mode, Policy},
};
use netguard_ledger::Ledger;
use netguard_proto::{
    convert::{AgentStatus, ip_of},
    v1::Obstacle,
};

/// The backend of a responder that only pretends to block.
const DRY_RUN: &str = "memory";

/// The obstacles that hosts have in common.
#[derive(Debug)]
pub(crate) struct Obstacles<'a> {
    of_cluster: Vec<Obstacle>,
    /// That of the mode, for hosts without a group and for those of each group.
    of_mode: Option<Obstacle>,
    of_groups: Vec<(&'a HostGroup, Option<Obstacle>)>,
}

impl<'a> Obstacles<'a> {
    pub(crate) fn new(ledger: &'a Ledger, fleet: &Fleet, has_leader: bool) -> Self {
        let of_cluster = of_cluster(ledger, has_leader).into_iter().chain(of_proxies(fleet)).collect();
        Self { of_cluster, ..Self::of_policy(ledger.policy()) }
    }

    pub(crate) fn of_policy(policy: &'a Policy) -> Self {
        let of_groups = policy.groups.values().map(|group| (group, of_mode(policy, Some(group))));
        Self { of_cluster: Vec::new(), of_mode: of_mode(policy, None), of_groups: of_groups.collect() }
    }

    pub(crate) fn of_host(&self, fleet: &Fleet, name: &str) -> Vec<Obstacle> {
        self.of_agents(name, fleet.get(Role::Sensor, name), fleet.get(Role::Responder, name))
    }

    pub(crate) fn of_agents(
        &self,
        name: &str,
        sensor: Option<&AgentStatus>,
        responder: Option<&AgentStatus>,
    ) -> Vec<Obstacle> {
        let address = sensor.and_then(|sensor| ip_of(&sensor.address));
        let is_member = |group: &HostGroup| {
            group.members.names.contains(name) || address.is_some_and(|address| group.contains(address))
        };
        let group = self.of_groups.iter().find(|(group, _)| is_member(group));
        let of_mode = group.map_or(&self.of_mode, |(_, obstacle)| obstacle);
        let found = [of_sensor(sensor), of_responder(responder), of_mode.clone()];
        self.of_cluster.iter().cloned().chain(found.into_iter().flatten()).collect()
    }
}

fn remedy_for(problem: &str) -> &'static str {
    Problem::of_kind(problem).map_or("", |problem| problem.remedy)
}

fn of_cluster(ledger: &Ledger, has_leader: bool) -> Option<Obstacle> {
    if !has_leader {
        let why = "the coordinators have no leader, so no new attacker is blocked";
        Some(Obstacle::new(Protection::Disconnected, why, "`netguard status` names those that are missing"))
    } else if ledger.decision_room().is_full() {
        let remedy = remedy_for(DECISIONS_FULL);
        Some(Obstacle::new(Protection::NotEnforced, "the list of decisions is full", remedy))
    } else if ledger.is_breaker_open() {
        let why = "an older coordinator has opened the breaker, so attackers are only shown";
        Some(Obstacle::new(Protection::Simulated, why, "upgrade all coordinators"))
    } else {
        None
    }
}

fn of_proxies(fleet: &Fleet) -> Option<Obstacle> {
    let why = "its attackers come through a proxy that gets no decisions";
    let obstacle = Obstacle::new(Protection::Bypassed, why, remedy_for(PROXY_NOT_ENFORCING));
    (!fleet.serves_proxies()).then_some(Obstacle { only_behind_proxy: true, ..obstacle })
}

/// Password guessing stands for all detections, since it is the one that every service needs.
fn of_mode(policy: &Policy, group: Option<&HostGroup>) -> Option<Obstacle> {
    let rows = KINDS.iter().filter(|row| row.kind == Kind::BruteForce);
    let modes = rows.filter_map(|row| policy.apply_settings(row, group)).map(|rule| rule.mode);
    let mode = modes.max().unwrap_or(Mode::Off);
    let state = match mode {
        Mode::Enforce => return None,
        Mode::Simulate => Protection::Simulated,
        Mode::Observe | Mode::Off => Protection::NotEnforced,
    };
    let name = mode.name();
    if mode == policy.mode {
        let why = format!("the mode `{name}` blocks no attacker");
        return Some(Obstacle::new(state, &why, "run `netguard enforce`"));
    }
    let why = format!("the policy gives password guessing the mode `{name}` on its host");
    Some(Obstacle::new(state, &why, "correct `kinds.brute_force`, or the host's group, in the policy"))
}

fn of_sensor(sensor: Option<&AgentStatus>) -> Option<Obstacle> {
    let Some(sensor) = sensor.filter(|sensor| sensor.connected) else {
        return Some(Obstacle::without_coordinator());
    };
    let why = "the coordinators ignore what its sensor reports";
    let is_ignored = !sensor.quarantined_for.is_empty();
    is_ignored.then(|| Obstacle::new(Protection::Disconnected, why, remedy_for(EVIDENCE_IGNORED)))
}

fn of_responder(responder: Option<&AgentStatus>) -> Option<Obstacle> {
    let not_enforced = |why, remedy| Some(Obstacle::new(Protection::NotEnforced, why, remedy));
    let Some(responder) = responder.filter(|responder| responder.connected) else {
        return not_enforced(
            "its host has no connected responder",
            "start its responder, or enrol one on it",
        );
    };
    let has = |name: &str| responder.conditions.iter().any(|condition| condition == name);
    if has(ENFORCEMENT_STOPPED) {
        Some(Obstacle::after_panic())
    } else if responder.backend == DRY_RUN {
        not_enforced(
            "its host has the backend `memory`, which blocks nothing",
            "remove `backend` from its settings",
        )
    } else if responder.probe.as_ref().is_some_and(|probe| probe.probed_at.is_some() && !probe.met) {
        not_enforced("a test packet has passed the rules of its host", "run `sudo netguard doctor` there")
    } else if has(FIREWALL_BYPASSED) {
        let why = "its packets may take a way past the firewall, such as a bridge";
        let remedy = "`netguard status` names the way and the remedy";
        Some(Obstacle { only_forwarded: true, ..Obstacle::new(Protection::Bypassed, why, remedy) })
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::{Protection::*, *};

    fn states(
        policy: &Policy,
        sensor: Option<&AgentStatus>,
        responder: Option<&AgentStatus>,
    ) -> Vec<Protection> {
        let obstacles = Obstacles::of_policy(policy).of_agents("web-1", sensor, responder);
        obstacles.iter().map(Obstacle::protection).collect()
    }

    fn working() -> AgentStatus {
        AgentStatus { connected: true, address: "10.0.0.7:40000".into(), ..AgentStatus::default() }
    }

    #[test]
    fn each_agent_that_would_not_do_its_work_is_an_obstacle() {
        let policy = Policy { mode: Mode::Enforce, ..Policy::default() };
        let with = |condition: &str| AgentStatus { conditions: vec![condition.into()], ..working() };
        let ignored = AgentStatus { quarantined_for: "too many reports".into(), ..working() };
        for (sensor, responder, expected) in [
            (Some(working()), Some(with("clock.off")), &[][..]),
            (Some(AgentStatus::default()), Some(working()), &[Disconnected]),
            (Some(ignored), None, &[Disconnected, NotEnforced]),
            (Some(working()), Some(with(ENFORCEMENT_STOPPED)), &[NotEnforced]),
            (Some(working()), Some(AgentStatus { backend: DRY_RUN.into(), ..working() }), &[NotEnforced]),
            (Some(working()), Some(with(FIREWALL_BYPASSED)), &[Bypassed]),
        ] {
            assert_eq!(states(&policy, sensor.as_ref(), responder.as_ref()), expected);
        }
    }

    #[test]
    fn the_mode_counts_that_holds_for_password_guessing_on_the_host() {
        for (policy, expected) in [
            ("{}", &[Simulated][..]),
            (r#"{"mode": "observe"}"#, &[NotEnforced]),
            (r#"{"mode": "enforce", "kinds": {"brute_force": {"mode": "simulate"}}}"#, &[Simulated]),
            (
                r#"{"mode": "enforce", "groups": {"a": {"hosts": ["10.0.0.0/24"], "mode": "simulate"}}}"#,
                &[Simulated],
            ),
            (r#"{"mode": "enforce", "groups": {"a": {"hosts": ["10.0.1.0/24"], "mode": "simulate"}}}"#, &[]),
        ] {
            let parsed: Policy = serde_json::from_str(policy).unwrap();
            assert_eq!(states(&parsed, Some(&working()), Some(&working())), expected, "{policy}");
        }
    }
}
