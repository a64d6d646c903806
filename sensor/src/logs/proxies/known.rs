//! What capture threads and the log engine both know about proxies: the listed ones, and those that behave like one.

use crate::logs::{Log, registry::HiddenClients};
use netguard_core::{
    net::{AddressSet, Prefix, Publisher, canonical, parse_address},
    time::Timestamp,
};
use netguard_detect::web::{Crowds, NamedClient};
use netguard_proto::v1::GroupSettings;
use std::{
    net::IpAddr,
    sync::{
        Arc, Mutex, MutexGuard, OnceLock, PoisonError, RwLock,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::Duration,
};
use tokio::sync::watch;

/// How long it is remembered that a listed proxy connected.
const CONNECTED_FOR: Duration = Duration::from_secs(86_400);

/// The proxies in front of this host's websites.
#[derive(Debug)]
pub struct KnownProxies {
    /// Those of this host's settings, and the fronts of the policy.
    listed: OnceLock<AddressSet>,
    fronts: RwLock<AddressSet>,
    has_fronts: AtomicBool,
    has_challenges: AtomicBool,
    /// The second in which a listed proxy last connected.
    listed_connected_at: AtomicU64,
    crowds: Mutex<Crowds>,
    /// Stands for unencrypted requests among the states of the logs.
    packets: OnceLock<Arc<Log>>,
    has_access_log: AtomicBool,
    /// Whether the operator accepts that blocks may not stop the clients of listed proxies.
    is_accepted: AtomicBool,
}

impl KnownProxies {
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self {
            listed: OnceLock::new(),
            fronts: RwLock::default(),
            has_fronts: AtomicBool::new(false),
            has_challenges: AtomicBool::new(false),
            listed_connected_at: AtomicU64::new(0),
            crowds: Mutex::new(Crowds::new(seed)),
            packets: OnceLock::new(),
            has_access_log: AtomicBool::new(false),
            is_accepted: AtomicBool::new(false),
        }
    }

    /// Sets the proxies that the operator listed. Only the first call has an effect.
    pub fn set_listed(&self, prefixes: &[Prefix]) {
        self.listed.get_or_init(|| prefixes.iter().copied().collect());
    }

    /// Follows what the policy says about proxies.
    pub(crate) async fn follow(&self, mut settings: watch::Receiver<GroupSettings>) {
        while settings.changed().await.is_ok() {
            let settings = settings.borrow_and_update();
            let fronts = AddressSet::from_bytes(&settings.fronts).unwrap_or_default();
            self.has_fronts.store(!fronts.is_empty(), Ordering::Relaxed);
            self.has_challenges.store(settings.has_challenges, Ordering::Relaxed);
            *self.fronts.write().unwrap_or_else(PoisonError::into_inner) = fronts;
            self.packets.get().into_iter().for_each(|log| log.forget_proxy(|proxy| self.is_listed(proxy)));
        }
    }

    /// Whether a responder may have refused a request with this status, before it reached the website.
    pub(crate) fn is_challenge(&self, status: u16) -> bool {
        status == 429 && self.has_challenges.load(Ordering::Relaxed)
    }

    #[must_use]
    pub fn is_listed(&self, address: IpAddr) -> bool {
        self.listed.get().is_some_and(|listed| listed.contains(address))
            || self.has_fronts.load(Ordering::Relaxed)
                && self.fronts.read().unwrap_or_else(PoisonError::into_inner).contains(address)
    }

    /// Returns the client that a listed proxy names. Each proxy appends the other end of its connection to the
    /// header, so the client is the last address in it that is no listed proxy.
    #[must_use]
    pub fn client_in(&self, header: &[u8]) -> Option<IpAddr> {
        let mut named = header.rsplit(|byte| *byte == b',').map_while(|named| {
            let named = std::str::from_utf8(named.trim_ascii()).ok()?;
            parse_address(named).ok().map(canonical)
        });
        named.find(|address| !self.is_listed(*address))
    }

    /// Records that a source is connected.
    pub fn on_connection(&self, source: IpAddr, at: Timestamp) {
        if self.is_listed(source) {
            self.listed_connected_at.fetch_max(at.as_secs(), Ordering::Relaxed);
        }
    }

    /// Whether a listed proxy connected within a day.
    #[must_use]
    pub fn has_listed_connected(&self, now: Timestamp) -> bool {
        now.since(Timestamp::from_secs(self.listed_connected_at.load(Ordering::Relaxed))) < CONNECTED_FOR
    }

    /// See [`Crowds::add_ordinary`].
    pub fn add_ordinary(&self, source: IpAddr, client: NamedClient, agent: &[u8], at: Timestamp) -> bool {
        self.crowds().add_ordinary(source, client, agent, at)
    }

    /// See [`Crowds::spares`].
    pub fn spares(&self, source: IpAddr, client: NamedClient, is_attack: bool, at: Timestamp) -> bool {
        self.crowds().spares(source, client, is_attack, at)
    }

    /// Whether a source is listed, belongs to a CDN, or has carried the requests of many clients.
    #[must_use]
    pub fn is_known(&self, source: IpAddr, at: Timestamp) -> bool {
        self.is_listed(source)
            || Publisher::of(source) == Some(Publisher::Cdn)
            || self.spares(source, NamedClient::Unknown, false, at)
    }

    /// Sets the log under which proxies are reported that only packets show.
    pub fn report_packets_as(&self, log: Arc<Log>) {
        self.packets.get_or_init(|| log);
    }

    /// Records that an access log is read. Proxies are reported with that log from now on.
    pub fn set_access_log(&self) {
        if !self.has_access_log.swap(true, Ordering::Relaxed)
            && let Some(log) = self.packets.get()
        {
            log.set_gone();
        }
    }

    /// Reports a proxy that packets show, unless an access log shows the requests too.
    pub fn report_in_packets(&self, proxy: IpAddr) {
        if let Some(log) = self.open_packets() {
            log.set_proxy(HiddenClients::Behind(proxy));
        }
    }

    /// Records that the operator accepts attackers behind listed proxies that no block may stop.
    pub fn accept_unprotected(&self) {
        self.is_accepted.store(true, Ordering::Relaxed);
    }

    /// Reports that a listed proxy has named an attacker, in a log or else in packets.
    pub fn report_attacker(&self, log: Option<&Log>) {
        if !self.is_accepted()
            && let Some(log) = log.or_else(|| self.open_packets())
        {
            log.set_proxy(HiddenClients::Named);
        }
    }

    /// Whether the operator accepts that proxies enforce no blocks.
    pub(crate) fn is_accepted(&self) -> bool {
        self.is_accepted.load(Ordering::Relaxed)
    }

    fn open_packets(&self) -> Option<&Log> {
        let log = self.packets.get().filter(|_| !self.has_access_log.load(Ordering::Relaxed))?;
        log.set_open();
        Some(log)
    }

    fn crowds(&self) -> MutexGuard<'_, Crowds> {
        self.crowds.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_listed_in_any_of_the_ranges() {
        let proxies = KnownProxies::new(7);
        let listed = ["198.51.100.8/29", "2001:db8::/32", "198.51.100.0/24", "192.0.2.10"];
        proxies.set_listed(&listed.map(|prefix| prefix.parse::<Prefix>().unwrap()));
        let addresses = ["198.51.100.255", "::ffff:192.0.2.10", "2001:db8::7", "192.0.2.11", "198.51.101.0"];
        let found = addresses.map(|address| proxies.is_listed(address.parse().unwrap()));
        assert_eq!(found, [true, true, true, false, false]);
    }
}
