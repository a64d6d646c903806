//! The replicated state of the cluster: `apply(command) → changes`.
//!
//! Invariants:
//! * `apply` uses no clock, no randomness and no unordered map. The leader puts the time and ids into the
//!   request, and expiry is a command.
//! * The command that makes a change also writes its audit entry, unless a program repeats it all the time
//!   ([`Command::is_audited`]).
//! * Two ledgers that applied the same commands serialise to the same bytes, even if they run different
//!   versions of the program. The audit trail and stored outcomes contain texts, so a text that version 3 of
//!   the ledger writes must not change there.
//! * Everything stored is bounded by a named constant.
//! * A clone takes constant time, so that readers use a snapshot and never hold a lock.

mod admins;
mod agents;
mod alerts;
mod allow;
mod allowlist;
mod apply;
mod audit;
mod authorities;
mod bouncers;
mod breaker;
mod claims;
mod clock;
mod command;
mod content;
mod decisions;
mod detections;
mod digest;
mod import;
mod networks;
mod never_block_list;
mod offences;
mod people;
mod policies;
mod propose;
mod recover;
mod refused_enrolments;
mod relay;
mod removals;
mod request_cache;
mod rollouts;
mod share;
mod state;
#[cfg(test)]
mod tests;
mod version;

/// The components of the state, for [`crate::stored`].
pub(crate) mod parts {
    pub(crate) use super::{
        admins::Admins,
        agents::Registry,
        alerts::AlertState,
        audit::Audit,
        authorities::AuthorityState,
        claims::Claims,
        clock::{Clock, PostponedExpiry},
        content::Contents,
        decisions::Decisions,
        detections::Detections,
        offences::{Offence, Offences},
        policies::Policies,
        relay::Relay,
        removals::Removals,
        request_cache::RequestCache,
        rollouts::Rollouts,
    };
}

pub use admins::{AdminCertificate, Admins, IdentityCommand, MAX_CERTIFICATES};
pub use agents::{
    Agent, MAX_AGENTS, MAX_OPEN_TOKENS, MAX_PRUNED_AT_ONCE, RENEWAL_GRACE, Revocation, Token, TokenState,
};
pub use alerts::{AlertCommand, BegunMessage};
pub use allow::{Allow, AllowEntry, Allowed, MAX_ALLOW};
pub use allowlist::{AllowlistEntry, MAX_ALLOWLIST, MAX_NEVER_BLOCK_PER_OWNER};
pub use audit::{AuditEntry, MAX_AUDIT, MAX_AUDIT_BY_PEOPLE};
pub use authorities::{AuthorityCommand, AuthorityState, Rotation, RotationStep};
pub use bouncers::{Bouncer, MAX_BOUNCERS};
pub use breaker::{Breaker, Trip};
pub use claims::{Claim, MAX_CLAIMS};
pub use command::{
    Actor, AgentRole, Applied, Change, Command, Entry, Outcome, Refusal, Request, RequestId, TokenId,
};
pub use content::{
    ContentCommand, ContentItem, ContentState, ContentVersion, MAX_CONTENT_TOTAL, MAX_CONTENT_VERSIONS,
    MAX_CONTENTS,
};
pub use decisions::{
    EndReason, EndedDecision, MAX_DECISIONS, MAX_DECISIONS_IN_OUTCOME, MAX_ENDED, MAX_UNBLOCK, Recency,
};
pub use detections::{Detection, MAX_DETECTION_SOURCES, MAX_DETECTIONS};
pub use digest::SetDigest;
pub use import::{Import, ImportEntry, Imported, MAX_IMPORT};
pub use networks::{MAX_OWN_NETWORKS, ReportedNetworks, SensorLocation};
pub use never_block_list::NeverBlockList;
pub use offences::MAX_OFFENDERS;
pub use people::{
    MAX_API_TOKEN_TTL, MAX_LINK_TTL, MAX_USES, NewLink, NewSession, PeopleCommand, RefusedSignIn, SecretUse,
    SignInProof,
};
pub use policies::{MAX_POLICY_VERSIONS, PolicyVersion};
pub use refused_enrolments::{EnrolmentRefusal, RefusedEnrolments};
pub use relay::{
    COORDINATOR_OUTPUTS, Lease, MAX_OUTPUTS, MAX_REFUSED_EVENTS, MAX_RELAY_REQUESTS, OutputActivity,
    OutputProgress, OutputState, RELAY_LEASE, RefusedEvent, Relay, RelayAction, RelayAnswer, RelayCommand,
    RelayRequest,
};
pub use removals::{MAX_REMOVALS, Removal};
pub use request_cache::MAX_CACHED_REQUESTS;
pub use rollouts::{MAX_CANARIES, MAX_PAST_ROLLOUTS, MAX_PENDING_ROLLOUTS};
pub use state::{Ledger, LedgerError};
pub use version::{NEWEST_VERSION, OLDEST_VERSION};
