//! The backend in use, as one type: an enum that forwards every call to the chosen backend.

use super::{
    Backend, BackendError, Counters, Firewalld, Iptables, Memory, Nftables, Persistent, Stopped, Survey, Ufw,
};
use netguard_core::{
    exposed::ExposedServices,
    plan::{Action, Element},
    time::Timestamp,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
};

/// Any of the backends.
#[derive(Debug)]
pub enum Firewall {
    Nftables(Box<Nftables>),
    /// nftables, whose elements return after a reboot.
    StoredNftables(Box<Persistent<Nftables>>),
    Iptables(Box<Iptables>),
    /// iptables, likewise.
    StoredIptables(Box<Persistent<Iptables>>),
    Firewalld(Box<Firewalld>),
    Ufw(Box<Ufw>),
    Memory(Box<Memory>),
    /// No firewall, with elements that reverse proxies get again after a restart.
    StoredMemory(Box<Persistent<Memory>>),
}

impl Firewall {
    /// Returns the backends with rules outside our nftables table (iptables and ufw), so that the caller can remove those rules.
    #[must_use]
    pub fn all_except_nftables(data_dir: &std::path::Path) -> Vec<Self> {
        let ufw = Ufw::new(super::Treatment::default(), data_dir);
        // The firewalld backend adds only the schedule file to its table, and the ufw backend deletes that
        // file too.
        vec![Self::Iptables(Box::default()), Self::Ufw(Box::new(ufw))]
    }
}

/// Calls the same method on the chosen backend.
macro_rules! delegate {
    ($self:expr, $backend:ident => $call:expr) => {
        match $self {
            Firewall::Nftables($backend) => $call,
            Firewall::StoredNftables($backend) => $call,
            Firewall::Iptables($backend) => $call,
            Firewall::StoredIptables($backend) => $call,
            Firewall::Firewalld($backend) => $call,
            Firewall::Ufw($backend) => $call,
            Firewall::Memory($backend) => $call,
            Firewall::StoredMemory($backend) => $call,
        }
    };
}

impl Backend for Firewall {
    fn name(&self) -> &'static str {
        delegate!(self, backend => backend.name())
    }

    async fn survey(&mut self, now: Timestamp) -> Result<Survey, BackendError> {
        delegate!(self, backend => backend.survey(now).await)
    }

    async fn apply(&mut self, actions: &[Action], now: Timestamp) -> Result<(), BackendError> {
        delegate!(self, backend => backend.apply(actions, now).await)
    }

    async fn read(
        &mut self,
        elements: &BTreeSet<Element>,
        now: Timestamp,
    ) -> Result<BTreeMap<Element, Timestamp>, BackendError> {
        delegate!(self, backend => backend.read(elements, now).await)
    }

    async fn find_ineffective(&mut self, elements: &[Element]) -> Vec<(Element, String)> {
        delegate!(self, backend => backend.find_ineffective(elements).await)
    }

    fn unsupported_reason(&self, element: &Element) -> Option<String> {
        delegate!(self, backend => backend.unsupported_reason(element))
    }

    async fn changed_by_others(&mut self) -> bool {
        delegate!(self, backend => backend.changed_by_others().await)
    }

    async fn wait_for_change(&mut self) {
        delegate!(self, backend => backend.wait_for_change().await);
    }

    async fn flush(&mut self) -> Result<(), BackendError> {
        delegate!(self, backend => backend.flush().await)
    }

    fn counters(&self) -> Counters {
        delegate!(self, backend => backend.counters())
    }

    async fn probes_stopped(&mut self) -> Result<Option<[u64; 2]>, BackendError> {
        delegate!(self, backend => backend.probes_stopped().await)
    }

    async fn keep_open(&mut self, endpoints: &BTreeSet<SocketAddr>) -> Result<(), BackendError> {
        delegate!(self, backend => backend.keep_open(endpoints).await)
    }

    fn set_services(&mut self, services: &ExposedServices) {
        delegate!(self, backend => backend.set_services(services));
    }

    async fn top_stopped(&mut self, limit: usize) -> Result<Vec<(Element, Stopped)>, BackendError> {
        delegate!(self, backend => backend.top_stopped(limit).await)
    }
}
