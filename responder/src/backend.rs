//! The firewall backends. A backend applies a list of actions in one transaction and reports what the
//! firewall holds afterwards.

mod access;
mod ebpf;
mod firewall;
pub mod firewalld;
pub mod iptables;
mod ipvs;
pub(crate) mod kernel;
mod layer;
mod limits;
pub mod memory;
pub(crate) mod nfnetlink;
pub mod nftables;
mod persistent;
mod process;
pub(crate) mod schedule;
mod shielded;
mod treatment;
pub mod ufw;

pub use access::AccessFirewall;
pub use ebpf::{Coverage, Ebpf, PathCheck};
pub use firewall::Firewall;
pub use firewalld::Firewalld;
pub use iptables::Iptables;
pub(crate) use layer::Layer;
pub use memory::Memory;
pub use nftables::Nftables;
pub use persistent::Persistent;
pub use treatment::{Log, Refusal, Treatment};
pub use ufw::Ufw;

use netguard_core::{
    decision::Target,
    exposed::ExposedServices,
    net::Protocol,
    plan::{Action, Actual, Element},
    time::Timestamp,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    future::Future,
    io,
    net::{IpAddr, SocketAddr},
    path::PathBuf,
    time::Duration,
};

/// Returns why no backend can shield the service of `element`, or `None` if one can.
fn unshieldable_reason(element: &Element) -> Option<String> {
    let service = element.target.service()?;
    match service.protocol {
        Protocol::TCP if service.port == 0 && matches!(element.target, Target::Service(_)) => Some(format!(
            "the flood goes to all ports of {} and cannot be distinguished from legitimate connections",
            service.address
        )),
        Protocol::TCP | Protocol::UDP | Protocol::ICMP | Protocol::ICMPV6 => None,
        protocol => Some(format!(
            "only TCP and UDP services, and hosts under an ICMP flood, can get a flood filter; {protocol} to {service} cannot be limited"
        )),
    }
}

/// Maximum number of flood sets with rules on one host. Each costs every incoming packet one or two
/// comparisons.
const MAX_FLOODS: usize = 64;

/// Whether this host receives or forwards packets to the shielded address. The cluster sends a shield to all
/// hosts, but only these need rules for it.
fn reaches_this_host(element: &Element) -> bool {
    let address = element.target.service().map(|service| service.address);
    address.is_some_and(|address| kernel::is_forwarding(address) || kernel::is_local(address))
}

/// Adds the flood sets of `elements` that need rules on this host, up to [`MAX_FLOODS`].
fn add_flood_sets<'a, S: Ord>(
    floods: &mut BTreeSet<S>,
    elements: impl Iterator<Item = &'a Element>,
    set_of: impl Fn(&Element) -> Option<S>,
) {
    for element in elements {
        if let Some(set) = set_of(element)
            && floods.len() < MAX_FLOODS
            && !floods.contains(&set)
            && reaches_this_host(element)
        {
            floods.insert(set);
        }
    }
}

/// Explains why a flood gets no rules on this host although its packets pass here.
fn flood_limit_reason() -> String {
    format!(
        "this host already has rules for {MAX_FLOODS} kinds of floods, its maximum; it adds this one when another ends"
    )
}

/// A firewall that enforces decisions. All backends pass the same conformance suite (`src/conformance.rs`).
///
/// `now` is the caller's clock: the caller gives absolute expiry times, and the kernel counts relative
/// timeouts.
pub trait Backend: Send {
    fn name(&self) -> &'static str;

    /// Creates or repairs our chains and sets, keeps the elements in them, and returns all elements.
    fn survey(&mut self, now: Timestamp) -> impl Future<Output = Result<Survey, BackendError>> + Send;

    /// Applies all actions, or none of them.
    fn apply(
        &mut self,
        actions: &[Action],
        now: Timestamp,
    ) -> impl Future<Output = Result<(), BackendError>> + Send;

    /// Returns which of these elements the firewall holds, and until when.
    fn read(
        &mut self,
        elements: &BTreeSet<Element>,
        now: Timestamp,
    ) -> impl Future<Output = Result<BTreeMap<Element, Timestamp>, BackendError>> + Send;

    /// Returns those of these elements that the firewall holds but that have no effect on this host, each
    /// with the reason.
    fn find_ineffective(
        &mut self,
        elements: &[Element],
    ) -> impl Future<Output = Vec<(Element, String)>> + Send;

    /// Returns why this element cannot be enforced on this host, or `None` if it can. Checked before
    /// planning; the reason is shown to the operator.
    fn unsupported_reason(&self, element: &Element) -> Option<String> {
        let _ = element;
        None
    }

    /// Whether another program changed the firewall since the last [`Self::survey`] or [`Self::apply`].
    /// Called every second, so it has to be cheap.
    fn changed_by_others(&mut self) -> impl Future<Output = bool> + Send;

    /// Returns as soon as the firewall notifies us of a change by another program. Never returns on firewalls
    /// without notifications. Cancel-safe: no change is lost if the future is dropped.
    fn wait_for_change(&mut self) -> impl Future<Output = ()> + Send {
        std::future::pending()
    }

    /// Removes all our chains, rules and sets.
    fn flush(&mut self) -> impl Future<Output = Result<(), BackendError>> + Send;

    /// Returns the number of packets stopped so far, by verb.
    fn counters(&self) -> Counters {
        Counters::default()
    }

    /// Returns how many probes (see `probe.rs`) our rules stopped since they were created, for IPv4 and IPv6.
    /// Returns `None` if the backend has no rules in a kernel.
    fn probes_stopped(&mut self) -> impl Future<Output = Result<Option<[u64; 2]>, BackendError>> + Send {
        std::future::ready(Ok(None))
    }

    /// Lets the packets of open connections with these remote endpoints pass, whatever is blocked. New
    /// connections from these addresses are not exempt. Replaces the previous list, which survives a restart
    /// of this process.
    fn keep_open(
        &mut self,
        endpoints: &BTreeSet<SocketAddr>,
    ) -> impl Future<Output = Result<(), BackendError>> + Send {
        let _ = endpoints;
        std::future::ready(Ok(()))
    }

    /// Lets scoped blocks close all endpoints of these Services, from the next [`Self::survey`] or [`Self::apply`] on.
    fn set_services(&mut self, services: &ExposedServices) {
        let _ = services;
    }

    /// Returns how much traffic each element stopped since it was added: at most `limit` elements, the one
    /// with most packets first. Empty if the firewall does not count by element.
    fn top_stopped(
        &mut self,
        limit: usize,
    ) -> impl Future<Output = Result<Vec<(Element, Stopped)>, BackendError>> + Send {
        let _ = limit;
        std::future::ready(Ok(Vec::new()))
    }

    /// Returns what is known about packets that do not pass the firewall.
    fn coverage(&self) -> Coverage {
        Coverage::default()
    }

    /// Tests the data paths that do not pass the firewall with a source that is blocked now.
    fn check_paths(&mut self, source: IpAddr) -> PathCheck {
        let _ = source;
        PathCheck::Stopped
    }
}

/// Maximum number of connections that are kept open: SSH sessions, connections to coordinators and configured
/// ones.
pub(crate) const MAX_MANAGEMENT_CONNECTIONS: usize = 4_096;

/// Traffic that one element stopped.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Stopped {
    pub packets: u64,
    /// Counted from the network header on.
    pub bytes: u64,
}

/// What [`Backend::survey`] found.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Survey {
    pub actual: Actual,
    /// What was missing or altered and has been repaired, one sentence each. Empty if all was in place.
    pub repaired: Vec<String>,
    /// Whether surveys are costly, and [`Backend::changed_by_others`] notices the loss of a set without them.
    pub is_watched: bool,
}

/// Packets counted since our rules were created.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Counters {
    pub blocked: u64,
    pub throttled: u64,
    /// Connection attempts to shielded services of this host, which SYN cookies protect, and packets to
    /// shielded services that were dropped.
    pub shielded: u64,
    /// Packets answered by `synproxy` for shielded services behind this host.
    pub proxied: u64,
}

/// Why a firewall operation failed. The message says what to check.
#[derive(Debug, thiserror::Error)]
pub enum BackendError {
    #[error("the program `{program}` is not installed: install it with `apt-get install {package}`")]
    ProgramMissing { program: &'static str, package: &'static str },
    #[error(
        "no permission to change the firewall: run as root, or give the service CAP_NET_ADMIN \
         (systemd: AmbientCapabilities=CAP_NET_ADMIN; containers: --cap-add NET_ADMIN)"
    )]
    NotPermitted,
    #[error(
        "this kernel has no nftables: load it with `modprobe nf_tables` or use a kernel with CONFIG_NF_TABLES"
    )]
    NoKernelSupport,
    #[error(
        "this kernel has no sets for iptables: load them with \
         `modprobe -a ip_set ip_set_hash_ip ip_set_hash_net ip_set_hash_ipport xt_set` \
         or use a kernel with CONFIG_IP_SET"
    )]
    NoIpset,
    #[error(
        "{without} elements do not fit: a set holds at most {max}; block fewer addresses, or block prefixes"
    )]
    SetFull { without: usize, max: u32 },
    #[error(
        "enforcement is switched off on this host since `netguard panic` or `flush` was run; \
         `netguard resume` switches it on again"
    )]
    SwitchedOff,
    #[error(
        "another program holds the lock of iptables, so rules cannot be changed; `fuser -v \
         /run/xtables.lock` names it"
    )]
    Locked,
    #[error(
        "the sets {sets} were emptied but not removed: rules or sets that are not NetGuard's use them (`iptables-save | grep netguard-` and \
         `ipset list` show which)"
    )]
    InUse { sets: String },
    #[error("{program} refused: {why}")]
    Refused { program: &'static str, why: String },
    #[error("{program} did not finish within {} s and was killed", .limit.as_secs())]
    TimedOut { program: &'static str, limit: Duration },
    #[error("{program} could not be run: {source}")]
    Process { program: &'static str, source: io::Error },
    #[error("{service} is not running: start it with `{start}`, or choose another `backend`")]
    NotRunning { service: &'static str, start: &'static str },
    #[error("{}: {why}", .path.display())]
    UnexpectedContent { path: PathBuf, why: String },
    #[error(
        "the system's message bus does not answer ({0}): see `systemctl status dbus`; in a container, share \
         /run/dbus/system_bus_socket or name the bus in DBUS_SYSTEM_BUS_ADDRESS"
    )]
    NoMessageBus(String),
    #[error("{}: {source}", .path.display())]
    File { path: PathBuf, source: io::Error },
    #[error("the kernel's answer about the firewall could not be read: {0}")]
    Netlink(io::Error),
    #[error("the eBPF program could not be removed: {0}")]
    Ebpf(io::Error),
    #[error("the firewall is not in the expected state: {0}")]
    Unreadable(String),
    #[error("`{0}` cannot be enforced: a shield needs a service, a block or a throttle needs a source")]
    InvalidElement(Element),
}

/// Removes the table of nftables that logs the users of watched calls.
pub(crate) const OWNERS_REMOVAL: &str = "add table inet netguard_owners\ndelete table inet netguard_owners\n";

/// Returns the program of this name from `PATH`.
pub(crate) fn program(name: &'static str) -> process::Program {
    process::Program::new(name, name)
}

/// Checks that the verb of each element fits its target. Every backend calls this before it applies actions.
///
/// Errors: [`BackendError::InvalidElement`] for the first element that does not fit.
pub(crate) fn check_targets(actions: &[Action]) -> Result<(), BackendError> {
    let invalid = actions.iter().find_map(|action| match action {
        Action::Add { element, .. } | Action::Extend { element, .. } | Action::Remove { element } => {
            (!element.is_coherent()).then_some(*element)
        }
        Action::SetThrottle { .. } => None,
    });
    invalid.map_or(Ok(()), |element| Err(BackendError::InvalidElement(element)))
}
