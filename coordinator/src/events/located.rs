//! Adds the country and the network of its source to an event.

use netguard_core::event::{Event, EventRecord, EventTarget};
use netguard_intel::Locations;

/// Returns the event with its location, if it is of a type that has one.
pub(super) fn located(mut record: EventRecord, locations: &Locations) -> EventRecord {
    let found = match &mut record.event {
        Event::Decision(event) => Some((&event.decision.target, &mut event.location)),
        Event::Warning(event) => Some((&event.target, &mut event.location)),
        Event::HeldBack(event) => Some((&event.decision.target, &mut event.location)),
        Event::Unblock(event) => Some((&event.decision.target, &mut event.location)),
        _ => None,
    };
    if let Some((EventTarget::Source(prefix), location)) = found {
        *location = locations.lookup_prefix(*prefix);
    }
    record
}
