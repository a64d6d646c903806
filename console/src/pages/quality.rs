//! `/ui/quality`: how good detection was on each day. A measure without cases is absent.

use crate::{
    parts::{
        Bar, Chart, Column, Daily, Moment, Place, Series, Tone, View, badge, chart, count, counted, head,
        millionths, page, table,
    },
    problem::Problem,
    session::Visitor,
    untrusted::text,
};
use maud::{Html, html};
use netguard_core::kind::kind_title;
use netguard_proto::{
    json::{Quality, QualityMeasure, QualityRecord},
    v1::{GetQualityRequest, QualityFigure},
};

/// Rows of a table that are shown before it is opened.
const LATEST: usize = 5;

type Figures<'a> = [(&'a QualityRecord, &'a QualityFigure)];

pub(super) async fn show(visitor: Visitor, view: View) -> Result<Html, Problem> {
    let days = view.get("days").parse().unwrap_or(30).clamp(1, 400);
    let quality =
        Quality::from(visitor.cluster().get_quality(GetQualityRequest { days }).await?.into_inner());
    let periods = html! {
        nav.choices aria-label="Period" {
            @for period in [7, 30, 90, 400] { a href={ "/ui/quality?days=" (period) } aria-current=[(period == days).then_some("true")] { (period) " d" } }
        }
    };
    let main = html! {
        (head(&html! { "Quality" }, &periods))
        div #measures.columns data-part {
            @if quality.records.is_empty() { section { p.empty { "There are no cases in these days." } } }
            @for measure in &QualityMeasure::ALL {
                @let figures = quality.of(measure);
                @if !figures.is_empty() { (card(measure, &figures, days.into(), visitor.now)) }
            }
        }
        p.hint {
            "A measure without cases is absent. Cases are decisions, sessions at " a href="/ui/decoys" { "decoys" } ", and "
            a href="/ui/alerts" { "alerts" } " that users resolve. Lab results come from " (crate::parts::prose("`netguard quality import`"))
            ", and say nothing about this fleet. Days are in UTC."
        }
    };
    Ok(page(&visitor, Place::Quality, "Quality", "models", &main))
}

fn card(measure: &QualityMeasure, figures: &Figures<'_>, days: u64, now: Moment) -> Html {
    let href = format!("#{}", measure.name);
    let mut bars = Vec::new();
    for ago in (0..days).rev() {
        let day = (now.0 / Bar::DAY).saturating_sub(ago) * Bar::DAY;
        let (value, cases) = of_all_kinds(figures, day, false);
        bars.push(Bar::of_day(day, vec![value], counted(cases, "case"), &href));
        if let (value, cases @ 1..) = of_all_kinds(figures, day, true) {
            bars.push(Bar::of_day(day, vec![0, value], counted(cases, "case"), &href));
        }
    }
    let mut series = vec![Series { class: "guessing", title: "This fleet", href: href.clone() }];
    if figures.iter().any(|(record, _)| record.lab) {
        series.push(Series { class: "scans", title: "Lab", href });
    }
    let (latest, earlier) = figures.split_at(LATEST.min(figures.len()));
    let notes = html! {
        (rows(measure, measure.meaning, latest))
        @if !earlier.is_empty() { details { summary { (earlier.len()) " more" } (rows(measure, measure.title, earlier)) } }
    };
    let format = &|value| measure.format(value as f64 / 1e6);
    let least_top = millionths(if measure.is_share { 1.0 } else { 0.004 });
    let daily = Some(Daily { format, least_top, has_own_table: true });
    let (id, title, empty) = (measure.name, measure.title, Html::default());
    chart(&Chart { id, title, series, bars, daily, empty, notes }, now)
}

/// Returns the value of a record in millionths, and its cases. A measured 0 counts as 1, so that only days without cases lack a bar.
fn of_all_kinds(figures: &Figures<'_>, day: u64, is_lab: bool) -> (u64, u64) {
    let (mut sum, mut cases) = (0.0, 0_u64);
    for (_, figure) in figures.iter().filter(|(record, _)| (record.day_us, record.lab) == (day, is_lab)) {
        sum += figure.value * figure.cases as f64;
        cases = cases.saturating_add(figure.cases);
    }
    if cases == 0 { (0, 0) } else { (millionths(sum / cases as f64).max(1), cases) }
}

fn rows(measure: &QualityMeasure, caption: &str, figures: &Figures<'_>) -> Html {
    let columns =
        [Column::new("Day", "", ""), Column::new("Value", "", "number"), Column::new("Cases", "", "number")];
    let rows = html! {
        @for (record, figure) in figures {
            tr {
                th scope="row" {
                    (record.date())
                    @if record.lab { " " (badge(Tone::Neutral, "lab result")) }
                    @if !figure.kind.is_empty() { " " small { (text(kind_title(&figure.kind))) } }
                }
                td.number { (measure.format(figure.value)) }
                td.number { (count(figure.cases)) }
            }
        }
    };
    table(&html! { (caption) }, &columns, None, &rows)
}
