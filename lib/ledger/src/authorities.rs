//! The replacement of both certificate authorities. Since version 4.
//!
//! Invariants: a rotation has three steps, and each ends only after all coordinators have finished it. In the first,
//! coordinators receive the new keys and trust both authorities. In the second, the new authorities sign, and all
//! certificates are renewed. In the third, coordinators present new certificates to agents. Then the old authorities
//! are withdrawn. So no peer is ever presented a certificate of an authority that it does not trust yet.

use super::{Agent, Ledger, Outcome, RENEWAL_GRACE, Refusal, context::Context};
use netguard_core::{identity::Role, shard::NodeId, time::Timestamp};
use rpds::RedBlackTreeMapSync;
use serde::Serialize;
use std::collections::BTreeSet;

/// The beginning of the name under which root acts on a coordinator, followed by its number.
pub const ROOT_ADMIN_PREFIX: &str = "root.coordinator-";

/// A step of a rotation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub enum RotationStep {
    /// Coordinators receive the new keys, and trust both authorities.
    Distribute,
    /// The new authorities sign, and all agents and admins renew their certificates.
    Renew,
    /// Coordinators present certificates of the new authorities to agents.
    Present,
}

impl RotationStep {
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Distribute => "distribute",
            Self::Renew => "renew",
            Self::Present => "present",
        }
    }
}

/// A running replacement of the authorities.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rotation {
    pub number: u64,
    /// The digest of the new certificates.
    pub keys: [u8; 32],
    pub step: RotationStep,
    pub begun_by: String,
    pub begun_at: Timestamp,
    /// The coordinators that have finished the step.
    pub ready: BTreeSet<NodeId>,
    /// The agents that use a certificate of the new authority, and the admins who were issued one, each with the time
    /// of the renewal.
    pub renewed: RedBlackTreeMapSync<(Role, String), Timestamp>,
}

/// The state of the certificate authorities. Their keys are not in the ledger.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AuthorityState {
    pub(crate) rotation: Option<Rotation>,
    /// The number of rotations so far, including a running one.
    pub(crate) begun: u64,
    /// The digest of the certificates in use, or zeros before the first rotation.
    pub(crate) keys: [u8; 32],
}

/// A command about the authorities.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub enum AuthorityCommand {
    /// Begins a rotation to the certificates with this digest. With `replaces`, it replaces a rotation that still
    /// distributes its keys.
    Begin { keys: [u8; 32], replaces: bool },
    /// Records that a coordinator has finished a step.
    Ready { number: u64, step: RotationStep, node: NodeId },
    /// Ends a step.
    Advance { number: u64, step: RotationStep },
}

impl AuthorityCommand {
    /// Returns whether the audit trail records the command.
    #[must_use]
    pub const fn is_audited(&self) -> bool {
        !matches!(self, Self::Ready { .. })
    }

    /// Returns the name of the action in the audit trail.
    #[must_use]
    pub const fn action(&self) -> &'static str {
        match self {
            Self::Begin { .. } => "ca.rotate",
            Self::Ready { .. } => "ca.ready",
            Self::Advance { step: RotationStep::Distribute, .. } => "ca.renew",
            Self::Advance { step: RotationStep::Renew, .. } => "ca.present",
            Self::Advance { step: RotationStep::Present, .. } => "ca.withdraw",
        }
    }

    /// Describes the command for the audit trail.
    pub(super) fn subject(&self) -> String {
        match self {
            Self::Begin { .. } => String::new(),
            Self::Ready { number, node, .. } => format!("rotation {number} at coordinator {node}"),
            Self::Advance { number, .. } => format!("rotation {number}"),
        }
    }
}

impl AuthorityState {
    /// Returns the running rotation.
    #[must_use]
    pub fn rotation(&self) -> Option<&Rotation> {
        self.rotation.as_ref()
    }

    /// Returns the digest of the certificates in use, or zeros before the first rotation.
    #[must_use]
    pub fn keys(&self) -> &[u8; 32] {
        &self.keys
    }

    /// Returns whether the authorities with this digest sign certificates.
    #[must_use]
    pub fn signs_with(&self, keys: &[u8; 32]) -> bool {
        match &self.rotation {
            Some(rotation) if rotation.step != RotationStep::Distribute => rotation.keys == *keys,
            _ => self.keys == *keys,
        }
    }

    /// Returns whether a rotation waits until this agent uses a certificate of the new authority.
    #[must_use]
    pub fn awaits_use(&self, role: Role, name: &str) -> bool {
        let is_agent = role.is_agent();
        is_agent
            && self.rotation.as_ref().is_some_and(|rotation| {
                rotation.step == RotationStep::Renew
                    && !rotation.renewed.contains_key(&(role, name.to_owned()))
            })
    }

    /// Records that an agent or admin has renewed its certificate, if the new authority signs already.
    pub(super) fn record_renewal(&mut self, role: Role, name: &str, now: Timestamp) {
        if let Some(rotation) = &mut self.rotation
            && rotation.step != RotationStep::Distribute
        {
            rotation.renewed.insert_mut((role, name.to_owned()), now);
        }
    }

    fn change(&mut self, context: &Context<'_>, command: &AuthorityCommand) -> Result<Outcome, Refusal> {
        match command {
            AuthorityCommand::Begin { keys, replaces } => {
                let may_end = |rotation: &Rotation| *replaces && rotation.step == RotationStep::Distribute;
                if self.rotation.as_ref().is_some_and(|rotation| !may_end(rotation)) {
                    return Err(Refusal::BadValue {
                        what: "a rotation of the certificate authorities".to_owned(),
                        takes: "the end of the running one: see `netguard-admin ca status`".to_owned(),
                    });
                }
                self.begun += 1;
                self.rotation = Some(Rotation {
                    number: self.begun,
                    keys: *keys,
                    step: RotationStep::Distribute,
                    begun_by: context.actor.to_string(),
                    begun_at: context.now,
                    ready: BTreeSet::new(),
                    renewed: RedBlackTreeMapSync::new_sync(),
                });
                Ok(Outcome::Created(self.begun))
            }
            AuthorityCommand::Ready { number, step, node } => match self.at(*number, *step) {
                Some(rotation) => {
                    Ok(if rotation.ready.insert(*node) { Outcome::Done } else { Outcome::Unchanged })
                }
                None => Ok(Outcome::Unchanged),
            },
            AuthorityCommand::Advance { number, step } => {
                let Some(rotation) = self.at(*number, *step) else { return Ok(Outcome::Unchanged) };
                match step {
                    RotationStep::Distribute => {
                        rotation.step = RotationStep::Renew;
                        rotation.ready.clear();
                    }
                    RotationStep::Renew => {
                        rotation.step = RotationStep::Present;
                        rotation.ready.clear();
                    }
                    RotationStep::Present => {
                        self.keys = rotation.keys;
                        self.rotation = None;
                    }
                }
                Ok(Outcome::Done)
            }
        }
    }

    /// Returns the running rotation if it has this number and is at this step.
    fn at(&mut self, number: u64, step: RotationStep) -> Option<&mut Rotation> {
        self.rotation.as_mut().filter(|rotation| rotation.number == number && rotation.step == step)
    }
}

impl Ledger {
    /// Returns the state of the certificate authorities.
    #[must_use]
    pub fn authorities(&self) -> &AuthorityState {
        &self.authorities
    }

    pub(super) fn change_authorities(
        &mut self,
        context: &Context<'_>,
        command: &AuthorityCommand,
    ) -> Result<Outcome, Refusal> {
        self.authorities.change(context, command)
    }

    /// Iterates over the agents and admins that would lose access if the old authority was withdrawn now: their
    /// certificates can still be renewed, but have not been since the new authority signs.
    pub fn unrenewed(&self, now: Timestamp) -> impl Iterator<Item = &Agent> {
        let renewed = self.authorities.rotation.as_ref().map(|rotation| &rotation.renewed);
        self.agents().filter(move |agent| {
            let end = match agent.role {
                Role::Sensor | Role::Responder | Role::Relay | Role::Console | Role::Decoy => {
                    agent.certificate_expires_at.saturating_add(RENEWAL_GRACE)
                }
                // Its next command gets a certificate from the coordinator's disk.
                Role::AdminOwner if agent.id.starts_with(ROOT_ADMIN_PREFIX) => return false,
                Role::AdminViewer | Role::AdminOperator | Role::AdminOwner => agent.certificate_expires_at,
                Role::Coordinator | Role::Bouncer => return false,
            };
            let has_renewed = renewed.is_some_and(|all| all.contains_key(&(agent.role, agent.id.clone())));
            agent.revoked.is_none() && end > now && !has_renewed
        })
    }
}
