//! `netguard-sensor --read FILE`: analyses a capture or Zeek's `conn.log`, and prints the result as records.

mod input;
mod zeek_files;

pub use input::{Input, Replayed};
pub use zeek_files::JoinedLogs;

use crate::{
    capture::Filter,
    learning::Offline,
    pipeline::{Pipeline, PipelineSettings, ReplayOutput},
    records::{
        ConnLog, FlowIdentifiers, Framing as _, NoNetworks, Record, RecordContext, RecordFormat,
        RecordRenderer, RecordType, check_types, eve_time,
    },
};
use anyhow::Context as _;
use netguard_core::time::Timestamp;
use netguard_proto::{convert::as_received, v1::EvidenceBatch};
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
    pub learning: Offline,
    /// The monitored addresses; if empty, all.
    pub own: Vec<netguard_core::net::Prefix>,
    pub parses_payloads: bool,
}

impl Default for ReadOptions {
    fn default() -> Self {
        Self {
            format: RecordFormat::Eve,
            types: Vec::new(),
            filter: Filter::default(),
            learning: Offline::default(),
            own: Vec::new(),
            parses_payloads: true,
        }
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

/// Returns the remarks on a file that was read, and writes its samples.
fn finish(
    path: &Path,
    remark: Option<String>,
    learning: &Offline,
    pipeline: &mut Pipeline,
) -> anyhow::Result<Option<String>> {
    let remarks: Vec<_> = remark.into_iter().chain(learning.finish(pipeline)?).collect();
    Ok((!remarks.is_empty()).then(|| format!("{}: {}", path.display(), remarks.join("; "))))
}

/// Writes the evidence of a capture file as coordinators receive it: [`EvidenceBatch`]es, each after its length. Reads
/// a truncated file as far as it goes. Returns remarks for the user.
///
/// Errors: nothing of the file could be read.
pub fn write_evidence(
    path: &Path,
    options: &ReadOptions,
    out: &mut impl Write,
) -> anyhow::Result<Vec<String>> {
    let input = Input::open(path, options.filter.clone())?;
    let mut pipeline = Pipeline::new(PipelineSettings::for_file(&options.own, options.parses_payloads));
    let (mut batch, mut written) = (EvidenceBatch { sequence: 1, ..EvidenceBatch::default() }, Ok(()));
    let mut refused = None;
    let mut write = |batch: &mut EvidenceBatch, written: &mut io::Result<()>| {
        if written.is_ok() && !batch.records.is_empty() {
            *written = out.write_all(&batch.encode_length_delimited_to_vec());
            batch.sequence += 1;
        }
        batch.records.clear();
    };
    options.learning.attach(&mut pipeline);
    let outcome = input.replay(&mut pipeline, &mut |output| {
        let ReplayOutput::Evidence(at, record) = output else { return };
        if batch.cut_at != at.as_micros() || batch.records.len() >= RECORDS_PER_BATCH {
            write(&mut batch, &mut written);
            batch.cut_at = at.as_micros();
        }
        match as_received(&record) {
            Ok(record) => batch.records.push(record.into()),
            Err(error) => refused.get_or_insert((0_u64, error)).0 += 1,
        }
    });
    write(&mut batch, &mut written);
    written?;
    out.flush()?;
    let replayed = outcome.with_context(|| path.display().to_string())?;
    let truncated = match replayed.broken {
        Some(error) if replayed.packets == 0 => {
            return Err(error.context(format!("cannot read {}", path.display())));
        }
        broken => broken.map(|error| format!("{} was read only in part: {error}", path.display())),
    };
    let refused = refused
        .map(|(count, first)| format!("invalid records of evidence that are not judged: {count} ({first})"));
    Ok(truncated
        .into_iter()
        .chain(refused)
        .chain(finish(path, replayed.remark, &options.learning, &mut pipeline)?)
        .collect())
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
    let input = Input::open(path, options.filter.clone())?;
    let wants_flows = selected.contains(&RecordType::Flow);
    let mut pipeline = Pipeline::new(PipelineSettings {
        flow_events: wants_flows,
        ..PipelineSettings::for_file(&options.own, options.parses_payloads)
    });
    let mut rendering = RecordRenderer::new(options.format);
    // Identifiers are fixed, so that the same file always gives the same lines.
    let context =
        RecordContext { identifiers: FlowIdentifiers::new(0, 0), interface: "", is_local: &NoNetworks };
    // The header needs a time before the capture's own is known.
    let framing = ConnLog { now: Timestamp::default };
    let framed = options.format == RecordFormat::Zeek;
    let mut written = if framed { out.write_all(&framing.head()) } else { Ok(()) };
    options.learning.attach(&mut pipeline);
    let outcome = input.replay(&mut pipeline, &mut |output| {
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
            writeln!(out, "{}", stats(&pipeline, outcome.as_ref().ok()))?;
        }
        out.flush()
    });
    match written {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => return Ok(None),
        written => written.context("writing the records failed")?,
    }
    let replayed = outcome.with_context(|| path.display().to_string())?;
    if let Some(error) = replayed.broken {
        return Err(error.context(format!("{} was read only in part", path.display())));
    }
    finish(path, replayed.remark, &options.learning, &mut pipeline)
}

fn stats(pipeline: &Pipeline, replayed: Option<&Replayed>) -> serde_json::Value {
    let counters: serde_json::Map<String, serde_json::Value> = pipeline
        .counters()
        .into_iter()
        .map(|(name, (count, _))| (name, count))
        .chain(replayed.iter().flat_map(|replayed| replayed.counters.iter().copied()))
        .map(|(name, count)| (name.to_owned(), json!(count)))
        .collect();
    json!({
        "timestamp": eve_time(pipeline.now()),
        "event_type": "stats",
        "netguard": { "frames": pipeline.frames(), "bytes": pipeline.bytes(), "counters": counters },
    })
}
