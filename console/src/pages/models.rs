//! `/ui/models`: how far learning is, what it may cost in false alarms, its versions, and whether the fleet has changed.

use crate::{
    change::{Act, Change},
    parts::{
        Bar, Chart, Column, Daily, Moment, Place, Rank, Ranking, Series, Tile, Tone, View, badge, chart,
        count, counted, head, millionths, page, prose, ranking, short_count, table, tiles,
    },
    problem::Problem,
    session::Visitor,
    untrusted::text,
};
use maud::{Html, html};
use netguard_core::identity::with_short_names;
use netguard_proto::{
    json::{ModelDay, ModelDrift, ModelVersion, Models},
    v1,
};

const ALERTS: &str = "/ui/alerts?kind=model&state=all";
/// Measures whose drift is shown.
const MAX_DRIFTED: usize = 8;

pub(super) async fn show(visitor: Visitor, view: View) -> Result<Html, Problem> {
    let models = Models::from(visitor.cluster().list_models(v1::ListModelsRequest {}).await?.into_inner());
    let shown = match view.get("version") {
        "" => models.versions.first(),
        number => Some(
            models.versions.iter().find(|it| it.version.to_string() == number).ok_or(Problem::NotFound)?,
        ),
    };
    let main = html! {
        (head(&html! { "Models" }, &Html::default()))
        (state(&visitor, &models))
        div #numbers data-part { (numbers(&models)) }
        (history(&models.history, visitor.now))
        section #versions data-part { @if shown.is_some() { (versions(&visitor, &models.versions)) } }
        section #version data-part { @if let Some(version) = shown { (details(version)) } }
        (drift(models.drift.as_ref()))
    };
    Ok(page(&visitor, Place::Models, "Models", "models alerts", &main))
}

fn tone(state: &str) -> Tone {
    match state {
        "active" => Tone::Good,
        "learning" | "shadow" | "ready" => Tone::Info,
        "refused" => Tone::Warning,
        _ => Tone::Neutral,
    }
}

fn state(visitor: &Visitor, models: &Models) -> Html {
    let Models { state, windows, needed_windows, days, needed_days, .. } = models;
    let button = |act, label| html! { a.button href=(Change::new(act, "").preview_link()) { (label) " …" } };
    html! {
        section #state.verdict.(tone(state).class()) data-part {
            p { (badge(tone(state), state)) " " @if models.training { (badge(Tone::Info, "training")) " " } (prose(&models.next)) }
            @if state == "learning" {
                dl {
                    dt { "Days" } dd { progress aria-label="Days" value=(days) max=(needed_days) {} (format!(" {days:.1} of {needed_days}")) }
                    dt { "Samples" } dd { progress aria-label="Samples" value=(windows) max=(needed_windows) {} " " (count(*windows)) " of " (count(*needed_windows)) }
                }
            }
            @if let Some(drift) = &models.drift { p { (drift.sentence()) } }
            p.hint { "Models learn the baseline of this fleet from samples of what one address did in one minute. They raise alerts, and never block." }
            @if visitor.may_operate() {
                p.actions {
                    @if state == "off" { (button(Act::ModelsOn, "Switch on")) }
                    @else {
                        // The first training begins by itself, and is refused before that.
                        @if !models.versions.is_empty() && !models.training { (button(Act::TrainModel, "Train now")) }
                        (button(Act::ModelsOff, "Switch off"))
                    }
                }
            }
        }
    }
}

fn numbers(Models { budget, windows, days, .. }: &Models) -> Html {
    let tile = |label, value, note, href: &str| Tile {
        label,
        value,
        note,
        href: href.to_owned(),
        trend: Vec::new(),
    };
    let collected = html! { @if *days < 1.0 { "collected in less than a day" } @else { (format!("collected in {days:.1} days")) } };
    let limit = html! {
        "of at most " (budget.daily_limit) " for " (counted(budget.hosts, "host"))
        @if budget.suppressed_today > 0 { "; " b.bad { (budget.suppressed_today) " more only counted" } }
    };
    tiles(&[
        tile("Samples", short_count(*windows), collected, "#windows"),
        tile(
            "False alarms allowed",
            budget.false_alarms.to_string(),
            html! { "for each host and day" },
            "/ui/policy",
        ),
        tile("Alerts today", budget.alerts_today.to_string(), limit, ALERTS),
    ])
}

fn history(days: &[ModelDay], now: Moment) -> Html {
    let card = |id, title, href: &str, series: &[_], values: fn(&ModelDay) -> Vec<u64>| {
        let series =
            series.iter().map(|&(class, title)| Series { class, title, href: href.to_owned() }).collect();
        let bars = days
            .iter()
            .map(|day| Bar::of_day(day.start_us, values(day), count(values(day).iter().sum::<u64>()), href))
            .collect();
        let daily = Some(Daily { format: &short_count, least_top: 0, has_own_table: false });
        chart(
            &Chart {
                id,
                title,
                series,
                bars,
                daily,
                empty: html! { "None so far." },
                notes: Html::default(),
            },
            now,
        )
    };
    html! {
        div.columns {
            (card("windows", "Samples by day", "#windows", &[("guessing", "Samples")], |day| vec![day.windows]))
            @if days.iter().any(|day| day.alerts + day.suppressed > 0) { (card("raised", "Alerts by day", ALERTS, &[("scans", "Raised"), ("manual", "Beyond the limit")], |day| vec![day.alerts.into(), day.suppressed.into()])) }
        }
    }
}

fn versions(visitor: &Visitor, versions: &[ModelVersion]) -> Html {
    let columns = [
        ("Version", ""),
        ("State", "grows"),
        ("Trained", "wide"),
        ("Accuracy (AUC)", "number"),
        ("Simple rule", "number"),
    ];
    let rows = html! {
        @for it in versions {
            tr {
                th scope="row" { a href={ "/ui/models?version=" (it.version) "#version" } { "Version " (it.version) } }
                td.grows {
                    (badge(tone(&it.state), &it.state)) " " small { (prose(&with_short_names(&it.why))) }
                    @if visitor.may_operate() && it.threshold.is_some() && matches!(it.state.as_str(), "ready" | "retired") {
                        " " a.button href=(Change::new(Act::ActivateModel, it.version.to_string()).preview_link()) { "Activate …" }
                    }
                }
                td.wide { (visitor.now.since(it.trained_at_us)) }
                td.number data-label="AUC" { (it.auc("together")) }
                td.number data-label="simple rule" { (it.auc("rule")) }
            }
        }
    };
    let caption =
        html! { "Each is silent during its shadow phase. To take one back, activate an earlier one." };
    html! { h2 { "Versions" } (table(&caption, &columns.map(|(title, class)| Column::new(title, "", class)), None, &rows)) }
}

fn details(version: &ModelVersion) -> Html {
    let columns =
        [("Model", ""), ("Used", ""), ("AUC", "number"), ("Recall", "number"), ("Loss", "number wide")];
    let rows = html! {
        @for figures in &version.figures {
            @let [name, used, auc, recall, loss] = figures.cells();
            tr {
                th scope="row" { (text(&name)) } td { (used) } td.number { (auc) }
                td.number { (recall) " " progress.wide aria-hidden="true" value=(figures.recall) {} } td.number.wide { (loss) }
            }
        }
    };
    html! {
        h2 { "Version " (version.version) }
        div.columns.apart {
            @if !version.figures.is_empty() {
                div { (table(&html! { (ModelVersion::LEGEND) }, &columns.map(|(title, class)| Column::new(title, "", class)), None, &rows)) }
            }
            div { dl { @for (name, fact) in version.facts() { dt { (name) } dd { (prose(&fact)) } } } }
        }
    }
}

fn drift(drift: Option<&ModelDrift>) -> Html {
    let (measures, limit) = drift.map_or((&[][..], 0.0), |drift| (&drift.measures, drift.limit));
    // The longest bar fills the row, however small its index is.
    let shifted = measures.iter().filter(|it| it.index >= limit / 2.0);
    let rows = shifted.take(MAX_DRIFTED).map(|it| Rank {
        label: text(&it.measure),
        detail: html! { @if it.index >= limit { (badge(Tone::Warning, "drifted")) } },
        href: String::new(),
        value: millionths(it.index),
        shown: format!("{:.2}", it.index),
    });
    let unit = &drift.map(|_| format!("stability index; drift begins at {limit}")).unwrap_or_default();
    let empty = html! {
        @if !measures.is_empty() { "The traffic is much as it was when the model was trained." }
    };
    ranking(&Ranking {
        id: "drift",
        title: "Changes since the training (drift)",
        unit,
        rows: rows.collect(),
        all: None,
        empty,
    })
}

#[cfg(test)]
mod tests;
