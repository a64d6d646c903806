//! `unblock` of many decisions at once: those of one sensor, kind, origin or period.

use super::decisions;
use crate::{Failure, args::DecisionFilter, cluster::Cluster, moment, output::Output};
use netguard_client::progress::Progress;
use netguard_core::plural::counted;
use netguard_proto::{
    json::{Decision, WriteResult},
    v1::{ListDecisionsRequest, UnblockRequest, WriteResponse},
};

/// Decisions that one request lifts: far below the largest message, even if each decision in the response has long
/// texts.
const BATCH: usize = 500;

/// Returns whether a decision matches every option that was given.
fn matches_filter(filter: &DecisionFilter, decision: &Decision, now: u64) -> bool {
    let is_alone = |wanted: &Option<String>, all: &[String]| {
        wanted.as_ref().is_none_or(|wanted| matches!(all, [only] if only == wanted))
    };
    // A decision with further reasons stays, for instance if its source is also on an imported list.
    let is_wanted_alone = decision.claims.iter().all(|claim| {
        let is_detected = matches!(claim.origin, "detector" | "decoy");
        let is_of_kind = filter.kind.as_ref().is_none_or(|kind| is_detected || claim.kind == *kind);
        let is_of_origin = filter.origin.is_none_or(|_| claim.origin == decision.origin);
        is_of_kind && is_of_origin && (is_detected || filter.sensor.is_none())
    });
    let since = filter.since.map_or(0, |seconds| now.saturating_sub(seconds.saturating_mul(1_000_000)));
    is_wanted_alone
        && (is_alone(&filter.sensor, &decision.sensors) || decision.witness == filter.sensor)
        && is_alone(&filter.kind, &decision.kinds)
        && decision.created_at_us >= since
}

pub(super) async fn lift_selected(
    filter: DecisionFilter,
    reason: String,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let origin = decisions::origin(filter.origin).into();
    let sensor = filter.sensor.clone().unwrap_or_default();
    let request =
        ListDecisionsRequest { origin, sensor, linearizable: true, ..ListDecisionsRequest::default() };
    let mut list = decisions::fetch(request, usize::MAX, cluster).await?;
    let now = moment::cluster_now(cluster).await?;
    let is_unknown = list.decisions.is_empty();
    list.decisions.retain(|decision| matches_filter(&filter, decision, now));
    let ids: Vec<String> = list.decisions.iter().map(|decision| decision.id.clone()).collect();
    if ids.is_empty() {
        output.remark("no decision matches, so there is nothing to unblock");
        if filter.sensor.is_some() {
            output.remark(if is_unknown {
                "a misspelt sensor matches nothing either: check its name with `netguard sensors`"
            } else {
                "a decision stays if it has further reasons, or if another sensor gave most of its evidence"
            });
        }
        return Ok(());
    }
    if !filter.yes {
        output.show(&list)?;
        let which = match ids.len() {
            1 => "this decision".to_owned(),
            count => format!("these {count} decisions"),
        };
        return Err(Failure::usage(format!("nothing was unblocked yet: add --yes to remove {which}")));
    }
    let mut lifted = Lifted { count: 0, result: WriteResult::lifting(WriteResponse::default()) };
    lifted.lift_all(&ids, &reason, cluster).await.inspect_err(|_| {
        output.remark(&format!(
            "{} of {} decisions were removed; run the command again for the rest",
            lifted.count,
            ids.len()
        ));
    })?;
    output.show(&WriteResult {
        outcome: format!("{} removed", counted(lifted.count, "decision")),
        ..lifted.result
    })
}

/// What was lifted so far.
struct Lifted {
    count: u64,
    result: WriteResult,
}

impl Lifted {
    async fn lift_all(&mut self, ids: &[String], reason: &str, cluster: &mut Cluster) -> Result<(), Failure> {
        for batch in Progress::start("lifting").batches(ids, BATCH) {
            self.lift(batch, reason, cluster).await?;
        }
        Ok(())
    }

    /// Lifts decisions with one request. Those that have ended are skipped.
    async fn lift(&mut self, ids: &[String], reason: &str, cluster: &mut Cluster) -> Result<(), Failure> {
        let Some((first, others)) = ids.split_first() else { return Ok(()) };
        let request = UnblockRequest {
            what: first.clone(),
            also: others.to_vec(),
            reason: reason.to_owned(),
            ..UnblockRequest::default()
        };
        self.add(decisions::lift(request, cluster).await?);
        Ok(())
    }

    fn add(&mut self, written: WriteResponse) {
        self.count += written.total.unwrap_or_default();
        let written = WriteResult::lifting(written);
        self.result.revision = self.result.revision.max(written.revision);
        self.result.log_index = self.result.log_index.max(written.log_index);
        self.result.decisions.extend(written.decisions);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_proto::v1;

    #[test]
    fn only_decisions_that_match_every_option_are_selected() {
        let now = 1_700_000_000_000_000;
        let decision = |sensors: &[&str], kinds: &[&str], minutes: u64| {
            Decision::from(v1::Decision {
                sensors: sensors.iter().copied().map(str::to_owned).collect(),
                kinds: kinds.iter().copied().map(str::to_owned).collect(),
                created_at: now - minutes * 60_000_000,
                ..v1::Decision::default()
            })
        };
        let decisions = [
            decision(&["web-1"], &["port_scan"], 5),
            decision(&["web-1"], &["port_scan"], 90),
            decision(&["web-1", "web-2"], &["port_scan"], 5),
            decision(&["web-1"], &["brute_force"], 5),
            decision(&[], &[], 5),
        ];
        let selected_by = |sensor: Option<&str>, kind: Option<&str>, since| {
            let (sensor, kind) = (sensor.map(str::to_owned), kind.map(str::to_owned));
            let filter = DecisionFilter { sensor, kind, since, origin: None, yes: false };
            let matching =
                (0..).zip(&decisions).filter(|(_, decision)| matches_filter(&filter, decision, now));
            matching.map(|(place, _)| place).collect::<Vec<u32>>()
        };
        assert_eq!(
            selected_by(Some("web-1"), None, None),
            [0, 1, 3],
            "a decision for which web-2 has evidence too stays"
        );
        assert_eq!(selected_by(None, Some("port_scan"), None), [0, 1, 2]);
        assert_eq!(selected_by(None, None, Some(3_600)), [0, 2, 3, 4]);
        assert_eq!(selected_by(Some("web-1"), Some("port_scan"), Some(3_600)), [0]);
    }
}
