//! Tests an allowlist of the maximum length.

use crate::process::Process;
use netguard_ledger::{Change, MAX_ALLOWLIST};
use netguard_proto::{
    PUSH_FORMAT,
    convert::Delta,
    v1::{
        AllowlistEntry, ListAllowlistRequest, SubscribeRequest, push,
        responder_service_client::ResponderServiceClient,
    },
};
use prost::Message as _;
use std::time::Duration;
use tokio::task::JoinSet;

/// Largest memory use of the coordinator, far below the 1 GiB that the Helm chart gives it.
const MEMORY_MIB: u64 = 256;
/// Number of admins that add entries concurrently, one at a time.
const ADMINS: usize = 16;
/// Interval at which the memory use is checked.
const MEMORY_CHECK_INTERVAL: Duration = Duration::from_millis(100);

fn entry(number: usize) -> AllowlistEntry {
    AllowlistEntry {
        prefix: format!("198.{}.{}.{}", 18 + (number >> 16), (number >> 8) & 255, number & 255),
        reason: format!(
            "partner {number}, as agreed with the operators of its network: contact them before it is changed"
        ),
        ..AllowlistEntry::default()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ten_thousand_allowlist_entries_take_little_memory_and_are_pushed_as_changes() {
    let coordinator = Process::start().await;
    let responder = coordinator.enrol("responder", "web-1").await;
    let mut client = ResponderServiceClient::new(coordinator.connect(&responder).await);
    let request = SubscribeRequest { reads: PUSH_FORMAT, ..SubscribeRequest::default() };
    let mut pushes = client.subscribe(request).await.unwrap().into_inner();
    let pushed = tokio::spawn(async move {
        let (mut entries, mut largest) = (0, 0);
        while entries < MAX_ALLOWLIST {
            let push = pushes.message().await.unwrap().expect("the stream ended");
            if let Some(push::Of::Delta(delta)) = push.of {
                largest = largest.max(delta.encoded_len());
                let changes = Delta::try_from(delta).unwrap().changes;
                let added = changes.iter().filter(|change| {
                    matches!(change, Change::NeverBlockPut(entry) if entry.why.starts_with("allowlist: partner"))
                });
                entries += added.count();
            }
        }
        largest
    });

    let mut admins = JoinSet::new();
    for admin in 0..ADMINS {
        let mut owner = coordinator.owner().await;
        admins.spawn(async move {
            for number in (admin..MAX_ALLOWLIST).step_by(ADMINS) {
                owner.add_allowlist(entry(number)).await.unwrap();
            }
        });
    }
    let mut look = tokio::time::interval(MEMORY_CHECK_INTERVAL);
    loop {
        tokio::select! {
            done = admins.join_next() => match done {
                Some(done) => done.unwrap(),
                None => break,
            },
            // Checked during the test, so that the machine does not run out of memory.
            _ = look.tick() => {
                let memory = coordinator.peak_memory();
                assert!(memory < MEMORY_MIB, "{memory} MiB before all entries were added");
            }
        }
    }
    let largest = pushed.await.unwrap();
    assert!(largest < 1_024, "a push of {largest} bytes for one entry");
    println!("{} MiB after {MAX_ALLOWLIST} entries", coordinator.peak_memory());

    let coordinator = coordinator.kill_and_start().await;
    let listed =
        coordinator.owner().await.list_allowlist(ListAllowlistRequest::default()).await.unwrap().into_inner();
    assert_eq!(listed.entries.iter().filter(|entry| !entry.never_block).count(), MAX_ALLOWLIST);
    let memory = coordinator.peak_memory();
    assert!(memory < MEMORY_MIB, "{memory} MiB after a restart");
    println!("{memory} MiB after a restart");
}
