//! Encodes revisions in messages of limited size.

use netguard_cluster::raft::RevisionChanges;
use netguard_core::trace::TraceParent;
use netguard_proto::{convert::packed_delta, v1};
use prost::Message;
use std::sync::Arc;

/// A message is complete once its changes take this many bytes. A single change has a few KiB at most.
const FULL_MESSAGE_BYTES: usize = 1 << 20;
/// The tag and length of a change within the message.
const FIELD_BYTES: usize = 4;

/// Returns the messages of one packed delta for consecutive revisions. `trace` is that of the first.
pub(super) fn merge_revisions(
    revisions: &[Arc<RevisionChanges>],
    trace: &TraceParent,
) -> Arc<[v1::push::Of]> {
    let (Some(first), Some(last)) = (revisions.first(), revisions.last()) else { return Arc::default() };
    let head = v1::Delta { revision: last.revision, ..delta(first, trace, Vec::new(), false) };
    let changes = revisions.iter().flat_map(|revision| revision.changes.iter().cloned());
    packed_delta(head, changes).map(v1::push::Of::Delta).collect()
}

fn delta(revision: &RevisionChanges, trace: &TraceParent, changes: Vec<v1::Change>, more: bool) -> v1::Delta {
    v1::Delta {
        previous: revision.previous,
        revision: revision.revision,
        changes,
        traceparent: trace.as_str().to_owned(),
        committed_at: revision.committed_at.as_micros(),
        more,
        ..v1::Delta::default()
    }
}

/// Splits a revision into messages. Each is made when it is needed, because a revision can lift every decision.
pub(super) fn split_revision(
    revision: &RevisionChanges,
    trace: TraceParent,
) -> impl Iterator<Item = v1::Delta> + '_ {
    let mut changes = revision.changes.iter().peekable();
    let mut is_complete = false;
    std::iter::from_fn(move || {
        if is_complete {
            return None;
        }
        let (mut message_changes, mut bytes) = (Vec::new(), 0);
        while bytes < FULL_MESSAGE_BYTES
            && let Some(change) = changes.next()
        {
            let change = v1::Change::from(change.clone());
            bytes += change.encoded_len() + FIELD_BYTES;
            message_changes.push(change);
        }
        is_complete = changes.peek().is_none();
        Some(delta(revision, &trace, message_changes, !is_complete))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::{
        decision::{Target, Verb},
        net::Prefix,
        time::Timestamp,
    };
    use netguard_ledger::Change;
    use std::{
        net::{IpAddr, Ipv6Addr},
        sync::OnceLock,
    };

    fn revision(number: u64, changes: Vec<Change>) -> RevisionChanges {
        RevisionChanges {
            previous: number - 1,
            revision: number,
            changes: changes.into(),
            trace: TraceParent::default(),
            committed_at: Timestamp::from_secs(1),
            log_index: number,
            pushed: OnceLock::new(),
        }
    }

    #[test]
    fn a_large_revision_is_split_into_messages_of_limited_size() {
        let longest = |number: u32| Prefix::host(IpAddr::V6(Ipv6Addr::from(u128::MAX - u128::from(number))));
        let lifted = (0..200_000)
            .map(|number| Change::Remove { verb: Verb::Block, target: Target::Source(longest(number)) });
        let large = revision(7, lifted.collect());
        let messages: Vec<_> = split_revision(&large, TraceParent::default()).collect();
        assert!(
            messages.len() > 1
                && messages.iter().all(|message| message.encoded_len() < FULL_MESSAGE_BYTES + 4_096)
        );
        assert!(messages.iter().all(|message| (message.previous, message.revision) == (6, 7)));
        let (last, others) = messages.split_last().unwrap();
        assert!(!last.more && others.iter().all(|message| message.more));
        assert_eq!(messages.iter().map(|message| message.changes.len()).sum::<usize>(), 200_000);
    }
}
