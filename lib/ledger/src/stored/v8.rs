//! Version 8: the types that differ from version 7.

mod ledger;
mod policy;
mod request;

pub(crate) use ledger::*;
pub use policy::*;
pub use request::*;
