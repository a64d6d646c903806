use super::*;
use crate::{UplinkMetrics, now};
use netguard_core::{
    decision::Proof,
    evidence::{EvidenceRecord, Fact},
    shard,
    subject::Subject,
};
use netguard_daemon::metrics::DropCounters;
use netguard_proto::{convert::Batch, ingest::cost, v1::Owner};
use proptest::prelude::*;
use std::{
    collections::{BTreeMap, HashMap, VecDeque},
    fs,
    net::Ipv4Addr,
    ops::Range,
    path::Path,
    time::Duration,
};
use tokio::sync::oneshot::{self, error::TryRecvError};

const MEMORY: usize = 64 << 10;
const THREE: [(u64, u64); 3] = [(1, 1), (2, 1), (3, 1)];

fn outbox() -> Outbox {
    Outbox::new(MEMORY, Totals::new(UplinkMetrics::default(), DropCounters::unregistered()))
}

fn subject(number: u32) -> Subject {
    Subject::Source(Ipv4Addr::from(0x0b00_0001 + (number << 8)).into())
}

fn sources(numbers: impl IntoIterator<Item = u32>) -> Vec<Subject> {
    numbers.into_iter().map(subject).collect()
}

fn update(numbers: Range<u32>, proof: Proof) -> UplinkUpdate {
    let at = now();
    let record = |number| EvidenceRecord { proof, ..EvidenceRecord::new(subject(number), at, at) };
    UplinkUpdate { at, records: numbers.map(record).collect(), ..UplinkUpdate::default() }
}

fn subjects(batches: &[Batch]) -> Vec<Subject> {
    batches.iter().flat_map(|batch| &batch.records).map(|record| record.subject.clone()).collect()
}

fn shed(outbox: &Outbox) -> Vec<(&str, u64)> {
    let reasons = outbox.totals.sums.shed.iter().map(|(reason, records)| (reason.as_str(), *records));
    reasons.collect::<BTreeMap<_, _>>().into_iter().collect()
}

/// The coordinator's end of a stream.
#[derive(Default)]
struct Peer {
    credit: Credit,
    unread: VecDeque<Vec<u8>>,
}

impl Peer {
    fn connect(outbox: &mut Outbox, window: u64, owners: &[(u64, u64)]) -> Self {
        outbox.connect();
        let owners = owners.iter().map(|&(node, incarnation)| Owner { node, incarnation }).collect();
        let acknowledged = outbox.retained.acknowledged;
        let credit = Credit { limit: window, window, acknowledged, owners, ..Credit::default() };
        let mut peer = Self { credit, ..Self::default() };
        peer.acknowledge(outbox);
        peer
    }

    fn receive(&mut self, outbox: &mut Outbox) {
        while outbox.may_send() {
            if let Some(batch) = outbox.take_next(now()) {
                outbox.spend(cost(&batch.encode()));
                self.unread.push_back(batch.encode());
            }
        }
    }

    fn judge(&mut self) -> Option<Batch> {
        let encoded = self.unread.pop_front()?;
        let batch = Batch::read(&encoded).unwrap();
        self.credit.limit += cost(&encoded);
        self.credit.batches += 1;
        if batch.sequence > self.credit.acknowledged {
            self.credit.acknowledged = batch.sequence;
            self.credit.judged += batch.records.len() as u64;
        }
        Some(batch)
    }

    fn acknowledge(&mut self, outbox: &mut Outbox) {
        outbox.acknowledge(&self.credit);
        (self.credit.judged, self.credit.owners) = (0, Vec::new());
    }

    fn judge_all(&mut self, outbox: &mut Outbox) -> Vec<Batch> {
        let next = || {
            self.acknowledge(outbox);
            self.receive(outbox);
            self.judge()
        };
        std::iter::from_fn(next).collect()
    }
}

fn deliver(outbox: &mut Outbox, owners: &[(u64, u64)]) -> Vec<Batch> {
    Peer::connect(outbox, 8_192, owners).judge_all(outbox)
}

async fn with_spool(directory: &Path, max_bytes: u64) -> Outbox {
    let mut outbox = outbox();
    outbox.open_spool(directory.to_owned(), max_bytes);
    outbox.run_spool().await;
    outbox
}

async fn deliver_spool(outbox: &mut Outbox) -> Vec<Batch> {
    let mut batches = deliver(outbox, &THREE);
    while outbox.totals.sums.waiting > 0 {
        outbox.run_spool().await;
        batches.extend(deliver(outbox, &THREE));
    }
    batches
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn each_record_is_judged_once_or_counted_as_shed(steps in prop::collection::vec((0..8u8, 1..400u32), 1..60)) {
        let (mut outbox, mut sent, mut batches) = (outbox(), 0, Vec::new());
        let mut peer = Peer::connect(&mut outbox, 2_048, &THREE);
        for (step, number) in steps {
            match step {
                0..=2 => {
                    outbox.add(update(sent..sent + number, if step == 0 { Proof::Handshake } else { Proof::None }));
                    sent += number;
                }
                3 | 4 => peer.receive(&mut outbox),
                5 => batches.extend(peer.judge()),
                6 => peer.acknowledge(&mut outbox),
                _ => peer = Peer::connect(&mut outbox, u64::from(number) * 50, &[(1, 1), (2, u64::from(number % 3))]),
            }
            let sums = &outbox.totals.sums;
            prop_assert_eq!(u64::from(sent), sums.judged + sums.shed.values().sum::<u64>() + sums.waiting);
            prop_assert!(outbox.bytes() <= 2 * MEMORY);
        }
        batches.extend(peer.judge_all(&mut outbox));
        let mut judged = HashMap::new();
        for batch in batches {
            for record in batch.records {
                prop_assert_eq!(*judged.entry(record.subject).or_insert(batch.sequence), batch.sequence);
            }
        }
        let sums = &outbox.totals.sums;
        prop_assert_eq!((sums.sent, sums.judged, sums.waiting), (sent.into(), judged.len() as u64, 0));
    }
}

#[tokio::test(start_paused = true)]
async fn proof_and_excuses_are_shed_last_and_sent_first() {
    let (mut outbox, mut excuse) = (outbox(), update(1..2, Proof::None));
    excuse.records[0].counters.add(Fact::PayloadSession, 1);
    outbox.add(update(0..1, Proof::Handshake));
    outbox.add(excuse);
    outbox.add(update(3..5_000, Proof::None));
    outbox.add(update(2..3, Proof::Handshake));
    let judged = subjects(&deliver(&mut outbox, &THREE));
    assert_eq!(judged[..3], sources(0..3));
    assert_eq!(shed(&outbox), [("unproven", 5_000 - judged.len() as u64)]);
    assert!(outbox.conditions().eq(["uplink.shedding"]));
    tokio::time::advance(Duration::from_secs(61)).await;
    assert_eq!(outbox.conditions().count(), 0);
}

#[tokio::test(start_paused = true)]
async fn without_credit_nothing_is_sent_and_fresh_evidence_passes_the_backlog() {
    let mut outbox = outbox();
    outbox.add(update(0..1, Proof::None));
    tokio::time::advance(Duration::from_secs(1)).await;
    outbox.connect();
    outbox.add(update(1..2, Proof::None));
    tokio::time::advance(Duration::from_secs(31)).await;
    outbox.add(update(2..3, Proof::None));
    outbox.expire(now());
    assert!(!outbox.may_send());
    assert_eq!(subjects(&deliver(&mut outbox, &THREE)), sources([2, 0]));
    assert_eq!(shed(&outbox), [("unproven", 1)]);
}

#[tokio::test(start_paused = true)]
async fn updates_share_a_batch_unless_a_subject_comes_again() {
    let (mut outbox, at) = (outbox(), now());
    [0..2, 2..4, 3..5]
        .into_iter()
        .for_each(|numbers| outbox.add(UplinkUpdate { at, ..update(numbers, Proof::None) }));
    assert!(deliver(&mut outbox, &THREE).iter().map(|batch| batch.records.len()).eq([4, 2]));
}

#[test]
fn only_moved_subjects_are_repeated_and_after_fresh_evidence() {
    let mut outbox = outbox();
    outbox.add(UplinkUpdate { events: vec![Default::default()], ..update(0..60, Proof::None) });
    assert_eq!(deliver(&mut outbox, &THREE)[0].events.len(), 1);
    assert_eq!(deliver(&mut outbox, &THREE), []);

    let owned = |node, live: &[u64], numbers: Range<u32>| {
        sources(numbers.filter(|number| shard::owner(&subject(*number), live) == Some(node)))
    };
    outbox.add(update(60..61, Proof::None));
    let batches = deliver(&mut outbox, &THREE[..2]);
    assert_eq!(subjects(&batches), [sources([60]), owned(3, &[1, 2, 3], 0..60)].concat());
    assert_eq!((batches[1].sequence, batches[1].again, batches[1].events.len()), (1, true, 0));
    assert_eq!(
        subjects(&deliver(&mut outbox, &[(1, 1), (2, 2)])),
        owned(2, &[1, 2], 0..61),
        "it has restarted"
    );

    Peer::connect(&mut outbox, 1 << 20, &[(4, 1)]).receive(&mut outbox);
    assert_eq!(subjects(&deliver(&mut outbox, &[(4, 1)])), sources(0..61), "the repetition was lost");
    assert_eq!(outbox.totals.sums.judged, 61);
}

#[test]
fn a_batch_without_an_acknowledgement_for_five_minutes_is_sent_again_without_its_records() {
    let mut outbox = outbox();
    outbox.add(update(0..2, Proof::None));
    Peer::connect(&mut outbox, 1 << 20, &[]).receive(&mut outbox);

    Peer::connect(&mut outbox, 1 << 20, &[]);
    let again = outbox.take_next(now().saturating_add(Duration::from_secs(301))).unwrap();
    assert_eq!((again.count, again.header.again), (0, true));
    assert_eq!(shed(&outbox), [("unconfirmed", 2)]);
}

#[test]
fn the_trace_of_a_batch_behind_a_decision_is_exported_once() {
    let mut outbox = outbox();
    outbox.add(update(0..1, Proof::None));
    assert!(outbox.retained.mark_decided(1).is_none(), "it was never sent");
    deliver(&mut outbox, &THREE);
    let batch = outbox.retained.mark_decided(1).unwrap();
    assert_eq!(batch.traceparent, TraceParent::for_batch(outbox.epoch, 1).sampled().as_str());
    assert!((0..3).all(|sequence| outbox.retained.mark_decided(sequence).is_none()));
}

#[tokio::test]
async fn a_receipt_needs_all_its_records_and_these_are_never_spooled() {
    let directory = tempfile::tempdir().unwrap();
    let mut outbox = with_spool(directory.path(), 1 << 20).await;
    let mut receipts = [0..5_000, 5_000..5_200].map(|numbers| {
        let (receipt, waiting) = oneshot::channel();
        outbox.add(UplinkUpdate { receipt: Some(receipt), ..update(numbers, Proof::None) });
        waiting
    });
    outbox.close().await;
    assert_eq!(fs::read_dir(&directory).unwrap().count(), 0);
    let mut peer = Peer::connect(&mut outbox, 8_192, &THREE);
    peer.receive(&mut outbox);
    peer.judge().unwrap();
    peer.acknowledge(&mut outbox);
    assert_eq!(receipts[0].try_recv(), Err(TryRecvError::Empty));
    peer.judge_all(&mut outbox);
    assert_eq!((outbox.totals.sums.judged, shed(&outbox)), (5_000, vec![("proof", 200)]));
    assert_eq!(receipts.map(|mut receipt| receipt.try_recv()), [Ok(()), Err(TryRecvError::Closed)]);
}

#[tokio::test(start_paused = true)]
async fn spooled_evidence_survives_a_crash_keeps_its_times_and_counts_once() {
    let directory = tempfile::tempdir().unwrap();
    let (mut crashing, mut records) = (with_spool(directory.path(), 1 << 20).await, Vec::new());
    for first in (0..3_000).step_by(50) {
        let update = update(first..first + 50, Proof::None);
        records.extend(update.records.clone());
        crashing.add(update);
        crashing.run_spool().await;
    }
    let mut restarted = with_spool(directory.path(), 1 << 20).await;
    assert!(deliver_spool(&mut restarted).await.into_iter().flat_map(|batch| batch.records).eq(records));
    assert_eq!((restarted.totals.sums.sent, restarted.totals.sums.judged), (3_000, 3_000));
    assert_eq!(with_spool(directory.path(), 1 << 20).await.totals.sums.sent, 0);
}

#[tokio::test(start_paused = true)]
async fn a_full_spool_keeps_proof_and_torn_or_expired_files_are_counted() {
    let directory = tempfile::tempdir().unwrap();
    let mut outbox = with_spool(directory.path(), 3 * 4_096).await;
    let hours = Duration::from_secs(7_200);
    for update in [
        update(0..1, Proof::Handshake),
        update(1..3, Proof::None),
        update(3..7, Proof::None),
        UplinkUpdate { at: now().saturating_sub(hours), ..update(7..15, Proof::Handshake) },
        UplinkUpdate { at: now().saturating_add(hours), ..update(15..31, Proof::Handshake) },
    ] {
        outbox.add(update);
        outbox.close().await;
    }
    let mut files = fs::read_dir(&directory).unwrap().flatten();
    let torn = files.find(|file| file.file_name().to_string_lossy().starts_with("unproven")).unwrap().path();
    fs::write(&torn, &fs::read(&torn).unwrap()[..50]).unwrap();
    assert_eq!(subjects(&deliver_spool(&mut outbox).await), sources([0]));
    assert_eq!(shed(&outbox), [("expired", 24), ("spool_damaged", 4), ("unproven", 2)]);
}

#[tokio::test(start_paused = true)]
async fn a_spool_that_cannot_be_written_shows_and_loses_nothing() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("spool");
    fs::write(&path, "a file instead of a directory").unwrap();
    let mut outbox = with_spool(&path, 1 << 20).await;
    outbox.add(update(0..9, Proof::None));
    outbox.run_spool().await;
    assert!(outbox.conditions().eq(["uplink.spool_failed"]));
    assert_eq!(subjects(&deliver(&mut outbox, &THREE)), sources(0..9));
    fs::remove_file(&path).unwrap();
    outbox.run_spool().await;
    assert_eq!(outbox.conditions().count(), 0);
}

#[tokio::test(start_paused = true)]
async fn only_a_large_fleet_gathers_evidence_and_proof_waits_least() {
    let mut outbox = outbox();
    let mut peer = Peer::connect(&mut outbox, 8_192, &THREE);
    let wait_after = |outbox: &mut Outbox, number, proof| {
        outbox.add(update(number..number + 1, proof));
        outbox.gathers_until().map(|until| (until - Instant::now()).as_millis())
    };
    for number in 0..2 {
        assert_eq!(wait_after(&mut outbox, number, Proof::None), None);
        peer.judge_all(&mut outbox);
    }
    peer.credit.gather_ms = 3_000;
    peer.acknowledge(&mut outbox);
    assert_eq!(wait_after(&mut outbox, 2, Proof::None), Some(3_000));
    assert_eq!(wait_after(&mut outbox, 3, Proof::Handshake), Some(300));
    assert_eq!(peer.judge_all(&mut outbox).len(), 1);
    tokio::time::advance(Duration::from_secs(3)).await;
    assert_eq!(wait_after(&mut outbox, 4, Proof::None), None, "a quiet sensor sends at once");
}
