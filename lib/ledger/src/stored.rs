//! The formats in which ledger data is written to disks and sent between coordinators. They are separate from
//! the types that the program works with.
//!
//! Invariants: the types of a version never change after its release (`tests/` has digests of their bytes).
//! Every conversion names all fields, so that a new field does not compile before its stored form is declared
//! here. What an older version cannot represent is refused, never dropped.
//!
//! To store a new field or variant, add it in [`v4`]. If its type was the same in both versions until now,
//! first copy it there from [`v3`], with all types that contain it. In `v3`, list it under `without`, with
//! the value that its absence stands for.

mod convert;
#[macro_use]
mod declare;
mod encoding;
#[cfg(test)]
mod tests;
pub mod v3;
pub mod v4;

pub use convert::{ByPrefix, Map, NeedsUpgrade, Stored};
pub use encoding::{EncodingError, decode, encode};
