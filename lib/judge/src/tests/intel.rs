//! Supporting points, contacts of our hosts, and traits.

use super::{properties::evidence, *};
use netguard_core::{feed::Listing, policy::KindSettings};
use proptest::prelude::*;

/// Lists every address with this confidence.
#[derive(Debug)]
struct Everybody(u8);

impl Listings for Everybody {
    fn address(&self, address: IpAddr, now: Timestamp) -> Option<Listing> {
        let (entry, last_seen) =
            (address.to_string(), Some(now.saturating_sub(Duration::from_secs(200_000))));
        Some(Listing {
            feed: "all".into(),
            version: 3,
            entry,
            confidence: self.0,
            last_seen,
            reference: None,
            actor: None,
        })
    }

    fn name(&self, _: &str, _: Timestamp) -> Option<Listing> {
        None
    }

    fn url(&self, _: &str, _: &str, _: Timestamp) -> Option<Listing> {
        None
    }

    fn ja4(&self, _: &str, _: Timestamp) -> Option<Listing> {
        None
    }
}

pub(super) fn with_feed(confidence: u8, mode: Option<Mode>) -> TestJudge {
    let mut fixture = TestJudge::with_sensors(1);
    fixture.judge.set_listings(Arc::new(Everybody(confidence)));
    fixture.policy.mode = Mode::Enforce;
    fixture.policy.kinds.insert("intel".into(), KindSettings { mode, ..KindSettings::default() });
    fixture
}

pub(super) fn scan(
    mut fixture: TestJudge,
    ports: impl Iterator<Item = u16>,
    is_proven: bool,
) -> Vec<Proposal> {
    fixture
        .policy
        .kinds
        .insert("port_scan".into(), KindSettings { threshold: Some(20), ..KindSettings::default() });
    let record = |record: &mut EvidenceRecord| {
        ports.for_each(|port| failed(record, 1, port));
        if is_proven {
            [22, 80].into_iter().for_each(|port| touched(record, 1, port));
            record.proof = Proof::Handshake;
        }
    };
    fixture.observe("web-1", record, SCANNER)
}

#[test]
fn a_listing_replaces_at_most_a_quarter_of_the_evidence() {
    let found = scan(with_feed(100, None), 1..=15, true);
    assert_eq!(verbs(&found), blocked(Kind::PortScan));
    let parts: Vec<_> = found[0].score.parts.iter().map(|part| (part.kind, part.points_milli)).collect();
    assert_eq!(parts, [(Kind::PortScan, 60_000), (Kind::Intel, 20_000)]);
    let support =
        "; 20.0 supporting points: the feed all lists 198.51.100.7 (version 3, age 2 days, confidence 100)";
    assert!(found[0].reason.ends_with(support), "{}", found[0].reason);
    assert_eq!(verbs(&scan(with_feed(100, None), 1..=15, false)), throttled(Kind::PortScan));
    assert_eq!(scan(with_feed(100, None), 1..=14, true), []);
    assert_eq!(scan(with_feed(99, None), 1..=15, true), []);
    assert_eq!(scan(with_feed(100, Some(Mode::Observe)), 1..=19, true), []);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(96))]

    /// What is decided with support is also decided without any by a judge that needs that many points less.
    #[test]
    fn support_is_limited_never_alone_and_no_proof(
        records in prop::collection::vec(evidence(true), 1..30), confidence in any::<u8>(), act_score in 4u32..=100,
    ) {
        let (mut listed, mut lenient) = (with_feed(confidence, Some(Mode::Enforce)), with_feed(0, None));
        listed.policy.act_score = act_score;
        lenient.policy.act_score = act_score - act_score.div_ceil(4).min(20);
        let mut allowed = Vec::new();
        // The network of an IPv6 source gets no support, and its evidence depends on earlier decisions.
        for record in records.iter().filter(|it| matches!(it.subject, Subject::Source(IpAddr::V4(_)))) {
            (listed.now, lenient.now) = (Timestamp::from_secs(START + 1_000), Timestamp::from_secs(START + 1_000));
            allowed.extend(lenient.observe_record("s", record));
            for proposal in listed.observe_record("s", record) {
                prop_assert!(!proposal.kinds.is_empty() && !proposal.kinds.contains(&Kind::Intel));
                let Some(support) = proposal.score.parts.iter().find(|part| part.kind == Kind::Intel) else { continue };
                prop_assert!(support.points_milli <= proposal.score.parts[0].points_milli.min(20_000));
                // The lower threshold is reached at another record, so its block may close other ports.
                let is_allowed = allowed.iter().any(|it| it.target.source() == proposal.target.source() && it.verb >= proposal.verb);
                prop_assert!(is_allowed, "{}", proposal.reason);
            }
        }
    }
}

/// Reports a contact of host 1 by the sensor of host `of`, and returns the number of detections.
fn contact(fixture: &mut TestJudge, of: u32, entry: u32) -> usize {
    let record = |record: &mut EvidenceRecord| {
        record.counters.add(Fact::ListedContact, 1_000);
        record.add_contact(format!("connected to entry {entry}"));
        record.add_destination(host(of));
        record.proof = Proof::Handshake;
    };
    assert_eq!(fixture.observe("web-1", record, "10.0.0.1"), []);
    fixture.judge.take_detections().len()
}

#[test]
fn a_contact_is_reported_and_no_mode_makes_a_decision_of_it() {
    let modes = [Mode::Off, Mode::Observe, Mode::Simulate, Mode::Enforce];
    assert_eq!(modes.map(|mode| contact(&mut with_feed(100, Some(mode)), 1, 0)), [0, 1, 1, 1]);
    assert_eq!(contact(&mut with_feed(100, None), 2, 0), 0, "by the sensor of another host");
}

#[test]
fn contacts_are_explained_limited_and_repeated_after_an_hour() {
    let mut fixture = with_feed(100, None);
    assert_eq!([0, 0, 1].map(|entry| contact(&mut fixture, 1, entry)), [1, 0, 1]);
    assert_eq!(
        fixture.explain(&Subject::Source(host(1))),
        ["1 s ago, 10.0.0.1 connected to entry 1", "1 s ago, 10.0.0.1 connected to entry 0"]
    );
    assert_eq!((2..100).map(|entry| contact(&mut fixture, 1, entry)).sum::<usize>(), 14);
    assert_eq!(fixture.judge.take_dropped_warnings(), 84);
    fixture.advance(Duration::from_secs(3_600));
    assert_eq!(contact(&mut fixture, 1, 0), 1);
}

#[test]
fn proven_sources_with_nearly_the_same_list_share_traits() {
    let traits = |ports, is_proven| {
        scan(with_feed(0, None), ports, is_proven).remove(0).behaviour.unwrap_or_default().traits
    };
    let first = traits(100..122, true);
    let shared = |other: Vec<_>| other.iter().filter(|it| first.contains(it)).count();
    assert_eq!(first.len(), 8);
    assert!(shared(traits(100..124, true)) >= 2);
    assert_eq!(shared(traits(118..140, true)), 0);
    assert_eq!(traits(100..122, false), []);
}
