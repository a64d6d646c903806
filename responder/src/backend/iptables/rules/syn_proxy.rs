//! Rules that let `SYNPROXY` complete handshakes for shielded services behind this host, as in the nftables
//! ruleset, which explains them.

use super::{Rule, in_set, in_set_uncounted};
use crate::backend::iptables::sets::Family;

const BARE_ACK: &str = "-p tcp -m tcp --tcp-flags FIN,SYN,RST,PSH,ACK ACK";
const SYNPROXY: &str = "-j SYNPROXY --sack-perm --timestamp --wscale 7 --mss 1460";

/// Returns the rules for packets forwarded to a shielded service. A source that recently completed a handshake
/// passes; any other has to answer a SYN cookie first.
pub(super) fn syn_proxy_rules(family: Family) -> Vec<Rule> {
    vec![
        Rule::new("proven", &proven(family), "-j RETURN"),
        Rule::new("translated", "-m conntrack --ctstate DNAT", "-j RETURN"),
        Rule::new("proxied", "-p tcp -m conntrack --ctstate NEW,INVALID,UNTRACKED", SYNPROXY),
        Rule::new("stray", "-p tcp -m conntrack --ctstate INVALID", "-j DROP"),
    ]
}

/// Returns the rule for the ACK by which `SYNPROXY` completes the handshake with the service.
pub(super) fn untrack_output_rules(family: Family) -> Vec<Rule> {
    let handshake = format!("{BARE_ACK} {} -m addrtype ! --src-type LOCAL", shielded(family));
    vec![Rule::new("own handshake", &handshake, "-j CT --notrack")]
}

fn proven(family: Family) -> String {
    in_set(&format!("proven{}", family.digit()), "src")
}

fn shielded(family: Family) -> String {
    in_set_uncounted(&format!("shield{}", family.digit()), "dst,dst")
}
