//! The evidence for a decision, and where it holds.

use crate::{
    parts::{
        Column, Moment, Tone, active_badge, attack_title, badge, count, counted, format_length, host_link,
        link, prose, table, technique,
    },
    untrusted::text,
};
use maud::{Html, html};
use netguard_core::{
    identity::with_short_names,
    kind::{Category, kind_title},
};
use netguard_proto::json::{Decision, ExplainedDecision, Explanation};

/// Hosts that are listed for a decision.
const MAX_HOSTS: usize = 50;

/// Returns the cards with what the judges know now, the evidence at the time of a decision, and the balances.
pub(super) fn evidence(shown: Option<&ExplainedDecision>, explanation: &Explanation, now: Moment) -> Html {
    let is_about_end =
        |note: &&str| explanation.decisions.iter().any(|it| !it.active && note.contains(&it.decision.id));
    let (ends, notes): (Vec<&str>, Vec<&str>) =
        explanation.plain_notes().filter(|note| !explanation.is_heading(note)).partition(is_about_end);
    let scores: Vec<&str> = explanation.score_notes().collect();
    // The heading of the page names it already.
    let subject = shown.map(|it| format!("{}: ", it.decision.target)).unwrap_or_default();
    let list = |notes: &[&str]| {
        html! { ul.lines { @for note in notes { li.capital { (prose(&with_short_names(note.strip_prefix(&subject).unwrap_or(note)))) } } } }
    };
    html! {
        div.columns {
            section #current data-part {
                @if !explanation.notes.is_empty() {
                    h2 { "What is known now" }
                    @if !notes.is_empty() { (list(&notes)) }
                    @if !scores.is_empty() {
                        details {
                            summary { "Scores now" }
                            p.hint { "Points fade as evidence gets older, so those of now differ from the score at a decision." }
                            (list(&scores))
                        }
                    }
                    @if !ends.is_empty() { details { summary { "How earlier decisions ended" } (list(&ends)) } }
                }
            }
            section #evidence data-part { @if let Some(explained) = shown { (decided(explained, now)) } }
        }
        section #balances data-part {
            @for balance in &explanation.balances {
                h2.capital { (text(&balance.heading)) }
                dl { @for row in &balance.rows { dt { (text(&row.points)) } dd { (text(&row.words)) } } }
            }
        }
    }
}

fn decided(explained: &ExplainedDecision, now: Moment) -> Html {
    let decision = &explained.decision;
    html! {
        div.head {
            h2 { "Evidence: " (text(&attack_title(decision))) }
            @if explained.active { (active_badge(decision)) } @else { (badge(Tone::Neutral, "ended")) }
        }
        (facts(explained, now))
        @if let Some(page) = &explained.trace_url { p { a rel="noreferrer" href=(page) { "Open the trace" } } }
        @if !decision.claims.is_empty() { (claims(decision, now)) }
        @if !decision.score_parts.is_empty() {
            details { summary { "Scores at the decision" } p { (prose(&decision.reason)) } (score(decision)) }
        }
        details {
            summary { "Timing, trace and flows" }
            (timeline(explained))
            dl {
                dt { "Id" } dd { code { (text(&decision.id)) } }
                dt { "Origin" } dd { (decision.origin) }
                @if !decision.simulated && !explained.because.is_empty() { dt { "Why in force" } dd { (prose(&explained.because)) } }
                @if let Some(trace) = &decision.trace_id { dt { "Trace" } dd { code { (text(trace)) } } }
                @if !decision.sample_flows.is_empty() {
                    dt { "Flows" } dd { @for flow in &decision.sample_flows { code { (text(flow)) } " " } }
                }
            }
        }
    }
}

/// Shows the way from the first packet to the last kernel.
fn timeline(explained: &ExplainedDecision) -> Html {
    let decision = &explained.decision;
    let last = explained.hosts.iter().filter(|host| host.effective).map(|host| host.effective_at_us).max();
    let steps = [
        (decision.first_packet_at_us, "first packet"),
        (decision.threshold_at_us, "threshold"),
        (decision.created_at_us, "decided"),
        (last.unwrap_or_default(), "in the last kernel"),
    ];
    html! {
        p {
            @for (number, (at, step)) in steps.into_iter().filter(|(at, _)| *at > 0).enumerate() {
                @if number > 0 { " → " }
                (Moment::precise(at)) " " (step)
            }
        }
    }
}

fn facts(explained: &ExplainedDecision, now: Moment) -> Html {
    let decision = &explained.decision;
    html! {
        dl {
            dt { "About" } dd { (text(&decision.target_text())) }
            @if !decision.closed_endpoints.is_empty() { dt { "Closes" } dd { (text(&decision.closed_endpoints.join(", "))) } }
            dt { "Decided" } dd { (now.minute(decision.created_at_us)) ", " (now.since(decision.created_at_us)) }
            @if explained.active { dt { "Ends" } dd { (now.until(decision.expires_at_us)) } }
            @if decision.simulated && !explained.because.is_empty() { dt { "Why simulated" } dd { (prose(&explained.because)) } }
            @if !decision.sensors.is_empty() {
                dt { "Seen by" }
                dd {
                    @for (number, host) in decision.sensors.iter().enumerate() {
                        @if number > 0 { ", " } a href=(host_link(host)) { (text(host)) }
                    }
                }
            }
            @if !proof(decision.proof).is_empty() { dt { "Proof" } dd { (proof(decision.proof)) } }
            @if decision.proof == "decoy" {
                dt { "Sessions" } dd { a href=(link("/ui/decoys", &[("list", "sessions"), ("source", &decision.target)])) { "what it typed at decoys" } }
            }
            @if !explained.techniques.is_empty() {
                dt { "Techniques" }
                dd { @for named in &explained.named_techniques { (technique(named)) } }
            }
            @if decision.packets > 0 {
                dt { "Stopped" } dd { (count(decision.packets)) " packets, " (count(decision.bytes)) " bytes" }
            }
        }
    }
}

/// Says why the source cannot be forged.
fn proof(name: &str) -> &'static str {
    match name {
        "handshake" => "completed handshakes, so the source is not forged",
        "application" => "an application answered it, so the source is not forged",
        "decoy" => "it used a decoy, so the source is not forged",
        _ => "",
    }
}

fn score(decision: &Decision) -> Html {
    const COLUMNS: [Column; 5] = [
        Column::new("Detection", "", ""),
        Column::new("Measured", "", "number"),
        Column::new("Threshold", "", "number"),
        Column::new("Sensors", "", "number wide"),
        Column::new("Points", "", "number"),
    ];
    let rows = html! {
        @for part in &decision.score_parts {
            @let class = Category::of_kinds(&[&part.kind]).name();
            tr {
                th scope="row" { span.key.(class) {} (text(kind_title(&part.kind))) }
                td.number { (count(part.measured)) }
                td.number { (count(part.threshold)) }
                td.number.wide { (part.sensors) }
                td.number { (format!("{:.1}", part.points)) }
            }
        }
    };
    table(
        &html! { "Score at the decision: " (format!("{:.0}", decision.score)) " of 100" },
        &COLUMNS,
        None,
        &rows,
    )
}

fn claims(decision: &Decision, now: Moment) -> Html {
    html! {
        h3 { "It holds for " (decision.claims.len()) " reasons, each until its own end" }
        ul.lines {
            @for claim in &decision.claims {
                li { (now.until(claim.until_us)) " · " (claim.origin) " " (text(&claim.kind)) " · " (text(&claim.reason)) }
            }
        }
    }
}

/// Returns a card that says on which hosts a decision holds. Those on which it does not come first.
pub(super) fn enforcement(shown: Option<&ExplainedDecision>) -> Html {
    const COLUMNS: [Column; 3] = [
        Column::new("Host", "", ""),
        Column::new("In force", "", ""),
        Column::new("Packets stopped", "", "number"),
    ];
    let Some(explained) = shown.filter(|explained| !explained.hosts.is_empty()) else {
        return html! { section #holds data-part {} };
    };
    let mut hosts: Vec<_> = explained.hosts.iter().collect();
    hosts.sort_by_key(|host| (host.effective, std::cmp::Reverse(host.packets)));
    let (effective, all) = explained.host_counts();
    let caption =
        html! { @if hosts.len() > MAX_HOSTS { "The first " (MAX_HOSTS) " of " } (counted(all, "host")) };
    let rows = html! {
        @for host in hosts.iter().take(MAX_HOSTS) {
            tr {
                th scope="row" { a href=(host_link(&host.responder)) { (text(&host.responder)) } }
                td {
                    @if host.effective {
                        (badge(Tone::Good, "yes"))
                        @if let Some(after) = explained.effective_after(host) { " after " (format_length(after)) }
                    } @else { (not_effective(host.disconnected, &host.why_not)) }
                }
                td.number { (count(host.packets)) }
            }
        }
        @for others in &explained.other_hosts {
            tr {
                th scope="row" { a href="/ui/hosts" { (count(others.count.into())) " more" } }
                td { @if others.effective { (badge(Tone::Good, "yes")) } @else { (not_effective(others.disconnected, &others.why_not)) } }
                td.number { (count(others.packets)) }
            }
        }
    };
    html! {
        section #holds data-part {
            h2 { "Where it holds" }
            details open[effective < all] {
                summary { "In force on " (count(effective)) " of " (counted(all, "host")) }
                (table(&caption, &COLUMNS, None, &rows))
            }
        }
    }
}

fn not_effective(is_disconnected: bool, reason: &str) -> Html {
    let (tone, word) = if is_disconnected { (Tone::Warning, "unknown") } else { (Tone::Bad, "no") };
    html! { (badge(tone, word)) " " (prose(reason)) }
}
