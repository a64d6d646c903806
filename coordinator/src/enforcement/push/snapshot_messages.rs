//! Splits a snapshot into messages of limited size.

use netguard_core::{net::NeverBlockEntry, rollout::Hold};
use netguard_ledger::{Change, Entry, Ledger};
use netguard_proto::{
    convert::{SnapshotPart, packed_snapshot},
    v1::{self, push},
};

/// The most entries in one message. With about 150 bytes each they stay well below the limit of 4 MiB.
pub(super) const ENTRIES_PER_MESSAGE: usize = 5_000;

/// Returns the messages of a snapshot for responders that read packed entries.
pub(super) fn packed_snapshot_messages(ledger: &Ledger) -> impl Iterator<Item = push::Of> + '_ {
    let head = v1::SnapshotPart {
        ledger_id: ledger.id().to_owned(),
        revision: ledger.revision(),
        settings: Some(v1::EnforcementSettings { throttle_per_minute: ledger.policy().throttle_per_minute }),
        ..v1::SnapshotPart::default()
    };
    let never_block = ledger.never_block().entries().cloned().map(Change::NeverBlockPut);
    let changes =
        ledger.holds().map(Change::Hold).chain(ledger.entries().map(Change::Put)).chain(never_block);
    packed_snapshot(head, changes).map(push::Of::Snapshot)
}

/// Returns the messages of a snapshot. Each is made when it is needed, so that the ledger's decisions are never all
/// copied at once.
pub(super) fn snapshot_messages(ledger: &Ledger) -> impl Iterator<Item = SnapshotPart> + '_ {
    let mut entries = ledger.entries().peekable();
    let mut never_block = ledger.never_block().entries().peekable();
    let mut is_complete = false;
    // Pending rollouts come first, before the decisions that they hold back, as in a delta.
    let mut holds: Vec<Hold> = ledger.holds().collect();
    std::iter::from_fn(move || {
        if is_complete {
            return None;
        }
        let some_entries: Vec<Entry> = entries.by_ref().take(ENTRIES_PER_MESSAGE).collect();
        let remaining = ENTRIES_PER_MESSAGE - some_entries.len();
        let some_never_block: Vec<NeverBlockEntry> = never_block.by_ref().take(remaining).cloned().collect();
        is_complete = entries.peek().is_none() && never_block.peek().is_none();
        Some(SnapshotPart {
            ledger_id: ledger.id().to_owned(),
            revision: ledger.revision(),
            entries: some_entries,
            never_block: some_never_block,
            last: is_complete,
            throttle_per_minute: Some(ledger.policy().throttle_per_minute),
            holds: std::mem::take(&mut holds),
            left_out: Vec::new(),
        })
    })
}
