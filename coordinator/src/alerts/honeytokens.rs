//! Makes a sign of a honeytoken that has leaked from one of our hosts.

use netguard_core::{
    event::{Event, EventRecord},
    identity::Role,
    sign::{Sign, SignKind},
};
use netguard_ledger::{Command, Ledger};
use netguard_suspects::Report;

/// Returns the sign for the first use of a credential whose place begins with a host, as `web-1:/root/.netrc` does.
pub(super) fn sign(record: &EventRecord, ledger: &Ledger) -> Option<Command> {
    let Event::Honeytoken(event) = &record.event else { return None };
    let host = crate::single_host::resolve(ledger, event.place.split(':').next()?.to_owned());
    let address = ledger.agent(Role::Sensor, &host)?.place.as_ref()?.from;
    // Viewers may not read the place.
    let text = format!("lost the honeytoken {}, which has been used", event.honeytoken);
    let is_known =
        ledger.suspects().hosts.get(&host).is_some_and(|it| it.signs.iter().any(|sign| sign.text == text));
    if is_known || !event.credential || !ledger.collects_signs() {
        return None;
    }
    let signs = vec![Sign::new(SignKind::Honeytoken, "", &text, record.at, record.at)];
    Some(Command::Signs(Box::new(Report {
        sensor: host,
        address,
        signs,
        sensors: ledger.suspects().sensors,
    })))
}
