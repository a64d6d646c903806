//! Tests the way from events through alerts to messages, with relays that are killed at any moment and channels
//! that fail.

mod random_steps;

use super::*;
use crate::{
    decision::{DecisionId, Verb},
    event::{
        ConditionAction, ConditionEvent, DecisionDetails, DecisionEvent, Event, EventContext, EventDecision,
        EventRecord, EventScorePart, EventTarget,
    },
    net::Prefix,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
    time::Duration,
};

const START: u64 = 1_000_000;

fn at(seconds: u64) -> Timestamp {
    Timestamp::from_secs(seconds)
}

/// A decision of the judge to block a source for ten minutes.
fn blocked(second: u64, source: u32, kind: &str, sensors: &[&str], extended: bool) -> EventRecord {
    let part = EventScorePart {
        kind: kind.to_owned(),
        measured: 34,
        threshold: 15,
        weight: 80,
        sensors: 1,
        points_milli: 100_000,
    };
    let details = DecisionDetails {
        kinds: vec![kind.to_owned()],
        score_milli: 100_000,
        score_parts: vec![part],
        proof: "handshake".to_owned(),
        sensors: sensors.iter().map(|sensor| (*sensor).to_owned()).collect(),
        sample_flows: Vec::new(),
        reason: "34 ports within 5 min".to_owned(),
        simulated: false,
        created_at: at(second),
        first_packet_at: None,
        threshold_at: None,
        service: None,
        techniques: Vec::new(),
        traits: Vec::new(),
        workloads: Vec::new(),
        attacked_pods: Vec::new(),
        had_successes: false,
        own_until: None,
        has_holes: false,
        decision_revision: 1,
        decision_trace_id: String::new(),
    };
    let decision = EventDecision {
        ports: None,
        id: Some(DecisionId(source.into())),
        verb: Verb::Block,
        target: EventTarget::Source(Prefix::host(Ipv4Addr::from_bits(source).into())),
        origin: Some("detector".to_owned()),
        expires_at: Some(at(second + 600)),
        details: Some(Box::new(details)),
    };
    let event = Event::Decision(DecisionEvent {
        decision,
        extended: Some(extended),
        location: crate::location::Location::default(),
    });
    EventRecord::new(at(second), EventContext::default(), event)
}

fn condition(second: u64, sensor: &str, condition: &str, action: ConditionAction) -> EventRecord {
    let event = ConditionEvent {
        sensor: Some(sensor.to_owned()),
        responder: None,
        condition: condition.to_owned(),
        action,
        networks: None,
        addresses: None,
    };
    EventRecord::new(at(second), EventContext::default(), Event::Condition(event))
}

fn route(channel: &str, severity: Severity, after_minutes: u64) -> Route {
    Route {
        channel: channel.to_owned(),
        severity,
        kinds: Vec::new(),
        hosts: Vec::new(),
        after: Duration::from_secs(after_minutes * 60),
    }
}

/// The moment at which a relay is killed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Crash {
    BeforeSending,
    AfterSending,
}

/// A message as a channel received it.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Received {
    at: Timestamp,
    severity: Severity,
    alerts: Vec<MessageAlert>,
}

/// The stored state, and channels that recognise a repeated message by its number.
struct World {
    alerts: Alerts,
    silences: Silences,
    sent: SentMessages,
    routes: Vec<Route>,
    now: Timestamp,
    failing: BTreeSet<String>,
    received: BTreeMap<(String, String), BTreeMap<u64, Received>>,
}

impl World {
    fn new(routes: Vec<Route>) -> Self {
        Self {
            alerts: Alerts::default(),
            silences: Silences::default(),
            sent: SentMessages::default(),
            routes,
            now: at(START),
            failing: BTreeSet::new(),
            received: BTreeMap::new(),
        }
    }

    fn see(&mut self, events: impl IntoIterator<Item = EventRecord>) {
        let mut collector = Collector::default();
        events.into_iter().for_each(|event| collector.add(&event, &self.silences, self.now));
        for change in collector.into_changes() {
            self.alerts.record(&change, self.now);
        }
    }

    /// Makes a relay send the messages that are due, until it is killed. Returns the time of the next check.
    fn relay(&mut self, mut crash: Option<Crash>) -> Option<Timestamp> {
        loop {
            let schedule = due(self.alerts.iter(), &self.silences, &self.sent, &self.routes, self.now);
            // If the channel may have got a message from a killed relay, no other message replaces it.
            let stays = |message: &DueMessage| message.is_begun && self.failing.contains(&message.channel);
            let (waiting, messages): (Vec<_>, Vec<_>) = schedule.messages.into_iter().partition(stays);
            if messages.is_empty() {
                let retry_at = self.now.saturating_add(Duration::from_secs(30));
                return schedule.next_at.into_iter().chain(waiting.first().map(|_| retry_at)).min();
            }
            for message in messages {
                if !self.send(message, &mut crash) {
                    return None;
                }
            }
        }
    }

    /// Sends a message. Returns false if the relay is killed.
    fn send(&mut self, message: DueMessage, crash: &mut Option<Crash>) -> bool {
        let DueMessage { channel, kind, number, severity, is_begun, alerts } = message;
        let key = (channel.as_str(), kind.as_str());
        if !is_begun {
            assert!(self.sent.begin(key, (number, severity), &alerts, self.now));
        }
        if crash.take_if(|crash| *crash == Crash::BeforeSending).is_some() {
            return false;
        }
        let result = if self.failing.contains(&channel) {
            MessageResult::Failed { retry_after_seconds: 30 }
        } else {
            let at = self.now;
            let received = self.received.entry((channel.clone(), kind.clone())).or_default();
            let known = received.entry(number).or_insert(Received { at, severity, alerts: alerts.clone() });
            assert_eq!(known.alerts, alerts, "a message that is sent again says the same");
            if crash.take_if(|crash| *crash == Crash::AfterSending).is_some() {
                return false;
            }
            MessageResult::Delivered
        };
        let of_kind = self.alerts.iter().filter(|alert| alert.kind == kind).map(|alert| alert.id);
        assert!(self.sent.finish(key, number, result, of_kind, self.now));
        true
    }

    /// Advances the time. A relay wakes up whenever a message may be due.
    fn wait(&mut self, seconds: u64) {
        let end = self.now.saturating_add(Duration::from_secs(seconds));
        for _ in 0..10_000 {
            match self.relay(None) {
                Some(next) if next <= end => self.now = next,
                _ => {
                    self.now = end;
                    self.relay(None);
                    return;
                }
            }
        }
        panic!("the relay wakes up without end");
    }

    /// Returns the messages that a channel received, oldest first.
    fn messages(&self, channel: &str) -> Vec<&Received> {
        let mut messages: Vec<&Received> = self
            .received
            .iter()
            .filter(|((to, _), _)| to == channel)
            .flat_map(|(_, all)| all.values())
            .collect();
        messages.sort_by_key(|message| message.at);
        messages
    }
}

#[test]
fn a_hundred_thousand_attackers_cause_one_message_and_then_an_update_every_five_minutes() {
    let mut world = World::new(vec![route("mail", Severity::Notice, 0)]);
    let (seconds, each_second) = (60, 1_667);
    for second in 0..seconds {
        world.now = at(START + second);
        let sources = (0..each_second).map(|n| u32::try_from(second * each_second + n).unwrap());
        world.see(
            sources
                .map(|source| blocked(START + second, 0x0b00_0000 + source, "port_scan", &["web-1"], false)),
        );
        world.relay(None);
    }
    assert_eq!(world.messages("mail").len(), 1);
    let alert = world.alerts.iter().next().unwrap().clone();
    assert_eq!((world.alerts.iter().count(), alert.sources), (1, seconds * each_second));
    assert_eq!((alert.named_sources.len(), alert.concern.to_string().as_str()), (MAX_NAMED_SOURCES, "web-1"));

    // The attack continues for an hour.
    for minute in 1..60 {
        world.now = at(START + minute * 60);
        let source = 0x0c00_0000 + u32::try_from(minute).unwrap();
        world.see([blocked(START + minute * 60, source, "port_scan", &["web-1"], false)]);
        world.relay(None);
    }
    let messages = world.messages("mail");
    assert_eq!(messages.len(), 12);
    assert!(messages.windows(2).all(|pair| pair[1].at.since(pair[0].at) >= GROUP_INTERVAL));
    world.wait(3_600);
    let last = world.messages("mail").last().copied().cloned().unwrap();
    assert!(last.alerts[0].is_over, "the end is sent after the last decision has ended");
}

#[test]
fn a_channel_that_may_have_an_alert_gets_it_again_and_its_end_in_any_case() {
    let kind = "capture.blind";
    let mut world =
        World::new(vec![route("pager", Severity::Notice, 0), route("mail", Severity::Notice, 60)]);
    world.see([condition(START, "web-1", kind, ConditionAction::Begins)]);
    let begin = |world: &mut World| {
        let schedule = due(world.alerts.iter(), &world.silences, &world.sent, &world.routes, world.now);
        let pager = schedule.messages.into_iter().find(|message| message.channel == "pager")?;
        assert!(world.sent.begin(("pager", kind), (pager.number, pager.severity), &pager.alerts, world.now));
        Some((pager.number, pager.alerts[0].is_over))
    };
    let alert = world.alerts.iter().next().unwrap().id;
    for number in 1..=2 {
        assert_eq!(begin(&mut world), Some((number, false)));
        let result = MessageResult::Unclear { retry_after_seconds: 60 };
        assert!(world.sent.finish(("pager", kind), number, result, [alert].into_iter(), world.now));
        assert_eq!(begin(&mut world), None, "it has to wait");
        world.now = world.now.saturating_add(Duration::from_secs(60));
    }
    world.failing.insert("pager".to_owned());
    world.relay(None);
    assert_eq!(world.messages("mail").len(), 1, "nobody has certainly been notified");
    world.see([condition(START + 120, "web-1", kind, ConditionAction::Ends)]);
    world.now = world.now.saturating_add(Duration::from_secs(60));
    assert_eq!(begin(&mut world), Some((4, true)));
}

#[test]
fn prolonged_decisions_are_no_news_and_their_end_is() {
    let mut world = World::new(vec![route("mail", Severity::Notice, 0)]);
    world.see([blocked(START, 1, "port_scan", &["web-1", "web-2"], false)]);
    world.wait(500);
    world.see([blocked(START + 500, 1, "port_scan", &["web-1", "web-2"], true)]);
    world.wait(500);
    assert_eq!(world.messages("mail").len(), 1);
    let alert = world.alerts.iter().next().unwrap();
    assert_eq!((alert.concern.clone(), alert.sources), (Concern::Group("web".into()), 1));
    world.wait(200);
    assert!(world.messages("mail")[1].alerts[0].is_over);
}

#[test]
fn people_are_notified_from_warning_on_and_only_of_alerts_on_their_route() {
    let db = Route { hosts: vec!["db".into()], ..route("db", Severity::Warning, 0) };
    let clocks = Route { kinds: vec!["clock.off".into()], ..route("clocks", Severity::Warning, 0) };
    let mut world = World::new(vec![route("all", Severity::Warning, 0), db, clocks]);
    world.see([
        blocked(START, 1, "port_scan", &["db-1"], false),
        blocked(START, 2, "beacon", &["web-1"], false),
        condition(START, "db-1", "capture.blind", ConditionAction::Begins),
        condition(START, "web-1", "clock.off", ConditionAction::Begins),
    ]);
    world.relay(None);
    let counts = ["all", "db", "clocks"].map(|channel| world.messages(channel).len());
    assert_eq!(counts, [3, 1, 1]);
}

#[test]
fn an_alert_moves_on_if_nobody_acknowledges_it_or_its_channel_fails() {
    let mut world =
        World::new(vec![route("chat", Severity::Warning, 0), route("pager", Severity::Warning, 10)]);
    world.see([condition(START, "web-1", "capture.blind", ConditionAction::Begins)]);
    world.wait(599);
    assert_eq!((world.messages("chat").len(), world.messages("pager").len()), (1, 0));
    world.wait(1);
    assert_eq!(world.messages("pager").len(), 1);

    // A person acknowledges another one in time.
    world.see([condition(START + 600, "web-1", "clock.off", ConditionAction::Begins)]);
    world.relay(None);
    let id = world.alerts.iter().last().unwrap().id;
    world.alerts.acknowledge(id, "alice", Some(at(START + 4_600)), world.now).unwrap();
    world.wait(3_000);
    assert_eq!(world.messages("pager").len(), 1);
    world.wait(1_000);
    assert_eq!(world.messages("pager").len(), 2, "the acknowledgement was for some time only");

    world.failing.insert("chat".into());
    world.see([condition(START + 4_600, "web-2", "flow.emergency", ConditionAction::Begins)]);
    world.wait(59);
    assert_eq!(world.messages("pager").len(), 2);
    world.wait(1);
    assert_eq!(world.messages("pager").len(), 3, "the chat has failed for a minute");
}

#[test]
fn people_are_notified_again_if_an_alert_is_open_when_its_acknowledgement_ends() {
    let mut world = World::new(vec![route("mail", Severity::Warning, 0)]);
    world.see([
        condition(START, "web-1", "capture.blind", ConditionAction::Begins),
        condition(START, "web-1", "clock.off", ConditionAction::Begins),
    ]);
    world.relay(None);
    let ids: Vec<AlertId> = world.alerts.iter().map(|alert| alert.id).collect();
    for (id, until) in ids.into_iter().zip([Some(at(START + 3_600)), None]) {
        world.alerts.acknowledge(id, "alice", until, world.now).unwrap();
    }
    world.wait(3_599);
    assert_eq!(world.messages("mail").len(), 2);
    world.wait(1);
    assert_eq!(world.messages("mail").len(), 3);
    world.wait(36_000);
    assert_eq!(world.messages("mail").len(), 3, "once");
}

#[test]
fn alerts_that_wait_for_a_message_that_its_channel_does_not_take_move_on_too() {
    let mut world =
        World::new(vec![route("chat", Severity::Warning, 0), route("pager", Severity::Warning, 10)]);
    world.see([condition(START, "web-1", "capture.blind", ConditionAction::Begins)]);
    world.relay(Some(Crash::BeforeSending));
    world.now = at(START + 60);
    world.see([condition(START + 60, "web-2", "capture.blind", ConditionAction::Begins)]);
    world.relay(None);
    assert_eq!(world.messages("pager")[0].alerts.len(), 2);
}

#[test]
fn a_silence_hides_new_alerts_until_it_ends_and_one_for_a_source_only_that_source() {
    let mut world = World::new(vec![route("mail", Severity::Notice, 0)]);
    let kind = SilenceMatch { kind: Some("capture.blind".into()), ..SilenceMatch::default() };
    world.silences.add(kind, "maintenance", "alice", world.now, at(START + 1_000)).unwrap();
    let testers = SilenceMatch { source: Some("11.0.0.0/24".parse().unwrap()), ..SilenceMatch::default() };
    world.silences.add(testers, "a test", "alice", world.now, at(START + 9_000)).unwrap();
    world.see([
        condition(START, "web-1", "capture.blind", ConditionAction::Begins),
        blocked(START, 0x0b00_0007, "port_scan", &["web-1"], false),
    ]);
    world.wait(100);
    assert_eq!((world.alerts.iter().count(), world.messages("mail").len()), (2, 0));
    world.see([blocked(START + 100, 0x0c00_0007, "port_scan", &["web-1"], false)]);
    world.wait(100);
    assert_eq!(world.messages("mail").len(), 1, "another attacker is no part of the test");
    world.wait(800);
    let kinds: Vec<&str> = world.received.keys().map(|(_, kind)| kind.as_str()).collect();
    assert_eq!(kinds, ["capture.blind", "port_scan"]);
}

#[test]
fn a_resolved_alert_stays_resolved_while_the_same_problem_exists() {
    let agent = |is_connected, last_seen: u64, conditions: &[&str]| AgentState {
        host: "web-1".into(),
        name: "sensor web-1".into(),
        is_connected,
        last_seen: Some(at(last_seen)),
        conditions: conditions.iter().map(|name| (*name).to_owned()).collect(),
        is_effective: true,
    };
    let mut alerts = Alerts::default();
    let look = |alerts: &mut Alerts, agent: &AgentState, now: u64| {
        let changes = compare(alerts, std::slice::from_ref(agent), at(0), at(now));
        changes.iter().for_each(|change| assert_eq!(alerts.record(change, at(now)), None));
        changes.len()
    };
    assert_eq!(look(&mut alerts, &agent(false, 1_000, &[]), 1_299), 0);
    assert_eq!(look(&mut alerts, &agent(false, 1_000, &[]), 1_300), 1);
    assert_eq!(look(&mut alerts, &agent(false, 1_000, &[]), 1_400), 0);
    alerts.resolve(AlertId(1), "alice", Verdict::Harmless, at(1_500)).unwrap();
    assert_eq!(look(&mut alerts, &agent(false, 1_000, &[]), 1_600), 0);
    assert_eq!(look(&mut alerts, &agent(false, 2_000, &[]), 2_300), 1, "it was back, and left again");
    assert_eq!(look(&mut alerts, &agent(true, 2_400, &[]), 2_400), 1);
    assert!(alerts.iter().all(|alert| !alert.is_open(at(2_400))));

    let mut world = World::new(Vec::new());
    world.see([condition(START, "web-1", "clock.off", ConditionAction::Begins)]);
    let still = agent(true, START, &["clock.off"]);
    assert_eq!(look(&mut world.alerts, &still, START + 60), 0);
    assert_eq!(look(&mut world.alerts, &agent(true, START, &[]), START + 60), 1);
}

#[test]
fn people_are_notified_before_events_that_an_output_could_not_send_are_deleted() {
    let mut alerts = Alerts::default();
    let look = |alerts: &mut Alerts, oldest: &[u64], now: u64| {
        let outputs: Vec<_> = oldest.iter().map(|oldest| ("search".to_owned(), at(*oldest))).collect();
        let change = expiring(alerts, &outputs, at(now));
        change.iter().for_each(|change| assert_eq!(alerts.record(change, at(now)), None));
        change.is_some()
    };
    assert!(!look(&mut alerts, &[], 1_000));
    assert!(look(&mut alerts, &[10], 1_000) && !look(&mut alerts, &[10], 1_015), "one alert");
    let alert = alerts.iter().next().unwrap();
    assert!(alert.severity == Severity::Warning && alert.summary.ends_with("search"), "{alert:?}");
    assert!(look(&mut alerts, &[], 1_030), "they were sent");
    assert!(alerts.iter().all(|alert| !alert.is_open(at(1_030))));
    assert!(look(&mut alerts, &[20], 2_000));
    let id = alerts.iter().find(|alert| alert.is_open(at(2_000))).unwrap().id;
    alerts.resolve(id, "alice", Verdict::Harmless, at(2_010)).unwrap();
    assert!(!look(&mut alerts, &[20], 2_030), "it stays resolved");
}

#[test]
fn the_least_important_alert_gives_way() {
    let mut alerts = Alerts::default();
    let change = |number: usize, severity, ends_at: Option<u64>| AlertChange {
        kind: format!("kind-{number}"),
        concern: Concern::Cluster,
        news: AlertNews::Seen(Sighting {
            severity,
            summary: String::new(),
            sources: 0,
            new_sources: 0,
            named_sources: Vec::new(),
            first_at: at(1),
            last_at: at(1),
            basis: Basis::Occurrence,
            ends_at: ends_at.map(at),
            is_silenced: false,
        }),
    };
    for number in 0..MAX_ALERTS {
        let (severity, ends_at) = match number {
            7 => (Severity::Error, Some(5)),
            8 => (Severity::Notice, None),
            _ => (Severity::Warning, None),
        };
        assert_eq!(alerts.record(&change(number, severity, ends_at), at(1)), None);
    }
    let removed = [10_001, 10_002, 10_003]
        .map(|number| alerts.record(&change(number, Severity::Warning, None), at(10)).unwrap().0);
    assert_eq!(removed, [8, 9, 1], "first the one that is over, then that of the lowest severity");
    assert_eq!(alerts.iter().count(), MAX_ALERTS);
}

#[test]
fn the_number_after_the_highest_one_is_zero() {
    let (mut sent, channel) = (SentMessages::default(), ("mail", "port_scan"));
    assert!(sent.begin(channel, (u64::MAX, Severity::Warning), &[], at(1)));
    assert!(sent.finish(channel, u64::MAX, MessageResult::Delivered, std::iter::empty(), at(2)));
    assert!(sent.begin(channel, (0, Severity::Warning), &[], at(3)));
}

#[test]
fn an_alert_about_a_condition_says_what_it_means() {
    let summary = |name: &str| {
        let mut world = World::new(Vec::new());
        world.see([condition(START, "web-1", name, ConditionAction::Begins)]);
        world.alerts.iter().next().unwrap().summary.clone()
    };
    assert_eq!(summary("clock.off"), "the clock of the host is wrong");
    assert_eq!(summary("of.newer_version"), "web-1: of.newer_version begins");
}

#[test]
fn an_opened_link_does_not_reword_the_alert_of_a_leak() {
    let mut collector = Collector::default();
    for credential in [true, false] {
        let event = Event::Honeytoken(crate::event::HoneytokenEvent {
            honeytoken: "a".into(),
            honeytoken_kind: "record".into(),
            place: "db".into(),
            credential,
            target: None,
            proven: false,
            agent: "web-1".into(),
            seen_in: "a query".into(),
            techniques: Vec::new(),
        });
        let mut record = blocked(0, 1, "decoy", &[], false);
        record.event = event;
        collector.add(&record, &Silences::default(), at(0));
    }
    let concerns: Vec<_> = collector.into_changes().into_iter().map(|change| change.concern).collect();
    assert_eq!(concerns, ["honeytoken-a", "honeytoken-a-link"].map(|name| Concern::Host(name.into())));
}
