//! Version 5: the types that differ from version 4.

mod decision;
mod ledger;
mod people;
mod request;

pub use decision::*;
pub(crate) use ledger::*;
pub use people::*;
pub use request::*;
