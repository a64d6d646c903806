//! Lets Kubernetes users administer NetGuard with the role that RBAC gives them.
//!
//! The user creates a CertificateSigningRequest, in which the API server records who that is. A coordinator reads it,
//! has the API server decide on the role, and certifies the key for a short time.
//!
//! Invariants:
//!
//! * A coordinator never gets the user's credential for Kubernetes.
//! * A request counts only for its own key, at the release that it names, and for a caller that knows the secret from
//!   which its name is derived.

mod discovery;
mod kubeconfig;
mod release;
mod secret;
mod session;
mod signer;
mod user_name;

pub use kubeconfig::Context;
pub use release::Release;
pub use secret::Secret;
pub use session::{Session, SessionError};
pub use signer::{CERTIFICATE_LIFETIME, Login, LoginError, Signer};
pub use user_name::is_kubernetes_user;
