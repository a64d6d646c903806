//! Converts a capture file to the evidence that its sensor would have sent, with the sending times.

use super::{comparison::JudgedCapture, timeline::TimedJudge};
use anyhow::Context;
use netguard_core::{
    evidence::{EvidenceRecord, Fact},
    policy::Policy,
    time::Timestamp,
};
use netguard_detect::baseline::BaselineLimits;
use netguard_intel::Sets;
use netguard_judge::Fleet;
use netguard_learn::{Model, Sample};
use netguard_sensor::{
    capture::{Filter, FrameSource},
    learning::Scorer,
    pipeline::{Pipeline, PipelineSettings, ReplayOutput, replay},
    read::{Input, Replayed},
};
use std::{convert::Infallible, path::Path, sync::Arc};

/// What sensor and judge use beside their rules.
#[derive(Debug, Clone, Default)]
pub(super) struct Detectors {
    pub(super) feeds: Arc<Sets>,
    pub(super) model: Option<Arc<Model>>,
    pub(super) keeps_samples: bool,
    /// Whether sensors parse no payloads, as by default.
    pub(super) lacks_parsers: bool,
    pub(super) own: Vec<netguard_core::net::Prefix>,
}

/// The evidence from one capture, in the time of the capture.
#[derive(Debug, Clone)]
pub(super) struct CaptureEvidence {
    pub(super) packets: u64,
    /// The times of the first and the last frame.
    pub(super) begins_at: Timestamp,
    pub(super) ends_at: Timestamp,
    /// The records with their sending times, in this order.
    pub(super) sent: Vec<(Timestamp, EvidenceRecord)>,
    /// Why the file could only be read partially.
    pub(super) read_error: Option<String>,
    pub(super) samples: Vec<Sample>,
    pub(super) feeds: Arc<Sets>,
}

impl CaptureEvidence {
    /// Reads a capture file or Zeek's `conn.log`. If it is damaged, everything before the error is used.
    ///
    /// Errors: the file is not a capture, or nothing in it can be read.
    pub(super) fn from_file(path: &Path, detectors: &Detectors) -> anyhow::Result<Self> {
        let error_context = || format!("cannot judge {}", path.display());
        // The file is only read once, since a pipe cannot be read again.
        let input = Input::open(path, Filter::default()).with_context(error_context)?;
        let (mut pipeline, mut sent) = (pipeline(detectors), Vec::new());
        let replayed = input.replay(&mut pipeline, &mut |output| sent.extend(evidence(output)));
        let Replayed { packets, time_span, broken, remark, .. } = replayed.with_context(error_context)?;
        let broken = broken.map(|error| error.to_string()).or(remark);
        let (begins_at, ends_at) = time_span.unwrap_or_default();
        let samples = pipeline.take_batches().into_iter().flat_map(|batch| batch.samples).collect();
        let feeds = detectors.feeds.clone();
        Ok(Self { packets, begins_at, ends_at, sent, read_error: broken, samples, feeds })
    }

    /// Reads generated traffic that begins at this time.
    pub(super) fn from_generated<S: FrameSource<Error = Infallible>>(
        source: &mut S,
        begins_at: Timestamp,
    ) -> Self {
        let (mut pipeline, mut sent) = (pipeline(&Detectors::default()), Vec::new());
        let Ok(()) = replay(source, &mut pipeline, |output| sent.extend(evidence(output)));
        Self {
            packets: pipeline.frames(),
            begins_at,
            ends_at: pipeline.now(),
            sent,
            read_error: None,
            samples: Vec::new(),
            feeds: Arc::default(),
        }
    }

    /// Returns whether the capture contains SYNs but no answer to any of them.
    pub(super) fn has_one_direction(&self) -> bool {
        let occurs = |fact| self.sent.iter().any(|(_, record)| record.counters.get(fact) > 0);
        occurs(Fact::ServiceSyn) && !occurs(Fact::ServiceSynAck)
    }

    /// Judges the evidence as in a fleet with only this sensor.
    pub(super) fn judge(&self, policy: &Policy) -> JudgedCapture {
        let mut timeline = TimedJudge::new(policy, Fleet::with_one_judge(1));
        timeline.judge.set_listings(self.feeds.clone());
        let mut decisions = Vec::new();
        for (sequence, (at, record)) in (1..).zip(&self.sent) {
            decisions.extend(timeline.arrive("replay", sequence, *at, record));
        }
        JudgedCapture {
            decisions,
            suspects: timeline.signs.ranking(),
            warnings: timeline.warnings,
            alerts: timeline.alerts,
            packets: self.packets,
            seconds: self.ends_at.since(self.begins_at).as_secs_f64(),
            records: self.sent.len(),
            broken: self.read_error.clone(),
        }
    }
}

fn pipeline(detectors: &Detectors) -> Pipeline {
    let baselines = Some(BaselineLimits::default());
    let mut pipeline = Pipeline::new(PipelineSettings {
        baselines,
        ..PipelineSettings::for_file(&detectors.own, !detectors.lacks_parsers)
    });
    pipeline.set_feeds(detectors.feeds.clone());
    if detectors.model.is_some() || detectors.keeps_samples {
        pipeline.set_scorer(Scorer::for_replay(detectors.model.clone(), detectors.keeps_samples));
    }
    pipeline
}

fn evidence(output: ReplayOutput) -> Option<(Timestamp, EvidenceRecord)> {
    let ReplayOutput::Evidence(at, record) = output else { return None };
    Some((at, record))
}
