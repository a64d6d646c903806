//! Version 6: the types that differ from version 5.

mod access;
mod decision;
mod feed;
mod hosts;
mod ledger;
mod people;
mod policy;
mod request;
mod suspects;

pub use access::*;
pub use decision::*;
pub use feed::*;
pub use hosts::HostCommand;
pub(crate) use hosts::Hosts;
pub(crate) use ledger::*;
pub use people::*;
pub use policy::*;
pub use request::*;
pub(crate) use suspects::{Expected, Peer};
pub use suspects::{Report, Sign, SignKind};
