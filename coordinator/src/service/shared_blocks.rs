//! Lists the blocks that the consoles serve over TAXII.
//!
//! Invariant: they are derived from the history, beginning with the first request, so a cluster that shares nothing pays nothing.

use super::{Service, error::ServiceError};
use crate::history::{EmittedEvent, History, ReadRecords};
use netguard_cluster::wall_clock::now;
use netguard_core::{event::Event, time::Timestamp};
use netguard_intel::stix::{Collection, SharedBlock};
use netguard_proto::v1::{self, ListSharedBlocksRequest, ListSharedBlocksResponse};
use serde_json::Value;
use tokio::task::yield_now;

/// The most blocks on a page.
const MAX_PAGE: u32 = 1_000;
/// The most ids, and the most versions, in a request.
const MAX_VALUES: usize = 100;

/// The shared blocks of the history, as far as it was read.
#[derive(Debug, Default)]
pub(super) struct Followed {
    collection: Collection,
    /// The number of the first record that was not read.
    next: u64,
}

impl Followed {
    /// Reads the new records. If the caller gives up, the next one continues.
    async fn catch_up(&mut self, history: &History) {
        let (first, end) = (history.first(), history.end().next);
        if self.next < first {
            self.collection.add_gap(history.begins_at().unwrap_or_else(now));
        }
        self.collection.forget_before(first);
        let mut reader = history.reader(self.next.max(first));
        while reader.next() < end {
            let ReadRecords { lost, records } = reader.read().await;
            if lost > 0 {
                self.collection.add_gap(records.first().map_or_else(now, |record| record.recorded_at));
            }
            for (number, record) in (reader.next() - records.len() as u64..).zip(&records) {
                let Some(event) = &record.event else { continue };
                // Other `lost` events are about what coordinators observe, which is not shared.
                if event.event_type() == "lost" && record.log_index > 0 {
                    self.collection.add_gap(record.recorded_at);
                } else if let Some(block) = block_of(event) {
                    self.collection.add(number, block);
                }
            }
            self.next = reader.next();
            // What is in memory is read without waiting.
            yield_now().await;
        }
    }
}

/// Reads an event without keeping its fields in the history's memory.
fn block_of(emitted: &EmittedEvent) -> Option<SharedBlock> {
    let event_type = SharedBlock::EVENT_TYPES.into_iter().find(|name| *name == emitted.event_type())?;
    let json: Value = serde_json::from_str(emitted.json()).ok()?;
    SharedBlock::of(&Event::from_body(event_type, json.get("netguard")?)?, emitted.happened_at())
}

impl Service {
    /// Returns a page of the shared blocks, oldest first.
    ///
    /// Errors: the request has too many values, or changes after its time are missing.
    pub(crate) async fn list_shared_blocks(
        &self,
        request: ListSharedBlocksRequest,
    ) -> Result<ListSharedBlocksResponse, ServiceError> {
        let ListSharedBlocksRequest { added_after, limit, ids, versions } = request;
        if ids.len().max(versions.len()) > MAX_VALUES {
            return Err(ServiceError::invalid(format!("a filter has at most {MAX_VALUES} values")));
        }
        if limit == 0 {
            return Ok(ListSharedBlocksResponse::default());
        }
        let events = self.shared.pipeline.events();
        events.wait_until_recorded().await;
        let mut followed = self.shared.shared_blocks.lock().await;
        followed.catch_up(events.history()).await;
        let found = followed.collection.after(Timestamp::from_micros(added_after), &ids);
        let mut found = found
            .map_err(|missed| ServiceError::precondition(missed.to_string()))?
            .filter(|(_, block)| versions.is_empty() || versions.contains(&block.modified.as_micros()));
        let blocks = found.by_ref().take(limit.min(MAX_PAGE) as usize).map(|(added, block)| {
            Ok(v1::SharedBlock { added: added.as_micros(), json: serde_json::to_string(block)? })
        });
        let blocks: serde_json::Result<_> = blocks.collect();
        let blocks = blocks.map_err(|error| ServiceError::internal(error.to_string()))?;
        Ok(ListSharedBlocksResponse { blocks, has_more: found.next().is_some() })
    }
}
