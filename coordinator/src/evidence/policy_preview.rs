//! Previews what another policy would decide, for `netguard policy test`.

use crate::evidence::{archive::Replayed, judge_worker::JudgeHandle, preview_threads::PreviewError};
use netguard_cluster::wall_clock::now;
use netguard_core::{policy::Policy, shard::NodeId, time::Timestamp};
use netguard_judge::{self as judge, DecisionChange, PreviewedDecision};
use netguard_proto::{
    convert::{self, Batch, ConvertError},
    v1,
};
use std::time::Duration;

/// The most decisions returned.
const MAX_PREVIEWED_DECISIONS: usize = 1_000;
/// How long a preview may take, and one that evaluates up to a day of stored evidence twice.
const TIME_LIMIT: Duration = Duration::from_secs(30);
const ARCHIVE_TIME_LIMIT: Duration = Duration::from_secs(110);

/// A policy to preview on the evidence of the cluster.
#[derive(Debug, Clone)]
pub(crate) struct PreviewRequest {
    pub(crate) policy: Policy,
    /// Evaluate all stored evidence of this time, up to now. 0: only what judges have in memory.
    pub(crate) period_seconds: u64,
}

/// Recorded evidence as a client sent it. It is checked on the thread that evaluates it, since it can be long.
#[derive(Debug, Clone)]
pub(crate) struct Recording(Vec<v1::EvidenceBatch>);

/// The decisions that a policy would change.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct PolicyPreview {
    pub(crate) decisions: Vec<PreviewedChange>,
    /// Coordinators that did not respond. What only they know is missing.
    pub(crate) silent: Vec<NodeId>,
    /// When the first of the evaluated evidence was received. `None`: only what judges have in memory was evaluated.
    pub(crate) reaches_back_to: Option<Timestamp>,
}

/// A decision that a policy would change, in words, since another coordinator may name what this one does not know.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PreviewedChange {
    /// The name of a [`DecisionChange`].
    pub(crate) effect: String,
    pub(crate) verb: String,
    pub(crate) target: String,
    pub(crate) kinds: Vec<String>,
    /// From 0 to 100.
    pub(crate) score: u32,
    pub(crate) simulated: bool,
    pub(crate) reason: String,
}

impl PreviewRequest {
    pub(crate) const fn time_limit(&self) -> Duration {
        if self.period_seconds == 0 { TIME_LIMIT } else { ARCHIVE_TIME_LIMIT }
    }
}

impl From<Vec<v1::EvidenceBatch>> for Recording {
    fn from(batches: Vec<v1::EvidenceBatch>) -> Self {
        Self(batches)
    }
}

impl PolicyPreview {
    /// Adds what another coordinator answered.
    pub(crate) fn add(&mut self, other: Self) {
        self.decisions.extend(other.decisions);
        // The result is complete only from the latest of the coordinators' start times. `None` means that a
        // coordinator has no archive.
        self.reaches_back_to = self.reaches_back_to.max(other.reaches_back_to);
        self.decisions.truncate(MAX_PREVIEWED_DECISIONS);
    }
}

impl From<(DecisionChange, PreviewedDecision)> for PreviewedChange {
    fn from((effect, decision): (DecisionChange, PreviewedDecision)) -> Self {
        Self {
            effect: effect.name().to_owned(),
            verb: decision.verb.name().to_owned(),
            target: decision.target.to_string(),
            kinds: decision.kinds.iter().map(|kind| kind.name().to_owned()).collect(),
            score: u32::try_from(decision.score_milli / 1000).unwrap_or(u32::MAX),
            simulated: decision.simulated,
            reason: decision.reason,
        }
    }
}

fn to_rows(effects: Vec<(DecisionChange, PreviewedDecision)>) -> Vec<PreviewedChange> {
    effects.into_iter().take(MAX_PREVIEWED_DECISIONS).map(PreviewedChange::from).collect()
}

/// Previews a policy on the evidence that arrived at this coordinator since the requested time, or on the judge's
/// current state.
pub(crate) async fn preview_local_evidence(
    judge_handle: &JudgeHandle,
    request: PreviewRequest,
) -> Result<PolicyPreview, PreviewError> {
    let judge_handle = judge_handle.clone();
    let threads = judge_handle.previews().clone();
    let (limit, PreviewRequest { policy, period_seconds }) = (request.time_limit(), request);
    let preview = threads.run(limit, move |deadline| {
        if period_seconds == 0 {
            let effects = judge_handle.preview_policy(policy, Timestamp::default(), deadline)?;
            return Some(PolicyPreview { decisions: to_rows(effects), ..PolicyPreview::default() });
        }
        let since = now().saturating_sub(Duration::from_secs(period_seconds));
        let replayed = judge_handle.replay(&policy, since, deadline);
        if deadline.is_over() {
            return None;
        }
        let (effects, reaches_back_to) = match replayed {
            Some(Replayed { effects, reaches_back_to }) => (effects, Some(reaches_back_to)),
            None => (judge_handle.preview_policy(policy, since, deadline)?, None),
        };
        Some(PolicyPreview { decisions: to_rows(effects), reaches_back_to, ..PolicyPreview::default() })
    });
    preview.await
}

/// Previews a policy on a recording, and compares it with the policy in force.
pub(crate) async fn preview_recording(
    judge_handle: &JudgeHandle,
    policy: Policy,
    recording: Recording,
) -> Result<PolicyPreview, PreviewError> {
    let (in_force, rules) = (judge_handle.policy(), judge_handle.rules());
    let previewed = judge_handle.previews().run(TIME_LIMIT, move |deadline| {
        let batches: Result<Vec<_>, ConvertError> = recording.0.into_iter().map(Batch::try_from).collect();
        let batches = match batches {
            Ok(batches) => batches,
            Err(error) => return Some(Err(error)),
        };
        let records = || {
            let records =
                batches.iter().flat_map(|batch| batch.records.iter().map(|record| (batch.cut_at, record)));
            records.take_while(|_| !deadline.is_over())
        };
        let replay = |policy| judge::replay(records(), policy, rules.clone());
        let (before, after) = (replay(&in_force), replay(&policy));
        let mut rows = compare_alerts(&before, &after);
        rows.extend(to_rows(judge::compare(before.finish(), after.finish())));
        (!deadline.is_over()).then_some(Ok(rows))
    });
    Ok(PolicyPreview { decisions: previewed.await??, ..PolicyPreview::default() })
}

/// Returns a row for each host that one of the replays reports as possibly compromised.
fn compare_alerts(before: &judge::Replay<'_>, after: &judge::Replay<'_>) -> Vec<PreviewedChange> {
    let mut rows = std::collections::BTreeMap::new();
    for (replay, effect) in [(before, DecisionChange::Lost), (after, DecisionChange::Gained)] {
        for it in replay.signs.ranking().iter().filter(|it| it.may_be_compromised()) {
            let effect =
                if rows.contains_key(&it.host) { DecisionChange::Kept } else { effect }.name().to_owned();
            let (verb, kinds) =
                ("alert".to_owned(), vec![netguard_core::kind::Kind::Compromised.to_string()]);
            rows.insert(
                it.host.clone(),
                PreviewedChange {
                    effect,
                    verb,
                    target: it.host.clone(),
                    kinds,
                    score: 100,
                    simulated: false,
                    reason: it.summary(),
                },
            );
        }
    }
    rows.into_values().collect()
}

impl From<PolicyPreview> for v1::TestPolicyResponse {
    fn from(preview: PolicyPreview) -> Self {
        let trials = preview.decisions.into_iter().map(|change| {
            let PreviewedChange { effect, verb, target, kinds, score, simulated, reason } = change;
            v1::PolicyTrial { effect, verb, target, kinds, score, simulated, reason }
        });
        Self {
            trials: trials.collect(),
            notes: Vec::new(),
            silent: preview.silent,
            reaches_back_to: convert::wire_time(preview.reaches_back_to),
        }
    }
}

/// Converts what another coordinator answered.
impl From<v1::TestPolicyResponse> for PolicyPreview {
    fn from(response: v1::TestPolicyResponse) -> Self {
        let decisions = response.trials.into_iter().map(|trial| {
            let v1::PolicyTrial { effect, verb, target, kinds, score, simulated, reason } = trial;
            PreviewedChange { effect, verb, target, kinds, score, simulated, reason }
        });
        let since = response.reaches_back_to;
        Self {
            decisions: decisions.collect(),
            silent: response.silent,
            reaches_back_to: (since > 0).then(|| Timestamp::from_micros(since)),
        }
    }
}
