//! The formats in which ledger data is written to disks and sent between coordinators. They are separate from
//! the types that the program works with.
//!
//! Invariants: the types of a version never change after its release (`tests/` has digests of their bytes).
//! Every conversion names all fields, so that a new field does not compile before its stored form is declared
//! here. What an older version cannot represent is refused, never dropped.
//!
//! [`v3`] to [`v7`] are released. To store a new field or variant, copy its type into the module of the next
//! version, with all types that contain it, and add it there. In the released versions, only list it under
//! `without`, with the value that its absence stands for.

mod convert;
#[macro_use]
mod declare;
mod encoding;
mod read;
#[cfg(test)]
mod tests;
pub mod v3;
pub mod v4;
pub mod v5;
pub mod v6;
pub mod v7;
pub mod v8;

pub use convert::{ByPrefix, Map, NeedsUpgrade, Stored};
pub use encoding::{EncodingError, decode, encode};
