//! Tests that each event changes alerts once, that people's actions are audited, and that a restore keeps everything.

use super::*;
use netguard_core::{
    alert::{
        AlertChange, AlertId, AlertNews, Basis, Concern, MessageAlert, MessageResult, MessageState, Route,
        Sighting, SilenceId, SilenceMatch, Verdict,
    },
    event::Severity,
};
use proptest::prelude::*;

fn seen(kind: u8) -> AlertChange {
    AlertChange {
        kind: format!("kind-{kind}"),
        concern: Concern::Host("web-1".into()),
        news: AlertNews::Seen(Sighting {
            severity: Severity::Warning,
            summary: "it is blind".into(),
            sources: 1,
            new_sources: 1,
            named_sources: vec!["192.0.2.7".into()],
            first_at: Timestamp::from_secs(1_000_000),
            last_at: Timestamp::from_secs(1_000_000),
            basis: Basis::Decisions,
            ends_at: Some(Timestamp::from_secs(1_000_600)),
            is_silenced: false,
        }),
    }
}

fn record(read_from: &str, read_to: &str, kinds: &[u8]) -> Command {
    let changes = kinds.iter().map(|kind| seen(*kind)).collect();
    Command::Alert(AlertCommand::Record { read_from: read_from.into(), read_to: read_to.into(), changes })
}

fn begin(number: u64, alert: u64) -> AlertCommand {
    AlertCommand::Begin(BegunMessage {
        holder: "0".into(),
        channel: "mail".into(),
        kind: "kind-0".into(),
        number,
        severity: Severity::Warning,
        alerts: vec![MessageAlert { id: AlertId(alert), version: 1, is_over: false }],
        continues: false,
    })
}

/// Records that the relay has one channel, `mail`.
fn routes() -> AlertCommand {
    let route = Route {
        channel: "mail".into(),
        severity: Severity::Warning,
        kinds: vec![],
        hosts: vec![],
        after: Duration::ZERO,
    };
    AlertCommand::Routes { holder: "0".into(), routes: vec![route] }
}

/// Generates commands about few alerts, for the properties of the whole ledger.
pub(super) fn command() -> impl Strategy<Value = AlertCommand> {
    let position =
        || (0..3_u8).prop_map(|position| if position == 0 { String::new() } else { position.to_string() });
    prop_oneof![
        4 => (position(), position(), proptest::collection::vec((0..3_u8).prop_map(seen), 0..3))
            .prop_map(|(read_from, read_to, changes)| AlertCommand::Record { read_from, read_to, changes }),
        1 => (0..4_u64).prop_map(|id| AlertCommand::Acknowledge { id: AlertId(id), for_seconds: Some(60) }),
        1 => (0..4_u64).prop_map(|id| AlertCommand::Resolve { id: AlertId(id), verdict: Verdict::Real }),
        1 => (0..100_u64).prop_map(|for_seconds| AlertCommand::Silence {
            matches: SilenceMatch { kind: Some("kind-1".into()), ..SilenceMatch::default() },
            for_seconds,
            reason: String::new(),
        }),
        1 => (0..4_u64).prop_map(|id| AlertCommand::Unsilence { id: SilenceId(id) }),
        1 => Just(routes()),
        2 => (1..4_u64, 1..4_u64).prop_map(|(number, alert)| begin(number, alert)),
        1 => (1..4_u64).prop_map(|number| AlertCommand::Finish {
            holder: "0".into(),
            channel: "mail".into(),
            kind: "kind-0".into(),
            number,
            result: MessageResult::Delivered,
        }),
    ]
}

#[test]
fn events_count_once_even_if_two_leaders_read_them() {
    let mut test = TestLedger::new();
    assert_eq!(test.accepted(record("", "5.0", &[0, 1])), Outcome::Done);
    assert_eq!(test.accepted(record("", "5.0", &[0, 1])), Outcome::Unchanged);
    assert_eq!(test.accepted(record("5.0", "6.0", &[0])), Outcome::Done);
    let sources: Vec<u64> = test.ledger.alerts().iter().map(|alert| alert.sources).collect();
    assert_eq!((sources, test.ledger.alerts_read_to()), (vec![2, 1], "6.0"));
}

#[test]
fn people_acknowledge_resolve_and_silence_and_the_audit_trail_says_so() {
    let mut test = TestLedger::new();
    test.accepted(record("", "5.0", &[0, 1]));
    let last = test.ledger.audit_last();
    let alert = Command::Alert;
    let acknowledge = |id| alert(AlertCommand::Acknowledge { id: AlertId(id), for_seconds: Some(14_400) });
    let resolve = |id| alert(AlertCommand::Resolve { id: AlertId(id), verdict: Verdict::FalseAlarm });
    test.accepted(acknowledge(1));
    assert_eq!(test.refused(acknowledge(7)), Refusal::NoAlert { id: 7 });
    test.accepted(resolve(1));
    assert_eq!(test.refused(resolve(1)), Refusal::NoAlert { id: 1 });
    let silence =
        |for_seconds, matches| alert(AlertCommand::Silence { matches, for_seconds, reason: "a test".into() });
    let source = SilenceMatch { source: Some("198.51.100.0/24".parse().unwrap()), ..SilenceMatch::default() };
    assert_eq!(test.accepted(silence(7_200, source.clone())), Outcome::Created(1));
    assert!(matches!(test.refused(silence(7_200, SilenceMatch::default())), Refusal::BadValue { .. }));
    assert!(matches!(test.refused(silence(31 * 86_400, source)), Refusal::BadValue { .. }));
    let unsilence = || alert(AlertCommand::Unsilence { id: SilenceId(1) });
    test.accepted(unsilence());
    assert_eq!(test.refused(unsilence()), Refusal::NoSilence { id: 1 });

    let trail: Vec<String> = test
        .ledger
        .audit(last, 100)
        .filter(|entry| !entry.outcome.starts_with("refused"))
        .map(|entry| format!("{} {}", entry.action, entry.subject))
        .collect();
    assert_eq!(
        trail,
        [
            "alerts.acknowledge 1 for 4h",
            "alerts.resolve 1 as false-alarm",
            "alerts.silence source 198.51.100.0/24 for 2h: a test",
            "alerts.unsilence 1"
        ]
    );
}

#[test]
fn only_the_relay_with_the_lease_sends_and_its_record_survives_a_restore() {
    let mut test = TestLedger::new();
    test.accepted(record("", "5.0", &[0]));
    assert_eq!(test.accepted(Command::Alert(begin(1, 1))), Outcome::Unchanged, "there is no lease");
    test.accepted(Command::Relay(RelayCommand::Lease { holder: "0".into() }));
    assert_eq!(test.accepted(Command::Alert(begin(1, 1))), Outcome::Done);
    assert_eq!(
        test.accepted(Command::Alert(begin(2, 1))),
        Outcome::Unchanged,
        "the first one is not finished"
    );
    let finish = Command::Alert(AlertCommand::Finish {
        holder: "0".into(),
        channel: "mail".into(),
        kind: "kind-0".into(),
        number: 1,
        result: MessageResult::Delivered,
    });
    assert_eq!(test.accepted(finish), Outcome::Done);
    let restored = Ledger::from_bytes(&test.ledger.to_bytes().unwrap()).unwrap();
    assert_eq!(restored.alerts(), test.ledger.alerts());
    assert_eq!(restored.sent_messages(), test.ledger.sent_messages());
    let sent = restored.sent_messages().about(AlertId(1), "mail").unwrap();
    assert_eq!(sent.delivered.unwrap().version, 1);
}

#[test]
fn a_message_about_a_new_alert_is_recorded_with_the_alert() {
    let mut test = TestLedger::new();
    let lease = || Command::Relay(RelayCommand::Lease { holder: "0".into() });
    assert_eq!(test.accepted(Command::Alert(routes())), Outcome::Unchanged, "there is no lease");
    test.accepted(lease());
    assert_eq!(test.accepted(Command::Alert(routes())), Outcome::Done);
    test.accepted(record("", "5.0", &[0]));
    let sent = test.ledger.sent_messages();
    let message = sent.message("mail", "kind-0").unwrap();
    assert_eq!((message.number, message.state), (1, MessageState::Begun));
    assert_eq!(sent.about(AlertId(1), "mail").unwrap().pending.unwrap().version, 1);

    // A relay with an older state would send other alerts under the same number.
    assert_eq!(test.accepted(Command::Alert(begin(1, 1))), Outcome::Unchanged);
    let AlertCommand::Begin(message) = begin(1, 1) else { panic!("another command") };
    let again = AlertCommand::Begin(BegunMessage { continues: true, ..message });
    assert_eq!(test.accepted(Command::Alert(again)), Outcome::Done);

    test.accepted(Command::Relay(RelayCommand::EndLease { holder: "0".into() }));
    test.accepted(record("5.0", "6.0", &[1]));
    test.accepted(lease());
    test.accepted(record("6.0", "7.0", &[2]));
    let sent = test.ledger.sent_messages();
    assert!(sent.message("mail", "kind-1").is_none(), "no relay sends");
    assert!(sent.message("mail", "kind-2").is_none(), "the next relay may have other channels");
}

#[test]
fn alerts_and_silences_last_as_long_when_the_clock_is_set() {
    let mut test = TestLedger::new();
    test.accepted(record("", "5.0", &[0]));
    let matches = SilenceMatch { host: Some("web".into()), ..SilenceMatch::default() };
    let (for_seconds, reason) = (600, String::new());
    test.accepted(Command::Alert(AlertCommand::Silence { matches, for_seconds, reason }));
    let to = Timestamp::from_secs(test.now + 86_400);
    test.accepted(Command::SetClock { to });
    test.now += 86_400;
    let later = to.saturating_add(Duration::from_secs(599));
    assert!(test.ledger.alerts().iter().all(|alert| alert.is_open(later)));
    assert_eq!(test.ledger.silences().current(later).count(), 1);
    let end = to.saturating_add(Duration::from_secs(600));
    assert!(test.ledger.alerts().iter().all(|alert| !alert.is_open(end)));
    assert_eq!(test.ledger.silences().current(end).count(), 0);
}
