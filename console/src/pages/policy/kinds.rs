//! The table of detections, with their thresholds, modes and recent decisions.

use super::cards::mode_badge;
use crate::{
    change::{Act, Change, policy::Settings},
    parts::{Column, DECISIONS, count, counted, format_length, link, table},
    session::Visitor,
    untrusted::text,
};
use maud::{Html, html};
use netguard_core::{
    kind::{Category, Kind, kind_title},
    policy::{Mode, Policy, first_row},
};
use netguard_proto::v1::{GetReportRequest, Period, PolicyDocument};
use serde_json::Value;
use std::collections::BTreeSet;

/// Rules of packs in the table.
const MAX_RULES: usize = 100;
/// The period of the recent decisions.
const RANGE: &str = "7d";
const RANGE_SECONDS: u64 = 7 * 86_400;
const COLUMNS: [Column; 5] = [
    Column::new("Detection", "", ""),
    Column::new("Threshold", "", "grows"),
    Column::new("Mode", "", ""),
    Column::new("Decisions in 7 d", "", "number"),
    Column::new("Change", "", ""),
];

pub(super) async fn card(visitor: &Visitor, policy: &PolicyDocument, settings: &Settings) -> Html {
    let period = Some(Period { seconds: RANGE_SECONDS, ..Period::default() });
    let report = visitor.report(GetReportRequest { period, ..GetReportRequest::default() }).await;
    let hits = report.as_ref().ok().map(|report| &report.by_kind);

    let built_in: Vec<&str> =
        Kind::BUILT_IN.iter().filter(|it| first_row(**it).is_some()).map(|it| it.name()).collect();
    let named = settings.0.get("kinds").and_then(Value::as_object).into_iter().flat_map(|kinds| kinds.keys());
    let others = named.chain(hits.into_iter().flat_map(|hits| hits.keys())).map(String::as_str);
    let others: BTreeSet<&str> =
        others.filter(|name| Kind::is_name(name) && !built_in.contains(name)).collect();
    let hits_of = |kind: &str| hits.map(|hits| hits.get(kind).copied().unwrap_or_default());
    let group = |category: Category| {
        let all = built_in.iter().chain(others.iter().take(MAX_RULES)).copied();
        let kinds: Vec<&str> = all.filter(|kind| Category::of_kinds(&[kind]) == category).collect();
        let rows = html! { @for kind in &kinds { (row(kind, policy, settings, hits_of(kind), visitor.is_owner())) } };
        let decisions: u64 = kinds.iter().filter_map(|kind| hits_of(kind)).sum();
        html! {
            @if !kinds.is_empty() {
                details {
                    summary {
                        span.key.(category.name()) {} (category.title()) " "
                        small { (counted(kinds.len(), "detection")) @if decisions > 0 { ", " (counted(decisions, "decision")) " in 7 days" } }
                    }
                    (table(&html! { span.hidden { (category.title()) } }, &COLUMNS, None, &rows))
                }
            }
        }
    };
    html! {
        section #kinds.kinds data-part {
            h2 { "Detections" }
            p.hint {
                "The thresholds include the strictness. Groups of hosts can have their own."
                @if others.len() > MAX_RULES { " Only " (MAX_RULES) " of " (others.len()) " rules of packs are listed." }
                @if let Err(problem) = &report { " Their decisions cannot be counted. " (problem.explanation()) }
            }
            @for category in Category::ALL { (group(category)) }
        }
    }
}

fn row(kind: &str, policy: &PolicyDocument, settings: &Settings, hits: Option<u64>, may_edit: bool) -> Html {
    let (title, defaults, own) = (kind_title(kind), Settings::defaults(kind), settings.own_mode(kind));
    // The cluster also knows the rules of packs, and what an installation has kept from an earlier version.
    let only_reports = (own.is_none() && policy.reporting_kinds.iter().any(|name| name == kind))
        || defaults.is_some_and(|row| Policy::default().needs_enforcing_by_name(row.kind, row.verb_proven));
    let inherited = if only_reports { settings.mode().min(Mode::Simulate) } else { settings.mode() };
    let (class, threshold) = (Category::of_kinds(&[kind]).name(), settings.threshold(kind));
    html! {
        tr {
            th scope="row" { span.key.(class) {} (text(title)) @if title != kind { small { (text(kind)) } } }
            td.grows {
                @if let Some(threshold) = threshold { (count(threshold)) }
                @if let Some(window) = settings.window(kind) { " in " (format_length(window)) }
                small {
                    @match defaults {
                        Some(row) => { (row.measure.name()) }
                        None => { @if threshold.is_none() { "as its pack says" } }
                    }
                }
            }
            td {
                (mode_badge(own.unwrap_or(inherited)))
                @if only_reports { small { "only reports by default" } }
            }
            td.number {
                @match hits {
                    None => { span.quiet { "–" } }
                    Some(0) => { span.quiet { "0" } }
                    Some(hits) => { a href=(link(DECISIONS, &[("range", RANGE), ("kind", kind)])) { (count(hits)) } }
                }
            }
            td.short {
                @if may_edit { a href=(Change::new(Act::SetKind, kind).preview_link()) { "Change" span.hidden { " " (text(title)) } " …" } }
            }
        }
    }
}
