//! Hosts that receive more than their group's limit.

use super::*;
use netguard_core::{
    evidence::{LoadShare, PacketPattern},
    net::Protocol,
    policy::{HostGroup, Limits, Mode},
    subject::Service,
};

const LIMITS: Limits =
    Limits { pps: Some(50_000), mbps: Some(400), syns: Some(2_000), new_flows: Some(5_000) };

/// Returns a judge with a host group that has these limits.
fn limited_judge(limits: Limits, mode: Mode) -> TestJudge {
    let mut fixture = TestJudge::with_sensors(4);
    let group = HostGroup { hosts: vec!["10.0.0.0/24".parse().unwrap()], limits, ..HostGroup::default() };
    fixture.policy.groups.insert("web".to_owned(), group);
    fixture.policy.mode = mode;
    fixture
}

/// What reached a host within a second, and the shares of its services.
fn load(fixture: &TestJudge, counted: &[(Fact, u64)], shares: &[LoadShare]) -> EvidenceRecord {
    let service = Service { address: "10.0.0.4".parse().unwrap(), protocol: Protocol::ANY, port: 0 };
    let mut record = about(Subject::Service(service), fixture.now);
    counted.iter().for_each(|(fact, count)| record.counters.add(*fact, *count));
    shares.iter().for_each(|share| record.add_share(share.clone()));
    record
}

/// Reports the same load each second for this number of seconds.
fn observe_load(
    fixture: &mut TestJudge,
    seconds: u64,
    counted: &[(Fact, u64)],
    shares: &[LoadShare],
) -> Vec<(u64, Proposal)> {
    let mut proposals = Vec::new();
    for second in 0..seconds {
        let record = load(fixture, counted, shares);
        proposals.extend(fixture.observe_record("a", &record).into_iter().map(|proposal| (second, proposal)));
        fixture.advance(Duration::from_secs(1));
    }
    proposals
}

fn targets(proposals: &[(u64, Proposal)]) -> Vec<String> {
    proposals.iter().map(|(_, proposal)| proposal.target.to_string()).collect()
}

/// Datagrams to one service, all of the same length and from many sources.
fn datagrams(packets: u64, length: u16) -> LoadShare {
    let mut share = LoadShare {
        packets,
        kilobytes: packets * u64::from(length) / 1_000,
        ..LoadShare::new(Protocol::UDP, 9_987)
    };
    share.add_stream(PacketPattern { source_port: 0, shortest: length, longest: length, packets: 64 });
    share
}

#[test]
fn each_limit_shields_the_service_with_the_largest_share_of_the_excess() {
    let web = LoadShare {
        packets: 9_000,
        syns: 900,
        flows: 900,
        handshakes: 900,
        ..LoadShare::new(Protocol::TCP, 443)
    };
    let spoofed =
        LoadShare { packets: 5_000, syns: 5_000, flows: 5_000, ..LoadShare::new(Protocol::TCP, 80) };
    let eager = LoadShare {
        packets: 30_000,
        syns: 3_000,
        flows: 3_000,
        handshakes: 2_900,
        ..LoadShare::new(Protocol::TCP, 8_443)
    };
    let requests = LoadShare { packets: 9_000, flows: 9_000, ..LoadShare::new(Protocol::UDP, 53) };
    let pings = LoadShare { packets: 9_000, flows: 9_000, ..LoadShare::new(Protocol::ICMP, 0) };
    for (fact, count, share, shielded) in [
        (Fact::LoadPacket, 90_000, datagrams(70_000, 128), "udp/10.0.0.4:9987 (packets of 97 to 128 bytes)"),
        (
            Fact::LoadKilobyte,
            90_000,
            datagrams(60_000, 1_400),
            "udp/10.0.0.4:9987 (packets of 1281 to 1400 bytes)",
        ),
        (Fact::LoadSyn, 6_000, spoofed, "tcp/10.0.0.4:80"),
        (Fact::LoadSyn, 4_000, eager, "tcp/10.0.0.4:8443 (new connections beyond a rate of each source)"),
        (Fact::LoadFlow, 11_000, requests, "udp/10.0.0.4:53"),
        (Fact::LoadFlow, 11_000, pings, "icmp/10.0.0.4:0"),
    ] {
        let mut fixture = limited_judge(LIMITS, Mode::Enforce);
        let proposals = observe_load(&mut fixture, 60, &[(fact, count)], &[web.clone(), share]);
        assert_eq!(targets(&proposals), [shielded], "{fact:?}: proposed once");
        let (_, shield) = &proposals[0];
        assert_eq!(
            (shield.verb, &shield.kinds[..], shield.is_simulated()),
            (Verb::Shield, &[Kind::Anomaly][..], false)
        );
    }
}

#[test]
fn the_reason_names_the_exceeded_limit_and_the_service() {
    let mut fixture = limited_judge(LIMITS, Mode::Enforce);
    let proposals = observe_load(&mut fixture, 60, &[(Fact::LoadPacket, 90_000)], &[datagrams(70_000, 128)]);
    assert_eq!(
        proposals[0].1.reason,
        "630000 packets to 10.0.0.4, above its group's limit of 550000, within 6 s (anomaly); most of it goes to \
         udp/10.0.0.4:9987"
    );
}

#[test]
fn a_load_without_a_leading_service_is_reported_and_nothing_is_shielded() {
    let mut fixture = limited_judge(LIMITS, Mode::Enforce);
    let shares: Vec<_> =
        (1..=3).map(|port| LoadShare { packets: 30_000, ..LoadShare::new(Protocol::TCP, port) }).collect();
    let reported = observe_load(&mut fixture, 60, &[(Fact::LoadPacket, 90_000)], &shares);
    assert_eq!(targets(&reported), ["ip/10.0.0.4:0"]);
    assert!(reported[0].1.is_simulated(), "whatever the mode of the policy");
    assert!(reported[0].1.reason.ends_with("no service gets half of it, so nothing is shielded"));
    let shield = observe_load(&mut fixture, 5, &[(Fact::LoadPacket, 90_000)], &[datagrams(70_000, 128)]);
    assert_eq!(shield.len(), 1, "a report prevents no shield");
}

#[test]
fn a_shield_follows_changes_and_ends_when_the_load_falls() {
    let mut fixture = limited_judge(LIMITS, Mode::Enforce);
    let much = [(Fact::LoadPacket, 90_000)];
    assert_eq!(observe_load(&mut fixture, 200, &much, &[datagrams(70_000, 128)]).len(), 1);
    let changed = observe_load(&mut fixture, 200, &much, &[datagrams(70_000, 1_000)]);
    assert_eq!(targets(&changed), ["udp/10.0.0.4:9987 (packets of 769 to 1024 bytes)"]);
    // Below the limit, but above four fifths of it.
    let fluctuating =
        observe_load(&mut fixture, 900, &[(Fact::LoadPacket, 44_000)], &[datagrams(40_000, 1_000)]);
    assert!((2..=3).contains(&fluctuating.len()), "the shield stays up: {:?}", targets(&fluctuating));
    let ordinary =
        observe_load(&mut fixture, 3_600, &[(Fact::LoadPacket, 38_000)], &[datagrams(30_000, 1_000)]);
    assert!(ordinary.iter().all(|(second, _)| *second < 10), "{:?}", targets(&ordinary));
    let below = observe_load(&mut fixture, 900, &[(Fact::LoadPacket, 44_000)], &[datagrams(40_000, 1_000)]);
    assert_eq!(targets(&below), Vec::<String>::new(), "a load that keeps a shield up raises none");
}

#[test]
fn the_mode_of_the_policy_decides_whether_a_limit_is_enforced() {
    let shields = |mode| {
        let mut fixture = limited_judge(LIMITS, mode);
        let proposals =
            observe_load(&mut fixture, 60, &[(Fact::LoadPacket, 90_000)], &[datagrams(70_000, 128)]);
        let warnings = fixture.judge.take_warnings().len();
        (proposals.iter().map(|(_, proposal)| proposal.is_simulated()).collect::<Vec<_>>(), warnings)
    };
    assert_eq!(shields(Mode::Observe), (vec![], 1));
    assert_eq!(shields(Mode::Simulate).0, [true]);
    assert_eq!(shields(Mode::Enforce).0, [false]);
    let mut free = limited_judge(Limits::default(), Mode::Enforce);
    assert_eq!(observe_load(&mut free, 60, &[(Fact::LoadPacket, 900_000)], &[datagrams(900_000, 128)]), []);
    assert!(free.judge.is_empty(), "load is stored only if there is a limit");
}

#[test]
fn a_simulated_shield_does_not_prevent_an_enforced_one() {
    let mut fixture = limited_judge(LIMITS, Mode::Simulate);
    let enforced = netguard_core::policy::KindSettings { mode: Some(Mode::Enforce), ..Default::default() };
    fixture.policy.kinds.insert("anomaly".to_owned(), enforced);
    let service = Service { address: "10.0.0.4".parse().unwrap(), protocol: Protocol::TCP, port: 80 };
    let mut flood = about(Subject::Service(service), fixture.now);
    flood.counters.add(Fact::ServiceSyn, 5_000);
    assert_eq!(
        fixture.observe_record("a", &flood).iter().map(|shown| shown.is_simulated()).collect::<Vec<_>>(),
        [true]
    );
    let spoofed = LoadShare { syns: 5_000, ..LoadShare::new(Protocol::TCP, 80) };
    let acts = observe_load(&mut fixture, 60, &[(Fact::LoadSyn, 5_000)], &[spoofed]);
    assert_eq!(acts.iter().map(|(_, proposal)| proposal.is_simulated()).collect::<Vec<_>>(), [false]);
}
