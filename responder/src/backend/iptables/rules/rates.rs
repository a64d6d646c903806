//! Rules that limit rates: new connections of throttled sources, and datagrams to shielded services.

use super::{DYNAMIC_SIZE, Rule, Table, in_set};
use crate::backend::{
    iptables::sets::Family,
    limits::{
        DATAGRAMS_PER_SOURCE, FIRST_ATTEMPT_DIVISOR, SERVED_BURST, SERVED_PER_MINUTE, THROTTLE_BURST,
        UNCHECKED_PER_SECOND,
    },
};

/// How long the kernel keeps an unused rate, in milliseconds.
const RATE_EXPIRES_MS: u32 = 600_000;
/// How long a dropped attempt is remembered, in milliseconds. A TCP stack repeats the same SYN after 1, 3 and
/// 7 s (RFC 6298 section 5), a scanner hardly ever does.
const ATTEMPT_EXPIRES_MS: u32 = 10_000;
/// Number of sources whose datagrams are counted at a time.
const DATAGRAM_SOURCES: u32 = 1 << 18;

/// Limits new connections of throttled sources. Repeated attempts may use the whole rate, first attempts a
/// part of it.
pub(super) fn rate_rules(per_minute: u32, family: Family) -> Vec<Rule> {
    vec![
        Rule::new(
            &format!("rate {per_minute}/minute"),
            &below_rate_match("rate", per_minute.div_ceil(FIRST_ATTEMPT_DIVISOR), family),
            "-j RETURN",
        ),
        Rule::new("retry", &retry_match(family), "-g NETGUARD-RETRY"),
        Rule::new("over rate", "", "-g NETGUARD-OVER-RATE"),
    ]
}

pub(super) fn retry_rules(per_minute: u32, family: Family) -> Vec<Rule> {
    vec![
        Rule::new("within rate", &below_rate_match("again", per_minute, family), "-j RETURN"),
        Rule::new("over rate", "", "-g NETGUARD-OVER-RATE"),
    ]
}

/// Returns the rules that drop throttled packets. They look the source up again, so that its element counts
/// the packet.
pub(super) fn over_rate_rules(family: Family) -> Vec<Rule> {
    let f = family.digit();
    vec![
        Rule::new("throttled", &in_set(&format!("throttle{f}"), "src"), "-j DROP"),
        Rule::new("throttled prefixes", &in_set(&format!("throttle{f}-net"), "src"), "-j DROP"),
        Rule::new("throttled, expired", "", "-j DROP"),
    ]
}

/// Returns the rules that record the destination and the source of a packet in two sets, since no type of set
/// has both ports. A reply has to match both.
pub(super) fn record_sent_rules(family: Family) -> Vec<Rule> {
    let f = family.digit();
    let icmp = match family {
        Family::V4 => "-p icmp",
        Family::V6 => "-p ipv6-icmp",
    };
    vec![
        Rule::new("icmp", icmp, "-j RETURN"),
        Rule::new("sent to", "", &format!("-j SET --add-set netguard-sent{f} dst,dst --exist")),
        Rule::new("sent from", "", &format!("-j SET --add-set netguard-asked{f} dst,src --exist")),
    ]
}

/// Matches new connections below a rate per source. The name of the hashlimit table contains the rate,
/// because the kernel does not change the rate of an existing table.
fn below_rate_match(name: &str, per_minute: u32, family: Family) -> String {
    format!(
        "-m hashlimit --hashlimit-upto {per_minute}/minute --hashlimit-burst {THROTTLE_BURST} {}",
        hashlimit_options(
            &format!("{name}{}-{per_minute}", family.digit()),
            DYNAMIC_SIZE,
            RATE_EXPIRES_MS,
            family
        )
    )
}

/// Returns the options of a hashlimit table by source. IPv6 is counted per /64, since one host can use all
/// its addresses.
pub(super) fn hashlimit_options(name: &str, size: u32, expires_ms: u32, family: Family) -> String {
    let mask = match family {
        Family::V4 => "",
        Family::V6 => " --hashlimit-srcmask 64",
    };
    format!(
        "--hashlimit-mode srcip --hashlimit-name netguard-{name} --hashlimit-htable-max {size} \
         --hashlimit-htable-expire {expires_ms}{mask}"
    )
}

/// Returns the name of a rate. A packet can pass both `raw` and `filter`, so each of them counts its own.
pub(super) fn rate_name(name: &str, table: Table, family: Family) -> String {
    let prefix = if table == Table::Raw { "early-" } else { "" };
    format!("{prefix}{name}{}", family.digit())
}

/// Matches replies to what was recently sent to a source.
pub(super) fn reply_match(table: Table, family: Family) -> String {
    let f = family.digit();
    let from_queried = format!("-m set --match-set netguard-sent{f} src,src");
    if table == Table::Raw {
        // A reply to a masqueraded query does not have its final port yet.
        return from_queried;
    }
    format!("{from_queried} -m set --match-set netguard-asked{f} src,dst")
}

/// Matches a repeated connection attempt: the limit for the same addresses and ports is one, which the first
/// attempt uses up.
fn retry_match(family: Family) -> String {
    format!(
        "-p tcp -m hashlimit --hashlimit-above 1/minute --hashlimit-burst 1 \
         --hashlimit-mode srcip,srcport,dstport --hashlimit-name netguard-asked{} \
         --hashlimit-htable-max {DYNAMIC_SIZE} --hashlimit-htable-expire {ATTEMPT_EXPIRES_MS}",
        family.digit()
    )
}

/// A datagram does not prove that its source is real, but a client whose first datagram is dropped sends
/// another one. A flood from random sources hardly ever repeats a source while it is remembered. If a flood
/// repeats a single spoofed source, `NETGUARD-UDP-RATE` limits it.
pub(super) fn udp_challenge_rules(table: Table, family: Family) -> Vec<Rule> {
    let f = family.digit();
    let from = |set: &str| format!("-m set --match-set netguard-{set}{f} src");
    let into = |set: &str, how: &str| format!("-j SET --add-set netguard-{set}{f} src{how}");
    vec![
        // The sets have entries for these hosts only while a flood of any packets to a whole host is held
        // off.
        Rule::new("reply", &reply_match(table, family), "-j RETURN"),
        Rule::new("proven", &from("proven"), "-g NETGUARD-UDP-RATE"),
        Rule::new("admitted, renew", &from("known"), &into("known", " --exist")),
        Rule::new("admitted", &from("known"), "-g NETGUARD-UDP-RATE"),
        Rule::new("second", &from("greeted"), "-g NETGUARD-UDP-ADMIT"),
        Rule::new("first", "", &into("greeted", "")),
        Rule::new("dropped", &from("greeted"), "-j DROP"),
        Rule::new(
            "not remembered",
            &format!("-m limit --limit {UNCHECKED_PER_SECOND}/second --limit-burst {UNCHECKED_PER_SECOND}"),
            "-j RETURN",
        ),
        Rule::new("dropped, too many", "", "-j DROP"),
    ]
}

/// If the set of admitted sources is full, the source stays in `greeted` for as long as it keeps sending, so
/// that it is not refused.
pub(super) fn udp_admit_rules(family: Family) -> Vec<Rule> {
    let f = family.digit();
    vec![
        Rule::new("admit", "", &format!("-j SET --add-set netguard-known{f} src")),
        Rule::new("set full", "", &format!("-j SET --add-set netguard-greeted{f} src --exist")),
        Rule::new("rate", "", "-g NETGUARD-UDP-RATE"),
    ]
}

pub(super) fn udp_rate_rules(table: Table, family: Family) -> Vec<Rule> {
    let limit = format!(
        "-m hashlimit --hashlimit-above {DATAGRAMS_PER_SOURCE}/second --hashlimit-burst {DATAGRAMS_PER_SOURCE} {}",
        hashlimit_options(
            &rate_name("datagrams", table, family),
            DATAGRAM_SOURCES,
            ATTEMPT_EXPIRES_MS,
            family
        )
    );
    vec![Rule::new("dropped, over rate", &limit, "-j DROP")]
}

pub(super) fn throttle_rules(family: Family) -> Vec<Rule> {
    let f = family.digit();
    let mut rules = vec![
        // NULL, FIN and XMAS probes: every segment of a connection has SYN, RST or ACK (RFC 9293 section
        // 3.10.7).
        Rule::new("tcp probes", "-p tcp -m tcp --tcp-flags SYN,RST,ACK NONE", "-g NETGUARD-OVER-RATE"),
        Rule::new("tcp existing", "-p tcp -m tcp ! --tcp-flags SYN,ACK SYN", "-j RETURN"),
    ];
    rules.push(Rule::new(
        "served",
        &format!(
            "-p tcp -m set --match-set netguard-served{f} src,dst -m hashlimit \
             --hashlimit-upto {SERVED_PER_MINUTE}/minute --hashlimit-burst {SERVED_BURST} {}",
            hashlimit_options(&format!("served{f}"), DYNAMIC_SIZE, RATE_EXPIRES_MS, family)
        ),
        "-j RETURN",
    ));
    // Requests for echo, router solicitation, timestamp, information and address mask are new; all other
    // messages are replies.
    match family {
        Family::V4 => {
            for kind in [8, 10, 13, 15, 17] {
                rules.push(Rule::new(
                    &format!("icmp request {kind}"),
                    &format!("-p icmp -m icmp --icmp-type {kind}"),
                    "-g NETGUARD-RATE",
                ));
            }
            rules.push(Rule::new("icmp replies", "-p icmp", "-j RETURN"));
        }
        Family::V6 => {
            rules.push(Rule::new("icmp replies", "-p ipv6-icmp -m icmp6 ! --icmpv6-type 128", "-j RETURN"));
        }
    }
    rules.push(Rule::new("existing", &reply_match(Table::Filter, family), "-j RETURN"));
    rules.push(Rule::new("new", "", "-g NETGUARD-RATE"));
    rules
}
