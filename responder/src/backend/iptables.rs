//! The iptables backend: our own chains in the tables of the iptables variant that this host uses, and ipset
//! sets with the decisions.
//!
//! `iptables-restore` writes the rules, which change rarely. Elements are written over netlink, without
//! starting a program.
//!
//! Invariants:
//! * Chains of other programs are never emptied, and their rules are not changed. Our jumps are the first
//!   rules in these chains.
//! * The sets' contents survive a restart of this process. On start they are read, and only differences are
//!   written.
//! * Additions take effect before removals: an element that is wanted before and after a change is never
//!   missing.
//!
//! Limits of ipset: it does not report the timeout of a single element, only that of all elements in a
//! listing, which every survey reads. Its timeouts end at 24 days, so longer elements are renewed by then.

mod access;
mod boot;
mod change_detection;
mod expiry_counts;
mod ipset;
mod management;
mod prerequisites;
mod probe_counters;
mod rule_updates;
mod rules;
mod saved_files;
mod saved_table;
mod set_contents;
mod set_writes;
mod sets;
mod tables;

pub use boot::restore_sets;
pub(crate) use boot::{file_needing_our_sets, restores_sets_at_boot};
pub(crate) use saved_files::{find as find_saved, remove_references as clean_saved};
pub use tables::Variant;

use super::{
    Backend, BackendError, Counters, Stopped, Survey, Treatment, add_flood_sets, check_targets,
    flood_limit_reason,
    nfnetlink::NetfilterSocket,
    reaches_this_host,
    shielded::{ineffective_shield_reason, shielded_services},
    unshieldable_reason,
};
use netguard_core::{
    decision::{Target, Verb},
    exposed::ExposedServices,
    plan::{Action, Actual, Element},
    policy::Policy,
    signature::Packets,
    subject::Service,
    time::Timestamp,
};
use rules::RulesetConfig;
use set_contents::{MAX_ELEMENTS, SetContents};
use set_writes::WriteError;
use sets::{Family, Set};
use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    net::SocketAddr,
    time::{Duration, Instant},
};
use tables::{Tables, has_ipv6};

/// Elements that did not fit into a full set are tried again after this time.
const RETRY_FULL_AFTER: Duration = Duration::from_secs(60);
/// Rules are checked after they were written, since another program may change them at the same time. This is
/// the maximum number of attempts.
const BUILD_ATTEMPTS: usize = 3;

/// The iptables backend for the network namespace of the thread that opens it.
#[derive(Debug)]
pub struct Iptables {
    /// The variant to use; `None`: the one that the host uses.
    wanted: Option<Variant>,
    max_elements: u32,
    tables: Option<Tables>,
    contents: Option<SetContents>,
    /// Reads the generation number of nf_tables.
    netlink: Option<NetfilterSocket>,
    config: RulesetConfig,
    /// The Services that the rules are to have after their next change.
    services: ExposedServices,
    /// Services that are shielded now. They decide whether `SYNPROXY` rules are needed.
    shielded: BTreeSet<Service>,
    /// Why the kernel refused `SYNPROXY` rules, if it did.
    synproxy_error: Option<String>,
    /// Why the kernel refused the rules before DNAT, if it did.
    early_error: Option<String>,
    /// The generation number of nf_tables after our last change, if the rules are in nf_tables.
    generation: Option<u32>,
    counters: Counters,
    /// Elements that did not fit, and when the first of them was refused.
    rejected: Option<(Instant, BTreeSet<Element>)>,
    /// When elements were last counted, and how long that took.
    last_count: Option<(Instant, Duration)>,
    /// Remote endpoints of connections that are kept open; `None` until the caller has set them.
    management_peers: Option<BTreeSet<SocketAddr>>,
}

impl Default for Iptables {
    fn default() -> Self {
        Self::new(Treatment::default())
    }
}

impl Iptables {
    /// Uses the variant that the host uses.
    #[must_use]
    pub fn new(treatment: Treatment) -> Self {
        Self {
            wanted: None,
            max_elements: MAX_ELEMENTS,
            tables: None,
            contents: None,
            netlink: None,
            config: RulesetConfig {
                throttle_per_minute: Policy::default().throttle_per_minute,
                synproxy: false,
                filters_early: false,
                floods: BTreeSet::new(),
                scoped: BTreeSet::new(),
                services: ExposedServices::default(),
                treatment,
            },
            services: ExposedServices::default(),
            shielded: BTreeSet::new(),
            synproxy_error: None,
            early_error: None,
            generation: None,
            counters: Counters::default(),
            rejected: None,
            last_count: None,
            management_peers: None,
        }
    }

    /// Uses this variant instead of the host's.
    #[must_use]
    pub fn with_variant(mut self, variant: Variant) -> Self {
        self.wanted = Some(variant);
        self
    }

    /// Limits each set to this many elements.
    #[must_use]
    pub fn with_max_elements(mut self, max_elements: u32) -> Self {
        self.max_elements = max_elements;
        self
    }

    /// Returns the variant in use; `None` before the first survey.
    #[must_use]
    pub fn variant(&self) -> Option<Variant> {
        self.tables.map(|tables| tables.variant)
    }

    async fn tables(&mut self) -> Result<Tables, BackendError> {
        if let Some(tables) = self.tables {
            return Ok(tables);
        }
        let tables = match self.wanted {
            Some(variant) => Tables { variant },
            None => Tables::detect().await?,
        };
        self.tables = Some(tables);
        Ok(tables)
    }

    fn contents(&mut self) -> Result<&mut SetContents, BackendError> {
        match &mut self.contents {
            Some(content) => Ok(content),
            empty => {
                let families: Vec<Family> = Tables::ip_versions().collect();
                let ipset = ipset::IpSet::open().map_err(netlink_error)?;
                Ok(empty.insert(SetContents::new(ipset, self.max_elements, &families)))
            }
        }
    }

    /// Returns the generation number of nf_tables, or `None` if our rules are not in nf_tables.
    fn generation(&mut self, tables: Tables) -> Result<Option<u32>, BackendError> {
        if tables.variant == Variant::Legacy {
            return Ok(None);
        }
        let netlink = match &mut self.netlink {
            Some(netlink) => netlink,
            empty => empty.insert(NetfilterSocket::open().map_err(netlink_error)?),
        };
        netlink.generation().map(Some).map_err(netlink_error)
    }

    /// Excludes elements that did not fit from planning for [`RETRY_FULL_AFTER`].
    fn record_rejected(&mut self, without: Vec<Element>) -> BackendError {
        let error = BackendError::SetFull { without: without.len(), max: self.max_elements };
        let (_, known) = self.rejected.get_or_insert_with(|| (Instant::now(), BTreeSet::new()));
        known.extend(without);
        error
    }
}

/// Converts an error of a request about sets.
fn netlink_error(error: io::Error) -> BackendError {
    const EINVAL: i32 = 22;
    const EPROTONOSUPPORT: i32 = 93;
    match (error.kind(), error.raw_os_error()) {
        (io::ErrorKind::PermissionDenied, _) => BackendError::NotPermitted,
        (_, Some(EINVAL | EPROTONOSUPPORT | ipset::error::UNKNOWN_TYPE)) => BackendError::NoIpset,
        (_, Some(ipset::error::NO_SUCH_SET)) => {
            BackendError::Unreadable("one of our sets does not exist any more".to_owned())
        }
        (_, Some(ipset::error::BUSY | ipset::error::REFERENCED)) => BackendError::Refused {
            program: "ipset",
            why: "another program's rule uses one of our sets: `iptables-save | grep netguard-`".to_owned(),
        },
        _ if set_writes::is_full(&error) => {
            BackendError::Refused { program: "ipset", why: "a set is full".to_owned() }
        }
        _ => BackendError::Netlink(error),
    }
}

/// Returns the flood set that an element belongs to, if it belongs to one.
fn flood_set(element: &Element) -> Option<Set> {
    Some(Set::of(element)).filter(Set::is_for_floods)
}

fn on_demand_set(element: &Element) -> Option<Set> {
    Some(Set::of(element)).filter(Set::is_on_demand)
}

fn scoped_set(element: &Element) -> Option<Set> {
    Some(Set::of(element)).filter(|set| set.ports.is_some())
}

/// Returns why iptables cannot hold off a flood that the nftables backend can.
fn unsupported_flood_reason(element: &Element) -> Option<String> {
    let Target::Flood(flood) = element.target else { return None };
    (flood.signature.packets == Packets::LaterFragment).then(|| {
        "iptables sees datagrams only after reassembly: use the `nftables` backend against floods of fragments"
            .to_owned()
    })
}

/// Runs the parsers on arbitrary bytes, for fuzzing.
#[doc(hidden)]
pub mod hostile {
    use super::{
        rules::{RulesetConfig, Table},
        saved_table::SavedTable,
        sets::{Family, Set, read_element},
    };
    use crate::backend::{Counters, Treatment};

    /// Parses a listing of `iptables-save`. Returns the faults found and the script that would repair them.
    #[must_use]
    pub fn listing(text: &str) -> (Vec<String>, String) {
        let config = RulesetConfig {
            throttle_per_minute: 20,
            synproxy: true,
            filters_early: true,
            floods: std::collections::BTreeSet::new(),
            scoped: std::collections::BTreeSet::new(),
            services: netguard_core::exposed::ExposedServices::default(),
            treatment: Treatment::default(),
        };
        let saved = SavedTable::parse(text, Table::Filter);
        saved.add_counters(&mut Counters::default());
        let faults = saved.faults(&config, Table::Filter, Family::V4);
        (faults, saved.build_script(&config, Table::Filter, Family::V4))
    }

    /// Parses an element in the kernel's answer, once for each of our sets.
    #[must_use]
    pub fn set_elements(bytes: &[u8]) -> Vec<String> {
        Set::all().filter_map(|set| read_element(set, bytes)).map(|found| found.element.to_string()).collect()
    }
}

impl Backend for Iptables {
    fn name(&self) -> &'static str {
        match self.variant().or(self.wanted) {
            Some(variant) => variant.name(),
            None => "iptables",
        }
    }

    async fn survey(&mut self, now: Timestamp) -> Result<Survey, BackendError> {
        if self.rejected.as_ref().is_some_and(|(since, _)| since.elapsed() >= RETRY_FULL_AFTER) {
            self.rejected = None;
        }
        // Fails first if this process may not change sets, before any program is started.
        self.contents()?;
        let first = self.tables.is_none();
        let tables = self.tables().await?;
        let mut repaired = Vec::new();
        if first {
            repaired.extend(prerequisites::clean_other_variants(tables).await);
        }
        repaired.extend(prerequisites::repair_sets(self.contents()?, tables).await?);
        if self.repair_management_peers()? {
            repaired.push("the list of connections to keep open was altered".to_owned());
        }
        let mut elements = self.contents()?.read_all(now, &mut repaired).map_err(netlink_error)?;
        let renewals = self.contents()?.due_renewals(&elements);
        if !renewals.is_empty() {
            // After a failure, the plan finds that the elements end too early.
            if let Err(error) = self.contents()?.write(&renewals, now) {
                tracing::warn!(?error, "blocks that outlast the kernel's longest timeout cannot be renewed");
            }
            elements = self.contents()?.read_all(now, &mut repaired).map_err(netlink_error)?;
        }
        self.shielded = shielded_services(elements.keys());
        self.config.synproxy = self.needs_synproxy(&self.shielded);
        let mut floods = BTreeSet::new();
        add_flood_sets(&mut floods, elements.keys(), flood_set);
        for attempt in 1..=BUILD_ATTEMPTS {
            let generation = self.generation(tables)?;
            let listings = tables.read_all(None).await?;
            if let Some(rate) = listings.iter().find_map(|listing| listing.saved.throttle_per_minute()) {
                self.config.throttle_per_minute = rate;
            }
            if attempt == 1 {
                (self.config.floods, self.config.scoped) = listings
                    .iter()
                    .flat_map(|listing| listing.saved.on_demand_sets())
                    .partition(Set::is_for_floods);
                self.config.filters_early = listings.iter().any(|listing| listing.saved.filters_early());
            }
            let faults = self.faults(&listings);
            if faults.is_empty() {
                self.counters = Counters::default();
                for listing in &listings {
                    listing.saved.add_counters(&mut self.counters);
                }
                self.generation = generation;
                break;
            }
            if attempt == BUILD_ATTEMPTS {
                return Err(BackendError::Unreadable(format!(
                    "{}; another program keeps changing the rules: find out which one writes to iptables",
                    faults.join("; ")
                )));
            }
            self.write_rules(tables).await?;
            repaired.extend(faults);
        }
        let scoped = elements.keys().filter_map(scoped_set).collect();
        let filters_early = self.needs_early_filter(&self.shielded, &floods);
        if self.config.floods != floods
            || self.config.scoped != scoped
            || self.config.filters_early != filters_early
            || self.config.services != self.services
        {
            // The rules for a flood that has ended only cost time.
            self.config.floods = floods;
            self.config.scoped = scoped;
            self.config.filters_early = filters_early;
            self.config.services = self.services.clone();
            self.write_rules(tables).await?;
            self.generation = self.generation(tables)?;
        }
        let held = elements.keys().filter_map(on_demand_set).collect();
        prerequisites::destroy_unused_sets(&held, self.contents()?).await?;
        let throttle_per_minute = Some(self.config.throttle_per_minute);
        Ok(Survey { actual: Actual { elements, throttle_per_minute }, repaired, is_watched: false })
    }

    async fn apply(&mut self, actions: &[Action], now: Timestamp) -> Result<(), BackendError> {
        check_targets(actions)?;
        let tables = self.tables().await?;
        let (config, shielded) = self.config_after(actions);
        let before = self.config.clone();
        let other_rules = config != before;
        // Rules and elements can only use sets that exist.
        prerequisites::create_on_demand_sets(actions, self.contents()?)?;
        if other_rules {
            self.replace_rules(tables, config).await?;
        }
        let error = match self.contents()?.write(actions, now) {
            Ok(()) => {
                self.shielded = shielded;
                return Ok(());
            }
            Err(WriteError::Full(without)) => self.record_rejected(without),
            Err(WriteError::Kernel(error)) => netlink_error(error),
        };
        if other_rules {
            self.replace_rules(tables, before).await?;
        }
        Err(error)
    }

    async fn read(
        &mut self,
        elements: &BTreeSet<Element>,
        now: Timestamp,
    ) -> Result<BTreeMap<Element, Timestamp>, BackendError> {
        self.contents()?.read(elements, now).map_err(netlink_error)
    }

    async fn find_ineffective(&mut self, elements: &[Element]) -> Vec<(Element, String)> {
        elements
            .iter()
            .filter(|element| element.verb == Verb::Shield)
            .filter_map(|element| match element.target {
                _ if flood_set(element).is_some_and(|set| !self.config.floods.contains(&set))
                    && reaches_this_host(element) =>
                {
                    Some((*element, flood_limit_reason()))
                }
                Target::Service(service) => {
                    let why = ineffective_shield_reason(service).or_else(|| self.early_filter_fault(service));
                    Some((*element, why?))
                }
                Target::Flood(flood) => Some((*element, self.early_filter_fault(flood.service)?)),
                Target::Source(_) | Target::SourceAt(..) => None,
            })
            .collect()
    }

    fn unsupported_reason(&self, element: &Element) -> Option<String> {
        if Set::of(element).family == Family::V6 && !has_ipv6() {
            return Some("this host has no IPv6".to_owned());
        }
        if let Some(why) = unshieldable_reason(element).or_else(|| unsupported_flood_reason(element)) {
            return Some(why);
        }
        let (_, full) = self.rejected.as_ref()?;
        full.contains(element).then(|| {
            format!("the set {} is full: it has {} elements", Set::of(element).name(), self.max_elements)
        })
    }

    async fn changed_by_others(&mut self) -> bool {
        match self.was_changed().await {
            Ok(changed) => changed,
            Err(error) => {
                tracing::warn!(%error, "the check for changes by other programs failed");
                true
            }
        }
    }

    async fn flush(&mut self) -> Result<(), BackendError> {
        // Empties the sets first, which always works: from then on our rules stop no packets.
        prerequisites::empty_all(self.contents()?)?;
        let access = self.replace_access(&[]).await;
        let removed = match self.tables().await {
            Ok(tables) => {
                let others = prerequisites::clean_other_variants(tables).await;
                let had_chains = tables.remove_chains().await;
                // nf_tables frees removed rules with a delay, x_tables at once.
                had_chains
                    .map(|had_chains| !others.is_empty() || had_chains && tables.variant == Variant::Nft)
            }
            Err(error) => Err(error),
        };
        let released = prerequisites::destroy_all(self.contents()?, matches!(removed, Ok(true))).await;
        self.config.synproxy = false;
        self.config.filters_early = false;
        self.config.floods.clear();
        self.config.scoped.clear();
        self.shielded.clear();
        self.generation = None;
        self.contents = None;
        // Rules that still exist keep their sets in use.
        removed.and(access).and(released)
    }

    fn counters(&self) -> Counters {
        self.counters
    }

    async fn probes_stopped(&mut self) -> Result<Option<[u64; 2]>, BackendError> {
        self.read_probe_counters().await.map(Some)
    }

    async fn keep_open(&mut self, endpoints: &BTreeSet<SocketAddr>) -> Result<(), BackendError> {
        self.management_peers = Some(endpoints.clone());
        // The sets may not exist before the first survey, which then fills them.
        if self.tables.is_some() {
            self.repair_management_peers()?;
        }
        Ok(())
    }

    fn set_services(&mut self, services: &ExposedServices) {
        self.services = services.clone();
        // The chains of an earlier process have rules for them already.
        if self.tables.is_none() {
            self.config.services = services.clone();
        }
    }

    async fn top_stopped(&mut self, limit: usize) -> Result<Vec<(Element, Stopped)>, BackendError> {
        self.contents()?.top_stopped(limit).map_err(netlink_error)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kernel_errors_become_advice_for_the_operator() {
        for (code, expected) in [
            (1, "CAP_NET_ADMIN"),
            (22, "modprobe -a ip_set"),
            (ipset::error::UNKNOWN_TYPE, "CONFIG_IP_SET"),
            (ipset::error::NO_SUCH_SET, "does not exist"),
            (ipset::error::BUSY, "iptables-save | grep netguard-"),
            (ipset::error::FULL, "full"),
        ] {
            let error = netlink_error(io::Error::from_raw_os_error(code)).to_string();
            assert!(error.contains(expected), "{code}: {error}");
        }
    }
}
