//! Previews a change: carries the operation out on a copy of the ledger, and compares the copy with the ledger.

mod comparison;
mod peers;
mod undo;

pub(crate) use comparison::DecisionList;
pub(crate) use peers::AffectedPeers;
pub(crate) use undo::Undo;

use super::{Service, error::ServiceError, ledger_copy::LedgerCopy};
use crate::enforcement::rollouts::first_canaries;
use comparison::Comparison;
use netguard_core::{decision::DecisionId, identity::Role, time::Timestamp};
use netguard_proto::convert::Stopped;
use sha2::{Digest as _, Sha256};
use std::{collections::HashSet, sync::Arc};

/// The effect that a change would have.
#[derive(Debug, Default)]
pub(crate) struct Preview {
    /// Whether the cluster has carried out the same request before, so that it has no further effect.
    pub(crate) is_repeated: bool,
    /// Whether the change would have no effect, because its result is already in place.
    pub(crate) is_unchanged: bool,
    /// The decisions that would be made, or would last longer.
    pub(crate) made: DecisionList,
    pub(crate) ended: DecisionList,
    /// Other decisions in force about the same addresses.
    pub(crate) staying: DecisionList,
    /// The traffic that the decisions in `ended` and `staying` have stopped.
    pub(crate) stopped: Vec<Stopped>,
    /// When the last of `made` would end.
    pub(crate) ends_at: Option<Timestamp>,
    /// Number of connected responders.
    pub(crate) hosts: usize,
    /// The responders that would enforce `made` before the others. Empty: all do so at once.
    pub(crate) canaries: Vec<String>,
    /// The peers that the change would cut off. `None` if it blocks or throttles no further source.
    pub(crate) affected: Option<AffectedPeers>,
    /// A digest of the outcome without absolute times: it is equal for two previews with the same outcome.
    pub(crate) fingerprint: [u8; 32],
    pub(crate) undo: Option<Undo>,
}

impl Service {
    /// Returns a service whose operations change a copy of the ledger instead of the cluster.
    pub(crate) fn on_copy(&self) -> Self {
        let copy = LedgerCopy::of(self.ledger(), Arc::clone(&self.shared.searches));
        Self { shared: Arc::clone(&self.shared), copy: Some(copy) }
    }

    /// Returns the effect of the operations on the copy that [`Self::on_copy`] made.
    ///
    /// Errors: this service changes the cluster itself, or the coordinator is stopping.
    pub(crate) async fn into_preview(self) -> Result<Preview, ServiceError> {
        let Self { shared, copy } = self;
        let trial = copy.map(|copy| copy.trial());
        let trial = trial.ok_or_else(|| ServiceError::internal("nothing was tried on a copy"))?;
        let cluster = Self { shared, copy: None };
        // The closure also drops the copy, which can take long, outside of the async runtime.
        let compared = cluster.search(move |_| Comparison::of(&trial)).await?;
        let affected = async {
            match compared.stopped {
                Some(source) => Some(cluster.peers_within(source).await),
                None => None,
            }
        };
        let shared = &cluster.shared;
        let agents = shared.pipeline.agents();
        let listed = compared.ended.first.iter().chain(&compared.staying.first);
        let listed: HashSet<DecisionId> = listed.map(|listed| listed.decision.id).collect();
        let (fleet, stopped, affected) = tokio::join!(
            agents.fleet(&shared.consensus),
            agents.query_stopped(&shared.consensus, &listed),
            affected
        );
        let hosts = fleet.connected_as(Role::Responder).count();
        let canaries = compared.rollout.as_ref().map(|rollout| {
            first_canaries(rollout, fleet.connected_as(Role::Responder).cloned(), &cluster.ledger())
        });
        let canaries = canaries.unwrap_or_default();
        let fingerprint =
            Sha256::new().chain_update(&compared.outcome).chain_update(canaries.join(" ")).finalize();
        Ok(Preview {
            is_repeated: compared.is_repeated,
            is_unchanged: compared.is_unchanged,
            made: compared.made,
            ended: compared.ended,
            staying: compared.staying,
            stopped,
            ends_at: compared.ends_at,
            hosts,
            canaries,
            affected,
            fingerprint: fingerprint.into(),
            undo: compared.undo,
        })
    }
}
