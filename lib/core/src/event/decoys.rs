//! Events about decoys and honeytokens.

use super::{EventTarget, EventTechnique, as_text};
use crate::time::Timestamp;
use serde::{Deserialize, Serialize};
use std::{
    fmt,
    net::{IpAddr, SocketAddr},
};

/// One connection to a decoy. Its client chose the texts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DecoySessionEvent {
    pub decoy: String,
    /// The id in the decoy's records. A later event with the same id replaces an earlier one.
    pub session: String,
    /// One of [`crate::decoy::PROTOCOLS`].
    pub service: String,
    /// The client's address.
    pub target: EventTarget,
    pub source_port: u16,
    pub destination: IpAddr,
    pub port: u16,
    #[serde(with = "as_text")]
    pub started_at: Timestamp,
    pub duration_ms: u64,
    pub open: bool,
    pub client: String,
    pub fingerprint: String,
    pub logins: Vec<DecoyLogin>,
    /// The first of all `command_count`.
    pub commands: Vec<String>,
    pub command_count: u32,
    pub urls: Vec<String>,
    pub files: Vec<DroppedFile>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub engagement: Option<Engagement>,
    pub techniques: Vec<EventTechnique>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DecoyLogin {
    pub user: String,
    pub password: String,
    pub accepted: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DroppedFile {
    pub path: String,
    pub sha256: String,
    pub bytes: u64,
}

/// What a client did after its login.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Engagement {
    pub duration_ms: u64,
    /// Whether the content followed the commands.
    pub adaptive: bool,
    /// Whether a command tested for a decoy, and whether the client went on after that.
    pub tested: bool,
    pub continued: bool,
}

/// A spare port that a decoy opened or closed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DecoyPortEvent {
    pub decoy: String,
    pub service: String,
    pub port: u16,
    pub open: bool,
    pub reason: String,
}

/// A use of a honeytoken.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HoneytokenEvent {
    /// Its public id.
    pub honeytoken: String,
    pub honeytoken_kind: String,
    pub place: String,
    /// Whether its login or key was used. Otherwise its link was opened.
    pub credential: bool,
    /// The source, if it is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<EventTarget>,
    pub proven: bool,
    /// The sensor or decoy that saw it.
    pub agent: String,
    pub seen_in: String,
    pub techniques: Vec<EventTechnique>,
}

/// Leaves out passwords and commands, since sentences reach logs and chats.
impl fmt::Display for DecoySessionEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { decoy, session, service, target, logins, .. } = self;
        let endpoint = SocketAddr::new(self.destination, self.port);
        write!(f, "{target} at the {service} decoy {endpoint} of {decoy}, session {session}")?;
        if let Some(login) = logins.iter().find(|login| login.accepted).or(logins.first()) {
            write!(f, ", {} as {:?}", if login.accepted { "logged in" } else { "refused" }, login.user)?;
        }
        match self.command_count {
            0 => Ok(()),
            1 => f.write_str(", 1 command"),
            count => write!(f, ", {count} commands"),
        }
    }
}

impl fmt::Display for DecoyPortEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { decoy, service, port, open, reason } = self;
        write!(f, "{decoy}: {service} on port {port} is {} ({reason})", if *open { "open" } else { "closed" })
    }
}

/// Begins with the place, since an alert keeps only the beginning.
impl fmt::Display for HoneytokenEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { honeytoken, place, agent, seen_in, .. } = self;
        if self.credential {
            write!(f, "{place} has leaked: its honeytoken {honeytoken} was used")?;
        } else {
            write!(f, "{place} was read: the link of its honeytoken {honeytoken} was opened")?;
        }
        if let Some(source) = &self.target {
            write!(f, " from {source}{}", if self.proven { "" } else { " (not proven)" })?;
        }
        write!(f, "; {agent} saw it in {seen_in}")
    }
}
