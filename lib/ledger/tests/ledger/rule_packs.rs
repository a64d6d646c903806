//! Rules of packs are judged, set by the policy, decided, reported and described like the built-in kinds.

#![allow(clippy::unwrap_used, reason = "a panic is the report")]

use netguard_core::{
    decision::{Decision, DecisionId, SimulationCause, Verb},
    evidence::{EvidenceRecord, Fact},
    kind::Kind,
    policy::{KindSettings, Mode, Policy, pack_markdown},
    rules::{MAX_RULES, RulePack, RuleSet},
    subject::Subject,
    time::Timestamp,
    trace::TraceParent,
};
use netguard_judge::{Arrival, Fleet, Judge, Proposal};
use netguard_ledger::{Actor, Command, Ledger, NEWEST_VERSION, Outcome, Request, RequestId};
use std::time::Duration;

const NOW: Timestamp = Timestamp::from_secs(1_800_000_000);
const SOURCE: &str = "198.51.100.7";

const RULES: &str = "
- id: bad-bot
  description: A client names itself as a bot that ignores robots.txt.
  counts: requests of a bad bot
  threshold: 5
  window_seconds: 60
  technique: T1595.002
- id: many-users
  description: A client tries many user names.
  distinct: true
  threshold: 3
  window_seconds: 60
  verb: throttle
  report_only: true
- id: shared-password
  description: Many addresses log in to one account.
  threshold: 2
  window_seconds: 600
  subject: account
";

/// Returns a pack with as many rules as one may have.
fn large_pack() -> RulePack {
    let mut yaml = format!("name: acme\nrules:{}", RULES.replace('\n', "\n  "));
    for number in 3..MAX_RULES {
        yaml.push_str(&format!(
            "\n  - {{ id: rule-{number}, description: A test., threshold: 1, window_seconds: 60 }}"
        ));
    }
    serde_norway::from_str(&yaml).unwrap()
}

struct Scene {
    judge: Judge,
    policy: Policy,
    sequence: u64,
}

impl Scene {
    fn new() -> Self {
        let mut judge = Judge::new(7);
        judge.set_rules(RuleSet::new([&large_pack()]));
        Self { judge, policy: Policy { mode: Mode::Enforce, ..Policy::default() }, sequence: 0 }
    }

    fn set(&mut self, kind: &str, settings: KindSettings) {
        self.policy.kinds.insert(kind.to_owned(), settings);
        self.policy.validate().unwrap();
    }

    fn observe(&mut self, record: &EvidenceRecord) -> Vec<Proposal> {
        self.sequence += 1;
        let (sequence, trace) = (self.sequence, TraceParent::default());
        let arrival = Arrival { sensor: "web-1", epoch: 1, sequence, trace: &trace, now: NOW };
        self.judge.observe(&arrival, record, &self.policy, Fleet::with_one_judge(1))
    }
}

fn record(subject: &str) -> EvidenceRecord {
    let mut record = EvidenceRecord::new(subject.parse::<Subject>().unwrap(), NOW, NOW);
    record.add_destination("10.0.0.1".parse().unwrap());
    record
}

fn matches(subject: &str, rule: &str, is_proven: bool, count: u64) -> EvidenceRecord {
    let mut record = record(subject);
    (0..count).for_each(|value| record.add_rule_match(rule, is_proven, Some(value)));
    record
}

fn ledger() -> Ledger {
    let mut ledger = Ledger::new();
    apply(&mut ledger, Command::Initialise { cluster: "prod".into(), never_block: vec![] });
    apply(&mut ledger, Command::RaiseVersion { to: NEWEST_VERSION });
    let policy = Policy { mode: Mode::Enforce, ..Policy::default() };
    apply(&mut ledger, Command::PolicyApply { policy: Box::new(policy), base_version: 0 });
    ledger
}

fn apply(ledger: &mut Ledger, command: Command) -> Outcome {
    let index = ledger.log_index() + 1;
    let request = Request {
        id: RequestId(index.into()),
        at: NOW,
        actor: Actor::Judge(1),
        trace: TraceParent::default(),
        command,
    };
    ledger.apply(index, &request).0.outcome.unwrap()
}

fn decide(ledger: &mut Ledger, proposal: &Proposal) -> Decision {
    let decision = Box::new(proposal.clone().into_decision(DecisionId(ledger.log_index().into()), NOW));
    match apply(ledger, Command::Propose { decision }) {
        Outcome::Decisions(decisions) => decisions[0].clone(),
        other => panic!("{other:?}"),
    }
}

fn kind(name: &str) -> Kind {
    name.parse().unwrap()
}

#[test]
fn a_rule_among_five_thousand_leads_to_an_enforced_decision() {
    let mut scene = Scene::new();
    assert!(scene.observe(&matches(SOURCE, "acme/bad-bot", true, 4)).is_empty(), "below the threshold");
    let proposals = scene.observe(&matches(SOURCE, "acme/bad-bot", true, 1));
    let mut ledger = ledger();
    let decision = decide(&mut ledger, &proposals[0]);
    assert_eq!(
        (decision.verb, decision.target.to_string().as_str(), &decision.kinds[..], decision.is_simulated()),
        (Verb::Block, SOURCE, &[kind("acme/bad-bot")][..], false)
    );
    assert!(decision.reason.starts_with("5 requests of a bad bot within"), "{}", decision.reason);
    let restored = Ledger::from_bytes(&ledger.to_bytes().unwrap()).unwrap();
    assert_eq!(restored.decision(decision.id), Some(&decision), "the rule's name is stored");
}

#[test]
fn matches_without_proof_throttle_at_most() {
    let mut scene = Scene::new();
    let proposals = scene.observe(&matches(SOURCE, "acme/bad-bot", false, 50));
    assert_eq!(proposals[0].verb, Verb::Throttle);
    // Proven matches below the threshold do not turn the others into a proof.
    let mut mixed = matches("198.51.100.8", "acme/bad-bot", false, 50);
    mixed.add_rule_match("acme/bad-bot", true, None);
    assert_eq!(scene.observe(&mixed)[0].verb, Verb::Throttle);
}

#[test]
fn the_policy_sets_a_rule_by_name() {
    let threshold = KindSettings { threshold: Some(10), ..KindSettings::default() };
    let off = KindSettings { mode: Some(Mode::Off), ..KindSettings::default() };
    for settings in [threshold, off] {
        let mut scene = Scene::new();
        scene.set("acme/bad-bot", settings);
        assert!(scene.observe(&matches(SOURCE, "acme/bad-bot", true, 7)).is_empty());
    }
    let mut misspelt = Policy::default();
    misspelt.kinds.insert("bad-bot".to_owned(), KindSettings::default());
    assert!(misspelt.validate().is_err());
}

#[test]
fn a_rule_that_only_reports_is_enforced_by_name_alone() {
    let mut scene = Scene::new();
    let many_users = |source| matches(source, "acme/many-users", true, 3);
    let reported = scene.observe(&many_users(SOURCE)).remove(0);
    assert_eq!(reported.simulated_because, Some(SimulationCause::ReportOnlyRule));
    assert!(decide(&mut ledger(), &reported).is_simulated());
    scene.set("acme/many-users", KindSettings { mode: Some(Mode::Enforce), ..KindSettings::default() });
    assert_eq!(scene.observe(&many_users("198.51.100.8"))[0].simulated_because, None);
}

#[test]
fn repeated_values_count_once_for_a_rule_about_distinct_ones() {
    let mut scene = Scene::new();
    for _ in 0..9 {
        assert!(scene.observe(&matches(SOURCE, "acme/many-users", true, 2)).is_empty());
    }
    assert_eq!(scene.observe(&matches(SOURCE, "acme/many-users", true, 3)).len(), 1);
}

#[test]
fn a_detection_about_an_account_is_listed_with_its_sources() {
    let mut scene = Scene::new();
    let mut attack = matches("account:alice", "acme/shared-password", true, 2);
    attack.add_seen_from(SOURCE.parse().unwrap());
    assert!(scene.observe(&attack).is_empty(), "no firewall can act on an account");
    let detections = scene.judge.take_detections();
    assert_eq!(detections.len(), 1);
    assert!(scene.observe(&attack).is_empty() && scene.judge.take_detections().is_empty(), "reported once");
    let mut ledger = ledger();
    for detection in detections {
        apply(&mut ledger, Command::Detect(Box::new(detection.into_detection(NOW))));
    }
    let ledger = Ledger::from_bytes(&ledger.to_bytes().unwrap()).unwrap();
    let listed: Vec<_> = ledger.detections().collect();
    assert_eq!(listed.len(), 1);
    assert_eq!(
        (listed[0].subject.to_string().as_str(), &listed[0].kinds[..], &listed[0].sources[..]),
        ("account:alice", &[kind("acme/shared-password")][..], &[SOURCE.parse().unwrap()][..])
    );
    assert!(ledger.decisions().next().is_none());
}

#[test]
fn evidence_of_a_rule_counts_when_its_pack_arrives_later() {
    let mut scene = Scene::new();
    scene.judge.set_rules(RuleSet::default());
    assert!(scene.observe(&matches(SOURCE, "acme/bad-bot", true, 4)).is_empty());
    scene.judge.set_rules(RuleSet::new([&large_pack()]));
    assert_eq!(scene.observe(&matches(SOURCE, "acme/bad-bot", true, 1)).len(), 1);
}

#[test]
fn built_in_kinds_are_judged_alike_with_and_without_packs() {
    let mut scan = record(SOURCE);
    for port in 1..=20 {
        scan.counters.add(Fact::Attempt, 1);
        scan.counters.add(Fact::Refused, 1);
        scan.failed_ports.insert_port(port);
        scan.failed_hosts.insert_address("10.0.0.1".parse().unwrap());
    }
    let (mut with, mut without) = (Scene::new(), Scene::new());
    without.judge.set_rules(RuleSet::default());
    let proposals = with.observe(&scan);
    assert_eq!(proposals, without.observe(&scan));
    assert_eq!(proposals[0].kinds, [Kind::PortScan]);
}

#[test]
fn a_pack_is_described_in_the_form_of_the_reference() {
    let page = pack_markdown(&large_pack());
    let row = "| `acme/bad-bot` | requests of a bad bot | 5 in 60 s | - | 80 | - | yes | block | throttle | escalating | \
               [T1595.002](https://attack.mitre.org/techniques/T1595/002/) |\n";
    assert!(page.contains(row) && page.lines().count() > 2 * MAX_RULES);
    assert!(page.contains("\n## acme/bad-bot\n\nA client names itself as a bot that ignores robots.txt.\n"));
}

#[test]
fn old_matches_of_a_rule_leave_its_window() {
    let mut scene = Scene::new();
    let mut old = matches(SOURCE, "acme/bad-bot", true, 4);
    let before = NOW.saturating_sub(Duration::from_secs(300));
    (old.start, old.end) = (before, before);
    assert!(scene.observe(&old).is_empty());
    assert!(scene.observe(&matches(SOURCE, "acme/bad-bot", true, 4)).is_empty());
}
