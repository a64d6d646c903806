//! The bytes of every released version, and what a cluster of an older version can store.

mod golden;
mod hand_written;
mod limits;
mod samples;

pub(super) use samples::{Numbers, Sample};
