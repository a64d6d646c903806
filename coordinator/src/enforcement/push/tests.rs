//! Tests the bytes of pushes and reports. Those of a released format never change.

use super::{
    convert_report,
    deltas::{merge_revisions, split_revision},
};
use netguard_cluster::raft::RevisionChanges;
use netguard_core::{
    decision::{DecisionId, Target, Verb},
    rollout::RolloutId,
    time::Timestamp,
    trace::TraceParent,
};
use netguard_ledger::{Change, Entry};
use netguard_proto::{
    convert::{Delta, SnapshotPart},
    v1::{self, push::Of},
};
use prost::Message as _;
use std::sync::{Arc, OnceLock};

fn block(source: &str) -> Entry {
    Entry {
        decision: DecisionId(9),
        verb: Verb::Block,
        target: Target::Source(source.parse().unwrap()),
        expires_at: Timestamp::from_micros(100),
        trace: TraceParent::default(),
        revision: 7,
        rollout: None,
    }
}

fn revision(revision: u64, changes: &[Change]) -> Arc<RevisionChanges> {
    Arc::new(RevisionChanges {
        previous: revision - 1,
        revision,
        changes: changes.into(),
        trace: TraceParent::default(),
        committed_at: Timestamp::from_micros(1),
        log_index: revision,
        pushed: OnceLock::new(),
    })
}

fn merged(revisions: &[Arc<RevisionChanges>]) -> Vec<v1::Delta> {
    let delta = |of: &Of| if let Of::Delta(delta) = of { delta.clone() } else { panic!("{of:?}") };
    merge_revisions(revisions, &TraceParent::default()).iter().map(delta).collect()
}

fn bytes(hex: &str) -> Vec<u8> {
    let hex = hex.replace(' ', "");
    (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap()).collect()
}

#[test]
fn pushes_and_reports_keep_their_bytes() {
    let encoded = |of| v1::Push { of: Some(of), ..v1::Push::default() }.encode_to_vec();
    let entry = "0a10 00000000000000000000000000000009 1001 1a0a 0a08 0a04c0000207 1020 2064 3007";

    let request = v1::SubscribeRequest::decode(&*bytes("0806 12016c 2801")).unwrap();
    assert_eq!((request.from_revision, request.ledger_id.as_str(), request.restarted), (6, "l", false));
    let put = revision(7, &[Change::Put(block("192.0.2.7"))]);
    let deltas: Vec<_> = split_revision(&put, TraceParent::default()).map(Of::Delta).map(encoded).collect();
    assert_eq!(deltas, [bytes(&format!("122e 0806 1007 1a26 0a24 {entry} 2801"))]);

    let part =
        SnapshotPart { revision: 7, entries: vec![block("192.0.2.7")], last: true, ..Default::default() };
    assert_eq!(encoded(Of::Snapshot(part.into())), bytes(&format!("0a2a 1007 1a24 {entry} 2801")));

    let report = v1::EnforcementReport::decode(&*bytes("0807 1064 2007 2801 3803")).unwrap();
    let report = convert_report(report, 7, true).unwrap();
    assert_eq!((report.effective_revision, report.digest, report.entries), (7, Some((7, true)), 3));
}

#[test]
fn packed_changes_have_the_documented_bytes_and_others_are_refused() {
    let changes = ["192.0.2.7", "192.0.2.8"].map(|source| Change::Put(block(source)));
    let delta = merged(&[revision(7, &changes)]).remove(0);
    assert_eq!(delta.packed, bytes("0020 c0000207 0009640700 0020 c0000208 0000000000"));
    for malformed in
        ["09", "0020 c000", "0121 c0000207", "0020 c0000207 0009", "0020 c0000207 0009000700", "0805 30"]
    {
        let delta = v1::Delta { packed: bytes(malformed).into(), ..delta.clone() };
        assert!(Delta::try_from(delta).is_err(), "{malformed}");
    }
}

#[test]
fn merged_revisions_keep_all_changes_in_their_order_in_small_messages() {
    let changes_of = |number: u64| {
        let decision = DecisionId(u128::MAX / u128::from(number));
        let entry = Entry { decision, revision: number, ..block(&format!("2001:db8:{number}::/48")) };
        [
            Change::Remove { verb: Verb::Throttle, target: entry.target },
            Change::Put(entry),
            Change::Release(RolloutId(number)),
            Change::Put(Entry {
                verb: Verb::Throttle,
                rollout: Some(RolloutId(number)),
                ..block("192.0.2.0/24")
            }),
        ]
    };
    let messages = merged(&(1..=500).map(|number| revision(number, &changes_of(number))).collect::<Vec<_>>());
    assert!(messages.iter().all(|it| (it.previous, it.revision) == (0, 500) && it.encoded_len() < 4_200));
    assert_eq!(messages.iter().position(|it| !it.more), Some(messages.len() - 1));
    let read = messages.into_iter().flat_map(|message| Delta::try_from(message).unwrap().changes);
    assert!(read.eq((1..=500).flat_map(changes_of)));
}
