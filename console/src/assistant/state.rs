//! The state of the cluster that goes with each question, so that a model without tools can answer too.
//!
//! A small model on a few processors reads some dozen words a second, so the state is short. It has no times and counters that always
//! differ: model servers remember what they have read up to the first difference.

use super::facts::{FactReader, Facts};
use crate::{problem::Problem, queries::first_hosts, session::Visitor};
use netguard_proto::{
    json::{Alert, Decision, Status, format_iso},
    v1::{Agent, HostQuery, ListAlertsRequest, ListDecisionsRequest},
};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

/// Number of decisions and of alerts in the state.
const MAX_DECISIONS: u32 = 3;
const MAX_ALERTS: u32 = 3;
/// Number of hosts in the state. With the number of the others, they fill a brief list.
const MAX_HOSTS: u32 = 9;
/// Length of a time with its minute, such as `2026-12-24T13:59`.
const MINUTE_LEN: usize = 16;

/// Returns the state, and a reader for the results of tools. `earlier_texts` is the number of texts that were held back before.
pub(super) async fn read_state(
    visitor: &Visitor,
    earlier_texts: usize,
) -> Result<(FactReader, Facts), Problem> {
    let newest =
        ListDecisionsRequest { newest: true, limit: MAX_DECISIONS, ..ListDecisionsRequest::default() };
    let open = ListAlertsRequest { limit: MAX_ALERTS, ..ListAlertsRequest::default() };
    let (status, (newest, _), open, (agents, all)) = tokio::try_join!(
        visitor.status(),
        visitor.decisions(newest),
        visitor.alerts(open),
        visitor.hosts(HostQuery { with_names: true, ..first_hosts(MAX_HOSTS) })
    )?;
    let mut hosts = list_hosts(&agents);
    hosts.extend((all.total > MAX_HOSTS).then(|| json!({ "more": all.total - MAX_HOSTS })));
    let mut reader = FactReader::new(all.names, earlier_texts).brief();
    let alerts: Vec<Value> = open.alerts.iter().map(summarise_alert).collect();
    let decisions: Vec<Value> = newest.decisions.iter().map(summarise_decision).collect();
    let state = reader.read(&json!({
        "now": to_minute(visitor.now.0),
        "status": summarise_status(&status),
        "hosts": hosts,
        "alerts": { "count": open.count, "alerts": alerts },
        "newest_decisions": decisions,
    }));
    Ok((reader, state))
}

fn summarise_status(status: &Status) -> Value {
    json!({
        "mode": status.mode,
        "leader": status.leader.is_some(),
        "coordinators": status.coordinators.len(),
        "sensors": status.sensors,
        "sensors_connected": status.sensors_connected,
        "responders": status.responders,
        "responders_connected": status.responders_connected,
        "responders_effective": status.responders_effective,
        "decisions": status.decisions,
        "simulated": status.simulated,
        "attention": status.attention,
    })
}

/// Returns for each host whether its sensor and its responder are connected. Hosts where one is not come first.
fn list_hosts(agents: &[Agent]) -> Vec<Value> {
    let mut hosts: BTreeMap<&str, Map<String, Value>> = BTreeMap::new();
    for agent in agents.iter().filter(|agent| !agent.revoked) {
        let state = if agent.connected { "connected" } else { "disconnected" };
        hosts.entry(&agent.id).or_default().insert(agent.role.clone(), state.into());
    }
    let mut hosts: Vec<_> = hosts.into_iter().collect();
    hosts.sort_by_key(|(_, agents)| agents.values().all(|state| state == "connected"));
    let with_name = |(name, mut host): (&str, Map<String, Value>)| {
        host.insert("name".to_owned(), name.into());
        Value::Object(host)
    };
    hosts.into_iter().map(with_name).collect()
}

fn summarise_alert(alert: &Alert) -> Value {
    json!({
        "id": alert.id,
        "state": alert.state,
        "severity": alert.severity,
        "kind": alert.kind,
        "host": alert.host,
        "summary": alert.summary,
        "last_at": to_minute(alert.last_at_us),
    })
}

fn summarise_decision(decision: &Decision) -> Value {
    json!({
        "verb": decision.verb,
        "target": decision.target,
        "simulated": decision.simulated,
        "kinds": decision.kinds,
        "reason": decision.reason,
        "sensors": decision.sensors,
        "created_at": to_minute(decision.created_at_us),
    })
}

/// Returns a time without its seconds, or `None` if it is not known.
fn to_minute(at_us: u64) -> Option<String> {
    Some(format!("{}Z", format_iso(at_us)?.get(..MINUTE_LEN)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_without_a_connected_agent_come_first() {
        let agent = |id: &str, role: &str, connected, revoked| Agent {
            id: id.into(),
            role: role.into(),
            connected,
            revoked,
            ..Agent::default()
        };
        let agents = [
            agent("a", "sensor", true, false),
            agent("a", "responder", true, false),
            agent("b", "sensor", false, false),
            agent("c", "sensor", false, true),
        ];
        let expected = [
            json!({ "name": "b", "sensor": "disconnected" }),
            json!({ "name": "a", "sensor": "connected", "responder": "connected" }),
        ];
        assert_eq!(list_hosts(&agents), expected);
    }

    #[test]
    fn times_have_no_seconds() {
        assert_eq!(to_minute(1_700_000_000_000_000).as_deref(), Some("2023-11-14T22:13Z"));
        assert_eq!(to_minute(0), None);
    }
}
