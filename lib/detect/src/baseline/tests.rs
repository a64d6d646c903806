use super::{level::Level, *};
use crate::{
    flow::{FlowEndReason, FlowId, FlowState, History, IcmpErrors, Traffic},
    outbound::FindingKind,
    packet::FiveTuple,
};
use netguard_core::conversations::ConnState;
use netguard_testkit::random::SeededRandom;
use std::net::Ipv4Addr;

const HOST: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 0, 0, 1));
const STRANGER: IpAddr = IpAddr::V4(Ipv4Addr::new(203, 0, 113, 7));
const STORE: IpAddr = IpAddr::V4(Ipv4Addr::new(198, 51, 100, 9));
const RESOLVER: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 0, 0, 53));
const MIB: u64 = 1 << 20;

/// Returns a log-normal volume, as traffic has it: one standard deviation is a factor of two.
fn log_normal(dice: &mut SeededRandom, median: u64) -> u64 {
    let normal = i32::try_from((0..12).map(|_| dice.number_below(1_000)).sum::<u64>()).unwrap() - 5_994;
    Level(3 * Level::DOUBLING + normal * (Level::DOUBLING / 1_000)).value(median / 7)
}

fn location_of(address: IpAddr) -> AddressLocation {
    match address {
        HOST => AddressLocation::OwnHost,
        _ if netguard_core::net::is_public(address) => AddressLocation::External,
        _ => AddressLocation::Internal,
    }
}

/// Creates the summary of a connection in which the host sent and received these numbers of bytes.
fn flow(to: IpAddr, port: u16, sent: u64, received: u64) -> FlowSummary {
    let traffic = |bytes: u64| Traffic { packets: bytes / 1_000 + 5, bytes, ..Traffic::default() };
    FlowSummary {
        id: FlowId::new(1, 1),
        flow: FiveTuple {
            source: HOST,
            destination: to,
            protocol: Protocol::TCP,
            source_port: 40_000,
            destination_port: port,
        },
        start: Timestamp::default(),
        end: Timestamp::default(),
        to_server: traffic(sent),
        to_client: traffic(received),
        state: FlowState::Closed,
        reason: FlowEndReason::Timeout,
        picked_up: false,
        conn_state: ConnState::Sf,
        history: History::default(),
        icmp_errors: IcmpErrors::default(),
        application: None,
        vlan: None,
        tunnel: None,
    }
}

/// A simulated host that is observed, and its clock.
struct ObservedHost {
    baselines: Baselines,
    now: u64,
    dice: SeededRandom,
}

impl ObservedHost {
    fn new() -> Self {
        let baselines = Baselines::new(BaselineLimits::default(), 1);
        // A Monday.
        Self { baselines, now: 1_700_438_400, dice: SeededRandom::new(1) }
    }

    /// Simulates the next five minutes with these flows and ordinary ones: more by day than by night, with
    /// many peers.
    fn window(&mut self, flows: &[FlowSummary]) -> Vec<Finding> {
        self.baselines.advance(Timestamp::from_secs(self.now));
        let is_day = (8..18).contains(&(self.now / 3_600 % 24));
        for _ in 0..if is_day { 40 } else { 8 } {
            let peer =
                Ipv4Addr::from(0xc633_6400 + u32::try_from(self.dice.number_below(50)).unwrap()).into();
            let (sent, received) = (log_normal(&mut self.dice, 20_000), log_normal(&mut self.dice, 100_000));
            self.baselines.add(&flow(peer, 443, sent, received), location_of);
        }
        flows.iter().for_each(|flow| self.baselines.add(flow, location_of));
        self.now += 300;
        self.baselines.advance(Timestamp::from_secs(self.now));
        self.baselines.take_findings()
    }

    /// Simulates ordinary days, with a backup of `backup(day)` MiB at two o'clock.
    fn days(&mut self, days: u64, backup: impl Fn(u64) -> u64) -> Vec<Finding> {
        let mut found = Vec::new();
        for _ in 0..days * 288 {
            let is_due = self.now % 86_400 == 2 * 3_600;
            let backup = if is_due { backup(self.now / 86_400) } else { 0 };
            let flows = (backup > 0).then(|| flow(STORE, 22, backup * MIB, MIB));
            found.extend(self.window(flows.as_slice()));
        }
        found
    }
}

fn kinds(found: &[Finding]) -> Vec<FindingKind> {
    found.iter().map(|finding| finding.kind).collect()
}

#[test]
fn a_burst_is_reported_only_after_a_week_of_observation() {
    let mut world = ObservedHost::new();
    let exfiltration = flow(STRANGER, 443, 700 * MIB, MIB);
    assert_eq!(world.days(6, |_| 0), []);
    let mut early = ObservedHost::new();
    assert_eq!(early.days(5, |_| 0), []);
    assert_eq!(early.window(std::slice::from_ref(&exfiltration)), [], "a new host has no usual behaviour");
    assert_eq!(world.days(8, |_| 0), []);
    let found = world.window(std::slice::from_ref(&exfiltration));
    let [finding] = &found[..] else { panic!("{found:?}") };
    assert_eq!((finding.host, finding.kind), (HOST, FindingKind::Upload));
    assert!((700..=702).contains(&finding.count), "{}", finding.count);
    assert!(
        finding.peer.starts_with("203.0.113.7 (usually at most ") && finding.peer.ends_with(" per hour)")
    );
    // An upload that continues is reported by its increase.
    let found = world.window(&[flow(STRANGER, 443, 100 * MIB, MIB)]);
    assert!(found.len() == 1 && (100..=101).contains(&found[0].count), "{found:?}");
}

#[test]
fn weekly_and_nightly_backups_are_usual_and_a_new_one_is_reported_once() {
    let mut world = ObservedHost::new();
    let weekly = |day: u64| if day % 7 == 3 { 40_000 } else { 900 };
    assert_eq!(world.days(8 * 7, weekly), []);
    // Three times as much to the same storage.
    assert_eq!(world.days(7, |day| weekly(day) * 3), []);
    let mut world = ObservedHost::new();
    assert_eq!(world.days(14, |_| 0), []);
    let nights: Vec<_> = (0..7).map(|_| !world.days(1, |_| 2_000).is_empty()).collect();
    assert_eq!(nights, [true, false, false, false, false, false, false]);
}

#[test]
fn exfiltration_from_a_busy_server_is_reported_once_and_a_crowd_is_not() {
    let serve = |client: u32, bytes: u64| {
        let mut served = flow(HOST, 443, 1_000, bytes);
        served.flow.source = Ipv4Addr::from(0x0900_0000 + client).into();
        served
    };
    let mut world = ObservedHost::new();
    let crowd = |world: &mut ObservedHost, clients: u32| {
        let first = u32::try_from(world.now / 300 * 1_000 % 0x00ff_0000).unwrap();
        let served: Vec<_> = (0..clients).map(|n| serve(first + n, 10 * MIB)).collect();
        world.window(&served)
    };
    (0..8 * 288).for_each(|_| assert_eq!(crowd(&mut world, 20), []));
    // Fifty times as many clients for a short time.
    (0..5).for_each(|_| assert_eq!(crowd(&mut world, 1_000), []));
    let found = world.window(&[serve(7, 900 * MIB)]);
    assert_eq!(kinds(&found), [FindingKind::Upload]);
    assert!(found[0].count >= 900, "{found:?}");
    let later: u64 = (0..288).flat_map(|_| crowd(&mut world, 20)).map(|finding| finding.count).sum();
    assert!(later < 300, "{later}");
}

#[test]
fn a_slowly_growing_exfiltration_is_reported_and_does_not_hide_others() {
    let mut world = ObservedHost::new();
    world.days(14, |_| 0);
    let (mut reports, mut volume) = (0, 20);
    for _ in 0..60 {
        volume = (volume * 13 / 10).min(60_000);
        reports += usize::from(!world.days(1, |_| volume).is_empty());
    }
    assert!((1..=6).contains(&reports), "{reports}");
    let found = world.window(&[flow(STRANGER, 443, 4_000 * MIB, MIB)]);
    assert_eq!(kinds(&found), [FindingKind::Upload], "at another hour, to another receiver");
}

#[test]
fn data_in_dns_queries_is_reported_and_many_queries_are_not() {
    let query = |bytes: u64, packets: u64| {
        let mut summary = flow(RESOLVER, 53, bytes, bytes);
        (summary.flow.protocol, summary.to_server.packets) = (Protocol::UDP, packets);
        summary
    };
    let mut world = ObservedHost::new();
    for _ in 0..8 * 288 {
        assert_eq!(world.window(&[query(7_000, 100)]), []);
    }
    assert_eq!(world.window(&[query(7 * MIB, 100_000)]), []);
    let found = world.window(&[query(6 * MIB, 30_000)]);
    assert_eq!(kinds(&found), []);
    let mut world = ObservedHost::new();
    (0..8 * 288).for_each(|_| drop(world.window(&[query(7_000, 100)])));
    let found = world.window(&[query(6 * MIB, 30_000)]);
    assert_eq!(kinds(&found), [FindingKind::HiddenUpload]);
    assert!(found[0].peer.starts_with("10.0.0.53 in DNS"), "{}", found[0].peer);
}

#[test]
fn long_deviations_in_many_measures_are_an_anomaly_and_a_short_one_is_not() {
    let swarm: Vec<_> =
        (0..4_000_u32).map(|n| flow(Ipv4Addr::from(0x0a40_0000 + n).into(), 6_881, 90_000, 90_000)).collect();
    let mut world = ObservedHost::new();
    assert_eq!(world.days(14, |_| 0), []);
    for _ in 0..3 {
        assert_eq!(world.window(&swarm), []);
    }
    assert_eq!(world.days(1, |_| 0), []);
    let found: Vec<_> = (0..9).map(|_| world.window(&swarm)).collect();
    let counts: Vec<u64> =
        found.iter().map(|found| found.iter().map(|finding| finding.count).sum()).collect();
    assert_eq!(counts, [0, 0, 0, 0, 0, 0, 7, 1, 1]);
    let words = &found[6][0].peer;
    for text in ["client, bytes out 3", " MiB (usually ", "flows 40", "peers "] {
        assert!(words.contains(text), "{text}: {words}");
    }
    // The same again, a day and some hours later.
    assert_eq!(world.days(1, |_| 0), []);
    (0..72).for_each(|_| assert_eq!(world.window(&[]), []));
    let repeated: u64 = (0..7).flat_map(|_| world.window(&swarm)).map(|finding| finding.count).sum();
    assert_eq!(repeated, 7);
    // Activity that continues for days becomes usual.
    let last = (0..4 * 288).map(|_| world.window(&swarm)).last().unwrap();
    assert_eq!(last, []);
}

#[test]
fn unobserved_time_teaches_nothing_and_the_clock_may_step() {
    let exfiltration = flow(STRANGER, 443, 700 * MIB, MIB);
    let mut world = ObservedHost::new();
    world.days(2, |_| 0);
    // The sensor was off for a month, or its clock was a month late.
    world.now += 30 * 86_400;
    assert_eq!(world.window(std::slice::from_ref(&exfiltration)), []);
    world.days(8, |_| 0);
    // The clock is set back by a year.
    world.now -= 365 * 86_400;
    assert_eq!(world.days(1, |_| 0), []);
    // Continue to an hour that the first upload did not affect.
    (0..72).for_each(|_| drop(world.window(&[])));
    assert_eq!(kinds(&world.window(&[flow(STORE, 443, 700 * MIB, MIB)])), [FindingKind::Upload]);
}

#[test]
fn a_long_upload_is_reported_before_it_ends_and_counted_once() {
    let mut world = ObservedHost::new();
    world.days(8, |_| 0);
    let id = FlowId::new(2, 1);
    let report = |bytes: u64, reason| FlowSummary { id, reason, ..flow(STRANGER, 443, bytes * MIB, MIB) };
    let reports =
        [(600, FlowEndReason::Active), (900, FlowEndReason::Active), (1_000, FlowEndReason::Timeout)];
    let counts: Vec<_> =
        reports.map(|(bytes, reason)| world.window(&[report(bytes, reason)])[0].count).into_iter().collect();
    assert!(counts.iter().zip([600, 300, 100]).all(|(report, sent)| report - sent <= 1), "{counts:?}");
}

#[test]
fn learned_baselines_survive_a_restart() {
    let mut world = ObservedHost::new();
    world.days(8, |_| 900);
    let bytes = world.baselines.to_bytes().unwrap();
    assert!(bytes.len() < 100_000, "{}", bytes.len());
    world.baselines = Baselines::from_bytes(&bytes, BaselineLimits::default(), 2).unwrap();
    assert_eq!(world.baselines.to_bytes().unwrap(), bytes);
    assert_eq!(world.days(1, |_| 900), []);
    assert_eq!(kinds(&world.window(&[flow(STRANGER, 443, 700 * MIB, MIB)])), [FindingKind::Upload]);
    let limits = BaselineLimits::default();
    assert!(matches!(Baselines::from_bytes(&[9, 9], limits, 1), Err(BaselineError::Format { found: 9 })));
    assert!(Baselines::from_bytes(&bytes[..bytes.len() / 2], limits, 1).is_err());
}

#[test]
fn a_flood_of_hosts_and_receivers_displaces_no_known_ones() {
    let limits = BaselineLimits { max_series: 64, max_outgoing: 32, max_receivers: 128 };
    let mut world = ObservedHost::new();
    world.baselines = Baselines::new(limits, 1);
    world.days(8, |_| 900);
    for n in 0..20_000_u32 {
        let mut new = flow(Ipv4Addr::from(0xc000_0000 + n).into(), 443, 5_000, 5_000);
        new.flow.source = Ipv4Addr::from(0x0a80_0000 + n).into();
        world.baselines.add(&new, |address| {
            if address == new.flow.source { AddressLocation::OwnHost } else { location_of(address) }
        });
        assert!(world.baselines.series.len() <= 64 && world.baselines.outgoing.len() <= 32);
        assert!(world.baselines.receivers.table.len() <= 128);
    }
    assert_eq!(world.baselines.counts(), BaselineCounts::default());
    assert_eq!(world.days(1, |_| 900), []);
    assert_eq!(kinds(&world.window(&[flow(STRANGER, 443, 700 * MIB, MIB)])), [FindingKind::Upload]);
}

proptest::proptest! {
    #![proptest_config(proptest::prelude::ProptestConfig::with_cases(12))]

    /// Weeks of ordinary traffic cause no finding.
    #[test]
    fn weeks_of_ordinary_traffic_cause_no_finding(seed: u64) {
        let mut world = ObservedHost::new();
        world.dice = SeededRandom::new(seed);
        proptest::prop_assert_eq!(world.days(28, |_| 300), []);
    }

    #[test]
    fn damaged_data_is_rejected_or_harmless(mut bytes: Vec<u8>) {
        bytes.insert(0, 1);
        if let Ok(mut baselines) = Baselines::from_bytes(&bytes, BaselineLimits::default(), 1) {
            baselines.add(&flow(STRANGER, 443, 700 * MIB, MIB), location_of);
            baselines.advance(Timestamp::from_secs(1_000));
            baselines.advance(Timestamp::from_secs(2_000));
        }
    }
}
