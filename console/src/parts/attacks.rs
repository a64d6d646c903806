//! Attacks in short words, in charts and in rankings, for all pages that show a report.

use super::{
    Bar, Chart, Column, Moment, Range, Rank, Ranking, Series, Tile, View, change, chart, count, counted,
    decision_end, explain_link, host_link, ranking, short_count, state_badge, table,
};
use crate::untrusted::text;
use maud::{Html, html};
use netguard_core::{
    alert::capitalised,
    escape::one_line,
    kind::{Category, kind_title},
    net::service_title,
};
use netguard_proto::{
    json::{Decision, ImportedList, Location, LocationSource, Ranked, Report, Tally},
    v1::Selection,
};
use std::cmp::Reverse;

/// The page that lists decisions. Its parameters are named like the fields of a selection.
pub(crate) const DECISIONS: &str = "/ui/decisions";

/// The fewest bars of a chart, so that a single one is not wide.
const MIN_BARS: usize = 12;

/// A report, and the parameters that list the same decisions.
#[derive(Clone, Copy)]
pub(crate) struct Shown<'a> {
    pub(crate) report: &'a Report,
    pub(crate) range: &'a Range,
    /// The selection of the report, such as `[("host", "web-1")]`.
    pub(crate) only: &'a [(&'a str, &'a str)],
    pub(crate) now: Moment,
}

/// What attacks are ranked by.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ranks {
    Sources,
    Networks,
    Countries,
    Hosts,
    Services,
    Kinds,
}

impl Ranks {
    pub(crate) const ALL: [Self; 6] =
        [Self::Sources, Self::Networks, Self::Countries, Self::Hosts, Self::Services, Self::Kinds];

    /// Returns its name in addresses and in the report, its parameter, its title and its rows.
    pub(crate) fn of(self, report: &Report) -> (&'static str, &'static str, &'static str, &[Ranked]) {
        match self {
            Self::Sources => ("sources", "source", "Sources", &report.top_sources),
            Self::Networks => ("networks", "asn", "Networks", &report.top_networks),
            Self::Countries => ("countries", "country", "Countries", &report.top_countries),
            Self::Hosts => ("hosts", "host", "Attacked hosts", &report.top_hosts),
            Self::Services => ("services", "service", "Attacked services", &report.top_services),
            Self::Kinds => ("kinds", "kind", "Types of attack", &report.top_kinds),
        }
    }
}

impl Shown<'_> {
    /// Returns the address of the list of these decisions, with further filters.
    pub(crate) fn list(&self, further: &[(&str, &str)]) -> String {
        self.range.link(DECISIONS, &[self.only, further].concat())
    }

    /// Returns the attackers of each step by category. A flood names no attacker, and counts as one. For a single source, it
    /// returns the decisions.
    pub(crate) fn chart(&self, title: &str) -> Html {
        let Self { report, range, only, now } = *self;
        let has =
            |category: &Category| report.by_category.get(category.name()).is_some_and(|it| it.decisions > 0);
        let categories: Vec<_> = Category::ALL.into_iter().filter(has).collect();
        let series = categories.iter().map(|category| Series {
            class: category.name(),
            title: category.title(),
            href: self.list(&[("category", category.name())]),
        });
        let is_one = report.total.attackers == 1 && only.iter().any(|(name, _)| *name == "source");
        let height = |it: &Tally| if is_one { it.decisions } else { it.attackers + it.shields };
        let title = if is_one { "Timeline of decisions" } else { title };
        // The time before the history began would fill the chart of a new fleet.
        let unrecorded =
            report.series.iter().take_while(|step| step.incomplete && step.total == Tally::default()).count();
        let is_begun = unrecorded < report.series.len();
        let skipped = if is_begun { unrecorded.min(report.series.len().saturating_sub(MIN_BARS)) } else { 0 };
        let bars = report.series.iter().skip(skipped).map(|step| {
            let value = |category: &Category| step.by_category.get(category.name()).map_or(0, height);
            Bar {
                since: step.since_us,
                until: step.until_us,
                values: categories.iter().map(value).collect(),
                summary: summarise(&step.total),
                href: Range::Between { since: step.since_us, until: step.until_us }.link(DECISIONS, only),
                is_incomplete: step.incomplete,
            }
        });
        let empty = html! { "No attack " (range.words(now)) "." };
        let notes = html! { @for note in &report.notes { p.hint { (text(&capitalised(note))) "." } } };
        chart(
            &Chart {
                id: "attackers",
                title,
                series: series.collect(),
                bars: bars.collect(),
                daily: None,
                empty,
                notes,
            },
            now,
        )
    }

    /// Returns the tiles of attackers and stopped packets, each against the period before.
    pub(crate) fn tiles(&self) -> [Tile<'static>; 2] {
        let Self { report, range, .. } = *self;
        let counts = |label, href, of: fn(&Tally) -> u64| Tile {
            label,
            value: short_count(of(&report.total)),
            note: change(of(&report.total), report.previous.as_ref().map(of), range.before()),
            href,
            trend: report.series.iter().map(|step| of(&step.total)).collect(),
        };
        [
            counts("Attackers", self.list(&[]), |tally| tally.attackers),
            counts("Packets stopped", self.list(&[("sort", "-packets")]), |tally| tally.packets),
        ]
    }

    /// Returns a ranking by the number of decisions.
    pub(crate) fn ranking(&self, ranks: Ranks, most: usize) -> Html {
        let (id, parameter, title, all_rows) = ranks.of(self.report);
        let rows = all_rows.iter().filter(|row| row.tally.decisions > 0).take(most).map(|row| {
            let (label, detail) = describe(ranks, row);
            let href = match ranks {
                Ranks::Sources => explain_link(&row.key),
                Ranks::Hosts => host_link(&row.key),
                _ => self.list(&[(parameter, &row.key)]),
            };
            Rank { label, detail, href, value: row.tally.decisions, shown: count(row.tally.decisions) }
        });
        let rows: Vec<_> = rows.collect();
        let total =
            self.report.cut.get(format!("top_{id}").as_str()).copied().unwrap_or(all_rows.len() as u64);
        let all = (rows.len() == most && total > most as u64)
            .then(|| ("All".to_owned(), self.range.link("/ui/top", &[self.only, &[("by", id)]].concat())));
        let problem = &self.report.locations.problem;
        let empty = match ranks {
            Ranks::Countries if !problem.is_empty() && self.report.total.attackers > 0 => {
                html! { (super::prose(&capitalised(problem))) "." }
            }
            _ => Html::default(),
        };
        ranking(&Ranking { id, title, unit: "decisions", rows, all, empty })
    }
}

fn summarise(tally: &Tally) -> String {
    let floods =
        if tally.shields > 0 { format!(", {}", counted(tally.shields, "flood")) } else { String::new() };
    format!("{}{floods}, {}", counted(tally.attackers, "attacker"), counted(tally.decisions, "decision"))
}

/// Returns the name of a row, and smaller words about it.
pub(crate) fn describe(ranks: Ranks, row: &Ranked) -> (Html, Html) {
    let location = row.location.clone().unwrap_or_default();
    let service = text(service_title(row.service.as_deref().unwrap_or_default()));
    match ranks {
        Ranks::Sources => (text(&row.key), text(location.country.as_deref().unwrap_or_default())),
        Ranks::Networks => {
            (html! { "AS" (text(&row.key)) }, text(location.as_name.as_deref().unwrap_or_default()))
        }
        Ranks::Countries => (country(&row.key), Html::default()),
        Ranks::Hosts => (text(&row.key), service),
        Ranks::Services => (service, Html::default()),
        Ranks::Kinds => (text(kind_title(&row.key)), Html::default()),
    }
}

/// Returns the code of a country, which the script replaces by its name.
pub(crate) fn country(code: &str) -> Html {
    html! { span data-country=(one_line(code)) { (text(code)) } }
}

/// Returns where an address is in a few characters, such as "NL · AS64500".
pub(crate) fn location(location: Option<&Location>) -> Html {
    let Some(Location { country, asn, as_name }) = location else { return Html::default() };
    let words: Vec<_> = country.iter().cloned().chain(asn.map(|asn| format!("AS{asn}"))).collect();
    html! { small title=[as_name.as_deref().map(one_line)] { (text(&words.join(" · "))) } }
}

/// Credits the database of countries and networks, as its licence requires.
pub(crate) fn location_credit(source: &LocationSource) -> Html {
    let day = source.created_at.as_deref().and_then(|at| at.get(..10));
    html! {
        @if !source.credit.is_empty() {
            p.hint.credit { "Countries and networks: " (text(&source.credit)) @if let Some(day) = day { ", of " (day) } "." }
        }
    }
}

/// Returns the type of an attack in two or three words, such as "Password guessing at SSH".
pub(crate) fn attack_title(decision: &Decision) -> String {
    let Some(kind) = decision.kinds.first() else {
        return if decision.origin == "admin" { "Blocked by hand" } else { "Imported" }.to_owned();
    };
    match decision.service.as_deref() {
        Some(service) => format!("{} at {}", kind_title(kind), service_title(service)),
        None => kind_title(kind).to_owned(),
    }
}

/// Returns an attack in a line: its type, and the first measure of its reason.
pub(crate) fn attack(decision: &Decision) -> Html {
    let reason = decision.reason.as_str();
    let ends = [" within ", " (", "; "].into_iter().chain(decision.service.as_ref().map(|_| " on port "));
    let ends = ends.filter_map(|end| reason.find(end));
    let first =
        ends.min().filter(|_| !decision.kinds.is_empty()).and_then(|end| reason.get(..end)).unwrap_or(reason);
    let class = Category::of_kinds(&decision.kinds).name();
    html! {
        span.key.(class) {} (text(&attack_title(decision)))
        @if !first.is_empty() { span.quiet { span.colon { ": " } (text(first)) } }
    }
}

/// Returns the hosts that saw an attack: one by its name, and several by their number.
pub(crate) fn attacked_hosts(decision: &Decision) -> Html {
    html! {
        @match decision.sensors.as_slice() {
            [] => {}
            [host] => { a href=(host_link(host)) { (text(host)) } }
            hosts => { span title=(one_line(&hosts.join(", "))) { (counted(hosts.len(), "host")) } }
        }
    }
}

/// Returns the newest of some decisions and imports, at most `most`. An import is one row.
pub(crate) fn latest_attacks(
    decisions: &[Decision],
    imports: &[ImportedList],
    most: usize,
    now: Moment,
) -> Html {
    const COLUMNS: [Column; 6] = [
        Column::new("Time", "", ""),
        Column::new("Source", "", ""),
        Column::new("State", "", ""),
        Column::new("Attack", "", "grows"),
        Column::new("Host", "", "wide"),
        Column::new("Ends", "", "wide"),
    ];
    let attacks = decisions.iter().map(|decision| {
        let row = html! {
            th scope="row" { a href=(explain_link(&decision.id)) { (text(&decision.target_text())) } " " (location(decision.location.as_ref())) }
            td { (state_badge(decision, now)) }
            td.grows { (attack(decision)) }
            td.wide.short { (attacked_hosts(decision)) }
            td.wide { (decision_end(decision, now)) }
        };
        (decision.created_at_us, row)
    });
    let lists = imports.iter().map(|list| {
        let row = html! {
            th scope="row" { a href={ (DECISIONS) "?origin=import" } { (counted(list.decisions, "entry")) } }
            td { (super::badge(super::Tone::Info, "imported")) }
            td.grows { "List " (text(&list.name)) @if !list.actor.is_empty() { span.quiet { " by " (super::actor(&list.actor)) } } }
            td.wide {}
            td.wide {}
        };
        (list.at_us, row)
    });
    let mut rows: Vec<_> = attacks.chain(lists).collect();
    rows.sort_by_key(|(at, _)| Reverse(*at));
    let rows =
        html! { @for (at, cells) in rows.iter().take(most) { tr { td { (now.minute(*at)) } (cells) } } };
    table(&html! { span.hidden { "The latest attacks, newest first" } }, &COLUMNS, None, &rows)
}

/// Returns the decisions that the parameters of a page select.
pub(crate) fn selection(view: &View) -> Selection {
    let value = |name| view.get(name).to_owned();
    Selection {
        source: value("source"),
        kind: value("kind"),
        category: value("category"),
        country: view.get("country").to_ascii_uppercase(),
        // A text that is no number selects a network that does not exist.
        asn: match view.get("asn") {
            "" => 0,
            asn => asn.trim_start_matches(['A', 'S', 'a', 's']).parse().unwrap_or(u32::MAX),
        },
        host: value("host"),
        service: view.get("service").to_ascii_lowercase(),
        simulated: view.get("simulated").parse().ok(),
    }
}
