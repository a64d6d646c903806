//! Encodes revisions in messages of limited size, in the format that the responder supports.

use netguard_cluster::raft::RevisionChanges;
use netguard_core::trace::TraceParent;
use netguard_ledger::{Change, Ledger};
use netguard_proto::{MAX_MESSAGE_BYTES, convert::packed_delta, v1};
use prost::Message;
use std::sync::Arc;

/// A message is complete once its changes take this many bytes. A single change has a few KiB at most.
const FULL_MESSAGE_BYTES: usize = 1 << 20;
/// The tag and length of a change within the message.
const FIELD_BYTES: usize = 4;
/// The limit for a never-block list that is sent as a whole, reasons included.
const MAX_LIST_BYTES: usize = 3 << 20;
/// The size of an entry in such a list, without its reason.
const ENTRY_BYTES: usize = 32;

/// Encodes revisions for one responder.
#[derive(Debug)]
pub(super) struct DeltaWriter {
    /// The push format that the responder supports, see [`netguard_proto::PUSH_FORMAT`].
    push_format: u32,
    /// The revision of the last never-block list that the responder got.
    never_block_revision: u64,
}

impl DeltaWriter {
    /// Creates a writer for a responder that has `revision` already.
    pub(super) fn new(push_format: u32, revision: u64) -> Self {
        Self { push_format, never_block_revision: revision }
    }

    /// Records that a snapshot was sent.
    pub(super) fn record_snapshot(&mut self, revision: u64) {
        self.never_block_revision = revision;
    }

    /// Returns the messages of one revision. `None`: a responder of version 0.1.0 cannot parse it in this form, and
    /// needs a snapshot.
    pub(super) fn write<'a>(
        &mut self,
        revision: &'a RevisionChanges,
        trace: TraceParent,
        ledger: &Ledger,
    ) -> Option<Box<dyn Iterator<Item = v1::Delta> + Send + 'a>> {
        if self.push_format >= 1 {
            return Some(Box::new(split_revision(revision, trace)));
        }
        let changes = revision.changes.iter().filter_map(|change| match change {
            Change::NeverBlockPut(_) | Change::NeverBlockRemove(_) => {
                // One list covers all changes up to the revision of the ledger it was made from.
                let is_newer = revision.revision > self.never_block_revision;
                self.never_block_revision = self.never_block_revision.max(ledger.revision());
                is_newer.then(|| whole_never_block_list(ledger))
            }
            change => Some(change.clone().into()),
        });
        let delta = delta(revision, &trace, changes.collect(), false);
        // The enclosing push message needs a few more bytes.
        (delta.encoded_len() < MAX_MESSAGE_BYTES - 64).then(|| {
            let one: Box<dyn Iterator<Item = v1::Delta> + Send> = Box::new(std::iter::once(delta));
            one
        })
    }
}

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
fn split_revision(revision: &RevisionChanges, trace: TraceParent) -> impl Iterator<Item = v1::Delta> + '_ {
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

/// Returns the never-block list for version 0.1.0. Shortens the reasons if they do not all fit into a message.
fn whole_never_block_list(ledger: &Ledger) -> v1::Change {
    let list = ledger.never_block();
    let max_reason_bytes = (MAX_LIST_BYTES / list.len().max(1)).saturating_sub(ENTRY_BYTES);
    let entries = list.entries().map(|entry| {
        let mut entry = v1::NeverBlockEntry::from(entry.clone());
        let end =
            (0..=max_reason_bytes.min(entry.why.len())).rev().find(|end| entry.why.is_char_boundary(*end));
        entry.why.truncate(end.unwrap_or_default());
        entry
    });
    let list = v1::NeverBlockList { entries: entries.collect() };
    v1::Change { of: Some(v1::change::Of::NeverBlock(list)) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::{
        decision::{Target, Verb},
        net::{NeverBlockEntry, Prefix},
        time::Timestamp,
    };
    use netguard_ledger::{Actor, Command, Request, RequestId};
    use std::{
        net::{IpAddr, Ipv4Addr, Ipv6Addr},
        sync::OnceLock,
    };

    fn address(number: u32) -> Prefix {
        Prefix::host(IpAddr::V4(Ipv4Addr::from(0xc000_0000 + number)))
    }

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

    /// Returns a ledger with an allowlist of this length, one revision for each entry, and reasons of the maximum
    /// length.
    fn ledger(entries: u32) -> Ledger {
        let mut ledger = Ledger::new();
        for number in 1..=entries {
            let request = Request {
                id: RequestId(number.into()),
                at: Timestamp::from_secs(1),
                actor: Actor::Leader(1),
                trace: TraceParent::default(),
                command: Command::AllowlistAdd {
                    prefix: address(number),
                    reason: "é".repeat(256),
                    expires_at: None,
                },
            };
            assert!(ledger.apply(number.into(), &request).0.outcome.is_ok());
        }
        ledger
    }

    #[test]
    fn a_large_revision_is_split_into_messages_of_limited_size() {
        let longest = |number: u32| Prefix::host(IpAddr::V6(Ipv6Addr::from(u128::MAX - u128::from(number))));
        let lifted = (0..200_000)
            .map(|number| Change::Remove { verb: Verb::Block, target: Target::Source(longest(number)) });
        let large = revision(7, lifted.collect());
        let mut writer = DeltaWriter::new(1, 6);
        let messages: Vec<_> =
            writer.write(&large, TraceParent::default(), &Ledger::new()).unwrap().collect();
        assert!(
            messages.len() > 1
                && messages.iter().all(|message| message.encoded_len() < FULL_MESSAGE_BYTES + 4_096)
        );
        assert!(messages.iter().all(|message| (message.previous, message.revision) == (6, 7)));
        let (last, others) = messages.split_last().unwrap();
        assert!(!last.more && others.iter().all(|message| message.more));
        assert_eq!(messages.iter().map(|message| message.changes.len()).sum::<usize>(), 200_000);
        let mut old = DeltaWriter::new(0, 6);
        assert!(old.write(&large, TraceParent::default(), &Ledger::new()).is_none(), "it needs a snapshot");
    }

    #[test]
    fn an_old_responder_gets_the_whole_never_block_list_once_for_many_changes() {
        let ledger = ledger(10_000);
        let put = |number: u32| {
            Change::NeverBlockPut(NeverBlockEntry { prefix: address(number), why: String::new() })
        };
        let mut old = DeltaWriter::new(0, 9_000);
        let lists: Vec<usize> = (9_001..=10_000)
            .map(|number| {
                let revision = revision(number.into(), vec![put(number)]);
                let mut written = old.write(&revision, TraceParent::default(), &ledger).unwrap();
                let delta = written.next().unwrap();
                assert!(!delta.more && written.next().is_none());
                assert!(delta.encoded_len() < MAX_MESSAGE_BYTES, "{}", delta.encoded_len());
                match delta.changes.first().and_then(|change| change.of.as_ref()) {
                    Some(v1::change::Of::NeverBlock(list)) => list.entries.len(),
                    None => 0,
                    other => panic!("{other:?}"),
                }
            })
            .collect();
        assert_eq!(lists[0], ledger.never_block().len());
        assert_eq!(lists[1..], vec![0; 999]);
    }
}
