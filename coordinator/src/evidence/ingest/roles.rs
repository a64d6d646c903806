//! Keeps sensors and decoys to the evidence of their roles.

use netguard_core::{
    decision::Proof,
    evidence::{EvidenceRecord, Fact},
    identity::Role,
    subject::Subject,
};

/// Returns whether an agent with this role can have observed all that a record says.
pub(super) fn may_report(role: Role, record: &EvidenceRecord) -> bool {
    if role != Role::Decoy {
        let of_others = [Fact::DecoyContact, Fact::DecoyAct, Fact::OwnNetwork, Fact::Member];
        return record.proof != Proof::Decoy && of_others.iter().all(|fact| record.counters.get(*fact) == 0);
    }
    // Of a record with this proof, judges read nothing but the touches.
    let is_touch = |(fact, _)| matches!(fact, Fact::DecoyContact | Fact::DecoyAct | Fact::Honeytoken);
    record.proof == Proof::Decoy
        && matches!(record.subject, Subject::Source(_))
        && record.counters.iter().all(is_touch)
}
