//! From frames to the baseline of a monitored host, and to evidence of a deviation from it, also after a restart.
#![allow(clippy::unwrap_used, reason = "a test: a panic is its report")]

use crate::frames::packets::{ethernet, udp};
use netguard_core::{
    evidence::{EvidenceRecord, Fact, MonitoredAddresses},
    subject::Subject,
    time::Timestamp,
};
use netguard_detect::{evidence::MonitoredNetworks, memory::MemoryLimit, packet::LinkType};
use netguard_sensor::{
    capture::Frame,
    pipeline::{Pipeline, PipelineSettings},
};
use std::time::Duration;

const HOST: [u8; 4] = [10, 0, 0, 1];
const WINDOW: Duration = Duration::from_secs(300);
/// Length of a packet that segmentation offload joined: almost 64 KiB, of which only the beginning is captured.
const JOINED: u16 = 65_000;

/// Returns the beginning of an Ethernet frame with a datagram over IPv4.
fn datagram(to: [u8; 4], length: u16) -> Vec<u8> {
    let payload = vec![0; usize::from(length) - 28];
    let mut frame = ethernet(&udp((HOST.into(), 40_000), (to.into(), 443), &payload));
    frame.truncate(62);
    frame
}

fn send(pipeline: &mut Pipeline, to: [u8; 4], length: u16, count: u32, at: Timestamp) {
    let frame = datagram(to, length);
    for _ in 0..count {
        pipeline.push(&Frame::new(at, LinkType::Ethernet, &frame, u32::from(length) + 14));
    }
}

#[test]
fn data_theft_after_a_week_of_learning_is_evidence_also_after_a_restart() {
    let own = MonitoredAddresses { addresses: [HOST.into()].into(), networks: Vec::new() };
    let settings =
        PipelineSettings::for_memory_limit(MemoryLimit::default(), MonitoredNetworks::Known(own), 1);
    let mut pipeline = Pipeline::new(settings.clone());
    let mut now = Timestamp::from_secs(1_700_000_000);
    let sent = |records: Vec<EvidenceRecord>| -> u64 {
        let of_host = records.iter().filter(|record| record.subject == Subject::Source(HOST.into()));
        of_host.map(|record| record.counters.get(Fact::Upload)).sum()
    };
    for _ in 0..8 * 288 {
        send(&mut pipeline, [198, 51, 100, 9], 200, 3, now);
        now = now.saturating_add(WINDOW);
        assert_eq!(sent(pipeline.flush(now)), 0);
    }
    let encoded = pipeline.encode_baselines().unwrap().unwrap();
    let mut pipeline = Pipeline::new(settings.clone());
    pipeline.load_baselines(&encoded, &settings).unwrap();
    pipeline.flush(now);
    send(&mut pipeline, [203, 0, 113, 7], JOINED, 12_000, now);
    pipeline.advance(now.saturating_add(Duration::from_secs(60)));
    now = now.saturating_add(WINDOW);
    assert!(
        pipeline.next_deadline().is_some_and(|due| due <= now),
        "it is reported although no more traffic follows"
    );
    let reported = sent(pipeline.flush(now));
    let mib = (u64::from(JOINED) * 12_000) >> 20;
    assert!(reported.abs_diff(mib) <= 1, "{reported} of {mib}");
    assert!(pipeline.load_baselines(&encoded[..encoded.len() / 2], &settings).is_err());
}
