use super::*;
use netguard_core::{
    identity::Role,
    net::{Prefix, Protocol},
    subject::Service,
};
use std::{collections::BTreeSet, net::IpAddr};

const SECRET: [u8; 32] = [7; 32];

fn names(networks: &[&str], addresses: &[&str]) -> ReportedNetworks {
    ReportedNetworks {
        networks: networks.iter().map(|text| text.parse().unwrap()).collect(),
        addresses: addresses.iter().map(|text| text.parse().unwrap()).collect(),
        log_hosts: BTreeSet::new(),
    }
}

impl TestLedger {
    /// Creates a ledger with sensors that have connected once, each from the first of its addresses.
    fn with_sensors(sensors: &[(&str, &[&str], &[&str])]) -> Self {
        let mut test = Self::new();
        for (token, (id, networks, addresses)) in (1..).zip(sensors) {
            let (token, certificate_expires_at) = (TokenId(token), Timestamp::from_secs(2_000_000));
            test.accepted(Command::TokenCreate {
                id: token,
                secret_sha256: SECRET,
                role: Role::Sensor,
                name: None,
                ttl_seconds: 60,
            });
            let agent = (*id).to_owned();
            test.accepted(Command::Enrol { token, secret_sha256: SECRET, agent, certificate_expires_at });
            test.connects(id, addresses[0], networks, addresses);
        }
        test
    }

    /// Connects a sensor and returns the reported networks and addresses that are not accepted.
    fn connects(&mut self, id: &str, from: &str, networks: &[&str], addresses: &[&str]) -> Vec<String> {
        let command = Command::SensorNetworks {
            sensor: id.into(),
            from: from.parse().unwrap(),
            named: Box::new(names(networks, addresses)),
        };
        self.accepted(command);
        let place = self.ledger.agent(Role::Sensor, id).unwrap().place.as_ref().unwrap();
        let networks = place.unconfirmed.networks.iter().map(Prefix::to_string);
        networks.chain(place.unconfirmed.addresses.iter().map(IpAddr::to_string)).collect()
    }

    fn has(&self, id: &str, address: &str) -> bool {
        let agent = self.ledger.agent(Role::Sensor, id).unwrap();
        agent.place.as_ref().unwrap().contains(address.parse().unwrap())
    }
}

#[test]
fn networks_that_a_host_ordinarily_gets_are_accepted_and_those_of_others_are_not() {
    let lan = &["10.0.0.0/24"][..];
    let mut test = TestLedger::with_sensors(&[
        ("web-1", lan, &["10.0.0.1"]),
        ("web-2", lan, &["10.0.0.2"]),
        ("db-1", &["10.0.5.0/24", "10.99.0.0/24"], &["10.0.5.1", "10.99.0.1"]),
        ("laptop", &["192.168.1.0/24"], &["192.168.1.7"]),
    ]);
    // DHCP, containers, a part of a known network, a site of its own, and a temporary address.
    let usual = &["10.0.0.0/24", "10.0.0.128/25", "172.18.0.0/16", "2001:db8:1:2::/64"][..];
    assert_eq!(
        test.connects("web-1", "10.0.0.9", usual, &["10.0.0.9", "172.18.0.1", "2001:db8:1:2::99"]),
        [""; 0]
    );
    assert!(test.has("web-1", "172.18.3.4") && !test.has("web-1", "172.19.3.4"));
    // The LAN of another host, a network shared by many, and the address of another host.
    assert_eq!(
        test.connects("web-1", "10.0.0.9", &["10.0.0.0/24", "10.0.0.0/8", "10.0.5.0/24"], &["10.99.0.1"]),
        ["10.0.0.0/8", "10.0.5.0/24", "10.99.0.1"]
    );
    assert!(test.has("web-1", "10.0.0.2") && !test.has("web-1", "10.0.5.1"));
    assert!(!test.has("web-1", "172.18.3.4"), "a network that it no longer reports is forgotten");
    // In the office, the laptop connects from the same network as other hosts, and reports it as they do.
    assert_eq!(test.connects("laptop", "10.0.0.77", lan, &["10.0.0.77"]), [""; 0]);
    assert_eq!(test.connects("laptop", "10.0.0.77", &["10.0.0.0/16"], &[]), ["10.0.0.0/16"]);
    assert!(test.has("laptop", "192.168.1.9"), "what it reported first stays accepted");
}

#[test]
fn an_admin_accepts_networks_before_or_after_they_are_reported() {
    let mut test = TestLedger::with_sensors(&[("web-1", &["10.0.0.0/24"], &["10.0.0.1"])]);
    let wide = &["10.0.0.0/8"][..];
    assert_eq!(test.connects("web-1", "10.0.0.1", wide, &[]), ["10.0.0.0/8"]);
    let accept = |networks: &[&str]| Command::NetworksAccept {
        sensor: "web-1".into(),
        networks: names(networks, &[]).networks,
    };
    test.accepted(accept(&[]));
    assert_eq!(test.connects("web-1", "10.0.0.1", wide, &[]), [""; 0]);
    assert!(test.has("web-1", "10.200.0.1"));
    assert_eq!(test.accepted(accept(&[])), Outcome::Unchanged);
    test.accepted(accept(&["172.16.0.0/12"]));
    assert!(test.has("web-1", "172.31.0.1"));
    assert!(matches!(test.refused(accept(&["0.0.0.0/1"])), Refusal::BadValue { .. }));
    let nobody = Command::NetworksAccept { sensor: "web-9".into(), networks: BTreeSet::new() };
    assert!(matches!(test.refused(nobody), Refusal::NoAgent { .. }));
    let unchanged = Command::SensorNetworks {
        sensor: "web-1".into(),
        from: "10.0.0.1".parse().unwrap(),
        named: Box::new(names(wide, &[])),
    };
    assert_eq!(test.accepted(unchanged), Outcome::Unchanged, "the same report changes nothing");
}

#[test]
fn a_sensor_speaks_for_hosts_whose_logs_it_receives_once_an_admin_has_accepted_them() {
    let mut test = TestLedger::with_sensors(&[("web-1", &["10.0.0.0/24"], &["10.0.0.1"])]);
    let connect = |test: &mut TestLedger| {
        let log_hosts = ["10.0.0.7", "10.9.0.7"].map(|text| text.parse().unwrap()).into();
        let named = ReportedNetworks { log_hosts, ..names(&["10.0.0.0/24"], &["10.0.0.1"]) };
        let from = "10.0.0.1".parse().unwrap();
        test.accepted(Command::SensorNetworks { sensor: "web-1".into(), from, named: Box::new(named) });
    };
    connect(&mut test);
    assert!(test.has("web-1", "10.0.0.7"), "it is in the sensor's own network");
    assert!(!test.has("web-1", "10.9.0.7"));
    test.accepted(Command::NetworksAccept { sensor: "web-1".into(), networks: BTreeSet::new() });
    assert!(test.has("web-1", "10.9.0.7") && !test.has("web-1", "10.9.0.8"));
    connect(&mut test);
    assert!(test.has("web-1", "10.9.0.7"));
}

#[test]
fn the_report_of_one_sensor_never_shields_another_hosts_service() {
    let lan = &["10.0.0.0/24"][..];
    let mut test = TestLedger::with_sensors(&[
        ("web-1", lan, &["10.0.0.1"]),
        ("web-2", lan, &["10.0.0.2", "10.0.0.200"]),
    ]);
    let shield = |id: u128, address: &str, sensors: &[&str]| {
        let service = Service { address: address.parse().unwrap(), protocol: Protocol::TCP, port: 443 };
        propose(Decision {
            verb: Verb::Shield,
            target: Target::Service(service),
            kinds: vec![Kind::SynFlood],
            sensors: sensors.iter().map(|sensor| (*sensor).to_owned()).collect(),
            ..proposal(id, "203.0.113.1")
        })
    };
    for (id, address) in [(1, "10.0.0.2"), (2, "10.0.0.200")] {
        let made = test.decided(shield(id, address, &["web-1"]));
        assert!(made.is_simulated(), "{}", made.reason);
        let cause = SimulationCause::ForeignService {
            sensor: "web-1".into(),
            address: address.parse().unwrap(),
            owner: "web-2".into(),
        };
        assert_eq!(made.simulated_because, Some(cause));
    }
    assert!(!test.decided(shield(3, "10.0.0.2", &["web-2"])).is_simulated(), "the service is its own");
    assert_eq!(
        test.accepted(shield(4, "10.0.0.2", &["web-1"])),
        Outcome::Unchanged,
        "it does not prolong the other one either"
    );
    assert!(
        !test.decided(shield(5, "10.0.0.200", &["web-1", "web-2"])).is_simulated(),
        "two sensors confirm each other"
    );
    assert!(!test.decided(shield(6, "10.0.0.99", &["web-1"])).is_simulated(), "no sensor has the address");
}

#[test]
fn agents_leave_the_registry_when_their_certificates_can_no_longer_be_renewed() {
    let lan = &["10.0.0.0/24"][..];
    let mut test = TestLedger::with_sensors(&[("web-1", lan, &["10.0.0.1"]), ("web-2", lan, &["10.0.0.2"])]);
    let revoked = Command::AgentRevoke { role: Role::Sensor, agent: "web-2".into(), reason: "stolen".into() };
    test.accepted(revoked);
    let (end, day) = (2_000_000, 86_400);
    let gone = |test: &TestLedger| {
        let agents = test.ledger.unrenewable_agents(Timestamp::from_secs(test.now));
        agents.map(|agent| agent.id.clone()).collect::<Vec<_>>()
    };
    let prune = |at_once| Command::AgentsPrune { at_once };
    test.now = end + 14 * day - 1;
    assert_eq!(gone(&test), Vec::<String>::new());
    assert_eq!(test.accepted(prune(true)), Outcome::Unchanged, "web-1 can still renew its certificate");
    test.now += 1;
    assert_eq!(gone(&test), ["web-1", "web-2"]);
    assert_eq!(test.accepted(prune(false)), Outcome::Unchanged, "shown for a week");
    assert_eq!(test.ledger.next_agent_removal(), Some(Timestamp::from_secs(end + 21 * day)));
    let mut at_once = TestLedger { ledger: test.ledger.clone(), now: test.now, next: test.next };
    assert_eq!(at_once.accepted(prune(true)), Outcome::Pruned(2));
    test.now = end + 21 * day;
    assert_eq!(test.accepted(prune(false)), Outcome::Pruned(2));
    assert_eq!(
        (test.ledger.agents().count(), test.ledger.next_agent_removal()),
        (1, None),
        "coordinators stay"
    );
    // The indexes equal those that are computed from the remaining agents.
    let again = Ledger::from_bytes(&test.ledger.to_bytes().unwrap()).unwrap();
    assert_eq!(format!("{:?}", again.registry), format!("{:?}", test.ledger.registry));
}

#[test]
fn hosts_are_found_by_their_addresses() {
    let test = TestLedger::with_sensors(&[
        ("web-1", &["10.50.0.0/24"], &["10.50.0.21"]),
        ("web-2", &["10.50.0.0/24"], &["10.50.0.22"]),
    ]);
    let within = |prefix: &str| -> Vec<String> {
        test.ledger.hosts_within(prefix.parse().unwrap()).map(|(_, name)| name.to_owned()).collect()
    };
    assert_eq!(within("10.50.0.22"), ["web-2"]);
    assert_eq!(within("10.50.0.0/24"), ["web-1", "web-2"]);
    assert!(within("10.50.0.23").is_empty());
}

#[test]
fn the_network_of_a_botnet_is_blocked_unless_it_is_ours_private_or_allowed() {
    let mut test = TestLedger::with_sensors(&[("a", &["198.18.0.0/23"], &["198.18.5.1"])]);
    test.accepted(allow("198.18.6.200", None));
    test.accepted(never_block("1", &["198.18.7.9"]));
    for ours in ["198.18.1.0/24", "198.18.5.0/24", "198.18.7.0/24"] {
        assert!(matches!(test.refused(propose(proposal(1, ours))), Refusal::NeverBlock { .. }), "{ours}");
    }
    assert!(matches!(test.refused(propose(proposal(1, "198.18.6.0/24"))), Refusal::Allowlisted { .. }));
    for wide in ["10.1.2.0/24", "100.64.0.0/24", "198.18.8.0/23"] {
        assert!(matches!(test.refused(propose(proposal(1, wide))), Refusal::TooWide { .. }), "{wide}");
    }
    let botnet = proposal(1, "203.0.113.0/24");
    let unproven = Decision { proof: netguard_core::decision::Proof::None, ..botnet.clone() };
    assert!(matches!(test.refused(propose(unproven)), Refusal::Unproven { .. }));
    assert!(!test.decided(propose(botnet.clone())).is_simulated());

    let mut older = TestLedger { ledger: Ledger::new(), now: 1_000_000, next: 1 };
    older.accepted(Command::RaiseVersion { to: 4 });
    assert!(matches!(older.refused(propose(botnet)), Refusal::TooWide { .. }));
}
