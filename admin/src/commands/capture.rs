//! `capture`: pauses sensors, and fetches packets from them.

use super::{change, flows::format_bytes};
use crate::{
    Failure,
    args::{CaptureCommand, SaveArgs},
    cluster::{Cluster, Retry},
    escape,
    failure::failure_from_status,
    moment::time_left,
    output::{Output, View, table},
};
use netguard_client::progress::Progress;
use netguard_core::plural::counted;
use netguard_proto::{
    json::Pauses,
    v1::{self, preview_request::Change},
};
use serde::Serialize;
use std::{
    fs::{self, File},
    io::{self, IsTerminal as _, Write as _},
    os::unix::fs::OpenOptionsExt as _,
};

/// The result of `capture save`.
#[derive(Default, Serialize)]
struct Saved {
    file: String,
    bytes: u64,
    packets: u64,
    /// Packets that matched, and came faster than they could be read.
    dropped: u64,
    /// Whether the size ended the file before its time.
    full: bool,
}

pub(super) async fn execute(
    command: Option<CaptureCommand>,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let (sensor, paused, seconds, reason) = match command.unwrap_or(CaptureCommand::List) {
        CaptureCommand::List => {
            let all = v1::ListPausesRequest {};
            let list = cluster.call(Retry::Safe, async |mut client| client.list_pauses(all).await).await?;
            return output.show(&Pauses::from(list));
        }
        CaptureCommand::Save(args) => return save(&args, cluster, output).await,
        CaptureCommand::Stop { sensor, period, reason } => (sensor, true, period, reason),
        CaptureCommand::Start { sensor } => (sensor, false, 0, None),
    };
    let (sensor, reason) = (sensor.unwrap_or_default(), reason.unwrap_or_default());
    let change = Change::SetCapture(v1::SetCaptureRequest { sensor, paused, seconds, reason });
    change::make(Retry::Safe, change, cluster, output).await
}

/// Creates the file before the capture begins, and removes it again if nothing arrives.
async fn save(args: &SaveArgs, cluster: &mut Cluster, output: &mut Output<'_>) -> Result<(), Failure> {
    let name = args.file.display().to_string();
    if name == "-" {
        if io::stdout().is_terminal() {
            return Err(Failure::usage("packets are no text: name a file, or add `| wireshark -k -i -`"));
        }
        let mut saved = Saved { file: "standard output".to_owned(), ..Saved::default() };
        receive(args, None, &mut saved, cluster, output).await?;
        output.remark(&saved.text(0));
        return Ok(());
    }
    let file =
        File::options().write(true).create_new(true).mode(0o600).open(&args.file).map_err(|error| {
            Failure::usage(format!("cannot create {name}: {error}; name a new file. Nothing was captured"))
        })?;
    let mut saved = Saved { file: name, ..Saved::default() };
    let ended = tokio::select! {
        ended = receive(args, Some(&file), &mut saved, cluster, output) => ended,
        Ok(()) = tokio::signal::ctrl_c() => Err(Failure::NeedsAttention("interrupted".to_owned())),
    };
    match ended {
        Ok(()) => return output.show(&saved),
        Err(_) if saved.bytes == 0 => drop(fs::remove_file(&args.file)),
        Err(_) => {
            output.remark(&format!("{} has the {} that arrived", saved.file, format_bytes(saved.bytes)))
        }
    }
    ended
}

/// Writes only whole blocks of pcapng, and buffers none of them, so that the file can be read however this process ends.
async fn receive(
    args: &SaveArgs,
    mut file: Option<&File>,
    saved: &mut Saved,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let request = v1::SavePacketsRequest {
        sensor: args.sensor.clone(),
        filter: args.filter.clone().unwrap_or_default(),
        seconds: u32::try_from(args.period).unwrap_or(u32::MAX),
        max_bytes: args.max_size,
    };
    let mut chunks =
        cluster.call(Retry::Never, async |mut client| client.save_packets(request.clone()).await).await?;
    let (mut pending, mut progress) = (Vec::new(), Progress::default());
    let stopped =
        || Failure::Unreachable("the coordinator stopped before the capture was complete".to_owned());
    let failure = |status| match failure_from_status("the coordinator", &status) {
        Failure::Unreachable(_) if std::error::Error::source(&status).is_some() => stopped(),
        other => other,
    };
    while let Some(chunk) = chunks.message().await.map_err(failure)? {
        if saved.bytes == 0 && pending.is_empty() {
            output
                .remark(&format!("{} captures for {} s; Ctrl-C ends that earlier", args.sensor, args.period));
            if file.is_some() {
                progress = Progress::start("capturing");
            }
        }
        pending.extend(chunk.data);
        let whole = if chunk.end.is_some() { pending.len() } else { whole_blocks(&pending) };
        let blocks = pending.drain(..whole);
        match &mut file {
            Some(file) => file.write_all(blocks.as_slice())?,
            None => output.bytes(blocks.as_slice())?,
        }
        saved.bytes += whole as u64;
        progress.describe(&format_bytes(saved.bytes));
        if let Some(end) = chunk.end {
            (saved.packets, saved.dropped, saved.full) = (end.packets, end.dropped, end.full);
            return Ok(());
        }
    }
    Err(stopped())
}

/// Returns the length of the complete blocks at the start of `bytes`. Each begins with its type and its length.
fn whole_blocks(bytes: &[u8]) -> usize {
    let mut rest = bytes;
    while let Some(length) = rest.get(4..).and_then(<[u8]>::first_chunk) {
        let Some(next) = rest.get(u32::from_le_bytes(*length).max(8) as usize..) else { break };
        rest = next;
    }
    bytes.len() - rest.len()
}

impl View for Saved {
    fn text(&self, _: u64) -> String {
        let (file, size) = (escape::one_line(&self.file), format_bytes(self.bytes));
        let mut text = vec![format!("Wrote {} ({size}) to {file}.", counted(self.packets, "packet"))];
        if self.full {
            text.push("The size ended it early: narrow --filter, or raise --max-size.".to_owned());
        } else if self.packets == 0 {
            text.push("Nothing matched: widen --filter, or raise --for.".to_owned());
        }
        if self.dropped > 0 {
            text.push(format!("{} more came too fast and are missing: narrow --filter.", self.dropped));
        }
        text.join(" ")
    }
}

impl View for Pauses {
    fn text(&self, now: u64) -> String {
        if self.pauses.is_empty() {
            return "No sensor is paused.".to_owned();
        }
        let rows =
            self.pauses.iter().cloned().map(|it| [it.sensor, time_left(it.until_us, now), it.by, it.reason]);
        let rows = table(["PAUSED SENSOR", "LEFT", "BY", "REASON"], rows);
        format!("{rows}\n\nTo end a pause now: `netguard capture start SENSOR`")
    }
}
