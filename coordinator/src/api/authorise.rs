//! Authorisation: one table of roles, checked for every RPC of both listeners before a handler runs.
//!
//! Invariants: a method without a row is refused. Role and id come from the single SPIFFE URI of a certificate that
//! the listener's own CA signed; nothing in a request can extend them. Only a console can call for a person, whose
//! session or API token then decides, so a stolen one is of no use without a console. A stream ends within
//! [`crate::caller::SWEEP_INTERVAL`] of its caller's revocation or sign-out, or of its certificate's end, in both directions,
//! whatever its handler does. The caller
//! learns only the code; the reason is logged here, once.

mod access_check;
mod call_limits;
mod console_headers;
mod layer;
mod revocable_body;

pub use access_check::{Admitted, Denied, PresentedCertificate, check_access, check_role};
pub use layer::{Authorise, AuthoriseLayer, ReadPresented};
pub use netguard_proto::methods::{Access, MethodRules, ROLE_TABLE, rules_of};
