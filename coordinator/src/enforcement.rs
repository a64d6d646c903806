//! Has responders enforce the decisions of the ledger.
//!
//! * [`push`] sends decisions to every responder
//! * `rollouts` lets a few responders enforce a large change before all others
//! * [`agents`] knows which agents are connected, and their state
//! * `stopped_events` emits what decisions have stopped

pub mod agents;
mod enforced_events;
pub mod last_requests;
pub mod push;
pub(crate) mod rollouts;
mod stopped_events;
