//! Every type survives being sent, and no received bytes cause a panic.

mod invalid;
mod strategies;

use super::*;
use crate::{ingest, v1};
use netguard_core::{
    change::SetDigest,
    conversations::ConversationTotals,
    decision::{Decision, DecisionId},
    evidence::{Distinct, EvidenceRecord},
    net::Protocol,
    rollout::CanaryReport,
    time::Timestamp,
    trace::TraceParent,
};
use proptest::prelude::*;
use prost::Message;
use std::collections::{BTreeMap, BTreeSet};
use strategies::{
    canary_reports, changes, decisions, entries, holds, never_blocks, records, targets, times, traces,
};

/// Encodes a value and decodes it again.
fn over_the_wire<D, W>(value: &D) -> Result<D, ConvertError>
where
    D: Clone + TryFrom<W, Error = ConvertError>,
    W: Message + Default + From<D>,
{
    D::try_from(W::decode(W::from(value.clone()).encode_to_vec().as_slice()).unwrap())
}

proptest! {
    #[test]
    fn every_value_survives_encoding_and_decoding(
        decision in decisions(),
        record in records(),
        changes in proptest::collection::vec(changes(), 0..5),
        entries in proptest::collection::vec(entries(), 0..5),
        never_block in never_blocks(),
        holds in proptest::collection::vec(holds(), 0..3),
        canary_report in canary_reports(),
        (verb, target) in targets(),
        revision in 1..u64::MAX,
        (at, trace) in (times(), traces()),
    ) {
        prop_assert_eq!(over_the_wire::<_, v1::Decision>(&decision), Ok(decision));
        prop_assert_eq!(over_the_wire::<_, v1::EvidenceRecord>(&record), Ok(record.clone()));
        let delta = Delta { previous: revision - 1, revision, changes, trace: TraceParent::default(), committed_at: Some(at), more: revision % 2 == 0, left_out: vec![] };
        prop_assert_eq!(over_the_wire::<_, v1::Delta>(&delta), Ok(delta));
        let set = SetDigest { count: revision, hash: [7; 16] };
        let digest = Digest { revision, entries: set, never_block: SetDigest { count: 3, hash: [9; 16] } };
        prop_assert_eq!(over_the_wire::<_, v1::Digest>(&digest), Ok(digest));
        let part = SnapshotPart { ledger_id: "l".into(), revision, entries, never_block, last: true, throttle_per_minute: Some(20), holds, left_out: vec![] };
        prop_assert_eq!(over_the_wire::<_, v1::SnapshotPart>(&part), Ok(part));
        prop_assert_eq!(over_the_wire::<_, v1::CanaryReport>(&canary_report), Ok(canary_report));
        let good_peers = KnownPeersReport { known: 9, withheld: 3, unmeasured: "no module".into() };
        prop_assert_eq!(over_the_wire::<_, v1::GoodPeers>(&good_peers), Ok(good_peers));
        let not = NotEffective { verb, target, why: "no nft".into(), decision: Some(DecisionId(7)) };
        prop_assert_eq!(over_the_wire::<_, v1::NotEffective>(&not), Ok(not));
        let drift = Drift { what: "table inet netguard was missing".into(), noticed_at: Some(at), repaired_at: None };
        prop_assert_eq!(over_the_wire::<_, v1::Drift>(&drift), Ok(drift));
        let stopped = Stopped { decision: DecisionId(u128::from(revision)), packets: revision, bytes: u64::MAX };
        prop_assert_eq!(over_the_wire::<_, v1::Stopped>(&stopped), Ok(stopped));
        let probe = Probe { probed_at: Some(at), met: false, why: "no packet came".into() };
        prop_assert_eq!(over_the_wire::<_, v1::Probe>(&probe), Ok(probe));
        let totals = ConversationTotals { flows: revision, bytes_to_client: 7, first: at, last: at, ..ConversationTotals::default() };
        let entry = FlowEntry {
            source: "192.0.2.1".parse().unwrap(), destination: "2001:db8::1".parse().unwrap(), port: 443,
            protocol: Protocol::TCP, service: "ssl".into(), totals,
        };
        prop_assert_eq!(over_the_wire::<_, v1::Conversation>(&entry), Ok(entry));
        let batch = Batch {
            sequence: revision, cut_at: at, sent_at: Some(at), records: vec![record], again: true,
            losses: [("capture.ring_full".to_owned(), 3)].into(), conditions: ["flow.emergency".to_owned()].into(),
            ..Batch::default()
        };
        prop_assert_eq!(over_the_wire::<_, v1::EvidenceBatch>(&batch), Ok(batch.clone()));
        let kept = Batch { again: false, losses: BTreeMap::new(), conditions: BTreeSet::new(), trace, ..batch };
        let written = write_batch(revision, at, &kept.trace, &kept.records);
        prop_assert_eq!(v1::EvidenceBatch::decode(written.as_slice()), Ok(kept.into()), "as prost writes it");
    }

    #[test]
    fn a_sketch_keeps_its_estimate(values in proptest::collection::vec(any::<u64>(), 65..400)) {
        let mut distinct = Distinct::default();
        values.into_iter().for_each(|value| distinct.insert(value));
        let back = Distinct::try_from(v1::Distinct::from(&distinct)).unwrap();
        prop_assert_eq!(back.count(), distinct.count());
    }

    #[test]
    fn no_message_causes_a_panic(bytes in proptest::collection::vec(any::<u8>(), 0..600)) {
        let bytes = bytes.as_slice();
        let _ = v1::Decision::decode(bytes).map(Decision::try_from);
        let _ = Batch::read(bytes);
        let _ = v1::EvidenceRecord::decode(bytes).map(EvidenceRecord::try_from);
        let _ = v1::FlowWindow::decode(bytes).map(FlowWindow::try_from);
        let _ = v1::SensorHello::decode(bytes).map(Hello::try_from);
        let _ = v1::Delta::decode(bytes).map(Delta::try_from);
        let _ = v1::SnapshotPart::decode(bytes).map(SnapshotPart::try_from);
        let _ = v1::CanaryReport::decode(bytes).map(CanaryReport::try_from);
        let _ = v1::GoodPeers::decode(bytes).map(KnownPeersReport::try_from);
        let _ = v1::NotEffective::decode(bytes).map(NotEffective::try_from);
        let _ = v1::Drift::decode(bytes).map(Drift::try_from);
        let _ = v1::Stopped::decode(bytes).map(Stopped::try_from);
        let _ = v1::Probe::decode(bytes).map(Probe::try_from);
    }

    #[test]
    fn a_damaged_record_is_refused_or_valid(record in records(), at in any::<proptest::sample::Index>(), byte: u8) {
        let mut bytes = v1::EvidenceRecord::from(record).encode_to_vec();
        let at = at.index(bytes.len());
        bytes[at] = byte;
        if let Ok(Ok(record)) = v1::EvidenceRecord::decode(bytes.as_slice()).map(EvidenceRecord::try_from) {
            prop_assert!(record.start <= record.end && record.end <= Timestamp::MAX_SANE);
            prop_assert!(record.first_packet <= record.last_packet && record.last_packet <= Timestamp::MAX_SANE);
            prop_assert!(record.shapes.len() <= EvidenceRecord::MAX_SHAPES && record.flows.len() <= 4);
        }
    }
}

#[test]
fn a_batch_stays_encoded_until_it_is_read() {
    let batch = Batch { sequence: 4, cut_at: Timestamp::from_secs(12), ..Batch::default() };
    let sent = v1::SensorMessage { of: Some(v1::sensor_message::Of::Batch(batch.clone().into())) };
    let came = ingest::SensorMessage::decode(sent.encode_to_vec().as_slice()).unwrap();
    let Some(ingest::Of::Batch(bytes)) = came.of else { panic!("{came:?}") };
    assert_eq!(Batch::read(&bytes), Ok(batch));
    let torn = Batch::read(&bytes[..bytes.len() - 1]).unwrap_err();
    assert_eq!(
        (&torn, tonic::Status::from(torn.clone()).code()),
        (&ConvertError::Malformed, tonic::Code::InvalidArgument)
    );
}

#[test]
fn a_hello_message_is_checked() {
    let hello = Hello {
        sensor_id: "host-1".into(),
        epoch: 9,
        version: "0.1.0".into(),
        networks: vec!["10.0.0.0/8".parse().unwrap()],
        addresses: vec![],
        log_hosts: vec![],
        interfaces: vec!["eth0".into()],
        conditions: ["capture.blind".to_owned()].into(),
    };
    assert_eq!(over_the_wire::<_, v1::SensorHello>(&hello), Ok(hello.clone()));
    let with = |conditions: Vec<String>| {
        Hello::try_from(v1::SensorHello { conditions, ..v1::SensorHello::from(hello.clone()) }).map(|_| ())
    };
    let field = "hello.conditions";
    assert_eq!(with(vec!["a b".into()]), Err(ConvertError::Character { field }));
    let many = (0..33).map(|number| number.to_string()).collect();
    assert_eq!(with(many), Err(ConvertError::TooMany { field, len: 33, max: 32 }));
}
