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
