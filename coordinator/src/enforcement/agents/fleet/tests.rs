//! Tests what a coordinator learns about the agents of others, and how much travels for it.

use super::*;
use crate::enforcement::agents::{ConnectingAgent, Connection, Report};
use netguard_proto::hosts::{Row, select};
use prost::Message as _;

fn coordinators() -> [Agents; 3] {
    [1, 2, 3].map(|node| Agents::new(node, Default::default()))
}

fn connect(to: &Agents, role: Role, id: &str) -> Connection {
    to.connect(role, ConnectingAgent { id: id.to_owned(), ..ConnectingAgent::default() })
}

/// Returns the fleet as the first coordinator sees it, and the bytes of all responses.
fn look(all: &[Agents]) -> (Fleet, usize) {
    let request = all[0].request_for_changes();
    let states: Vec<_> = all.iter().map(|one| (one.node, Some(one.answer(&request)))).collect();
    let bytes = states.iter().flat_map(|(_, state)| state).map(|state| state.encoded_len()).sum();
    (all[0].merge(states), bytes)
}

#[test]
fn only_the_changes_of_ten_thousand_agents_travel() {
    let (all, name) = (coordinators(), |number| format!("web-{number}"));
    let of_role = |role| (0..5_000).map(|n| connect(&all[n % 3], role, &name(n))).collect::<Vec<_>>();
    let (sensors, mut responders) = (of_role(Role::Sensor), of_role(Role::Responder));
    assert_eq!(look(&all).0.connected().count(), 10_000);

    sensors.iter().for_each(|sensor| sensor.record_batch(&[("capture.kernel".to_owned(), 1)].into()));
    sensors[7].record_clock(Some("15m ahead".to_owned()));
    responders.pop();
    let (fleet, bytes) = look(&all);
    assert!(bytes < 1_000, "{bytes}");
    let rows = fleet.members.iter().map(|member| Row::of(&member.agent, 0)).collect();
    let (rows, page) = select(rows, &v1::HostQuery { limit: Some(3), ..Default::default() }).unwrap();
    assert_eq!(rows.iter().step_by(2).map(|row| row.id).collect::<Vec<_>>(), ["web-4999", "web-7", "web-0"]);
    assert_eq!(
        (page.total, Vec::from_iter(page.exceptions())),
        (5_000, vec![("silent", 1), ("impaired", 1)])
    );

    for number in 0..4_998 {
        let _ = all[number % 3].report(&name(number), Report { effective_revision: 9, ..Report::default() });
    }
    let (fleet, bytes) = look(&all);
    assert_eq!(fleet.members.iter().filter(|member| member.revision == 9).count(), 4_998);
    assert!(bytes < 4 * 5_000, "{bytes}");
}

#[test]
fn an_agent_that_moves_counts_once_with_its_evidence() {
    let mut all = coordinators();
    let seen = |all: &[Agents]| {
        let fleet = look(all).0;
        let sent: u64 = all.iter().map(|one| one.evidence(&fleet.moved).sent).sum();
        (fleet.connected().map(|agent| agent.coordinator).collect::<Vec<_>>(), sent)
    };
    let arrive = |at: &Agents, sent| {
        let stream = connect(at, Role::Sensor, "web-1");
        stream.record_totals(v1::EvidenceTotals { sent, ..Default::default() });
        // The order of the arrivals must not depend on the clock.
        at.table()
            .agents
            .values_mut()
            .for_each(|it| it.last_seen = netguard_core::time::Timestamp::from_secs(sent));
        stream
    };
    let first = arrive(&all[1], 5);
    assert_eq!(seen(&all), (vec![2], 5));
    let second = arrive(&all[2], 7);
    assert_eq!(seen(&all), (vec![3], 7), "both coordinators have a stream");
    drop(first);
    assert_eq!(seen(&all), (vec![3], 7));
    drop(second);
    let _back = arrive(&all[1], 9);
    assert_eq!(seen(&all), (vec![2], 9));
    all[1] = Agents::new(2, Default::default());
    assert_eq!(seen(&all), (vec![], 0), "its coordinator has started again");
}

#[test]
fn late_responses_and_coordinators_that_send_everything_give_the_same_fleet() {
    let [here, other, old] = coordinators();
    let (leaving, _staying) = (connect(&other, Role::Sensor, "a"), connect(&old, Role::Sensor, "b"));
    let late = other.answer(&here.request_for_changes());
    drop(leaving);
    for state in [other.answer(&here.request_for_changes()), late] {
        let fleet = here.merge(vec![(2, Some(state)), (3, Some(old.local_state(false))), (4, None)]);
        assert_eq!(fleet.connected().map(|agent| &agent.id).collect::<Vec<_>>(), ["b"]);
        assert_eq!(fleet.silent, [4]);
    }
}
