//! Derives from the policy where connected web servers refuse probes, and whose probes pass.

use bytes::Bytes;
use netguard_core::{
    balance::Tries,
    decision::Verb,
    kind::Kind,
    net::{AddressSet, Prefix},
    policy::{HostGroup, Measure, Mode, Policy},
};
use std::{
    collections::BTreeSet,
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
};

#[derive(Debug, Default, PartialEq)]
pub(super) struct Screening {
    is_enforced: bool,
    /// The hosts whose group does not enforce it.
    other_hosts: BTreeSet<String>,
    /// The sources that the policy exempts from `web_scan`, as an [`AddressSet`].
    pub(super) spared: Bytes,
}

impl Screening {
    pub(super) fn of(policy: &Policy) -> Self {
        if !blocks_probes(policy, None) {
            return Self::default();
        }
        let others = policy.groups.values().filter(|group| !blocks_probes(policy, Some(group)));
        // A proxy is not among them: a refusal hits only the one request that it has passed on.
        let trusted =
            [&policy.trusted.crawlers[..], &policy.trusted.monitoring, &policy.trusted.scanners].concat();
        let everybody = [IpAddr::from(Ipv4Addr::UNSPECIFIED), Ipv6Addr::UNSPECIFIED.into()]
            .map(|any| Prefix::containing(any, 0));
        let suppressions = policy.suppressions.iter().filter(|it| it.kinds().contains(Kind::WebScan));
        let suppressed: AddressSet = suppressions
            .flat_map(|it| if it.sources.is_empty() { &everybody[..] } else { &it.sources })
            .copied()
            .collect();
        Self {
            is_enforced: true,
            other_hosts: others.flat_map(|group| group.members.names.iter().cloned()).collect(),
            spared: policy.ranges.union(&trusted).union(&suppressed).to_bytes().into(),
        }
    }

    pub(super) fn applies_to(&self, host: &str) -> bool {
        self.is_enforced && !self.other_hosts.contains(host)
    }
}

fn blocks_probes(policy: &Policy, group: Option<&HostGroup>) -> bool {
    let rule = policy.rules(group).find(|rule| rule.row.measure == Measure::Balance(Tries::Probes));
    rule.is_some_and(|rule| rule.mode == Mode::Enforce && rule.verb(true) == Some(Verb::Block))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn screening(policy: &str) -> Screening {
        Screening::of(&netguard_client::policy::read("policy", policy).unwrap())
    }

    #[test]
    fn probes_are_refused_only_where_they_lead_to_blocks() {
        assert!(screening("mode: enforce").applies_to("web-1"));
        for policy in ["mode: simulate", "{mode: enforce, kinds: {web_scan: {mode: simulate}}}"] {
            assert!(!screening(policy).applies_to("web-1"), "{policy}");
        }
    }

    #[test]
    fn own_scanners_and_suppressed_sources_get_the_answers_of_the_site() {
        let policy = "{mode: enforce, trusted: {scanners: [203.0.113.7], proxies: [203.0.113.8]},
            suppressions: [{sources: [203.0.113.9], kinds: [web_scan], reason: a},
                {sources: [203.0.113.10], kinds: [port_scan], reason: b}]}";
        let spared = AddressSet::from_bytes(&screening(policy).spared).unwrap();
        assert_eq!(
            [7, 8, 9, 10].map(|host| spared.contains([203, 0, 113, host].into())),
            [true, false, true, false]
        );
    }
}
