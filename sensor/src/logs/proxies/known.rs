//! What capture threads and the log engine both know about the listed proxies.

use crate::logs::{Log, registry::HiddenClients};
use netguard_core::{
    net::{AddressSet, Prefix, Publisher, canonical, is_public, parse_address},
    time::Timestamp,
};
use netguard_proto::v1::GroupSettings;
use std::{
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
    sync::{
        Arc, OnceLock, PoisonError, RwLock,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::Duration,
};
use tokio::sync::watch;

/// How long it is remembered that a listed proxy connected.
const CONNECTED_FOR: Duration = Duration::from_secs(86_400);

/// The proxies in front of this host's websites.
#[derive(Debug, Default)]
pub struct KnownProxies {
    /// Those of this host's settings, and the fronts of the policy.
    listed: OnceLock<AddressSet>,
    fronts: RwLock<AddressSet>,
    has_fronts: AtomicBool,
    has_challenges: AtomicBool,
    /// The second in which a listed proxy last connected.
    listed_connected_at: AtomicU64,
    /// The networks in which the policy blocks inside sources, so that none of them is reported as a proxy.
    block_inside: RwLock<AddressSet>,
    /// Stands for unencrypted requests among the states of the logs.
    packets: OnceLock<Arc<Log>>,
    has_access_log: AtomicBool,
    /// Whether the operator accepts that blocks may not stop the clients of listed proxies.
    is_accepted: AtomicBool,
}

impl KnownProxies {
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
            *self.block_inside.write().unwrap_or_else(PoisonError::into_inner) =
                AddressSet::from_bytes(&settings.block_inside).unwrap_or_default();
            self.packets.get().into_iter().for_each(|log| log.forget_proxy(|proxy| self.is_declared(proxy)));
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
            // The connections of a tunnel on this host are not captured.
            || self.is_listed(Ipv4Addr::LOCALHOST.into())
            || self.is_listed(Ipv6Addr::LOCALHOST.into())
    }

    /// Whether a source is listed, or belongs to a CDN.
    #[must_use]
    pub fn is_known(&self, source: IpAddr) -> bool {
        self.is_listed(source) || Publisher::of(source) == Some(Publisher::Cdn)
    }

    /// Whether the operator has said what an address is: a proxy, or an inside source that may be blocked.
    pub(crate) fn is_declared(&self, address: IpAddr) -> bool {
        self.is_listed(address) || self.blocks_inside(address)
    }

    pub(crate) fn blocks_inside(&self, address: IpAddr) -> bool {
        !is_public(address)
            && self.block_inside.read().unwrap_or_else(PoisonError::into_inner).contains(address)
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
        if !self.is_declared(proxy)
            && let Some(log) = self.open_packets()
        {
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
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_listed_in_any_of_the_ranges() {
        let proxies = KnownProxies::default();
        let listed = ["198.51.100.8/29", "2001:db8::/32", "198.51.100.0/24", "192.0.2.10"];
        proxies.set_listed(&listed.map(|prefix| prefix.parse::<Prefix>().unwrap()));
        let addresses = ["198.51.100.255", "::ffff:192.0.2.10", "2001:db8::7", "192.0.2.11", "198.51.101.0"];
        let found = addresses.map(|address| proxies.is_listed(address.parse().unwrap()));
        assert_eq!(found, [true, true, true, false, false]);
    }
}
