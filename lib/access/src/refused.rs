//! The addresses that a rule refuses.

use netguard_core::{
    decision::Ports,
    net::{AddressSet, Publisher},
    policy::{AccessRule, Mode, PortRange, Source, SourceRanges},
};

/// The addresses from which connections can come.
const ALL: &str = "0.0.0.0/0 2000::/3 fc00::/7";
const PRIVATE: &str = "10.0.0.0/8 100.64.0.0/10 172.16.0.0/12 192.168.0.0/16 fc00::/7";

/// The sources that no rule refuses for their location.
#[derive(Debug, Clone, Default)]
pub struct Exemptions {
    /// Private addresses, and the hosts of the fleet with their neighbours in IPv6.
    pub inside: AddressSet,
    /// Trusted sources and search engines. They are exempt only at websites.
    pub welcome: AddressSet,
    /// Denying one of these would refuse all visitors behind it. The proxy checks those visitors instead.
    pub fronts: AddressSet,
}

impl Exemptions {
    #[must_use]
    pub fn new(fleet: &AddressSet, trusted: &AddressSet, fronts: AddressSet) -> Self {
        Self {
            fronts,
            inside: AddressSet::of(PRIVATE).union(fleet),
            welcome: Publisher::SearchEngine.addresses().union(trusted),
        }
    }
}

/// The addresses that a rule refuses or challenges, unless they are never blocked.
#[derive(Debug, Clone, Default)]
pub struct Refused {
    pub at_websites: AddressSet,
    pub elsewhere: AddressSet,
}

/// What a firewall holds for a rule.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PortRule {
    pub name: String,
    pub ports: Vec<PortRange>,
    pub sources: AddressSet,
    /// Otherwise it only counts.
    pub drops: bool,
}

impl Refused {
    /// Errors: the source whose addresses are missing.
    pub fn by<'a>(
        rule: &'a AccessRule,
        ranges: &SourceRanges,
        exempt: &Exemptions,
    ) -> Result<Self, &'a Source> {
        // An empty source under `only` would refuse everybody.
        let is_missing =
            |source: &&Source| ranges.get(source).is_none_or(|set| set.is_empty() && !rule.only.is_empty());
        if let Some(source) = rule.needs().find(is_missing) {
            return Err(source);
        }
        let all = AddressSet::of(ALL);
        let refused = if rule.only.is_empty() {
            Self::named_by(rule, ranges, exempt)
        } else {
            let known = if rule.spares_unlocated() { ranges.union([&Source::Located]) } else { all.clone() };
            let others = known.without(&ranges.union(&rule.only));
            if rule.only.iter().any(Source::is_location) {
                Self::for_location(&others, exempt)
            } else {
                Self { at_websites: others.clone(), elsewhere: others }
            }
        };
        Ok(Self {
            at_websites: refused.at_websites.intersection(&all),
            elsewhere: refused.elsewhere.intersection(&all),
        })
    }

    /// Returns the sources of a `deny` or a `challenge`.
    fn named_by(rule: &AccessRule, ranges: &SourceRanges, exempt: &Exemptions) -> Self {
        let (locations, lists): (Vec<_>, Vec<_>) = rule.sources().partition(|source| source.is_location());
        let located = Self::for_location(&ranges.union(locations), exempt);
        let listed = ranges.union(lists);
        Self {
            at_websites: located.at_websites.union(&listed.without(&exempt.fronts)),
            elsewhere: located.elsewhere.union(&listed),
        }
    }

    /// Returns those of the addresses that may be refused for their location.
    fn for_location(addresses: &AddressSet, exempt: &Exemptions) -> Self {
        let elsewhere = addresses.without(&exempt.inside);
        Self { at_websites: elsewhere.without(&exempt.welcome), elsewhere }
    }

    #[must_use]
    pub fn at(&self, port: u16) -> &AddressSet {
        if Ports::Web.contains(port) { &self.at_websites } else { &self.elsewhere }
    }

    /// Returns up to two rules for a firewall, which leave the sources `never` and the ports `open` alone.
    #[must_use]
    pub fn in_firewall(
        &self,
        name: &str,
        rule: &AccessRule,
        never: &AddressSet,
        open: &[u16],
    ) -> Vec<PortRule> {
        let closed = ports_without(rule.closed_ports(), open);
        let closed_except_web = ports_without(&closed, Ports::Web.numbers());
        let welcome_at_websites = self.elsewhere.without(&self.at_websites);
        let mut rules = Vec::new();
        for (ports, sources) in [(closed, &self.at_websites), (closed_except_web, &welcome_at_websites)] {
            let sources = sources.without(never);
            if !ports.is_empty() && !sources.is_empty() {
                rules.push(PortRule {
                    name: name.to_owned(),
                    ports,
                    sources,
                    drops: rule.mode == Mode::Enforce,
                });
            }
        }
        rules
    }
}

fn ports_without(ranges: &[PortRange], holes: &[u16]) -> Vec<PortRange> {
    let mut left = ranges.to_vec();
    for &hole in holes {
        for range in std::mem::take(&mut left) {
            if range.first < hole {
                left.push(PortRange { last: range.last.min(hole - 1), ..range });
            }
            if hole < range.last {
                left.push(PortRange { first: range.first.max(hole + 1), ..range });
            }
        }
    }
    left
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Arc;

    /// The pod is also a front.
    const CLIENTS: [(&str, &str); 7] = [
        ("home", "192.0.2.1"),
        ("abroad", "198.51.100.1"),
        ("crawler", "198.51.100.2"),
        ("member", "198.51.100.3"),
        ("allowed", "198.51.100.4"),
        ("unlocated", "2001:db8::1"),
        ("pod", "10.1.2.3"),
    ];

    fn refused(rule: &str, port: u16) -> Result<String, String> {
        let sets = [
            ("country:DE", "192.0.2.0/24"),
            ("as:64496", "198.51.100.0/24"),
            ("country:any", "192.0.2.0/24 198.51.100.0/24 10.0.0.0/8"),
            ("empty", ""),
        ];
        let ranges = SourceRanges(Arc::new(
            sets.map(|(name, set)| (name.parse().unwrap(), AddressSet::of(set))).into(),
        ));
        let (rule, client) =
            (serde_norway::from_str(rule).unwrap(), |index: usize| AddressSet::of(CLIENTS[index].1));
        let found = Refused::by(&rule, &ranges, &Exemptions::new(&client(3), &client(2), client(6)))
            .map_err(Source::to_string)?;
        let mut rules = found.in_firewall("rule", &rule, &client(4), &[7443]);
        rules.retain(|it| it.ports.iter().any(|it| (it.first..=it.last).contains(&port)));
        let clients = CLIENTS
            .iter()
            .filter(|(_, address)| rules.iter().any(|it| it.sources.contains(address.parse().unwrap())));
        Ok(clients.map(|(name, _)| *name).collect::<Vec<_>>().join(" "))
    }

    #[test]
    fn rules_spare_the_innocent() {
        for (rule, port, expected) in [
            ("{ports: [22], only: [country:de]}", 22, "abroad crawler"),
            ("{ports: [22], only: [country:DE]}", 23, ""),
            ("{ports: [22], only: [country:DE], unknown: deny}", 22, "abroad crawler unlocated"),
            ("{ports: [443], only: [192.0.2.0/24]}", 443, "abroad crawler member unlocated pod"),
            ("{deny: [AS64496]}", 443, "abroad"),
            ("{deny: [as:64496]}", 65535, "abroad crawler"),
            ("{deny: [as:64496]}", 7443, ""),
            ("{deny: [10.0.0.0/8, empty]}", 1, "pod"),
            ("{deny: [10.0.0.0/8]}", 443, ""),
            ("{challenge: [as:64496]}", 443, ""),
        ] {
            assert_eq!(refused(rule, port).as_deref(), Ok(expected), "{rule} at {port}");
        }
    }

    #[test]
    fn a_rule_without_all_its_addresses_refuses_nobody() {
        assert_eq!(refused("{ports: [22], only: [country:DE, country:AT]}", 22), Err("country:AT".into()));
        assert_eq!(refused("{ports: [22], only: [empty]}", 22), Err("empty".into()));
    }
}
