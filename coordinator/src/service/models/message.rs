//! The state of the models as admins see it.

use crate::{
    conditions::NO_ROOM_FOR_MODELS,
    models::{SHADOW_HOURS, progress_of},
};
use netguard_core::time::{Timestamp, format_duration};
use netguard_learn::{Drift, NEEDED_DAYS, NEEDED_WINDOWS, Progress, Threshold};
use netguard_ledger::{Ledger, ModelDay, ModelDrift, ModelState, ModelThreshold, ModelVersion, Quality};
use netguard_proto::{peer::SampleCounts, v1};

const SHOWN_DAYS: u64 = 28;

pub(super) fn overview(ledger: &Ledger, counts: &SampleCounts, now: Timestamp) -> v1::ListModelsResponse {
    let (models, progress, today) = (ledger.models(), progress_of(counts), Quality::day_of(now));
    let state = match (models.active(), models.on_trial()) {
        _ if models.is_off => "off",
        (Some(_), _) => "active",
        (None, Some(_)) => "shadow",
        (None, None) => "learning",
    };
    let day = |number: u64| {
        let ModelDay { alerts, suppressed } = models.days.get(&number).copied().unwrap_or_default();
        let hours = counts.windows.iter().filter(|(hour, _)| u64::from(**hour) / 24 == number);
        let start = Timestamp::from_secs(number * Quality::DAY_SECONDS).as_micros();
        v1::ModelDay { start, windows: hours.map(|(_, windows)| windows).sum(), alerts, suppressed }
    };
    let days = (today.saturating_sub(SHOWN_DAYS - 1)..=today).map(day);
    v1::ListModelsResponse {
        state: state.to_owned(),
        next: obstacle(ledger).map_or_else(|| next_step(ledger, progress), String::from),
        training: models.request.is_some(),
        windows: progress.windows,
        days: progress.days(),
        needed_windows: NEEDED_WINDOWS,
        needed_days: NEEDED_DAYS,
        budget: Some(v1::ModelBudget {
            false_alarms: ledger.policy().models.false_alarms.into(),
            hosts: ledger.model_hosts(),
            daily_limit: ledger.model_alert_limit(),
            alerts_today: day(today).alerts,
            suppressed_today: day(today).suppressed,
        }),
        versions: models.versions.values().rev().cloned().map(version).collect(),
        drift: models.drift.clone().map(drift),
        sensors_without_models: Vec::new(),
        history: days.skip_while(|day| day.windows == 0 && day.alerts == 0).collect(),
    }
}

/// Returns why nothing is learned or used, however many samples there are.
pub(super) fn obstacle(ledger: &Ledger) -> Option<&'static str> {
    if ledger.models().is_off {
        Some("models are off: `netguard models on` turns them on")
    } else {
        (!ledger.has_room_for_models()).then_some(NO_ROOM_FOR_MODELS)
    }
}

pub(super) fn lack(progress: Progress) -> Option<String> {
    progress
        .missing()
        .map(|missing| format!("a training needs {missing}; sensors collect them by themselves"))
}

fn next_step(ledger: &Ledger, progress: Progress) -> String {
    let models = ledger.models();
    if models.request.is_some() {
        return format!("version {} is being trained", models.next_number());
    }
    let Some(ModelVersion { number, state, shadow, needs_operator, .. }) =
        models.on_trial().or(models.active())
    else {
        return lack(progress).unwrap_or_else(|| match models.newest() {
            Some(ModelVersion { number, why, .. }) => format!("version {number} is not used: {why}; the next is trained after a day of new samples, or by `netguard models train`"),
            None => "the first training begins now".to_owned(),
        });
    };
    match state {
        ModelState::Shadow => format!(
            "version {number} is silent until sensors have scored {SHADOW_HOURS} hours with it; they have scored {}",
            shadow.hours
        ),
        ModelState::Ready if *needs_operator => format!(
            "the samples of version {number} grew ever stranger: if no attack caused that, run `netguard models activate {number}`"
        ),
        ModelState::Ready => {
            format!("version {number} has passed its shadow phase: run `netguard models activate {number}`")
        }
        _ => format!(
            "version {number} raises alerts; a new one is trained every {}, and on drift",
            format_duration(ledger.policy().models.train_every.0)
        ),
    }
}

fn version(version: ModelVersion) -> v1::ModelVersion {
    let figures = version.figures.into_iter().map(|it| v1::ModelFigures {
        name: it.name,
        used: it.used,
        auc: fraction(it.auc),
        recall: fraction(it.recall),
        loss: it.loss.map(fraction),
    });
    let labels = version.labels.into_iter().map(|(origin, windows)| v1::LabelCount { origin, windows });
    v1::ModelVersion {
        version: version.number,
        parent: version.parent.unwrap_or_default(),
        state: version.state.name().to_owned(),
        why: version.why,
        trained_at: version.trained_at.as_micros(),
        cause: version.request.cause,
        seed: version.request.seed,
        data_digest: version.data_digest.map(|digest| digest.to_string()).unwrap_or_default(),
        windows: version.windows,
        left_out: version.left_out,
        figures: figures.collect(),
        labels: labels.collect(),
        shadow_days: f64::from(version.shadow.hours) / 24.0,
        host_days: version.shadow.host_hours as f64 / 24.0,
        threshold: version.threshold.map(threshold),
    }
}

fn threshold(ModelThreshold { score, alarms, host_hours, recall, .. }: ModelThreshold) -> v1::ModelThreshold {
    let shown = Threshold { score, alarms, host_hours }.shown();
    v1::ModelThreshold { score, alarms, recall: fraction(recall), shown }
}

fn drift(ModelDrift { version, at, state, measures, .. }: ModelDrift) -> v1::ModelDrift {
    let measures =
        measures.into_iter().map(|(measure, index)| v1::MeasureDrift { measure, index: fraction(index) });
    v1::ModelDrift { version, at: at.as_micros(), state, measures: measures.collect(), limit: Drift::LIMIT }
}

fn fraction(millionths: u32) -> f64 {
    f64::from(millionths) / 1e6
}
