//! What happened in a period.

use super::{Campaign, IntelMatch, Location, LocationSource, Technique, format_iso, text::known};
use crate::v1;
use schemars::JsonSchema;
use serde::Serialize;
use std::collections::BTreeMap;

shown! {
    /// The counts of some decisions, with simulated and ended ones, and without those of imported lists.
    #[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, JsonSchema)]
    pub struct Tally from wire: v1::Tally {
        pub decisions: u64,
        /// The different addresses and prefixes among their targets.
        pub attackers: u64,
        /// Packets that were stopped in the period, also by earlier decisions.
        pub packets: u64,
        /// Those of the decisions that were simulated.
        pub simulated: u64,
        /// Those of the decisions that shield a service, and so name no attacker.
        pub shields: u64,
    }
}

shown! {
    /// An imported list, in the place of its decisions.
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct ImportedList from wire: v1::ImportedList {
        pub name: String,
        pub actor: String,
        pub at: Option<String> = format_iso(wire.at),
        pub at_us: u64 = wire.at,
        pub decisions: u64,
    }
}

shown! {
    /// A step of a series.
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Step from step: v1::Step {
        pub since: Option<String> = format_iso(step.since),
        pub since_us: u64 = step.since,
        pub until: Option<String> = format_iso(step.until),
        pub until_us: u64 = step.until,
        #[serde(flatten)]
        pub total: Tally = step.total.unwrap_or_default().into(),
        pub by_category: BTreeMap<String, Tally> =
            step.by_category.into_iter().map(|(name, tally)| (name, tally.into())).collect(),
        /// Whether the history does not reach back to its beginning, or has lost events in it.
        pub incomplete: bool = step.is_incomplete,
    }
}

/// A row of a ranking. It has the one of `kind`, `source`, `country`, `asn`, `host` and `service` by which it is ranked.
#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
pub struct Ranked {
    /// The value by which it is ranked, as a filter takes it.
    #[serde(skip)]
    pub key: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kind: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
    /// For a source or a host, the service of most of its decisions.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub service: Option<String>,
    #[serde(flatten)]
    pub location: Option<Location>,
    #[serde(flatten)]
    pub tally: Tally,
}

/// The counts of a period. Rankings begin with the most decisions.
#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
pub struct Report {
    pub since: Option<String>,
    pub since_us: u64,
    pub until: Option<String>,
    pub until_us: u64,
    #[serde(flatten)]
    pub total: Tally,
    /// The period of the same length before this one; null if the history does not reach back that far.
    pub previous: Option<Tally>,
    /// The number of decisions with each kind. A decision can have several.
    pub by_kind: BTreeMap<String, u64>,
    pub by_category: BTreeMap<String, Tally>,
    pub top_kinds: Vec<Ranked>,
    pub top_sources: Vec<Ranked>,
    /// Those of the sources that had logged in or used a website before a decision about them. Missing if there are none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub likely_mistakes: Vec<Ranked>,
    pub top_countries: Vec<Ranked>,
    pub top_networks: Vec<Ranked>,
    pub top_hosts: Vec<Ranked>,
    pub top_services: Vec<Ranked>,
    /// For each ranking that is cut, the number of all its rows.
    pub cut: BTreeMap<&'static str, u64>,
    pub series: Vec<Step>,
    /// The decisions that imports made, and the packets that such decisions stopped.
    pub imported: u64,
    pub imported_packets: u64,
    pub imports: Vec<ImportedList>,
    /// The largest campaigns, the techniques with the most decisions, and the newest matches of feeds.
    pub campaigns: Vec<Campaign>,
    pub techniques: Vec<Technique>,
    pub matches: Vec<IntelMatch>,
    /// What the report lacks, a sentence each.
    pub notes: Vec<String>,
    pub locations: LocationSource,
}

impl From<v1::Ranked> for Ranked {
    fn from(row: v1::Ranked) -> Self {
        Self {
            key: row.key,
            service: known(row.service),
            location: row.location.map(Into::into),
            tally: row.tally.unwrap_or_default().into(),
            ..Self::default()
        }
    }
}

impl From<v1::Report> for Report {
    fn from(report: v1::Report) -> Self {
        let mut cut = BTreeMap::new();
        cut.extend(
            (report.campaigns_total > report.campaigns.len() as u64)
                .then_some(("campaigns", report.campaigns_total)),
        );
        cut.extend(
            (report.matches_total > report.matches.len() as u64).then_some(("matches", report.matches_total)),
        );
        // `name` puts the key of a row into the field that is named after the ranking.
        let mut rows = |field, ranking: Option<v1::Ranking>, name: fn(&mut Ranked, Option<String>)| {
            let v1::Ranking { rows, total } = ranking.unwrap_or_default();
            cut.extend((total > rows.len() as u64).then_some((field, total)));
            let named = |mut row: Ranked| {
                let key = row.key.clone();
                name(&mut row, Some(key));
                row
            };
            rows.into_iter().map(Ranked::from).map(named).collect::<Vec<_>>()
        };
        let categories = rows("by_category", report.categories, |_, _| ());
        let top_kinds = rows("top_kinds", report.kinds, |row, key| row.kind = key);
        Self {
            since: format_iso(report.since),
            since_us: report.since,
            until: format_iso(report.until),
            until_us: report.until,
            total: report.total.unwrap_or_default().into(),
            previous: report.previous.map(Into::into),
            by_kind: top_kinds.iter().map(|row| (row.key.clone(), row.tally.decisions)).collect(),
            by_category: categories.into_iter().map(|row| (row.key, row.tally)).collect(),
            top_kinds,
            top_sources: rows("top_sources", report.sources, |row, key| row.source = key),
            likely_mistakes: rows("likely_mistakes", report.likely_mistakes, |row, key| row.source = key),
            top_countries: rows("top_countries", report.countries, |row, key| {
                row.location.get_or_insert_default().country = key;
            }),
            top_networks: rows("top_networks", report.networks, |row, key| {
                row.location.get_or_insert_default().asn = key.and_then(|key| key.parse().ok());
            }),
            top_hosts: rows("top_hosts", report.hosts, |row, key| row.host = key),
            top_services: rows("top_services", report.services, |row, key| row.service = key),
            cut,
            series: report.series.into_iter().map(Into::into).collect(),
            imported: report.imported,
            imported_packets: report.imported_packets,
            imports: report.imports.into_iter().map(Into::into).collect(),
            campaigns: report.campaigns.into_iter().map(Into::into).collect(),
            techniques: report.techniques.into_iter().map(Into::into).collect(),
            matches: report.matches.into_iter().map(Into::into).collect(),
            notes: report.notes,
            locations: report.locations.unwrap_or_default().into(),
        }
    }
}
