//! Looks for coordinators that a recovery has replaced, so that they stop when they return. Those of an earlier release
//! go on, and are reported.

use crate::enforcement::agents::Components;
use netguard_cluster::{raft::Consensus, recover::REPLACED_FILE};
use netguard_daemon::ticks;
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    time::Duration,
};

const EVERY: Duration = Duration::from_secs(5);

/// After this time their addresses probably belong to other machines.
const AT_MOST_FOR: Duration = Duration::from_secs(90 * 86_400);

pub(super) async fn watch(consensus: Consensus, components: Components, data_dir: PathBuf) {
    let file = data_dir.join(REPLACED_FILE);
    let Some(replaced) = read(&file) else { return };
    let Ok(recovered_at) = file.metadata().and_then(|found| found.modified()) else { return };
    while recovered_at.elapsed().unwrap_or_default() < AT_MOST_FOR {
        for (id, address) in &replaced {
            let is_reused = consensus.cluster().borrow().addresses.values().any(|(peer, _)| peer == address);
            if !is_reused && consensus.finds_replaced(*id, address).await {
                components.hold_problem(
                    format!("former coordinator {id} at {address}"),
                    "cluster.split",
                    4 * EVERY,
                );
            }
        }
        ticks::pause(EVERY).await;
    }
}

/// Returns the address of each replaced coordinator, by its id.
fn read(file: &Path) -> Option<BTreeMap<u64, String>> {
    serde_json::from_slice(&std::fs::read(file).ok()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_replaced_coordinators_of_each_release_are_read() {
        for release in ["0.4.0", "0.5.0"] {
            let fixtures = format!("{}/tests/fixtures/{release}", env!("CARGO_MANIFEST_DIR"));
            let file = &std::path::Path::new(&fixtures).join("replaced.json");
            assert_eq!(read(file).unwrap()[&2], "10.77.0.12:7444");
        }
    }
}
