//! The problems of relays, outputs and channels for alerts that a person has to solve.

use super::HostCondition;
use netguard_core::{
    alert::{Concern, MessageState, Route, SentMessage},
    identity::Role,
    time::Timestamp,
};
use netguard_ledger::{COORDINATOR_OUTPUTS, Ledger, OutputActivity, OutputState};
use netguard_proto::{convert::Condition, report::REPORT_PREFIX};
use std::{collections::BTreeSet, time::Duration};

/// Time for which a missing relay is reported. After that, it was probably removed intentionally.
const REMIND_FOR: Duration = Duration::from_secs(7 * 86_400);
/// Time after which a channel that does not answer is reported. The next channel then gets its alerts, too.
const PATIENCE: Duration = Duration::from_secs(60);
/// Time after which a channel that still does not answer was probably removed.
const REMOVED_AFTER: Duration = Duration::from_secs(86_400);
/// Time after a planned attempt within which there has been one, if there are still alerts for the channel.
const ATTEMPT_WITHIN: Duration = Duration::from_secs(5 * 60);

/// The remedy if no relay runs, though the settings of none are wrong.
pub(crate) const START_RELAY: &str =
    "restart netguard on a coordinator, or with Helm set `relay.enabled=true`";

/// Returns the problems at `now`.
pub(super) fn relay_conditions(ledger: &Ledger, now: Timestamp) -> Vec<HostCondition> {
    let relay = ledger.relay();
    let is_served = |(name, output): &(&str, &OutputState)| {
        !name.starts_with(COORDINATOR_OUTPUTS)
            && now.since(output.reported_at) < REMIND_FOR
            && relay.may_serve(name, output, now)
    };
    let outputs: Vec<_> = relay.outputs().filter(is_served).collect();
    if relay.lease(now).is_none() {
        let missing = describe_missing(ledger, outputs.len(), now);
        return missing
            .map(|what| condition("relay".to_owned(), "relay.missing", what))
            .into_iter()
            .collect();
    }
    let paused = outputs.into_iter().filter_map(|(name, output)| match &output.activity {
        OutputActivity::Paused { why } => {
            let what = format!("it is paused, and its events wait: {why}");
            Some(condition(format!("output {name}"), "output.paused", what))
        }
        OutputActivity::Sending | OutputActivity::Waiting { .. } => None,
    });
    let failing = failing_channels(ledger, now).into_iter().map(|channel| {
        let what = format!("nobody gets its alerts: `netguard alerts test {channel}` shows why");
        condition(format!("channel {channel}"), "channel.failing", what)
    });
    let unused = ledger.alert_routes().iter().filter(|route| selects_no_host(route, ledger)).map(|route| {
        let what =
            "it gets no alerts, since no host has a name in its `hosts`: `netguard sensors` lists the names";
        condition(format!("channel {}", route.channel), "channel.failing", what.to_owned())
    });
    paused.chain(failing).chain(unused).collect()
}

/// Whether a channel is limited to hosts, and none of them has enrolled. Coordinators are no agents.
fn selects_no_host(route: &Route, ledger: &Ledger) -> bool {
    let is_selected = |host: Concern| route.hosts.iter().any(|name| host.is_within(name));
    !route.hosts.is_empty()
        && !route.hosts.iter().any(|name| name.starts_with(Role::Coordinator.name()))
        && !ledger.agents().any(|agent| is_selected(Concern::Host(agent.id.clone())))
}

pub(super) fn condition(named: String, name: &str, what: String) -> HostCondition {
    HostCondition { condition: Condition { name: name.to_owned(), what }, hosts: 1, named: vec![named] }
}

/// Describes what is not done while no relay is sending, or returns `None` if none is needed.
fn describe_missing(ledger: &Ledger, outputs: usize, now: Timestamp) -> Option<String> {
    let has_notified = has_channels(ledger, now);
    if outputs == 0 && !has_notified && ledger.added_channels().next().is_some() {
        return Some(format!(
            "no relay has taken the added channels, so nobody is notified of alerts: {START_RELAY}"
        ));
    }
    // A relay that stops normally gives its lease back. One without outputs only sends alerts.
    let has_vanished = ledger.relay().lease(now.saturating_sub(REMIND_FOR)).is_some();
    let missing = match (outputs, has_notified || has_vanished) {
        (0, false) => return None,
        (0, true) => "nobody is notified of alerts".to_owned(),
        (_, _) if has_notified => {
            format!("the events for {outputs} outputs wait, and nobody is notified of alerts")
        }
        (_, _) => format!("the events for {outputs} outputs wait"),
    };
    Some(format!("no relay is sending, so {missing}: start `netguard-relay`, and check its settings"))
}

/// Returns whether the relay that sends has channels for alerts, or the last one had. Channels count until all relays are
/// revoked.
pub(crate) fn has_channels(ledger: &Ledger, now: Timestamp) -> bool {
    let is_registered = !ledger.alert_routes().is_empty()
        && ledger.agents().any(|agent| agent.role == Role::Relay && agent.revoked.is_none());
    // A relay registers its channels shortly after it has taken the lease, unless their settings are too long.
    let recently = if ledger.relay().lease(now).is_some() { REMOVED_AFTER } else { REMIND_FOR };
    let mut about_alerts =
        ledger.sent_messages().messages().filter(|(_, kind, _)| !kind.starts_with(REPORT_PREFIX));
    is_registered || about_alerts.any(|(_, _, message)| now.since(message.at) < recently)
}

/// Returns the channels that do not accept their last message, and have not passed a test since.
fn failing_channels(ledger: &Ledger, now: Timestamp) -> BTreeSet<&str> {
    let is_failing = |(channel, _, message): &(&str, &str, &SentMessage)| {
        let passed = ledger.relay().latest_test(channel).filter(|answer| !answer.has_failed);
        let passed_at = passed.map(|answer| answer.at).unwrap_or_default();
        match message.state {
            MessageState::Begun => (PATIENCE..REMOVED_AFTER).contains(&now.since(message.at.max(passed_at))),
            MessageState::Failed { retry_at } => {
                message.at > passed_at && now < retry_at.saturating_add(ATTEMPT_WITHIN)
            }
            MessageState::Delivered => false,
        }
    };
    ledger.sent_messages().messages().filter(is_failing).map(|(channel, ..)| channel).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::{alert::MessageResult, event::Severity, trace::TraceParent};
    use netguard_ledger::{
        Actor, AlertCommand, BegunMessage, Command, NEWEST_VERSION, OutputProgress, RelayAction,
        RelayCommand, Request, RequestId,
    };

    /// Returns a ledger after commands, each with its time in seconds.
    fn ledger(commands: Vec<(u64, Command)>) -> Ledger {
        let mut ledger = Ledger::new();
        let begin = [
            (1_000, Command::Initialise { cluster: "prod".to_owned(), never_block: Vec::new() }),
            (1_000, Command::RaiseVersion { to: NEWEST_VERSION }),
        ];
        for (index, (seconds, command)) in (1..).zip(begin.into_iter().chain(commands)) {
            let (id, at) = (RequestId(index.into()), Timestamp::from_secs(seconds));
            let request = Request { id, at, actor: Actor::Leader(1), trace: TraceParent::default(), command };
            ledger.apply(index, &request).0.outcome.unwrap();
        }
        ledger
    }

    fn lease() -> Command {
        Command::Relay(RelayCommand::Lease { holder: "relay-1".to_owned() })
    }

    fn shown(ledger: &Ledger, seconds: u64) -> Vec<String> {
        let conditions = relay_conditions(ledger, Timestamp::from_secs(seconds)).into_iter();
        conditions.map(|found| format!("{}: {}", found.named[0], found.condition.what)).collect()
    }

    #[test]
    fn the_status_names_paused_outputs_and_a_missing_relay() {
        let progress = |name: &str, activity| OutputProgress {
            name: name.to_owned(),
            activity: Some(activity),
            ..OutputProgress::default()
        };
        let paused = OutputActivity::Paused { why: "credentials".to_owned() };
        let outputs = vec![
            progress("search", paused.clone()),
            progress("stream", OutputActivity::Sending),
            progress("coordinator.syslog", paused),
        ];
        let progress = Command::Relay(RelayCommand::Progress { holder: None, outputs });
        let ledger = ledger(vec![(1_000, lease()), (1_000, progress)]);
        let paused = "output search: it is paused, and its events wait: credentials";
        assert_eq!(shown(&ledger, 1_001), [paused]);
        let missing = "relay: no relay is sending, so the events for 2 outputs wait: start `netguard-relay`, and check its settings";
        assert_eq!(shown(&ledger, 1_100), [missing]);
        assert!(shown(&ledger, 1_000 + 8 * 86_400).is_empty());
    }

    fn begin() -> Command {
        let message = BegunMessage {
            holder: "relay-1".to_owned(),
            channel: "mail".to_owned(),
            kind: "agent_gone".to_owned(),
            number: 1,
            severity: Severity::Warning,
            alerts: Vec::new(),
            continues: false,
        };
        Command::Alert(AlertCommand::Begin(message))
    }

    #[test]
    fn a_channel_that_passes_a_test_is_no_longer_named() {
        let [holder, channel, kind] = ["relay-1", "mail", "agent_gone"].map(str::to_owned);
        let test =
            Command::Relay(RelayCommand::Request { action: RelayAction::TestChannel, name: channel.clone() });
        let result = MessageResult::Failed { retry_after_seconds: 60 };
        let failure = Command::Alert(AlertCommand::Finish { holder, channel, kind, number: 1, result });
        for has_failed in [true, false] {
            let answer = Command::Relay(RelayCommand::Answer { id: 1, answer: String::new(), has_failed });
            let commands = (1_000..).zip([lease(), begin(), failure.clone(), test.clone(), answer]);
            assert_eq!(shown(&ledger(commands.collect()), 1_005).len(), usize::from(has_failed));
        }
    }

    #[test]
    fn the_status_names_a_channel_that_nobody_is_reached_through() {
        let ledger = ledger(vec![(1_000, lease()), (1_000, begin()), (1_050, lease()), (1_061, lease())]);
        let failing = "channel mail: nobody gets its alerts: `netguard alerts test mail` shows why";
        assert_eq!(shown(&ledger, 1_062), [failing]);
        assert!(shown(&ledger, 1_055).is_empty(), "it may only be slow");
        let missing = "relay: no relay is sending, so nobody is notified of alerts: start `netguard-relay`, and check its settings";
        assert_eq!(shown(&ledger, 1_200), [missing]);
    }
}
