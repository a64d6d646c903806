//! The outcomes of commands, and refusals.

use crate::{
    Allowed, Applied, ContentItem, FeedOutcome, Imported, ModelChange, Outcome, Refusal, ReportedNetworks,
    TokenId, Undone, stored::format::AsOf,
};
use netguard_core::{
    decision::{Decision, Detection, Target, Verb},
    identity::Role,
    net::Prefix,
    rollout::{Rollout, RolloutId},
    time::Timestamp,
};

stored! { struct Applied { log_index: u64, revision: u64, outcome: Result<Outcome, Refusal> } }

stored! {
    enum Outcome {
        Decisions(decisions: Vec<Decision>),
        Unchanged,
        Done,
        Token { id: TokenId, expires_at: Timestamp },
        Enrolled { role: Role, agent: String, node_id: Option<u64> },
        PolicyVersion(version: u64),
        Expired { decisions: u64, allowlist: u64, tokens: u64 },
        Imported(imported: Imported),
        Rollout(rollout: Box<Rollout>),
        Breaker { open: bool },
        #[since(4)]
        Allowed(allowed: Allowed),
        #[since(4)]
        Pruned(agents: u64),
        #[since(4)]
        Networks { unconfirmed: ReportedNetworks },
        #[since(4)]
        Released(decision: Box<Decision>),
        #[since(4)]
        Content(item: Box<ContentItem>),
        #[since(4)]
        Lifted { count: u64, first: Vec<Decision> },
        #[since(4)]
        Created(number: u64),
        #[since(5)]
        Feed(feed: FeedOutcome),
        #[since(5)]
        Models(changes: Vec<ModelChange>),
        #[since(6)]
        Detected(detection: Box<Detection>),
        #[since(8)]
        Undone(undone: Box<Undone>),
    }
}

stored! { struct Imported { made: u32, prolonged: u32, unchanged: u32, refused: Vec<(u32, Refusal)> } }
stored! { struct Allowed { unchanged: Vec<u32>, refused: Vec<(u32, Refusal)>, lifted: u64 } }

stored! {
    enum Refusal {
        NeverBlock { prefix: Prefix, never_block: Prefix, why: String },
        Allowlisted { prefix: Prefix, entry: Prefix, why: String },
        TooWide { prefix: Prefix, widest: u8 },
        Ttl { seconds: u64, max: u64 },
        VerbTarget { verb: Verb, target: AsOf<3, Target> },
        Unproven { proof: String },
        NoDecision { what: String },
        NotAllowlisted { prefix: Prefix },
        Token,
        AgentExists { role: Role, agent: String },
        NoAgent { role: Role, agent: String },
        Revoked { role: Role, agent: String },
        PolicyVersion { current: u64, base: u64 },
        Policy(what: String),
        NoRollout { id: RolloutId },
        AddressShare { prefix: Prefix, family: String, percent: u32 },
        BadValue { what: String, takes: String },
        Full { what: String, limit: u64 },
        BouncerExists { name: String },
        NoBouncer { name: String },
        #[since(4)]
        AllowedShare { prefix: Prefix, family: String, percent: u32 },
        #[since(4)]
        Barred { role: Role, agent: String },
        #[since(4)]
        NoContent { name: String },
        #[since(4)]
        NoContentVersion { name: String, version: u64 },
        #[since(4)]
        NoEarlierContent { name: String },
        #[since(4)]
        ContentTotal { limit: u64 },
        #[since(4)]
        NoAlert { id: u64 },
        #[since(4)]
        NoSilence { id: u64 },
        #[since(4)]
        PersonExists { name: String },
        #[since(4)]
        NoPerson { name: String },
        #[since(4)]
        ApiTokenExists { person: String, name: String },
        #[since(4)]
        NoApiToken { person: String, name: String },
        #[since(4)]
        SignIn,
        #[since(4)]
        SignedOut { name: String },
        #[since(5)]
        NoHoneytoken { id: String },
        #[since(5)]
        NoModel { version: u64 },
        #[since(8)]
        ChangedMeanwhile { what: String },
    }
}
