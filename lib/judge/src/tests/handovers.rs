//! Three judges that fail and come back empty, compared with one that never fails.

use super::*;
use netguard_core::shard::{self, NodeId};
use proptest::{prelude::*, test_runner::RngSeed};
use std::collections::BTreeMap;

const HOSTS: u32 = 200;
/// For how long sensors can repeat their evidence.
const RETAINED: Duration = Duration::from_secs(300);

#[derive(Default)]
struct Cluster {
    judges: BTreeMap<NodeId, Judge>,
    is_copying: bool,
    /// By reader and holder.
    stamps: BTreeMap<(NodeId, NodeId), u32>,
    /// The number of the sensor and its record. The position is the sequence number.
    sent: Vec<(u32, EvidenceRecord)>,
    proposals: Vec<Proposal>,
    policy: Policy,
    now: Timestamp,
}

impl Cluster {
    fn of(nodes: NodeId, is_copying: bool) -> Self {
        let mut cluster = Self { is_copying, now: Timestamp::from_secs(START), ..Self::default() };
        (1..=nodes).for_each(|node| cluster.start(node));
        cluster
    }

    fn live(&self) -> Vec<NodeId> {
        self.judges.keys().copied().collect()
    }

    fn owner(&self, subject: &Subject) -> NodeId {
        shard::owner(subject, &self.live()).unwrap()
    }

    fn send(&mut self, sensor: u32, subject: &Subject, fill: impl FnOnce(&mut EvidenceRecord)) {
        let mut record = about(subject.clone(), self.now);
        fill(&mut record);
        self.sent.push((sensor, record));
        self.deliver(self.sent.len() - 1);
    }

    fn probe(&mut self, hosts: std::ops::Range<u32>) {
        hosts.for_each(|host| self.send(host, &source(SCANNER), |r| failed(r, host, 23)));
    }

    fn deliver(&mut self, place: usize) {
        let (sensor, record) = &self.sent[place];
        let (sensor, trace) = (&format!("web-{sensor}"), &TraceParent::default());
        let arrival = Arrival { sensor, epoch: 9, sequence: place as u64 + 1, trace, now: self.now };
        let judge = self.judges.get_mut(&self.owner(&record.subject)).unwrap();
        self.proposals.extend(judge.observe(
            &arrival,
            record,
            &self.policy,
            Fleet::with_one_judge(HOSTS as usize),
        ));
    }

    fn read(&mut self, reader: NodeId, is_catching_up: bool) {
        for holder in self.live().into_iter().filter(|holder| *holder != reader && self.is_copying) {
            let since = self.stamps.remove(&(reader, holder)).unwrap_or(0);
            let mut request = CopyRequest {
                holder,
                reader,
                live: self.live(),
                is_catching_up,
                since,
                ..CopyRequest::default()
            };
            loop {
                let page = self.judges.get_mut(&holder).unwrap().copy(&request, self.now);
                let judge = self.judges.get_mut(&reader).unwrap();
                assert!(judge.adopt(&page.subjects, is_catching_up, &self.policy, self.now));
                self.stamps.entry((reader, holder)).or_insert(page.stamp);
                request.shard = page.next_shard;
                if request.shard == 0 {
                    break;
                }
            }
        }
    }

    fn wait(&mut self, seconds: u64) {
        self.now = self.now.saturating_add(Duration::from_secs(seconds));
        self.judges.values_mut().for_each(|judge| judge.tick(self.now));
        self.live().into_iter().for_each(|reader| self.read(reader, false));
    }

    fn kill(&mut self, node: NodeId) {
        self.judges.remove(&node);
        self.stamps.clear();
        self.repeat();
    }

    fn kill_owner(&mut self, address: &str) {
        self.kill(self.owner(&source(address)));
    }

    /// Starts an empty judge, also in place of a live one.
    fn start(&mut self, node: NodeId) {
        let mut judge = Judge::new(node).with_max_bytes(2 << 20);
        // Each judge has other numbers for the sensors and their epochs.
        for sensor in (0..node * 7).rev() {
            judge.sensors.register(&format!("web-{sensor}"), node, self.now);
        }
        self.judges.insert(node, judge);
        self.stamps.retain(|(reader, holder), _| *reader != node && *holder != node);
        self.read(node, true);
        self.repeat();
    }

    fn repeat(&mut self) {
        let first = self.sent.partition_point(|(_, record)| self.now.since(record.end) > RETAINED);
        (first..self.sent.len()).for_each(|place| self.deliver(place));
    }

    /// Returns the owner's numbers of records, failures, sessions and sensors.
    fn counted(&self, subject: &Subject, key: SubjectKey) -> Option<(u32, u64, u64, usize)> {
        let state = self.judges[&self.owner(subject)].subjects.get(&(PolicyScope::default(), key))?;
        let counts = state.rings.everything().counts;
        Some((state.records, counts.failed, counts.payload_sessions, state.reporters.sensors().count()))
    }
}

fn source(address: &str) -> Subject {
    Subject::Source(address.parse().unwrap())
}

/// Sweeps 200 hosts in two hours, with a failure before one of them. Returns what was proposed, and when.
fn sweep(
    mut cluster: Cluster,
    fail_at: u32,
    fail: fn(&mut Cluster),
) -> Vec<impl PartialEq + std::fmt::Debug> {
    for host in 0..HOSTS {
        if host == fail_at {
            fail(&mut cluster);
        }
        cluster.probe(host..host + 1);
        cluster.wait(36);
    }
    assert_eq!(verbs(&cluster.proposals[..1]), throttled(Kind::PortSweep));
    let proposals = cluster.proposals.into_iter();
    let mut decided: Vec<_> = proposals
        .map(|it| (it.threshold_at, it.first_packet_at, it.verb, it.ttl, it.score.total_milli))
        .collect();
    decided.dedup();
    decided
}

#[test]
fn a_sweep_of_two_hours_leads_to_the_same_decisions_although_its_owner_fails() {
    let undisturbed = sweep(Cluster::of(1, false), 0, |_| {});
    let failures: [fn(&mut Cluster); 3] = [
        |cluster| cluster.kill_owner(SCANNER),
        |cluster| cluster.start(cluster.owner(&source(SCANNER))),
        |cluster| {
            for node in 1..=3 {
                cluster.kill(node);
                cluster.start(node);
            }
        },
    ];
    // The first decision is due at the 25th host.
    for fail_at in [20, HOSTS / 2] {
        for fail in failures {
            assert_eq!(sweep(Cluster::of(3, true), fail_at, fail), undisturbed);
        }
        assert_ne!(sweep(Cluster::of(3, false), fail_at, failures[0]), undisturbed);
    }
}

#[test]
fn monitoring_stays_innocent_after_a_handover() {
    for is_copying in [true, false] {
        let mut cluster = Cluster::of(3, is_copying);
        for host in 0..40 {
            cluster.send(host, &source(SCANNER), |r| r.counters.add(Fact::PayloadSession, 5));
        }
        cluster.wait(600);
        cluster.kill_owner(SCANNER);
        cluster.probe(0..40);
        assert_eq!(cluster.proposals.is_empty(), is_copying);
    }
}

#[test]
fn a_copy_does_not_bring_back_what_was_lifted() {
    let mut cluster = Cluster::of(3, true);
    cluster.probe(0..20);
    cluster.wait(60);
    cluster.probe(20..24);
    // The owner has not learned of the lift when it is read.
    let [_, second] = shard::two_owners(&source(SCANNER), &[1, 2, 3]).unwrap();
    let lift = (Target::Source(SCANNER.parse().unwrap()), Timestamp::from_secs(START + 61));
    cluster.judges.get_mut(&second).unwrap().lift(&[lift]);
    cluster.wait(60);
    cluster.kill_owner(SCANNER);
    cluster.probe(24..48);
    assert_eq!(cluster.proposals, []);
    cluster.probe(48..49);
    assert_eq!(verbs(&cluster.proposals), throttled(Kind::PortSweep));
}

#[test]
fn a_proposal_that_may_have_died_with_its_owner_is_made_again() {
    for (seconds, proposals) in [(10, 2), (100, 1)] {
        let mut cluster = Cluster::of(3, true);
        cluster.probe(0..24);
        cluster.wait(600);
        cluster.probe(24..30);
        cluster.wait(1);
        cluster.wait(seconds);
        cluster.kill_owner(SCANNER);
        assert_eq!(cluster.proposals.len(), proposals);
    }
}

#[test]
fn forged_sources_are_not_copied_and_displace_no_copy() {
    let mut cluster = Cluster::of(3, true);
    cluster.probe(0..24);
    cluster.wait(1);
    for number in 0..24_000_u32 {
        let forged = Subject::Source(Ipv4Addr::from(0x0b00_0000 + (number << 8)).into());
        cluster.send(number % HOSTS, &forged, |r| failed(r, 1, 80));
    }
    let subjects = |cluster: &Cluster| cluster.judges.values().map(Judge::len).sum::<usize>();
    let before = subjects(&cluster);
    cluster.wait(600);
    assert!(subjects(&cluster) <= before);
    assert!(cluster.judges.values().all(|judge| judge.evicted() > 0 && judge.bytes() <= 2 << 20));
    cluster.kill_owner(SCANNER);
    cluster.probe(24..30);
    assert_eq!(verbs(&cluster.proposals), throttled(Kind::PortSweep));
}

#[test]
fn a_neighbourhood_counts_once_the_addresses_that_were_not_copied() {
    let (mut cluster, first) = (Cluster::of(3, true), source("2001:db8::1"));
    for host in 1..=10 {
        cluster.send(host, &source(&format!("2001:db8::{host}")), |r| failed(r, host, 23));
    }
    cluster.wait(10);
    cluster.kill_owner("2001:db8::1");
    assert_eq!(
        cluster.counted(&first, SubjectKey::of(&first).neighbourhood().unwrap()),
        Some((10, 10, 0, 10))
    );
}

#[test]
fn a_damaged_page_causes_no_panic() {
    let mut cluster = Cluster::of(1, false);
    cluster.probe(0..12);
    cluster.wait(400);
    cluster.probe(12..15);
    let request =
        CopyRequest { holder: 1, reader: 2, live: vec![1, 2], is_catching_up: true, ..Default::default() };
    let page = cluster.judges.get_mut(&1).unwrap().copy(&request, cluster.now).subjects;
    for (place, byte) in (0..page.len()).flat_map(|place| [0, 1, 0x7f, 0xff].map(|byte| (place, byte))) {
        let (mut damaged, mut judge) = (page.clone(), Judge::new(1));
        damaged[place] = byte;
        assert!(!judge.adopt(&page[..place], false, &cluster.policy, cluster.now));
        judge.adopt(&damaged, false, &cluster.policy, cluster.now);
        cluster.judges.insert(1, judge);
        cluster.probe(14..15);
        cluster.wait(0);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn each_record_counts_once_after_any_handovers(
        steps in prop::collection::vec((0..9_u8, 0..4_usize, 0..12_u32, 1..=3_u64), 1..100),
    ) {
        let account = "account:root".parse().unwrap();
        let subjects = [source(SCANNER), source("203.0.113.9"), source("2001:db8::1"), account];
        let (mut single, mut cluster) = (Cluster::of(1, false), Cluster::of(3, true));
        for (action, subject, host, node) in steps {
            match action {
                0 if cluster.judges.len() == 3 => cluster.kill(node),
                1 if cluster.judges.len() == 3 || !cluster.judges.contains_key(&node) => cluster.start(node),
                0..=3 => [&mut single, &mut cluster].into_iter().for_each(|it| it.wait(60)),
                _ => for it in [&mut single, &mut cluster] {
                    it.send(host, &subjects[subject], |r| {
                        failed(r, host, 23);
                        r.counters.add(Fact::PayloadSession, node);
                    });
                },
            }
            // With a judge down, another one restarts only after the copies have moved on.
            if action == 3 && cluster.judges.contains_key(&node) {
                cluster.start(node);
            }
            for subject in &subjects {
                let key = SubjectKey::of(subject);
                prop_assert_eq!(cluster.counted(subject, key), single.counted(subject, key));
            }
        }
        prop_assert_eq!(cluster.proposals, []);
    }
}
