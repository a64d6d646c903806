//! Keeps the lease of the relay, and runs the outputs while this relay has it.
//!
//! Invariants: the relay stops sending 5 s before its lease ends, by a clock that cannot be set, so that two relays
//! do not send at the same time. An output begins at the position that the cluster has stored. Its progress is reported at
//! most once a second.

mod report;
mod stalls;

use crate::{
    alert::{self, ChannelConfig},
    conditions::Conditions,
    config::OutputConfig,
    coordinators::Coordinators,
    engine::Progress,
    installation::Installation,
    metrics::RelayMetrics,
    reader::Start,
    requests::Requests,
    runner::RunningOutput,
};
use netguard_client::clock;
use netguard_daemon::{drain::Drain, readiness::Blocker};
use netguard_proto::{
    report::REPORT_PREFIX,
    v1::{
        OutputStart, RelayCondition, RelayInstructions, RelayRank, RelayReport, RelayRequest,
        relay_request::Action, relay_service_client::RelayServiceClient,
    },
};
use report::{OutputReports, Reported};
use stalls::Stalls;
use std::{collections::BTreeMap, time::Duration};
use tokio::{
    sync::watch,
    time::{Instant, MissedTickBehavior, interval, sleep, timeout},
};

/// Interval of the reports, which also renew the lease.
const REPORT_INTERVAL: Duration = Duration::from_secs(1);
/// Reports after which a relay that stood in has given the lease back.
const IDLE_AFTER_REPORTS: u32 = 20;
/// Time limit for a coordinator's answer.
const CALL_TIMEOUT: Duration = Duration::from_secs(4);
/// Time before the end of the lease at which the relay stops sending: clocks run at different speeds, and a request
/// takes time.
const SAFETY: Duration = Duration::from_secs(5);
/// Time limit for the outputs and the last report when the relay stops.
const STOP_TIMEOUT: Duration = Duration::from_secs(6);

/// Runs the outputs of this relay.
pub(crate) struct LeaseKeeper {
    coordinators: Coordinators,
    outputs: Vec<OutputConfig>,
    /// The channels for alerts, which admins can test.
    channels: Vec<ChannelConfig>,
    metrics: RelayMetrics,
    installation: Installation,
    running: BTreeMap<String, RunningOutput>,
    reports: OutputReports,
    requests: Requests,
    conditions: Conditions,
    stalls: Stalls,
    /// Whether this relay sends now.
    sends: watch::Sender<bool>,
    /// The time until which this relay may send, in microseconds of [`clock::steady`].
    until: i64,
    /// A report whose arrival was not confirmed.
    unconfirmed: Option<(RelayReport, Reported)>,
    /// Keeps the process from being ready until a coordinator has answered.
    starting: Option<Blocker>,
    rank: RelayRank,
    added_version: u64,
    /// The answers in a row by which another relay has the lease.
    refusals: u32,
    /// A condition that holds as long as this keeper runs.
    standing: Option<RelayCondition>,
}

impl LeaseKeeper {
    pub(crate) fn new(
        coordinators: Coordinators,
        (outputs, channels): (Vec<OutputConfig>, Vec<ChannelConfig>),
        metrics: RelayMetrics,
        starting: Blocker,
    ) -> Self {
        Self {
            requests: Requests::new(coordinators.clone()),
            coordinators,
            outputs,
            channels,
            metrics,
            installation: Installation::default(),
            running: BTreeMap::new(),
            reports: OutputReports::default(),
            conditions: Conditions::default(),
            stalls: Stalls::default(),
            sends: watch::Sender::new(false),
            until: 0,
            unconfirmed: None,
            starting: Some(starting),
            rank: RelayRank::Unspecified,
            added_version: 0,
            standing: None,
            refusals: 0,
        }
    }

    /// Makes the keeper record the id of the installation there.
    pub(crate) fn recording(self, installation: Installation) -> Self {
        Self { installation, ..self }
    }

    /// Makes the keeper report a rank, and a condition that comes with it.
    pub(crate) fn ranked(self, rank: RelayRank, standing: Option<RelayCondition>) -> Self {
        Self { rank, standing, ..self }
    }

    /// Makes the keeper report the version of the newest added channel that it can test.
    pub(crate) fn with_added_version(self, added_version: u64) -> Self {
        Self { added_version, ..self }
    }

    /// Returns whether this relay has the lease, for other tasks that only one relay may perform.
    pub(crate) fn sends(&self) -> watch::Receiver<bool> {
        self.sends.subscribe()
    }

    /// Returns the conditions that are reported to the cluster, for other tasks to add theirs.
    pub(crate) fn conditions(&self) -> Conditions {
        self.conditions.clone()
    }

    /// Runs until the drain starts, and then gives the lease back.
    pub(crate) async fn run(mut self, drain: Drain) {
        let mut ticks = interval(REPORT_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut is_reachable = true;
        loop {
            tokio::select! {
                () = drain.started() => break,
                () = self.lease_over() => self.stop_sending("no coordinator has renewed the lease"),
                _ = ticks.tick() => {}
            }
            let (message, reported) = self.next_report();
            let requested_at = clock::steady();
            let answer = tokio::select! {
                () = drain.started() => {
                    self.unconfirmed = Some((message, reported));
                    break;
                }
                () = self.lease_over() => continue,
                answer = send_report(&self.coordinators, message.clone()) => answer,
            };
            match answer {
                Ok(instructions) => {
                    is_reachable = true;
                    self.starting = None;
                    self.reports.confirm(&reported, &self.running);
                    self.requests.confirm(&message.answers);
                    if self.follow(instructions, requested_at) {
                        // A new output has to be recorded in the cluster before it begins.
                        ticks.reset_immediately();
                    }
                }
                Err(why) => {
                    self.unconfirmed = Some((message, reported));
                    if std::mem::take(&mut is_reachable) {
                        tracing::warn!(why, "no coordinator accepts the report of this relay; trying again");
                    }
                }
            }
        }
        self.finish().await;
    }

    /// Returns the last report again if its arrival was not confirmed, since its counts must be added only once.
    /// Otherwise returns the latest changes.
    fn next_report(&mut self) -> (RelayReport, Reported) {
        self.unconfirmed.take().unwrap_or_else(|| {
            let (outputs, reported) = self.reports.changes(&self.running);
            let (request_id, answers) = (rand::random::<[u8; 16]>().to_vec(), self.requests.answers());
            let reports = self.running.iter().map(|(name, output)| (name.clone(), output.progress.report()));
            let mut conditions = self.conditions.current();
            conditions.extend(self.stalls.update(reports.collect()));
            conditions.extend(self.standing.clone());
            let idle = self.outputs.iter().filter(|_| self.refusals > IDLE_AFTER_REPORTS);
            let idle_outputs = idle.map(|output| output.name().to_owned()).collect();
            (
                RelayReport {
                    request_id,
                    ends: false,
                    outputs,
                    answers,
                    conditions,
                    idle_outputs,
                    rank: self.rank.into(),
                    added_version: self.added_version,
                },
                reported,
            )
        })
    }

    /// Returns when this relay has to stop sending. Never returns if it does not send.
    async fn lease_over(&self) {
        if !*self.sends.borrow() {
            return std::future::pending().await;
        }
        let left = self.until.saturating_sub(clock::steady());
        sleep(Duration::from_micros(u64::try_from(left).unwrap_or_default())).await;
    }

    /// Follows the instructions of the cluster. Returns whether an output has to be reported before it can begin.
    fn follow(&mut self, instructions: RelayInstructions, requested_at: i64) -> bool {
        let RelayInstructions { sends, holder, lease_ms, outputs, requests, installation } = instructions;
        self.installation.set(&installation);
        self.refusals = if sends { 0 } else { self.refusals.saturating_add(1) };
        if !sends {
            if *self.sends.borrow() {
                self.stop_sending(&format!("the relay {holder} sends now"));
            }
            return false;
        }
        let left = Duration::from_millis(lease_ms).saturating_sub(SAFETY);
        self.until = requested_at.saturating_add(i64::try_from(left.as_micros()).unwrap_or_default());
        if !self.sends.send_replace(true) {
            tracing::info!("this relay sends events");
            self.metrics.active.set(1);
        }
        self.requests.forget_answered(&requests);
        for request in requests {
            self.carry_out(request, &holder);
        }
        let known: BTreeMap<_, _> = outputs.into_iter().map(|start| (start.name.clone(), start)).collect();
        for config in self.outputs.clone() {
            match (self.running.get(config.name()), known.get(config.name())) {
                _ if self.reports.begins(config.name()) => {}
                (Some(output), Some(start)) if output.has_ended() => {
                    tracing::error!(output = config.name(), "an output ended unexpectedly: it starts again");
                    self.start(config, start);
                }
                (Some(output), Some(start)) => output.progress.set_listed(refused(start)),
                (None, Some(start)) => self.start(config, start),
                // The cluster was restored from an older backup.
                (Some(_), None) => self.reports.start(config.name()),
                (None, None) => {
                    self.reports.begin(config.name(), config.from.map_or(0, |from| from.0.as_secs()));
                }
            }
        }
        self.reports.has_beginnings()
    }

    fn start(&mut self, config: OutputConfig, start: &OutputStart) {
        let progress = Progress::new(refused(start), self.metrics.of(config.name()));
        let from = if start.position.is_empty() {
            Start::Since { seconds: start.since_seconds, known_at: Instant::now() }
        } else {
            Start::After(start.position.clone())
        };
        let name = config.name().to_owned();
        self.reports.start(&name);
        let output = RunningOutput::start(
            config,
            self.coordinators.clone(),
            self.installation.clone(),
            from,
            progress,
        );
        self.running.insert(name, output);
    }

    /// Carries out a request of an admin, unless that has begun already. `relay` is the name of this relay.
    fn carry_out(&mut self, request: RelayRequest, relay: &str) {
        if !self.requests.begin(request.id) {
            return;
        }
        if request.action() == Action::TestChannel {
            let find = |name: &str| self.channels.iter().find(|channel| channel.name() == name);
            let for_report =
                request.name.strip_prefix(REPORT_PREFIX).filter(|_| find(&request.name).is_none());
            if let Some(channel) = for_report.and_then(find).cloned() {
                let coordinators = self.coordinators.clone();
                let test =
                    alert::test_report(channel, coordinators, self.installation.get(), relay.to_owned());
                return self.requests.carry_out(request.id, test);
            }
            let name = for_report.unwrap_or(&request.name).to_owned();
            let conditions = find(&name).map(|_| self.conditions.clone());
            let test =
                alert::test(self.channels.clone(), name.clone(), self.installation.clone(), relay.to_owned());
            return self.requests.carry_out(request.id, async move {
                let result = test.await;
                conditions.inspect(|it| it.set_tested(&name, result.as_ref().err()));
                result
            });
        }
        let config = self.outputs.iter().find(|output| output.name() == request.name).cloned();
        let Some(config) = config else {
            let why = format!(
                "this relay has no output {}: check that all relays have the same configuration",
                request.name
            );
            return self.requests.answer(request.id, Err(why));
        };
        match (request.action(), self.running.get(&request.name)) {
            (Action::TestOutput, _) => self.requests.test(request.id, config, self.installation.get().into()),
            (Action::Retry, Some(output)) => {
                self.requests.retry(request.id, config, output.progress.clone(), request.refused);
            }
            (Action::Forget, Some(output)) => {
                let text = format!("{} refused events are no longer listed", request.refused.len());
                request.refused.into_iter().for_each(|id| output.progress.add_accepted(id));
                // The output may have waited for this.
                output.progress.resume();
                self.requests.answer(request.id, Ok(text));
            }
            (Action::Replay, _) => {
                self.running.remove(&request.name);
                self.reports.begin(&request.name, request.since_seconds);
                let text = format!("the output {} sends all events since then again", request.name);
                self.requests.answer(request.id, Ok(text));
            }
            (Action::Retry | Action::Forget, None) => {
                self.requests.answer(request.id, Err("the output has not begun yet: try again".to_owned()));
            }
            (Action::TestChannel | Action::Unspecified, _) => {
                let why = "this relay does not know the request: it may run an older version".to_owned();
                self.requests.answer(request.id, Err(why));
            }
        }
    }

    /// Abandons all requests to targets immediately.
    fn stop_sending(&mut self, why: &str) {
        tracing::warn!(why, "this relay has stopped sending; another one continues");
        self.sends.send_replace(false);
        self.metrics.active.set(0);
        self.running.clear();
        self.reports = OutputReports::default();
        self.requests = Requests::new(self.coordinators.clone());
        self.unconfirmed = None;
    }

    /// Lets the outputs finish their requests, reports the last positions, and gives the lease back.
    async fn finish(mut self) {
        if !*self.sends.borrow() {
            return;
        }
        self.running.values().for_each(RunningOutput::stop);
        let stopped = async {
            for output in self.running.values_mut() {
                output.stopped().await;
            }
        };
        // This report may have arrived already. It has the same id, so its counts are added once.
        let (coordinators, unconfirmed) = (self.coordinators.clone(), self.unconfirmed.take());
        let confirmed = async {
            let (message, reported) = unconfirmed?;
            send_report(&coordinators, message).await.ok().map(|_| reported)
        };
        let (stopped, confirmed) = tokio::join!(timeout(STOP_TIMEOUT, stopped), confirmed);
        if stopped.is_err() {
            tracing::warn!("some outputs did not stop in time; their last events are sent again");
        }
        if let Some(reported) = confirmed {
            self.reports.confirm(&reported, &self.running);
        }
        let (message, _) = self.next_report();
        if let Err(why) =
            send_report(&self.coordinators, RelayReport { ends: true, conditions: Vec::new(), ..message })
                .await
        {
            tracing::warn!(why, "the last report did not arrive; another relay continues in 15 s");
        }
    }
}

fn refused(start: &OutputStart) -> usize {
    usize::try_from(start.refused).unwrap_or(usize::MAX)
}

/// Sends a report to a coordinator.
async fn send_report(coordinators: &Coordinators, report: RelayReport) -> Result<RelayInstructions, String> {
    coordinators
        .call(CALL_TIMEOUT, |channel| async move { RelayServiceClient::new(channel).report(report).await })
        .await
}

#[cfg(test)]
mod tests;
