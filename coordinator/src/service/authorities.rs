//! Replaces the certificate authorities, and shows how far that is.

use super::{
    Service,
    error::ServiceError,
    to_u32,
    writer::{ChangeContext, Written},
};
use crate::caller::Caller;
use netguard_cluster::{rotation, wall_clock};
use netguard_core::shard::NodeId;
use netguard_ledger::{AuthorityCommand, Command, Outcome, Rotation, RotationStep};
use netguard_proto::v1;
use std::collections::BTreeSet;

/// The most agents and admins that are named in one response. The count includes all of them.
const MAX_NAMED: usize = 20;

#[derive(Debug, Clone, PartialEq, Eq)]
struct RotationStatus {
    rotation: Rotation,
    /// The coordinators that have not finished the step.
    coordinators: BTreeSet<NodeId>,
    /// The agents and admins who have not renewed their certificates, and the first of them as `role/name`.
    unrenewed: usize,
    named: Vec<String>,
    /// The bouncers, whose files an owner has to replace.
    bouncers: Vec<String>,
}

impl Service {
    pub(crate) async fn get_authorities(
        &self,
        _: &Caller,
        _: v1::GetAuthoritiesRequest,
    ) -> Result<v1::Authorities, ServiceError> {
        let rotation = self.rotation_status().map(|status| v1::AuthorityRotation {
            number: status.rotation.number,
            step: status.rotation.step.name().to_owned(),
            begun_by: status.rotation.begun_by,
            begun_at: status.rotation.begun_at.as_micros(),
            waiting_coordinators: status.coordinators.into_iter().collect(),
            renewed: to_u32(status.rotation.renewed.size()),
            unrenewed: to_u32(status.unrenewed),
            named: status.named,
            bouncers: status.bouncers,
        });
        Ok(v1::Authorities { ca: self.shared.ring.set().agents_ca(), rotation })
    }

    pub(crate) async fn rotate_authorities(
        &self,
        by: ChangeContext,
        request: v1::RotateAuthoritiesRequest,
    ) -> Result<Written, ServiceError> {
        match request.finish {
            true => self.withdraw_authorities(by, request.force).await,
            false => self.begin_rotation(by, request.force).await,
        }
    }

    /// Returns how far the replacement is, if one is running.
    fn rotation_status(&self) -> Option<RotationStatus> {
        let ledger = self.ledger();
        ledger.authorities().rotation().map(|rotation| {
            let mut unrenewed: Vec<_> = ledger.unrenewed(wall_clock::now()).collect();
            if unrenewed.len() > MAX_NAMED {
                // Hosts have a list of their own, and an admin's program renews when it finds its name here.
                unrenewed.sort_by_key(|agent| agent.role.is_on_host());
            }
            RotationStatus {
                rotation: rotation.clone(),
                coordinators: rotation::waiting_members(&self.shared.consensus, rotation),
                unrenewed: unrenewed.len(),
                named: unrenewed
                    .iter()
                    .take(MAX_NAMED)
                    .map(|agent| format!("{}/{}", agent.role, agent.id))
                    .collect(),
                bouncers: ledger.bouncers().map(|bouncer| bouncer.name.clone()).collect(),
            }
        })
    }

    /// Begins to replace the authorities. With `restarts`, a rotation that still distributes its keys begins again with new ones.
    async fn begin_rotation(&self, by: ChangeContext, restarts: bool) -> Result<Written, ServiceError> {
        self.shared.consensus.ensure_linearizable().await?;
        let running = self.ledger().authorities().rotation().map(|rotation| rotation.step);
        if running.is_some_and(|step| !restarts || step != RotationStep::Distribute) {
            return Err(ServiceError::precondition(
                "the authorities are being replaced already: `netguard ca status` shows the progress",
            ));
        }
        let shared = &self.shared;
        let created = rotation::create_keys(&shared.ring, &shared.consensus, &shared.node.cluster).await;
        let (_lock, keys) = created.map_err(|error| ServiceError::internal(format!("{error:#}")))?;
        let command = Command::Authority(AuthorityCommand::Begin { keys, replaces: restarts });
        let describe = |_: &Outcome| "all coordinators get new certificate authorities".to_owned();
        self.writer("ca.rotate", by).commit_and_describe(command, describe).await
    }

    /// Withdraws the old authorities now. With `force`, those who have not renewed lose their access.
    async fn withdraw_authorities(&self, by: ChangeContext, force: bool) -> Result<Written, ServiceError> {
        self.shared.consensus.ensure_linearizable().await?;
        let Some(status) = self.rotation_status() else {
            return Err(ServiceError::precondition("no certificate authorities are being replaced"));
        };
        if status.rotation.step != RotationStep::Renew || !status.coordinators.is_empty() {
            return Err(ServiceError::precondition(format!(
                "not all coordinators use the new authorities yet: {:?} are missing. `netguard coordinators remove` removes a dead one",
                status.coordinators
            )));
        }
        if status.unrenewed > 0 && !force {
            return Err(ServiceError::precondition(format!(
                "{} agents and admins would lose their access and have to enrol again under new names, such as {}: use --force if that is meant",
                status.unrenewed,
                status.named.join(", ")
            )));
        }
        let (number, step) = (status.rotation.number, RotationStep::Renew);
        let command = Command::Authority(AuthorityCommand::Advance { number, step });
        let describe =
            |_: &Outcome| "the old certificate authorities are withdrawn within a few seconds".to_owned();
        self.writer("ca.withdraw", by).commit_and_describe(command, describe).await
    }
}
