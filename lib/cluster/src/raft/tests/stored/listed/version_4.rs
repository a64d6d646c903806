//! Lists what version 4 of the ledger added. Times are compared in microseconds only.

use netguard_core::{decision::Decision, time::Timestamp};
use netguard_ledger::{Ledger, people::People};
use serde_json::{Value, json};

fn micros(at: impl Into<Option<Timestamp>>) -> u64 {
    at.into().map_or(0, Timestamp::as_micros)
}

fn rows<T>(items: impl IntoIterator<Item = T>, row: impl Fn(T) -> Value) -> Value {
    items.into_iter().map(row).collect()
}

pub(super) fn claims(ledger: &Ledger, decision: &Decision) -> Value {
    rows(
        ledger.claims_on(decision),
        |claim| json!({ "origin": claim.origin.name(), "reason": claim.reason, "until_us": micros(claim.until) }),
    )
}

pub(super) fn people(people: &People) -> Value {
    rows(people.iter(), |person| {
        let sessions = rows(people.sessions_of(&person.name), |(secret, session)| {
            json!({
                "id": secret.id(), "address": session.address, "started_at_us": micros(session.started_at),
                "last_used_at_us": micros(session.used_at),
            })
        });
        json!({
            "name": person.name, "role": person.role.name(), "disabled": person.is_disabled,
            "created_by": person.created_by, "created_at_us": micros(person.created_at), "sessions": sessions,
            "link_expires_at_us": micros(person.link.as_ref().map(|link| link.expires_at)),
        })
    })
}

pub(super) fn api_tokens(people: &People) -> Value {
    let mut tokens: Vec<_> = people.api_tokens().collect();
    tokens.sort_by_key(|token| (&token.person, &token.name));
    rows(tokens, |token| {
        json!({
            "name": token.name, "person": token.person, "role": token.role.name(),
            "created_at_us": micros(token.created_at), "expires_at_us": micros(token.expires_at),
            "last_used_at_us": micros(token.used_at),
        })
    })
}

pub(super) fn admins(ledger: &Ledger) -> Value {
    rows(ledger.agents().filter(|agent| agent.role.is_admin()), |admin| {
        let certificates = rows(ledger.admins().certificates(admin.role, &admin.id), |certificate| {
            json!({
                "known": certificate.is_known, "recorded_at_us": micros(certificate.recorded_at),
                "expires_at_us": micros(certificate.expires_at),
            })
        });
        json!({
            "name": admin.id, "role": admin.role.name(), "revoked": admin.revoked.is_some(),
            "certificates": certificates,
        })
    })
}

pub(super) fn contents(ledger: &Ledger) -> Value {
    rows(ledger.contents(), |item| {
        let versions = rows(&item.versions, |version| {
            json!({
                "version": version.number, "sha256": version.digest.to_string(), "size": version.size,
                "added_by": version.added_by, "added_at_us": micros(version.added_at),
                "state": version.state.name(), "why": version.why,
            })
        });
        json!({ "name": item.name, "type": item.content_type, "versions": versions, "canaries": item.canaries })
    })
}

pub(super) fn detections(ledger: &Ledger) -> Value {
    rows(ledger.detections(), |detection| {
        json!({
            "subject": detection.subject.to_string(), "reason": detection.reason, "sensors": detection.sensors,
            "kinds": rows(&detection.kinds, |kind| kind.name().into()),
            "first_packet_at_us": micros(detection.first_packet_at), "detected_at_us": micros(detection.detected_at),
        })
    })
}

pub(super) fn alerts(ledger: &Ledger) -> Value {
    rows(ledger.alerts().iter(), |alert| {
        let resolved = alert.ended.as_ref().and_then(|end| end.resolved.as_ref());
        json!({
            "id": alert.id.0, "kind": alert.kind, "severity": alert.severity.to_string(), "summary": alert.summary,
            "sources": alert.sources, "named_sources": alert.named_sources,
            "first_at_us": micros(alert.first_at), "last_at_us": micros(alert.last_at),
            "ended_at_us": micros(alert.ended.as_ref().map(|end| end.at)),
            "verdict": resolved.map(|resolution| resolution.verdict.name()),
            "acknowledged_by": alert.acknowledged.as_ref().map(|acknowledged| &acknowledged.by),
        })
    })
}

pub(super) fn silences(ledger: &Ledger) -> Value {
    rows(ledger.silences().current(ledger.now()), |silence| {
        json!({
            "id": silence.id.0, "kind": silence.matches.kind, "host": silence.matches.host,
            "source": silence.matches.source.map(|source| source.to_string()), "reason": silence.reason,
            "by": silence.by, "at_us": micros(silence.at), "until_us": micros(silence.until),
        })
    })
}

/// Leaves out what the relay reports all the time, and which may have changed between the listing and the stop.
pub(super) fn outputs(ledger: &Ledger) -> Value {
    rows(ledger.relay().outputs(), |(name, output)| json!({ "name": name, "refused": output.refused.size() }))
}
