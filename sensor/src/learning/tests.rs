use super::{hour::Hour, minute::start_of, scorer::MAX_FINDINGS, *};
use crate::{
    content::LoadedContent,
    frame::{Checksum, Frame},
    pipeline::{Pipeline, PipelineSettings},
};
use netguard_core::{
    evidence::{EvidenceRecord, Fact, MonitoredAddresses},
    subject::Subject,
    time::Timestamp,
};
use netguard_daemon::metrics::DropCounters;
use netguard_detect::{evidence::MonitoredNetworks, packet::LinkType};
use netguard_evidence::{EvidenceQueue, UplinkUpdate, WatchedInterfaces};
use netguard_learn::{Batch, Digests, Measure, Model, Sample, Training, made_up, read_frames, train};
use netguard_proto::v1::{LearningInstruction, sensor_message};
use netguard_testkit::frame::Route;
use std::{
    net::{IpAddr, Ipv4Addr},
    ops::Range,
    sync::{Arc, LazyLock},
    time::Duration,
};
use tokio::{
    sync::{mpsc, watch},
    time::Instant,
};

const HOST: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 2);
const CLIENT: Ipv4Addr = Ipv4Addr::new(81, 2, 3, 4);
const HOUR: u32 = 480_000;
const ENOUGH_MINUTES: [u32; 10] = [0, 5, 10, 15, 20, 25, 30, 35, 40, 45];

pub(crate) fn model(version: u64, threshold: u32) -> Arc<Model> {
    static MODEL: LazyLock<Model> = LazyLock::new(|| {
        train(made_up::fleet(12, 0..10, 6), Training { short: true, ..Training::new(1) }).unwrap().model
    });
    Arc::new(MODEL.clone().with(version, threshold))
}

fn at(minute: u32) -> Timestamp {
    start_of(HOUR * 60 + minute)
}

fn pipeline() -> Pipeline {
    let own = MonitoredAddresses {
        addresses: [HOST.into()].into(),
        networks: vec!["10.0.0.0/16".parse().unwrap()],
    };
    Pipeline::new(PipelineSettings::live(MonitoredNetworks::Known(own), 1))
}

fn scoring(model: Option<Arc<Model>>) -> Pipeline {
    let mut pipeline = pipeline();
    pipeline.set_scorer(Scorer::for_replay(model, true));
    pipeline
}

fn send(pipeline: &mut Pipeline, at: Timestamp, [from, to]: [Ipv4Addr; 2], ports: [u16; 2], bytes: usize) {
    let route = Route { mac_addresses: Some([[2; 6], [4; 6]]), ..Route::between(from, to) };
    let bytes = route.udp(ports, &vec![0; bytes]);
    let mut frame = Frame::new(at, LinkType::Ethernet, &bytes, bytes.len().try_into().unwrap());
    frame.checksum = Checksum::Trusted;
    pipeline.push(&frame);
}

fn probe(pipeline: &mut Pipeline, minute: u32, ends: [Ipv4Addr; 2], ports: Range<u16>) {
    ports.for_each(|port| send(pipeline, at(minute), ends, [50_000, 2_000 + port], 10));
}

/// Flushes at each deadline until the pipeline is idle, and returns the findings.
fn settle(pipeline: &mut Pipeline) -> Vec<EvidenceRecord> {
    let records = std::iter::from_fn(|| pipeline.next_deadline().map(|due| pipeline.flush(due)));
    records.flatten().filter(|record| record.counters.get(Fact::UnusualHour) > 0).collect()
}

fn samples(pipeline: &mut Pipeline) -> Vec<Sample> {
    settle(pipeline);
    pipeline.take_batches().into_iter().flat_map(|batch| batch.samples).collect()
}

#[test]
fn the_tenth_unusual_minute_of_an_hour_is_reported_once() {
    for (threshold, expected) in [(0, vec![9, 21]), (u32::MAX, vec![])] {
        let mut pipeline = scoring(Some(model(3, threshold)));
        let findings = (0..24).map(|step| {
            probe(&mut pipeline, 5 * step, [CLIENT, HOST], 0..20);
            settle(&mut pipeline)
        });
        let findings: Vec<_> = findings.collect();
        assert_eq!((0..24).filter(|step| !findings[*step].is_empty()).collect::<Vec<_>>(), expected);
        for finding in findings.concat() {
            assert_eq!(
                (finding.subject, finding.destinations),
                (Subject::Source(CLIENT.into()), vec![HOST.into()])
            );
            assert!(
                finding.peer.starts_with("model 3: ") && finding.peer.contains("usually"),
                "{}",
                finding.peer
            );
        }
    }
}

#[test]
fn if_everything_is_unusual_findings_are_limited_and_monitored_hosts_come_first() {
    let mut pipeline = scoring(Some(model(1, 0)));
    let [.., findings] = ENOUGH_MINUTES.map(|minute| {
        (1..100).for_each(|last| probe(&mut pipeline, minute, [[8, 0, 0, last].into(), HOST], 0..8));
        probe(&mut pipeline, minute, [HOST, CLIENT], 0..8);
        settle(&mut pipeline)
    });
    assert_eq!((findings.len(), &findings[0].subject), (MAX_FINDINGS, &Subject::Source(HOST.into())));
}

#[test]
fn forged_sources_leave_room_for_monitored_hosts() {
    for (first_forged, monitored) in [(CLIENT, [10, 0, 200, 1].into()), ([10, 0, 1, 0].into(), HOST)] {
        let mut pipeline = scoring(None);
        for forged in (first_forged.to_bits()..).take(5_000) {
            probe(&mut pipeline, 0, [forged.into(), HOST], 0..1);
        }
        probe(&mut pipeline, 0, [monitored, CLIENT], 0..8);
        let addresses: Vec<_> = samples(&mut pipeline).iter().map(|sample| sample.address).collect();
        assert_eq!(addresses, [Digests::new(Scorer::REPLAY_KEY).address(monitored.into())]);
        assert!(pipeline.counters()["models.table_full"].0 > 3_000);
    }
}

#[test]
fn a_full_hour_keeps_monitored_and_unusual_addresses() {
    let (mut hour, address) = (Hour::default(), |last: u8| IpAddr::from([8, 0, 0, last]));
    for last in 0..10 {
        hour.add(address(last), last == 0, 1, 10 + u32::from(last));
    }
    assert_eq!(hour.trim(2), 8);
    assert_eq!([0, 8, 9].map(|last| hour.add(address(last), false, 2, 1).score.peak()), [10, 1, 19]);
}

#[test]
fn a_long_flow_and_its_packets_count_once() {
    let mut pipeline = scoring(None);
    for step in 0..300 {
        let now = at(0).saturating_add(Duration::from_secs(15) * step);
        pipeline.flush(now);
        send(&mut pipeline, now, [HOST, CLIENT], [50_000, 2_000], 30_000);
        send(&mut pipeline, now, [CLIENT, HOST], [2_000, 50_000], 10);
    }
    let samples = samples(&mut pipeline);
    let total = |measure: Measure| samples.iter().map(|it| measure.value(&it.window.vector)).sum::<u64>();
    assert_eq!((samples.len(), total(Measure::Flows), total(Measure::PacketsSent)), (3, 1, 300));
}

#[test]
fn a_quiet_host_has_enough_windows_after_three_days() {
    let mut pipeline = scoring(None);
    for minute in (0..3 * 1_440).step_by(4) {
        probe(
            &mut pipeline,
            minute,
            if minute % 720 == 0 { [HOST, [81, 2, 3, 5].into()] } else { [CLIENT, HOST] },
            0..1,
        );
        settle(&mut pipeline);
    }
    let samples = samples(&mut pipeline);
    assert!(samples.iter().all(|it| it.window.day.is_some() && !it.window.is_busy()));
    assert_eq!(netguard_learn::Progress::of(&samples).missing(), None);
}

#[test]
fn a_silent_week_and_traffic_between_strangers_teach_nothing() {
    const WEEK: u32 = 7 * 24 * 60;
    let mut pipeline = scoring(None);
    for minute in [0, WEEK] {
        probe(&mut pipeline, minute, [CLIENT, HOST], 0..8);
        probe(&mut pipeline, minute, [[8, 0, 0, 1].into(), CLIENT], 0..8);
        settle(&mut pipeline);
    }
    let minutes: Vec<_> = samples(&mut pipeline).iter().map(|it| it.minute - HOUR * 60).collect();
    assert_eq!(minutes, [1, WEEK + 1]);
}

#[test]
fn samples_of_a_file_include_open_flows_and_are_stored_once() {
    let directory = tempfile::tempdir().unwrap();
    let offline = Offline::open(Some(directory.path()), None).unwrap();
    for mut pipeline in [pipeline(), pipeline()] {
        offline.attach(&mut pipeline);
        probe(&mut pipeline, 0, [CLIENT, HOST], 0..8);
        pipeline.finish();
        offline.finish(&mut pipeline).unwrap();
    }
    let files: Vec<_> = directory.path().read_dir().unwrap().map(|file| file.unwrap().path()).collect();
    let [file] = files.as_slice() else { panic!("{files:?}") };
    let bytes = std::fs::read(file).unwrap();
    assert_eq!(read_frames(&bytes).map(|batch| batch.unwrap().samples.len()).collect::<Vec<_>>(), [1]);
    assert!(Offline::open(None, Some(file)).unwrap_err().to_string().starts_with("cannot use the model"));
}

/// The task of a running sensor with two threads, and the uplink's ends of its channels.
struct Live {
    threads: [Pipeline; 2],
    instruction: watch::Sender<LearningInstruction>,
    content: watch::Receiver<LoadedContent>,
    updates: mpsc::Receiver<UplinkUpdate>,
    messages: mpsc::Receiver<sensor_message::Of>,
}

/// Clocks that follow the paused time of a test.
fn clocks<const HOURS_SET_BACK: u32>() -> (Timestamp, Timestamp) {
    thread_local!(static START: Instant = Instant::now());
    let passed = START.with(Instant::elapsed);
    (at(0).saturating_add(passed), start_of((HOUR - HOURS_SET_BACK) * 60).saturating_add(passed))
}

impl Live {
    async fn start(models: Models, clocks: fn() -> (Timestamp, Timestamp)) -> Self {
        let (loaded, content) = watch::channel(LoadedContent { models, ..LoadedContent::default() });
        let (instruction, dropped) = (watch::Sender::default(), DropCounters::unregistered());
        let ((evidence, updates), (sent, messages)) = (EvidenceQueue::new(dropped.clone()), mpsc::channel(8));
        let watched = watch::channel(WatchedInterfaces {
            interfaces: vec!["eth0".into()],
            ..WatchedInterfaces::default()
        })
        .1;
        let task = LearningTask {
            instruction: instruction.subscribe(),
            content: loaded,
            watched,
            evidence,
            messages: sent,
            threads: 2,
            max_initiators: MAX_INITIATORS,
            clocks,
            metrics: LearningMetrics::default(),
            dropped,
        };
        tokio::spawn(task.run());
        let mut live = Self { threads: [pipeline(), pipeline()], instruction, content, updates, messages };
        live.instruct(&Scorer::REPLAY_KEY).await;
        live
    }

    async fn instruct(&mut self, key: &[u8]) {
        self.instruction.send_replace(LearningInstruction { key: key.to_vec(), one_in: 1 });
        let content = self.content.wait_for(|it| it.minutes.is_none() == key.is_empty()).await.unwrap();
        self.threads.iter_mut().for_each(|thread| thread.set_content(content.clone()));
    }

    /// Gives each thread too few flows for a window.
    fn probe(&mut self, minute: u32) {
        for (thread, ports) in self.threads.iter_mut().zip([0..5, 5..10]) {
            probe(thread, minute, [CLIENT, HOST], ports);
            assert_eq!(settle(thread), []);
        }
    }

    async fn batch(&mut self) -> Batch {
        let Some(sensor_message::Of::Samples(samples)) = self.messages.recv().await else {
            panic!("no samples")
        };
        Batch::from_bytes(&samples.batch).unwrap()
    }
}

#[tokio::test(start_paused = true)]
async fn threads_are_merged_both_models_score_each_hour_and_only_the_active_one_reports() {
    let mut live =
        Live::start(Models { active: Some(model(1, 0)), shadow: Some(model(2, 0)) }, clocks::<0>).await;
    let mut one_thread = scoring(None);
    for minute in ENOUGH_MINUTES {
        live.probe(minute);
        probe(&mut one_thread, minute, [CLIENT, HOST], 0..10);
        assert_eq!(
            live.batch().await,
            Batch { samples: samples(&mut one_thread), hours: vec![], windows_seen: 1 }
        );
    }
    let findings = live.updates.recv().await.unwrap().records;
    assert_eq!(findings.iter().map(|it| &it.peer[..7]).collect::<Vec<_>>(), ["model 1"]);

    let hours = [live.batch().await.hours, live.batch().await.hours].concat();
    let hours: Vec<_> =
        hours.iter().map(|it| (it.hour - HOUR, it.version, it.addresses, it.highest.len())).collect();
    assert_eq!(hours, [(0, 1, 1, 1), (0, 2, 1, 1), (1, 1, 0, 0), (1, 2, 0, 0)]);
}

#[tokio::test(start_paused = true)]
async fn nothing_is_measured_while_models_are_off() {
    let mut live = Live::start(Models::default(), clocks::<0>).await;
    live.instruct(&[]).await;
    live.probe(0);
    assert!(!live.threads[0].counters().contains_key("models.queue_full"));
    live.instruct(&[7; 32]).await;
    live.probe(10);
    let sample = live.batch().await.samples.remove(0);
    assert_eq!(
        (sample.minute, sample.address),
        (HOUR * 60 + 11, Digests::new([7; 32]).address(CLIENT.into()))
    );
}

#[tokio::test(start_paused = true)]
async fn samples_and_hours_follow_a_clock_that_was_set_back() {
    let mut live = Live::start(Models { active: None, shadow: Some(model(1, 0)) }, clocks::<48>).await;
    live.probe(0);
    assert_eq!(live.batch().await.samples[0].hour(), HOUR - 48);
    assert_eq!(live.batch().await.hours[0].hour, HOUR - 48);
}
