//! Selects the blocks that others may learn of, and makes their indicators and sightings.

use super::{
    IDENTITY, Tlp, is_shareable, is_technique, object, pattern, phases, reference, stable_id, stix_time,
};
use netguard_core::{
    decision::{Origin, Verb},
    event::{Event, EventTarget},
    net::Prefix,
    time::Timestamp,
};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::time::Duration;
use uuid::Uuid;

/// The precision with which many readers store times.
const TICK: Duration = Duration::from_millis(1);

/// A version of an enforced block of a public address that a detector, a decoy or an admin wants.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedBlock {
    /// The UUIDs of its indicator and its sighting.
    pub(super) ids: [u128; 2],
    pub source: Prefix,
    pub created: Timestamp,
    /// The time of this version.
    pub modified: Timestamp,
    /// When it expires, or when it was lifted. The claims of feeds and imports do not count.
    pub until: Timestamp,
    pub is_revoked: bool,
    /// Ids of MITRE ATT&CK.
    pub techniques: Vec<String>,
}

impl SharedBlock {
    /// The types of the events that can be shared.
    pub const EVENT_TYPES: [&str; 2] = ["decision", "unblock"];

    /// Returns what is shared of an event that happened at this time. For most it is nothing.
    #[must_use]
    pub fn of(event: &Event, at: Timestamp) -> Option<Self> {
        let (decision, is_revoked) = match event {
            Event::Decision(event) => (&event.decision, false),
            Event::Unblock(event) => (&event.decision, true),
            _ => return None,
        };
        let (id, details) = (decision.id?, decision.details.as_ref()?);
        // A network with an allowed address is not malicious as a whole.
        let is_revoked = is_revoked || details.has_holes;
        // A scoped block may rest on an accident.
        let (&EventTarget::Source(source), None) = (&decision.target, &decision.ports) else { return None };
        let own = [Origin::Detector, Origin::Decoy, Origin::Admin].map(Origin::name);
        let is_own = own.contains(&decision.origin.as_deref()?);
        let until = details.own_until.or(decision.expires_at.filter(|_| is_own))?;
        if decision.verb != Verb::Block || details.simulated || until <= at || !is_shareable(&source) {
            return None;
        }
        // Several commands can have the same time, and a revocation has to be the newest version.
        let modified = if is_revoked { at.saturating_add(TICK) } else { at };
        let techniques = details.techniques.iter().map(|technique| technique.id.clone());
        Some(Self {
            ids: ["indicator", "sighting"].map(|kind| stable_id(&format!("{kind} {id}")).as_u128()),
            source,
            created: details.created_at.min(at),
            modified,
            until: if is_revoked { modified } else { until },
            is_revoked,
            techniques: techniques.filter(|id| is_technique(id)).collect(),
        })
    }

    /// Returns whether this replaces what a target has about the source since `stored`. A revocation also replaces a later time,
    /// since the cluster's clock may have been set back.
    #[must_use]
    pub fn replaces(&self, stored: Option<Timestamp>) -> bool {
        stored.is_none_or(|stored| stored < self.modified || (self.is_revoked && stored > self.modified))
    }

    /// Returns a sentence for people.
    #[must_use]
    pub fn description(&self) -> String {
        if self.is_revoked {
            "Revoked: NetGuard's block was removed".to_owned()
        } else {
            format!("Blocked by NetGuard until {}", stix_time(self.until))
        }
    }

    pub(super) fn stix_ids(&self) -> [String; 2] {
        let [indicator, sighting] = self.ids.map(Uuid::from_u128);
        [format!("indicator--{indicator}"), format!("sighting--{sighting}")]
    }

    #[must_use]
    pub fn indicator(&self, tlp: Tlp) -> Value {
        let ([id, _], source) = (self.stix_ids(), self.source);
        let properties = json!({
            "name": source.to_string(),
            "description": self.description(),
            "indicator_types": ["malicious-activity"],
            "pattern": pattern(&source),
            "pattern_type": "stix",
            "valid_from": stix_time(self.created),
            "valid_until": stix_time(self.until),
            "revoked": self.is_revoked.then_some(true),
            "external_references": self.techniques.iter().map(|id| reference(id)).collect::<Vec<_>>(),
            "kill_chain_phases": phases(&self.techniques),
        });
        object(&id, [self.created, self.modified], Some(tlp), properties)
    }

    #[must_use]
    pub fn sighting(&self, tlp: Tlp) -> Value {
        let [indicator, id] = self.stix_ids();
        let properties = json!({
            "sighting_of_ref": indicator,
            "where_sighted_refs": [IDENTITY],
            "first_seen": stix_time(self.created),
            // Nothing was seen at the time of a revocation.
            "last_seen": stix_time(if self.is_revoked { self.created } else { self.modified }),
            "count": 1,
            "revoked": self.is_revoked.then_some(true),
        });
        object(&id, [self.created, self.modified], Some(tlp), properties)
    }
}
