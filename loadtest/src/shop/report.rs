//! The result of the demonstration: a table for people, JSON for programs.

use super::buyers::BuyerFigures;
use comfy_table::{ContentArrangement, Table, presets::UTF8_FULL_CONDENSED};
use serde::Serialize;
use std::net::Ipv4Addr;

/// The whole result. Its JSON form is a stable interface that other programs read.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub(super) struct Outcome {
    pub(super) ok: bool,
    pub(super) hosts: usize,
    pub(super) attacks: Vec<AttackOutcome>,
    /// The scraper with many addresses.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) swarm: Option<crate::web::swarm::SwarmFigures>,
    pub(super) buyers: BuyerFigures,
}

/// One attacker, and the decision about it.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub(super) struct AttackOutcome {
    pub(super) name: &'static str,
    pub(super) tool: &'static str,
    pub(super) source: Ipv4Addr,
    /// `None` if nothing was decided.
    pub(super) verb: Option<&'static str>,
    pub(super) kinds: Vec<String>,
    /// A log line of a host that led to the decision.
    pub(super) log_line: Option<String>,
    pub(super) hosts_enforced: usize,
    /// From the first packet of the attacker until the decision was in force on all hosts.
    pub(super) first_packet_to_enforced_ms: Option<f64>,
}

/// Width of the table.
const WIDTH: u16 = 150;

/// Renders the result as a table with the buyers below.
pub(super) fn table(outcome: &Outcome) -> String {
    let mut table = Table::new();
    table
        .load_style(UTF8_FULL_CONDENSED)
        .set_content_arrangement(ContentArrangement::Dynamic)
        .set_width(WIDTH)
        .set_header(["attacker", "decision", "log line behind it", "in force on every host"]);
    for attack in &outcome.attacks {
        let verb =
            attack.verb.map_or("none".to_owned(), |verb| format!("{verb}: {}", attack.kinds.join(", ")));
        let enforced = attack
            .first_packet_to_enforced_ms
            .map_or("no".to_owned(), |ms| format!("{:.1} s after its first packet", ms / 1e3));
        table.add_row([
            format!("{} ({}) from {}", attack.name, attack.tool, attack.source),
            verb,
            attack.log_line.clone().unwrap_or_else(|| "-".to_owned()),
            enforced,
        ]);
    }
    let swarm = outcome
        .swarm
        .map(|it| {
            format!(
                "A scraper with {} addresses got {} pages, and {} challenges.\n",
                it.addresses, it.served, it.refused
            )
        })
        .unwrap_or_default();
    let BuyerFigures { buyers, requests, failed, before_ms, during_ms, .. } = &outcome.buyers;
    let during = during_ms
        .map_or(String::new(), |during| format!(", {:.0} and {:.0} ms during them", during.p50, during.p99));
    format!(
        "{table}\n{swarm}{buyers} buyers: {requests} requests, {failed} failed. Median and 99th percentile of their latency: \
         {:.0} and {:.0} ms without attacks{during}.",
        before_ms.p50, before_ms.p99,
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::figures::Percentiles;

    #[test]
    fn json_form_is_stable() {
        let latency = Percentiles { p50: 12.0, p99: 80.5, max: 90.0 };
        let outcome = Outcome {
            swarm: None,
            ok: true,
            hosts: 3,
            attacks: vec![AttackOutcome {
                name: "scraper",
                tool: "Locust",
                source: Ipv4Addr::new(10, 77, 0, 101),
                verb: Some("throttle"),
                kinds: vec!["shop/shop/scraper".into()],
                log_line: Some("GET /product/7".into()),
                hosts_enforced: 3,
                first_packet_to_enforced_ms: Some(2500.0),
            }],
            buyers: BuyerFigures {
                buyers: 200,
                requests: 9_000,
                failed: 0,
                before_ms: latency,
                during_ms: Some(latency),
                failures: Vec::new(),
            },
        };
        assert_eq!(
            serde_json::to_string(&outcome).unwrap(),
            r#"{"ok":true,"hosts":3,"attacks":[{"name":"scraper","tool":"Locust","source":"10.77.0.101","verb":"throttle","kinds":["shop/shop/scraper"],"log_line":"GET /product/7","hosts_enforced":3,"first_packet_to_enforced_ms":2500.0}],"buyers":{"buyers":200,"requests":9000,"failed":0,"before_ms":{"p50":12.0,"p99":80.5,"max":90.0},"during_ms":{"p50":12.0,"p99":80.5,"max":90.0}}}"#
        );
        assert!(table(&outcome).contains("2.5 s after its first packet"));
    }
}
