//! Converts a capture file to the evidence that its sensor would have sent, with the sending times.

use super::{comparison::JudgedCapture, timeline::TimedJudge};
use anyhow::Context;
use netguard_core::{
    evidence::{EvidenceRecord, Fact},
    policy::Policy,
    time::Timestamp,
};
use netguard_detect::{application::ApplicationLimits, baseline::BaselineLimits};
use netguard_judge::Fleet;
use netguard_sensor::{
    capture::{CaptureFile, FrameSource},
    pipeline::{Pipeline, PipelineSettings, ReplayOutput, replay},
    read::check_unread,
};
use std::{convert::Infallible, path::Path};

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
}

impl CaptureEvidence {
    /// Reads a capture file. If it is damaged, everything before the error is used.
    ///
    /// Errors: the file is not a capture, or nothing in it can be read.
    pub(super) fn from_file(path: &Path) -> anyhow::Result<Self> {
        let error_context = || format!("cannot judge {}", path.display());
        // The file is only read once, since a pipe cannot be read again.
        let mut file = CaptureFile::open(path).with_context(error_context)?;
        let (pipeline, sent, outcome) = read(&mut file);
        let warning = check_unread(&file, &pipeline).with_context(error_context)?;
        let broken = outcome.err().map(|error| error.to_string()).or(warning);
        let (begins_at, ends_at) = file.time_span().unwrap_or_default();
        Ok(Self { packets: pipeline.frames(), begins_at, ends_at, sent, read_error: broken })
    }

    /// Reads generated traffic that begins at this time.
    pub(super) fn from_generated<S: FrameSource<Error = Infallible>>(
        source: &mut S,
        begins_at: Timestamp,
    ) -> Self {
        let (pipeline, sent, Ok(())) = read(source);
        Self { packets: pipeline.frames(), begins_at, ends_at: pipeline.now(), sent, read_error: None }
    }

    /// Returns whether the capture contains SYNs but no answer to any of them.
    pub(super) fn has_one_direction(&self) -> bool {
        let occurs = |fact| self.sent.iter().any(|(_, record)| record.counters.get(fact) > 0);
        occurs(Fact::ServiceSyn) && !occurs(Fact::ServiceSynAck)
    }

    /// Judges the evidence as in a fleet with only this sensor.
    pub(super) fn judge(&self, policy: &Policy) -> JudgedCapture {
        let mut timeline = TimedJudge::new(policy, Fleet::with_one_judge(1));
        let mut decisions = Vec::new();
        for (sequence, (at, record)) in (1..).zip(&self.sent) {
            decisions.extend(timeline.arrive("replay", sequence, *at, record));
        }
        JudgedCapture {
            decisions,
            warnings: timeline.warnings,
            packets: self.packets,
            seconds: self.ends_at.since(self.begins_at).as_secs_f64(),
            records: self.sent.len(),
            broken: self.read_error.clone(),
        }
    }
}

/// Records with their sending times.
type Sent = Vec<(Timestamp, EvidenceRecord)>;

/// Reads a source to its end, or to the first error.
fn read<S: FrameSource>(source: &mut S) -> (Pipeline, Sent, Result<(), S::Error>) {
    let application = Some(ApplicationLimits::default());
    let baselines = Some(BaselineLimits::default());
    let mut pipeline =
        Pipeline::new(PipelineSettings { application, baselines, ..PipelineSettings::replay() });
    let mut sent = Vec::new();
    let outcome = replay(source, &mut pipeline, |output| {
        if let ReplayOutput::Evidence(at, record) = output {
            sent.push((at, record));
        }
    });
    (pipeline, sent, outcome)
}
