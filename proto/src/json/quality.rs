//! How good detection was on each day.

use super::format_iso;
use crate::v1;
use schemars::JsonSchema;
use serde::Serialize;

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Quality {
    /// Oldest first. A day without cases is absent.
    pub records: Vec<QualityRecord>,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct QualityRecord {
    /// The start of the day in UTC.
    pub day: Option<String>,
    pub day_us: u64,
    /// Whether it is an imported run of the lab, and not of this fleet.
    pub lab: bool,
    pub figures: Vec<v1::QualityFigure>,
}

/// How a measure of quality is shown to people.
#[derive(Debug, Clone, Copy)]
pub struct QualityMeasure {
    pub name: &'static str,
    pub title: &'static str,
    /// Otherwise it is in seconds.
    pub is_share: bool,
    pub meaning: &'static str,
}

impl QualityMeasure {
    #[rustfmt::skip]
    pub const ALL: [Self; 6] = [
        Self { name: "latency_median", title: "Detection latency, median", is_share: false,
            meaning: "Half of the decisions were made within this time of the attack's first packet." },
        Self { name: "latency_p99", title: "Detection latency, p99", is_share: false,
            meaning: "99% of the decisions were made within this time of the attack's first packet." },
        Self { name: "false_alarms", title: "False alarms", is_share: true,
            meaning: "Of the alerts about attacks that users resolved, those that were false alarms." },
        Self { name: "technique_confirmed", title: "Technique confirmed", is_share: true,
            meaning: "Of the real attacks that users resolved with a technique, those for which NetGuard had named it." },
        Self { name: "engagement", title: "Engagement of decoys", is_share: false,
            meaning: "The median time that sessions stayed at a decoy after their login." },
        Self { name: "believability", title: "Believability of decoys", is_share: true,
            meaning: "Of the sessions that tested for a decoy, those that went on." },
    ];

    /// Returns a value with its unit.
    #[must_use]
    pub fn format(&self, value: f64) -> String {
        match value {
            _ if self.is_share => format!("{}%", (value * 1000.0).round() / 10.0),
            ..1.0 => format!("{} ms", (value * 10_000.0).round() / 10.0),
            _ => format!("{} s", (value * 10.0).round() / 10.0),
        }
    }
}

impl Quality {
    /// Returns the figures of a measure with their records, the newest first.
    #[must_use]
    pub fn of(&self, measure: &QualityMeasure) -> Vec<(&QualityRecord, &v1::QualityFigure)> {
        let all =
            self.records.iter().rev().flat_map(|record| record.figures.iter().map(move |it| (record, it)));
        all.filter(|(_, figure)| figure.measure == measure.name).collect()
    }
}

impl QualityRecord {
    /// Returns the day as `2026-01-31`.
    #[must_use]
    pub fn date(&self) -> &str {
        self.day.as_deref().and_then(|day| day.get(..10)).unwrap_or_default()
    }
}

impl From<v1::Quality> for Quality {
    fn from(quality: v1::Quality) -> Self {
        let records = quality.records.into_iter().map(|v1::QualityRecord { day, lab, figures }| {
            QualityRecord { day: format_iso(day), day_us: day, lab, figures }
        });
        Self { records: records.collect() }
    }
}
