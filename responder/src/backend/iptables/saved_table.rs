//! Parses the output of `iptables-save -c` and compares our chains and jumps with [`rules`](super::rules).

use super::{
    rules::{
        CHAIN_PREFIX, Chain, EARLY, PROBES, RulesetConfig, Table, has_other_schema, name_of_comment,
        rate_of_name,
    },
    sets::{Family, Set},
};
use crate::backend::Counters;
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write as _,
};

/// One table with the chains of all programs.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct SavedTable {
    chains: BTreeMap<String, Vec<SavedRule>>,
}

/// One rule of a listing.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct SavedRule {
    pub packets: u64,
    comment: Option<String>,
    pub target: String,
    /// The rule without its command and chain, in the form that `iptables-restore` accepts.
    pub text: String,
}

impl SavedTable {
    /// Parses the part of a listing for `table`. Ignores lines that it does not understand, since NetGuard
    /// does not write any.
    pub(super) fn parse(listing: &str, table: Table) -> Self {
        let mut saved = Self::default();
        let mut within = false;
        for line in listing.lines() {
            if let Some(name) = line.strip_prefix('*') {
                within = name.trim() == table.name();
            } else if !within {
            } else if let Some(declared) = line.strip_prefix(':') {
                if let Some(name) = declared.split(' ').next() {
                    saved.chains.entry(name.to_owned()).or_default();
                }
            } else if let Some((chain, rule)) = parse_rule(line) {
                saved.chains.entry(chain.to_owned()).or_default().push(rule);
            }
        }
        saved
    }

    /// Counts the rules that are not ours, which shows which variant of iptables a host uses.
    pub(super) fn foreign_rules(&self) -> usize {
        self.chains
            .iter()
            .filter(|(name, _)| !name.starts_with(CHAIN_PREFIX))
            .flat_map(|(_, rules)| rules)
            .filter(|rule| !rule.target.starts_with(CHAIN_PREFIX))
            .count()
    }

    /// Whether the table has any chain of ours.
    pub(super) fn has_ours(&self) -> bool {
        self.chains.keys().any(|name| name.starts_with(CHAIN_PREFIX))
    }

    /// Whether the table has the chain that filters floods before DNAT.
    pub(super) fn filters_early(&self) -> bool {
        self.chains.contains_key(EARLY)
    }

    /// Returns the throttle rate in the rules.
    pub(super) fn throttle_per_minute(&self) -> Option<u32> {
        self.chains
            .get("NETGUARD-RATE")?
            .iter()
            .find_map(|rule| rate_of_name(name_of_comment(rule.comment.as_deref()?)?))
    }

    /// Returns the number of packets that matched those of our rules whose names begin with `prefix`.
    fn packets_of_rules(&self, prefix: &str) -> u64 {
        self.chains
            .iter()
            .filter(|(name, _)| name.starts_with(CHAIN_PREFIX))
            .flat_map(|(_, rules)| rules)
            .filter(|rule| {
                rule.comment.as_deref().and_then(name_of_comment).is_some_and(|name| name.starts_with(prefix))
            })
            .map(|rule| rule.packets)
            .fold(0, u64::saturating_add)
    }

    /// Returns the flood sets that rules look up.
    pub(super) fn on_demand_sets(&self) -> impl Iterator<Item = Set> + '_ {
        let names =
            self.chains.values().flatten().filter_map(|rule| name_of_comment(rule.comment.as_deref()?));
        names.filter_map(|name| Set::on_demand_from_name(name.rsplit_once(' ')?.0))
    }

    /// Returns the number of probes that our rules stopped.
    pub(super) fn probes(&self) -> u64 {
        self.packets_of_rules(PROBES)
    }

    pub(super) fn add_counters(&self, counters: &mut Counters) {
        counters.blocked = counters.blocked.saturating_add(self.packets_of_rules("blocked"));
        counters.throttled = counters.throttled.saturating_add(self.packets_of_rules("throttled"));
        counters.shielded = counters.shielded.saturating_add(self.packets_of_rules("dropped"));
        let to_this_host = self.chains.get("NETGUARD-IN").into_iter().flatten();
        let shielded = to_this_host
            .filter(|rule| rule.comment.as_deref().and_then(name_of_comment) == Some("shield"))
            .map(|rule| rule.packets);
        counters.shielded = shielded.fold(counters.shielded, u64::saturating_add);
        counters.proxied = counters.proxied.saturating_add(self.packets_of_rules("proxied"));
    }

    /// Whether another version wrote our chains.
    fn has_other_schema(&self) -> bool {
        let ours = self.chains.iter().filter(|(name, _)| name.starts_with(CHAIN_PREFIX));
        let mut comments = ours.flat_map(|(_, rules)| rules).filter_map(|rule| rule.comment.as_deref());
        comments.any(has_other_schema)
    }

    /// Describes what is missing or altered; empty if the table is complete. Chains of another schema are one
    /// fault, since most of them have other names.
    pub(super) fn faults(&self, config: &RulesetConfig, table: Table, family: Family) -> Vec<String> {
        let mut faults = Vec::new();
        if !self.has_ours() {
            if config.chains().any(|chain| chain.table == table) {
                faults.push(format!(
                    "our chains in the table {} of {} were missing",
                    table.name(),
                    family.name()
                ));
            }
            return faults;
        }
        if self.has_other_schema() {
            let (table, family) = (table.name(), family.name());
            return vec![format!(
                "our chains in the table {table} of {family} had the rules of another version"
            )];
        }
        let wanted: BTreeSet<_> =
            config.chains().filter(|chain| chain.table == table).map(|chain| chain.name).collect();
        for chain in config.chains().filter(|chain| chain.table == table) {
            faults.extend(self.chain_fault(chain, config, family));
            if let Some(base) = chain.base {
                faults.extend(self.jump_fault(chain, base, family));
            }
        }
        let ours = self.chains.keys().filter(|name| name.starts_with(CHAIN_PREFIX));
        for name in ours.filter(|name| !wanted.contains(name.as_str())) {
            faults.push(format!("chain {name} ({}) is no longer used", family.name()));
        }
        faults
    }

    fn chain_fault(&self, chain: &Chain, config: &RulesetConfig, family: Family) -> Option<String> {
        let Some(found) = self.chains.get(chain.name) else {
            return Some(format!("chain {} ({}) was missing", chain.name, family.name()));
        };
        let expected = config.rules(chain, family);
        let same = found.len() == expected.len()
            && found.iter().zip(&expected).all(|(found, rule)| {
                found.comment.as_deref() == Some(&rule.comment()) && found.target == rule.target()
            });
        (!same).then(|| format!("the rules of chain {} ({}) were altered", chain.name, family.name()))
    }

    fn jump_fault(&self, chain: &Chain, base: &str, family: Family) -> Option<String> {
        let rules = self.chains.get(base).map(Vec::as_slice).unwrap_or_default();
        let jump = RulesetConfig::jump_to(chain).text();
        let places: Vec<_> = (0..).zip(rules).filter(|(_, rule)| rule.target == chain.name).collect();
        // Two of our chains share `PREROUTING`, in any order.
        let is_first = |place| rules.iter().take(place).all(|rule| rule.target.starts_with(CHAIN_PREFIX));
        let what = match places.as_slice() {
            [(place, rule)] if is_first(*place) && rule.text == jump => return None,
            [] => "was missing",
            [(0, _)] => "was altered",
            [_] => "was not the first rule",
            _ => "was there several times",
        };
        Some(format!("the jump from {base} to {} ({}) {what}", chain.name, family.name()))
    }

    /// Returns the input for `iptables-restore --noflush` that repairs `table` in one transaction. Jumps are
    /// deleted by their text, not by their number, so that another program's rule is never deleted: if the
    /// jumps were changed at the same time, the whole transaction is refused.
    pub(super) fn build_script(&self, config: &RulesetConfig, table: Table, family: Family) -> String {
        let wanted: Vec<_> = config.chains().filter(|chain| chain.table == table).collect();
        if wanted.is_empty() {
            return self.removal_script(table);
        }
        // Writing to a String cannot fail.
        let mut text = format!("*{}\n", table.name());
        for chain in &wanted {
            let _ = writeln!(text, ":{} - [0:0]", chain.name);
        }
        self.remove_jumps(&mut text);
        for chain in &wanted {
            for rule in config.rules(chain, family) {
                let _ = writeln!(text, "-A {} {}", chain.name, rule.text());
            }
        }
        for chain in &wanted {
            if let Some(base) = chain.base {
                let _ = writeln!(text, "-I {base} 1 {}", RulesetConfig::jump_to(chain).text());
            }
        }
        self.remove_chains(|name| !wanted.iter().any(|chain| chain.name == name), &mut text);
        text.push_str("COMMIT\n");
        text
    }

    /// Returns the input that removes all our chains and jumps from `table`; empty if there are none.
    pub(super) fn removal_script(&self, table: Table) -> String {
        if !self.has_ours() {
            return String::new();
        }
        let mut text = format!("*{}\n", table.name());
        self.remove_jumps(&mut text);
        self.remove_chains(|_| true, &mut text);
        text.push_str("COMMIT\n");
        text
    }

    /// Deletes all jumps to our chains from other programs' chains.
    fn remove_jumps(&self, text: &mut String) {
        for (chain, rules) in self.chains.iter().filter(|(name, _)| !name.starts_with(CHAIN_PREFIX)) {
            for rule in rules.iter().filter(|rule| rule.target.starts_with(CHAIN_PREFIX)) {
                let _ = writeln!(text, "-D {chain} {}", rule.text);
            }
        }
    }

    fn remove_chains(&self, is_unused: impl Fn(&str) -> bool, text: &mut String) {
        let unused = || {
            self.chains.keys().filter(|name| name.starts_with(CHAIN_PREFIX)).filter(|name| is_unused(name))
        };
        for name in unused() {
            let _ = writeln!(text, "-F {name}");
        }
        for name in unused() {
            let _ = writeln!(text, "-X {name}");
        }
    }
}

/// Parses a line of the form `[packets:bytes] -A CHAIN …`; the counters may be missing.
pub(super) fn parse_rule(line: &str) -> Option<(&str, SavedRule)> {
    let (packets, rest) = match line.strip_prefix('[') {
        Some(counted) => {
            let (counters, rest) = counted.split_once("] ")?;
            (counters.split_once(':')?.0.parse().ok()?, rest)
        }
        None => (0, line),
    };
    let (chain, text) = match rest.strip_prefix("-A ")?.split_once(' ') {
        Some(both) => both,
        None => (rest.strip_prefix("-A ")?, ""),
    };
    let words = words(text);
    let after = |options: &[&str]| {
        let at = words.iter().position(|word| options.contains(&word.as_str()))?;
        words.get(at + 1).cloned()
    };
    Some((
        chain,
        SavedRule {
            packets,
            comment: after(&["--comment"]),
            target: after(&["-j", "-g", "--jump", "--goto"]).unwrap_or_default(),
            text: text.to_owned(),
        },
    ))
}

/// Splits a line into words as iptables quotes them: in double quotes, with backslashes before quotes and
/// backslashes.
pub(super) fn words(text: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut quoted = false;
    let mut letters = text.chars();
    while let Some(letter) = letters.next() {
        match letter {
            '"' => {
                quoted = !quoted;
                word.get_or_insert_default();
            }
            '\\' => word.get_or_insert_default().extend(letters.next()),
            ' ' if !quoted => words.extend(word.take()),
            letter => word.get_or_insert_default().push(letter),
        }
    }
    words.extend(word);
    words
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::backend::Treatment;
    use proptest::prelude::*;

    const FOREIGN: &str = "# Generated by iptables-save\n*raw\n:PREROUTING ACCEPT [1:2]\nCOMMIT\n*filter\n\
        :INPUT ACCEPT [0:0]\n:FORWARD DROP [7:9]\n:OUTPUT ACCEPT [0:0]\n:DOCKER-USER - [0:0]\n\
        [3:180] -A INPUT -s 192.0.2.1/32 -m comment --comment \"say \\\"-j NETGUARD-IN\\\"\" -j DROP\n\
        [0:0] -A FORWARD -j DOCKER-USER\nCOMMIT\n";

    fn config() -> RulesetConfig {
        RulesetConfig {
            throttle_per_minute: 7,
            synproxy: false,
            filters_early: false,
            floods: BTreeSet::new(),
            scoped: BTreeSet::new(),
            services: netguard_core::exposed::ExposedServices::default(),
            treatment: Treatment::default(),
        }
    }

    /// Applies `text` as iptables would, as far as our own transactions need it.
    fn carry_out(saved: &mut SavedTable, text: &str) {
        for line in text.lines() {
            if let Some(chain) = line.strip_prefix(':') {
                saved.chains.insert(chain.split(' ').next().unwrap().to_owned(), Vec::new());
            } else if let Some(rest) = line.strip_prefix("-I ") {
                let (chain, rest) = rest.split_once(" 1 ").unwrap();
                let rule = parse_rule(&format!("-A {chain} {rest}")).unwrap().1;
                saved.chains.get_mut(chain).unwrap().insert(0, rule);
            } else if let Some(rest) = line.strip_prefix("-D ") {
                let (chain, rest) = rest.split_once(' ').unwrap();
                let rules = saved.chains.get_mut(chain).unwrap();
                let at = rules.iter().position(|rule| rule.text == rest).unwrap();
                rules.remove(at);
            } else if let Some(chain) = line.strip_prefix("-F ") {
                saved.chains.get_mut(chain).unwrap().clear();
            } else if let Some(chain) = line.strip_prefix("-X ") {
                saved.chains.remove(chain).unwrap();
            } else if let Some((chain, rule)) = parse_rule(line) {
                saved.chains.get_mut(chain).unwrap().push(rule);
            }
        }
    }

    #[test]
    fn our_chains_are_created_and_removed_without_changing_others() {
        let before = SavedTable::parse(FOREIGN, Table::Filter);
        assert_eq!(before.foreign_rules(), 2);
        assert!(!before.has_ours());
        let mut saved = before.clone();
        let missing = saved.faults(&config(), Table::Filter, Family::V4);
        assert_eq!(missing, ["our chains in the table filter of IPv4 were missing"]);
        for _ in 0..2 {
            let text = saved.build_script(&config(), Table::Filter, Family::V4);
            carry_out(&mut saved, &text);
            assert_eq!(saved.faults(&config(), Table::Filter, Family::V4), [""; 0]);
            assert_eq!(saved.throttle_per_minute(), Some(7));
        }
        let faster = RulesetConfig { throttle_per_minute: 9, ..config() };
        assert_eq!(
            saved.faults(&faster, Table::Filter, Family::V4),
            ["the rules of chain NETGUARD-RATE (IPv4) were altered"]
        );
        for rule in saved.chains.values_mut().flatten() {
            rule.comment = rule.comment.take().map(|comment| comment.replace("netguard ", "netguard 1"));
        }
        assert_eq!(
            saved.faults(&config(), Table::Filter, Family::V4),
            ["our chains in the table filter of IPv4 had the rules of another version"]
        );
        let text = saved.removal_script(Table::Filter);
        carry_out(&mut saved, &text);
        assert_eq!(saved, before);
        assert_eq!(saved.removal_script(Table::Filter), "");
    }

    #[test]
    fn a_jump_must_be_the_first_rule_and_the_only_one() {
        let mut whole = SavedTable::parse(FOREIGN, Table::Filter);
        let text = whole.build_script(&config(), Table::Filter, Family::V4);
        carry_out(&mut whole, &text);
        let faults = |change: &dyn Fn(&mut Vec<SavedRule>)| {
            let mut saved = whole.clone();
            change(saved.chains.get_mut("INPUT").unwrap());
            let faults = saved.faults(&config(), Table::Filter, Family::V4);
            let text = saved.build_script(&config(), Table::Filter, Family::V4);
            carry_out(&mut saved, &text);
            assert_eq!(saved.faults(&config(), Table::Filter, Family::V4), [""; 0]);
            faults
        };
        for (change, what) in [
            (&|rules: &mut Vec<SavedRule>| rules.swap(0, 1) as _, "was not the first rule"),
            (&|rules: &mut Vec<SavedRule>| rules.push(rules[0].clone()) as _, "was there several times"),
            (&|rules: &mut Vec<SavedRule>| drop(rules.remove(0)) as _, "was missing"),
            (&|rules: &mut Vec<SavedRule>| rules[0].text.insert_str(0, "-i eth0 ") as _, "was altered"),
        ] as [(&dyn Fn(&mut Vec<SavedRule>), &str); 4]
        {
            assert_eq!(faults(change), [format!("the jump from INPUT to NETGUARD-IN (IPv4) {what}")]);
        }
    }

    proptest! {
        #[test]
        fn any_listing_is_read_without_panic(listing in "(\\*filter\n|:[A-Z-]{0,12} |-A [A-Z]{1,9} |\\[[0-9:]{0,30}\\] |[ -~]|\n|-j NETGUARD-IN\n){0,60}") {
            let saved = SavedTable::parse(&listing, Table::Filter);
            let _ = saved.faults(&config(), Table::Filter, Family::V6);
            let _ = saved.build_script(&config(), Table::Filter, Family::V6);
            saved.add_counters(&mut Counters::default());
        }
    }
}
