//! Transactions that are not taken wait up to a limit. Those beyond it are dropped and counted.
#![allow(clippy::unwrap_used, reason = "a test: a panic is its report")]

use crate::frames::packets::{ethernet, udp};
use netguard_core::time::Timestamp;
use netguard_detect::{application::ApplicationLimits, packet::LinkType};
use netguard_sensor::{
    capture::Frame,
    pipeline::{Pipeline, PipelineSettings},
};
use std::net::Ipv4Addr;

/// The limit of one capture thread.
const MAX_TRANSACTIONS: usize = 65_536;
const BEYOND: usize = 4_321;

/// Returns a frame with a DNS query: always the same client, resolver and name.
fn question(id: u16) -> Vec<u8> {
    let mut dns = id.to_be_bytes().to_vec();
    dns.extend([1, 0, 0, 1, 0, 0, 0, 0, 0, 0]);
    dns.extend(b"\x03www\x07example\x00\x00\x01\x00\x01");
    ethernet(&udp((Ipv4Addr::new(192, 0, 2, 7), 40_000), (Ipv4Addr::new(192, 0, 2, 53), 53), &dns))
}

#[test]
fn transactions_wait_up_to_their_limit_and_the_rest_is_counted() {
    let settings =
        PipelineSettings { application: Some(ApplicationLimits::default()), ..PipelineSettings::replay() };
    let mut pipeline = Pipeline::new(settings);
    let at = Timestamp::from_secs(1_700_000_000);
    let query = |pipeline: &mut Pipeline, questions: usize| {
        for number in 0..questions {
            let frame = question(u16::try_from(number % 65_536).unwrap());
            let length = u32::try_from(frame.len()).unwrap();
            pipeline.push(&Frame::new(at, LinkType::Ethernet, &frame, length));
        }
    };

    query(&mut pipeline, MAX_TRANSACTIONS);
    assert_eq!(pipeline.counters().get("application.untaken"), None, "full, and nothing lost");
    query(&mut pipeline, BEYOND);
    assert_eq!(pipeline.counters()["application.untaken"], (BEYOND as u64, true));
    assert_eq!(pipeline.take_transactions().len(), MAX_TRANSACTIONS);
    query(&mut pipeline, 10);
    assert_eq!(pipeline.take_transactions().len(), 10, "after they were taken, others are stored");
    assert_eq!(pipeline.counters()["application.untaken"], (BEYOND as u64, true));
}
