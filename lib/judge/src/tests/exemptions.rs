//! Sources that carry the traffic of others, each beside the attacker that looks like it.

use super::*;
use netguard_core::{
    balance::{Class, Entry},
    net::Prefix,
    rules::{RulePack, RuleSet, Whitelisted},
};

const BALANCER: &str = "10.0.8.5";
const NODE: &str = "192.0.2.11";

type Attack = fn(&mut EvidenceRecord);

fn scan(record: &mut EvidenceRecord) {
    (1..=100).for_each(|port| failed(record, 1, port));
}

fn guessing(record: &mut EvidenceRecord) {
    logins(record, 6);
}

fn at_website(record: &mut EvidenceRecord, fact: Fact, count: u64) {
    record.counters.add(fact, count);
    record.add_attacked(Protocol::TCP, 30080);
    record.proof = Proof::Handshake;
}

fn injections(record: &mut EvidenceRecord) {
    at_website(record, Fact::WebSqli, 20);
}

fn slow_requests(record: &mut EvidenceRecord) {
    at_website(record, Fact::SlowConnection, 80);
}

fn empty_connections(record: &mut EvidenceRecord) {
    at_website(record, Fact::EmptySession, 400);
    record.touched.insert_endpoint(host(1), 30080);
}

fn web_logins(record: &mut EvidenceRecord) {
    (1..=20)
        .for_each(|object| record.count_entry(Entry { class: Class::Post, port: 30080, object, count: 1 }));
}

fn honeytoken(record: &mut EvidenceRecord) {
    at_website(record, Fact::Honeytoken, 1);
}

const AT_WEBSITES: [Attack; 5] = [injections, slow_requests, empty_connections, web_logins, honeytoken];

impl TestJudge {
    /// Returns whether an attack leads to a proposal, if its record has this fact about the source.
    fn decides(&mut self, source: &str, fact: Option<Fact>, attack: Attack) -> bool {
        let fill = |record: &mut EvidenceRecord| {
            attack(record);
            fact.into_iter().for_each(|fact| record.counters.add(fact, 1));
        };
        !self.observe("web-1", fill, source).is_empty()
    }

    fn alerts(&mut self) -> Vec<(Kind, Vec<IpAddr>)> {
        self.judge.take_detections().into_iter().map(|it| (it.kinds[0], it.sources)).collect()
    }
}

fn decides(source: &str, fact: Option<Fact>, attack: Attack) -> bool {
    TestJudge::with_sensors(1).decides(source, fact, attack)
}

#[derive(Debug)]
struct OneHost(IpAddr);

impl FleetHosts for OneHost {
    fn has_host_within(&self, prefix: Prefix) -> bool {
        prefix.contains(self.0)
    }
}

fn with_host(address: &str) -> TestJudge {
    let mut test = TestJudge::with_sensors(1);
    test.judge.set_hosts(Arc::new(OneHost(address.parse().unwrap())));
    test
}

#[test]
fn each_sort_of_source_is_spared_for_what_it_can_pass_on() {
    // Whether there is a decision: for attacks on websites, for guessing at SSH, and for a scan.
    for (source, fact, expected) in [
        (NODE, Some(Fact::Member), [false, false, false]),
        (SCANNER, Some(Fact::DeclaredProxy), [false, false, true]),
        (BALANCER, Some(Fact::Served), [false, false, true]),
        ("100.101.1.1", Some(Fact::Served), [false, false, true]),
        ("fd00::5", Some(Fact::Served), [false, false, true]),
        (SCANNER, Some(Fact::Gateway), [false, true, true]),
        ("104.16.0.1", None, [false, true, true]),
        (BALANCER, None, [true; 3]),
        (SCANNER, Some(Fact::Served), [true; 3]),
        (SCANNER, None, [true; 3]),
    ] {
        let at_websites = AT_WEBSITES.map(|attack| decides(source, fact, attack));
        assert_eq!(at_websites, [expected[0]; 5], "{source} {fact:?}");
        let others = [guessing, scan].map(|attack| decides(source, fact, attack));
        assert_eq!(others, expected[1..], "{source} {fact:?}");
    }
}

#[test]
fn a_balancer_may_check_ports_that_were_never_open_and_is_reported() {
    let checks: Attack = |record| (30_000..30_050).for_each(|port| failed(record, 1, port));
    let mut test = TestJudge::with_sensors(1);
    for _round in 0..30 {
        assert!(!test.decides(BALANCER, Some(Fact::Served), checks));
    }
    assert_eq!(test.alerts(), [(Kind::MemberAttack, vec![BALANCER.parse().unwrap()])]);
    assert!(test.decides(BALANCER, Some(Fact::Served), scan), "its checks do not hide a scan");

    assert!(!decides(SCANNER, Some(Fact::DeclaredProxy), checks));
    assert!(decides(BALANCER, None, checks), "no host has served it");
    assert!(decides(SCANNER, Some(Fact::Gateway), checks), "anybody can pose as a gateway");
}

#[test]
fn a_balancer_may_check_a_closed_port_on_every_host() {
    let sweeps = |fact: Option<Fact>| {
        let mut test = TestJudge::with_sensors(5);
        (1..=5).any(|number| {
            let check = |record: &mut EvidenceRecord| {
                failed(record, number, 30_080);
                fact.into_iter().for_each(|fact| record.counters.add(fact, 1));
            };
            !test.observe(&format!("web-{number}"), check, BALANCER).is_empty()
        })
    };
    assert_eq!([Some(Fact::Served), None].map(sweeps), [false, true]);
}

#[test]
fn a_node_whose_pod_scans_is_reported_and_its_neighbour_is_throttled() {
    let mut test = with_host(NODE);
    assert!(!test.decides(NODE, None, scan));
    assert_eq!(test.alerts(), [(Kind::MemberAttack, vec![NODE.parse().unwrap()])]);
    assert!(test.decides("192.0.2.12", None, scan));
    let explained = with_host(NODE).explain(&Subject::Source(NODE.parse().unwrap()));
    assert_eq!(explained, ["192.0.2.11 is one of your hosts, so no automatic decision hits it"]);
}

#[test]
fn a_spared_inside_source_has_one_alert_for_all_its_attacks_until_the_policy_blocks_it() {
    let mut test = TestJudge::with_sensors(1);
    assert!(!test.decides(BALANCER, Some(Fact::Served), |_| {}));
    assert_eq!((test.judge.len(), test.alerts()), (0, vec![]), "an announcement is no evidence");
    // Another host has served it.
    assert!(
        [injections, slow_requests, guessing].into_iter().all(|attack| !test.decides(BALANCER, None, attack))
    );
    assert_eq!(test.alerts(), [(Kind::MemberAttack, vec![BALANCER.parse().unwrap()])]);
    let explained = test.explain(&Subject::Source(BALANCER.parse().unwrap()));
    assert!(
        explained[0].starts_with("10.0.8.5 is an inside address that a host has served"),
        "{explained:?}"
    );

    assert!(explained.iter().all(|line| !line.contains("unknown client: no host")), "{explained:?}");

    test.policy.block_inside = vec!["10.0.9.0/24".parse().unwrap()];
    assert!(!test.decides(BALANCER, Some(Fact::Served), injections));
    test.policy.block_inside = vec!["10.0.0.0/8".parse().unwrap()];
    assert!(test.decides(BALANCER, Some(Fact::Served), injections));
    assert!(!test.decides("10.0.0.11", Some(Fact::Member), injections));
    assert!(!test.decides("10.0.0.12", Some(Fact::DeclaredProxy), injections));
}

#[test]
fn a_gateway_is_spared_only_at_its_website_and_its_clients_count_nowhere_else() {
    let mut test = TestJudge::with_sensors(1);
    assert!(!test.decides(SCANNER, Some(Fact::Gateway), injections));
    assert!(!test.decides(SCANNER, None, |record| touched(record, 2, 443)));
    assert_eq!(test.alerts(), [(Kind::MemberAttack, vec![SCANNER.parse().unwrap()])]);
    assert!(test.decides(SCANNER, None, injections));
}

#[test]
fn no_shield_limits_the_connections_of_a_busy_balancer() {
    for (busy, is_shielded) in [(BALANCER, false), (NODE, false), ("10.0.8.6", true), ("104.16.0.1", true)] {
        let mut test = with_host(NODE);
        test.decides(BALANCER, Some(Fact::Served), |_| {});
        let service = Service { address: host(1), protocol: Protocol::TCP, port: 443 };
        let mut record = about(Subject::Service(service), test.now);
        record.counters.add(Fact::ServiceSlowConnection, 200);
        record.proof = Proof::Handshake;
        record.add_seen_from(busy.parse().unwrap());
        assert_eq!(test.observe_record("web-1", &record).len(), usize::from(is_shielded), "{busy}");
    }
}

#[test]
fn no_network_is_blocked_that_has_a_host_or_a_proxy() {
    let networks = |mut test: TestJudge, attackers: &[String], attack: Attack| {
        let proposals = attackers.iter().flat_map(|source| test.observe("web-1", attack, source));
        proposals.filter(|proposal| proposal.target.to_string().contains('/')).count()
    };
    let botnet: Vec<_> = (1..=8).map(|host| format!("203.0.113.{host}")).collect();
    let mut with_proxy = TestJudge::with_sensors(1);
    with_proxy.decides("203.0.113.200", Some(Fact::DeclaredProxy), |record| touched(record, 1, 443));
    let found = [TestJudge::with_sensors(1), with_proxy].map(|test| networks(test, &botnet, guessing));
    assert_eq!(found, [1, 0]);

    let rotating: Vec<_> = (1..=6).map(|host| format!("2001:db8::{host}")).collect();
    let tests = [with_host("2001:db8:1::99"), with_host("2001:db8::99")];
    assert_eq!(tests.map(|test| networks(test, &rotating, |record| logins(record, 1))), [1, 0]);
}

#[test]
fn a_password_at_a_decoy_through_a_tunnel_is_only_reported() {
    let at_decoy: Attack = |record| {
        record.proof = Proof::Decoy;
        record.counters.add(Fact::DecoyAct, 1);
    };
    let mut test = TestJudge::with_sensors(1);
    test.decides(BALANCER, Some(Fact::Served), |_| {});
    assert!(!test.decides(BALANCER, None, at_decoy));
    assert_eq!(test.alerts(), [(Kind::Decoy, vec![])]);
    assert!(test.decides("10.0.8.6", None, at_decoy));
}

fn whitelist(test: &mut TestJudge, prefixes: &[&str]) {
    let entry = |prefix: &&str| Whitelisted {
        prefix: prefix.parse().unwrap(),
        pack: "ours".into(),
        reason: "office".into(),
    };
    let pack =
        RulePack::new("ours", Vec::new()).unwrap().with_whitelisted(prefixes.iter().map(entry).collect());
    test.judge.set_rules(RuleSet::new([&pack]));
}

#[test]
fn a_whitelist_spares_its_addresses_from_all_detections_until_its_pack_is_removed() {
    let mut test = TestJudge::with_sensors(1);
    whitelist(&mut test, &["198.51.100.128/28"]);
    for attack in [scan, guessing].into_iter().chain(AT_WEBSITES) {
        assert!(!test.decides("198.51.100.130", None, attack));
    }
    let explained = test.explain(&Subject::Source("198.51.100.130".parse().unwrap()));
    assert!(explained[0].ends_with("the pack ours has 198.51.100.128/28 (office)"), "{explained:?}");
    assert!(test.decides("198.51.100.144", None, scan));

    test.judge.set_rules(RuleSet::default());
    assert!(test.decides("198.51.100.130", None, scan));
}

#[test]
fn a_whitelist_overrules_neither_a_narrower_block_inside_nor_the_alert_about_a_host() {
    let mut test = with_host(NODE);
    whitelist(&mut test, &["10.0.0.0/16", "10.0.8.6/32", "192.0.2.0/24"]);
    test.policy.block_inside = vec!["10.0.8.0/24".parse().unwrap()];
    let decided = ["10.0.8.5", "10.0.8.6", "10.0.9.5", NODE].map(|source| test.decides(source, None, scan));
    assert_eq!(decided, [true, false, false, false]);
    assert_eq!(test.alerts(), [(Kind::MemberAttack, vec![NODE.parse().unwrap()])]);
}
