//! Version 4, as NetGuard 0.2.0 writes and reads it: the types that differ from version 3.

mod admins;
mod alert;
mod authorities;
mod content;
mod decision;
mod detection;
mod identity;
mod ledger;
mod people;
mod relay;
mod request;

pub use admins::*;
pub use alert::*;
pub use authorities::*;
pub use content::*;
pub use decision::*;
pub use detection::*;
pub use identity::*;
pub(crate) use ledger::*;
pub use people::*;
pub use relay::*;
pub use request::*;
