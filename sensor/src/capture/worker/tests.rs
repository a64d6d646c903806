#![allow(clippy::unwrap_used, reason = "a panic is the report")]

use super::*;
use crate::{frame::Frame, pipeline::PipelineSettings};
use netguard_core::subject::Subject;
use netguard_daemon::metrics::{
    DropCounters,
    prometheus_client::{encoding::text::encode, registry::Registry},
};
use netguard_detect::{flow::FlowLimits, packet::LinkType};
use std::net::{IpAddr, Ipv4Addr};

fn records(subjects: std::ops::Range<u32>) -> Vec<EvidenceRecord> {
    subjects
        .map(|number| {
            let subject = Subject::Source(IpAddr::V4(Ipv4Addr::from(number)));
            EvidenceRecord::new(subject, Timestamp::from_secs(1), Timestamp::from_secs(2))
        })
        .collect()
}

/// Connections of a worker without a supervisor.
fn connections(updates: mpsc::Sender<UplinkUpdate>, metrics: CaptureMetrics) -> Connections {
    Connections {
        commands: std_mpsc::channel().1,
        wake: Wake::new().unwrap(),
        reports: std_mpsc::channel().0,
        wake_supervisor: Wake::new().unwrap(),
        updates,
        recording: None,
        summaries: false,
        baseline_file: None,
        content: watch::channel(LoadedContent::default()).1,
        stop: Arc::default(),
        metrics,
    }
}

/// An Ethernet frame with a TCP SYN to one of our servers.
fn syn(source: u32) -> [u8; 54] {
    let mut frame = [0; 54];
    frame[12..14].copy_from_slice(&[8, 0]);
    frame[14..24].copy_from_slice(&[0x45, 0, 0, 40, 0, 0, 0, 0, 64, 6]);
    frame[26..30].copy_from_slice(&source.to_be_bytes());
    frame[30..34].copy_from_slice(&[192, 0, 2, 2]);
    frame[34..38].copy_from_slice(&[0xc3, 0x50, 0, 80]);
    frame[46..48].copy_from_slice(&[0x50, 0x02]);
    frame
}

#[test]
fn the_gauge_shows_a_flow_emergency_until_it_ends() {
    const CAPACITY: u32 = 256;
    let metrics = CaptureMetrics::new(DropCounters::unregistered());
    let mut registry = Registry::with_prefix("netguard");
    metrics.register(&mut registry);
    let gauge = || {
        let mut text = String::new();
        encode(&mut text, &registry).unwrap();
        let found = text.lines().find_map(|line| line.strip_prefix("netguard_sensor_flow_emergency "));
        found.unwrap().to_owned()
    };
    let (updates, mut uplink) = mpsc::channel(64);
    let flows = FlowLimits { max_embryonic: CAPACITY as usize, ..FlowLimits::default() };
    let pipeline = Pipeline::new(PipelineSettings { flows, ..PipelineSettings::replay() });
    let mut worker = Worker::new(0, connections(updates, metrics.clone()), pipeline, 7);
    let mut sources = 0x0a00_0000..;
    let mut flood = |worker: &mut Worker, second: u64, count: u32| {
        let at = Timestamp::from_secs(second);
        for source in sources.by_ref().take(count as usize) {
            worker.pipeline.push(&Frame::new(at, LinkType::Ethernet, &syn(source), 54));
        }
        worker.flush(at);
    };
    let mut reported = || {
        let mut conditions = None;
        while let Ok(cut) = uplink.try_recv() {
            conditions = Some(cut.conditions);
        }
        conditions
    };

    flood(&mut worker, 1, CAPACITY);
    assert_eq!(gauge(), "0", "full, but no flow was evicted");
    flood(&mut worker, 2, CAPACITY);
    assert_eq!((gauge(), reported()), ("1".to_owned(), Some(vec!["flow.emergency"])));
    for second in 3..60 {
        flood(&mut worker, second, 1);
    }
    assert_eq!((gauge(), reported()), ("0".to_owned(), Some(Vec::new())));

    flood(&mut worker, 60, 2 * CAPACITY);
    assert_eq!(gauge(), "1");
    drop(worker);
    assert_eq!(gauge(), "0", "the emergency ends with the worker");
}

#[test]
fn evidence_for_a_slow_uplink_is_merged_bounded_and_counted() {
    let (updates, mut uplink) = mpsc::channel(1);
    let connections = connections(updates, CaptureMetrics::new(DropCounters::unregistered()));
    let mut worker = Worker::new(0, connections, Pipeline::new(PipelineSettings::replay()), 7);
    let at = Timestamp::from_secs(2);
    worker.send_update(at, records(0..1), Vec::new());
    for _ in 0..3 {
        worker.send_update(at, records(0..1_000), vec![("flow.evicted_embryonic", 5)]);
    }
    worker.send_update(at, records(1_000..3_000), Vec::new());
    assert_eq!(worker.pending.len(), MAX_PENDING);
    assert_eq!(uplink.try_recv().unwrap().records.len(), 1);
    worker.send_update(at, Vec::new(), Vec::new());
    let cut = uplink.try_recv().unwrap();
    assert_eq!(cut.records.len(), MAX_PENDING);
    assert_eq!(cut.losses, [("flow.evicted_embryonic", 15), ("capture.uplink_slow", 3_000 - 1_024)]);
}

#[tokio::test]
async fn honeytokens_of_the_uplink_apply_at_once_and_a_use_waits_for_a_slow_uplink() {
    use netguard_core::honeytoken::{Honeytokens, digest};
    let directory = tempfile::tempdir().unwrap();
    let (content, _link) = crate::content::SensorContent::open(directory.path()).await;
    let (updates, mut uplink) = mpsc::channel(1);
    let mut connections = connections(updates, CaptureMetrics::new(DropCounters::unregistered()));
    connections.content = content.for_capture();
    let settings = PipelineSettings {
        application: Some(Default::default()),
        checksums: crate::pipeline::ChecksumPolicy::Ignore,
        ..PipelineSettings::replay()
    };
    let mut worker = Worker::new(0, connections, Pipeline::new(settings), 7);
    let (honeytokens, pass_on) = content.honeytokens();
    honeytokens.send_replace(Arc::new(Honeytokens::new([digest(b"k3vq7zt2mxw5hb4r")], [])));
    drop(honeytokens);
    pass_on.await;
    worker.handle_commands();

    let at = Timestamp::from_secs(2);
    worker.send_update(at, records(0..1), Vec::new());
    let query = b"\0\x01\x01\0\0\x01\0\0\0\0\0\0\x10k3vq7zt2mxw5hb4r\0\0\x01\0\x01";
    let packet =
        netguard_testkit::packets::udp(([192, 0, 2, 7].into(), 50_000), ([192, 0, 2, 2].into(), 53), query);
    worker.pipeline.push(&Frame::new(at, LinkType::RawIp, &packet, packet.len().try_into().unwrap()));
    for events in [0, 1] {
        assert_eq!(worker.flush(at), events == 1, "the worker may sleep only after it has sent the use");
        assert_eq!(uplink.try_recv().unwrap().events.len(), events);
    }
}
