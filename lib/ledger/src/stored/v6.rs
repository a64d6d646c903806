//! Version 6: the types that differ from version 5.

mod ledger;
mod people;
mod request;

pub use super::v5::Applied;
pub(crate) use ledger::*;
pub use people::*;
pub use request::*;
