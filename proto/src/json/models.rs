//! Learned models, with the words that the command line and the console use for them.

use super::format_iso;
use crate::v1;
use schemars::JsonSchema;
use serde::Serialize;

shown! {
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Models from list: v1::ListModelsResponse where {
        let drift = list.drift.map(|v1::ModelDrift { version, at, state, measures, limit }| ModelDrift {
            version,
            at: format_iso(at),
            at_us: at,
            state,
            measures,
            limit,
        });
        let history = list.history.into_iter().map(|v1::ModelDay { start, windows, alerts, suppressed }| {
            ModelDay { start: format_iso(start), start_us: start, windows, alerts, suppressed }
        });
    } {
        /// `off`, `learning` (no version is in use), `shadow` (one is on trial, and none is active) or `active`.
        pub state: String,
        /// What is missing or happens next.
        pub next: String,
        /// Whether a training is requested or runs.
        pub training: bool,
        /// The number of stored windows. A window is what one address did in one minute.
        pub windows: u64,
        pub days: f64,
        pub needed_windows: u64,
        pub needed_days: u32,
        pub budget: v1::ModelBudget = list.budget.unwrap_or_default(),
        /// Newest first.
        pub versions: Vec<ModelVersion> = list.versions.into_iter().map(Into::into).collect(),
        pub drift: Option<ModelDrift> = drift,
        /// Always empty: every sensor uses models.
        pub sensors_without_models: Vec<String>,
        /// Oldest first.
        pub history: Vec<ModelDay> = history.collect(),
    }
}

shown! {
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct ModelVersion from it: v1::ModelVersion {
        pub version: u64,
        /// The version that was active during its training.
        pub parent: Option<u64> = (it.parent != 0).then_some(it.parent),
        /// `shadow`, `ready` (it has passed its shadow phase), `active`, `retired` or `refused`.
        pub state: String,
        pub why: String,
        pub trained_at: Option<String> = format_iso(it.trained_at),
        pub trained_at_us: u64 = it.trained_at,
        /// `first`, `schedule`, `drift`, or the admin who requested it.
        pub cause: String,
        pub seed: u64,
        /// The SHA-256 of its samples.
        pub data_digest: String,
        /// The windows that it used, and those that cleaning left out.
        pub windows: u64,
        pub left_out: u64,
        /// Held-out windows against planted ones.
        pub figures: Vec<v1::ModelFigures>,
        pub labels: Vec<v1::LabelCount>,
        /// Of the shadow phase so far.
        pub shadow_days: f64,
        pub host_days: f64,
        /// Null before the end of the shadow phase.
        pub threshold: Option<v1::ModelThreshold>,
    }
}

/// The last week against the data of a version.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ModelDrift {
    pub version: u64,
    pub at: Option<String>,
    pub at_us: u64,
    /// `none`, `drift`, or `suspect` if three addresses or fewer cause it.
    pub state: String,
    /// Highest first.
    pub measures: Vec<v1::MeasureDrift>,
    /// The index from which on a measure has drifted.
    pub limit: f64,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ModelDay {
    pub start: Option<String>,
    pub start_us: u64,
    pub windows: u64,
    pub alerts: u32,
    /// Alerts beyond the daily limit, which were only counted.
    pub suppressed: u32,
}

impl ModelVersion {
    /// How to read its figures.
    pub const LEGEND: &str = "Tested on windows that it did not learn from, against copies with planted behaviour. AUC: 1 is perfect, 0.5 is chance. Recall: the planted windows above 99% of the usual ones. The simple rule is the best single measure.";

    /// Returns the AUC of the figures whose name begins with `name`, such as `together` or `rule`; empty without any.
    #[must_use]
    pub fn auc(&self, name: &str) -> String {
        let figures = self.figures.iter().find(|figures| figures.name.starts_with(name));
        figures.map(|figures| format!("{:.3}", figures.auc)).unwrap_or_default()
    }

    /// Returns where it comes from and what it has shown, as names and texts.
    #[must_use]
    pub fn facts(&self) -> Vec<(&'static str, String)> {
        let labels: Vec<_> = self.labels.iter().map(|it| format!("{} {}", it.origin, it.windows)).collect();
        let mut facts = vec![
            ("Cause", self.cause.clone()),
            ("Parent", self.parent.map_or("none".to_owned(), |parent| format!("version {parent}"))),
            ("Data", format!("{} windows; cleaning left out {}", self.windows, self.left_out)),
            ("Data digest", self.data_digest.clone()),
            ("Seed", self.seed.to_string()),
            ("Labels by origin", labels.join(", ")),
            ("Shadow phase", format!("{:.1} days, {:.1} host-days", self.shadow_days, self.host_days)),
        ];
        if let Some(v1::ModelThreshold { score, alarms, recall, shown }) = &self.threshold {
            facts.push((
                "Threshold",
                format!("{score}, which {:.0}% of the planted windows reach", recall * 100.0),
            ));
            facts.push(("Alarms", format!("{alarms} in the shadow phase; shown: {shown}")));
        }
        facts.retain(|(_, text)| !text.is_empty());
        facts
    }
}

impl v1::ModelFigures {
    /// Returns name, use, AUC, recall and loss as the cells of a table.
    #[must_use]
    pub fn cells(&self) -> [String; 5] {
        [
            self.name.replace("rule:", "simple rule:"),
            if self.used { "yes" } else { "no" }.to_owned(),
            format!("{:.3}", self.auc),
            format!("{:.0}%", self.recall * 100.0),
            self.loss.map(|loss| format!("{loss:.2} bits")).unwrap_or_default(),
        ]
    }
}

impl ModelDrift {
    /// Returns what its state means.
    #[must_use]
    pub fn sentence(&self) -> String {
        let data = format!("the data of version {}", self.version);
        match self.state.as_str() {
            "none" => format!("The last week is like {data}."),
            "suspect" => format!(
                "The last week differs from {data}, but only by three addresses or fewer. That may be an attack, and starts no training."
            ),
            _ => {
                format!("The last week differs from {data}: the fleet has changed, and needs a new version.")
            }
        }
    }
}
