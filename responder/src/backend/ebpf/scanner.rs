//! Follows the interfaces of this host. They are read in the background, since the kernel may keep a reader waiting.

use crate::{decoys::DecoyEndpoint, preflight::data_paths::DataPaths};
use std::{
    collections::BTreeSet,
    io,
    net::SocketAddr,
    time::{Duration, Instant},
};
use tokio::task::{JoinHandle, spawn_blocking};

/// A scan is followed by a pause of this many times its duration, within the two limits.
const PAUSE_FACTOR: u32 = 200;
const MIN_PAUSE: Duration = Duration::from_secs(1);
const MAX_PAUSE: Duration = Duration::from_secs(5);
/// The longest pause applies once the interfaces have not changed for this time.
const SETTLING: Duration = Duration::from_secs(30);

/// What the program has to know about the interfaces.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Scan {
    pub(super) paths: DataPaths,
    /// The endpoints that are open to blocked sources, at each address of this host.
    pub(super) decoys: BTreeSet<SocketAddr>,
}

#[derive(Debug)]
pub(super) struct Scanner {
    pub(super) latest: Scan,
    decoys: BTreeSet<DecoyEndpoint>,
    running: Option<JoinHandle<(io::Result<Scan>, Duration)>>,
    due: Instant,
    changed_at: Instant,
}

impl Scanner {
    /// Returns after the first scan.
    pub(super) async fn start(decoys: BTreeSet<DecoyEndpoint>) -> Self {
        let mut scanner = Self {
            latest: Scan::default(),
            decoys,
            running: None,
            due: Instant::now(),
            changed_at: Instant::now(),
        };
        scanner.begin();
        scanner.finish().await;
        scanner
    }

    /// Begins a scan that is due. Returns whether one has ended with a new result, and waits for none.
    pub(super) async fn has_changed(&mut self) -> bool {
        if self.running.is_none() && self.due <= Instant::now() {
            self.begin();
        }
        self.running.as_ref().is_some_and(JoinHandle::is_finished) && self.finish().await
    }

    fn begin(&mut self) {
        let decoys = self.decoys.clone();
        self.running = Some(spawn_blocking(move || {
            let began = Instant::now();
            let scan = DataPaths::read().map(|paths| Scan { paths, decoys: at_own_addresses(&decoys) });
            (scan, began.elapsed())
        }));
    }

    async fn finish(&mut self) -> bool {
        let Some(running) = self.running.take() else { return false };
        let Ok((scan, took)) = running.await else { return false };
        if scan.as_ref().is_ok_and(|scan| *scan != self.latest) {
            self.changed_at = Instant::now();
        }
        let shortest = if self.changed_at.elapsed() < SETTLING { MIN_PAUSE } else { MAX_PAUSE };
        self.due = Instant::now() + (took * PAUSE_FACTOR).clamp(shortest, MAX_PAUSE);
        match scan {
            Ok(scan) => std::mem::replace(&mut self.latest, scan) != self.latest,
            Err(error) => {
                tracing::warn!(%error, "the network interfaces could not be read");
                false
            }
        }
    }
}

/// The program runs before routing, so only the address distinguishes a decoy from the same port of a host behind this one.
fn at_own_addresses(decoys: &BTreeSet<DecoyEndpoint>) -> BTreeSet<SocketAddr> {
    let mut endpoints = BTreeSet::new();
    if decoys.is_empty() {
        return endpoints;
    }
    for address in pnet_datalink::interfaces().iter().flat_map(|interface| &interface.ips).map(|net| net.ip())
    {
        // Each link to a container has a link-local address, which no blocked source reaches.
        let is_link_local =
            matches!(address, std::net::IpAddr::V6(address) if address.is_unicast_link_local());
        if !is_link_local && !address.is_loopback() {
            let here = decoys.iter().filter(|decoy| decoy.address.is_none_or(|own| own == address));
            endpoints.extend(here.map(|decoy| SocketAddr::new(address, decoy.port)));
        }
    }
    endpoints
}
