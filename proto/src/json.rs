//! What people and programs read, as JSON: `netguard-admin` prints these types with `-o json` and `-o yaml`, and
//! every other API answers with them. Each is made from the message that a coordinator sends.
//!
//! Invariants: fields are only ever added (`admin/src/tests/samples` has samples of all). Every time appears twice:
//! `x` in ISO 8601, or null if it is not known, and `x_us` in microseconds since 1970, or 0.

#[macro_use]
mod declare;

mod admins;
mod agents;
mod alerts;
mod allowlist;
mod audit;
mod audit_rows;
mod audit_sentence;
mod authorities;
mod bouncers;
mod campaigns;
mod capture;
mod channels;
mod content;
mod decisions;
mod decoy_sessions;
mod decoys;
mod detections;
mod events;
mod evidence;
mod explain;
mod feeds;
mod flows;
mod honeytokens;
mod hosts;
mod import;
mod iso_time;
mod kubernetes_services;
mod location;
mod models;
mod outputs;
mod people;
mod policy;
mod preview;
mod quality;
mod report;
mod rollouts;
mod service_list;
mod services;
mod status;
mod text;
mod tokens;

pub use admins::{Admin, AdminCertificate, Admins};
pub use agents::{Agent, Condition, PruneResult, PrunedAgent, Responder, Responders, Sensor, Sensors};
pub use alerts::{Alert, AlertDetails, Alerts, ChannelNotice, Silence, Silences};
pub use allowlist::{AllowResult, Allowlist, AllowlistCheck, AllowlistEntry};
pub use audit::{Audit, AuditCheck, AuditEntry};
pub use audit_rows::audit_rows;
pub use audit_sentence::{About, Sentence};
pub use authorities::{Authorities, AuthorityRotation};
pub use bouncers::{Bouncer, Bouncers, NewBouncer};
pub use campaigns::{Campaign, CampaignSource, Campaigns, IntelMatch, SharedTrait, Technique};
pub use capture::{Pause, Pauses};
pub use channels::{Channel, Channels};
pub use content::{Content, ContentDetails, ContentList, ContentVersion, SensorContent};
pub use decisions::{
    Blocklist, Claim, Decision, ScorePart, WriteResult, format_prefix, format_target, with_stopped,
};
pub use decoy_sessions::{
    ContentMeasures, DecoyLogin, DecoySession, DecoySessions, DecoySummary, DroppedFile, TriedText,
};
pub use decoys::{Decoy, DecoyListener, DecoyModel, Decoys, FrequentSource};
pub use detections::{Detection, Detections};
pub use events::Event;
pub use evidence::EvidenceSums;
pub use explain::{BalanceRow, BalanceStatement, ExplainedDecision, Explanation, HostEffect};
pub use feeds::{Feed, FeedSummary, Feeds, Indicators, Listing};
pub use flows::{Conversation, Flows, Volume};
pub use honeytokens::{Honeytoken, Honeytokens, NewHoneytoken};
pub use hosts::{Host, Hosts};
pub use import::{ImportResult, RefusedEntry};
pub use iso_time::format_iso;
pub use kubernetes_services::{ExposedPort, KubernetesService, ServiceChange};
pub use location::{Location, LocationSource};
pub use models::{ModelDay, ModelDrift, ModelVersion, Models};
pub use outputs::{Output, Outputs, RefusedEvent, RefusedEvents, Relay, Relays};
pub use people::{
    ApiToken, ApiTokens, ChangedPerson, Console, Consoles, NewApiToken, People, Person, Session,
};
pub use policy::{
    PolicyDifference, PolicyDocument, PolicyHistory, PolicyPreview, PolicyVersion, PreviewedDecision,
    SettingChange,
};
pub use preview::{AffectedPeers, Preview, PreviewedDecisions};
pub use quality::{Quality, QualityMeasure, QualityRecord};
pub use report::{ImportedList, Ranked, Report, Step, Tally};
pub use rollouts::{CanaryReport, Rollout, Rollouts};
pub use service_list::{ServiceOnHost, Services};
pub use services::{HostService, ListeningService};
pub use status::{Coordinator, Coordinators, HostLog, LIST_PODS, Status};
pub use tokens::{NewToken, Token, Tokens};

pub use netguard_core::decision::SHORT_ID_DIGITS;
