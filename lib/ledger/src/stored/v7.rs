//! Version 7: the types that differ from version 6.

mod channel;
mod ledger;
mod policy;
mod request;
mod suspects;

pub use channel::*;
pub(crate) use ledger::*;
pub use policy::*;
pub use request::*;
pub use suspects::*;
