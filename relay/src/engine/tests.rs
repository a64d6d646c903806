//! The engine with simulated targets, in simulated time.

use super::*;
use crate::{format::Json, metrics::OutputMetrics, output::BatchLimits};
use netguard_core::output::OutputActivity;
use netguard_proto::v1;
use std::sync::{
    Mutex,
    atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed},
};
use tokio::{sync::mpsc::Sender, task::JoinHandle, time::sleep};

const LIMITS: BatchLimits =
    BatchLimits { events: 10, bytes: 1 << 20, wait: Duration::from_millis(20), in_flight: 4 };

fn event(number: u64) -> RelayEvent {
    let (cursor, id) = (number.to_string(), number.to_string());
    v1::Event { cursor, id, json: r#"{"event_type":"decision"}"#.into(), ..v1::Event::default() }.into()
}

/// The times of batches, with the ids of their events.
type Batches = Vec<(Instant, Vec<String>)>;

/// A target that records the received events. While it is unavailable, each attempt fails.
#[derive(Debug, Clone, Default)]
struct Target {
    /// Maximum number of requests in flight; 0 stands for one.
    in_flight: usize,
    is_away: Arc<AtomicBool>,
    /// The id of an event that the target cannot process. It then fails with the whole request.
    unprocessable: Option<&'static str>,
    /// Counts the requests if every second one fails.
    alternating: Option<Arc<AtomicUsize>>,
    received: Arc<Mutex<Batches>>,
}

impl Target {
    fn ids(&self) -> Vec<String> {
        self.received.lock().unwrap().iter().flat_map(|(_, ids)| ids.clone()).collect()
    }
}

impl Output for Target {
    fn validate(&self) -> anyhow::Result<()> {
        Ok(())
    }

    fn format(&self) -> Box<dyn Encode> {
        Box::new(Json)
    }

    fn limits(&self) -> BatchLimits {
        BatchLimits { in_flight: self.in_flight, ..LIMITS }
    }

    fn connect(&self) -> anyhow::Result<Box<dyn Sink>> {
        Ok(Box::new(self.clone()))
    }
}

#[tonic::async_trait]
impl Sink for Target {
    async fn send(&mut self, batch: &Batch) -> Vec<Outcome> {
        sleep(Duration::from_millis(5)).await;
        if self.is_away.load(Relaxed) {
            let after = Some(Duration::from_secs(1));
            return batch.answer_all(&Outcome::Retry { after, why: "away".into() });
        }
        if self.alternating.as_ref().is_some_and(|requests| requests.fetch_add(1, Relaxed).is_multiple_of(2))
        {
            return batch.answer_all(&Outcome::Retry { after: None, why: "503".into() });
        }
        if batch.iter().any(|(event, _)| Some(event.id()) == self.unprocessable) {
            return batch.answer_all(&Outcome::Retry { after: None, why: "500".into() });
        }
        let ids = batch.iter().map(|(event, _)| event.id().to_owned()).collect();
        self.received.lock().unwrap().push((Instant::now(), ids));
        batch.answer_all(&Outcome::Delivered)
    }

    async fn check(&mut self) -> Result<(), String> {
        Ok(())
    }
}

struct Running {
    target: Target,
    progress: Arc<Progress>,
    events: Sender<Vec<RelayEvent>>,
    stop: CancellationToken,
    task: JoinHandle<End>,
}

fn start(target: &Target, types: &[&str]) -> Running {
    let (events, receiver) = mpsc::channel(2);
    let (progress, stop) = (Progress::new(0, OutputMetrics::default()), CancellationToken::new());
    let types = types.iter().map(|name| (*name).to_owned()).collect();
    let engine = Engine::new(Arc::new(target.clone()), types, progress.clone());
    let task = tokio::spawn(engine.run(receiver, stop.clone()));
    Running { target: target.clone(), progress, events, stop, task }
}

/// Waits until a condition is met. The time is simulated, so the test does not take longer.
async fn until(mut holds: impl FnMut() -> bool) {
    while !holds() {
        sleep(Duration::from_millis(1)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn an_event_is_on_its_way_within_fifty_milliseconds() {
    let output = start(&Target::default(), &[]);
    sleep(Duration::from_secs(10)).await;
    let happened = Instant::now();
    output.events.send(vec![event(1)]).await.unwrap();
    until(|| !output.target.ids().is_empty()).await;
    assert!(happened.elapsed() < Duration::from_millis(50), "{:?}", happened.elapsed());
}

#[tokio::test(start_paused = true)]
async fn events_wait_outside_while_the_target_is_away_and_arrive_in_order_when_it_is_back() {
    let target = Target::default();
    target.is_away.store(true, Relaxed);
    let output = start(&target, &[]);
    let stream = output.events.clone();
    let read = tokio::spawn(async move {
        for number in 0..1_000 {
            stream.send(vec![event(number)]).await.unwrap();
        }
    });
    sleep(Duration::from_secs(86_400)).await;
    assert!(!read.is_finished(), "the output reads no more than a few batches");
    assert_eq!(output.progress.report().activity.why(), "away");
    target.is_away.store(false, Relaxed);
    let back = Instant::now();
    until(|| !target.ids().is_empty()).await;
    assert!(back.elapsed() < Duration::from_secs(2), "{:?}", back.elapsed());
    until(|| target.ids().len() == 1_000).await;
    let first: Vec<_> = target.ids().into_iter().take(20).collect();
    assert_eq!(first, (0..20).map(|number: u64| number.to_string()).collect::<Vec<_>>());
    until(|| output.progress.report().position.as_deref() == Some("999")).await;
    assert_eq!(output.progress.report().activity.why(), "");
}

#[tokio::test(start_paused = true)]
async fn dead_targets_do_not_delay_the_others() {
    let mut outputs = Vec::new();
    for number in 0..20 {
        let target = Target { in_flight: 4, ..Target::default() };
        target.is_away.store(number % 2 == 0, Relaxed);
        outputs.push(start(&target, &[]));
    }
    let began = Instant::now();
    for output in &outputs {
        let stream = output.events.clone();
        tokio::spawn(async move {
            for number in 0..500 {
                if stream.send(vec![event(number)]).await.is_err() {
                    return;
                }
            }
        });
    }
    let alive = || outputs.iter().skip(1).step_by(2);
    until(|| alive().all(|output| output.target.ids().len() == 500)).await;
    // 50 batches of 5 ms each, one after the other, would take this long.
    assert!(began.elapsed() < Duration::from_millis(50 * 5 + 100), "{:?}", began.elapsed());
    assert!(outputs.iter().step_by(2).all(|output| output.target.ids().is_empty()));
}

#[tokio::test(start_paused = true)]
async fn an_event_that_a_target_cannot_process_does_not_hold_up_the_others() {
    let target = Target { in_flight: 4, unprocessable: Some("77"), ..Target::default() };
    let output = start(&target, &[]);
    for number in 0..500 {
        output.events.send(vec![event(number)]).await.unwrap();
    }
    until(|| output.progress.report().position.as_deref() == Some("499")).await;
    let refused = output.progress.report().refused;
    assert_eq!((target.ids().len(), refused.len(), refused[0].0.as_str()), (499, 1, "77"));
}

#[tokio::test(start_paused = true)]
async fn no_event_is_refused_because_one_of_two_servers_behind_a_load_balancer_is_down() {
    for in_flight in [1, 4] {
        let target = Target { in_flight, alternating: Some(Arc::default()), ..Target::default() };
        let output = start(&target, &[]);
        for number in 0..500 {
            output.events.send(vec![event(number)]).await.unwrap();
        }
        until(|| output.progress.report().position.as_deref() == Some("499")).await;
        assert_eq!(
            (target.ids().len(), output.progress.report().refused.len()),
            (500, 0),
            "{in_flight} in flight"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn an_output_that_keeps_the_order_also_continues_without_an_event_that_always_fails() {
    let target = Target { in_flight: 1, unprocessable: Some("77"), ..Target::default() };
    let output = start(&target, &[]);
    for number in 0..500 {
        output.events.send(vec![event(number)]).await.unwrap();
    }
    until(|| output.progress.report().position.as_deref() == Some("499")).await;
    let refused = output.progress.report().refused;
    assert_eq!((refused.len(), refused[0].0.as_str()), (1, "77"));
    let others = (0..500).filter(|number| *number != 77).map(|number: u64| number.to_string());
    assert_eq!(target.ids(), others.collect::<Vec<_>>());
}

/// A target that holds events until they are flushed.
#[derive(Debug, Clone, Copy)]
struct Holding {
    flush: fn() -> Result<usize, Outcome>,
    is_holding: bool,
}

impl Output for Holding {
    fn validate(&self) -> anyhow::Result<()> {
        Ok(())
    }

    fn format(&self) -> Box<dyn Encode> {
        Box::new(Json)
    }

    fn limits(&self) -> BatchLimits {
        BatchLimits { in_flight: 1, ..LIMITS }
    }

    fn connect(&self) -> anyhow::Result<Box<dyn Sink>> {
        Ok(Box::new(*self))
    }
}

#[tonic::async_trait]
impl Sink for Holding {
    async fn send(&mut self, batch: &Batch) -> Vec<Outcome> {
        self.is_holding = true;
        batch.answer_all(&Outcome::Held)
    }

    async fn check(&mut self) -> Result<(), String> {
        Ok(())
    }

    fn flush_at(&self) -> Option<Instant> {
        self.is_holding.then(Instant::now)
    }

    async fn flush(&mut self) -> Result<usize, Outcome> {
        self.is_holding = false;
        (self.flush)()
    }
}

/// Sends one event to a target that holds it, until the target loses it or `stop`.
async fn hold(
    flush: fn() -> Result<usize, Outcome>,
    progress: Arc<Progress>,
    stop: CancellationToken,
) -> End {
    let (events, receiver) = mpsc::channel(2);
    events.send(vec![event(1)]).await.unwrap();
    Engine::new(Arc::new(Holding { flush, is_holding: false }), Vec::new(), progress)
        .run(receiver, stop)
        .await
}

#[tokio::test(start_paused = true)]
async fn an_output_shows_why_its_target_lost_events_until_it_has_stored_some() {
    let (progress, stop) = (Progress::new(0, OutputMetrics::default()), CancellationToken::new());
    let end = hold(|| Err(Outcome::Pause("no permission".to_owned())), progress.clone(), stop.clone()).await;
    let End::Lost(outcome) = end else { panic!("{end:?}") };
    progress.record_loss(outcome);
    progress.update(None, &OutputActivity::Sending);
    assert_eq!(progress.report().activity, OutputActivity::Paused { why: "no permission".to_owned() });

    let running = tokio::spawn(hold(|| Ok(1), progress.clone(), stop.clone()));
    until(|| progress.report().position.as_deref() == Some("1")).await;
    assert_eq!(progress.report().activity, OutputActivity::Sending);
    stop.cancel();
    assert_eq!(running.await.unwrap(), End::Stopped);
}

#[tokio::test(start_paused = true)]
async fn events_that_a_target_held_are_read_again_if_the_request_ends_unexpectedly() {
    let progress = Progress::new(0, OutputMetrics::default());
    let end = hold(|| panic!("a fault"), progress.clone(), CancellationToken::new()).await;
    assert!(matches!(end, End::Lost(_)), "{end:?}");
    assert_eq!(progress.report().position, None);
}

#[tokio::test(start_paused = true)]
async fn a_stopping_output_waits_for_the_last_answer_and_reports_it() {
    let output = start(&Target::default(), &[]);
    output.events.send(vec![event(7)]).await.unwrap();
    sleep(Duration::from_millis(22)).await;
    output.stop.cancel();
    assert_eq!(output.task.await.unwrap(), End::Stopped);
    let report = output.progress.report();
    assert_eq!((report.position.as_deref(), report.delivered), (Some("7"), 1));
}

#[tokio::test(start_paused = true)]
async fn an_output_gets_only_the_types_that_it_selects() {
    let output = start(&Target::default(), &["breaker"]);
    output.events.send(vec![event(1)]).await.unwrap();
    until(|| output.progress.report().position.as_deref() == Some("1")).await;
    assert!(output.target.ids().is_empty());
}

#[tokio::test(start_paused = true)]
async fn an_output_of_decisions_gets_an_event_for_each_that_an_import_has_extended() {
    let new_end = serde_json::json!({
        "verb": "block", "origin": "import", "expires_at": "2026-01-01T12:10:00.000000+0000",
        "targets": ["192.0.2.7", "192.0.2.8"], "ids": [format!("{:032x}", 7), format!("{:032x}", 8)],
    });
    let counts =
        serde_json::json!({ "made": 0, "prolonged": 2, "unchanged": 0, "refused": 0, "new_ends": [new_end] });
    let import = || crate::format::samples::event("import", &counts);
    for (types, expected) in [(&["decision"][..], &["41.2+1", "41.2+2", "1"][..]), (&[], &["41.2", "1"])] {
        let output = start(&Target::default(), types);
        output.events.send(vec![import(), event(1)]).await.unwrap();
        until(|| output.target.ids().contains(&"1".to_owned())).await;
        assert_eq!(output.target.ids(), expected);
    }
    let mut command = Vec::new();
    let valkey = crate::format::ValkeyCommand { prefix: "netguard".into() };
    valkey.encode(&import().extensions()[1], &mut command).unwrap();
    let command = String::from_utf8(command).unwrap();
    assert!(
        command.contains("netguard:blocked:192.0.2.8") && command.ends_with("\r\n1767269400000\r\n"),
        "{command}"
    );
}
