//! A file of traffic: a capture, or a `conn.log` of Zeek.

use super::zeek_files::JoinedLogs;
use crate::{
    capture::{CaptureFile, CaptureInput, Filter, FilteredError, FilteredSource, open_input},
    pipeline::{Pipeline, ReplayOutput, Rows, replay},
};
use anyhow::Context as _;
use netguard_core::{evidence::EvidenceRecord, time::Timestamp};
use netguard_zeek::{ConnFile, NameFile, RowError};
use std::{io::BufReader, path::Path};

/// An open file of traffic.
#[derive(Debug)]
pub enum Input {
    Packets(Box<FilteredSource<CaptureFile<CaptureInput>>>),
    /// A `conn.log`, with the logs that have names.
    Rows(Box<ConnFile<BufReader<JoinedLogs>>>, Vec<NameFile<BufReader<JoinedLogs>>>),
}

/// What was read of a file.
#[derive(Debug)]
pub struct Replayed {
    /// The packets in the capture, or those that the rows count.
    pub packets: u64,
    pub time_span: Option<(Timestamp, Timestamp)>,
    /// Why the file was read only in part.
    pub broken: Option<anyhow::Error>,
    /// What was left out.
    pub remark: Option<String>,
    /// The clients that a log marks as local.
    pub local: std::collections::BTreeSet<std::net::IpAddr>,
    pub(super) counters: Vec<(&'static str, u64)>,
}

impl Input {
    /// Whether a path is a directory with a `conn.log`.
    #[must_use]
    pub fn is_zeek_directory(path: &Path) -> bool {
        JoinedLogs::find(path, "conn").is_some()
    }

    /// Opens a directory of Zeek, or a file, which may be compressed; `-` is standard input.
    ///
    /// Errors: it cannot be read, or is neither a capture nor a `conn.log`.
    pub fn open(path: &Path, filter: Filter) -> anyhow::Result<Self> {
        if let Some(rows) = JoinedLogs::find(path, "conn") {
            let names = ["dns", "ssl"]
                .iter()
                .filter_map(|kind| JoinedLogs::find(path, kind))
                .map(|log| NameFile::new(BufReader::new(log)));
            return Self::of_rows(rows, names.collect(), &filter)
                .with_context(|| format!("cannot read the conn.log in {}", path.display()));
        }
        let input = open_input(path)?;
        Self::new(input, filter).with_context(|| format!("cannot read {}", path.display()))
    }

    fn new(mut input: CaptureInput, filter: Filter) -> anyhow::Result<Self> {
        if !input.is_text() {
            return Ok(Self::Packets(Box::new(FilteredSource::new(CaptureFile::new(input)?, filter))));
        }
        Self::of_rows(JoinedLogs::of(input), Vec::new(), &filter)
    }

    fn of_rows(
        input: JoinedLogs,
        names: Vec<NameFile<BufReader<JoinedLogs>>>,
        filter: &Filter,
    ) -> anyhow::Result<Self> {
        let log = ConnFile::new(BufReader::new(input));
        match log.first_skipped.filter(|_| log.rows == 0) {
            Some((_, cause @ RowError::OtherText)) => {
                anyhow::bail!("neither a pcap nor a pcapng file: {cause}")
            }
            Some((line, cause)) => anyhow::bail!("line {line}: {cause}"),
            None if *filter != Filter::default() => {
                anyhow::bail!("--filter selects packets, and this is a log")
            }
            None => Ok(Self::Rows(Box::new(log), names)),
        }
    }

    /// Runs the file through a new pipeline, as [`replay`] does.
    ///
    /// Errors: nothing in it could be read.
    pub fn replay(
        self,
        pipeline: &mut Pipeline,
        emit: &mut dyn FnMut(ReplayOutput),
    ) -> anyhow::Result<Replayed> {
        let mut source = match self {
            Self::Packets(source) => *source,
            Self::Rows(log, names) => return Ok(replay_rows(*log, names, pipeline, emit)),
        };
        let broken = match replay(&mut source, pipeline, emit) {
            Err(FilteredError::Filter(error)) => return Err(error.into()),
            outcome => outcome.err().map(Into::into),
        };
        let file = source.source();
        let left_out = ["file.without_packet", "file.encrypted"].into_iter().zip(file.skipped_frames());
        let mut counters: Vec<_> = left_out.filter(|(_, count)| *count > 0).collect();
        counters.push(("file.went_back", file.steps_back()));
        let remark = check_unread(file, pipeline)?;
        Ok(Replayed {
            packets: pipeline.frames(),
            time_span: file.time_span(),
            broken,
            remark,
            local: [].into(),
            counters,
        })
    }
}

fn replay_rows(
    mut log: ConnFile<BufReader<JoinedLogs>>,
    mut names: Vec<NameFile<BufReader<JoinedLogs>>>,
    pipeline: &mut Pipeline,
    emit: &mut dyn FnMut(ReplayOutput),
) -> Replayed {
    let mut rows = Rows::new(pipeline, 0);
    let sent = |record: EvidenceRecord| ReplayOutput::Evidence(record.end, record);
    let (mut packets, mut time_span) = (0_u64, None);
    for row in &mut log {
        packets = packets.saturating_add(row.to_server.packets + row.to_client.packets);
        let (first, last) = time_span.unwrap_or((row.start, row.end));
        time_span = Some((row.start.min(first), row.end.max(last)));
        Rows::add_names(pipeline, &mut names, row.end);
        rows.push(pipeline, &row);
        rows.records.drain(..).map(sent).for_each(&mut *emit);
        emit(ReplayOutput::Flow(row));
    }
    rows.finish(pipeline);
    rows.records.into_iter().map(sent).for_each(emit);
    let (skipped, late) = (log.skipped, rows.late);
    let remark = match log.first_skipped {
        Some((line, cause)) => {
            Some(format!("lines not understood: {skipped}; the first is line {line}: {cause}"))
        }
        None if late > 0 => {
            Some(format!("{late} rows came too late for beacons and models: join logs oldest first"))
        }
        None => (log.rows == 0).then(|| "it has no rows".to_owned()),
    };
    let remark = remark.or(names
        .into_iter()
        .find_map(|log| log.problem)
        .map(|cause| format!("dns.log or ssl.log was not read completely: {cause}")));
    let counters = vec![("zeek.rows", log.rows), ("zeek.not_understood", skipped), ("zeek.late", late)];
    Replayed { packets, time_span, broken: log.failure.map(Into::into), remark, local: log.local, counters }
}

/// Returns a remark on the frames of a capture that could not be read, if there are any.
///
/// Errors: no frame could be read. Without an error the result would look like that of a quiet network.
fn check_unread(file: &CaptureFile<CaptureInput>, pipeline: &Pipeline) -> anyhow::Result<Option<String>> {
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
