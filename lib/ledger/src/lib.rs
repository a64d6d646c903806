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

mod access;
mod admins;
mod agents;
mod alerts;
mod allow;
mod allowlist;
mod apply;
mod audit;
mod authorities;
mod botnets;
mod bouncers;
mod breaker;
mod capture;
mod channels;
mod claims;
mod clock;
mod command;
mod content;
mod context;
mod decisions;
mod decoys;
mod departures;
mod detections;
mod expiry;
mod feeds;
mod forgotten;
mod holes;
mod hosts;
mod import;
mod joining;
mod models;
mod names;
mod networks;
mod offences;
pub mod people;
mod people_changes;
mod policies;
mod prolong;
mod propose;
mod quality;
mod quotas;
mod recover;
mod refused_enrolments;
mod relay;
mod removals;
mod request_cache;
mod revocations;
mod rollouts;
mod room;
mod sensor_location;
mod share;
mod state;
pub mod stored;
mod suspects;
#[cfg(test)]
mod tests;
mod undo;
mod version;

pub use access::{Access, AccessCommand, MAX_RANGES_BYTES, Ranges, RuleTrial};
pub use admins::{AdminCertificate, Admins, IdentityCommand, MAX_CERTIFICATES};
pub use agents::{Agent, MAX_AGENTS, MAX_OPEN_TOKENS, MAX_PRUNED_AT_ONCE, RENEWAL_GRACE, Revocation};
pub use alerts::{AlertCommand, BegunMessage};
pub use allow::{Allow, AllowEntry, Allowed, MAX_ALLOW};
pub use allowlist::{AllowlistEntry, MAX_ALLOWLIST, MAX_NEVER_BLOCK_PER_OWNER};
pub use apply::MAX_STEP;
pub use audit::{MAX_AUDIT, MAX_AUDIT_BY_PEOPLE};
pub use authorities::{AuthorityCommand, AuthorityState, ROOT_ADMIN_PREFIX, Rotation, RotationStep};
pub use bouncers::{Bouncer, BouncerScope, MAX_BOUNCERS};
pub use capture::{CaptureCommand, Pause};
pub use channels::StoredChannel;
pub use command::{Actor, AgentRole, Applied, Command, Outcome, Refusal, Request};
pub use content::{ContentCommand, MAX_CONTENT_VERSIONS};
pub use decisions::{EndReason, EndedDecision, MAX_DECISIONS_IN_OUTCOME, MAX_ENDED, MAX_UNBLOCK, Recency};
pub use decoys::{DecoyCommand, Honeytoken, RequestedPort};
pub use detections::MAX_DETECTIONS;
pub use feeds::{FeedBlock, FeedCommand, FeedOutcome, FetchResult};
use forgotten::Forgotten;
pub use hosts::HostCommand;
pub use import::{Import, ImportEntry, Imported, MAX_IMPORT};
pub use joining::{Applicant, CountedToken, Join};
pub use models::{
    MAX_MODEL_VERSIONS, ModelChange, ModelCommand, ModelDay, ModelDrift, ModelFigures, ModelState,
    ModelThreshold, ModelVersion, Models, ShadowPhase, TrainingRequest,
};
pub use names::{AllowedName, MAX_NAME_ADDRESSES, MAX_NAMES};
pub use netguard_core::{
    audit_chain::AuditEntry,
    change::{Change, Entry, NeverBlockList, SetDigest},
    content::{ContentItem, ContentState, ContentVersion, MAX_CONTENT_TOTAL, MAX_CONTENTS},
    decision::{Claim, Detection, MAX_CLAIMS, MAX_DETECTION_SOURCES},
    identity::{Token, TokenId, TokenState},
    output::OutputActivity,
    request_id::RequestId,
    rollout::{MAX_CANARIES, MAX_PENDING_ROLLOUTS},
};
pub use offences::MAX_OFFENDERS;
pub use people_changes::{
    MAX_API_TOKEN_TTL, MAX_LINK_TTL, MAX_USES, NewLink, NewSession, PeopleCommand, RefusedSignIn, SecretUse,
    SignInProof,
};
pub use policies::{MAX_POLICY_VERSIONS, PolicyVersion};
pub use quality::{QUALITY_DAYS, Quality, QualityCommand, QualityDays, QualityFigure, QualityMeasure};
pub use recover::IDS_PER_INCARNATION;
pub use refused_enrolments::{EnrolmentRefusal, RefusedEnrolments};
pub use relay::{
    COORDINATOR_OUTPUTS, Lease, MAX_OUTPUTS, MAX_REFUSED_EVENTS, MAX_RELAY_REQUESTS, OutputProgress,
    OutputState, RELAY_LEASE, RefusedEvent, Relay, RelayAction, RelayAnswer, RelayCommand, RelayRequest,
};
pub use removals::{MAX_REMOVALS, Removal};
pub use request_cache::MAX_CACHED_REQUESTS;
pub use rollouts::MAX_PAST_ROLLOUTS;
pub use room::{DecisionRoom, MAX_DECISIONS};
pub use sensor_location::{MAX_OWN_NETWORKS, ReportedNetworks, SensorLocation};
pub use state::{Ledger, LedgerError};
pub use undo::{MAX_UNDOABLE, MAX_UNDONE_DECISIONS, Undone};
pub use version::{NEWEST_VERSION, OLDEST_VERSION, PREVIOUS_VERSION};
