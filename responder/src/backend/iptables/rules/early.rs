//! Rules that shield services whose destination this host translates, as in the nftables ruleset, which explains
//! them. They are in the table `raw`, which has its own copies of the chains that filter floods.

use super::{NEW_TCP, Rule, RulesetConfig, hooks, in_set_uncounted, syn_challenge::noted_syns};
use crate::backend::iptables::sets::Family;

impl RulesetConfig {
    pub(super) fn early_rules(&self, family: Family) -> Vec<Rule> {
        let f = family.digit();
        let shielded = in_set_uncounted(&format!("shield{f}"), "dst,dst");
        let unproven = format!("{NEW_TCP} {shielded} -m set ! --match-set netguard-proven{f} src");
        let mut rules = vec![hooks::loopback_rule(family), hooks::management_rule(family)];
        // ICMP has no ports that could be published.
        rules.extend(self.flood_rules(family).filter(|rule| rule.target() != "NETGUARD-ICMP-RATE"));
        rules.push(hooks::datagram_rule(family));
        rules.push(Rule::new(
            "note syn",
            &unproven,
            &format!("-j SET --add-set {} --exist", noted_syns(family)),
        ));
        rules
    }
}
