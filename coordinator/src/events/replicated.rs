//! Records the events of the log in the history, in its order.
//!
//! A coordinator that restarts applies only the log entries after its last snapshot. So a snapshot waits until the
//! events of its entries are durable.

use super::{copy::copy_missing, hub::EventHub, ledger_events::events_of, located::located};
use crate::history::{EmittedEvent, LogPosition, Record};
use netguard_cluster::wall_clock::now;
use netguard_core::event::EventId;

/// The number of events after which other tasks run. With thousands of them, one entry a turn would not keep up.
const EVENTS_IN_A_ROW: usize = 256;

/// Records the events of each log entry that this coordinator applies.
pub(super) async fn record_log(hub: EventHub) {
    let mut applied = hub.shared.consensus.applied();
    loop {
        let log_index = applied.borrow_and_update().log_index;
        let recorded = *hub.shared.recorded.borrow();
        if let Some(entries) = hub.shared.consensus.log_events_after(recorded) {
            let mut events = 0;
            for entry in entries {
                for (number, record) in (1..).zip(events_of(&entry)) {
                    let id = EventId::Replicated { log_index: entry.log_index, number };
                    hub.record_copy(EmittedEvent::new(Some(id), located(record, hub.locations())));
                    events += 1;
                    // An import has a thousand events, each with a location to look up. Raft must not wait for many of them.
                    if events % EVENTS_IN_A_ROW == 0 {
                        hub.shared.history.wait_for_room().await;
                        tokio::task::yield_now().await;
                    }
                }
            }
            hub.shared.recorded.send_replace(log_index.max(recorded));
        } else {
            copy_missing(&hub).await;
            continue;
        }
        if applied.changed().await.is_err() {
            return;
        }
    }
}

/// Lets snapshots of the ledger continue when the events up to them are durable.
pub(super) async fn release_snapshots(hub: EventHub) {
    if !hub.shared.history.is_durable() {
        return;
    }
    let (mut snapshots, mut recorded) =
        (hub.shared.consensus.waiting_snapshots(), hub.shared.recorded.subscribe());
    hub.shared.consensus.release_snapshots(*recorded.borrow());
    loop {
        let log_index = *snapshots.borrow_and_update();
        if log_index > 0 {
            if recorded.wait_for(|recorded| *recorded >= log_index).await.is_err() {
                return;
            }
            hub.record_position(log_index);
            hub.flush().await;
            hub.shared.consensus.release_snapshots(log_index);
        }
        if snapshots.changed().await.is_err() {
            return;
        }
    }
}

impl EventHub {
    /// Records that the history has the events up to a log entry, although the last entries may have had none.
    fn record_position(&self, log_index: u64) {
        self.shared.history.add(|end| {
            let is_known = end.log >= LogPosition::after(log_index);
            (!is_known).then(|| Record { event: None, log_index, recorded_at: now() })
        });
    }
}
