//! The relay: its lease, the state of its outputs, and requests to it.

use super::*;

fn relay(command: RelayCommand) -> Command {
    Command::Relay(command)
}

fn lease(holder: &str) -> Command {
    relay(RelayCommand::Lease { holder: holder.into() })
}

fn progress(holder: Option<&str>, name: &str, position: &str) -> Command {
    let (name, position) = (name.into(), Some(position.into()));
    let outputs = vec![OutputProgress { name, position, ..OutputProgress::default() }];
    relay(RelayCommand::Progress { holder: holder.map(str::to_owned), outputs })
}

#[test]
fn one_relay_has_the_lease_until_it_ends_or_is_given_back() {
    let mut test = TestLedger::new();
    assert_eq!(test.accepted(lease("a")), Outcome::Done);
    assert_eq!(test.accepted(lease("b")), Outcome::Unchanged);
    test.now += RELAY_LEASE.as_secs() - 1;
    assert_eq!((test.accepted(lease("b")), test.accepted(lease("a"))), (Outcome::Unchanged, Outcome::Done));
    test.now += RELAY_LEASE.as_secs();
    assert_eq!((test.accepted(lease("b")), test.accepted(lease("a"))), (Outcome::Done, Outcome::Unchanged));
    assert_eq!(test.accepted(relay(RelayCommand::EndLease { holder: "a".into() })), Outcome::Unchanged);
    assert_eq!(test.accepted(relay(RelayCommand::EndLease { holder: "b".into() })), Outcome::Done);
    assert_eq!(test.accepted(lease("a")), Outcome::Done);
    assert!(matches!(test.refused(lease("A b")), Refusal::BadValue { .. }));
}

#[test]
fn only_the_relay_with_the_lease_changes_a_position_and_the_leader_that_of_logs() {
    let mut test = TestLedger::new();
    test.accepted(lease("a"));
    assert_eq!(test.accepted(progress(Some("a"), "search", "7.0")), Outcome::Done);
    assert_eq!(test.accepted(progress(Some("b"), "search", "3.0")), Outcome::Unchanged);
    assert_eq!(test.accepted(progress(None, "journald", "9.0")), Outcome::Done);
    assert_eq!(test.ledger.output_position("search"), Some("7.0"));
    assert_eq!(test.ledger.output_position("journald"), Some("9.0"));
    assert_eq!(test.ledger.output_position("other"), None);
    let restored = Ledger::from_bytes(&test.ledger.to_bytes().unwrap()).unwrap();
    assert_eq!(restored.relay(), test.ledger.relay());
}

#[test]
fn an_output_begins_at_a_time_until_it_has_a_position_and_again_for_a_replay() {
    let mut test = TestLedger::new();
    let mut report = |since: Option<u64>, position: Option<&str>, activity| {
        let outputs = vec![OutputProgress {
            name: "search".into(),
            position: position.map(str::to_owned),
            since: since.map(Timestamp::from_secs),
            activity,
            delivered: 2,
            ..OutputProgress::default()
        }];
        test.accepted(relay(RelayCommand::Progress { holder: None, outputs }));
        test.ledger.relay().output("search").unwrap().clone()
    };
    let paused = OutputActivity::Paused { why: "credentials".into() };
    let new = report(Some(7), None, Some(paused.clone()));
    assert_eq!((new.since, new.position.as_str()), (Timestamp::from_secs(7), ""));
    assert_eq!((new.activity, new.delivered), (paused.clone(), 2));
    let sent = report(None, Some("41.2"), None);
    assert_eq!((sent.position.as_str(), sent.activity, sent.delivered), ("41.2", paused, 4));
    let replay = report(Some(3), None, Some(OutputActivity::Sending));
    assert_eq!((replay.since, replay.position.as_str()), (Timestamp::from_secs(3), ""));
    assert_eq!(replay.activity, OutputActivity::Sending);
}

#[test]
fn refused_events_are_kept_up_to_a_limit_and_removed_once_they_are_accepted() {
    let mut test = TestLedger::new();
    let refused = |number: usize| RefusedEvent {
        id: format!("{number}.1"),
        reason: "é".repeat(400),
        at: Timestamp::from_secs(1),
    };
    let report = |refused, accepted| {
        let outputs =
            vec![OutputProgress { name: "search".into(), refused, accepted, ..OutputProgress::default() }];
        relay(RelayCommand::Progress { holder: None, outputs })
    };
    test.accepted(report((0..MAX_REFUSED_EVENTS + 5).map(refused).collect(), vec![]));
    let kept = |test: &TestLedger| test.ledger.relay().output("search").unwrap().refused.size();
    assert_eq!(kept(&test), MAX_REFUSED_EVENTS);
    assert!(test.ledger.relay().output("search").unwrap().refused.values().all(|it| it.reason.len() <= 512));
    test.accepted(report(vec![], vec!["0.1".into(), "1.1".into()]));
    assert_eq!(kept(&test), MAX_REFUSED_EVENTS - 2);
}

#[test]
fn outputs_are_limited_and_new_ones_replace_those_that_nobody_reports() {
    let mut test = TestLedger::new();
    for number in 0..MAX_OUTPUTS {
        test.accepted(progress(None, &format!("output-{number}"), "1.0"));
    }
    assert!(matches!(test.refused(progress(None, "one-more", "1.0")), Refusal::Full { .. }));
    test.now += 29 * 86_400;
    test.accepted(progress(None, "output-7", "2.0"));
    test.now += 2 * 86_400;
    test.accepted(progress(None, "one-more", "1.0"));
    let names: Vec<_> = test.ledger.relay().outputs().map(|(name, _)| name).collect();
    assert_eq!(names, ["one-more", "output-7"]);
}

#[test]
fn an_output_with_a_new_name_replaces_an_earlier_one_if_there_is_no_space() {
    let mut test = TestLedger::new();
    for number in 0..MAX_OUTPUTS {
        test.accepted(progress(None, &format!("output-{number}"), "1.0"));
    }
    test.now += 86_400;
    test.accepted(progress(None, "output-0", "2.0"));
    test.accepted(progress(None, "renamed", "1.0"));
    let relay = test.ledger.relay();
    assert!(relay.output("output-0").is_some() && relay.output("renamed").is_some());
    assert_eq!((relay.outputs().count(), relay.output("output-1")), (MAX_OUTPUTS, None));
}

#[test]
fn an_output_that_the_running_relay_does_not_report_was_removed() {
    let mut test = TestLedger::new();
    test.accepted(progress(None, "search", "1.0"));
    test.accepted(progress(None, "coordinator.syslog", "1.0"));
    test.now += 3 * 3_600;
    let may_serve = |test: &TestLedger, name| {
        let relay = test.ledger.relay();
        relay.may_serve(name, relay.output(name).unwrap(), Timestamp::from_secs(test.now))
    };
    assert!(may_serve(&test, "search"), "no relay is sending");
    test.accepted(lease("a"));
    assert!(!may_serve(&test, "search") && may_serve(&test, "coordinator.syslog"));
    test.accepted(progress(Some("a"), "search", "2.0"));
    assert!(may_serve(&test, "search"));
}

#[test]
fn a_request_of_an_admin_is_audited_and_answered_once() {
    let mut test = TestLedger::new();
    let request = relay(RelayCommand::Request { action: RelayAction::TestChannel, name: "mail".into() });
    assert_eq!(test.accepted(request), Outcome::Created(1));
    let entry = test.ledger.audit(test.ledger.audit_last() - 1, 1).next().unwrap().clone();
    assert_eq!((&*entry.action, &*entry.subject, &*entry.outcome), ("alerts.test", "mail", "number 1"));
    let answer = |text: &str| relay(RelayCommand::Answer { id: 1, answer: text.into(), has_failed: false });
    assert_eq!(test.accepted(answer("sent")), Outcome::Done);
    assert_eq!(test.accepted(answer("sent again")), Outcome::Unchanged);
    let answered = test.ledger.relay().request(1).unwrap().answer.clone().unwrap();
    assert_eq!((answered.text.as_str(), answered.has_failed), ("sent", false));
}
