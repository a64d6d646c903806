//! Measures what each initiator does in a minute, scores that with the fleet's models, and takes samples for their training.
//!
//! Each pipeline has a `Meter`. Those of a running sensor hand their minutes to one task, which merges and scores them.
//! That of a replay has a [`Scorer`] of its own.
//!
//! Invariants: capture threads neither score nor wait; no table exists while models are off; the windows do not depend on
//! how flows are spread over threads, as long as no table is full. A day has the highest figures of any thread.

mod hour;
mod live;
mod meter;
mod minute;
mod offline;
mod scorer;
#[cfg(test)]
pub(crate) mod tests;

pub(crate) use live::{LearningMetrics, LearningTask};
pub(crate) use meter::{Destination, Meter};
pub use minute::{MAX_INITIATORS, Minute, max_initiators};
pub use offline::Offline;
pub use scorer::{Models, Scorer};
