//! Version 6: the types that differ from version 5.

mod decision;
mod hosts;
mod ledger;
mod people;
mod policy;
mod request;

pub use decision::*;
pub use hosts::HostCommand;
pub(crate) use ledger::*;
pub use people::*;
pub use policy::*;
pub use request::*;
