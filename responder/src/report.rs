//! Builds the reports to the cluster about decisions on this host.

mod pending;

pub(crate) use pending::PendingReport;

use crate::{
    backend::Backend,
    clock::now,
    enforcer::{Enforcer, PeerProtection},
};
use netguard_core::{escape::beginning, plan::NotEffective, rollout::CanaryReport};
use netguard_proto::{convert, v1};

/// Maximum number of decisions without effect in one report. The metric has their total number.
const MAX_NOT_EFFECTIVE: usize = 256;
/// Maximum length of a reported reason, in bytes. Coordinators accept a little more.
const MAX_WHY_BYTES: usize = 600;

/// Returns a report with the current state and the pending events.
pub(crate) fn build_report<B: Backend>(
    enforcer: &Enforcer<B>,
    news: &PendingReport,
    canary_reports: Vec<CanaryReport>,
    conditions: &[convert::Condition],
) -> v1::EnforcementReport {
    let (effective_revision, effective_at) =
        enforcer.effective().map_or((0, 0), |(revision, at)| (revision, at.as_micros()));
    let (digest_revision, digest_equal) = news.digest.unwrap_or_default();
    let ahead = if enforcer.backend().coverage().interfaces.is_empty() { "" } else { "+ebpf" };
    v1::EnforcementReport {
        effective_revision,
        effective_at,
        not_effective: enforcer.not_effective().take(MAX_NOT_EFFECTIVE).map(not_effective).collect(),
        digest_revision,
        digest_equal,
        serves_proxies: enforcer.serves_proxies(),
        backend: format!("{}{ahead}", enforcer.backend().name()),
        entries: u64::try_from(enforcer.mirror.desired().len()).unwrap_or(u64::MAX),
        drift: news.drifts.iter().cloned().map(drift).collect(),
        stopped: news.stopped.iter().copied().map(Into::into).collect(),
        probe: news.probe.clone().map(probe),
        canary_reports: canary_reports.into_iter().map(Into::into).collect(),
        good_peers: Some(good_peers(&enforcer.peer_protection).into()),
        conditions: conditions.iter().cloned().map(Into::into).collect(),
        left_out_decisions: enforcer
            .mirror
            .ignored_decisions(now())
            .map(|decision| decision.0.to_be_bytes().to_vec())
            .collect(),
        ..v1::EnforcementReport::default()
    }
}

fn good_peers(known_peers: &PeerProtection) -> convert::KnownPeersReport {
    let count = |count: usize| u64::try_from(count).unwrap_or(u64::MAX);
    convert::KnownPeersReport {
        known: count(known_peers.peers.count()),
        withheld: count(known_peers.withheld().count()),
        unmeasured: known_peers.sampling_error.clone().unwrap_or_default(),
    }
}

fn probe(probe: convert::Probe) -> v1::Probe {
    convert::Probe { why: beginning(&probe.why, MAX_WHY_BYTES).to_owned(), ..probe }.into()
}

fn drift(drift: convert::Drift) -> v1::Drift {
    convert::Drift { what: beginning(&drift.what, MAX_WHY_BYTES).to_owned(), ..drift }.into()
}

fn not_effective(not: &NotEffective) -> v1::NotEffective {
    convert::NotEffective {
        verb: not.element.verb,
        target: not.element.target,
        why: beginning(&not.why, MAX_WHY_BYTES).to_owned(),
        decision: Some(not.decision),
    }
    .into()
}
