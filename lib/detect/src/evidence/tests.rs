use super::*;
use crate::{
    flow::{ApplicationActivity, FlowEvent, Observation, Opening, Session, SshAttempts},
    packet::FiveTuple,
};
use netguard_core::{
    decision::Proof,
    net::Protocol,
    subject::{Service, Subject},
    time::Timestamp,
};
use proptest::prelude::*;
use std::{
    net::{IpAddr, Ipv4Addr},
    time::Duration,
};

fn address(last: u8) -> IpAddr {
    IpAddr::V4(Ipv4Addr::new(192, 0, 2, last))
}

fn ms(millis: u64) -> Timestamp {
    Timestamp::from_micros(1_000_000_000_000 + millis * 1_000)
}

fn observation(at: u64, source: IpAddr, host: u8, port: u16, what: FlowEvent) -> Observation {
    Observation {
        at: ms(at),
        since: ms(at),
        flow: FiveTuple {
            source,
            destination: address(host),
            protocol: Protocol::TCP,
            source_port: 40_000,
            destination_port: port,
        },
        event: what,
        packets: 1,
        bytes: 40,
    }
}

fn session(source_bytes: u64, service_bytes: u64, seconds: u64) -> Session {
    Session {
        source_closed_first: true,
        reset: false,
        source_bytes,
        service_bytes,
        source_segments: 1,
        service_segments: 1,
        duration: Duration::from_secs(seconds),
        ssh_attempts: SshAttempts::default(),
        opening: Opening::default(),
        activity: ApplicationActivity::default(),
    }
}

/// A session with a login service that refused the login.
fn refused_login(seconds: u64) -> Session {
    let attempts = SshAttempts { refusals: 2, refused_passwords: 1, succeeded: false };
    Session { ssh_attempts: attempts, ..session(2_400, 2_000, seconds) }
}

/// A connection that the source resets without sending payload.
fn empty() -> Session {
    Session { reset: true, source_segments: 0, service_segments: 0, ..session(0, 0, 0) }
}

fn accumulator(own: MonitoredNetworks) -> Accumulator {
    Accumulator::new(own, EvidenceLimits::default(), 7)
}

fn sources(records: &[EvidenceRecord]) -> Vec<&EvidenceRecord> {
    records.iter().filter(|record| matches!(record.subject, Subject::Source(_))).collect()
}

#[test]
fn increments_add_up_to_the_total() {
    let mut accumulator = accumulator(MonitoredNetworks::Any);
    let mut merged: Option<EvidenceRecord> = None;
    for port in 1..=100u16 {
        accumulator.observe(&observation(u64::from(port), address(1), 2, port, FlowEvent::Refused));
        if port % 7 == 0 || port == 100 {
            for record in accumulator.flush(ms(u64::from(port))) {
                match &mut merged {
                    Some(merged) => merged.merge(&record),
                    None => merged = Some(record),
                }
            }
        }
    }
    let merged = merged.unwrap();
    assert_eq!(merged.counters.get(Fact::Refused), 100);
    assert!((95..=105).contains(&merged.failed_ports.count()));
    assert_eq!((merged.failed_hosts.count(), merged.proof), (1, Proof::None));
    assert_eq!((merged.first_packet, merged.last_packet, merged.flows.len()), (ms(1), ms(100), 4));
    assert!(accumulator.flush(ms(200)).is_empty());
}

#[test]
fn the_steps_of_a_port_scan_are_reported_at_once() {
    let mut accumulator = accumulator(MonitoredNetworks::Any);
    let mut reported = Vec::new();
    for port in 1..=30u16 {
        accumulator.observe(&observation(0, address(1), 2, port, FlowEvent::Refused));
        if accumulator.is_hot() {
            reported.push((port, accumulator.flush_hot(ms(0))[0].failed_ports.count()));
        }
    }
    assert_eq!(reported, [(4, 4), (8, 4), (15, 7)]);
}

#[test]
fn an_innocent_handshake_never_proves_spoofed_attempts() {
    let victim = address(1);
    let mut accumulator = accumulator(MonitoredNetworks::Any);
    // The victim browses the web, has a long SSH session, and one of its health checks ends without payload.
    accumulator.observe(&observation(0, victim, 2, 80, FlowEvent::Handshake));
    accumulator.observe(&observation(1, victim, 2, 80, FlowEvent::Ended(session(300, 9_000, 1))));
    accumulator.observe(&observation(2, victim, 2, 22, FlowEvent::Handshake));
    accumulator.observe(&observation(3, victim, 2, 22, FlowEvent::Ended(session(60_000, 90_000, 600))));
    accumulator.observe(&observation(4, victim, 2, 80, FlowEvent::Ended(empty())));
    accumulator.observe(&observation(5, victim, 2, 80, FlowEvent::Ended(empty())));
    // Somebody sends a scan with the victim's address as source.
    for port in 1..=50 {
        accumulator.observe(&observation(6, victim, 2, port, FlowEvent::Refused));
        accumulator.observe(&observation(6, victim, 2, port, FlowEvent::HalfOpen));
    }
    let records = accumulator.flush(ms(100));
    let [record] = &sources(&records)[..] else { panic!("{records:?}") };
    assert_eq!((record.proof, record.touched.count()), (Proof::None, 1));
    // A second endpoint that is opened and left during the failures is part of the scan.
    accumulator.observe(&observation(200, victim, 2, 443, FlowEvent::Ended(empty())));
    assert!(accumulator.is_hot());
    let records = accumulator.flush(ms(300));
    assert_eq!(sources(&records)[0].proof, Proof::Handshake);
}

#[test]
fn refused_logins_are_distinguished_from_successful_ones() {
    let mut accumulator = accumulator(MonitoredNetworks::Any);
    accumulator.observe(&observation(0, address(1), 2, 22, FlowEvent::Ended(refused_login(3))));
    accumulator.observe(&observation(1, address(1), 2, 22, FlowEvent::Ended(session(40_000, 90_000, 3))));
    accumulator.observe(&observation(2, address(1), 2, 22, FlowEvent::Ended(refused_login(900))));
    accumulator.observe(&observation(3, address(1), 2, 443, FlowEvent::Ended(refused_login(3))));
    let records = accumulator.flush(ms(100));
    assert_eq!(records.len(), 1);
    assert_eq!(
        records[0].shapes,
        [LoginShape { port: 22, sessions: 3, short_sessions: 1, long_sessions: 2 }]
    );
    assert_eq!(records[0].proof, Proof::Handshake);
    // A successful login from a source without other evidence is no evidence.
    accumulator.observe(&observation(200, address(9), 2, 22, FlowEvent::Ended(session(40_000, 90_000, 3))));
    assert!(accumulator.flush(ms(300)).is_empty());
}

#[test]
fn a_live_sensor_counts_only_packets_to_its_networks() {
    let own = MonitoredAddresses {
        addresses: [address(2)].into(),
        networks: vec!["192.0.2.0/24".parse().unwrap()],
    };
    let mut accumulator = accumulator(MonitoredNetworks::Known(own));
    let outside: IpAddr = "198.51.100.7".parse().unwrap();
    let mut refused = |at, source, destination: IpAddr| {
        let mut observation = observation(at, source, 2, 23, FlowEvent::Refused);
        observation.flow.destination = destination;
        accumulator.observe(&observation);
        accumulator.flush(ms(at + 1)).len()
    };
    assert_eq!(refused(0, outside, address(2)), 1);
    assert_eq!(refused(10, outside, address(3)), 1, "a neighbour on an attached network");
    assert_eq!(refused(20, outside, address(255)), 0, "the broadcast address belongs to no host");
    assert_eq!(refused(30, address(2), outside), 0, "the monitored host itself");
    assert_eq!(refused(40, address(2), address(3)), 0);
    assert_eq!(refused(50, outside, "203.0.113.1".parse().unwrap()), 0);
}

#[test]
fn a_record_names_the_monitored_addresses_of_its_flows() {
    let own = MonitoredAddresses {
        addresses: [address(2)].into(),
        networks: vec!["192.0.2.0/24".parse().unwrap()],
    };
    let mut accumulator = accumulator(MonitoredNetworks::Known(own));
    let outside: IpAddr = "198.51.100.7".parse().unwrap();
    for host in [2, 9, 4, 255] {
        let mut refused = observation(0, outside, 2, 23, FlowEvent::Refused);
        refused.flow.destination = address(host);
        accumulator.observe(&refused);
    }
    let mut forwarded = observation(1, outside, 2, 23, FlowEvent::Refused);
    forwarded.flow.destination = "203.0.113.1".parse().unwrap();
    accumulator.observe(&forwarded);
    let mut brute = observation(2, outside, 2, 22, FlowEvent::Ended(refused_login(3)));
    brute.flow.destination = address(3);
    accumulator.observe(&brute);
    let records = accumulator.flush(ms(100));
    assert_eq!(records[0].destinations, [address(2), address(3), address(4), address(9)]);
}

/// The answers of a service behind a load balancer with direct server return are not seen.
#[test]
fn connections_whose_answers_take_another_path_are_not_half_open_but_those_of_a_flood_are() {
    let counts = |sources: u32| {
        let mut accumulator = accumulator(MonitoredNetworks::Any);
        for n in 0..600_u32 {
            let source = IpAddr::V4(Ipv4Addr::from(0x0b00_0000 + n % sources));
            for event in [FlowEvent::Syn, FlowEvent::OneSided, FlowEvent::OneSidedData] {
                accumulator.observe(&observation(u64::from(n) / 10, source, 2, 80, event));
            }
        }
        let records = accumulator.flush(ms(100));
        let service = records.iter().find(|record| record.counters.get(Fact::ServiceSyn) > 0).unwrap();
        [Fact::ServiceSyn, Fact::ServiceHandshake].map(|fact| service.counters.get(fact))
    };
    assert_eq!(counts(600), [600, 600]);
    assert_eq!(counts(3), [600, 0]);
}

#[test]
fn a_service_is_reported_when_handshakes_are_missing() {
    let mut accumulator = accumulator(MonitoredNetworks::Any);
    let client = address(1);
    for at in 0..50 {
        accumulator.observe(&observation(at, client, 2, 80, FlowEvent::Syn));
        accumulator.observe(&observation(at, client, 2, 80, FlowEvent::SynAck));
        accumulator.observe(&observation(at, client, 2, 80, FlowEvent::Handshake));
    }
    assert!(accumulator.flush(ms(100)).is_empty(), "a busy service with complete handshakes");
    for n in 0..600u32 {
        let source = IpAddr::V4(Ipv4Addr::from(0x0b00_0000 + n));
        accumulator.observe(&observation(1_200 + u64::from(n) / 10, source, 2, 80, FlowEvent::Syn));
    }
    assert!(accumulator.is_hot());
    let records = accumulator.flush(ms(1_300));
    let [record, load] = &records[..] else { panic!("{records:?}") };
    let host = Service { address: address(2), protocol: Protocol::ANY, port: 0 };
    assert_eq!(
        (&load.subject, load.counters.get(Fact::LoadSyn)),
        (&Subject::Service(host), 592),
        "one SYN in 16"
    );
    let service = Service { address: address(2), protocol: Protocol::TCP, port: 80 };
    assert_eq!(record.subject, Subject::Service(service));
    assert_eq!(record.counters.get(Fact::ServiceSyn) - record.counters.get(Fact::ServiceHandshake), 600);
    assert!((560..=640).contains(&record.sources.count()), "{}", record.sources.count());
    // Handshakes that complete later are reported too.
    accumulator.observe(&observation(1_350, client, 2, 80, FlowEvent::Handshake));
    assert_eq!(accumulator.flush(ms(1_400))[0].counters.get(Fact::ServiceHandshake), 1);
}

#[test]
fn working_sessions_are_reported_with_a_later_failure() {
    let mut accumulator = accumulator(MonitoredNetworks::Any);
    let client = address(1);
    accumulator.observe(&observation(0, client, 2, 81, FlowEvent::Refused));
    accumulator.flush(ms(100));
    for at in [1_000, 2_000, 3_000] {
        accumulator.observe(&observation(at, client, 2, 80, FlowEvent::Ended(session(300, 900, 1))));
    }
    assert!(accumulator.flush(ms(4_000)).is_empty(), "working sessions alone are no evidence");
    assert!(accumulator.flush(ms(600_000)).is_empty());
    accumulator.observe(&observation(700_000, client, 2, 80, FlowEvent::Refused));
    let records = accumulator.flush(ms(700_100));
    assert_eq!(records[0].counters.get(Fact::PayloadSession), 3);
}

#[test]
fn a_service_that_is_down_is_not_flooded_by_its_own_clients() {
    let syns = |are_known: bool, answers: bool| {
        let mut accumulator = accumulator(MonitoredNetworks::Any);
        let clients: Vec<_> = (0..90).map(|n| IpAddr::V4(Ipv4Addr::new(10, 0, 0, n))).collect();
        if are_known {
            for client in &clients {
                let session = FlowEvent::Ended(session(300, 900, 1));
                accumulator.observe(&observation(0, *client, 2, 80, session));
            }
        }
        for at in 0..10 {
            for client in &clients {
                accumulator.observe(&observation(60_000 + at, *client, 2, 6_379, FlowEvent::Syn));
            }
        }
        if answers {
            accumulator.observe(&observation(60_010, clients[0], 2, 6_379, FlowEvent::SynAck));
        }
        let records = accumulator.flush(ms(60_020));
        records.iter().map(|record| record.counters.get(Fact::ServiceSyn)).sum::<u64>()
    };
    assert_eq!(syns(true, false), 0);
    assert_eq!(syns(false, false), 900, "unknown sources are a flood");
    assert_eq!(syns(true, true), 900, "so are known clients if the service answers");
}

#[test]
fn a_scanner_is_reported_despite_a_flood_of_sources() {
    let limits = EvidenceLimits { max_fresh_sources: 500, max_records: 50, ..EvidenceLimits::default() };
    let mut accumulator = Accumulator::new(MonitoredNetworks::Any, limits, 7);
    for n in 0..20_000u32 {
        let source = IpAddr::V4(Ipv4Addr::from(0x0b00_0000 + n));
        accumulator.observe(&observation(0, source, 2, 80, FlowEvent::Unanswered));
        if n % 100 == 0 {
            let port = u16::try_from(n / 100 + 1).unwrap();
            accumulator.observe(&observation(0, address(1), 2, port, FlowEvent::Unanswered));
        }
    }
    accumulator.end_waiting(Timestamp::MAX_SANE);
    // The urgent steps were evicted, and the regular flush returns what is pending.
    let records = accumulator.flush(ms(100));
    assert_eq!(records.len(), 50);
    let scanner = records.iter().find(|record| record.subject == Subject::Source(address(1))).unwrap();
    assert!(scanner.failed_ports.count() >= 180, "{}", scanner.failed_ports.count());
    let counts = accumulator.counts();
    assert!(counts.evicted_sources >= 19_000 && counts.beyond_max_records >= 400, "{counts:?}");
}

#[test]
fn a_flooded_service_is_not_evicted_by_a_scan_of_every_port() {
    let limits = EvidenceLimits { max_services: 64, ..EvidenceLimits::default() };
    let mut accumulator = Accumulator::new(MonitoredNetworks::Any, limits, 1);
    for number in 0..4_000_u16 {
        let source = IpAddr::V4(Ipv4Addr::from(0x0b00_0000 + u32::from(number)));
        accumulator.observe(&observation(1, source, 1, 443, FlowEvent::Syn));
        accumulator.observe(&observation(1, address(200), 2, 1_000 + number, FlowEvent::Syn));
    }
    assert_eq!(accumulator.counts().evicted_services, 0);
    let records = accumulator.flush(ms(50));
    let service = Service { address: address(1), protocol: Protocol::TCP, port: 443 };
    let flooded = records.iter().find(|record| record.subject == Subject::Service(service)).unwrap();
    assert_eq!(flooded.counters.get(Fact::ServiceSyn), 4_000);
    assert!((3_600..=4_400).contains(&flooded.sources.count()), "{}", flooded.sources.count());
}

#[test]
fn traceroute_is_no_scan() {
    let mut accumulator = accumulator(MonitoredNetworks::Any);
    for port in 33_434..33_460 {
        let mut probe = observation(0, address(1), 2, port, FlowEvent::Refused);
        probe.flow.protocol = Protocol::UDP;
        accumulator.observe(&probe);
    }
    assert!(accumulator.flush(ms(100)).is_empty());
}

#[test]
fn a_stream_without_an_answer_is_no_scan() {
    let silent = |port: u16, packets: u64| {
        let mut observation = observation(u64::from(port), address(1), 2, port, FlowEvent::Unanswered);
        observation.flow.protocol = Protocol::UDP;
        Observation { packets, ..observation }
    };
    let mut accumulator = accumulator(MonitoredNetworks::Any);
    (1..=20).for_each(|port| accumulator.observe(&silent(port, 50)));
    assert_eq!(accumulator.flush(ms(100)), [], "calls, logs or metrics");
    (1..=20).for_each(|port| accumulator.observe(&silent(port, 2)));
    assert_eq!(accumulator.flush(ms(200))[0].failed_ports.count(), 20);
}

proptest! {
    #[test]
    fn the_destinations_of_merged_records_do_not_depend_on_the_order(
        hosts in proptest::collection::vec(proptest::collection::vec(any::<u8>(), 0..12), 3),
    ) {
        let record = |hosts: &[u8]| {
            let mut record = EvidenceRecord::new(Subject::Source(address(1)), ms(0), ms(1));
            hosts.iter().for_each(|host| record.add_destination(address(*host)));
            record
        };
        let merged = |order: &[usize]| {
            let mut all = record(&[]);
            order.iter().for_each(|at| all.merge(&record(&hosts[*at])));
            all.destinations
        };
        let mut expected: Vec<_> = hosts.iter().flatten().copied().map(address).collect();
        expected.sort();
        expected.dedup();
        expected.truncate(EvidenceRecord::MAX_DESTINATIONS);
        for order in [&[0, 1, 2][..], &[2, 1, 0], &[1, 2, 0, 2, 1]] {
            prop_assert_eq!(&merged(order), &expected);
        }
        let mut right = record(&hosts[1]);
        right.merge(&record(&hosts[2]));
        let mut nested = record(&hosts[0]);
        nested.merge(&right);
        prop_assert_eq!(nested.destinations, expected);
    }
}

#[test]
fn the_control_ports_of_answered_calls_and_high_ports_are_no_scan() {
    let failed_ports = |first: u16, is_answered: bool| {
        let mut accumulator = accumulator(MonitoredNetworks::Any);
        for port in (first..).step_by(2).take(20) {
            for (port, event) in [(port, FlowEvent::Answered), (port + 1, FlowEvent::Refused)]
                .into_iter()
                .skip((!is_answered).into())
            {
                let mut datagram = observation(0, address(1), 2, port, event);
                datagram.flow.protocol = Protocol::UDP;
                accumulator.observe(&datagram);
            }
        }
        accumulator.flush(ms(100)).iter().map(|record| record.failed_ports.count()).max().unwrap_or_default()
    };
    assert_eq!(
        [failed_ports(10_000, true), failed_ports(10_000, false), failed_ports(44_444, false)],
        [0, 20, 1]
    );
}

/// Returns whether the records about a source say that it is served, after these events and a refused login.
fn is_served(source: [u8; 4], port: u16, events: impl IntoIterator<Item = (u64, FlowEvent)>) -> bool {
    let own = MonitoredAddresses { addresses: [address(1)].into(), networks: Vec::new() };
    let mut accumulator = accumulator(MonitoredNetworks::Known(own));
    for (at, event) in events {
        accumulator.observe(&observation(at, source.into(), 1, port, event));
    }
    accumulator.observe(&observation(20_000, source.into(), 1, 22, FlowEvent::Ended(refused_login(1))));
    let mut records = accumulator.flush(ms(20_000));
    accumulator.mark_intermediaries(&mut records);
    sources(&records)[0].counters.get(Fact::Served) > 0
}

#[test]
fn an_inside_source_is_served_by_working_connections_and_by_checks_but_not_by_attacks() {
    let (inside, public) = ([10, 0, 8, 5], [203, 0, 113, 7]);
    let every =
        |millis: u64, count: u64, event: FlowEvent| (0..count).map(move |number| (number * millis, event));
    let working = FlowEvent::Ended(session(500, 3_000, 0));
    assert!(is_served(inside, 443, [(0, working)]));
    assert!(is_served(inside, 443, every(2_000, 3, FlowEvent::Ended(empty()))));
    assert!(is_served(inside, 443, every(2_000, 3, FlowEvent::HalfOpen)));

    assert!(!is_served(public, 443, [(0, working)]));
    assert!(!is_served(inside, 443, [(19_000, working)]), "it is part of the attack");
    assert!(!is_served(inside, 443, every(10, 400, FlowEvent::Ended(empty()))), "a flood has no pauses");
    assert!(
        !is_served(inside, 22, [(0, FlowEvent::Ended(session(40, 40, 0)))]),
        "it has only read the banner"
    );
    assert!(!is_served(inside, 22, every(2_000, 3, FlowEvent::Ended(refused_login(1)))));
}

#[test]
fn the_passive_ports_of_ftp_are_no_scan_for_a_client_that_has_logged_in() {
    use crate::{
        logins::{AccountName, Observer, SharedLogins},
        standing::Realm,
    };
    let failures = |has_logged_in: bool, ports: std::ops::Range<u16>| {
        let (mut evidence, logins) = (accumulator(MonitoredNetworks::Any), SharedLogins::new(1));
        evidence.share_logins(logins.clone());
        let client = address(7);
        evidence.observe(&observation(0, client, 1, 21, FlowEvent::Handshake));
        if has_logged_in {
            logins.lock().standings.add_login(
                (client, Realm::Ftp),
                AccountName::of(b"ftp"),
                Observer::Log,
                ms(0),
            );
        }
        ports.for_each(|port| evidence.observe(&observation(1, client, 1, port, FlowEvent::Refused)));
        sources(&evidence.flush(ms(100))).iter().map(|record| record.counters.get(Fact::Refused)).sum::<u64>()
    };
    assert_eq!([true, false].map(|has_logged_in| failures(has_logged_in, 40_000..40_050)), [0, 50]);
    assert_eq!(
        [failures(true, 101..151), failures(true, 40_000..40_500)],
        [50, 300],
        "a scanner that logs in"
    );
}
