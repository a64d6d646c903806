//! Tests the uplink against the fake coordinator, over mutual TLS.

use super::*;
use netguard_client::testing::{
    Ca,
    coordinator::{FakeCoordinator, OpenCall},
};
use netguard_proto::v1::{EvidenceBatch, LearningInstruction, Samples, SensorMessage, sensor_message};
use tokio_stream::StreamExt as _;
use tonic::{Status, codegen::BoxStream};

const TIMEOUT: Duration = Duration::from_secs(180);

type Instructions = mpsc::Sender<Result<SensorInstruction, Status>>;

/// Returns the next batch. Fails on a hello, which would mean that the sensor connected again.
async fn batch(messages: &mut BoxStream<SensorMessage>) -> EvidenceBatch {
    let message = tokio::time::timeout(TIMEOUT, messages.next()).await.unwrap().unwrap().unwrap();
    let Some(sensor_message::Of::Batch(batch)) = message.of else { panic!("{message:?}") };
    batch
}

/// A running uplink, and the streams that it opens to the coordinator.
struct Scene {
    updates: mpsc::Sender<UplinkUpdate>,
    accepted: mpsc::UnboundedReceiver<OpenCall<SensorMessage, SensorInstruction>>,
    dropped: DropCounters,
    drain: Drain,
    /// The uplink ends without them.
    _senders: (watch::Sender<Arc<Identity>>, watch::Sender<WatchedInterfaces>),
}

impl Scene {
    async fn start() -> Self {
        Self::with(None).await
    }

    async fn with(link: Option<SensorLink>) -> Self {
        let ca = Ca::new();
        let sensor = ca.agent("web-1");
        let coordinator = FakeCoordinator::start(Some(&ca));
        let endpoints = Endpoints::new(vec![coordinator.address.to_string()]).unwrap();
        let accepted = coordinator.accept("StreamEvidence");
        let drain = Drain::new();

        let (identity_sender, identity) = watch::channel(Arc::new(sensor));
        let (watched_sender, watched) = watch::channel(WatchedInterfaces::default());
        let (dropped, metrics) = (DropCounters::unregistered(), UplinkMetrics::default());
        let uplink = Uplink::new(endpoints, identity, watched, 1 << 20, dropped.clone(), metrics);
        let (updates, received_updates) = mpsc::channel(1);
        drain.spawn(uplink.with_sensor(link).run(received_updates, drain.clone()));
        Self { updates, accepted, dropped, drain, _senders: (identity_sender, watched_sender) }
    }

    /// Waits for the next stream, gives it unlimited credit, and returns it with its hello.
    async fn hello(&mut self) -> (SensorHello, BoxStream<SensorMessage>, Instructions) {
        let accepted = tokio::time::timeout(TIMEOUT, self.accepted.recv()).await;
        let OpenCall { requests: mut messages, answers: instructions } = accepted.unwrap().unwrap();
        let hello = messages.next().await.unwrap().unwrap();
        let Some(sensor_message::Of::Hello(hello)) = hello.of else { panic!("{hello:?}") };
        let of = Some(sensor_instruction::Of::Credit(Credit { limit: u64::MAX, ..Credit::default() }));
        instructions.send(Ok(SensorInstruction { of, ..SensorInstruction::default() })).await.unwrap();
        (hello, messages, instructions)
    }
}

#[tokio::test]
async fn samples_wait_for_a_coordinator_that_reads_them_and_a_pause_lasts_at_most_a_day() {
    let ((samples, messages), (paused_until, mut pause)) = (mpsc::channel(1), watch::channel(None));
    let link = SensorLink {
        is_node: watch::Sender::default(),
        standing: watch::Sender::default(),
        learning: watch::Sender::default(),
        paused_until,
        packet_requests: mpsc::channel(1).0,
        messages,
        settings: Default::default(),
        services: watch::Sender::default(),
    };
    let sample = sensor_message::Of::Samples(Samples { batch: vec![1] });
    samples.send(sample.clone()).await.unwrap();
    let mut scene = Scene::with(Some(link)).await;
    let (hello, mut messages, instructions) = scene.hello().await;
    assert!(hello.reads_models);
    let instruct =
        |of| instructions.send(Ok(SensorInstruction { of: Some(of), ..SensorInstruction::default() }));

    instruct(sensor_instruction::Of::PausedFor(u64::MAX)).await.unwrap();
    let until = pause.wait_for(Option::is_some).await.unwrap().unwrap();
    assert!(until <= std::time::Instant::now() + Duration::from_secs(86_400));
    scene
        .updates
        .send(UplinkUpdate { conditions: vec!["capture.blind"], ..UplinkUpdate::default() })
        .await
        .unwrap();
    batch(&mut messages).await;

    instruct(sensor_instruction::Of::Learning(LearningInstruction::default())).await.unwrap();
    assert_eq!(messages.next().await.unwrap().unwrap().of, Some(sample));
    scene.drain.start();
}

#[tokio::test]
async fn an_unknown_instruction_is_counted_and_reported_and_the_stream_continues() {
    let mut scene = Scene::start().await;
    let (_, mut messages, instructions) = scene.hello().await;
    instructions.send(Ok(SensorInstruction::default())).await.unwrap();
    // Every change of the conditions makes a batch.
    for blind in [true, false].into_iter().cycle() {
        let conditions = if blind { vec!["capture.blind"] } else { vec![] };
        scene.updates.send(UplinkUpdate { conditions, ..UplinkUpdate::default() }).await.unwrap();
        if batch(&mut messages).await.conditions.iter().any(|condition| condition == "version.old") {
            break;
        }
    }
    assert_eq!(scene.dropped.get("uplink", "unknown_instruction"), 1);
    scene.drain.start();
}

#[tokio::test]
async fn a_host_whose_logs_are_received_is_named_in_a_new_hello() {
    let mut scene = Scene::start().await;
    let (first, _messages, _instructions) = scene.hello().await;
    assert_eq!(first.log_hosts.len(), 0);
    let log_hosts = vec!["10.9.0.7".parse().unwrap()];
    scene.updates.send(UplinkUpdate { log_hosts, ..UplinkUpdate::default() }).await.unwrap();
    let (second, ..) = scene.hello().await;
    assert_eq!(second.log_hosts, [vec![10, 9, 0, 7]]);
    scene.drain.start();
}
