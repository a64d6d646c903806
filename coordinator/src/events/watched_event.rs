//! An event with the cursor of its reader.

use crate::history::{Cursor, EmittedEvent};
use netguard_proto::v1;
use std::sync::Arc;

/// An event as one reader gets it.
#[derive(Debug, Clone)]
pub struct WatchedEvent {
    /// The position at which a reader can resume after this event.
    pub cursor: Cursor,
    pub event: Arc<EmittedEvent>,
}

impl WatchedEvent {
    /// Returns the message for a client.
    pub(crate) fn to_wire(&self) -> v1::Event {
        self.event.to_wire(self.cursor.to_string())
    }
}
