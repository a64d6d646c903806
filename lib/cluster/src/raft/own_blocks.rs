//! Finds what the outcome of a command does not say about the blocks that detectors, decoys and admins want. Those blocks are shared
//! with others, who have to learn their true ends, and of each one that is lifted.

use netguard_core::{
    decision::{Decision, Origin, Verb},
    time::Timestamp,
};
use netguard_ledger::{Applied, Change, Command, Ledger, Outcome, Request};
use std::slice;

/// An enforced block with a claim of a detector, a decoy or an admin.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OwnBlock {
    pub decision: Decision,
    /// When the last of these claims ends, if the decision's origin and end do not show it.
    pub until: Option<Timestamp>,
    pub is_lifted: bool,
    pub has_holes: bool,
}

impl OwnBlock {
    fn of(ledger: &Ledger, decision: &Decision, is_lifted: bool) -> Option<Self> {
        if decision.verb != Verb::Block || decision.is_simulated() {
            return None;
        }
        let is_own = |origin| matches!(origin, Origin::Detector | Origin::Decoy | Origin::Admin);
        let claims = ledger.claims_on(decision).into_iter().filter(|claim| is_own(claim.origin));
        // The displayed claim can have ended a moment ago.
        let until = claims.map(|claim| claim.until).max().or(is_own(decision.origin).then(|| ledger.now()))?;
        let until = (!is_own(decision.origin) || until != decision.expires_at).then_some(until);
        let has_holes = !ledger.holes_in(decision).is_empty();
        (is_lifted || has_holes || until.is_some()).then(|| Self {
            decision: decision.clone(),
            until,
            is_lifted,
            has_holes,
        })
    }
}

/// Applies a request as [`Ledger::apply`] does. Also returns the own blocks that it lifted, and those with holes or other claims that it changed.
pub fn apply_with_own_blocks(
    ledger: &mut Ledger,
    log_index: u64,
    request: &Request,
) -> (Applied, Vec<Change>, Vec<OwnBlock>) {
    let can_lift = matches!(
        request.command,
        Command::UnblockPrefix { .. }
            | Command::UnblockDecision { .. }
            | Command::UnblockDecisions { .. }
            | Command::AllowlistAdd { .. }
            | Command::Allow(_)
            | Command::Access(_)
            | Command::NeverBlockSet { .. }
            | Command::RolloutRevert { .. }
    );
    // A copy shares its memory with the ledger.
    let before = can_lift.then(|| ledger.clone());
    let (applied, changes) = ledger.apply(log_index, request);
    let blocks = if let Some(before) = before {
        let lifted = changes.iter().filter_map(|change| match change {
            Change::Remove { verb, target } => before.decision_on(*target, *verb),
            _ => None,
        });
        let opened = changes.iter().filter_map(|change| match change {
            Change::Put(entry) => {
                OwnBlock::of(ledger, ledger.decision(entry.decision)?, false).filter(|it| it.has_holes)
            }
            _ => None,
        });
        lifted.filter_map(|decision| OwnBlock::of(&before, decision, true)).chain(opened).collect()
    } else {
        let changed = match &applied.outcome {
            Ok(Outcome::Decisions(decisions)) => decisions.as_slice(),
            Ok(Outcome::Released(decision)) => slice::from_ref(&**decision),
            _ => &[],
        };
        changed.iter().filter_map(|decision| OwnBlock::of(ledger, decision, false)).collect()
    };
    (applied, changes, blocks)
}
