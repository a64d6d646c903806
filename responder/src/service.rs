//! The responder's event loop. It handles messages from the cluster, changes on the host, and timers.

mod access;
mod cluster_time;
mod commit_confirm;
mod conditions;
mod exposed;
mod large_changes;
mod local_calls;
mod periodic;
mod probe_schedule;
mod spans;
mod stored_decisions;
mod verify_schedule;

pub(crate) use commit_confirm::CommitConfirm;
pub(crate) use exposed::StoredServices;
pub(crate) use local_calls::Local;

use crate::{
    backend::{Backend, BackendError, Coverage},
    canary::CanaryRollouts,
    clock::now,
    connections::{KnownPeersFile, Sample},
    enforcer::{Enforcer, MirrorChange, ProbeResult, Resubscribe, Verified},
    host::HostView,
    metrics::ResponderMetrics,
    preflight::SavedRules,
    report::{PendingReport, build_report},
    stopped_totals::StoppedTotals,
    subscription::{FromCluster, PUSH_QUEUE, ResumePoint},
};
use cluster_time::ClockOffset;
use commit_confirm::Unconfirmed;
use netguard_core::{plan::Element, time::Timestamp};
use netguard_daemon::{drain::Drain, metrics::DropCounters, readiness::Blocker, ticks::Ticks};
use netguard_proto::{
    SLOW_FROM_REPORT_AFTER_MS,
    convert::{Condition, ConvertError, Delta, Digest, LeftOut, SnapshotPart},
    v1::{self, push},
};
use periodic::{COUNT_EVERY, SAVE_PEERS_EVERY};
use probe_schedule::ProbeSchedule;
use std::{collections::BTreeSet, time::Duration};
use stored_decisions::StoredDecisions;
use tokio::{
    sync::{mpsc, watch},
    time::{Instant, sleep_until},
};
use tracing::{Instrument as _, Span};
use verify_schedule::VerifySchedule;

/// Interval of checks for changes by other programs, if the firewall does not send notifications. One check costs
/// one netlink message.
const CHECK_CHANGES_EVERY: Duration = Duration::from_secs(1);
/// A slow check is followed by a pause of this many times its duration.
const CHECK_PAUSE_FACTOR: u32 = 4;
/// Interval at which conditions are checked without a sign of a change.
const CONDITIONS_EVERY: Duration = Duration::from_secs(10);

/// The responder's state, for the operator.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Status {
    pub connected: bool,
    /// All decisions up to this revision were applied. They are in force except for those in `not_effective`.
    pub effective_revision: u64,
    pub entries: usize,
    pub not_effective: Vec<String>,
    /// The result of the last packet that was sent through our own rules.
    pub probed: ProbeResult,
}

pub(crate) struct Service<B> {
    pub(crate) enforcer: Enforcer<B>,
    pub(crate) host: watch::Receiver<HostView>,
    pub(crate) from_cluster: mpsc::Receiver<FromCluster>,
    pub(crate) resume: watch::Sender<ResumePoint>,
    pub(crate) status: watch::Sender<Status>,
    pub(crate) metrics: ResponderMetrics,
    pub(crate) dropped: DropCounters,
    /// Blocks readiness until the first snapshot is in force.
    pub(crate) starting: Option<Blocker>,
    reports: Option<mpsc::Sender<Box<v1::EnforcementReport>>>,
    /// The number of the current subscription. Messages of previous ones are ignored.
    subscription: u64,
    verify_schedule: VerifySchedule,
    /// When a change by another program was noticed that is not verified yet.
    noticed_at: Option<Timestamp>,
    pending_report: PendingReport,
    stopped_totals: StoppedTotals,
    count_at: Instant,
    /// Whether counters wait for the answer to the next digest, as in a large fleet.
    counts_wait: bool,
    commit_confirm: CommitConfirm,
    unconfirmed: Option<Unconfirmed>,
    /// The new elements of large changes that the firewall refused.
    refused_elements: BTreeSet<Element>,
    /// How far the cluster's time is ahead of the local steady clock.
    clock_offset: ClockOffset,
    /// Whether this service sets the time of the process. If a coordinator runs in the same process, the
    /// coordinator does.
    follows_time: bool,
    /// Whether a report could not be sent. A later one will contain the same information.
    report_due: bool,
    canary_rollouts: CanaryRollouts,
    samples: mpsc::Receiver<Sample>,
    probe_schedule: ProbeSchedule,
    known_peers_file: Option<KnownPeersFile>,
    save_peers_at: Instant,
    stored: StoredDecisions,
    services: StoredServices,
    saved_rules: SavedRules,
    local: Local,
    access: access::AccessState,
    notes: local_calls::Notes,
    /// The coverage from which the conditions were derived.
    coverage: Coverage,
    /// The current conditions on this host that need an operator's attention.
    conditions: Vec<Condition>,
}

/// What has to be reported after a group of messages was handled.
#[derive(Default)]
struct ReceivedChanges {
    spans: Vec<Span>,
    committed: Vec<Timestamp>,
    has_changes: bool,
}

/// The event sources of the loop, other than timers and the firewall.
pub(crate) struct Inputs {
    pub(crate) host: watch::Receiver<HostView>,
    pub(crate) from_cluster: mpsc::Receiver<FromCluster>,
    /// Samples of this host's TCP connections.
    pub(crate) samples: mpsc::Receiver<Sample>,
}

impl<B: Backend> Service<B> {
    pub(crate) fn new(
        enforcer: Enforcer<B>,
        inputs: Inputs,
        resume: watch::Sender<ResumePoint>,
        metrics: ResponderMetrics,
        dropped: DropCounters,
        starting: Blocker,
    ) -> Self {
        let Inputs { host, from_cluster, samples } = inputs;
        Self {
            enforcer,
            host,
            from_cluster,
            resume,
            status: watch::Sender::default(),
            metrics,
            dropped,
            starting: Some(starting),
            reports: None,
            subscription: 0,
            verify_schedule: VerifySchedule::new(Instant::now()),
            noticed_at: None,
            pending_report: PendingReport::default(),
            stopped_totals: StoppedTotals::default(),
            count_at: Instant::now() + COUNT_EVERY,
            counts_wait: false,
            commit_confirm: CommitConfirm::default(),
            unconfirmed: None,
            refused_elements: BTreeSet::new(),
            clock_offset: ClockOffset::default(),
            follows_time: false,
            report_due: false,
            canary_rollouts: CanaryRollouts::default(),
            samples,
            probe_schedule: ProbeSchedule::new(Instant::now()),
            known_peers_file: None,
            save_peers_at: Instant::now() + SAVE_PEERS_EVERY,
            stored: StoredDecisions::default(),
            services: StoredServices::default(),
            saved_rules: SavedRules::default(),
            local: Local::default(),
            access: access::AccessState::default(),
            notes: local_calls::Notes::default(),
            coverage: Coverage::default(),
            conditions: Vec::new(),
        }
    }

    /// Uses the configured settings for commit confirmation.
    pub(crate) fn with_commit_confirm(self, settings: CommitConfirm) -> Self {
        Self { commit_confirm: settings, ..self }
    }

    /// Uses the cluster's time instead of the wall clock's.
    pub(crate) fn with_cluster_time(self, follows_time: bool) -> Self {
        Self { follows_time, ..self }
    }

    /// Stores the known peers in this file.
    pub(crate) fn with_known_peers_file(self, file: KnownPeersFile) -> Self {
        Self { known_peers_file: Some(file), ..self }
    }

    /// Runs until the process drains. Decisions stay in force until their ends, and access rules stay.
    pub(crate) async fn run(mut self, drain: Drain) {
        self.enforcer.answer_from_firewall(self.stored.unconfirmed.as_ref());
        self.follow_access();
        self.run_loop(drain).await;
        for written in [self.save_known_peers(), self.save_decisions()].into_iter().flatten() {
            let _ = written.await;
        }
    }

    async fn run_loop(&mut self, drain: Drain) {
        let mut change_checks = Ticks::every(CHECK_CHANGES_EVERY);
        let mut condition_checks = Ticks::every(CONDITIONS_EVERY);
        self.host.mark_changed();
        let mut received = Vec::new();
        loop {
            tokio::select! {
                // The never-block list is handled before any decision. During an attack, pushes may arrive faster
                // than the firewall applies them, so they come last: otherwise nothing would be rolled back,
                // repaired or counted until the attack ends. All other work is followed by a pause.
                biased;
                () = drain.started() => return,
                changed = self.host.changed() => {
                    if changed.is_err() {
                        return;
                    }
                    let view = self.host.borrow_and_update().clone();
                    self.enforcer.keep_open(view.management_peers).await;
                    self.enforcer.set_host_never_block(view.never_block);
                    self.update_conditions();
                    if self.enforcer.is_pending() {
                        self.enforce(ReceivedChanges { has_changes: true, ..ReceivedChanges::default() }).await;
                    }
                }
                lost = wait_for_confirmation(&mut self.unconfirmed) => self.finish_confirmation(&lost).await,
                // Further notifications are ignored until the noticed change was verified.
                () = self.enforcer.backend_mut().wait_for_change(), if !self.verify_schedule.is_change_waiting() => self.change_noticed(),
                () = sleep_until(self.verify_schedule.due()) => self.verify().await,
                () = sleep_until(self.probe_schedule.due()), if self.enforcer.effective().is_some() => self.probe().await,
                () = sleep_until(self.save_peers_at) => drop((self.save_known_peers(), self.save_decisions())),
                () = sleep_until(self.count_at) => self.read_counters().await,
                () = change_checks.tick() => {
                    let began = Instant::now();
                    self.check_for_changes().await;
                    self.report_as_canary();
                    change_checks.reset_after(CHECK_CHANGES_EVERY.max(began.elapsed() * CHECK_PAUSE_FACTOR));
                }
                () = condition_checks.tick() => self.update_conditions(),
                Some(call) = self.local.next_call() => self.take_call(call).await,
                Some(sample) = self.samples.recv() => self.enforcer.learn_peers(sample),
                count = self.from_cluster.recv_many(&mut received, PUSH_QUEUE) => {
                    if count == 0 {
                        return;
                    }
                    self.handle_messages(received.drain(..)).await;
                }
            }
        }
    }

    /// Handles all messages that arrived during the last transaction, and enforces them in one transaction.
    async fn handle_messages(&mut self, messages: impl Iterator<Item = FromCluster>) {
        let mut batch = ReceivedChanges::default();
        for message in messages {
            match message {
                FromCluster::Connected { number, reports } => {
                    self.subscription = number;
                    self.follow_name();
                    self.reports = Some(reports);
                    self.report_due = true;
                    self.stopped_totals.reset_reported();
                    self.stored
                        .unconfirmed
                        .as_mut()
                        .unwrap_or(&mut self.enforcer.mirror)
                        .start_subscription();
                    self.connected(true);
                }
                FromCluster::Lost { why } => {
                    tracing::warn!(
                        why,
                        "the subscription ended: current decisions stay in force until they expire"
                    );
                    self.reports = None;
                    self.connected(false);
                }
                FromCluster::Push { number, .. } if number != self.subscription => {
                    self.dropped.count("subscription", "superseded");
                }
                FromCluster::Push { mut push, came_at, .. } => {
                    if let Some(services) = push.services.take() {
                        self.receive_services(services).await;
                    }
                    let time = push.time;
                    if let Err(why) = self.handle_push(*push, &mut batch) {
                        self.resubscribe(why);
                    } else if let Some(time) = time {
                        self.follow_time(time, came_at).await;
                    }
                }
            }
        }
        self.enforce(batch).await;
        self.follow_access();
    }

    fn handle_push(&mut self, push: v1::Push, batch: &mut ReceivedChanges) -> Result<(), Resubscribe> {
        let malformed = |error: ConvertError| {
            tracing::warn!(%error, "a push is malformed");
            Resubscribe::Malformed
        };
        self.notes.add(push.reasons);
        self.counts_wait = push.report_after_ms >= SLOW_FROM_REPORT_AFTER_MS;
        if let Some(settings) = push.access {
            self.receive_access(settings);
        }
        let outcome = match push.of {
            Some(push::Of::Snapshot(part)) => {
                let part = SnapshotPart::try_from(part).map_err(malformed)?;
                self.count_left_out(&part.left_out);
                if self.stored.unconfirmed.take().is_some() {
                    self.publish_position();
                }
                self.enforcer.mirror.add_snapshot_part(part)?
            }
            Some(push::Of::Delta(delta)) => {
                let delta = Delta::try_from(delta).map_err(malformed)?;
                self.count_left_out(&delta.left_out);
                if let Some(stored) = &mut self.stored.unconfirmed {
                    stored.add_delta(delta)?;
                    self.publish_position();
                    return Ok(());
                }
                if !delta.more {
                    batch.spans.push(self.apply_span(&delta));
                    batch.committed.extend(delta.committed_at);
                }
                self.enforcer.mirror.add_delta(delta)?
            }
            Some(push::Of::Digest(digest)) => {
                let Ok(digest) = Digest::try_from(digest) else {
                    // A later version may send other kinds of digests.
                    self.dropped.count("subscription", "unknown_digest");
                    return Ok(());
                };
                if self.counts_wait {
                    self.take_counts();
                }
                self.compare(&digest)?
            }
            None => {
                // A later version may send other kinds of pushes.
                self.dropped.count("subscription", "unknown_push");
                return Ok(());
            }
        };
        match outcome {
            MirrorChange::Elements(elements) => self.enforcer.mark_changed(elements),
            MirrorChange::All => self.enforcer.mark_all_changed(),
            MirrorChange::Incomplete => return Ok(()),
        }
        batch.has_changes = true;
        self.publish_position();
        Ok(())
    }

    /// Counts items that only a later version understands.
    fn count_left_out(&self, left_out: &[LeftOut]) {
        if !left_out.is_empty() {
            self.dropped.count_many("subscription", "unknown_change", left_out.len() as u64);
        }
    }

    /// Requests a new subscription that starts with a snapshot. Current decisions stay in force in the
    /// meantime.
    fn resubscribe(&mut self, why: Resubscribe) {
        tracing::warn!(%why, "subscribing again, starting with a snapshot");
        self.metrics.resubscribed(why.reason());
        self.dropped.count("subscription", why.reason());
        self.enforcer.mirror.start_subscription();
        // Makes later messages of this subscription invalid.
        self.subscription += 1;
        self.resume.send_modify(|resume| {
            resume.needs_snapshot = true;
            resume.restart += 1;
        });
    }

    async fn enforce(&mut self, batch: ReceivedChanges) {
        if batch.has_changes {
            // Log lines of this transaction carry the decision and its trace. If there are several, the first
            // one is used.
            let span = batch.spans.iter().find(|span| !span.is_none()).cloned();
            let is_applied = self.enforce_and_confirm().instrument(span.unwrap_or_else(Span::none)).await;
            let at = now();
            if is_applied {
                self.starting = None;
                let since: Vec<_> = batch.committed.iter().map(|committed| at.since(*committed)).collect();
                self.metrics.effective(self.revision(), &since);
            } else {
                self.verify_schedule.failed(Instant::now());
            }
            for span in &batch.spans {
                spans::record_result(span, is_applied);
            }
            self.update_status();
        }
        drop(batch.spans);
        self.follow_coverage();
        if batch.has_changes || !self.pending_report.is_empty() || self.report_due {
            self.report();
        }
    }

    /// Sends a report to the cluster. Never waits: a coordinator that does not read must not stop
    /// enforcement.
    fn report(&mut self) {
        let Some(reports) = &self.reports else { return };
        // There is nothing to report before the first snapshot.
        if self.enforcer.mirror.position().is_none() {
            return;
        }
        let canary_reports = self.canary_rollouts.reports(&self.enforcer, now(), Instant::now());
        self.report_due = reports
            .try_send(
                v1::EnforcementReport {
                    access: Some(self.access.report.clone()),
                    ..build_report(&self.enforcer, &self.pending_report, canary_reports, &self.conditions)
                }
                .into(),
            )
            .is_err();
        if self.report_due {
            self.dropped.count("report", "coordinator_slow");
        } else {
            self.pending_report.mark_reported();
        }
    }

    /// Sends a report while this host is a canary.
    fn report_as_canary(&mut self) {
        if self.enforcer.mirror.desired().holds().own_rollouts().next().is_some() {
            self.report();
        }
    }

    /// Checks for changes by other programs, and sends a report that is due.
    async fn check_for_changes(&mut self) {
        if !self.verify_schedule.is_change_waiting() && self.enforcer.backend_mut().changed_by_others().await
        {
            self.change_noticed();
        }
        self.follow_access();
        self.enforce_pending().await;
        if self.report_due {
            self.report();
        }
    }

    fn change_noticed(&mut self) {
        self.verify_schedule.change_noticed();
        self.noticed_at.get_or_insert_with(now);
    }

    /// Compares the whole firewall with the wanted state, and repairs it.
    async fn verify(&mut self) {
        let began = Instant::now();
        if self.enforcer.needs_no_survey() && self.verify_schedule.skip(began) {
            self.read_counters().await;
            return self.enforcer.publish_counters();
        }
        let noticed_at = self.noticed_at.take();
        let changed = noticed_at.is_some();
        let noticed_at = noticed_at.unwrap_or_else(now);
        let had_pending = self.enforcer.is_pending();
        let failures = self.enforcer.not_effective().count();
        let Verified { drift, is_restored: held } = self.enforcer.verify(self.reports.is_some(), now).await;
        if held {
            self.confirm_refused_change();
        }
        self.verify_schedule.verified(began, Instant::now(), held);
        self.update_status();
        if changed || !drift.is_empty() {
            self.probe_schedule.probe_soon(Instant::now());
        }
        if drift.is_empty() {
            self.pending_report.clear_lasting_fault();
        } else {
            let repaired_at = held.then(now);
            if let Some(at) = repaired_at {
                self.metrics.repaired(at.since(noticed_at));
            }
            let forgotten = self.pending_report.add_drifts(drift, noticed_at, repaired_at);
            self.dropped.count_many("report", "drift_untold", forgotten);
        }
        self.update_conditions();
        if !self.pending_report.is_empty() || had_pending || self.enforcer.not_effective().count() != failures
        {
            self.report();
        }
    }

    fn connected(&self, connected: bool) {
        self.metrics.connected(connected);
        self.status.send_modify(|status| status.connected = connected);
    }

    fn revision(&self) -> u64 {
        self.enforcer.effective().map_or(0, |(revision, _)| revision)
    }

    fn update_status(&self) {
        self.status.send_modify(|status| {
            status.effective_revision = self.revision();
            status.entries = self.enforcer.mirror.desired().len();
            status.not_effective =
                self.enforcer.not_effective().map(|not| format!("{}: {}", not.element, not.why)).collect();
        });
    }
}

/// Returns what was lost after the change that is not confirmed yet. Never returns if there is no such
/// change.
async fn wait_for_confirmation(unconfirmed: &mut Option<Unconfirmed>) -> Vec<String> {
    match unconfirmed {
        Some(unconfirmed) => unconfirmed.lost().await,
        None => std::future::pending().await,
    }
}

/// Whether a responder can start despite this error, because it may disappear later.
pub(crate) fn is_recoverable(error: &BackendError) -> bool {
    matches!(error, BackendError::SwitchedOff | BackendError::Locked)
}

#[cfg(test)]
mod tests;
