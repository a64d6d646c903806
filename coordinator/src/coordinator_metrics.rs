//! Prometheus metrics of consensus, ledger and access. Those of the evidence are in
//! [`crate::pipeline_metrics`].

use crate::{caller::Sessions, enforcement::agents::Agents};
use netguard_cluster::{raft::Consensus, wall_clock};
use netguard_core::{
    alert::Problem,
    decision::{Decision, Origin, Verb},
    identity::Role,
};
use netguard_daemon::metrics::{
    Metrics,
    prometheus_client::{
        collector::Collector,
        encoding::{DescriptorEncoder, EncodeLabelSet, EncodeMetric},
        metrics::{counter::Counter, family::Family, gauge::ConstGauge},
        registry::Unit,
    },
};
use netguard_ledger::{Ledger, Quality, QualityFigure};
use std::{collections::BTreeMap, fmt::Error, time::Duration};

/// Counters of access to this coordinator. Clones share the same counters.
#[derive(Debug, Clone, Default)]
pub(crate) struct AccessMetrics {
    refused: Family<ReasonLabel, Counter>,
    enrolments: Family<OutcomeLabel, Counter>,
    sign_ins: Family<OutcomeLabel, Counter>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ReasonLabel {
    reason: &'static str,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct OutcomeLabel {
    outcome: &'static str,
}

impl AccessMetrics {
    pub(crate) fn register(metrics: &mut Metrics) -> Self {
        let access = Self::default();
        // Create all series with the value 0: an alert cannot distinguish a missing series from one without events.
        for outcome in ["enrolled", "renewed", "token", "refused"] {
            drop(access.enrolments.get_or_create(&OutcomeLabel { outcome }));
        }
        for outcome in ["signed_in", "wrong", "too_many"] {
            drop(access.sign_ins.get_or_create(&OutcomeLabel { outcome }));
        }
        for reason in ["no_certificate", "expired", "revoked"] {
            drop(access.refused.get_or_create(&ReasonLabel { reason }));
        }
        let registry = &mut metrics.registry;
        registry.register("calls_refused", "Calls refused before any handler", access.refused.clone());
        registry.register("enrolments", "Attempts to enrol or renew, by outcome", access.enrolments.clone());
        registry.register("sign_ins", "Attempts of users to sign in, by outcome", access.sign_ins.clone());
        access
    }

    pub(crate) fn count_refusal(&self, reason: &'static str) {
        self.refused.get_or_create(&ReasonLabel { reason }).inc();
    }

    pub(crate) fn count_sign_in(&self, outcome: &'static str) {
        self.sign_ins.get_or_create(&OutcomeLabel { outcome }).inc();
    }

    pub(crate) fn count_enrolment(&self, outcome: &'static str) {
        self.enrolments.get_or_create(&OutcomeLabel { outcome }).inc();
    }
}

/// Reads the current values whenever Prometheus requests them, so that no counter has to be kept in step.
#[derive(Debug)]
pub(crate) struct ClusterCollector {
    pub(crate) consensus: Consensus,
    pub(crate) sessions: Sessions,
    pub(crate) agents: Agents,
}

impl Collector for ClusterCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), Error> {
        let view = self.consensus.cluster().borrow().clone();
        let ledger = self.consensus.ledger();
        let is_leader = u64::from(view.leader == Some(view.node_id));
        let count = |number: usize| u64::try_from(number).unwrap_or(u64::MAX);
        for (name, help, value) in [
            ("raft_term", "Term of the Raft log", view.term),
            ("raft_leader", "Whether this coordinator is the leader", is_leader),
            (
                "raft_leader_known",
                "Whether this coordinator and a majority follow a leader",
                u64::from(view.leader.is_some()),
            ),
            ("raft_voters", "Voting members", count(view.voters.len())),
            (
                "raft_members_live",
                "Members that responded recently, including this one",
                count(view.live.len()),
            ),
            ("raft_applied_index", "Last log index applied here", ledger.log_index()),
            ("ledger_revision", "Revision of what responders enforce", ledger.revision()),
            ("allowlist_entries", "Entries on the operator's allowlist", count(ledger.allowlist_count())),
            (
                "never_block_entries",
                "Entries that are never blocked, including built-in and computed ones",
                count(ledger.never_block().len()),
            ),
            (
                "rollouts_pending",
                "Rollouts that only the canaries enforce",
                count(ledger.pending_rollouts().count()),
            ),
            (
                "new_decisions_last_minute",
                "Automatic decisions that began to act within the last minute: about proven sources, about sources that may be forged, or flood filters, whichever are most",
                ledger.count_new_decisions(wall_clock::now()),
            ),
            (
                "new_decisions_cap",
                "Automatic decisions per minute above which further ones are only simulated: max_new_decisions_per_minute of the policy, as it is in force",
                u64::from(ledger.decision_limit()),
            ),
            (
                "coordinator_responders_effective",
                "Responders connected here whose kernels enforce every decision",
                count(self.agents.up_to_date_responder_count(ledger.revision())),
            ),
            ("streams", "Streams that agents and admins have open here", count(self.sessions.count())),
        ] {
            encode_gauge(&mut encoder, name, help, value)?;
        }
        let clocks = self.consensus.clock_differences();
        encode_gauge(
            &mut encoder,
            "clocks_agree",
            "Whether the clocks of a majority of the coordinators agree",
            u64::from(clocks.has_majority),
        )?;
        let ahead =
            Duration::from_micros(clocks.ahead.get(&view.node_id).map_or(0, |ahead| ahead.unsigned_abs()));
        let offset = ConstGauge::new(ahead.as_secs_f64());
        let help = "Difference between the clock of this coordinator and the majority's, in either direction";
        offset.encode(encoder.encode_descriptor(
            "clock_offset",
            help,
            Some(&Unit::Seconds),
            offset.metric_type(),
        )?)?;
        let failovers = self.consensus.failovers();
        let help = "Time without a leader, measured by the next leader";
        let kind = failovers.metric_type();
        failovers.encode(encoder.encode_descriptor("raft_failover", help, Some(&Unit::Seconds), kind)?)?;
        let syncs = self.consensus.sync_durations();
        let help = "Time that the disk took to make the log durable";
        let kind = syncs.metric_type();
        syncs.encode(encoder.encode_descriptor("raft_sync", help, Some(&Unit::Seconds), kind)?)?;
        let changes = self.consensus.leader_changes();
        let help = "Number of times that the leader or its term changed";
        let kind = changes.metric_type();
        changes.encode(encoder.encode_descriptor("raft_leader_changes", help, None, kind)?)?;
        encode_agents(&mut encoder, &ledger)?;
        self.agents.service_metrics.encode(&mut encoder, is_leader == 1)?;
        encode_alerts(&mut encoder, &ledger)?;
        encode_quality(&mut encoder, ledger.quality())?;
        encode_decisions(&mut encoder, ledger.decisions())
    }
}

fn encode_gauge(
    encoder: &mut DescriptorEncoder<'_>,
    name: &str,
    help: &str,
    value: u64,
) -> Result<(), Error> {
    let gauge = ConstGauge::new(value);
    gauge.encode(encoder.encode_descriptor(name, help, None, gauge.metric_type())?)
}

/// Encodes the number of enrolled agents, connected anywhere or not, by role and by whether their certificate has
/// ended.
fn encode_agents(encoder: &mut DescriptorEncoder<'_>, ledger: &Ledger) -> Result<(), Error> {
    let kind = ConstGauge::new(0_u64).metric_type();
    let now = wall_clock::now();
    let mut counts: BTreeMap<(&str, bool), u64> = BTreeMap::new();
    for role in [Role::Sensor, Role::Responder, Role::Decoy] {
        counts.extend([((role.name(), false), 0), ((role.name(), true), 0)]);
    }
    for agent in ledger.agents().filter(|agent| agent.revoked.is_none()) {
        if let Some(count) = counts.get_mut(&(agent.role.name(), agent.has_expired(now))) {
            *count += 1;
        }
    }
    for (name, help, gone) in [
        ("agents_enrolled", "Sensors and responders that are enrolled, not revoked and not gone", false),
        (
            "agents_gone",
            "Sensors and responders whose last certificate has expired: their hosts are off or were removed",
            true,
        ),
    ] {
        let mut family = encoder.encode_descriptor(name, help, None, kind)?;
        for ((role, _), count) in counts.iter().filter(|((_, is_gone), _)| *is_gone == gone) {
            ConstGauge::new(*count).encode(family.encode_family(&[("role", *role)])?)?;
        }
    }
    Ok(())
}

/// Encodes the number of open alerts for each kind of problem.
fn encode_alerts(encoder: &mut DescriptorEncoder<'_>, ledger: &Ledger) -> Result<(), Error> {
    let now = wall_clock::now();
    let open = ledger.alerts().iter().filter(|alert| alert.is_open(now));
    let mut counts: BTreeMap<&str, u64> = Problem::ALL.iter().map(|problem| (problem.kind, 0)).collect();
    for problem in open.filter_map(|alert| Problem::of_kind(&alert.kind)) {
        *counts.entry(problem.kind).or_default() += 1;
    }
    let help = "Open alerts about problems of the protection, by kind";
    let mut family =
        encoder.encode_descriptor("alerts_open", help, None, ConstGauge::new(0_u64).metric_type())?;
    counts
        .into_iter()
        .try_for_each(|(kind, count)| ConstGauge::new(count).encode(family.encode_family(&[("kind", kind)])?))
}

/// Encodes yesterday's figures.
fn encode_quality(encoder: &mut DescriptorEncoder<'_>, quality: &Quality) -> Result<(), Error> {
    let figures = quality.fleet.get(&Quality::day_of(wall_clock::now()).saturating_sub(1));
    let mut encode = |name, help, value: fn(&QualityFigure) -> f64| {
        let mut family = encoder.encode_descriptor(name, help, None, ConstGauge::new(0.0).metric_type())?;
        figures.into_iter().flatten().try_for_each(|figure| {
            let labels = [("measure", figure.measure.name()), ("kind", &figure.kind)];
            ConstGauge::new(value(figure)).encode(family.encode_family(&labels)?)
        })
    };
    encode(
        "quality",
        "Yesterday's figures of quality in seconds or as shares, by measure and kind",
        QualityFigure::value,
    )?;
    encode("quality_cases", "Number of cases of each figure of quality", |figure| figure.cases as f64)
}

/// Encodes the number of active decisions, by verb, origin and whether they are only simulated.
fn encode_decisions<'a>(
    encoder: &mut DescriptorEncoder<'_>,
    decisions: impl Iterator<Item = &'a Decision>,
) -> Result<(), Error> {
    let mut counts: BTreeMap<(Verb, Origin, bool), u64> = BTreeMap::new();
    for verb in [Verb::Shield, Verb::Throttle, Verb::Block] {
        for origin in [Origin::Detector, Origin::Admin, Origin::Decoy] {
            counts.extend([((verb, origin, false), 0), ((verb, origin, true), 0)]);
        }
    }
    for decision in decisions {
        *counts.entry((decision.verb, decision.origin, decision.is_simulated())).or_default() += 1;
    }
    let kind = ConstGauge::new(0_u64).metric_type();
    let mut family = encoder.encode_descriptor("decisions", "Active decisions", None, kind)?;
    for ((verb, origin, simulated), count) in counts {
        let simulated = if simulated { "true" } else { "false" };
        let labels = [("verb", verb.name()), ("origin", origin.name()), ("simulated", simulated)];
        ConstGauge::new(count).encode(family.encode_family(&labels)?)?;
    }
    Ok(())
}
