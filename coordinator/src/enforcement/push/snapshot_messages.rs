//! Splits a snapshot into messages of limited size.

use netguard_ledger::{Change, Ledger};
use netguard_proto::{
    convert::packed_snapshot,
    v1::{self, push},
};

/// Returns the messages of a snapshot. Each is made when it is needed, so that the ledger's decisions are never all
/// copied at once.
pub(super) fn snapshot_messages(ledger: &Ledger) -> impl Iterator<Item = push::Of> + '_ {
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
