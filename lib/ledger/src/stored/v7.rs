//! Version 7: the types that differ from version 6.

mod ledger;
mod policy;
mod request;
mod suspects;

pub(crate) use ledger::*;
pub use policy::*;
pub use request::*;
pub use suspects::*;
