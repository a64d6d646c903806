//! `policy test`: shows which decisions another policy would make.

use crate::{
    Failure,
    cluster::{Cluster, Retry},
    escape, moment,
    output::{View, table},
};
use netguard_client::progress::Progress;
use netguard_core::plural::counted;
use netguard_proto::{
    MAX_MESSAGE_BYTES,
    json::PolicyPreview,
    v1::{EvidenceBatch, TestPolicyRequest},
};
use prost::Message as _;
use std::{
    path::Path,
    process::{Command, Stdio},
    time::Duration,
};

/// Longest wait for an answer: the evidence of a day is evaluated twice.
pub(super) const TEST_TIMEOUT: Duration = Duration::from_secs(120);

impl View for PolicyPreview {
    fn text(&self, _: u64) -> String {
        let mut text =
            format!("{} gained, {} lost, {} kept", counted(self.gained, "decision"), self.lost, self.kept);
        if let Some(since) = &self.reaches_back_to {
            text.push_str(&format!(", based on the evidence since {since}"));
        }
        text.push('\n');
        for remark in &self.remarks {
            text.push_str(&format!("{}\n", escape::one_line(remark)));
        }
        for node in &self.silent {
            text.push_str(&format!(
                "coordinator {node} did not answer, so evidence that only it has is missing\n"
            ));
        }
        if self.decisions.is_empty() {
            return text.trim_end().to_owned();
        }
        let rows = self.decisions.iter().map(|decision| {
            let verb = if decision.simulated {
                format!("SIMULATED {}", decision.verb)
            } else {
                decision.verb.clone()
            };
            let plain = |text: &str| escape::one_line(text).into_owned();
            [
                plain(&decision.effect),
                plain(&verb),
                plain(&decision.target),
                decision.score.to_string(),
                plain(&decision.reason),
            ]
        });
        text + &table(["", "VERB", "TARGET", "SCORE", "REASON"], rows)
    }
}

pub(super) async fn judge(
    request: TestPolicyRequest,
    cluster: &mut Cluster,
) -> Result<PolicyPreview, Failure> {
    let answer = cluster
        .call_within(TEST_TIMEOUT, Retry::Safe, async |mut client| client.test_policy(request.clone()).await);
    Ok(Progress::during("judging the evidence again", answer).await?.into())
}

/// Judges a capture. What default settings find comes first, unless the capture is a pipe, which can be read only once.
pub(super) async fn judge_capture(
    request: TestPolicyRequest,
    capture: &Path,
    own: &[netguard_core::net::Prefix],
    sensor: &Path,
    cluster: &mut Cluster,
) -> Result<PolicyPreview, Failure> {
    let mut options: Vec<_> = own.iter().map(|prefix| format!("--own={prefix}")).collect();
    let CaptureEvidence { batches: recording, remarks } = evidence_of(capture, sensor, &options)?;
    let mut all = PolicyPreview {
        remarks,
        ..judge(TestPolicyRequest { recording, ..request.clone() }, cluster).await?
    };
    options.push("--no-application".to_owned());
    if capture.is_file() {
        let recording = evidence_of(capture, sensor, &options)?.batches;
        let by_default = judge(TestPolicyRequest { recording, ..request }, cluster).await?.decisions;
        let by_default: std::collections::BTreeSet<_> =
            by_default.iter().map(|it| (&it.verb, &it.target)).collect();
        let mut others: Vec<_> =
            all.decisions.extract_if(.., |it| !by_default.contains(&(&it.verb, &it.target))).collect();
        others.iter_mut().for_each(|it| it.reason.push_str(" (needs `application: on`)"));
        all.decisions.append(&mut others);
    }
    Ok(all)
}

/// The evidence that a sensor found in a capture.
#[derive(Debug, Default)]
pub(super) struct CaptureEvidence {
    pub batches: Vec<EvidenceBatch>,
    /// The sensor's messages about the file, one a line.
    pub remarks: Vec<String>,
}

/// Runs the sensor's program on a capture, and returns the evidence that a sensor would have sent. `-` is standard
/// input.
///
/// Errors: the program cannot be started or cannot read the capture, or there is more evidence than one request can
/// hold.
pub(super) fn evidence_of(
    capture: &Path,
    sensor: &Path,
    options: &[String],
) -> Result<CaptureEvidence, Failure> {
    let _progress = Progress::start("analysing the capture");
    let program = sensor.display();
    let run = Command::new(sensor)
        .arg("--read")
        .arg(capture)
        .arg("--evidence")
        .args(options)
        .stdin(Stdio::inherit())
        .output()
        .map_err(|error| {
            Failure::usage(format!(
                "cannot start {program}: {error}; name the sensor's program with --sensor"
            ))
        })?;
    let messages = String::from_utf8_lossy(&run.stderr);
    if !run.status.success() {
        return Err(Failure::usage(format!(
            "{program} cannot read {}: {}",
            capture.display(),
            messages.trim()
        )));
    }
    // A quarter of the message is left for the policy and the other fields.
    let most = MAX_MESSAGE_BYTES / 4 * 3;
    if run.stdout.len() > most {
        let bytes = run.stdout.len();
        return Err(Failure::usage(format!(
            "{}: its evidence has {bytes} bytes, and one test takes up to {most}: split the capture, for instance with `editcap -i`",
            capture.display()
        )));
    }
    let (mut rest, mut batches) = (run.stdout.as_slice(), Vec::new());
    while !rest.is_empty() {
        let batch = EvidenceBatch::decode_length_delimited(&mut rest).map_err(|error| {
            Failure::usage(format!("{program} has another version than netguard-admin: {error}"))
        })?;
        batches.push(batch);
    }
    // Without a batch, the cluster would evaluate its own evidence instead of the capture.
    if batches.is_empty() {
        batches.push(EvidenceBatch { sequence: 1, cut_at: moment::now(), ..EvidenceBatch::default() });
    }
    Ok(CaptureEvidence { batches, remarks: messages.lines().map(str::to_owned).collect() })
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_proto::convert::Batch;

    #[test]
    fn a_capture_without_evidence_is_sent_as_a_batch_that_coordinators_accept() {
        // This program prints nothing, like a sensor that finds no evidence.
        let found = evidence_of(Path::new("quiet.pcap"), Path::new("true"), &[]).unwrap();
        let records = found.batches.into_iter().map(|batch| Batch::try_from(batch).unwrap().records.len());
        assert_eq!(records.collect::<Vec<_>>(), [0]);
    }
}
