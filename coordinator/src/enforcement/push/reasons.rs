//! Selects the reasons that go with a push, so that a host can explain a block without a coordinator.

use netguard_client::pacing::SMALL_FLEET;
use netguard_core::decision::Decision;
use netguard_ledger::Ledger;
use netguard_proto::{
    convert::decision_id,
    v1::{change, push},
};
use std::collections::HashMap;

/// The most reasons with a delta and with a snapshot, which take up to 8 KiB and 128 KiB.
const WITH_DELTA: usize = 16;
const WITH_SNAPSHOT: usize = 256;

/// Returns them by id. A large fleet gets none, since a reason is ten times as long as its entry.
pub(super) fn of(push: &push::Of, ledger: &Ledger) -> HashMap<String, String> {
    let describe = |decision: &Decision| {
        let separator = if decision.reason.is_empty() { "" } else { ": " };
        (decision.id.to_string(), format!("{}{separator}{}", decision.origin.name(), decision.reason))
    };
    match push {
        _ if ledger.sensor_count() > SMALL_FLEET as usize => HashMap::new(),
        push::Of::Snapshot(part) if part.last => ledger
            .newest_decisions(None)
            .take(WITH_SNAPSHOT)
            .filter(|it| !it.is_simulated())
            .map(describe)
            .collect(),
        push::Of::Delta(delta) => {
            let decisions = delta.changes.iter().take(WITH_DELTA).filter_map(|change| match &change.of {
                Some(change::Of::Put(entry)) => {
                    ledger.decision(decision_id("entry", &entry.decision_id).ok()?)
                }
                _ => None,
            });
            decisions.map(describe).collect()
        }
        _ => HashMap::new(),
    }
}
