//! The content of a report for people, before it has a style. No text is escaped yet.

use crate::json::{Location, Ranked, Report, Step, Tally};
use netguard_core::{identity::SpiffeId, kind::kind_title, net::service_title, plural::counted};

/// The length of the longest bar of a series, in characters.
const BAR_LENGTH: u64 = 24;
/// The most imports that are named.
const MAX_IMPORTS: usize = 5;
const DAY_MICROS: u64 = 86_400_000_000;

/// A table.
pub(super) struct Section {
    pub(super) title: String,
    /// The names of the columns with words, and of those with numbers.
    pub(super) labels: &'static [&'static str],
    pub(super) counts: &'static [&'static str],
    pub(super) rows: Vec<Row>,
}

pub(super) struct Row {
    pub(super) labels: Vec<String>,
    pub(super) counts: Vec<u64>,
    pub(super) bar: String,
}

/// Returns a time of ISO 8601 as `2026-01-31 08:00`.
pub(super) fn minute(time: Option<&str>) -> String {
    time.and_then(|time| time.get(..16)).unwrap_or("?").replace('T', " ")
}

/// Returns the totals, a sentence each.
pub(super) fn totals(report: &Report) -> Vec<String> {
    let compared = |name: &str, count: fn(&Tally) -> u64| {
        let now = count(&report.total);
        let change = match report.previous.as_ref().map(count) {
            None => String::new(),
            Some(before) if before == now => " (as in the period before)".to_owned(),
            Some(before) if before < now => format!(" (up from {before} in the period before)"),
            Some(before) => format!(" (down from {before} in the period before)"),
        };
        format!("{name}: {now}{change}")
    };
    let Tally { decisions, simulated, shields, .. } = report.total;
    let mut lines =
        vec![compared("Attackers", |tally| tally.attackers), compared("Decisions", |tally| tally.decisions)];
    if simulated > 0 {
        lines.push(format!("Simulated: {simulated} of {decisions} decisions, which stopped nothing"));
    }
    if shields > 0 {
        lines.push(format!("Flood filters: {shields} of {decisions} decisions, which name no attacker"));
    }
    lines.push(compared("Packets stopped", |tally| tally.packets));
    if report.imported > 0 || report.imported_packets > 0 {
        let (entries, packets) =
            (counted(report.imported, "new entry"), counted(report.imported_packets, "packet"));
        lines.push(format!("Imported lists, counted apart: {entries}, {packets} stopped"));
    }
    lines
}

/// Returns the tables that have rows.
pub(super) fn sections(report: &Report) -> Vec<Section> {
    let ranking = |title: &str,
                   field: &str,
                   rows: &[Ranked],
                   labels: &'static [&'static str],
                   words: fn(&Ranked) -> Vec<String>| {
        let row = |row: &Ranked| Row { labels: words(row), counts: counts(&row.tally), bar: String::new() };
        let cut = report.cut.get(field).map(|all| format!(" (the first {} of {all})", rows.len()));
        let title = format!("{title}{}", cut.unwrap_or_default());
        Section { title, labels, counts: COUNTS, rows: rows.iter().map(row).collect() }
    };
    let mut sections = vec![
        ranking(LIKELY_MISTAKES, "likely_mistakes", &report.likely_mistakes, SOURCE_LABELS, source),
        series(report),
        ranking("Kinds", "top_kinds", &report.top_kinds, &["kind", "attack"], |row| {
            let title = Some(kind_title(&row.key)).filter(|title| *title != row.key);
            vec![row.key.clone(), title.unwrap_or_default().to_owned()]
        }),
        ranking("Sources", "top_sources", &report.top_sources, SOURCE_LABELS, source),
        ranking("Countries", "top_countries", &report.top_countries, &["country"], |row| {
            vec![row.key.clone()]
        }),
        ranking("Networks", "top_networks", &report.top_networks, &["network"], |row| vec![network(row)]),
        ranking("Attacked hosts", "top_hosts", &report.top_hosts, &["host"], |row| vec![row.key.clone()]),
        ranking("Attacked services", "top_services", &report.top_services, &["service"], |row| {
            vec![service(row)]
        }),
        imports(report),
    ];
    sections.extend(intelligence(report));
    sections.retain(|section| !section.rows.is_empty());
    sections
}

/// Returns what the report lacks, and the credit of the database of locations.
pub(super) fn notes(report: &Report) -> Vec<String> {
    let mut notes: Vec<String> = report.notes.iter().map(|note| format!("Note: {note}")).collect();
    let locations = &report.locations;
    if !locations.problem.is_empty() {
        notes.push(format!("Note: {}", locations.problem));
    }
    if !locations.credit.is_empty() {
        let day = locations.created_at.as_deref().and_then(|time| time.get(..10));
        let day = day.map(|day| format!(", of {day}")).unwrap_or_default();
        notes.push(format!("Countries and networks: {}{day}", locations.credit));
    }
    notes
}

const LIKELY_MISTAKES: &str = "Likely false positives: these addresses also logged in or used a website";
const SOURCE_LABELS: &[&str] = &["source", "country", "network", "service"];
const COUNTS: &[&str] = &["decisions", "simulated", "attackers", "packets"];

fn counts(tally: &Tally) -> Vec<u64> {
    vec![tally.decisions, tally.simulated, tally.attackers, tally.packets]
}

fn source(row: &Ranked) -> Vec<String> {
    let country = row.location.as_ref().and_then(|location| location.country.clone());
    vec![row.key.clone(), country.unwrap_or_default(), network(row), service(row)]
}

fn network(row: &Ranked) -> String {
    let Some(Location { asn: Some(asn), as_name, .. }) = &row.location else { return String::new() };
    as_name.as_ref().map_or_else(|| format!("AS{asn}"), |name| format!("AS{asn} {name}"))
}

fn service(row: &Ranked) -> String {
    row.service.as_deref().map(service_title).unwrap_or_default().to_owned()
}

fn series(report: &Report) -> Section {
    let most = report.series.iter().map(|step| step.total.decisions).max().unwrap_or(0);
    let has_days = report.series.iter().any(|step| step.until_us.saturating_sub(step.since_us) >= DAY_MICROS);
    let row = |step: &Step| {
        let mut since = minute(step.since.as_deref());
        if has_days && step.since_us.is_multiple_of(DAY_MICROS) {
            since.truncate("2026-01-31".len());
        }
        let length = step.total.decisions.saturating_mul(BAR_LENGTH).div_ceil(most.max(1));
        Row {
            labels: vec![since, if step.incomplete { "incomplete" } else { "" }.to_owned()],
            counts: counts(&step.total),
            bar: (0..length).map(|_| '\u{2588}').collect(),
        }
    };
    // The time before the history began would read as a time without attacks.
    let steps = report.series.iter().skip_while(|step| step.incomplete && step.total == Tally::default());
    let rows = steps.filter(|_| most > 0).map(row).collect();
    Section { title: "Over time".to_owned(), labels: &["from (UTC)", "history"], counts: COUNTS, rows }
}

/// Returns the tables of techniques, campaigns and matches.
fn intelligence(report: &Report) -> [Section; 3] {
    let section = |title: &str, field: &str, labels, counts, rows: Vec<Row>| {
        let cut = report.cut.get(field).map(|all| format!(" (the first {} of {all})", rows.len()));
        Section { title: format!("{title}{}", cut.unwrap_or_default()), labels, counts, rows }
    };
    let row = |labels, counts| Row { labels, counts, bar: String::new() };
    let techniques = report.techniques.iter().map(|it| {
        row(vec![it.id.clone(), it.name.clone(), it.tactic.clone()], vec![it.decisions.unwrap_or(0)])
    });
    let campaigns = report.campaigns.iter().map(|it| {
        row(vec![it.id.clone(), it.main_traits(), it.actor.clone()], vec![it.source_count, it.decisions])
    });
    let matches = report
        .matches
        .iter()
        .map(|it| row(vec![minute(it.at.as_deref()), it.host.clone(), it.reason.clone()], Vec::new()));
    [
        section(
            "Techniques",
            "techniques",
            &["id", "technique", "tactic"],
            &["decisions"],
            techniques.collect(),
        ),
        section(
            "Campaigns",
            "campaigns",
            &["id", "shared", "actor"],
            &["sources", "decisions"],
            campaigns.collect(),
        ),
        section("Matches of feeds", "matches", &["at (UTC)", "host", "match"], &[], matches.collect()),
    ]
}

fn imports(report: &Report) -> Section {
    let rows = report.imports.iter().take(MAX_IMPORTS).map(|list| Row {
        labels: vec![
            minute(list.at.as_deref()),
            list.name.clone(),
            list.actor.parse::<SpiffeId>().map_or_else(|_| list.actor.clone(), |admin| admin.id),
        ],
        counts: vec![list.decisions],
        bar: String::new(),
    });
    let cut = if report.imports.len() > MAX_IMPORTS {
        format!(" (the newest {MAX_IMPORTS})")
    } else {
        String::new()
    };
    Section {
        title: format!("Imports{cut}"),
        labels: &["at (UTC)", "list", "by"],
        counts: &["entries"],
        rows: rows.collect(),
    }
}
