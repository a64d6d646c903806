//! Rules for forwarded SYNs that were addressed to a shielded service before DNAT. A source has to repeat its first one.

use super::{NEW_TCP, Rule};
use crate::backend::iptables::sets::Family;

/// Returns the rule that sends forwarded SYNs to their challenge if they were noted before DNAT.
pub(super) fn noted_syn_rule(family: Family) -> Rule {
    let noted = format!("{NEW_TCP} -m set --match-set {}", noted_syns(family));
    Rule::new("noted syn", &noted, "-j NETGUARD-SYN-CHALLENGE")
}

pub(super) fn syn_challenge_rules(family: Family) -> Vec<Rule> {
    vec![
        // A flood would otherwise fill the set, and further SYNs would pass.
        Rule::new("forget", "", &format!("-j SET --del-set {}", noted_syns(family))),
        Rule::new("challenge", "", "-j NETGUARD-UDP-CHALLENGE"),
        Rule::new("rate", "", "-g NETGUARD-CONNECTION-RATE"),
    ]
}

/// Returns the set of noted SYNs, with the fields of a packet that form its key.
pub(super) fn noted_syns(family: Family) -> String {
    format!("netguard-syn{} src,src", family.digit())
}
