//! Keeps the databases of countries and networks up to date, and reports those that cannot be read.

use crate::enforcement::agents::Components;
use netguard_core::shard::NodeId;
use netguard_daemon::ticks;
use netguard_intel::{Geoip, Locations};
use netguard_proto::convert::Condition;
use std::time::Duration;
use tokio::{task::spawn_blocking, time::timeout};

const UNREADABLE: &str = "geoip.unreadable";
/// How long a start waits for the files. Protection does not wait for a slow disk.
const OPEN_TIMEOUT: Duration = Duration::from_secs(3);
/// How often the files are checked for changes. A condition that is not reported again ends after 15 s.
const CHECK_EVERY: Duration = Duration::from_secs(10);

/// Opens the files, so that the first events have their locations.
pub(crate) async fn open(setting: &Geoip) -> Locations {
    let locations = Locations::default();
    // After the time limit, the thread goes on reading.
    let _ = timeout(OPEN_TIMEOUT, refresh(&locations, setting)).await;
    locations
}

/// Reads the files again whenever they change. Never returns.
pub(crate) async fn follow(locations: Locations, setting: Geoip, components: Components, node: NodeId) {
    let mut logged: Option<String> = None;
    loop {
        let fault = locations.source().fault;
        if let Some(fault) = fault.as_ref().filter(|fault| logged.as_ref() != Some(*fault)) {
            tracing::warn!("{fault}");
        }
        logged.clone_from(&fault);
        let condition =
            |what| (format!("coordinator {node}"), Condition { name: UNREADABLE.to_owned(), what });
        components.report(UNREADABLE, fault.map(condition).into_iter().collect());
        ticks::pause(CHECK_EVERY).await;
        refresh(&locations, &setting).await;
    }
}

async fn refresh(locations: &Locations, setting: &Geoip) {
    let (locations, setting) = (locations.clone(), setting.clone());
    // An error means that the process is stopping.
    let _ = spawn_blocking(move || locations.refresh(&setting)).await;
}
