//! What a record says about its entry: whether it counts, how much, and for how long.

use super::Record;
use crate::{
    formats::fields::{Mark, Role, simple},
    lists::{
        cells::without_formula_quote,
        durations::{parse_duration, parse_end},
    },
    reader::{Details, Omission, Purpose, Reader},
    value,
};
use netguard_core::{decision::Origin, time::Timestamp};

/// Returns whether CrowdSec's decisions with this scope are about something other than addresses.
pub(super) fn is_other_scope(scope: &str) -> bool {
    matches!(&*simple(scope), "as" | "country" | "username" | "session")
}

fn is_outbound((name, text): &(&str, &str)) -> bool {
    let is_one_of =
        |text: &str, words: &[&str]| words.iter().any(|word| text.trim().eq_ignore_ascii_case(word));
    is_one_of(name, &["direction", "dir"]) && is_one_of(text, &["out", "outbound", "outgoing", "egress"])
}

impl Record<'_> {
    pub(super) fn details(&self, reader: &Reader, outer: &Details) -> Details {
        let time = |role| self.all(role).filter_map(value::time).max();
        let ttl = if reader.is_strict() { self.ttl(reader.context.now) } else { Ok(None) };
        let reason = self.all(Role::Reason).chain(self.all(Role::Comment)).next();
        let omission = self.omission(reader.context.purpose).or_else(|| outer.omission.clone());

        Details {
            confidence: self.confidence().or(outer.confidence),
            last_seen: time(Role::LastSeen).or(outer.last_seen),
            // If the day of the last sighting is ambiguous, that of the first is no substitute.
            modified: time(Role::Modified)
                .or(outer.modified)
                .filter(|_| self.all(Role::LastSeen).all(|text| value::time(text).is_some())),
            valid_until: self.all(Role::ValidUntil).filter_map(value::latest_time).max(),
            ttl_seconds: ttl.clone().unwrap_or_default(),
            reason: reason.map(|text| without_formula_quote(text).to_owned()),
            actor: self
                .all(Role::Actor)
                .find_map(|name| reader.context.shown(name))
                .or_else(|| outer.actor.clone()),
            reference: outer.reference.clone(),
            version: outer.version,
            omission: omission.or(ttl.err().map(Omission::Because)),
        }
    }

    /// Whether the record is about a connection of an own host: it says so, or it leads from a private to a public address.
    fn is_outgoing(&self) -> bool {
        let is_public = |text: &str| text.parse().ok().map(netguard_core::net::is_public);
        let leaves = |(name, text): &(&str, &str)| {
            is_public(text) == Some(true) && Role::of(name) == Some(Role::Target)
        };
        self.subject() == Some(Role::Attacker)
            && (self.others.iter().any(is_outbound)
                || self.all(Role::Attacker).all(|it| is_public(it) == Some(false))
                    && self.others.iter().any(leaves))
    }

    fn confidence(&self) -> Option<u8> {
        self.all(Role::Confidence).chain(self.all(Role::Reputation)).find_map(value::confidence)
    }

    /// Errors: why the record has no time left.
    fn ttl(&self, now: Timestamp) -> Result<Option<u64>, String> {
        for field in &self.fields {
            if let (Role::Duration(unit), text) = (field.role, field.text) {
                return parse_duration(text, unit).map(Some).ok_or_else(|| {
                    format!("`{text}` is not a duration of at least one second: write it like 90s, 4h or 30d, or `forever`")
                });
            }
        }
        // NetGuard itself writes 0 for an unknown time.
        let Some(text) = self.all(Role::ValidUntil).find(|text| *text != "0") else { return Ok(None) };
        match parse_end(text, now.as_micros()) {
            Some(0) => Err(format!("it has expired: `{text}`")),
            None => Err(format!("`{text}` is not an unambiguous date: write it like 2026-12-31")),
            seconds => Ok(seconds),
        }
    }

    pub(in crate::formats) fn omission(&self, purpose: Purpose) -> Option<Omission> {
        let because = |why: &str| Some(Omission::Because(why.to_owned()));
        let allows = purpose == Purpose::Allow;
        if self.says(Role::Harmless, !allows) {
            return Some(Omission::Exception);
        }
        let cells = [Role::Action, Role::Type, Role::List].into_iter().flat_map(|role| self.all(role));
        let notes = self.all(Role::Comment).filter(|text| Mark::of(text) == Some(Mark::Harmless));
        let mut words = cells.flat_map(|cell| cell.split([',', ';', '|'])).chain(notes);
        if let Some(omission) = words.find_map(|word| Mark::omission(word, purpose)) {
            // A firewall may have let one connection of an attacker pass.
            return if self.has_victim && omission == Omission::Exception {
                because("marked as allowed or harmless")
            } else {
                Some(omission)
            };
        }
        if self.says(Role::Active, false)
            || self.says(Role::Detectable, false)
            || self.says(Role::Revoked, true)
        {
            because("marked as inactive, revoked or simulated")
        } else if purpose == Purpose::Block && self.confidence() == Some(0) {
            because("its confidence is 0")
        } else if !allows && self.is_outgoing() {
            because("an outgoing connection, whose source is an own host")
        } else if self.is_accused == Some(allows) {
            because(if allows { "marked as bad" } else { "marked as not bad" })
        } else if self
            .all(Role::Duration(1))
            .any(|text| text.starts_with('-') && parse_duration(text, 1).is_none())
        {
            because("expired, by its negative duration")
        } else if self.all(Role::Scope).any(is_other_scope) {
            because("about something other than an address or a range")
        } else if allows
            && self.all(Role::Origin).any(|text| Origin::ALL.iter().any(|it| it.name() == simple(text)))
        {
            because("a decision of NetGuard, not an address to allow")
        } else {
            None
        }
    }
}
