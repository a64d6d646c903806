//! Measures the quality of detection in the history, and keeps it in the ledger, which outlasts the history.

use super::{
    Service, decoy_sessions,
    error::ServiceError,
    text::escape_input,
    writer::{ChangeContext, Written},
};
use crate::{caller::Caller, past::PastIntel};
use netguard_cluster::wall_clock::now;
use netguard_core::{
    alert::{AlertId, Verdict},
    kind::Kind,
    plural::counted,
    policy::KINDS,
    rules::is_technique,
    time::Timestamp,
    trace::TraceParent,
};
use netguard_ledger::{
    Actor, AlertCommand, Command, QUALITY_DAYS, Quality, QualityCommand, QualityFigure, QualityMeasure,
    RequestId,
};
use netguard_proto::v1;
use std::{collections::BTreeMap, time::Duration};
use tokio::time::timeout;

const DEFAULT_DAYS: u32 = 30;
/// Figures reach the ledger before even a short history loses their events.
const RECORD_INTERVAL: Duration = Duration::from_secs(3_600);
/// The longest imported time in seconds: a year.
const MAX_SECONDS: f64 = 365.0 * 86_400.0;

type FiguresByDay = BTreeMap<u64, Vec<QualityFigure>>;

impl Service {
    /// Returns the figures of the last days, with those of today so far.
    pub(crate) async fn get_quality(
        &self,
        _: &Caller,
        request: v1::GetQualityRequest,
    ) -> Result<v1::Quality, ServiceError> {
        let v1::GetQualityRequest { days } = request;
        if days > QUALITY_DAYS {
            return Err(ServiceError::invalid(format!("quality is kept for {QUALITY_DAYS} days")));
        }
        let days = if days == 0 { DEFAULT_DAYS } else { days };
        let first = (Quality::day_of(now()) + 1).saturating_sub(days.into());
        let (mut fleet, ledger) = (self.query_past(|past| Ok(measure(past.intel))).await?, self.ledger());
        for (day, figures) in &ledger.quality().fleet {
            figures.iter().for_each(|figure| figure.clone().add_to(fleet.entry(*day).or_default()));
        }
        let fleet = fleet.range(first..).map(|(day, figures)| to_record(*day, figures, false));
        let lab = ledger.quality().lab.range(first..).map(|(day, figures)| to_record(*day, figures, true));
        let mut records: Vec<_> = fleet.chain(lab).collect();
        records.sort_by_key(|record| record.day);
        Ok(v1::Quality { records })
    }

    pub(crate) async fn import_quality(
        &self,
        by: ChangeContext,
        request: v1::ImportQualityRequest,
    ) -> Result<Written, ServiceError> {
        let v1::ImportQualityRequest { figures } = request;
        let outcome = format!("today's result of the lab now has {}", counted(figures.len(), "figure"));
        let figures = figures.into_iter().map(to_figure).collect::<Result<_, _>>()?;
        let command = Command::Quality(QualityCommand::Import { figures });
        self.writer("quality.import", by).commit_and_describe(command, |_| outcome).await
    }

    /// Records the figures while this coordinator is the leader.
    pub(crate) async fn keep_quality(self) {
        let (mut cluster, node) = (self.shared.consensus.cluster(), Some(self.shared.consensus.node_id()));
        while cluster.wait_for(|view| view.leader == node).await.is_ok() {
            if let Err(error) = self.record_quality().await {
                tracing::info!(%error, "the figures of quality are recorded later");
            }
            drop(timeout(RECORD_INTERVAL, cluster.wait_for(|view| view.leader != node)).await);
        }
    }

    async fn record_quality(&self) -> Result<(), ServiceError> {
        let (consensus, measured) =
            (&self.shared.consensus, self.query_past(|past| Ok(measure(past.intel))).await?);
        let ledger = self.ledger();
        for (day, figures) in measured.into_iter().rev().take(QUALITY_DAYS as usize) {
            let known = ledger.quality().fleet.get(&day).cloned().unwrap_or_default();
            let mut merged = known.clone();
            figures.iter().for_each(|figure| figure.clone().add_to(&mut merged));
            if merged != known {
                let (id, actor) = (RequestId(rand::random()), Actor::Leader(consensus.node_id()));
                let command = Command::Quality(QualityCommand::Record { day, figures });
                consensus.propose(id, actor, TraceParent::default(), command).await?.outcome?;
            }
        }
        Ok(())
    }

    /// Returns the command that resolves an alert. That for an attack also counts the verdict.
    ///
    /// Errors: there is a `technique`, but it is malformed, or the alert is about no real attack.
    pub(super) fn resolution(
        &self,
        id: AlertId,
        verdict: Verdict,
        technique: &str,
    ) -> Result<Command, ServiceError> {
        let (ledger, found) = (self.ledger(), technique.trim().to_ascii_uppercase());
        let uncounted = Command::Alert(AlertCommand::Resolve { id, verdict });
        let counted = |technique| Command::Quality(QualityCommand::Resolve { id, verdict, technique });
        let Some(alert) = ledger.alerts().get(id) else { return Ok(uncounted) };
        let is_attack = Kind::is_name(&alert.kind);
        if found.is_empty() {
            return Ok(if is_attack { counted(None) } else { uncounted });
        }
        if !is_attack || verdict != Verdict::Real {
            return Err(ServiceError::invalid("only an attack that is resolved as real has a technique"));
        }
        if !is_technique(&found) {
            let shown = escape_input(technique);
            return Err(ServiceError::invalid(format!(
                "`{shown}` is no technique of MITRE ATT&CK, such as T1110 or T1110.003"
            )));
        }
        let (kind, rules) = (Kind::from_name(&alert.kind), self.shared.pipeline.rules());
        let built_in = KINDS.iter().filter(|row| row.kind == kind).map(|row| row.technique);
        let mut named = rules
            .get(kind)
            .and_then(|rule| rule.technique.clone())
            .into_iter()
            .chain(built_in.map(str::to_owned));
        // A sub-technique and its parent confirm each other.
        let was_named =
            named.any(|named| !named.is_empty() && (named.starts_with(&found) || found.starts_with(&named)));
        Ok(counted(Some((found, was_named))))
    }
}

fn measure(past: &PastIntel) -> FiguresByDay {
    let (mut days, today) = (FiguresByDay::new(), Quality::day_of(now()));
    let mut add = |day: u64, measure, amount, cases| {
        if cases > 0 && day <= today {
            QualityFigure { measure, kind: String::new(), amount, cases }
                .add_to(days.entry(day).or_default());
        }
    };
    for (day, latencies) in &past.latencies.by_day {
        add(*day, QualityMeasure::LatencyMedian, latencies.percentile(50), latencies.cases());
        add(*day, QualityMeasure::LatencyP99, latencies.percentile(99), latencies.cases());
    }
    let mut sessions = BTreeMap::<u64, Vec<_>>::new();
    for (decoy, session) in past.sessions.iter() {
        sessions
            .entry(Quality::day_of(Timestamp::from_micros(session.started_at)))
            .or_default()
            .push((decoy, session));
    }
    for (day, sessions) in sessions {
        let measured = decoy_sessions::measure(&sessions, None);
        add(day, QualityMeasure::Engagement, measured.median_ms.saturating_mul(1_000), measured.sessions);
        add(day, QualityMeasure::Believability, measured.continued, measured.tested);
    }
    days
}

fn to_record(day: u64, figures: &[QualityFigure], lab: bool) -> v1::QualityRecord {
    let figures = figures.iter().map(|figure| v1::QualityFigure {
        measure: figure.measure.name().to_owned(),
        kind: figure.kind.clone(),
        value: figure.value(),
        cases: figure.cases,
    });
    v1::QualityRecord {
        day: Timestamp::from_secs(day * Quality::DAY_SECONDS).as_micros(),
        lab,
        figures: figures.collect(),
    }
}

#[expect(clippy::cast_possible_truncation, reason = "the range of the value is checked")]
fn to_figure(figure: v1::QualityFigure) -> Result<QualityFigure, ServiceError> {
    let v1::QualityFigure { measure: name, kind, value, cases } = figure;
    let measure = QualityMeasure::ALL
        .into_iter()
        .find(|measure| measure.name().eq_ignore_ascii_case(&name))
        .ok_or_else(|| {
            let all = QualityMeasure::ALL.map(QualityMeasure::name).join(", ");
            ServiceError::invalid(format!("`{}` is no measure: there are {all}", escape_input(&name)))
        })?;
    let (most, unit) = if measure.is_share() { (1.0, cases as f64) } else { (MAX_SECONDS, 1e6) };
    if !(0.0..=most).contains(&value) {
        return Err(ServiceError::invalid(format!("{name} is between 0 and {most}, not {value:?}")));
    }
    Ok(QualityFigure { measure, kind, amount: (value * unit).round() as u64, cases })
}
