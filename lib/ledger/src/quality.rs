//! How good detection was on each day. Since version 5. Invariant: a figure without a case is absent.

use super::{AlertCommand, Ledger, Outcome, Refusal, context::Context};
use netguard_core::{
    alert::{AlertId, Verdict},
    time::Timestamp,
};
use rpds::RedBlackTreeMapSync;
use serde::Serialize;

/// Number of days that are kept, of the fleet and of the lab each.
pub const QUALITY_DAYS: u32 = 400;
/// Most figures of a command, and most kinds that a day counts.
const MAX_FIGURES: usize = 64;
const MAX_KIND: usize = 64;

/// What a figure is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub enum QualityMeasure {
    LatencyMedian,
    LatencyP99,
    FalseAlarms,
    Engagement,
    Believability,
    TechniqueConfirmed,
}

impl QualityMeasure {
    pub const ALL: [Self; 6] = [
        Self::LatencyMedian,
        Self::LatencyP99,
        Self::FalseAlarms,
        Self::Engagement,
        Self::Believability,
        Self::TechniqueConfirmed,
    ];

    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::LatencyMedian => "latency_median",
            Self::LatencyP99 => "latency_p99",
            Self::FalseAlarms => "false_alarms",
            Self::Engagement => "engagement",
            Self::Believability => "believability",
            Self::TechniqueConfirmed => "technique_confirmed",
        }
    }

    /// Returns whether it is a share of the cases. Otherwise it is a time.
    #[must_use]
    pub const fn is_share(self) -> bool {
        matches!(self, Self::FalseAlarms | Self::Believability | Self::TechniqueConfirmed)
    }
}

/// One measure on one day.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct QualityFigure {
    pub measure: QualityMeasure,
    /// Of false alarms: the kind of the alerts.
    pub kind: String,
    /// Microseconds, or for a share the number of cases to which it applies.
    pub amount: u64,
    pub cases: u64,
}

impl QualityFigure {
    /// Returns the seconds, or the share.
    #[must_use]
    pub fn value(&self) -> f64 {
        self.amount as f64 / if self.measure.is_share() { self.cases as f64 } else { 1e6 }
    }

    /// Adds this figure to those of a day, unless they have one of the same measure and kind with more cases. A coordinator whose
    /// history lacks events thus replaces no complete figure.
    pub fn add_to(self, figures: &mut Vec<Self>) {
        match figures.binary_search_by_key(&(self.measure, &self.kind), |known| (known.measure, &known.kind))
        {
            Ok(index) if figures[index].cases < self.cases => figures[index] = self,
            Err(index) if self.cases > 0 => figures.insert(index, self),
            _ => {}
        }
    }
}

/// Sorted figures, by the number of the day since 1970 in UTC.
pub type QualityDays = RedBlackTreeMapSync<u64, Vec<QualityFigure>>;

/// The figures of this fleet, and imported ones of the lab.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Quality {
    pub fleet: QualityDays,
    pub lab: QualityDays,
}

impl Quality {
    pub const DAY_SECONDS: u64 = 86_400;

    #[must_use]
    pub const fn day_of(at: Timestamp) -> u64 {
        at.as_secs() / Self::DAY_SECONDS
    }

    /// Counts one more case of a share.
    fn count(&mut self, day: u64, measure: QualityMeasure, kind: String, applies: bool) {
        let figures = self.fleet.get(&day).map_or(&[][..], Vec::as_slice);
        let (amount, cases) =
            match figures.iter().find(|known| known.measure == measure && known.kind == kind) {
                Some(known) => (known.amount, known.cases),
                None if figures.len() < MAX_FIGURES => (0, 0),
                None => return,
            };
        add(
            &mut self.fleet,
            day,
            &[QualityFigure { measure, kind, amount: amount + u64::from(applies), cases: cases + 1 }],
        );
    }
}

/// A change of the figures.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub enum QualityCommand {
    /// Adds what the leader has measured in its history.
    Record { day: u64, figures: Vec<QualityFigure> },
    /// Replaces today's figures of the lab.
    Import { figures: Vec<QualityFigure> },
    /// Resolves an alert about an attack, and counts the verdict. `technique` is the one that the person found, and whether
    /// NetGuard had named it.
    Resolve { id: AlertId, verdict: Verdict, technique: Option<(String, bool)> },
}

impl QualityCommand {
    pub(super) const fn action(&self) -> &'static str {
        match self {
            Self::Record { .. } => "quality.record",
            Self::Import { .. } => "quality.import",
            Self::Resolve { .. } => "alerts.resolve",
        }
    }

    pub(super) const fn is_audited(&self) -> bool {
        !matches!(self, Self::Record { .. })
    }

    pub(super) fn subject(&self) -> String {
        match self {
            Self::Record { figures, .. } | Self::Import { figures } => format!("{} figures", figures.len()),
            Self::Resolve { id, verdict, technique: None } => format!("{id} as {}", verdict.name()),
            Self::Resolve { id, verdict, technique: Some((found, _)) } => {
                format!("{id} as {}, {found}", verdict.name())
            }
        }
    }
}

impl Ledger {
    #[must_use]
    pub const fn quality(&self) -> &Quality {
        &self.quality
    }

    pub(super) fn change_quality(
        &mut self,
        context: &Context<'_>,
        command: &QualityCommand,
    ) -> Result<Outcome, Refusal> {
        let today = Quality::day_of(context.now);
        match command {
            QualityCommand::Record { day, figures } => {
                check(context, figures)?;
                add(&mut self.quality.fleet, *day, figures);
            }
            QualityCommand::Import { figures } => {
                check(context, figures)?;
                self.quality.lab.remove_mut(&today);
                add(&mut self.quality.lab, today, figures);
            }
            &QualityCommand::Resolve { id, verdict, ref technique } => {
                self.change_alerts(context, &AlertCommand::Resolve { id, verdict })?;
                let kind = self.alerts().get(id).map(|alert| alert.kind.clone()).unwrap_or_default();
                self.quality.count(today, QualityMeasure::FalseAlarms, kind, verdict == Verdict::FalseAlarm);
                if let Some((_, was_named)) = technique {
                    self.quality.count(today, QualityMeasure::TechniqueConfirmed, String::new(), *was_named);
                }
            }
        }
        Ok(Outcome::Done)
    }
}

fn check(context: &Context<'_>, figures: &[QualityFigure]) -> Result<(), Refusal> {
    let is_valid = |figure: &QualityFigure| figure.cases > 0 && figure.kind.len() <= MAX_KIND;
    if !(1..=MAX_FIGURES).contains(&figures.len()) || !figures.iter().all(is_valid) {
        let takes =
            format!("1 to {MAX_FIGURES} figures, each with a case and a kind of at most {MAX_KIND} bytes");
        return Err(Refusal::BadValue { what: "a record of quality".to_owned(), takes });
    }
    figures.iter().try_for_each(|figure| context.check_text("a kind", &figure.kind))
}

fn add(days: &mut QualityDays, day: u64, figures: &[QualityFigure]) {
    let mut all = days.get(&day).cloned().unwrap_or_default();
    figures.iter().for_each(|figure| figure.clone().add_to(&mut all));
    days.insert_mut(day, all);
    if let Some((&oldest, _)) = days.first().filter(|_| days.size() > QUALITY_DAYS as usize) {
        days.remove_mut(&oldest);
    }
}
