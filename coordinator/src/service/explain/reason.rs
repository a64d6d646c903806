//! Explains why a decision is enforced or only shown, and which policy setting would change that.

use netguard_core::{
    decision::{Decision, Origin, Proof, SimulationCause, Target},
    kind::Kind,
    policy::{self, Mode, Policy},
};
use netguard_ledger::{DecisionRoom, Ledger};

/// Explains an active decision.
pub(super) fn enforcement_reason(ledger: &Ledger, decision: &Decision) -> String {
    if matches!(decision.origin, Origin::Admin | Origin::Import) {
        return "an admin ordered or imported it: such decisions act in every policy mode".to_owned();
    }
    if decision.origin == Origin::Feed {
        return "an owner lets its feed block, which acts in every policy mode: the allowlist makes an exception".to_owned();
    }
    let policy = ledger.policy();
    // The mode of the strongest kind determined whether it was proposed to act.
    let strongest = decision.score.parts.first().map(|part| part.kind).or(decision.kinds.first().copied());
    let Some(kind) = strongest else { return reason_from_mode(policy.mode, decision.is_simulated()) };
    match &decision.simulated_because {
        None => why_enforced(policy, decision, kind),
        Some(SimulationCause::Policy) => why_simulated_by_policy(ledger, decision, kind),
        Some(SimulationCause::ReportOnlyRule) => only_raises_alerts(kind),
        Some(SimulationCause::NoService) if kind == Kind::PortScan => {
            "each port is probed from a different address; these are used once and can be forged, so that blocking them \
             has no effect"
                .to_owned()
        }
        Some(SimulationCause::NoService) => {
            "no single service of the host receives most of the traffic, so none gets a flood filter".to_owned()
        }
        Some(
            cause @ (SimulationCause::SingleSensor { .. }
            | SimulationCause::SensorQuota { .. }
            | SimulationCause::ForeignService { .. }
            | SimulationCause::CircuitBreaker
            | SimulationCause::DecisionLimit { .. }),
        ) => format!("not enforced when it was made: {cause}; it is evaluated again if the activity continues"),
    }
}

/// Explains a decision that acts.
fn why_enforced(policy: &Policy, decision: &Decision, kind: Kind) -> String {
    match policy.mode_of(kind, decision.verb) {
        Mode::Enforce if has_own_mode(policy, kind) => {
            format!("`kinds.{kind}.mode` is `enforce`; under `simulate` it would be simulated")
        }
        Mode::Enforce => reason_from_mode(Mode::Enforce, false),
        _ => format!(
            "the policy enforced such decisions when this one was made, but does not now: `netguard unblock {}` \
             removes it",
            decision.id
        ),
    }
}

/// Explains a decision that does not act because of the policy. The policy may have changed since then.
fn why_simulated_by_policy(ledger: &Ledger, decision: &Decision, kind: Kind) -> String {
    let policy = ledger.policy();
    let mode = policy.mode_of(kind, decision.verb);
    let is_report_only = policy.needs_enforcing_by_name(kind, decision.verb);
    match (mode, &decision.target) {
        (_, Target::Source(source) | Target::SourceAt(_, source)) if ledger.never_block().find_overlap(source).is_some() => {
            format!("{source} is never blocked, so this is simulated")
        }
        (Mode::Enforce, Target::Source(_) | Target::SourceAt(_, _)) if decision.proof == Proof::None && may_be_unproven(kind) => {
            "anybody may have caused the evidence in the name of this source, so this is simulated; or the policy did not \
             enforce such decisions when this one was made"
                .to_owned()
        }
        (Mode::Enforce, _) => {
            "the policy, or the mode of the hosts' group, did not enforce such decisions when this one was made; it is \
             evaluated again if the activity continues"
                .to_owned()
        }
        _ if is_report_only => only_raises_alerts(kind),
        _ if has_own_mode(policy, kind) => {
            format!(
                "`kinds.{kind}.mode` is `{}`; {} enforces such decisions",
                mode.name(),
                command_to_enforce(kind)
            )
        }
        _ => reason_from_mode(mode, true),
    }
}

fn has_own_mode(policy: &Policy, kind: Kind) -> bool {
    policy.kinds.get(kind.name()).is_some_and(|settings| settings.mode.is_some())
}

fn only_raises_alerts(kind: Kind) -> String {
    format!(
        "`{kind}` only raises alerts, whatever the policy's mode, unless you enforce it by name: {}",
        command_to_enforce(kind)
    )
}

fn command_to_enforce(kind: Kind) -> String {
    format!("`netguard policy set kinds.{kind}.mode=enforce`")
}

/// Whether some evidence of a kind does not prove its source, and is never enforced for that reason.
fn may_be_unproven(kind: Kind) -> bool {
    policy::KINDS.iter().any(|row| row.kind == kind && row.measure.is_report_only())
}

fn reason_from_mode(mode: Mode, simulated: bool) -> String {
    let other_mode = if simulated {
        "`netguard enforce` enforces such decisions"
    } else {
        "under `simulate` it would be simulated"
    };
    format!("the policy's mode is `{}`; {other_mode}", mode.name())
}

/// Says which proposals are held back because the list has `count` decisions, if any are.
pub(super) fn lack_of_room(room: DecisionRoom, count: usize) -> Option<String> {
    let held_back = if room.is_full() {
        "proposed decisions are held back"
    } else {
        "proposed decisions are held back unless a less important one can give way, as it does for a proven attacker"
    };
    (count >= room.limit).then(|| {
        format!(
            "the list of decisions is full ({count}), so {held_back}: `netguard blocklist` shows what fills it, and \
             `netguard unblock` makes room"
        )
    })
}

/// Says what would happen to an automatic decision, for a subject that has none.
pub(super) fn effect_of_mode(mode: Mode) -> &'static str {
    match mode {
        Mode::Off => "the policy's mode is `off`: only detections with a mode of their own are evaluated",
        Mode::Observe => {
            "the policy's mode is `observe`: no decisions are made, except for detections with a mode of their own"
        }
        Mode::Simulate => {
            "the policy's mode is `simulate`: a decision would be shown but not enforced, except for detections with a mode of \
             their own; under `enforce` it would act"
        }
        Mode::Enforce => {
            "the policy's mode is `enforce`: a decision would act, except for detections that only raise alerts or have a mode of \
             their own; under `simulate` it would be simulated"
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use netguard_core::{
        decision::{DecisionId, Score, Verb},
        net::Protocol,
        subject::Service,
        time::Timestamp,
        trace::TraceParent,
    };
    use netguard_ledger::{Actor, Command, Request, RequestId};

    /// Returns a ledger to which the commands were applied.
    fn ledger(commands: Vec<Command>) -> Ledger {
        let mut ledger = Ledger::default();
        for (index, command) in (1..).zip(commands) {
            let (id, trace) = (RequestId(index.into()), TraceParent::default());
            let request =
                Request { id, at: Timestamp::from_secs(1_000), actor: Actor::Leader(1), trace, command };
            ledger.apply(index, &request).0.outcome.unwrap();
        }
        ledger
    }

    #[test]
    fn a_full_list_is_named() {
        let note = |used, count| lack_of_room(DecisionRoom { used, limit: 10 }, count);
        assert_eq!(note(9, 9), None);
        assert!(note(9, 10).unwrap().contains("unless a less important one can give way"));
        assert!(note(10, 10).unwrap().contains("is full (10), so proposed decisions are held back:"));
    }

    fn enforcing(kind: Option<(Kind, Mode)>, cap: u32) -> Command {
        let mut policy =
            Policy { mode: Mode::Enforce, max_new_decisions_per_minute: cap, ..Policy::default() };
        if let Some((kind, mode)) = kind {
            policy.kinds.entry(kind.name().to_owned()).or_default().mode = Some(mode);
        }
        Command::PolicyApply { policy: Box::new(policy), base_version: 0 }
    }

    /// Returns a decision as a judge proposes it.
    pub(in super::super) fn decision(kind: Kind, verb: Verb, target: Target) -> Decision {
        Decision {
            id: DecisionId(7),
            verb,
            target,
            origin: Origin::Detector,
            kinds: vec![kind],
            score: Score::default(),
            proof: Proof::Handshake,
            sensors: Vec::new(),
            sample_flows: Vec::new(),
            reason: "seen".to_owned(),
            created_at: Timestamp::from_secs(1_000),
            expires_at: Timestamp::from_secs(2_000),
            revision: 0,
            trace: TraceParent::default(),
            simulated_because: None,
            first_packet_at: None,
            threshold_at: None,
            service: None,
            behaviour: None,
        }
    }

    fn proposal(kind: Kind, verb: Verb, target: Target) -> Command {
        Command::Propose { decision: Box::new(decision(kind, verb, target)) }
    }

    fn explain(mut commands: Vec<Command>, kind: Kind, source: &str) -> String {
        commands.push(proposal(kind, Verb::Throttle, Target::Source(source.parse().unwrap())));
        let ledger = ledger(commands);
        enforcement_reason(&ledger, ledger.decision(DecisionId(7)).unwrap())
    }

    #[test]
    fn explains_why_a_decision_is_enforced_or_only_shown() {
        let scanner = "198.51.100.7";
        let own = |mode| vec![enforcing(Some((Kind::PortScan, mode)), 600)];
        for (commands, kind, source, why) in [
            (
                vec![],
                Kind::PortScan,
                scanner,
                "the policy's mode is `simulate`; `netguard enforce` enforces such decisions",
            ),
            (
                vec![enforcing(None, 600)],
                Kind::PortScan,
                scanner,
                "the policy's mode is `enforce`; under `simulate` it would be simulated",
            ),
            (
                own(Mode::Enforce),
                Kind::PortScan,
                scanner,
                "`kinds.port_scan.mode` is `enforce`; under `simulate` it would be simulated",
            ),
            (
                own(Mode::Simulate),
                Kind::PortScan,
                scanner,
                "`kinds.port_scan.mode` is `simulate`; `netguard policy set kinds.port_scan.mode=enforce` enforces such \
                 decisions",
            ),
            (
                vec![enforcing(None, 600)],
                Kind::WebSqli,
                scanner,
                "`web_sqli` only raises alerts, whatever the policy's mode, unless you enforce it by name: `netguard policy \
                 set kinds.web_sqli.mode=enforce`",
            ),
            (
                vec![enforcing(None, 600)],
                Kind::Beacon,
                "127.0.0.1",
                "127.0.0.1 is never blocked, so this is simulated",
            ),
            (
                vec![enforcing(None, 0)],
                Kind::PortScan,
                scanner,
                "not enforced when it was made: more than 0 new decisions within a minute; it is evaluated again if the \
                 activity continues",
            ),
        ] {
            assert_eq!(explain(commands, kind, source), why);
        }
    }

    #[test]
    fn a_later_policy_change_is_not_given_as_the_reason() {
        let source = Target::Source("198.51.100.7".parse().unwrap());
        let scan = || proposal(Kind::PortScan, Verb::Throttle, source);
        let mild = Command::PolicyApply { policy: Box::default(), base_version: 0 };
        let of = |commands| {
            let ledger = ledger(commands);
            enforcement_reason(&ledger, ledger.decision(DecisionId(7)).unwrap())
        };
        let after_relaxing = of(vec![enforcing(None, 600), scan(), mild]);
        assert!(after_relaxing.contains("but does not now: `netguard unblock 0"), "{after_relaxing}");
        let after_tightening = of(vec![scan(), enforcing(None, 600)]);
        assert!(
            after_tightening.starts_with("the policy, or the mode of the hosts' group, did not enforce"),
            "{after_tightening}"
        );
    }

    #[test]
    fn a_decision_whose_source_only_a_log_names_is_only_reported() {
        let source = Target::Source("198.51.100.7".parse().unwrap());
        let unproven = Decision {
            proof: Proof::None,
            simulated_because: Some(SimulationCause::Policy),
            ..decision(Kind::BruteForce, Verb::Throttle, source)
        };
        let ledger = ledger(vec![enforcing(None, 600), Command::Propose { decision: Box::new(unproven) }]);
        let explanation = enforcement_reason(&ledger, ledger.decision(DecisionId(7)).unwrap());
        assert!(explanation.starts_with("anybody may have caused the evidence"), "{explanation}");
    }

    #[test]
    fn a_host_without_a_service_to_shield_is_only_reported() {
        let host = Service { address: "10.0.0.4".parse().unwrap(), protocol: Protocol::ANY, port: 0 };
        for (kind, why) in
            [(Kind::Anomaly, "no single service of the host"), (Kind::PortScan, "each port is probed")]
        {
            let simulated = Decision {
                simulated_because: Some(SimulationCause::NoService),
                ..decision(kind, Verb::Shield, Target::Service(host))
            };
            let ledger =
                ledger(vec![enforcing(None, 600), Command::Propose { decision: Box::new(simulated) }]);
            let explanation = enforcement_reason(&ledger, ledger.decision(DecisionId(7)).unwrap());
            assert!(explanation.starts_with(why), "{explanation}");
        }
    }
}
