//! The ledger's data as admins get it. There are no conversions in the other direction: admins send text,
//! which is checked where it is used.

use crate::v1;
use netguard_core::{
    audit_chain::AuditEntry,
    decision::Detection,
    event::EventTechnique,
    feed::Listing,
    identity::{Token, TokenState},
};

impl From<&Token> for v1::Token {
    fn from(token: &Token) -> Self {
        Self {
            id: token.id.to_string(),
            role: token.role_name().to_owned(),
            name: token.name.clone().unwrap_or_default(),
            created_at: token.created_at.as_micros(),
            expires_at: token.expires_at.as_micros(),
            state: token.state.name().to_owned(),
            used_by: match &token.state {
                TokenState::Used { by, .. } => by.clone(),
                TokenState::Open | TokenState::Revoked { .. } | TokenState::Expired => String::new(),
            },
            created_by: token.created_by.clone(),
            uses: token.uses.map_or(0, |uses| uses.limit),
            spent: token.uses.map_or(0, |uses| uses.spent),
            ephemeral: token.uses.is_some_and(|uses| uses.ephemeral),
        }
    }
}

impl From<&Detection> for v1::Detection {
    fn from(detection: &Detection) -> Self {
        Self {
            subject: detection.subject.to_string(),
            kinds: detection.kinds.iter().map(|kind| kind.name().to_owned()).collect(),
            score: u32::try_from(detection.score.total_milli / 1000).unwrap_or(u32::MAX),
            reason: detection.reason.clone(),
            sensors: detection.sensors.clone(),
            seen_from: detection.sources.iter().map(ToString::to_string).collect(),
            first_packet_at: detection.first_packet_at.as_micros(),
            detected_at: detection.detected_at.as_micros(),
        }
    }
}

/// Adds the name and the tactic to the id of a technique.
impl From<&str> for v1::Technique {
    fn from(id: &str) -> Self {
        let EventTechnique { id, name, tactic } = id.into();
        Self { id, name, tactic, decisions: 0 }
    }
}

impl From<Listing> for v1::Listing {
    fn from(listing: Listing) -> Self {
        Self {
            feed: listing.feed,
            version: listing.version,
            entry: listing.entry,
            confidence: listing.confidence.into(),
            last_seen: listing.last_seen.map_or(0, |seen| seen.as_micros()),
            is_undated: listing.last_seen.is_none(),
            reference: listing.reference.unwrap_or_default(),
            actor: listing.actor.unwrap_or_default(),
        }
    }
}

impl From<&AuditEntry> for v1::AuditEntry {
    fn from(entry: &AuditEntry) -> Self {
        Self {
            number: entry.number,
            log_index: entry.log_index,
            at: entry.at.as_micros(),
            actor: entry.actor.clone(),
            action: entry.action.clone(),
            subject: entry.subject.clone(),
            outcome: entry.outcome.clone(),
            traceparent: entry.trace.as_str().to_owned(),
        }
    }
}
