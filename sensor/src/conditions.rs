//! Reports the conditions that belong to no thread: the capture is paused or has no interface, a database cannot be
//! read, or a feed is of no use.

use crate::{capture::Pause, content::LoadedContent, logs::check_database};
use netguard_daemon::ticks;
use netguard_evidence::{UplinkUpdate, WatchedInterfaces, now};
use netguard_intel::NamedSet;
use std::{mem, path::PathBuf, time::Duration};
use tokio::sync::{mpsc, watch};

/// Interval of the checks. An interface that is only restarted is back before the second one.
const CHECK_EVERY: Duration = Duration::from_secs(5);
/// The number of this task among those that send updates to the uplink, below those of records and logs.
const NUMBER: usize = usize::MAX - 2;

/// Reports each change of the conditions, until the uplink has ended.
/// `pause` is absent if the sensor reads only logs.
pub(crate) async fn report(
    mut watched: watch::Receiver<WatchedInterfaces>,
    pause: Option<Pause>,
    geoip: Vec<PathBuf>,
    (payloads, content): (crate::payloads::Payloads, watch::Receiver<LoadedContent>),
    updates: mpsc::Sender<UplinkUpdate>,
) {
    let (mut reported, mut had_none) = (Vec::new(), false);
    loop {
        let has_none = pause.is_some() && watched.borrow().interfaces.is_empty();
        let is_paused = has_none && pause.as_ref().is_some_and(Pause::is_active);
        let mut conditions = Vec::from_iter(is_paused.then_some("capture.paused"));
        let has_none = has_none && !is_paused;
        if mem::replace(&mut had_none, has_none) && has_none {
            conditions.push("capture.no_interface");
        }
        if geoip.iter().any(|file| check_database(file).is_err()) {
            conditions.push("geoip.unreadable");
        }
        if !payloads.are_parsed() && content.borrow().feeds.iter().any(needs_parsers) {
            conditions.push("feed.names_unseen");
        }
        if conditions != reported {
            reported = conditions.clone();
            let update = UplinkUpdate { at: now(), thread: NUMBER, conditions, ..UplinkUpdate::default() };
            if updates.send(update).await.is_err() {
                return;
            }
        }
        tokio::select! {
            () = ticks::pause(CHECK_EVERY) => {}
            Ok(()) = watched.changed(), if !has_none => {}
        }
    }
}

fn needs_parsers(feed: &NamedSet) -> bool {
    let [addresses, names, urls, fingerprints] = feed.set.counts();
    names + urls + fingerprints > addresses
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_paused_sensor_reports_only_its_pause() {
        let until = watch::Sender::new(Some(std::time::Instant::now() + Duration::from_secs(3_600)));
        let (interfaces, watched) = watch::channel(WatchedInterfaces::default());
        let (sender, mut updates) = mpsc::channel(1);
        tokio::spawn(report(
            watched,
            Some(Pause(until.subscribe())),
            Vec::new(),
            (Default::default(), watch::channel(LoadedContent::default()).1),
            sender,
        ));
        assert_eq!(updates.recv().await.unwrap().conditions, ["capture.paused"]);
        assert!(tokio::time::timeout(CHECK_EVERY * 9, updates.recv()).await.is_err());
        until.send_replace(None);
        interfaces.send_modify(|watched| watched.interfaces.push("eth0".to_owned()));
        assert!(updates.recv().await.unwrap().conditions.is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn a_sensor_without_an_interface_or_its_database_reports_that_until_they_are_back() {
        let directory = tempfile::tempdir().unwrap();
        let database = directory.path().join("country.mmdb");
        let (interfaces, watched) = watch::channel(WatchedInterfaces::default());
        let (sender, mut updates) = mpsc::channel(1);
        tokio::spawn(report(
            watched,
            Some(Pause::default()),
            vec![database.clone()],
            (Default::default(), watch::channel(LoadedContent::default()).1),
            sender,
        ));
        assert_eq!(updates.recv().await.unwrap().conditions, ["geoip.unreadable"]);
        assert_eq!(updates.recv().await.unwrap().conditions, ["capture.no_interface", "geoip.unreadable"]);
        std::fs::write(database, b"\xab\xcd\xefMaxMind.com").unwrap();
        interfaces.send_modify(|watched| watched.interfaces.push("eth0".to_owned()));
        assert!(updates.recv().await.unwrap().conditions.is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn a_sensor_without_parsers_reports_a_feed_of_names() {
        let loaded = |list: &str| {
            let read =
                netguard_intel::read_feed(list.as_bytes(), &Default::default(), &Default::default(), now());
            let set = NamedSet { feed: "a".into(), version: 1, set: read.unwrap().set.into() };
            LoadedContent { feeds: netguard_intel::Sets::new(vec![set]).into(), ..LoadedContent::default() }
        };
        let interfaces = watch::Sender::new(WatchedInterfaces::default());
        interfaces.send_modify(|watched| watched.interfaces.push("eth0".to_owned()));
        let (content, (sender, mut updates)) =
            (watch::Sender::new(loaded("bad-site.net\n")), mpsc::channel(1));
        tokio::spawn(report(
            interfaces.subscribe(),
            None,
            Vec::new(),
            (Default::default(), content.subscribe()),
            sender,
        ));
        assert_eq!(updates.recv().await.unwrap().conditions, ["feed.names_unseen"]);
        content.send_replace(loaded("45.9.148.7\n"));
        assert!(updates.recv().await.unwrap().conditions.is_empty());
    }
}
