//! Honeytokens, and the ports that admins have requested of decoys. Invariant: no secret is stored, only its digest.

use super::{
    Ledger, Outcome, Refusal,
    context::{Context, check_name},
};
use netguard_core::{
    decoy::PROTOCOLS,
    honeytoken::{HoneytokenKind, MAX_HONEYTOKENS, SecretDigest},
    identity::Role,
    time::Timestamp,
};
use rpds::RedBlackTreeMapSync;
use serde::Serialize;

/// Longest id and place of a honeytoken, in bytes. The summary of an alert has room for both.
const MAX_ID: usize = 32;
const MAX_PLACE: usize = 200;

/// Most requested ports of one decoy: as many as it can have spare ports.
const MAX_REQUESTED_PORTS: usize = 256;

/// A honeytoken that is in force.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Honeytoken {
    pub id: String,
    pub kind: HoneytokenKind,
    /// Where it was put, such as `web-3:/root/.netrc`.
    pub place: String,
    pub credential: Option<SecretDigest>,
    pub link: Option<SecretDigest>,
    pub created_by: String,
    pub created_at: Timestamp,
    /// Accurate to a minute.
    pub last_used: Option<Timestamp>,
}

/// A spare port that a decoy is to keep open or closed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RequestedPort {
    pub protocol: String,
    pub port: u16,
    pub open: bool,
}

#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Decoys {
    pub(crate) honeytokens: RedBlackTreeMapSync<String, Honeytoken>,
    /// By the name of the decoy.
    pub(crate) ports: RedBlackTreeMapSync<String, Vec<RequestedPort>>,
    pub(crate) changes: u64,
}

/// A change of honeytokens or decoys.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub enum DecoyCommand {
    AddHoneytoken {
        id: String,
        kind: HoneytokenKind,
        place: String,
        credential: Option<SecretDigest>,
        link: Option<SecretDigest>,
    },
    RevokeHoneytoken {
        id: String,
    },
    /// Not audited, since attackers cause it.
    HoneytokenUsed {
        id: String,
    },
    /// Replaces an earlier request for the same port.
    RequestPort {
        decoy: String,
        protocol: String,
        port: u16,
        open: bool,
    },
    /// Removes a decoy from the registry, unless it is revoked. It can enrol again at once.
    Remove {
        decoy: String,
    },
}

impl DecoyCommand {
    pub(super) const fn action(&self) -> &'static str {
        match self {
            Self::AddHoneytoken { .. } => "honeytoken.create",
            Self::RevokeHoneytoken { .. } => "honeytoken.revoke",
            Self::HoneytokenUsed { .. } => "honeytoken.use",
            Self::RequestPort { open: true, .. } => "decoy.open",
            Self::RequestPort { open: false, .. } => "decoy.close",
            Self::Remove { .. } => "decoy.remove",
        }
    }

    pub(super) const fn is_audited(&self) -> bool {
        !matches!(self, Self::HoneytokenUsed { .. })
    }

    pub(super) fn subject(&self) -> String {
        match self {
            Self::AddHoneytoken { id, kind, .. } => format!("{} {id}", kind.name()),
            Self::RevokeHoneytoken { id } | Self::HoneytokenUsed { id } => id.clone(),
            Self::Remove { decoy } => decoy.clone(),
            Self::RequestPort { decoy, protocol, port, .. } => {
                format!("{protocol} on port {port} of {decoy}")
            }
        }
    }
}

impl Ledger {
    /// Iterates over the honeytokens in force, by their ids.
    pub fn honeytokens(&self) -> impl Iterator<Item = &Honeytoken> {
        self.decoys.honeytokens.values()
    }

    #[must_use]
    pub fn honeytoken(&self, id: &str) -> Option<&Honeytoken> {
        self.decoys.honeytokens.get(id)
    }

    #[must_use]
    pub fn requested_ports(&self, decoy: &str) -> &[RequestedPort] {
        self.decoys.ports.get(decoy).map_or(&[], Vec::as_slice)
    }

    /// Returns a number that grows whenever a honeytoken is added or revoked, or a port is requested.
    #[must_use]
    pub const fn decoy_changes(&self) -> u64 {
        self.decoys.changes
    }

    pub(super) fn change_decoys(
        &mut self,
        context: &Context<'_>,
        command: &DecoyCommand,
    ) -> Result<Outcome, Refusal> {
        match command.clone() {
            DecoyCommand::AddHoneytoken { id, kind, place, credential, link } => {
                context.check_text("a honeytoken's place", &place)?;
                let (created_by, created_at) = (context.actor.to_string(), context.now);
                self.add_honeytoken(Honeytoken {
                    id,
                    kind,
                    place,
                    credential,
                    link,
                    created_by,
                    created_at,
                    last_used: None,
                })?;
            }
            DecoyCommand::RevokeHoneytoken { id } => {
                if !self.decoys.honeytokens.remove_mut(&id) {
                    return Err(Refusal::NoHoneytoken { id });
                }
            }
            DecoyCommand::HoneytokenUsed { id } => {
                let used = self.decoys.honeytokens.get_mut(&id).ok_or(Refusal::NoHoneytoken { id })?;
                used.last_used = Some(context.now);
                return Ok(Outcome::Done);
            }
            DecoyCommand::RequestPort { decoy, protocol, port, open } => {
                let requested = RequestedPort { protocol, port, open };
                if self.requested_ports(&decoy).contains(&requested) {
                    return Ok(Outcome::Unchanged);
                }
                self.request_port(decoy, requested)?;
            }
            DecoyCommand::Remove { decoy } => {
                self.check_decoy(&decoy)?;
                self.remove_agent(Role::Decoy, &decoy);
            }
        }
        self.decoys.changes += 1;
        Ok(Outcome::Done)
    }

    fn add_honeytoken(&mut self, new: Honeytoken) -> Result<(), Refusal> {
        check_name("a honeytoken's id", &new.id)?;
        if new.id.len() > MAX_ID || self.honeytoken(&new.id).is_some() {
            return bad_value("a honeytoken's id", format!("a new one of at most {MAX_ID} bytes"));
        }
        if new.place.trim().is_empty() || new.place.len() > MAX_PLACE {
            return bad_value("a honeytoken's place", format!("1 to {MAX_PLACE} bytes"));
        }
        check_room("the list of honeytokens", self.decoys.honeytokens.size(), MAX_HONEYTOKENS)?;
        self.decoys.honeytokens.insert_mut(new.id.clone(), new);
        Ok(())
    }

    fn check_decoy(&self, decoy: &str) -> Result<(), Refusal> {
        if self.agent(Role::Decoy, decoy).is_none_or(|agent| agent.revoked.is_some()) {
            return Err(Refusal::NoAgent { role: Role::Decoy, agent: decoy.to_owned() });
        }
        Ok(())
    }

    fn request_port(&mut self, decoy: String, requested: RequestedPort) -> Result<(), Refusal> {
        self.check_decoy(&decoy)?;
        if !PROTOCOLS.contains(&requested.protocol.as_str()) || requested.port == 0 {
            return bad_value("a decoy", format!("a port from 1 to 65535 for {}", PROTOCOLS.join(", ")));
        }
        let mut ports = self.requested_ports(&decoy).to_vec();
        ports.retain(|known| known.port != requested.port);
        check_room("the list of a decoy's requested ports", ports.len(), MAX_REQUESTED_PORTS)?;
        ports.push(requested);
        self.decoys.ports.insert_mut(decoy, ports);
        Ok(())
    }
}

fn bad_value(what: &str, takes: String) -> Result<(), Refusal> {
    Err(Refusal::BadValue { what: what.to_owned(), takes })
}

fn check_room(what: &str, used: usize, limit: usize) -> Result<(), Refusal> {
    if used < limit { Ok(()) } else { Err(Refusal::Full { what: what.to_owned(), limit: limit as u64 }) }
}
