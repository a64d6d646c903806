//! Judges archived evidence again, with another policy.

use super::{Archive, WriterCommand, writer};
use crate::evidence::preview_threads::Deadline;
use lz4_flex::frame::FrameDecoder;
use netguard_core::{policy::Policy, rules::RuleSet, time::Timestamp};
use netguard_intel::Sets;
use netguard_judge::{self as judge, Arrival, DecisionChange, Fleet, PreviewedDecision, Replay};
use netguard_proto::{convert::Batch, peer};
use prost::Message as _;
use std::{
    fs::File,
    io::{BufReader, Read as _},
    path::{Path, PathBuf},
    sync::Arc,
};
use tokio::sync::oneshot;

/// The result of a replay.
#[derive(Debug)]
pub(crate) struct Replayed {
    pub(crate) effects: Vec<(DecisionChange, PreviewedDecision)>,
    /// When the oldest evidence arrived that was judged again.
    pub(crate) reaches_back_to: Timestamp,
}

impl Archive {
    /// Compares what `policy` would have decided since `since` with what `in_force` would. Blocks the thread. Returns
    /// `None` if there is no evidence, or if the deadline passed first.
    pub(crate) fn replay(
        &self,
        in_force: &Policy,
        policy: &Policy,
        (rules, feeds): &(RuleSet, Arc<Sets>),
        since: Timestamp,
        deadline: &Deadline,
    ) -> Option<Replayed> {
        let open = self.active.as_ref()?;
        let (done, flushed) = oneshot::channel();
        if open.commands.send(WriterCommand::Flush(done)).is_ok() {
            // An error means that the writer has ended, and has written everything.
            let _ = flushed.blocking_recv();
        }
        let replays = [in_force, policy]
            .map(|policy| Replay::new(policy).with_rules(rules.clone()).with_listings(feeds.clone()));
        replay(&open.dir, replays, since, deadline)
    }
}

fn replay(
    dir: &Path,
    mut replays: [Replay<'_>; 2],
    since: Timestamp,
    deadline: &Deadline,
) -> Option<Replayed> {
    let files = writer::files(dir).ok()?;
    // The last file that began before `since` also has evidence from after it.
    let first = files.partition_point(|(started, _)| *started <= since).saturating_sub(1);
    let mut reaches_back_to = None;
    for (_, path) in files.get(first..).unwrap_or_default() {
        for sub_batch in read_sub_batches(path) {
            if deadline.is_over() {
                return None;
            }
            let Ok(batch) = Batch::read(&sub_batch.batch) else { continue };
            if batch.cut_at < since {
                continue;
            }
            reaches_back_to.get_or_insert(batch.cut_at);
            let arrival = Arrival {
                sensor: &sub_batch.sensor_id,
                epoch: sub_batch.epoch,
                sequence: batch.sequence,
                trace: &batch.trace,
                now: batch.cut_at,
            };
            let fleet = Fleet::with_one_judge(usize::try_from(sub_batch.fleet).unwrap_or(usize::MAX));
            for record in &batch.records {
                replays.iter_mut().for_each(|replay| replay.observe(&arrival, record, fleet));
            }
        }
    }
    let [before, after] = replays.map(Replay::finish);
    Some(Replayed { effects: judge::compare(before, after), reaches_back_to: reaches_back_to? })
}

/// Returns the sub-batches in a file, up to the first damaged frame: a crash leaves an incomplete one at the end. The
/// writer may have deleted the file meanwhile.
fn read_sub_batches(path: &PathBuf) -> impl Iterator<Item = peer::ForwardedEvidence> + use<> {
    let mut frames = File::open(path).ok().map(|file| FrameDecoder::new(BufReader::new(file)));
    let frames = std::iter::from_fn(move || {
        let mut frame = Vec::new();
        let read = frames.as_mut()?.read_to_end(&mut frame).ok()?;
        (read > 0).then_some(frame)
    });
    frames.flat_map(|frame| {
        let mut rest = bytes::Bytes::from(frame);
        std::iter::from_fn(move || {
            use bytes::Buf as _;
            rest.has_remaining().then(|| peer::ForwardedEvidence::decode_length_delimited(&mut rest).ok())?
        })
    })
}
