//! Writes a history of given events, for demonstrations and measurements.

use super::{
    DIRECTORY, EmittedEvent, HistoryConfig,
    journal::{Journal, Limits},
    record::Record,
    volume::Volume,
};
use anyhow::{Context as _, ensure};
use netguard_core::{
    event::{EventId, EventRecord},
    shard::NodeId,
};
use netguard_daemon::metrics::DropCounters;
use std::path::Path;

/// Writes events, oldest first, as the past of a coordinator that was set up and has not run yet. They count as recorded at their
/// own times, and as observed by `node` before its first start.
///
/// Errors: the coordinator has a history already, or the disk cannot be written.
pub fn write_history(
    data_dir: &Path,
    node: NodeId,
    mut events: impl Iterator<Item = EventRecord>,
) -> anyhow::Result<()> {
    write(&data_dir.join(DIRECTORY), node, &mut events)
}

fn write(dir: &Path, node: NodeId, events: &mut dyn Iterator<Item = EventRecord>) -> anyhow::Result<()> {
    let limits = Limits { config: HistoryConfig::default(), volume: Volume::of };
    let opened = Journal::open(dir, limits, DropCounters::unregistered());
    let mut journal = opened.with_context(|| format!("cannot open {}", dir.display()))?.journal;
    ensure!(journal.next() == 1, "{} has events already", dir.display());
    for (sequence, event) in (1..).zip(events) {
        let (id, at) = (EventId::Local { node, epoch: 0, sequence }, event.at);
        journal.add(&Record::new(EmittedEvent::new(Some(id), event), at));
        if journal.is_full() {
            journal.flush()?;
        }
    }
    // The last events go to a segment too, so that the segments alone have all of them.
    journal.skip_to(journal.next())?;
    Ok(())
}
