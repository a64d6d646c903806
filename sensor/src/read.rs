//! `netguard-sensor --read FILE`: analyses a capture file and prints the result as records.

use crate::{
    capture::{CaptureFile, CaptureInput, FileError, Filter, FilteredError, FilteredSource},
    pipeline::{Pipeline, PipelineSettings, ReplayOutput, replay},
    records::{
        ConnLog, FlowIdentifiers, Framing as _, NoNetworks, Record, RecordContext, RecordFormat,
        RecordRenderer, RecordType, check_types, eve_time,
    },
};
use anyhow::Context as _;
use netguard_core::time::Timestamp;
use netguard_detect::application::ApplicationLimits;
use netguard_proto::v1::EvidenceBatch;
use prost::Message as _;
use serde_json::json;
use std::{
    collections::BTreeSet,
    io::{self, Write},
    path::Path,
};

/// The largest batch that a coordinator accepts.
const RECORDS_PER_BATCH: usize = 1_000;

/// Which records of a capture file are written, and how.
#[derive(Debug, Clone)]
pub struct ReadOptions {
    pub format: RecordFormat,
    /// Types of records; if empty, all that the format has.
    pub types: Vec<RecordType>,
    /// Which packets are analysed.
    pub filter: Filter,
}

impl Default for ReadOptions {
    fn default() -> Self {
        Self { format: RecordFormat::Eve, types: Vec::new(), filter: Filter::default() }
    }
}

impl ReadOptions {
    fn selected(&self) -> BTreeSet<RecordType> {
        match (self.types.is_empty(), self.format) {
            (false, _) => self.types.iter().copied().collect(),
            (true, RecordFormat::Eve) => RecordType::ALL.into(),
            (true, _) => [RecordType::Flow].into(),
        }
    }
}

/// Returns a remark on the frames of a capture that could not be read, if there are any.
///
/// Errors: no frame could be read. Without an error the result would look like that of a quiet network.
pub fn check_unread(file: &CaptureFile<CaptureInput>, pipeline: &Pipeline) -> anyhow::Result<Option<String>> {
    let remark = file.check_unread()?;
    let unread = |is_loss: Option<bool>| -> u64 {
        let counters = pipeline.counters().into_iter().filter(|(name, _)| name.starts_with("decode."));
        counters
            .filter(|(_, (_, loss))| is_loss.is_none_or(|is| is == *loss))
            .map(|(_, (count, _))| count)
            .sum()
    };
    let frames = pipeline.frames();
    if frames == 0 || unread(None) < frames {
        return Ok(remark);
    }
    // Frames that carry neither IP nor ARP, such as those of the spanning tree protocol, are no fault: the network was
    // quiet.
    anyhow::ensure!(
        unread(Some(true)) == 0,
        "none of its {frames} frames can be read: check with `capinfos` whether the file names the right link type"
    );
    Ok(Some(format!("none of its {frames} frames carries IP or ARP")))
}

fn open_filtered(path: &Path, filter: Filter) -> anyhow::Result<FilteredSource<CaptureFile<CaptureInput>>> {
    let file = CaptureFile::open(path).map_err(|error| match error {
        error @ FileError::Open { .. } => anyhow::Error::new(error),
        error => anyhow::Error::new(error).context(format!("cannot read {}", path.display())),
    })?;
    Ok(FilteredSource::new(file, filter))
}

/// Writes the evidence of a capture file as coordinators receive it: [`EvidenceBatch`]es, each after its length. Reads
/// a truncated file as far as it goes. Returns remarks for the user.
///
/// Errors: nothing of the file could be read.
pub fn write_evidence(path: &Path, filter: Filter, out: &mut impl Write) -> anyhow::Result<Vec<String>> {
    let mut file = open_filtered(path, filter)?;
    let application = Some(ApplicationLimits::default());
    let mut pipeline = Pipeline::new(PipelineSettings { application, ..PipelineSettings::replay() });
    let (mut batch, mut written) = (EvidenceBatch { sequence: 1, ..EvidenceBatch::default() }, Ok(()));
    let mut write = |batch: &mut EvidenceBatch, written: &mut io::Result<()>| {
        if written.is_ok() && !batch.records.is_empty() {
            *written = out.write_all(&batch.encode_length_delimited_to_vec());
            batch.sequence += 1;
        }
        batch.records.clear();
    };
    let outcome = replay(&mut file, &mut pipeline, |output| {
        let ReplayOutput::Evidence(at, record) = output else { return };
        if batch.cut_at != at.as_micros() || batch.records.len() >= RECORDS_PER_BATCH {
            write(&mut batch, &mut written);
            batch.cut_at = at.as_micros();
        }
        batch.records.push(record.into());
    });
    write(&mut batch, &mut written);
    written?;
    out.flush()?;
    let truncated = match outcome {
        Ok(()) => None,
        Err(FilteredError::Source(error)) if pipeline.frames() > 0 => {
            Some(format!("{} was read only in part: {error}", path.display()))
        }
        Err(error) => return Err(error).with_context(|| format!("cannot read {}", path.display())),
    };
    let remark = check_unread(file.source(), &pipeline).with_context(|| path.display().to_string())?;
    Ok(truncated.into_iter().chain(remark.map(|remark| format!("{}: {remark}", path.display()))).collect())
}

/// Analyses a capture file and writes one record a line. In the EVE format the last one is a `stats` event with every
/// counter.
///
/// Returns a remark for the user, if there is one.
///
/// Errors: the file cannot be read, with the offset; earlier records are written. A closed pipe is no error.
pub fn write_records(
    path: &Path,
    options: &ReadOptions,
    out: &mut impl Write,
) -> anyhow::Result<Option<String>> {
    check_types(options.format, &options.types)?;
    let selected = options.selected();
    let mut file = open_filtered(path, options.filter.clone())?;
    let wants_flows = selected.contains(&RecordType::Flow);
    let mut pipeline = Pipeline::new(PipelineSettings {
        flow_events: wants_flows,
        // Flow records name the service too, which only the application parsers recognise.
        application: Some(ApplicationLimits::default()),
        ..PipelineSettings::replay()
    });
    let mut rendering = RecordRenderer::new(options.format);
    // Identifiers are fixed, so that the same file always gives the same lines.
    let context =
        RecordContext { identifiers: FlowIdentifiers::new(0, 0), interface: "", is_local: &NoNetworks };
    // The header needs a time before the capture's own is known.
    let framing = ConnLog { now: Timestamp::default };
    let framed = options.format == RecordFormat::Zeek;
    let mut written = if framed { out.write_all(&framing.head()) } else { Ok(()) };
    let outcome = replay(&mut file, &mut pipeline, |output| {
        let record = match output {
            ReplayOutput::Evidence(at, record) => Record::Evidence(at, Box::new(record)),
            ReplayOutput::Flow(summary) => Record::from_flow(summary),
            ReplayOutput::Transaction(transaction) => Record::Transaction(Box::new(transaction)),
        };
        if written.is_ok()
            && selected.contains(&record.record_type())
            && let Some(line) = rendering.render(&record, &context)
        {
            written = out.write_all(line);
        }
    });
    let written = written.and_then(|()| {
        if framed {
            out.write_all(&framing.tail())?;
        }
        if options.format == RecordFormat::Eve && selected.contains(&RecordType::Stats) {
            writeln!(out, "{}", stats(&pipeline, file.source()))?;
        }
        out.flush()
    });
    match written {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => return Ok(None),
        written => written.context("writing the records failed")?,
    }
    outcome.with_context(|| format!("{} was read only in part", path.display()))?;
    let remark = check_unread(file.source(), &pipeline).with_context(|| path.display().to_string())?;
    Ok(remark.map(|remark| format!("{}: {remark}", path.display())))
}

fn stats(pipeline: &Pipeline, file: &CaptureFile<CaptureInput>) -> serde_json::Value {
    let [without_packet, encrypted] = file.skipped_frames();
    let left_out = [("file.without_packet", without_packet), ("file.encrypted", encrypted)];
    let counters: serde_json::Map<String, serde_json::Value> = pipeline
        .counters()
        .into_iter()
        .map(|(name, (count, _))| (name.to_owned(), json!(count)))
        .chain([("file.went_back".to_owned(), json!(file.steps_back()))])
        .chain(
            left_out
                .into_iter()
                .filter(|(_, count)| *count > 0)
                .map(|(name, count)| (name.to_owned(), json!(count))),
        )
        .collect();
    json!({
        "timestamp": eve_time(pipeline.now()),
        "event_type": "stats",
        "netguard": { "frames": pipeline.frames(), "bytes": pipeline.bytes(), "counters": counters },
    })
}
