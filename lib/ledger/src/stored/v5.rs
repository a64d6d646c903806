//! Version 5: the types that differ from version 4.

mod decision;
mod decoy;
mod feed;
mod identity;
mod ledger;
mod people;
mod refusal;
mod request;

pub use decision::*;
pub use decoy::*;
pub use feed::*;
pub use identity::*;
pub(crate) use ledger::*;
pub use people::*;
pub use refusal::*;
pub use request::*;
