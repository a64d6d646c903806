//! Chooses the events that people see while NetGuard runs in the foreground.

use netguard_core::event::{Event, EventRecord, ExpireEvent};

/// Returns the line for an event, or `None` for one that does not matter while it happens.
pub(crate) fn line(record: &EventRecord) -> Option<String> {
    let is_shown = match &record.event {
        Event::Decision(_)
        | Event::Detection(_)
        | Event::Honeytoken(_)
        | Event::DecoyPort(_)
        | Event::HeldBack(_)
        | Event::Unblock(_)
        | Event::Expire(ExpireEvent::Decision(_))
        | Event::NotEffective(_)
        | Event::Probe(_)
        | Event::Drift(_)
        | Event::Loss(_) => true,
        Event::HostSummary(event) => event.alarm,
        Event::Enforced(event) => event.decision.is_some(),
        _ => false,
    };
    is_shown.then(|| record.line())
}

#[cfg(test)]
mod tests {
    use super::line;
    use netguard_core::event::EventRecord;

    #[test]
    fn decisions_are_shown_and_routine_events_are_not() {
        let record = |json| EventRecord::from_json(json).unwrap();
        let lifted = r#"{"timestamp":"2026-01-02T03:04:05.678901+0000","event_type":"unblock","netguard":{"verb":"block","target":"192.0.2.7","lifted_because":"a customer\u001b[2J"}}"#;
        assert_eq!(
            line(&record(lifted)).as_deref(),
            Some("03:04:05.678 unblock       block 192.0.2.7 (a customer\\u{1b}[2J)")
        );
        let policy = r#"{"timestamp":"2026-01-02T03:04:05.678901+0000","event_type":"policy","netguard":{"version":2,"mode":"enforce"}}"#;
        assert_eq!(line(&record(policy)), None);
    }
}
