//! Limits the decisions that are in force because of one sensor. Since version 5.
//!
//! A decision about a source is charged to its witness: the sensor that gave most of the evidence, whichever others saw
//! the source. Beyond the witness's quota, a proven source is stopped on the witness's own host only, by a rollout with
//! that host as its canary: a confinement. So a stolen sensor harms few, and an honest one stays protected.

use super::{Ledger, context::Context};
use netguard_core::{
    decision::{Budget, Decision, DecisionId, Origin, SimulationCause},
    identity::Role,
    rollout::{MAX_PENDING_ROLLOUTS, Rollout, RolloutId},
};
use rpds::RedBlackTreeMapSync;
use std::collections::BTreeSet;

/// Maximum number of decisions in a confinement: a large botnet, and a fifth of the list of decisions.
const MAX_CONFINED: u64 = 50_000;
/// A sensor may cause one decision about a network for this number about addresses.
const ADDRESSES_PER_NETWORK: u32 = 16;

/// Forged packets must not use up the quota for proven sources.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Quota {
    Proven,
    Forgeable,
    /// The IPv4 networks of botnets.
    Networks,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Charge {
    pub(crate) witness: String,
    /// `None` for a decision beyond the quota.
    pub(crate) quota: Option<Quota>,
}

#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Quotas {
    /// Of live, enforced decisions.
    pub(crate) charges: RedBlackTreeMapSync<DecisionId, Charge>,
    pub(crate) counts: RedBlackTreeMapSync<Charge, u32>,
}

impl Quotas {
    pub(super) fn index(&mut self) {
        let stored = std::mem::take(self).charges;
        stored.iter().for_each(|(id, charge)| self.charge(*id, charge.clone()));
    }

    fn count(&self, charge: &Charge) -> u32 {
        self.counts.get(charge).copied().unwrap_or_default()
    }

    pub(super) fn charge(&mut self, id: DecisionId, charge: Charge) {
        self.refund(id);
        self.counts.insert_mut(charge.clone(), self.count(&charge) + 1);
        self.charges.insert_mut(id, charge);
    }

    pub(super) fn refund(&mut self, id: DecisionId) {
        let Some(charge) = self.charges.get(&id).cloned() else { return };
        self.charges.remove_mut(&id);
        match self.count(&charge) {
            0 | 1 => {
                self.counts.remove_mut(&charge);
            }
            count => self.counts.insert_mut(charge, count - 1),
        }
    }
}

/// Where the quota lets a proposal be enforced.
#[derive(Debug)]
pub(super) enum Reach {
    /// No quota applies.
    Unlimited,
    Fleet(Charge),
    OwnHost(String),
    Nowhere(SimulationCause),
}

impl Ledger {
    /// Returns the sensor to which a live decision is charged.
    #[must_use]
    pub fn witness_of(&self, id: DecisionId) -> Option<&str> {
        self.quotas.charges.get(&id).map(|charge| charge.witness.as_str())
    }

    /// Returns whether a decision holds only on the host of its witness.
    #[must_use]
    pub fn is_confined(&self, id: DecisionId) -> bool {
        self.rollouts.pending_for(id).is_some_and(Rollout::is_confinement)
    }

    /// Returns the sensors that have reached a quota, or that still have decisions beyond it.
    #[must_use]
    pub fn sensors_at_quota(&self) -> BTreeSet<&String> {
        let full = self
            .quotas
            .counts
            .iter()
            .filter(|(charge, count)| charge.quota.is_some_and(|quota| **count >= self.limit_of(quota)));
        let confined = self.confinements().flat_map(|rollout| &rollout.canaries);
        full.map(|(charge, _)| &charge.witness).chain(confined).collect()
    }

    /// `live` is the enforced decision with the same verb and target.
    pub(super) fn reach_of(&self, proposed: &Decision, live: Option<DecisionId>) -> Reach {
        let is_network = proposed.target.source().is_some_and(|it| it.is_ipv4() && !it.is_host());
        let quota = match Budget::of(proposed.verb, proposed.proof) {
            Budget::Proven if is_network => Quota::Networks,
            Budget::Proven => Quota::Proven,
            Budget::Forgeable => Quota::Forgeable,
            Budget::Shields => return Reach::Unlimited,
        };
        // A sensor that has left still sends evidence.
        let has_left = |name: &str| self.agent(Role::Sensor, name).is_some_and(|it| it.left_at.is_some());
        let is_in_fleet = |name: &&String| self.version() >= 5 && (self.sensor_count() > 1 || has_left(name));
        let Some(witness) = proposed.sensors.first().filter(is_in_fleet).cloned() else {
            return Reach::Unlimited;
        };
        let (charge, limit) = (Charge { witness: witness.clone(), quota: Some(quota) }, self.limit_of(quota));
        if self.quotas.count(&charge) < limit
            || live.and_then(|id| self.quotas.charges.get(&id)) == Some(&charge)
        {
            return Reach::Fleet(charge);
        }
        match (quota, live) {
            (Quota::Proven, None) if self.can_confine(&witness) => Reach::OwnHost(witness),
            (Quota::Proven, Some(id)) if self.is_confined(id) => {
                if self.witness_of(id) == Some(witness.as_str()) {
                    return Reach::OwnHost(witness);
                }
                // The source has attacked two hosts.
                Reach::Fleet(Charge { witness, quota: None })
            }
            _ => Reach::Nowhere(SimulationCause::SensorQuota { sensor: witness, limit }),
        }
    }

    /// Charges an enforced decision to its witness. Returns the confinement to which it belongs.
    pub(super) fn charge(
        &mut self,
        context: &mut Context<'_>,
        id: DecisionId,
        reach: Reach,
    ) -> Option<RolloutId> {
        match reach {
            Reach::Unlimited | Reach::Nowhere(_) => None,
            Reach::Fleet(charge) => {
                self.quotas.charge(id, charge);
                None
            }
            Reach::OwnHost(witness) => {
                let what = format!("on {witness} only: beyond the quota of its sensor");
                context.audit_note = Some(what.clone());
                self.quotas.charge(id, Charge { witness: witness.clone(), quota: None });
                Some(match self.confinement_of(&witness) {
                    Some(open) => open.id,
                    None => self.open_rollout(context, what, Rollout::BY_QUOTA.to_owned(), vec![witness]).id,
                })
            }
        }
    }

    /// Returns whether an admin, an import or a feed claims a confined decision, so that it has to hold everywhere.
    pub(super) fn leaves_confinement(&self, decision: &Decision) -> bool {
        self.is_confined(decision.id)
            && self
                .claims_on(decision)
                .iter()
                .any(|claim| !matches!(claim.origin, Origin::Detector | Origin::Decoy))
    }

    fn limit_of(&self, quota: Quota) -> u32 {
        self.policy().sensor_quota().div_ceil(if quota == Quota::Networks {
            ADDRESSES_PER_NETWORK
        } else {
            1
        })
    }

    fn confinements(&self) -> impl Iterator<Item = &Rollout> {
        self.rollouts.pending.values().filter(|rollout| rollout.is_confinement())
    }

    fn confinement_of(&self, host: &str) -> Option<&Rollout> {
        self.confinements().find(|rollout| rollout.canaries == [host])
    }

    fn can_confine(&self, host: &str) -> bool {
        let has_room = match self.confinement_of(host) {
            Some(open) => open.decisions < MAX_CONFINED,
            // The other half is for the changes of admins.
            None => self.rollouts.pending.size() < MAX_PENDING_ROLLOUTS / 2,
        };
        has_room && self.agent(Role::Responder, host).is_some_and(|responder| responder.revoked.is_none())
    }
}
