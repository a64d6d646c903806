//! Applies the access rules of this host: those for ports in the firewall, and those for websites in forward authentication.
//!
//! Invariants: a rule that this host cannot read, or whose addresses it lacks, refuses nobody and is reported; rules have no
//! timeout, so that no outage opens what they close.

mod kernel;
mod lock_out;
mod rule;
pub(crate) mod stored;

pub(crate) use kernel::Kernel;
pub(crate) use lock_out::LockOuts;

use crate::{
    clock::now,
    forward_auth::{ForwardAuth, OpenReason, WebAccess, WebRule},
};
use netguard_access::Exemptions;
use netguard_core::{
    net::AddressSet,
    policy::{Source, SourceRanges},
};
use netguard_proto::v1;
use rule::Rule;
use std::{collections::BTreeMap, net::IpAddr, sync::Arc};

const NO_FIREWALL: &str = "the backend `memory` has no firewall: limit the rule to a `group`";
const OPEN: &str = "its responder lets all visitors pass: `netguard status` gives the reason";
const BLOCKS_ONLY: &str = "its nginx has no Lua and enforces only blocks, so visitors pass through the CDN: see docs/reverse-proxies.md";
const BYPASSED: &str =
    "eBPF networking lets some packets bypass the firewall: use `sites`, or a policy of that network";

#[derive(Debug, Default)]
pub(crate) struct Access {
    /// `None` on a host without a firewall.
    kernel: Option<Kernel>,
    forward_auth: Option<ForwardAuth>,
    lock_outs: LockOuts,
    /// The ports at which agents reach a coordinator on this host.
    open_ports: Vec<u16>,
    settings: Option<v1::AccessSettings>,
    ranges: SourceRanges,
    rules: BTreeMap<String, Rule>,
    exemptions: Exemptions,
}

impl Access {
    pub(crate) fn new(
        kernel: Option<Kernel>,
        forward_auth: Option<ForwardAuth>,
        lock_outs: LockOuts,
        open_ports: Vec<u16>,
    ) -> Self {
        Self { kernel, forward_auth, lock_outs, open_ports, ..Self::default() }
    }

    pub(crate) fn is_in_use(&self) -> bool {
        self.settings.as_ref().is_some_and(|it| !it.rules.is_empty() || !it.sites.is_empty())
    }

    /// Whether proxies refuse probes, so that the addresses that are never blocked have to be followed.
    pub(crate) fn refuses_probes(&self) -> bool {
        self.settings.as_ref().is_some_and(|it| it.refuses_probes)
    }

    fn unscreened(&self) -> Option<AddressSet> {
        let settings = self.settings.as_ref().filter(|it| it.refuses_probes)?;
        Some(AddressSet::from_bytes(&settings.unscreened).unwrap_or_default())
    }

    /// Returns the settings with all their addresses, unless they have neither rules nor sites.
    pub(crate) fn whole_settings(&self) -> Option<v1::AccessSettings> {
        let ranges = self.ranges.0.iter().map(|(source, set)| (source.to_string(), set.to_bytes().into()));
        self.settings
            .clone()
            .filter(|_| self.is_in_use())
            .map(|settings| v1::AccessSettings { ranges: ranges.collect(), ..settings })
    }

    /// Takes the cluster's settings. Returns whether they have to be applied.
    pub(crate) fn receive(&mut self, mut settings: v1::AccessSettings) -> bool {
        let ranges = std::mem::take(&mut settings.ranges).into_iter().filter_map(|(source, bytes)| {
            let source: Source = source.parse().ok()?;
            let set = if bytes.is_empty() {
                self.ranges.0.get(&source).cloned()
            } else {
                AddressSet::from_bytes(&bytes)
            };
            Some((source, set?))
        });
        let ranges = SourceRanges(Arc::new(ranges.collect()));
        if ranges == self.ranges && self.settings.as_ref() == Some(&settings) {
            return false;
        }
        let union =
            |names: &[String]| ranges.union(&names.iter().flat_map(|it| it.parse()).collect::<Vec<_>>());
        self.exemptions = Exemptions::new(
            &AddressSet::from_bytes(&settings.fleet).unwrap_or_default(),
            &union(&settings.trusted),
            union(&settings.fronts),
        );
        let mut known = std::mem::take(&mut self.rules);
        let rules = settings.rules.iter().map(|(name, json)| {
            (name.clone(), Rule::read(name, json, &ranges, &self.exemptions, known.remove(name)))
        });
        self.rules = rules.collect();
        if let Some(forward_auth) = &self.forward_auth {
            let sites = settings
                .sites
                .iter()
                .filter_map(|(name, json)| Some((name.clone(), serde_json::from_str(json).ok()?)));
            forward_auth.web().gate().configure(sites.collect(), &settings.keys);
            let of_rules = self.rules.values().flat_map(|rule| &rule.settings.sites);
            forward_auth.web().websites().set_policy(settings.sites.keys().chain(of_rules), now());
        }
        (self.settings, self.ranges) = (Some(settings), ranges);
        true
    }

    /// Passes the rules on, without the addresses that the cluster and this host never block.
    pub(crate) fn apply(
        &mut self,
        [allowed, needed]: [AddressSet; 2],
        is_known: impl Fn(IpAddr, u16) -> bool,
    ) {
        if self.settings.is_none() {
            return;
        }
        self.lock_outs.check(&mut self.rules, &allowed, is_known);
        let never = allowed.union(&needed);
        let rules = || {
            self.rules
                .iter()
                .filter(|(name, rule)| rule.fault.is_none() && self.lock_outs.problem(name).is_none())
        };
        if let Some(kernel) = &self.kernel {
            let of_ports = rules().flat_map(|(name, rule)| {
                rule.refused
                    .in_firewall(name, &rule.settings, &never, &self.open_ports)
                    .into_iter()
                    .map(|it| (it, rule.matched.clone()))
            });
            kernel.set(of_ports.unzip());
        }
        if let Some(forward_auth) = &self.forward_auth {
            let of_sites =
                rules().filter(|(_, rule)| rule.settings.ports.is_empty() || !rule.settings.sites.is_empty());
            let rules = of_sites.map(|(name, rule)| WebRule {
                name: name.as_str().into(),
                settings: rule.settings.clone(),
                sources: rule.refused.at_websites.clone(),
                matched: rule.matched.clone(),
            });
            forward_auth.web().set(WebAccess {
                rules: rules.collect(),
                fronts: self.exemptions.fronts.clone(),
                welcome: self.exemptions.welcome.clone(),
                never,
                is_in_use: self.is_in_use(),
                unscreened: self.unscreened(),
            });
        }
    }

    /// Describes the rules and sites. `is_bypassed`: some packets do not pass the firewall.
    pub(crate) fn report(&mut self, is_bypassed: bool) -> v1::AccessReport {
        let written = self.kernel.as_ref().map_or(Ok(true), Kernel::is_current);
        let is_open = self.forward_auth.as_ref().is_some_and(|it| it.open_reason() != OpenReason::Closed);
        let passes_cdn = self
            .forward_auth
            .as_ref()
            .map(ForwardAuth::web)
            .is_some_and(|web| web.has_fronts() && web.websites().reads_block_files());
        let rules = self.rules.iter_mut().map(|(name, rule)| {
            let has_ports = !rule.settings.closed_ports().is_empty();
            let refusal = written.clone().err().filter(|_| has_ports);
            let failure = rule.fault.clone().or_else(|| self.lock_outs.problem(name)).or(refusal);
            let applied_at = rule.applied_at.or((written != Ok(false)).then(now));
            rule.applied_at = applied_at.filter(|_| failure.is_none());
            let weakness = match &self.kernel {
                None if !rule.settings.ports.is_empty() => NO_FIREWALL,
                Some(_) if has_ports && is_bypassed => BYPASSED,
                _ if !has_ports && is_open => OPEN,
                _ if passes_cdn && rule.settings.ports.is_empty() && rule.settings.sites.is_empty() => {
                    BLOCKS_ONLY
                }
                _ => "",
            };
            rule.report(name, failure.as_deref().or(rule.warning.as_deref()).unwrap_or(weakness))
        });
        v1::AccessReport {
            rules: rules.collect(),
            ..self.forward_auth.as_ref().map(|it| it.web().report(now(), is_open)).unwrap_or_default()
        }
    }
}
