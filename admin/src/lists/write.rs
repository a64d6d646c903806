//! Writes lists for other programs.

use super::{
    ListFormat,
    disjoint::{AddressRange, make_disjoint},
    row::Row,
};
use crate::escape;
use netguard_intel::lists::csv::{Quoting, record};
use std::fmt::Write as _;

/// Maximum timeout that ipset accepts: its kernel module counts milliseconds in 32 bits.
const MAX_IPSET_TIMEOUT: u64 = 2_147_483;

/// Writes the rows in a format; `Auto` is text.
#[must_use]
pub fn write(format: ListFormat, rows: &[Row]) -> String {
    match format {
        ListFormat::Auto | ListFormat::Text | ListFormat::Netset => {
            let mut text = format!("# NetGuard: {} blocked\n", rows.len());
            for row in rows {
                text.push_str(&row.target);
                text.push('\n');
            }
            text
        }
        ListFormat::Csv => csv(rows),
        ListFormat::Json => json(rows),
        ListFormat::Crowdsec => crowdsec(rows),
        ListFormat::Ipset => ipset(rows),
        ListFormat::Nft => nft(rows),
    }
}

fn csv(rows: &[Row]) -> String {
    let mut text = "address,duration,reason,origin\n".to_owned();
    for row in rows {
        let duration = format!("{}s", row.ttl_seconds);
        text.push_str(&record(&[&row.target, &duration, &row.reason, &row.origin], Quoting::Necessary));
        text.push('\n');
    }
    text
}

fn json(rows: &[Row]) -> String {
    let decisions: Vec<_> = rows
        .iter()
        .map(|row| {
            serde_json::json!({
                "address": row.target, "duration": format!("{}s", row.ttl_seconds), "reason": row.reason,
                "origin": row.origin,
            })
        })
        .collect();
    let text = serde_json::json!({ "decisions": decisions }).to_string();
    format!("{}\n", escape::json(&text))
}

/// Writes the input of `cscli decisions import --format json`.
fn crowdsec(rows: &[Row]) -> String {
    let decisions: Vec<_> = rows
        .iter()
        .map(|row| {
            serde_json::json!({
                "value": row.target, "scope": if row.target.contains('/') { "Range" } else { "Ip" }, "type": "ban",
                "duration": format!("{}s", row.ttl_seconds), "reason": row.reason,
            })
        })
        .collect();
    format!("{}\n", escape::json(&serde_json::Value::from(decisions).to_string()))
}

/// Writes the input of `ipset restore`. Each set is filled under a temporary name and then swapped in, so that it
/// contains exactly the sources listed here, and rules that use it never see it half full.
fn ipset(rows: &[Row]) -> String {
    let mut text = String::new();
    for (set, family) in [("netguard-list4", "inet"), ("netguard-list6", "inet6")] {
        for name in [set.to_owned(), format!("{set}-new")] {
            let _ = writeln!(text, "create {name} hash:net family {family} maxelem 1048576 timeout 0 -exist");
        }
        let _ = writeln!(text, "flush {set}-new");
        for row in rows.iter().filter(|row| row.is_ipv4() == (family == "inet")) {
            let timeout = row.ttl_seconds.min(MAX_IPSET_TIMEOUT);
            let _ = writeln!(text, "add {set}-new {} timeout {timeout} -exist", row.target);
        }
        let _ = writeln!(text, "swap {set}-new {set}\ndestroy {set}-new");
    }
    text
}

/// Writes the input of `nft -f`, which runs as one transaction. The table has two sets and no rule. The sets are
/// emptied before they are filled, so that they contain exactly the sources listed here.
fn nft(rows: &[Row]) -> String {
    const SETS: [(&str, &str, bool); 2] = [("list4", "ipv4_addr", true), ("list6", "ipv6_addr", false)];
    let mut text = "table inet netguard_list {\n".to_owned();
    for (set, kind, _) in SETS {
        let _ = writeln!(text, "\tset {set} {{\n\t\ttype {kind}\n\t\tflags interval, timeout\n\t}}");
    }
    text.push_str("}\n");
    for (set, ..) in SETS {
        let _ = writeln!(text, "flush set inet netguard_list {set}");
    }
    text.push_str("table inet netguard_list {\n");
    for (set, kind, ipv4) in SETS {
        let _ = writeln!(text, "\tset {set} {{\n\t\ttype {kind}\n\t\tflags interval, timeout");
        let spans = make_disjoint(
            rows.iter().filter(|row| row.is_ipv4() == ipv4).filter_map(AddressRange::of).collect(),
        );
        let mut own = spans.iter().peekable();
        if own.peek().is_some() {
            text.push_str("\t\telements = {");
            while let Some(span) = own.next() {
                let comma = if own.peek().is_some() { "," } else { " }" };
                let _ = write!(text, " {} timeout {}s{comma}\n\t\t\t", span.to_nft(ipv4), span.ttl_seconds);
            }
            text.truncate(text.trim_end().len());
            text.push('\n');
        }
        text.push_str("\t}\n");
    }
    text.push_str("}\n");
    text
}
