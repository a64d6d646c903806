//! Pins the bytes of log entries and messages, which other versions read.

use super::{PeerFailure, Versioned, decode, encode};
use crate::raft::configuration::{Member, TypeConfig};
use netguard_core::{time::Timestamp, trace::TraceParent};
use netguard_ledger::{
    Actor, Applied, Command, NEWEST_VERSION, Outcome, Request, RequestId, stored::EncodingError,
};
use openraft::{
    Entry, EntryPayload, LeaderId, LogId, Membership, SnapshotMeta, SnapshotSegmentId, StoredMembership,
    Vote,
    error::{InstallSnapshotError, SnapshotMismatch},
    raft::{
        AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest, InstallSnapshotResponse,
        VoteRequest, VoteResponse,
    },
};
use std::collections::{BTreeMap, BTreeSet};

fn log_id(index: u64) -> LogId<u64> {
    LogId { leader_id: LeaderId { term: 300, node_id: 2 }, index }
}

fn vote() -> Vote<u64> {
    Vote { leader_id: LeaderId { term: 301, node_id: 3 }, committed: true }
}

fn membership() -> Membership<u64, Member> {
    let member = |id: u64| (id, Member { peer: format!("c{id}:7444"), agent: format!("c{id}:7443") });
    let voters = vec![BTreeSet::from([1, 2]), BTreeSet::from([1, 2, 3])];
    Membership::new(voters, BTreeMap::from([1, 2, 3, 4].map(member)))
}

fn request(command: Command) -> Request {
    let (at, trace) = (Timestamp::from_micros(1_700_000_000_123_456), TraceParent::default());
    Request { id: RequestId(0x1234), at, actor: Actor::Leader(2), trace, command }
}

fn entry(index: u64, payload: EntryPayload<TypeConfig>) -> Entry<TypeConfig> {
    Entry { log_id: log_id(index), payload }
}

fn entries() -> Vec<Entry<TypeConfig>> {
    vec![
        entry(7, EntryPayload::Blank),
        entry(8, EntryPayload::Normal(request(Command::Expire))),
        entry(9, EntryPayload::Membership(membership())),
    ]
}

fn meta() -> SnapshotMeta<u64, Member> {
    SnapshotMeta {
        last_log_id: Some(log_id(500)),
        last_membership: StoredMembership::new(Some(log_id(9)), membership()),
        snapshot_id: "T300-N2-500".into(),
    }
}

fn append(entries: Vec<Entry<TypeConfig>>) -> AppendEntriesRequest<TypeConfig> {
    AppendEntriesRequest {
        vote: vote(),
        prev_log_id: Some(log_id(6)),
        entries,
        leader_commit: Some(log_id(5)),
    }
}

fn install() -> InstallSnapshotRequest<TypeConfig> {
    InstallSnapshotRequest { vote: vote(), meta: meta(), offset: 1 << 20, data: vec![0, 1, 255], done: true }
}

fn applied() -> Applied {
    Applied { log_index: 8, revision: 4, outcome: Ok(Outcome::Done) }
}

fn mismatch() -> PeerFailure {
    let chunk = |offset| SnapshotSegmentId { id: "T300-N2-500".into(), offset };
    InstallSnapshotError::from(SnapshotMismatch { expect: chunk(1 << 20), got: chunk(0) }).into()
}

/// Checks that a cluster of each version writes these bytes and reads them back. A program that knows only version 3
/// must refuse what a later version writes, instead of misreading it.
fn check<T: Versioned>(what: &str, value: &T, version_3: &str) {
    let hex = |bytes: &[u8]| bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>();
    assert_eq!(hex(&encode(value, 3).unwrap()), version_3, "{what} in version 3");
    assert_eq!(hex(&encode(value, 4).unwrap()), format!("8000047f7f{version_3}"), "{what} in version 4");
    for version in [3, 4] {
        let bytes = encode(value, version).unwrap();
        let (read, found) = decode::<T>(&bytes).unwrap();
        assert_eq!((encode(&read, version).unwrap(), found), (bytes, version), "{what}");
    }
    let older = postcard::from_bytes::<T::V3>(&encode(value, 4).unwrap());
    assert!(older.is_err(), "version 3 misreads {what} of version 4");
}

#[test]
fn encoded_log_entries_and_messages_do_not_change() {
    let [blank, normal, members] = entries().try_into().unwrap();
    check("a blank entry", &blank, "ac02020700");
    check("a command's entry", &normal, "ac02020801b424c0c480c1c1c4820302020005");
    check(
        "a membership entry",
        &members,
        "ac02020902020201020301020304010763313a373434340763313a37343433020763323a373434340763323a373434330307\
        63333a373434340763333a37343433040763343a373434340763343a37343433",
    );
    check(
        "a snapshot's metadata",
        &meta(),
        "01ac0202f40301ac020209020201020301020304010763313a373434340763313a37343433020763323a373434340763323a\
        37343433030763333a373434340763333a37343433040763343a373434340763343a373434330b543330302d4e322d353030",
    );
    check(
        "entries to append",
        &append(entries()),
        "ad02030101ac02020603ac02020700ac02020801b424c0c480c1c1c4820302020005ac020209020202010203010203040107\
        63313a373434340763313a37343433020763323a373434340763323a37343433030763333a373434340763333a3734343304\
        0763343a373434340763343a3734343301ac020205",
    );
    check("a heartbeat", &append(Vec::new()), "ad02030101ac0202060001ac020205");
    check(
        "a snapshot chunk",
        &install(),
        "ad02030101ac0202f40301ac020209020201020301020304010763313a373434340763313a37343433020763323a37343434\
        0763323a37343433030763333a373434340763333a37343433040763343a373434340763343a373434330b543330302d4e32\
        2d353030808040030001ff01",
    );
    check(
        "a vote request",
        &VoteRequest { vote: vote(), last_log_id: Some(log_id(6)) },
        "ad02030101ac020206",
    );
    check("a command", &request(Command::Expire), "b424c0c480c1c1c4820302020005");
    check("a command's outcome", &applied(), "08040002");
    let appended = |answer| Ok::<_, PeerFailure>(answer);
    check("entries appended", &appended(AppendEntriesResponse::Success), "0000");
    check(
        "entries partly appended",
        &appended(AppendEntriesResponse::PartialSuccess(Some(log_id(7)))),
        "000101ac020207",
    );
    check("a conflicting log", &appended(AppendEntriesResponse::Conflict), "0002");
    check("a newer vote", &appended(AppendEntriesResponse::HigherVote(vote())), "0003ad020301");
    let voted = VoteResponse { vote: vote(), vote_granted: true, last_log_id: Some(log_id(6)) };
    check("a vote", &Ok::<_, PeerFailure>(voted), "00ad0203010101ac020206");
    check(
        "an installed chunk",
        &Ok::<_, PeerFailure>(InstallSnapshotResponse { vote: vote() }),
        "00ad020301",
    );
    check(
        "a refused chunk",
        &Err::<InstallSnapshotResponse<u64>, _>(mismatch()),
        "0100000b543330302d4e322d3530308080400b543330302d4e322d35303000",
    );
}

#[test]
fn a_command_that_raises_the_version_is_written_in_the_new_one() {
    let raise = entry(10, EntryPayload::Normal(request(Command::RaiseVersion { to: 4 })));
    let (_, version) = decode::<Entry<TypeConfig>>(&encode(&raise, 3).unwrap()).unwrap();
    assert_eq!(version, 4);
    let message = append(vec![entry(9, EntryPayload::Blank), raise]);
    let (_, version) = decode::<AppendEntriesRequest<TypeConfig>>(&encode(&message, 3).unwrap()).unwrap();
    assert_eq!(version, 4);
}

#[test]
fn data_of_a_newer_program_is_refused_with_advice() {
    let mut bytes = encode(&request(Command::Expire), NEWEST_VERSION).unwrap();
    bytes[2] += 1;
    let error = decode::<Request>(&bytes).unwrap_err();
    assert!(matches!(error, EncodingError::Newer { found } if found == NEWEST_VERSION + 1));
    assert!(error.to_string().contains("written by a newer coordinator, so upgrade this one"), "{error}");
}
