//! Makes signs of the packets that outgoing blocks stop, which no sensor sees.

use netguard_core::{
    decision::{Ports, Target},
    event::{Event, EventRecord},
    identity::Role,
    sign::{Mark, Sign, SignKind},
};
use netguard_ledger::{Command, Ledger};
use netguard_suspects::Report;

/// A sign that goes on is recorded again after this number of seconds.
const REPEAT_AFTER: u64 = 3_600;
/// For this number of seconds, a UDP service may still send to a client that has just been blocked.
const SESSIONS_END_AFTER: u64 = 300;

pub(super) fn commands(record: &EventRecord, ledger: &Ledger) -> Vec<Command> {
    let Event::Stopped(event) = &record.event else { return Vec::new() };
    let commands = event.entries.iter().filter_map(|entry| {
        let decision = ledger.decision(entry.id)?;
        let Target::SourceAt(Ports::Outgoing, peer) = decision.target else { return None };
        let mut sign = Sign::new(
            SignKind::Intel,
            &peer.to_string(),
            &format!("tried to reach {peer} while it was blocked"),
            record.at,
            record.at,
        );
        sign.set(Mark::Explained, record.at.since(decision.created_at).as_secs() < SESSIONS_END_AFTER);
        let mut known = ledger.suspects().hosts.get(&entry.host).into_iter().flat_map(|it| &it.signs);
        let is_known = known.any(|it| {
            (it.text == sign.text && it.marks == sign.marks
                || it.peer == sign.peer && it.points() > sign.points())
                && record.at.since(it.last_at).as_secs() < REPEAT_AFTER
        });
        let address = ledger.agent(Role::Sensor, &entry.host)?.place.as_ref()?.from;
        let report = Report {
            sensor: entry.host.clone(),
            address,
            signs: vec![sign],
            sensors: ledger.suspects().sensors,
        };
        (!is_known && ledger.collects_signs()).then(|| Command::Signs(Box::new(report)))
    });
    commands.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::{
        decision::DecisionId,
        event::{EventContext, StoppedEntry, StoppedEvent},
        time::Timestamp,
        trace::TraceParent,
    };
    use netguard_ledger::{Actor, NEWEST_VERSION, Outcome, Request, RequestId, TokenId};

    const BLOCK: DecisionId = DecisionId(1);

    fn at(second: u64) -> Timestamp {
        Timestamp::from_secs(1_800_000_000 + second)
    }

    fn apply(ledger: &mut Ledger, at: Timestamp, command: Command) -> Outcome {
        let index = ledger.log_index() + 1;
        let (id, trace) = (RequestId(index.into()), TraceParent::default());
        ledger.apply(index, &Request { id, at, actor: Actor::Leader(1), trace, command }).0.outcome.unwrap()
    }

    fn blocking(ports: Ports) -> Ledger {
        let (mut ledger, token, secret_sha256) = (Ledger::new(), TokenId(1), [0; 32]);
        let (prefix, reason, ttl_seconds) = ("203.0.113.9".parse().unwrap(), "control server".into(), 3_600);
        for command in [
            Command::RaiseVersion { to: NEWEST_VERSION },
            Command::TokenCreate { id: token, secret_sha256, role: Role::Sensor, name: None, ttl_seconds },
            Command::Enrol {
                token,
                secret_sha256,
                agent: "web-1".into(),
                certificate_expires_at: at(86_400),
            },
            Command::SensorNetworks {
                sensor: "web-1".into(),
                from: [10, 0, 0, 3].into(),
                named: Box::default(),
            },
            Command::AdminBlockAt { id: BLOCK, ports, prefix, ttl_seconds, reason, canary: false },
        ] {
            apply(&mut ledger, at(0), command);
        }
        ledger
    }

    /// Returns whether a stopped packet raises the alert, or `None` if it is no new sign.
    fn stop(ledger: &mut Ledger, second: u64) -> Option<bool> {
        let entries =
            vec![StoppedEntry { id: BLOCK, host: "web-1".into(), packets: 1, ..StoppedEntry::default() }];
        let event = Event::Stopped(StoppedEvent { packets: 1, bytes: 60, entries, imported_not_listed: 0 });
        let command =
            commands(&EventRecord::new(at(second), EventContext::default(), event), ledger).pop()?;
        Some(matches!(apply(ledger, at(second), command), Outcome::Detected(_)))
    }

    #[test]
    fn a_host_that_still_calls_after_five_minutes_raises_one_alert() {
        let mut ledger = blocking(Ports::Outgoing);
        let raised = [10, 70, 310, 370].map(|second| stop(&mut ledger, second));
        assert_eq!(raised, [Some(false), None, Some(true), None]);
        assert_eq!(stop(&mut blocking(Ports::Web), 310), None);
    }
}
