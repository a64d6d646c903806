//! A sensor on each host, with the same code as the real one, and one judge for all of them.

use super::timeline::{JudgeDecision, JudgeWarning, TimedJudge};
use crate::traffic::{
    SentFrame, Visibility,
    fleet::{Fleet, Host},
};
use netguard_core::{
    evidence::{EvidenceRecord, Fact},
    policy::Policy,
    time::Timestamp,
};
use netguard_detect::{
    application::ApplicationLimits, baseline::BaselineLimits, evidence::EvidenceLimits, packet::LinkType,
};
use netguard_judge as judge;
use netguard_learn::{Model, Sample};
use netguard_sensor::{
    capture::{Checksum, Frame},
    learning::{MAX_INITIATORS, Scorer},
    pipeline::{FLUSH_INTERVAL, Pipeline, PipelineSettings},
};
use std::{net::IpAddr, sync::Arc};

/// The capacity of each sensor is divided by this number. 16,384 flows are far more than a host has here, and
/// a hundred sensors need less than a gigabyte.
const CAPACITY_DIVISOR: usize = 8;

#[derive(Debug)]
struct HostSensor {
    name: String,
    pipeline: Pipeline,
    sequence: u64,
    /// Whether frames have arrived since the last flush.
    has_new_frames: bool,
}

#[derive(Debug)]
pub(super) struct HostSensors<'a> {
    sensors: Vec<HostSensor>,
    judge: TimedJudge<'a>,
    next_flush: Timestamp,
    pub(super) flows: u64,
    pub(super) records: u64,
    pub(super) found: Vec<JudgeDecision>,
    /// Those of a model, which the judge does not get.
    pub(super) findings: Vec<EvidenceRecord>,
}

impl<'a> HostSensors<'a> {
    pub(super) fn new(fleet: Fleet, policy: &'a Policy, begin: Timestamp) -> Self {
        Self {
            sensors: fleet.hosts().map(HostSensor::new).collect(),
            judge: TimedJudge::new(policy, judge::Fleet::with_one_judge(usize::from(fleet.size))),
            next_flush: begin.saturating_add(FLUSH_INTERVAL),
            flows: 0,
            records: 0,
            found: Vec::new(),
            findings: Vec::new(),
        }
    }

    /// Makes all sensors take samples, and score them with a model if there is one.
    pub(super) fn score_with(&mut self, model: Option<&Arc<Model>>) {
        for sensor in &mut self.sensors {
            sensor.pipeline.set_scorer(Scorer::for_replay(model.cloned(), true));
        }
    }

    /// Returns the samples of each sensor.
    pub(super) fn take_samples(&mut self) -> Vec<Vec<Sample>> {
        let batches = self.sensors.iter_mut().map(|sensor| sensor.pipeline.take_batches());
        batches.map(|batches| batches.into_iter().flat_map(|batch| batch.samples).collect()).collect()
    }

    /// Whether a decision, a warning or an alert names an address.
    pub(super) fn has_named(&self, address: IpAddr) -> bool {
        let address = address.to_string();
        self.found.iter().any(|decision| decision.target.without_ports().to_string() == address)
            || self.judge.warnings.iter().any(|warning| warning.subject.to_string() == address)
            || self.judge.alerts.iter().any(|(subject, _)| *subject == address)
    }

    /// Processes a frame, after everything that is due before it.
    pub(super) fn process(&mut self, sent: &SentFrame) {
        while self.next_flush <= sent.at {
            self.flush();
            // Nothing happens before the next deadline or the next frame.
            let deadlines = self.sensors.iter().filter_map(|sensor| sensor.pipeline.next_deadline());
            let next_event = deadlines.min().unwrap_or(sent.at).min(sent.at);
            self.next_flush = self.next_flush.max(next_event);
        }
        let mut frame = Frame::new(sent.at, LinkType::Ethernet, &sent.bytes, sent.wire_length());
        frame.checksum = Checksum::Trusted;
        match sent.visibility {
            Visibility::AtEndpoints(ends) => {
                ends.into_iter().flatten().for_each(|host| self.push_frame(host, &frame))
            }
            Visibility::ToAll => {
                (0..)
                    .zip(0..self.sensors.len())
                    .for_each(|(number, _)| self.push_frame(Host(number), &frame));
            }
        }
    }

    fn push_frame(&mut self, host: Host, frame: &Frame<'_>) {
        let Some(sensor) = self.sensors.get_mut(usize::from(host.0)) else { return };
        sensor.has_new_frames = true;
        sensor.pipeline.push(frame);
        if sensor.pipeline.is_hot() {
            let records = sensor.pipeline.flush_hot(frame.at);
            self.judge(host, frame.at, &records);
        }
    }

    fn flush(&mut self) {
        let now = self.next_flush;
        for number in 0..self.sensors.len() {
            let Some(sensor) = self.sensors.get_mut(number) else { continue };
            let is_due = sensor.pipeline.next_deadline().is_some_and(|deadline| deadline <= now);
            if !std::mem::take(&mut sensor.has_new_frames) && !is_due {
                continue;
            }
            let records = sensor.pipeline.flush(now);
            self.flows += sensor.pipeline.take_flows().len() as u64;
            drop(sensor.pipeline.take_transactions());
            self.judge(Host(u8::try_from(number).unwrap_or(u8::MAX)), now, &records);
        }
        self.next_flush = now.saturating_add(FLUSH_INTERVAL);
    }

    fn judge(&mut self, host: Host, now: Timestamp, records: &[EvidenceRecord]) {
        let Some(sensor) = self.sensors.get_mut(usize::from(host.0)) else { return };
        for record in records {
            if record.counters.get(Fact::UnusualHour) > 0 {
                self.findings.push(record.clone());
                continue;
            }
            sensor.sequence += 1;
            self.records += 1;
            self.found.extend(self.judge.arrive(&sensor.name, sensor.sequence, now, record));
        }
    }

    /// Returns the number of frames that sensors received. A frame between two hosts of the fleet counts
    /// twice.
    pub(super) fn packets(&self) -> u64 {
        self.sensors.iter().map(|sensor| sensor.pipeline.frames()).sum()
    }

    /// Returns the hosts with activity to review. Those with an alert are among the warnings.
    pub(super) fn listed(&self) -> Vec<netguard_suspects::RankedHost> {
        self.judge.signs.ranking().into_iter().filter(|it| !it.may_be_compromised()).collect()
    }

    pub(super) fn warnings(&self) -> Vec<JudgeWarning> {
        let compromised =
            self.judge.signs.ranking().into_iter().filter(|it| it.may_be_compromised()).filter_map(|it| {
                Some(JudgeWarning {
                    subject: it.host.parse().ok()?,
                    kinds: vec![netguard_core::kind::Kind::Compromised],
                    score: 100,
                    reason: it.summary(),
                })
            });
        self.judge.warnings.iter().cloned().chain(compromised).collect()
    }

    /// Returns what the sensors dropped at their limits, by the name of the counter. Dropped evidence cannot
    /// raise an alarm.
    pub(super) fn dropped(&self) -> std::collections::BTreeMap<&'static str, u64> {
        let mut lost = std::collections::BTreeMap::new();
        let counters = self.sensors.iter().flat_map(|sensor| sensor.pipeline.counters());
        for (name, (count, _)) in counters.filter(|(_, (_, is_loss))| *is_loss) {
            *lost.entry(name).or_default() += count;
        }
        lost
    }
}

impl HostSensor {
    fn new(host: Host) -> Self {
        let application = Some(ApplicationLimits::default());
        let live = PipelineSettings::live(host.monitored_networks(), u64::from(host.0));
        let baselines = Some(BaselineLimits::default());
        let mut settings = PipelineSettings { application, baselines, flow_events: true, ..live }
            .divided_among(CAPACITY_DIVISOR);
        // The records of one flush need little memory.
        settings.evidence.max_records = EvidenceLimits::default().max_records;
        settings.max_initiators = MAX_INITIATORS;
        Self {
            name: format!("host-{}", host.0),
            pipeline: Pipeline::new(settings),
            sequence: 0,
            has_new_frames: false,
        }
    }
}
