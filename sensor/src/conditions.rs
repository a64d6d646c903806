//! Reports the conditions that belong to no thread: no interface is captured, or a database cannot be read.

use crate::logs::check_database;
use netguard_evidence::{UplinkUpdate, WatchedInterfaces, now};
use std::{mem, path::PathBuf, time::Duration};
use tokio::{
    sync::{mpsc, watch},
    time::sleep,
};

/// Interval of the checks. An interface that is only restarted is back before the second one.
const CHECK_EVERY: Duration = Duration::from_secs(5);
/// The number of this task among those that send updates to the uplink, below those of records and logs.
const NUMBER: usize = usize::MAX - 2;

/// Reports each change of the conditions, until the uplink has ended.
pub(crate) async fn report(
    watched: watch::Receiver<WatchedInterfaces>,
    geoip: Vec<PathBuf>,
    updates: mpsc::Sender<UplinkUpdate>,
) {
    let (mut reported, mut had_none) = (Vec::new(), false);
    loop {
        let has_none = watched.borrow().interfaces.is_empty();
        let mut conditions = Vec::new();
        if mem::replace(&mut had_none, has_none) && has_none {
            conditions.push("capture.no_interface");
        }
        if geoip.iter().any(|file| check_database(file).is_err()) {
            conditions.push("geoip.unreadable");
        }
        if conditions != reported {
            reported = conditions.clone();
            let update = UplinkUpdate { at: now(), thread: NUMBER, conditions, ..UplinkUpdate::default() };
            if updates.send(update).await.is_err() {
                return;
            }
        }
        sleep(CHECK_EVERY).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_sensor_without_an_interface_or_its_database_reports_that_until_they_are_back() {
        let directory = tempfile::tempdir().unwrap();
        let database = directory.path().join("country.mmdb");
        let (interfaces, watched) = watch::channel(WatchedInterfaces::default());
        let (sender, mut updates) = mpsc::channel(1);
        tokio::spawn(report(watched, vec![database.clone()], sender));
        assert_eq!(updates.recv().await.unwrap().conditions, ["geoip.unreadable"]);
        assert_eq!(updates.recv().await.unwrap().conditions, ["capture.no_interface", "geoip.unreadable"]);
        std::fs::write(database, b"\xab\xcd\xefMaxMind.com").unwrap();
        interfaces.send_modify(|watched| watched.interfaces.push("eth0".to_owned()));
        assert!(updates.recv().await.unwrap().conditions.is_empty());
    }
}
