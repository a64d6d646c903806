//! Reads, checks and compiles the rule packs that operators write.
//!
//! Invariants: this crate performs no I/O; an error in a pack is reported with its file; the time to search a text
//! is linear in its length, whatever the pack and the text contain.

pub mod logs;
mod one_or_many;
mod pack_error;
pub mod sigma;
mod technique;
pub mod web;

pub use pack_error::PackError;
