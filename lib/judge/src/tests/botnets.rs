//! Attackers that change their address within a /24, and networks of many ordinary people.

use super::*;
use netguard_core::shard;
use std::ops::Range;

const NETWORK: &str = "203.0.113.0/24";

/// Sends the same evidence about these addresses, one every ten seconds. Returns the proposals about networks.
fn rotate(
    fixture: &mut TestJudge,
    addresses: Range<u8>,
    fill: impl Fn(&mut EvidenceRecord),
) -> Vec<Proposal> {
    let mut proposals = Vec::new();
    for last in addresses {
        proposals.extend(fixture.observe(&format!("host-{}", last % 3), &fill, &format!("203.0.113.{last}")));
        fixture.advance(Duration::from_secs(10));
    }
    proposals.retain(|proposal| proposal.target.to_string().contains('/'));
    proposals
}

fn guesses(record: &mut EvidenceRecord) {
    record.counters.add(Fact::Guess, 1);
    record.objects_mut(Fact::Guess).insert(1);
    record.proof = Proof::Handshake;
}

fn refused_at(port: u16) -> impl Fn(&mut EvidenceRecord) {
    move |record| {
        record.add_shape(LoginShape { port, sessions: 1, short_sessions: 1, long_sessions: 0 });
        record.counters.add(Fact::FirstRefusal, 1);
        record.objects_mut(Fact::FirstRefusal).insert_endpoint(host(1), port);
        record.proof = Proof::Handshake;
    }
}

fn logs_in(record: &mut EvidenceRecord) {
    record.counters.add(Fact::ExcusedEndpoint, 1);
}

fn network_blocked() -> [(Verb, Kind, String); 1] {
    [(Verb::Block, Kind::BruteForce, NETWORK.to_owned())]
}

#[test]
fn addresses_that_are_blocked_one_after_the_other_are_decided_as_one() {
    let mut fixture = TestJudge::with_sensors(3);
    fixture.policy.mode = Mode::Enforce;
    assert_eq!(rotate(&mut fixture, 1..8, |record| logins(record, 6)), []);
    assert_eq!(
        fixture.explain(&Subject::Source("203.0.113.200".parse().unwrap())),
        [
            "203.0.113.0/24: 7 addresses attacked within an hour, such as 203.0.113.1, 203.0.113.2, 203.0.113.3; that \
          counts as 7 blocked addresses (threshold 8); the network has 0 ordinary clients"
        ]
    );
    let proposals = rotate(&mut fixture, 8..30, |record| logins(record, 6));
    assert_eq!(verbs(&proposals), network_blocked());
    assert!(proposals[0].reason.starts_with("a botnet in one network: 8 addresses attacked"));
    assert_eq!((proposals[0].proof, proposals[0].is_simulated()), (Proof::Handshake, false));
    assert_eq!(proposals[0].sensors, ["host-0", "host-1", "host-2"]);
}

#[test]
fn addresses_below_the_thresholds_are_decided_as_one_with_three_owners() {
    let mut owners = [0, 1, 2].map(|_| TestJudge::with_sensors(3));
    let mut proposals = Vec::new();
    for last in 0..=255 {
        let source = format!("203.0.113.{last}");
        let owner = shard::owner(&Subject::Source(source.parse().unwrap()), &[0, 1, 2]).unwrap();
        let sensor = if last == 15 { "b" } else { "a" };
        proposals.extend(owners[usize::try_from(owner).unwrap()].observe(sensor, guesses, &source));
        assert_eq!(proposals.len(), usize::from(last >= 15));
    }
    assert_eq!(verbs(&proposals), network_blocked());
    assert_eq!((proposals[0].witness.as_deref(), proposals[0].is_simulated()), (Some("a"), true));
}

#[test]
fn one_password_from_each_address_is_decided_as_one() {
    let mut fixture = TestJudge::with_sensors(3);
    assert_eq!(rotate(&mut fixture, 0..32, refused_at(22)), []);
    assert_eq!(verbs(&rotate(&mut fixture, 32..40, refused_at(22))), network_blocked());
    fixture.advance(Duration::from_secs(700));
    assert_eq!(rotate(&mut fixture, 40..41, refused_at(22)), [], "the next block needs new evidence");
}

#[test]
fn a_campus_where_many_mistype_and_others_log_in_is_no_botnet() {
    let mut fixture = TestJudge::with_sensors(3);
    for first in (0..200).step_by(20) {
        assert_eq!(rotate(&mut fixture, first..first + 20, refused_at(22)), []);
        assert_eq!(rotate(&mut fixture, first..first + 7, logs_in), []);
    }
    assert_eq!(rotate(&mut fixture, 200..210, |record| logins(record, 6)), [], "nor with infected machines");
}

#[test]
fn outdated_and_forgotten_passwords_behind_a_carrier_are_no_botnet() {
    let mut fixture = TestJudge::with_sensors(3);
    let phone =
        |record: &mut EvidenceRecord| [587, 993].into_iter().for_each(|port| refused_at(port)(record));
    assert_eq!(rotate(&mut fixture, 0..255, phone), []);
    let at_a_website = |record: &mut EvidenceRecord| {
        guesses(record);
        record.counters.add(Fact::WebLogin, 1);
    };
    assert_eq!(rotate(&mut fixture, 0..255, at_a_website), []);
}

#[test]
fn unproven_old_lifted_and_private_addresses_do_not_count() {
    let mut fixture = TestJudge::with_sensors(3);
    let forged = |record: &mut EvidenceRecord| {
        guesses(record);
        (1..30).for_each(|port| failed(record, 1, port));
        record.proof = Proof::None;
    };
    assert_eq!(rotate(&mut fixture, 100..200, forged), []);
    assert_eq!(rotate(&mut fixture, 0..15, guesses), []);
    fixture.advance(Duration::from_secs(3600));
    assert_eq!(rotate(&mut fixture, 15..30, guesses), []);
    fixture.judge.lift(&[(Target::Source("203.0.113.15".parse().unwrap()), fixture.now)]);
    assert_eq!(rotate(&mut fixture, 30..31, guesses), []);
    assert_eq!(verbs(&rotate(&mut fixture, 31..32, guesses)), network_blocked());
    for last in 0..40 {
        assert_eq!(fixture.observe("a", guesses, &format!("100.64.0.{last}")), []);
    }
}

#[test]
fn the_policy_keeps_a_network_from_being_blocked() {
    let changes: [fn(&mut Policy); 4] = [
        |policy| policy.botnet_addresses = 0,
        |policy| policy.mode = Mode::Observe,
        |policy| policy.trusted.proxies.push("203.0.113.250".parse().unwrap()),
        |policy| policy.kinds.entry("brute_force".to_owned()).or_default().verb = Some(Verb::Throttle),
    ];
    for change in changes {
        let mut fixture = TestJudge::with_sensors(3);
        change(&mut fixture.policy);
        assert_eq!(rotate(&mut fixture, 0..40, guesses), []);
    }
}
