//! Watches the connection attempts of the pods on a Kubernetes node, and reports their scans.
//!
//! Invariant: on a host that is no node, this has no socket and does not wake.

mod links;
#[cfg(test)]
mod tests;
mod traffic;

pub use traffic::PodTraffic;

use crate::{
    capture::{PacketSockets, PodSocket},
    logs::PodNetworks,
};
use links::Links;
use netguard_core::{
    escape::beginning,
    evidence::{EvidenceRecord, Fact, MonitoredAddresses},
    sign::Sign,
    subject::Subject,
};
use netguard_daemon::{metrics::DropCounters, ticks};
use netguard_detect::outbound::PodScan;
use netguard_evidence::{UplinkUpdate, WatchedInterfaces, now};
use std::{io, net::IpAddr, path::PathBuf, sync::Arc, time::Duration};
use tokio::{
    io::{Interest, unix::AsyncFd},
    sync::{mpsc, watch},
    time::{Instant, sleep},
};

/// The number of this task among those that send updates to the uplink.
const NUMBER: usize = usize::MAX - 3;
const UNSEEN: &str = "capture.pods_unseen";
/// Pause after reading, which limits the processor time. The socket's buffer holds at least a few hundred packets.
const PAUSE: Duration = Duration::from_millis(10);
/// Interval at which scans are reported, and new interfaces are looked up.
const CHECK_EVERY: Duration = Duration::from_secs(1);
/// Interval at which all interfaces are looked up, and at which a failed start is repeated.
const LOOK_UP_EVERY: Duration = Duration::from_secs(30);

/// The task that watches the pods.
#[derive(Debug)]
pub(crate) struct PodWatch {
    pub(crate) traffic: Arc<PodTraffic>,
    pub(crate) sockets: PacketSockets,
    /// `/`, or another directory in tests.
    pub(crate) root: PathBuf,
    pub(crate) watched: watch::Receiver<WatchedInterfaces>,
    pub(crate) updates: mpsc::Sender<UplinkUpdate>,
    pub(crate) dropped: DropCounters,
}

impl PodWatch {
    pub(crate) async fn run(mut self, mut is_node: watch::Receiver<bool>) {
        if is_node.wait_for(|is_node| *is_node).await.is_err() {
            return;
        }
        let mut networks = PodNetworks::default();
        // A sensor without interfaces is paused, or reads only logs.
        while self.watched.wait_for(|watched| !watched.interfaces.is_empty()).await.is_ok() {
            if let Err(error) = self.capture(&mut networks).await {
                tracing::warn!(%error, "cannot capture the connection attempts of pods");
                self.send(UplinkUpdate { conditions: vec![UNSEEN], ..UplinkUpdate::default() }).await;
                sleep(LOOK_UP_EVERY).await;
            }
        }
    }

    /// Captures until the sensor is paused.
    async fn capture(&self, networks: &mut PodNetworks) -> io::Result<()> {
        let known = self.traffic.attempts().socket.clone();
        let socket = known.map_or_else(|| PodSocket::open(&self.sockets), Ok)?;
        self.traffic.attempts().socket = Some(socket.clone());
        let mut links = self.look_up_links(&socket, &Links::default())?;
        self.send(UplinkUpdate::default()).await;
        #[allow(deprecated, reason = "the successor is unsafe code, and the socket owns its descriptor")]
        let readable = AsyncFd::with_interest(socket.clone(), Interest::READABLE)?;
        let (mut checked_at, mut looked_up_at) = (Instant::now(), Instant::now());
        while !self.watched.borrow().interfaces.is_empty() {
            tokio::select! {
                ready = readable.readable() => {
                    let mut ready = ready?;
                    if self.traffic.attempts().receive(now()) {
                        ready.clear_ready();
                    }
                    sleep(PAUSE).await;
                }
                () = ticks::pause(CHECK_EVERY) => {}
            }
            if checked_at.elapsed() < CHECK_EVERY {
                continue;
            }
            checked_at = Instant::now();
            let has_new =
                self.traffic.attempts().scans.interfaces().any(|it| !links.of_pods.contains_key(&it));
            if has_new || looked_up_at.elapsed() >= LOOK_UP_EVERY {
                links = self.look_up_links(&socket, &links)?;
                looked_up_at = Instant::now();
            }
            self.look_up_owners(&links, networks);
            self.report().await;
        }
        socket.pause()
    }

    /// Reads the interfaces, and adapts the filter to them.
    fn look_up_links(&self, socket: &PodSocket, before: &Links) -> io::Result<Links> {
        // An interface that sends its first packet after this is not taken for a deleted one.
        let seen: Vec<u32> = self.traffic.attempts().scans.interfaces().collect();
        let links = Links::read()?;
        let mut attempts = self.traffic.attempts();
        for index in seen {
            if links.others.contains(&index) {
                attempts.scans.forget(index);
            } else if !links.of_pods.contains_key(&index) {
                attempts.scans.set_gone(index, now());
            }
        }
        attempts.others.clone_from(&links.others);
        drop(attempts);
        if links.others != before.others {
            socket.capture(&Vec::from_iter(links.others.iter().copied()))?;
        }
        Ok(links)
    }

    fn look_up_owners(&self, links: &Links, networks: &mut PodNetworks) {
        let owners = networks.by_interface(&self.root);
        let mut attempts = self.traffic.attempts();
        for (index, name) in &links.of_pods {
            if let Some(owner) = owners.get(name) {
                attempts.scans.set_owner(*index, owner.clone());
            }
        }
    }

    async fn report(&self) {
        let (scans, lost) = {
            let mut attempts = self.traffic.attempts();
            attempts.receive(now());
            (attempts.scans.take_scans(now()), std::mem::take(&mut attempts.dropped))
        };
        let node = node_address(&self.watched.borrow().monitored);
        let mut update = UplinkUpdate::default();
        update.records.extend(scans.into_iter().filter_map(|scan| Some(record_of(scan, node?))));
        if lost > 0 {
            self.dropped.count_many("capture", "pod_attempts", lost);
            update.losses.push(("capture.pod_attempts", lost));
        }
        if lost > 0 || !update.records.is_empty() {
            self.send(update).await;
        }
    }

    async fn send(&self, update: UplinkUpdate) {
        // The uplink ends only together with this task.
        let _ = self.updates.send(UplinkUpdate { at: now(), thread: NUMBER, ..update }).await;
    }
}

/// Returns an address about which the cluster accepts the evidence of this sensor.
fn node_address(monitored: &MonitoredAddresses) -> Option<IpAddr> {
    let is_attached = |address: &IpAddr| monitored.networks.iter().any(|network| network.contains(*address));
    monitored.addresses.iter().copied().find(is_attached)
}

/// Returns the evidence of a scan. Without a proven address, it is a sign of the node.
fn record_of(PodScan { owner, mut sign }: PodScan, node: IpAddr) -> EvidenceRecord {
    let source = owner.as_ref().map_or(node, |owner| owner.address);
    let mut record = EvidenceRecord::new(Subject::Source(source), sign.last_at, sign.last_at);
    record.add_destination(node);
    match owner {
        Some(owner) => {
            record.counters.add(Fact::PodScan, 1);
            beginning(&owner.name, EvidenceRecord::MAX_PEER).clone_into(&mut record.peer);
            sign.name = Sign::fit(&owner.uid, Sign::MAX_NAME);
        }
        None => {
            record.counters.add(Fact::Sign, 1);
            sign.text.push_str(", from a pod or container whose address is not proven");
        }
    }
    record.add_sign(sign);
    record
}
