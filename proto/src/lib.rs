//! The protocols of NetGuard: `netguard.v1` for agents and admins, and `netguard.peer.v1` between
//! coordinators. [`convert`] converts their messages to and from domain types. [`envoy`] has the messages
//! that Envoy sends for external authorization.
//!
//! Invariant: nothing that was received is used before a `TryFrom` in [`convert`] has checked it.

pub mod change;
pub mod convert;
pub mod error;
pub mod grpc;
pub mod hosts;
pub mod ingest;
pub mod json;
pub mod methods;
pub mod report;
pub mod rest;
pub mod search;

// Generated code refers to other packages by their paths, so the modules have the same structure as the
// packages.
#[allow(
    missing_debug_implementations,
    unreachable_pub,
    clippy::all,
    clippy::unwrap_used,
    reason = "generated"
)]
mod netguard {
    pub mod v1 {
        tonic::include_proto!("netguard.v1");
    }
    pub mod peer {
        pub mod v1 {
            tonic::include_proto!("netguard.peer.v1");
        }
    }
}

// The package of Envoy, to which none of our packages refers.
#[allow(
    missing_debug_implementations,
    unreachable_pub,
    clippy::all,
    clippy::unwrap_used,
    reason = "generated"
)]
pub mod envoy {
    tonic::include_proto!("envoy.service.auth.v3");
}

/// Services between coordinators.
pub use netguard::peer::v1 as peer;
/// Messages and services for sensors, responders and admins.
pub use netguard::v1;

/// The compiled `.proto` files, for reflection and for the test that the role table contains every RPC.
pub const FILE_DESCRIPTOR_SET: &[u8] = tonic::include_file_descriptor_set!("netguard.fds");

/// The largest message that either side accepts, in bytes. A batch of evidence is much smaller, and a
/// snapshot is sent in parts.
pub const MAX_MESSAGE_BYTES: usize = 4 << 20;
/// The largest response that admins and consoles accept: a list of all agents of a large fleet.
pub const MAX_LIST_BYTES: usize = 64 << 20;

/// The format of pushes that a responder can read (`SubscribeRequest.reads`).
pub const PUSH_FORMAT: u32 = 3;

/// Interval of digests, counters and flow summaries while a coordinator has [`MANY_HOSTS`].
pub const SLOW_INTERVAL: std::time::Duration = std::time::Duration::from_secs(60);
pub const MANY_HOSTS: u32 = 400;
/// The `report_after_ms` and `gather_ms` by which agents recognise that number.
pub const SLOW_FROM_REPORT_AFTER_MS: u32 = 90;
pub const SLOW_FROM_GATHER_MS: u32 = 300;

/// The most revisions of delayed reports in one report (`EnforcementReport.earlier`).
pub const MAX_EARLIER_STEPS: usize = 32;

/// Metadata of a request to `AdminService`: the coordinator answers with what it knows, without confirming
/// that it is current.
pub const LOCAL_READ_METADATA: &str = "netguard-read-here";
/// Metadata of a response of `AdminService` that was not confirmed to be current. Its value is the
/// coordinator that answered.
pub const STALE_METADATA: &str = "netguard-stale";

/// Metadata of a refusal: the coordinators can do this as soon as the cluster has enabled what their version adds.
pub const NEEDS_UPGRADE_METADATA: &str = "netguard-needs-upgrade";

/// Marks the refusal of an agent whose name is revoked.
pub const REVOKED_METADATA: &str = "netguard-revoked";
/// Marks the refusal of an agent whose name another machine has now.
pub const REPLACED_METADATA: &str = "netguard-replaced";

/// Metadata of a request to `AdminService` that changes something: 16 random bytes, so that it takes effect once, even
/// if it is repeated.
pub const REQUEST_ID_METADATA: &str = "netguard-request-id-bin";

/// Metadata of a console's call: the address of the browser or program of the person for whom it calls.
pub const CLIENT_ADDRESS_METADATA: &str = "netguard-client-address";
/// Metadata of a console's call that a page made by itself. It extends the session of viewers only.
pub const BACKGROUND_METADATA: &str = "netguard-background";
/// Metadata of the refusal of a sign-in: the number of seconds after which it may be tried again.
pub const RETRY_AFTER_METADATA: &str = "retry-after";
/// The path of sign-in links at the console, which their secrets follow.
pub const SIGN_IN_LINK_PATH: &str = "/ui/link/";

/// The DNS name in every coordinator's certificate for the agents' listener. No agent's certificate contains
/// it.
pub const COORDINATOR_SERVER_NAME: &str = "coordinator.netguard.internal";
/// The DNS name in every coordinator's certificate for the peers' listener.
pub const PEER_SERVER_NAME: &str = "peer.netguard.internal";
