//! Components of every program that connects to the cluster: its identity on disk, TLS, and fail-over between the
//! coordinators.
//!
//! Invariants: a coordinator is verified against the CA of the program's own identity before anything is sent to
//! it. No secret appears in `Debug` output, errors or logs. Every wait has a limit.

pub mod backoff;
pub mod clock;
pub mod cluster;
pub mod connection;
pub mod coordinators;
pub mod crypto;
pub mod encryption;
pub mod endpoints;
pub mod enrolment;
pub mod failure;
pub mod gateway;
pub mod identity;
pub mod known_coordinators;
pub mod leaving;
pub mod machine;
pub mod membership;
pub mod operator;
pub mod ownership;
pub mod pacing;
pub mod policy;
pub mod progress;
pub mod renewal;
pub mod replace;
mod rotation;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
pub mod trace_url;
pub mod yaml;

/// The result of a large `async` function that other crates call. The body of an `async fn` is compiled again in each
/// crate that awaits it, but that of a function which returns a box only in its own.
pub type BoxFuture<'a, T> = std::pin::Pin<Box<dyn Future<Output = T> + Send + 'a>>;
