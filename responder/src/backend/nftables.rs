//! The nftables backend: our own table `inet netguard`. The `nft` program writes its rules; elements are
//! written, and everything is read back, over netlink.
//!
//! Invariants:
//! * All elements of one [`Backend::apply`] go into one kernel transaction. It is applied
//!   completely or not at all, and changes no other table.
//! * The table's contents survive a restart of this process. On start they are read, and only differences are
//!   written.
//! * Everything that is reported as held was read from the kernel, not remembered.

mod access;
mod batch;
mod capabilities;
mod capacity;
mod check;
mod counters;
mod listing;
mod management;
mod netlink;
mod read;
mod repair;
mod ruleset;
mod script;
mod sentinels;
mod sets;
mod shards;
mod write;

pub use check::{Finding, check};

use super::{
    Backend, BackendError, Counters, Stopped, Survey, Treatment, check_targets, flood_limit_reason, kernel,
    nfnetlink::message, process::Program, reaches_this_host, shielded::ineffective_shield_reason,
    unshieldable_reason,
};
use batch::Kernel;
use capacity::SetCapacity;
use listing::Listing;
use netguard_core::{
    decision::{Target, Verb},
    exposed::ExposedServices,
    plan::{Action, Element},
    subject::Service,
    time::Timestamp,
};
use netlink::Netlink;
use ruleset::{OFF_TABLE, RulesetConfig, TABLE, UNTRACK_OUTPUT};
use sets::Set;
use std::{
    collections::{BTreeMap, BTreeSet},
    ffi::OsString,
    io,
    net::SocketAddr,
};

/// Error code in asm-generic/errno.h of a kernel without nfnetlink.
const EPROTONOSUPPORT: i32 = 93;

/// The nftables backend for the network namespace of the thread that opens it.
#[derive(Debug)]
pub struct Nftables {
    nft: Nft,
    netlink: Option<Netlink>,
    config: RulesetConfig,
    /// The Services that the rules are to have after their next change.
    services: ExposedServices,
    /// Services that are shielded now. They decide whether `synproxy` rules are needed.
    shielded: BTreeSet<Service>,
    /// Whether the kernel supports `synproxy`. Checked when it is first needed.
    synproxy: Option<Result<(), String>>,
    /// Whether the kernel supports `jhash` in rules, which sharded sets need. Checked when it is first
    /// needed.
    supports_sharding: Option<bool>,
    /// Estimated number of elements in each set. Elements that expired since the last read are still counted.
    counts: BTreeMap<Set, usize>,
    /// Sharded sets that may still have elements outside their shards. The next transaction moves these.
    outside_shards: BTreeSet<Set>,
    /// The ruleset's generation number after our last transaction; `None` before the first survey, and if another
    /// program may have changed our table since.
    generation: Option<u32>,
    counters: Counters,
    last_counted: Option<counters::Counted>,
    sentinels: Option<sentinels::Sentinels>,
    kernel: Kernel,
    /// Write elements with `nft` instead of netlink.
    writes_through_nft: bool,
    capacity: SetCapacity,
    /// Remote endpoints of connections that are kept open; `None` until the caller has set them.
    management_peers: Option<BTreeSet<SocketAddr>>,
}

/// The `nft` program.
#[derive(Debug)]
struct Nft(Program);

impl Nft {
    /// Applies `script` as one transaction.
    async fn transact(&self, script: &str) -> Result<(), BackendError> {
        self.0.run(&["-f", "-"], script).await.map(|_| ())
    }

    /// Checks whether the kernel would accept `script`, without applying it.
    async fn check(&self, script: &str) -> Result<(), BackendError> {
        self.0.run(&["-c", "-f", "-"], script).await.map(|_| ())
    }

    /// Returns the output of `nft --version`.
    async fn version(&self) -> Result<Vec<u8>, BackendError> {
        self.0.run(&["--version"], "").await
    }
}

impl Default for Nftables {
    fn default() -> Self {
        Self::new(Treatment::default())
    }
}

impl Nftables {
    #[must_use]
    pub fn new(treatment: Treatment) -> Self {
        Self {
            nft: Nft(Program::new("nft", "nftables")),
            netlink: None,
            config: RulesetConfig {
                treatment,
                remembered_sources: kernel::remembered_sources(),
                ..RulesetConfig::default()
            },
            services: ExposedServices::default(),
            shielded: BTreeSet::new(),
            synproxy: None,
            supports_sharding: None,
            counts: BTreeMap::new(),
            outside_shards: BTreeSet::new(),
            generation: None,
            counters: Counters::default(),
            last_counted: None,
            sentinels: None,
            kernel: Kernel::running(),
            writes_through_nft: false,
            capacity: SetCapacity::default(),
            management_peers: None,
        }
    }

    /// Uses another `nft` program than the one in `PATH`.
    #[must_use]
    pub fn with_program(program: OsString) -> Self {
        let mut made = Self::default();
        made.nft = Nft(made.nft.0.with_path(program));
        made
    }

    /// Behaves as on a kernel before 6.12, which cannot change the timeout of an existing element.
    #[must_use]
    pub fn with_element_replacement(mut self) -> Self {
        self.kernel = Kernel::Replaces;
        self
    }

    /// Writes elements with `nft`, as on hosts where netlink does not accept them.
    #[must_use]
    pub fn with_nft_writes(mut self) -> Self {
        self.writes_through_nft = true;
        self
    }

    /// Limits each set to `size` elements.
    #[must_use]
    pub fn with_set_size(mut self, size: u32) -> Self {
        self.config.set_size = Some(size);
        self
    }

    /// Limits how many sources of datagrams are remembered during a flood, instead of deriving the limit from
    /// the host's memory.
    #[must_use]
    pub fn with_remembered_sources(mut self, sources: u32) -> Self {
        self.config.remembered_sources = sources;
        self
    }

    /// Removes our table and creates the table that marks enforcement as switched off, until
    /// [`Self::switch_on`].
    pub async fn switch_off(&mut self) -> Result<(), BackendError> {
        let off = format!("add table inet {OFF_TABLE}\nadd table inet {TABLE}\ndelete table inet {TABLE}\n");
        self.nft.transact(&(off + access::REMOVAL + super::OWNERS_REMOVAL)).await
    }

    /// Removes the mark, so that a responder enforces again.
    pub async fn switch_on(&mut self) -> Result<(), BackendError> {
        self.nft.transact(&format!("add table inet {OFF_TABLE}\ndelete table inet {OFF_TABLE}\n")).await
    }

    fn netlink(&mut self) -> Result<&mut Netlink, BackendError> {
        match &mut self.netlink {
            Some(netlink) => Ok(netlink),
            empty => Ok(empty.insert(Netlink::open().map_err(netlink_error)?)),
        }
    }

    /// Reads our table without its elements. Returns `None` if there is no such table.
    fn list(&mut self) -> Result<Option<Listing>, BackendError> {
        Listing::read(self.netlink()?).map_err(netlink_error)
    }

    /// Whether our table exists in the kernel.
    pub(crate) fn table_exists(&mut self) -> Result<bool, BackendError> {
        self.netlink()?.has_table(TABLE).map_err(netlink_error)
    }

    /// Whether the table that marks enforcement as switched off exists.
    pub(crate) fn is_switched_off(&mut self) -> Result<bool, BackendError> {
        self.netlink()?.has_table(OFF_TABLE).map_err(netlink_error)
    }

    fn store_generation(&mut self) -> Result<u32, BackendError> {
        let generation = self.netlink()?.generation().map_err(netlink_error)?;
        self.generation = Some(generation);
        Ok(generation)
    }
}

/// Converts an error of a netlink request.
fn netlink_error(error: io::Error) -> BackendError {
    match error.kind() {
        io::ErrorKind::PermissionDenied => BackendError::NotPermitted,
        io::ErrorKind::Unsupported => BackendError::NoKernelSupport,
        _ if error.raw_os_error() == Some(EPROTONOSUPPORT) => BackendError::NoKernelSupport,
        _ => BackendError::Netlink(error),
    }
}

type Elements = BTreeMap<Element, Timestamp>;

/// Returns the on-demand sets that these elements belong to.
fn on_demand_sets<'a>(elements: impl Iterator<Item = &'a Element>) -> BTreeSet<Set> {
    elements.filter_map(Set::for_element).filter(|set| set.is_on_demand()).collect()
}

/// Returns the flood set that an element belongs to, if it belongs to one.
fn flood_set(element: &Element) -> Option<Set> {
    Set::for_element(element).filter(Set::is_for_floods)
}

impl Backend for Nftables {
    fn name(&self) -> &'static str {
        "nftables"
    }

    async fn survey(&mut self, now: Timestamp) -> Result<Survey, BackendError> {
        let survey = self.repair_and_read(now).await;
        if survey.is_err() {
            // The table may be altered, so the next check reports a change.
            self.generation = None;
        }
        survey
    }

    async fn apply(&mut self, actions: &[Action], now: Timestamp) -> Result<(), BackendError> {
        check_targets(actions)?;
        let began = std::time::Instant::now();
        self.prepare(actions).await?;
        self.write(actions, now.saturating_add(began.elapsed())).await
    }

    async fn read(
        &mut self,
        elements: &BTreeSet<Element>,
        now: Timestamp,
    ) -> Result<BTreeMap<Element, Timestamp>, BackendError> {
        self.read_elements(elements, now)
    }

    async fn find_ineffective(&mut self, elements: &[Element]) -> Vec<(Element, String)> {
        let mut without = Vec::new();
        for element in elements.iter().filter(|element| element.verb == Verb::Shield) {
            if let Target::Service(service) = element.target
                && let Some(why) = ineffective_shield_reason(service)
            {
                without.push((*element, why));
            } else if flood_set(element).is_some_and(|set| !self.config.flood_sets.contains(&set))
                && reaches_this_host(element)
            {
                without.push((*element, flood_limit_reason()));
            }
        }
        without
    }

    fn unsupported_reason(&self, element: &Element) -> Option<String> {
        if self.capacity.is_excluded(element) {
            let size = self.config.set_size();
            return Some(format!("its set in the kernel is full: it holds at most {size} elements"));
        }
        unshieldable_reason(element)
    }

    /// Polls the generation number instead of subscribing to the kernel's notifications: while any program is
    /// subscribed, the kernel builds a message of one page for every element of every transaction on the host
    /// (`docs/adr/0005-kernel-rules.md`). One check takes 10 µs, however large the ruleset is.
    async fn changed_by_others(&mut self) -> bool {
        let known = self.generation;
        match self.netlink().and_then(|netlink| netlink.generation().map_err(netlink_error)) {
            Ok(now) if known == Some(now) => false,
            Ok(now) if known.is_some() && self.seems_intact().unwrap_or(false) => {
                self.generation = Some(now);
                false
            }
            Ok(_) => true,
            Err(error) => {
                tracing::warn!(%error, "the generation number of the nftables ruleset could not be read");
                true
            }
        }
    }

    async fn flush(&mut self) -> Result<(), BackendError> {
        self.nft
            .transact(&format!(
                "add table inet {TABLE}\ndelete table inet {TABLE}\n{}{}",
                access::REMOVAL,
                super::OWNERS_REMOVAL
            ))
            .await
    }

    fn counters(&self) -> Counters {
        self.counters
    }

    async fn probes_stopped(&mut self) -> Result<Option<[u64; 2]>, BackendError> {
        self.read_counters(ruleset::PROBE_COUNTERS).map(Some)
    }

    async fn keep_open(&mut self, endpoints: &BTreeSet<SocketAddr>) -> Result<(), BackendError> {
        self.management_peers = Some(endpoints.clone());
        self.repair_management_peers().await.map(|_| ())
    }

    fn set_services(&mut self, services: &ExposedServices) {
        self.services = services.clone();
        // The table of an earlier process has rules for them already.
        if self.generation.is_none() {
            self.config.services = services.clone();
        }
    }

    async fn top_stopped(&mut self, limit: usize) -> Result<Vec<(Element, Stopped)>, BackendError> {
        self.read_top_stopped(limit)
    }
}
