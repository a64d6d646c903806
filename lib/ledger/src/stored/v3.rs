//! Version 3, as NetGuard 0.1.0 writes and reads it. Nothing here may change, except that the `without` lists
//! grow.

mod decision;
mod ledger;
mod network;
mod policy;
mod request;

pub use decision::*;
pub(crate) use ledger::*;
pub use network::*;
pub use policy::*;
pub use request::*;
