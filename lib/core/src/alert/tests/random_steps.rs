//! Tests that people are notified correctly after any sequence of problems, failures and answers.

use super::*;
use proptest::prelude::*;

/// A step that the cluster, a channel or a person takes.
#[derive(Debug, Clone)]
enum Step {
    Attack { kind: u8, host: u8, source: u8 },
    Begins { kind: u8, host: u8 },
    Ends { kind: u8, host: u8 },
    Acknowledge { alert: u64, seconds: Option<u64> },
    Resolve { alert: u64 },
    Silence { kind: u8, seconds: u64 },
    Fails { channel: usize, fails: bool },
    Wait { seconds: u64 },
}

fn step() -> impl Strategy<Value = Step> {
    let (kind, host) = (0..3_u8, 1..4_u8);
    prop_oneof![
        4 => (kind.clone(), host.clone(), 0..5_u8).prop_map(|(kind, host, source)| Step::Attack { kind, host, source }),
        2 => (kind.clone(), host.clone()).prop_map(|(kind, host)| Step::Begins { kind, host }),
        2 => (kind.clone(), host).prop_map(|(kind, host)| Step::Ends { kind, host }),
        1 => (1..9_u64, proptest::option::of(1..900_u64)).prop_map(|(alert, seconds)| Step::Acknowledge { alert, seconds }),
        1 => (1..9_u64).prop_map(|alert| Step::Resolve { alert }),
        1 => (kind, 1..900_u64).prop_map(|(kind, seconds)| Step::Silence { kind, seconds }),
        1 => (0..3_usize, any::<bool>()).prop_map(|(channel, fails)| Step::Fails { channel, fails }),
        5 => (1..400_u64).prop_map(|seconds| Step::Wait { seconds }),
    ]
}

fn crash() -> impl Strategy<Value = Option<Crash>> {
    prop_oneof![3 => Just(None), 1 => Just(Some(Crash::BeforeSending)), 1 => Just(Some(Crash::AfterSending))]
}

const CHANNELS: [&str; 3] = ["mail", "chat", "pager"];
const ATTACKS: [&str; 3] = ["port_scan", "brute_force", "beacon"];
const CONDITIONS: [&str; 3] = ["clock.off", "capture.blind", "flow.emergency"];

impl World {
    fn take(&mut self, step: &Step) {
        let now = self.now.as_secs();
        match *step {
            Step::Attack { kind, host, source } => {
                let (kind, sensor) = (ATTACKS[usize::from(kind)], format!("web-{host}"));
                self.see([blocked(now, source.into(), kind, &[&sensor], false)]);
            }
            Step::Begins { kind, host } | Step::Ends { kind, host } => {
                let is_begin = matches!(step, Step::Begins { .. });
                let action = if is_begin { ConditionAction::Begins } else { ConditionAction::Ends };
                self.see([condition(now, &format!("web-{host}"), CONDITIONS[usize::from(kind)], action)]);
            }
            Step::Acknowledge { alert, seconds } => {
                let until = seconds.map(|seconds| at(now + seconds));
                // There may be no such alert.
                let _ = self.alerts.acknowledge(AlertId(alert), "alice", until, self.now);
            }
            Step::Resolve { alert } => {
                let _ = self.alerts.resolve(AlertId(alert), "alice", Verdict::Real, self.now);
            }
            Step::Silence { kind, seconds } => {
                let kind = Some(CONDITIONS[usize::from(kind)].to_owned());
                let matches = SilenceMatch { kind, ..SilenceMatch::default() };
                self.silences.add(matches, "", "alice", self.now, at(now + seconds)).unwrap();
            }
            Step::Fails { channel, fails: true } => {
                self.failing.insert(CHANNELS[channel].to_owned());
            }
            Step::Fails { channel, fails: false } => {
                self.failing.remove(CHANNELS[channel]);
            }
            Step::Wait { seconds } => self.now = at(now + seconds),
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(400))]

    /// Relays are killed before and after they send, channels fail, and people acknowledge, resolve and silence.
    #[test]
    fn every_channel_that_got_an_alert_gets_its_end_and_no_message_comes_twice(
        steps in proptest::collection::vec((step(), crash()), 1..60),
    ) {
        let mut world = World::new(vec![
            route("mail", Severity::Notice, 0),
            route("chat", Severity::Warning, 0),
            route("pager", Severity::Warning, 5),
        ]);
        for (step, crash) in &steps {
            world.take(step);
            world.relay(*crash);
        }
        world.failing.clear();
        let kinds = 0..3_u8;
        for (kind, host) in kinds.flat_map(|kind| (1..4_u8).map(move |host| (kind, host))) {
            world.take(&Step::Ends { kind, host });
        }
        world.wait(10_000);
        for ((channel, kind), messages) in &world.received {
            let mut last: BTreeMap<AlertId, MessageAlert> = BTreeMap::new();
            for message in messages.values() {
                prop_assert!(!message.alerts.is_empty());
                last.extend(message.alerts.iter().map(|alert| (alert.id, *alert)));
            }
            prop_assert!(last.values().all(|alert| alert.is_over), "{} about {}: {:?}", channel, kind, last);
            let times: Vec<&Received> = messages.values().collect();
            for pair in times.windows(2) {
                let is_worse = pair[1].severity > pair[0].severity;
                prop_assert!(is_worse || pair[1].at.since(pair[0].at) >= GROUP_INTERVAL, "{:?}", pair);
            }
        }
    }
}
