//! Tests sources that are blocked for several reasons, and the messages when a block is lifted or shortened.

use crate::cluster::Cluster;
use netguard_proto::v1::{
    AllowlistEntry, BlockRequest, Decision, ImportEntry, ImportRequest, ListDecisionsRequest,
    RemoveAllowlistRequest, UnblockRequest,
};
use tonic::Code;

const SOURCE: &str = "203.0.113.7";
const DAY: u64 = 24 * 3_600;
const SECOND: u64 = 1_000_000;

fn import(reason: &str, ttl_seconds: u64) -> ImportRequest {
    let entry = ImportEntry { prefix: SOURCE.into(), ttl_seconds, ..Default::default() };
    ImportRequest { entries: vec![entry], reason: reason.into(), ..Default::default() }
}

fn block(prefix: &str, ttl_seconds: u64) -> BlockRequest {
    BlockRequest { prefix: prefix.into(), ttl_seconds, reason: "test".into(), ..Default::default() }
}

fn unblock(what: &str) -> UnblockRequest {
    UnblockRequest { what: what.into(), ..Default::default() }
}

async fn decisions(cluster: &Cluster) -> Vec<Decision> {
    let all = ListDecisionsRequest::default();
    cluster.owner().await.list_decisions(all).await.unwrap().into_inner().decisions
}

fn hex(id: &[u8]) -> String {
    id.iter().map(|byte| format!("{byte:02x}")).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_source_released_by_one_import_stays_blocked_by_another() {
    let cluster = Cluster::start().await;
    let mut owner = cluster.owner().await;
    owner.import(import("fail2ban sshd", 600)).await.unwrap();
    owner.import(import("daily list", DAY)).await.unwrap();
    let shared = decisions(&cluster).await;
    let reasons: Vec<&str> = shared[0].claims.iter().map(|claim| claim.reason.as_str()).collect();
    assert_eq!((shared.len(), reasons), (1, vec!["daily list", "fail2ban sshd"]));

    let release =
        |reason: &str| UnblockRequest { imported_for: Some(reason.into()), ..unblock(&hex(&shared[0].id)) };
    let released = owner.unblock(release("fail2ban sshd")).await.unwrap().into_inner();
    assert!(released.outcome.contains("stays blocked until"), "{}", released.outcome);
    assert!(released.outcome.ends_with("for another reason: daily list"), "{}", released.outcome);
    let left = decisions(&cluster).await;
    assert_eq!((left[0].reason.as_str(), left[0].expires_at), ("daily list", shared[0].expires_at));
    assert_eq!(owner.unblock(release("fail2ban sshd")).await.unwrap_err().code(), Code::NotFound);
    assert_eq!(
        owner.unblock(release("daily list")).await.unwrap().into_inner().outcome,
        "1 decision removed"
    );
    assert_eq!(decisions(&cluster).await, []);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn several_decisions_are_lifted_with_one_request() {
    let cluster = Cluster::start().await;
    let mut owner = cluster.owner().await;
    for source in ["203.0.113.7", "203.0.113.8", "203.0.113.9"] {
        owner.block(block(source, DAY)).await.unwrap();
    }
    let ids: Vec<String> = decisions(&cluster).await.iter().map(|decision| hex(&decision.id)).collect();
    let ended = "0".repeat(32);
    let request = UnblockRequest { also: vec![ids[1].clone(), ended], ..unblock(&ids[0]) };
    let lifted = owner.unblock(request).await.unwrap().into_inner();
    assert_eq!((lifted.outcome.as_str(), lifted.total), ("2 decisions removed", Some(2)));
    assert_eq!(decisions(&cluster).await.len(), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_import_shortens_entries_to_the_policys_longest_time_and_reports_it() {
    let cluster = Cluster::start().await;
    let mut owner = cluster.owner().await;
    let for_ever = ImportEntry { prefix: "203.0.113.8".into(), longest: true, ..Default::default() };
    let year = ImportEntry { prefix: "203.0.113.9".into(), ttl_seconds: 365 * DAY, ..Default::default() };
    let never = ImportEntry { prefix: "127.0.0.2".into(), ttl_seconds: 365 * DAY, ..Default::default() };
    let mut request = import("a list", 3_600);
    request.entries.extend([for_ever, year, never]);
    for dry_run in [true, false] {
        let taken = owner.import(ImportRequest { dry_run, ..request.clone() }).await.unwrap().into_inner();
        assert_eq!((taken.made, taken.refused.len(), taken.shortened), (3, 1, 2), "{taken:?}");
        assert_eq!(taken.max_ttl_seconds, 30 * DAY);
        let difference = (taken.last_end - taken.first_end) / SECOND;
        assert_eq!(difference, 30 * DAY - 3_600, "{taken:?}");
    }
    let lengths: Vec<u64> =
        decisions(&cluster).await.iter().map(|made| (made.expires_at - made.created_at) / SECOND).collect();
    assert_eq!(lengths, [3_600, 30 * DAY, 30 * DAY]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failed_unblock_names_the_decision_that_blocks_the_source() {
    let cluster = Cluster::start().await;
    let mut owner = cluster.owner().await;
    let why = |status: tonic::Status| {
        assert_eq!(status.code(), Code::NotFound);
        status.message().to_owned()
    };
    owner.block(block("198.51.100.0/24", 60)).await.unwrap();
    let within = why(owner.unblock(unblock("198.51.100.7")).await.unwrap_err());
    assert!(within.starts_with("198.51.100.7 is blocked with 198.51.100.0/24"), "{within}");
    let nothing = why(owner.unblock(unblock("203.0.113.7")).await.unwrap_err());
    assert_eq!(nothing, "no decision matches 203.0.113.7");

    let made = owner.block(block(SOURCE, 60)).await.unwrap().into_inner().decisions;
    let id = hex(&made[0].id);
    owner.unblock(unblock(&id)).await.unwrap();
    let over = why(owner.unblock(unblock(&id)).await.unwrap_err());
    assert!(over.contains("about 203.0.113.7 has already ended: somebody unblocked it"), "{over}");

    let office = AllowlistEntry { prefix: "192.0.2.0/24".into(), ..Default::default() };
    owner.add_allowlist(office).await.unwrap();
    let remove = |prefix: &str| RemoveAllowlistRequest { prefix: prefix.into() };
    let allowed = why(owner.remove_allowlist(remove("192.0.2.7")).await.unwrap_err());
    assert!(allowed.starts_with("192.0.2.7 is allowed by the entry 192.0.2.0/24"), "{allowed}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lifting_an_address_says_what_becomes_of_the_block_of_its_network() {
    let cluster = Cluster::start().await;
    let mut owner = cluster.owner().await;
    for prefix in ["198.51.100.7", "198.51.100.0/24"] {
        owner.block(block(prefix, 60)).await.unwrap();
    }
    let notes = owner.unblock(unblock("198.51.100.7")).await.unwrap().into_inner().notes;
    assert!(notes[0].starts_with("198.51.100.7 is blocked with 198.51.100.0/24"), "{notes:?}");
    let innocent = AllowlistEntry { prefix: "198.51.100.7".into(), ..Default::default() };
    let notes = owner.add_allowlist(innocent).await.unwrap().into_inner().notes;
    assert!(notes[0].contains("the rest of 198.51.100.0/24 stays blocked"), "{notes:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_shorter_block_reports_that_the_longer_one_remains() {
    let cluster = Cluster::start().await;
    let mut owner = cluster.owner().await;
    let week = owner.block(block(SOURCE, 7 * DAY)).await.unwrap().into_inner().outcome;
    assert!(week.starts_with("block 203.0.113.7 for 7d, until "), "{week}");
    let shorter = owner.block(block(SOURCE, DAY)).await.unwrap().into_inner().outcome;
    assert!(shorter.starts_with("203.0.113.7 stays blocked until "), "{shorter}");
    assert!(shorter.ends_with("longer than the requested 1d: to shorten it, unblock it first"), "{shorter}");
    let too_long = owner.block(block(SOURCE, 60 * DAY)).await.unwrap_err();
    assert_eq!(
        too_long.message(),
        "60d is longer than 30d, the longest that the policy allows (max_ttl_seconds)"
    );
}
