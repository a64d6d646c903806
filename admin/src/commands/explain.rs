//! `explain`: shows why something is blocked or not, and on which hosts.

use super::{explain_briefly::Brief, feeds::listings_table, locations};
use crate::{
    Failure,
    cluster::{Cluster, Retry},
    escape,
    moment::{format_duration, time_left},
    output::{Output, View, pairs, table},
};
use netguard_client::trace_url::TraceUrl;
use netguard_core::plural::counted;
use netguard_proto::{
    json::{Decision, ExplainedDecision, Explanation, Technique},
    v1::ExplainRequest,
};
use std::net::IpAddr;

/// Formats a technique with the link to its description.
fn technique(technique: &Technique) -> String {
    format!("{} ({})", technique.title(), technique.url())
}

fn describe(explained: &ExplainedDecision, now: u64) -> String {
    let decision = &explained.decision;
    let mut text = facts(explained, now);
    if !decision.score_parts.is_empty() {
        text.push_str(&score_table(decision));
    }
    if !decision.claims.is_empty() {
        text.push_str(&claims_table(decision, now));
    }
    if !explained.hosts.is_empty() {
        text.push_str(&hosts_table(explained));
    }
    text
}

/// Lists the facts about a decision, one a line.
fn facts(explained: &ExplainedDecision, now: u64) -> String {
    let decision = &explained.decision;
    let state = match (explained.active, decision.simulated) {
        (false, _) => "ended",
        (true, true) => "simulated: shown, not enforced",
        (true, false) if decision.held_by_rollout > 0 => "enforced on its canaries only",
        (true, false) => "enforced",
    };
    let sessions = format!("netguard decoys sessions --source {}", decision.target);
    pairs(&[
        ("decision", decision.id.clone()),
        ("action", format!("{} {}", decision.verb, decision.target_text())),
        ("closes", decision.closed_endpoints.join(", ")),
        ("state", state.to_owned()),
        ("because", explained.because.clone()),
        ("reason", decision.reason.clone()),
        ("origin", decision.origin.to_owned()),
        ("kinds", decision.kinds.join(", ")),
        ("technique", explained.named_techniques.iter().map(technique).collect::<Vec<_>>().join(", ")),
        ("proof", decision.proof.to_owned()),
        ("sessions", if decision.proof == "decoy" { sessions } else { String::new() }),
        ("sensors", decision.sensors.join(", ")),
        ("flows", decision.sample_flows.join(", ")),
        ("first packet", decision.first_packet_at.clone().unwrap_or_default()),
        ("threshold", decision.threshold_at.clone().unwrap_or_default()),
        ("created", decision.created_at.clone().unwrap_or_default()),
        (
            "expires",
            match &decision.expires_at {
                Some(at) if explained.active => {
                    format!("{at} ({} left)", time_left(decision.expires_at_us, now))
                }
                Some(at) => at.clone(),
                None => String::new(),
            },
        ),
        (
            "stopped",
            match decision.packets {
                0 => String::new(),
                packets => format!("{}, {} bytes", counted(packets, "packet"), decision.bytes),
            },
        ),
        ("revision", decision.revision.to_string()),
        ("trace", decision.trace_id.clone().unwrap_or_default()),
        ("trace page", explained.trace_url.clone().unwrap_or_default()),
    ])
}

fn score_table(decision: &Decision) -> String {
    let rows = decision.score_parts.iter().map(|part| {
        [
            part.kind.clone(),
            part.measured.to_string(),
            part.threshold.to_string(),
            part.weight.to_string(),
            part.sensors.to_string(),
            format!("{:.1}", part.points),
        ]
    });
    let parts = table(["DETECTION", "MEASURED", "THRESHOLD", "WEIGHT", "SENSORS", "POINTS"], rows);
    format!("\n\nscore {:.1}\n{parts}", decision.score)
}

fn claims_table(decision: &Decision, now: u64) -> String {
    let rows = decision.claims.iter().map(|claim| {
        [time_left(claim.until_us, now), claim.origin.to_owned(), claim.kind.clone(), claim.reason.clone()]
    });
    format!(
        "\n\nfor {} reasons, each until its own end\n{}",
        decision.claims.len(),
        table(["LEFT", "ORIGIN", "KIND", "REASON"], rows)
    )
}

fn effect_name(is_effective: bool, is_disconnected: bool) -> &'static str {
    match (is_effective, is_disconnected) {
        (true, _) => "yes",
        (false, true) => "unknown",
        (false, false) => "NO",
    }
}

fn hosts_table(explained: &ExplainedDecision) -> String {
    let (effective, all) = explained.host_counts();
    let rows = explained.hosts.iter().map(|host| {
        [
            host.responder.clone(),
            effect_name(host.effective, host.disconnected).to_owned(),
            explained.effective_after(host).map_or_else(String::new, format_duration),
            host.packets.to_string(),
            host.why_not.clone(),
        ]
    });
    let others = explained.other_hosts.iter().map(|others| {
        let effective = effect_name(others.effective, others.disconnected).to_owned();
        [
            format!("{} more", others.count),
            effective,
            String::new(),
            others.packets.to_string(),
            others.why_not.clone(),
        ]
    });
    let (mut rows, mut hint): (Vec<_>, _) = (rows.chain(others).collect(), "");
    if !explained.other_hosts.is_empty() {
        // Each sum follows its examples.
        rows.sort_by_key(|[_, effective, .., why_not]| (effective == "yes", why_not.clone()));
        hint = " (--all-hosts lists each)";
    }
    let hosts = table(["HOST", "EFFECTIVE", "AFTER", "STOPPED", "WHY NOT"], rows);
    format!("\n\neffective on {effective} of {all} hosts{hint}\n{hosts}")
}

impl View for Explanation {
    fn text(&self, now: u64) -> String {
        let mut parts: Vec<_> = self.decisions.iter().map(|explained| describe(explained, now)).collect();
        if parts.is_empty() {
            parts.push(format!("no decision about {}", escape::one_line(&self.query)));
        }
        if !self.listings.is_empty() {
            parts.push(listings_table(&self.listings, now));
        }
        if let Some(location) = &self.location {
            parts.push(pairs(&[
                ("country", location.country.clone().unwrap_or_default()),
                ("network", locations::network(location)),
                ("database", locations::database(&self.locations, now)),
            ]));
        } else if !self.locations.problem.is_empty() && self.query.parse::<IpAddr>().is_ok() {
            parts.push(escape::one_line(&self.locations.problem).into_owned());
        }
        for balance in &self.balances {
            let rows = balance.rows.iter().map(|row| format!("{:>7}  {}", row.points, row.words));
            let lines = [balance.heading.clone()].into_iter().chain(rows);
            parts.push(lines.map(|line| escape::one_line(&line).into_owned()).collect::<Vec<_>>().join("\n"));
        }
        if !self.notes.is_empty() {
            parts.push(
                self.notes
                    .iter()
                    .filter(|note| !self.is_heading(note))
                    .map(|note| format!("- {}", escape::one_line(note)))
                    .collect::<Vec<_>>()
                    .join("\n"),
            );
        }
        parts.join("\n\n")
    }
}

pub(super) async fn fetch(
    query: String,
    traces: Option<TraceUrl>,
    brief: bool,
    cluster: &mut Cluster,
) -> Result<Explanation, Failure> {
    let request = ExplainRequest { what: query.clone(), brief };
    let explained =
        cluster.call(Retry::Safe, async |mut client| client.explain(request.clone()).await).await?;
    let mut explanation = Explanation::new(query, explained);
    for decision in &mut explanation.decisions {
        let trace = traces.as_ref().zip(decision.decision.trace_id.as_ref());
        if let Some((traces, id)) = trace {
            decision.trace_url = traces.for_trace(id);
        }
    }
    Ok(explanation)
}

pub(super) async fn show(
    query: String,
    traces: Option<TraceUrl>,
    (all_hosts, verbose): (bool, bool),
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let brief = !all_hosts && output.host_limit(None).is_some();
    let shown = fetch(query, traces, brief, cluster).await?;
    if verbose || all_hosts { output.show(&shown) } else { output.show(&Brief(shown)) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_proto::v1;

    #[test]
    fn an_address_without_a_decision_has_its_location_with_credit() {
        let day = 86_400_000_000;
        let location = v1::Location { country: "NL".into(), asn: 64_500, as_name: "Example\u{1b}".into() };
        let source = v1::LocationSource { credit: "IPFire".into(), created_at: day, problem: String::new() };
        let answer = v1::Explanation {
            location: Some(location),
            locations: Some(source),
            ..v1::Explanation::default()
        };
        assert_eq!(
            Explanation::new("192.0.2.7".into(), answer).text(4 * day),
            "no decision about 192.0.2.7\n\ncountry   NL\nnetwork   AS64500 Example\\u{1b}\ndatabase  IPFire; 3d old"
        );
    }

    #[test]
    fn the_cluster_says_why_a_decision_is_only_shown() {
        let shown = v1::Decision { id: vec![7; 16], simulated: true, ..v1::Decision::default() };
        let explained = ExplainedDecision::from(v1::ExplainedDecision {
            decision: Some(shown),
            active: true,
            because: "`beacon` only reports".to_owned(),
            ..v1::ExplainedDecision::default()
        });
        let text = describe(&explained, 0);
        let lines: Vec<_> = text.lines().skip(2).take(2).collect();
        assert_eq!(
            lines,
            ["state         simulated: shown, not enforced", "because       `beacon` only reports"]
        );
    }
}
