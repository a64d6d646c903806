//! Lists the stored content of a ledger as `netguard-admin -o json` does.

mod version_4;

use netguard_core::{
    decision::{Decision, Target},
    identity::Role,
    net::{NeverBlockEntry, builtin_never_block},
    time::Timestamp,
};
use netguard_ledger::{Agent, Ledger};
use serde_json::{Map, Value, json};
use time::{OffsetDateTime, macros::format_description};

/// Returns everything that is listed, by the name of its list.
pub(super) fn all_of(ledger: &Ledger) -> Value {
    let agents =
        |role: Role| -> Vec<_> { ledger.agents().filter(|agent| agent.role == role).map(agent).collect() };
    let revision = ledger.revision();
    let (people, admins) = (ledger.people(), ledger.admins());
    json!({
        "blocklist": {
            "decisions": ledger.decisions().map(|one| decision(ledger, one)).collect::<Vec<_>>(),
            "revision": revision,
        },
        "allowlist": { "entries": allowlist(ledger), "revision": revision },
        "tokens": { "tokens": tokens(ledger) },
        "sensors": { "sensors": agents(Role::Sensor), "revision": revision },
        "responders": { "responders": agents(Role::Responder), "revision": revision },
        "bouncers": { "bouncers": bouncers(ledger) },
        "rollouts": { "rollouts": rollouts(ledger), "revision": revision },
        "policies": { "versions": policies(ledger) },
        "audit": { "entries": audit(ledger) },
        "people": { "people": version_4::people(people), "console_url": people.console_url() },
        "api_tokens": { "tokens": version_4::api_tokens(people) },
        "admins": { "admins": version_4::admins(ledger), "refuses_unknown": admins.refuses_unknown() },
        "content": { "contents": version_4::contents(ledger) },
        "detections": { "detections": version_4::detections(ledger) },
        "alerts": { "alerts": version_4::alerts(ledger) },
        "silences": { "silences": version_4::silences(ledger) },
        "outputs": { "outputs": version_4::outputs(ledger) },
        "feeds": { "feeds": feeds(ledger) },
        "honeytokens": { "honeytokens": honeytokens(ledger) },
        "channels": { "added": channels(ledger) },
        "suspects": { "signs": signs(ledger) },
    })
}

/// Checks that everything that the old program listed is still there and unchanged.
pub(super) fn compare(archive: &str, expected: &Value, listed: &Value) {
    for (list, content) in expected.as_object().unwrap() {
        for (name, rows) in content.as_object().unwrap() {
            let now = &listed[list][name];
            match rows.as_array() {
                // Since 0.3.0, the newest are listed first.
                Some(rows) if list == "blocklist" && name == "decisions" => {
                    let mut rows = rows.clone();
                    rows.sort_by_key(|row| row["id"].to_string());
                    compare_rows(&format!("{archive}: {list}"), &rows, now);
                }
                Some(rows) => compare_rows(&format!("{archive}: {list}"), rows, now),
                // These fields are for paging, or are computed, and are not content.
                None if ["more", "next", "total", "count", "bytes", "max_bytes", "relay"]
                    .contains(&name.as_str()) => {}
                None => assert_eq!(now, rows, "{archive}: {list} {name}"),
            }
        }
    }
}

fn compare_rows(place: &str, expected: &[Value], now: &Value) {
    let now = now.as_array().unwrap_or_else(|| panic!("{place} is not listed"));
    assert_eq!(now.len(), expected.len(), "{place}");
    for (row, now) in expected.iter().zip(now) {
        compare_row(place, row, now);
    }
}

/// Compares one row. `now` contains only its stored fields: the old program also listed what it knew from connected
/// agents. A policy may have new settings.
fn compare_row(place: &str, expected: &Value, now: &Value) {
    for (name, value) in now.as_object().unwrap() {
        if name == "policy" {
            // This one is still stored, but no longer shown.
            let is_shown = |(setting, _): &(&String, &Value)| *setting != "breaker_responders";
            for (setting, then) in expected[name].as_object().unwrap().iter().filter(is_shown) {
                assert_eq!(&value[setting], then, "{place}: {setting} of policy {}", expected["version"]);
            }
        } else if let Some(rows) = expected[name].as_array().filter(|_| value[0].is_object()) {
            compare_rows(&format!("{place}: {name}"), rows, value);
        } else {
            assert_eq!(value, &expected[name], "{place}: {name} of {expected}");
        }
    }
}

/// Adds a time to a row: `name` as text and `name_us` in microseconds. Without a time they are null and 0.
fn time(row: &mut Value, name: &str, at: Option<Timestamp>) {
    let micros = at.map_or(0, Timestamp::as_micros);
    let format = format_description!("[year]-[month]-[day]T[hour]:[minute]:[second].[subsecond digits:6]Z");
    let text = OffsetDateTime::from_unix_timestamp_nanos(i128::from(micros) * 1_000).unwrap();
    let text = (micros > 0).then(|| text.format(format).unwrap());
    let row: &mut Map<_, _> = row.as_object_mut().unwrap();
    row.insert(name.to_owned(), text.into());
    row.insert(format!("{name}_us"), micros.into());
}

fn points(milli: u64) -> Value {
    let whole = milli / 1_000;
    // Whole numbers are listed without a fraction.
    if milli.is_multiple_of(1_000) {
        whole.into()
    } else {
        (f64::from(u32::try_from(milli).unwrap()) / 1_000.0).into()
    }
}

fn decision(ledger: &Ledger, decision: &Decision) -> Value {
    let parts = decision.score.parts.iter().map(|part| {
        json!({
            "kind": part.kind.name(), "measured": part.measured, "threshold": part.threshold,
            "weight": part.weight, "sensors": part.sensors, "points": points(part.points_milli),
        })
    });
    let held =
        ledger.holds().find(|hold| ledger.rollout_of(decision.id).is_some_and(|of| of.id == hold.rollout));
    let mut row = json!({
        "id": decision.id.to_string(),
        "verb": decision.verb.name(),
        "target": decision.target.without_ports().to_string(),
        "simulated": decision.is_simulated(),
        "held_by_rollout": held.map_or(0, |hold| hold.rollout.0),
        "origin": decision.origin.name(),
        "kinds": decision.kinds.iter().map(|kind| kind.name()).collect::<Vec<_>>(),
        "reason": decision.reason_text(),
        "proof": decision.proof.name(),
        "score": points(decision.score.total_milli),
        "score_parts": parts.collect::<Vec<_>>(),
        "sensors": decision.sensors,
        "sample_flows": decision.sample_flows,
        "revision": decision.revision,
        "traceparent": decision.trace.as_str(),
    });
    if let Target::SourceAt(ports, _) = decision.target {
        row["ports"] = ports.to_string().into();
    }
    if ledger.claim_reasons(decision.id).count() > 1 {
        row["claims"] = version_4::claims(ledger, decision);
    }
    time(&mut row, "created_at", Some(decision.created_at));
    time(&mut row, "expires_at", Some(decision.expires_at));
    time(&mut row, "first_packet_at", decision.first_packet_at);
    time(&mut row, "threshold_at", decision.threshold_at);
    row
}

/// Returns the entries of operators, then those that coordinators computed, then the built-in ones.
fn allowlist(ledger: &Ledger) -> Vec<Value> {
    let mut rows = Vec::new();
    for entry in ledger.allowlist() {
        let mut row = json!({
            "prefix": entry.prefix.to_string(), "reason": entry.reason, "never_block": false,
            "added_by": entry.added_by,
        });
        time(&mut row, "added_at", Some(entry.added_at));
        time(&mut row, "expires_at", entry.expires_at);
        rows.push(row);
    }
    let mut never = |entries: &[NeverBlockEntry], by: &str| {
        rows.extend(entries.iter().map(|entry| {
            json!({
                "prefix": entry.prefix.to_string(), "reason": entry.why, "never_block": true, "added_by": by,
            })
        }));
    };
    for (owner, entries) in ledger.computed_never_block() {
        never(entries, owner);
    }
    never(&builtin_never_block(), "built in");
    rows
}

fn tokens(ledger: &Ledger) -> Vec<Value> {
    let rows = ledger.tokens().map(|token| {
        let mut row = json!({
            "id": token.id.to_string(), "role": token.role_name(), "name": token.name.clone().unwrap_or_default(),
            "state": token.state.name(), "created_by": token.created_by,
        });
        time(&mut row, "created_at", Some(token.created_at));
        time(&mut row, "expires_at", Some(token.expires_at));
        row
    });
    rows.collect()
}

fn agent(agent: &Agent) -> Value {
    let mut row = json!({ "id": agent.id, "revoked": agent.revoked.is_some() });
    time(&mut row, "enrolled_at", Some(agent.enrolled_at));
    time(&mut row, "certificate_expires_at", Some(agent.certificate_expires_at));
    row
}

fn feeds(ledger: &Ledger) -> Vec<Value> {
    let rows = ledger.feeds().map(|feed| {
        json!({
            "name": feed.name, "version": feed.version, "sources": feed.settings.urls, "action": feed.settings.action.to_string(),
            "entries": feed.set.as_ref().map_or(0, |set| set.summary.entries()),
        })
    });
    rows.collect()
}

fn honeytokens(ledger: &Ledger) -> Vec<Value> {
    let rows = ledger.honeytokens().map(|token| {
        let mut row = json!({ "id": token.id, "kind": token.kind.name(), "place": token.place });
        time(&mut row, "created_at", Some(token.created_at));
        row
    });
    rows.collect()
}

fn channels(ledger: &Ledger) -> Vec<Value> {
    let rows = ledger
        .added_channels()
        .map(|channel| json!({ "name": channel.settings.name, "added_by": channel.added_by }));
    rows.collect()
}

fn signs(ledger: &Ledger) -> Vec<Value> {
    let mut signs: Vec<_> = ledger.suspects().hosts.values().flat_map(|suspect| &suspect.signs).collect();
    signs.sort_by_key(|sign| (sign.first_at, sign.kind.name()));
    let rows = signs.into_iter().map(|sign| {
        json!({
            "kind": sign.kind.name(), "text": sign.text, "first_at_us": sign.first_at.as_micros(),
            "last_at_us": sign.last_at.as_micros(),
        })
    });
    rows.collect()
}

fn bouncers(ledger: &Ledger) -> Vec<Value> {
    let rows = ledger.bouncers().map(|bouncer| {
        let mut row = json!({ "name": bouncer.name, "created_by": bouncer.created_by });
        time(&mut row, "created_at", Some(bouncer.created_at));
        row
    });
    rows.collect()
}

fn rollouts(ledger: &Ledger) -> Vec<Value> {
    let rows = ledger.rollouts().map(|rollout| {
        let mut row = json!({
            "id": rollout.id.0, "state": rollout.state.name(), "what": rollout.what, "decisions": rollout.decisions,
            "opened_by": rollout.opened_by, "canaries": rollout.canaries, "why": rollout.why,
        });
        time(&mut row, "opened_at", Some(rollout.opened_at));
        time(&mut row, "ended_at", rollout.ended_at);
        row.as_object_mut().unwrap().remove("ended_at_us");
        row
    });
    rows.collect()
}

/// Returns the versions with the newest first, as `netguard-admin` lists them.
fn policies(ledger: &Ledger) -> Vec<Value> {
    let rows = ledger.policy_versions().map(|version| {
        let mut row = json!({
            "version": version.version, "applied_by": version.applied_by, "policy": version.policy,
        });
        time(&mut row, "applied_at", Some(version.applied_at));
        row
    });
    let mut rows: Vec<_> = rows.collect();
    rows.reverse();
    rows
}

fn audit(ledger: &Ledger) -> Vec<Value> {
    let rows = ledger.audit(0, usize::MAX).map(|entry| {
        let mut row = json!({
            "number": entry.number, "log_index": entry.log_index, "actor": entry.actor, "action": entry.action,
            "subject": entry.subject, "outcome": entry.outcome, "traceparent": entry.trace.as_str(),
        });
        time(&mut row, "at", Some(entry.at));
        row
    });
    rows.collect()
}
