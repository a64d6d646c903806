//! The journal of changes that can be undone.

use crate::{
    AllowEntry, AllowlistEntry, Claim, Undone,
    offences::Offence,
    quotas::Charge,
    undo::{ChangedDecision, ChangedEntry, EarlierDecision, Undoable},
};
use netguard_core::{
    decision::{Decision, DecisionId},
    net::Prefix,
};

stored! { struct Undoable { what: String, decisions: Vec<ChangedDecision>, allowlist: Option<ChangedEntry> } }

stored! { struct ChangedDecision { id: DecisionId, before: Option<EarlierDecision>, after: Option<Claim> } }

stored! {
    struct EarlierDecision {
        decision: Decision,
        claims: Vec<Claim>,
        offence: Option<Offence>,
        charge: Option<Charge>,
    }
}

stored! { struct ChangedEntry { prefix: Prefix, before: Option<AllowlistEntry>, after: Option<AllowlistEntry> } }

stored! {
    struct Undone {
        what: String,
        restored: Vec<Decision>,
        lifted: Vec<Decision>,
        allowed: Option<AllowEntry>,
        disallowed: Option<Prefix>,
    }
}
