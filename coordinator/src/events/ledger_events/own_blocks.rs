//! Completes the events about blocks of detectors, decoys and admins, so that each can be shared without knowing earlier ones.

use netguard_cluster::raft::{AppliedEvent, OwnBlock};
use netguard_core::{
    decision::{Target, Verb},
    event::{DecisionEvent, Event, EventDecision, EventTarget, UnblockEvent},
    location::Location,
};
use std::collections::BTreeMap;

/// Gives these events all details, and adds one for each block that has got a hole.
pub(super) fn complete(events: &mut Vec<Event>, entry: &AppliedEvent) {
    let mut blocks: BTreeMap<_, _> =
        entry.own_blocks.iter().map(|block| (block.decision.target, block)).collect();
    for event in events.iter_mut() {
        if let Event::Decision(DecisionEvent { decision, .. }) | Event::Unblock(UnblockEvent { decision, .. }) =
            event
            && let (Verb::Block, EventTarget::Source(source)) = (decision.verb, &decision.target)
            && let Some(block) = blocks
                .remove(&Target::of_source(*source, decision.ports.as_ref().and_then(|it| it.parse().ok())))
        {
            *decision = describe(block);
        }
    }
    events.extend(blocks.into_values().filter(|block| !block.is_lifted && block.has_holes).map(|block| {
        let decision = describe(block);
        Event::Decision(DecisionEvent { decision, extended: Some(true), location: Location::default() })
    }));
}

fn describe(block: &OwnBlock) -> EventDecision {
    let mut decision = EventDecision::from(&block.decision);
    if let Some(details) = &mut decision.details {
        details.own_until = block.until;
        details.has_holes = block.has_holes;
    }
    decision
}
