//! Decides whether automatic decisions are enforced: as the settings say, or as an admin has chosen later.

use crate::options::Options;
use anyhow::Context as _;
use netguard_coordinator::app as coordinator;
use netguard_core::{
    identity::{Role, SpiffeId},
    policy::{Mode, Policy},
    trace::TraceParent,
};
use netguard_ledger::{Actor, Command, PolicyVersion, RequestId};

/// Sets the mode of the policy, and returns it. Without `enforce` it is `simulate`, unless an admin has chosen
/// another one. All other settings of the policy stay.
///
/// Errors: the policy was refused, or cannot be stored.
pub(crate) async fn set(coordinator: &coordinator::Running, options: &Options) -> anyhow::Result<Mode> {
    let ledger = coordinator.consensus.ledger();
    let current = ledger.policy().mode;
    let versions: Vec<_> = ledger.policy_versions().collect();
    let mode = if options.enforce {
        Mode::Enforce
    } else if is_chosen_by_admin(&versions) {
        current
    } else {
        Mode::Simulate
    };
    if mode == current {
        return Ok(mode);
    }
    let policy = Policy { mode, ..ledger.policy().clone() };
    let actor = Actor::Identity(SpiffeId {
        cluster: coordinator.node.cluster.clone(),
        role: Role::Coordinator,
        id: coordinator.node.node_id.to_string(),
    });
    let command = Command::PolicyApply { policy: Box::new(policy), base_version: 0 };
    let request = RequestId(uuid::Uuid::new_v4().as_u128());
    let applied = coordinator.consensus.propose(request, actor, TraceParent::default(), command).await?;
    applied.outcome.context("the policy was refused")?;
    Ok(mode)
}

/// Whether an admin set the current mode, rather than this program at an earlier start. The oldest version
/// comes first.
fn is_chosen_by_admin(versions: &[&PolicyVersion]) -> bool {
    let Some(current) = versions.last().map(|version| version.policy.mode) else { return false };
    let same = versions.iter().rev().take_while(|version| version.policy.mode == current);
    // The first version has the defaults. A person at the console has a name that is no SPIFFE id.
    let is_program = |author: &str| author.parse::<SpiffeId>().is_ok_and(|id| id.role == Role::Coordinator);
    same.last().is_some_and(|version| version.version > 1 && !is_program(&version.applied_by))
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::time::Timestamp;

    #[test]
    fn the_choice_of_an_admin_stays_and_that_of_an_earlier_start_does_not() {
        const ADMIN: &str = "spiffe://standalone/admin:owner/owner";
        const START: &str = "spiffe://standalone/coordinator/1";
        let is_chosen = |applied: &[(Mode, &str)]| {
            let versions: Vec<_> = (1..)
                .zip(applied)
                .map(|(version, (mode, applied_by))| PolicyVersion {
                    version,
                    policy: Policy { mode: *mode, ..Policy::default() },
                    applied_by: (*applied_by).to_owned(),
                    applied_at: Timestamp::default(),
                })
                .collect();
            is_chosen_by_admin(&versions.iter().collect::<Vec<_>>())
        };
        let (simulate, enforce) = (Mode::Simulate, Mode::Enforce);
        assert!(!is_chosen(&[(simulate, "defaults")]));
        assert!(is_chosen(&[(simulate, "defaults"), (enforce, ADMIN)]));
        assert!(!is_chosen(&[(simulate, "defaults"), (enforce, START)]));
        assert!(is_chosen(&[(simulate, "defaults"), (enforce, "alice")]));
        // Another setting was changed after a start with --enforce.
        assert!(!is_chosen(&[(simulate, "defaults"), (enforce, START), (enforce, ADMIN)]));
    }
}
