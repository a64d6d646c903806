use super::*;
use crate::traffic::{
    STOP,
    connection::Connection,
    fleet::{ADMIN_HOST, ROUTERS},
    frame::Endpoint,
    logins::SshSession,
};
use netguard_core::{kind::Kind, net::Prefix};
use std::{
    hash::{DefaultHasher, Hash, Hasher},
    net::{IpAddr, Ipv4Addr},
};

const SMALL_FLEET: u8 = 12;
const DURATION: Duration = Duration::from_secs(900);

#[test]
fn ordinary_traffic_leads_to_no_decision() {
    let ordinary = OrdinaryTrafficResult::judge(SMALL_FLEET, DURATION, 7);
    assert!(ordinary.packets > 100_000 && ordinary.flows > 10_000, "{ordinary:?}");
    assert!(ordinary.records > 1_000, "too little evidence: {ordinary:?}");
    assert!(ordinary.dropped.is_empty(), "{:?}", ordinary.dropped);
    assert!(ordinary.decisions.is_empty(), "{:#?}", ordinary.decisions);
}

/// The absence of alarms only means something if attacks in the same traffic are found.
#[test]
fn attacks_in_the_same_traffic_are_found() {
    let sweeper = Endpoint { address: [198, 18, 7, 1].into(), port: 40_001 };
    let guesser = IpAddr::from([198, 18, 7, 2]);
    let scanner = ROUTERS[1];
    let result = OrdinaryTrafficResult::judge_with(SMALL_FLEET, DURATION, 7, |traffic| {
        // One port on one host every 30 seconds.
        let mut hosts = traffic.fleet.hosts();
        traffic.repeat("sweep", Duration::from_secs(60), move |traffic| {
            let Some(host) = hosts.next() else { return STOP };
            Connection::refused(traffic, sweeper, Endpoint { address: host.address(false), port: 23 });
            Duration::from_secs(30)
        });
        traffic.repeat("guessing", Duration::from_secs(100), move |traffic| {
            let guess = SshSession { wrong_passwords: 3, is_accepted: false, ..SshSession::with_key(0, 0) };
            guess.run(traffic, guesser, ADMIN_HOST.address(false));
            Duration::from_secs(8)
        });
        traffic.once("ARP scan", Duration::from_secs(200), move |traffic| {
            for last in 1..=254 {
                neighbours::resolve(traffic, scanner, Ipv4Addr::new(10, 20, 0, last), Duration::ZERO);
            }
        });
    });
    let is_found = |kind, source: IpAddr| {
        let hits = |alarm: &FalseAlarm| {
            alarm.found.kinds.contains(&kind) && alarm.found.target.source() == Some(Prefix::host(source))
        };
        assert!(result.decisions.iter().any(hits), "{kind} of {source}: {:#?}", result.decisions);
    };
    is_found(Kind::PortSweep, sweeper.address);
    is_found(Kind::BruteForce, guesser);
    is_found(Kind::ArpScan, scanner.into());
}

#[test]
fn the_same_seed_gives_the_same_frames_in_chronological_order() {
    let frames = |seed| {
        let mut traffic = Traffic::new(Fleet { size: SMALL_FLEET }, Duration::from_secs(60), seed);
        start_all(&mut traffic);
        let (mut hasher, mut count, mut last) = (DefaultHasher::new(), 0, traffic.now());
        while let Some(sent) = traffic.next() {
            assert!(sent.at >= last);
            last = sent.at;
            count += 1;
            (sent.at, &sent.bytes).hash(&mut hasher);
        }
        (count, hasher.finish())
    };
    let (count, hash) = frames(1);
    assert!(count > 5_000, "{count}");
    assert_eq!(frames(1), (count, hash));
    assert_ne!(frames(2).1, hash);
}
