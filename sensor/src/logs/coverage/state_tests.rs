//! Ports of applications, of rules and of bare protocols, and how clients and lines change their states.

use super::{
    tests::{log, with_processes, with_units},
    *,
};
use crate::logs::{
    LogFault, LogId, Obstacle,
    registry::LogContents,
    witness::{Activity, Naming, Served},
};
use netguard_applications::{Application, catalogue};
use netguard_core::{
    content::Bundle,
    logs::{Protection, ServiceKind},
    time::Timestamp,
};
use netguard_proto::v1::ServiceStatus;
use netguard_rules::logs::LogPack;
use std::net::IpAddr;

const CLIENT: [u8; 4] = [203, 0, 113, 7];

#[derive(Default)]
struct Server {
    host: HostView,
    logs: Vec<LogContents>,
    applications: Vec<&'static Application>,
    rules: Option<LogRules>,
    unproven_logins: Option<LogFault>,
    judged: JudgedLogins,
    states: PortStates,
    second: u64,
}

impl Server {
    /// Checks the ports a minute after the last time, and returns the row of one.
    fn check(&mut self, port: u32, fill: impl FnOnce(&mut Activity)) -> ServiceStatus {
        self.second += 60;
        let (mut activity, now) = (Activity::default(), Timestamp::from_secs(self.second));
        fill(&mut activity);
        let comparison = Comparison {
            config: &LogsConfig::default(),
            logs: &self.logs,
            listeners: &self.host.listeners(),
            in_journal: &[],
            rules: self.rules.as_ref(),
            applications: &self.applications,
            has_rootless: false,
            is_early: false,
        };
        let mut ports = comparison.host_ports(&self.host);
        ports.iter_mut().for_each(|port| port.unproven_logins.clone_from(&self.unproven_logins));
        self.judged.update(&comparison, &activity, now);
        self.judged.describe(&comparison, &self.applications, &mut ports);
        let witness = Witness::new();
        let flow = netguard_detect::packet::FiveTuple {
            source: CLIENT.into(),
            destination: [192, 0, 2, 1].into(),
            protocol: netguard_core::net::Protocol::TCP,
            source_port: 40_000,
            destination_port: port.try_into().unwrap(),
        };
        witness.on_handshake(&flow, now);
        let seen =
            Observation { witness: &witness, activity: &activity, ports: &ports, has_ipv6: false, now };
        self.states.update(&comparison, &seen, &[]);
        self.states.file.services().into_iter().find(|row| row.ports.contains(&port)).unwrap()
    }
}

fn application(name: &str) -> &'static Application {
    catalogue().named(name).unwrap()
}

fn serve(activity: &mut Activity, port: u16) {
    let at = Timestamp::default();
    let served = Served {
        client: CLIENT.into(),
        began: at,
        ended: at,
        has_request: true,
        is_http: false,
        is_to_service: false,
    };
    activity.served.insert((port, false), vec![served]);
}

fn count(activity: &mut Activity, name: &str, port: u16) {
    activity.counted.insert((port, false), [name.to_owned()].into());
}

fn name(activity: &mut Activity, log: LogId, naming: Naming, address: [u8; 4]) {
    activity.named.insert((log, ServiceKind::Web, naming, false), IpAddr::from(address));
}

#[test]
fn an_application_is_named_with_its_step_and_protected_once_a_login_counts() {
    let (host, applications) = (with_processes(&[], &[3000, 3001]), vec![application("gitea")]);
    let mut server = Server { host, applications, ..Server::default() };
    let row = server.check(3000, |_| {});
    assert_eq!((&*row.name, row.protection()), ("gitea", Protection::Unprotected));
    assert!(row.remedy.contains("program: gitea"), "{row:?}");
    assert_eq!(server.check(3001, |_| {}).name, "unknown");

    server.logs.push(log("/srv/gitea.log", "gitea", &[]));
    assert_eq!(
        server.check(3000, |it| serve(it, 3000)).protection(),
        Protection::NotYetSeen,
        "a visitor has no line"
    );
    assert_eq!(server.check(3000, |it| count(it, "gitea", 443)).protection(), Protection::NotYetSeen);
    assert_eq!(server.check(3000, |it| count(it, "gitea", 3000)).protection(), Protection::Protected);
    assert_eq!(server.check(3000, |_| {}).protection(), Protection::Protected);

    server.unproven_logins = Some(Obstacle::ChosenByClient.fault());
    let row = server.check(3000, |_| {});
    assert!(row.protection() == Protection::Unprotected && row.remedy.contains("reverse proxy"), "{row:?}");
}

#[test]
fn the_unit_of_an_application_finds_its_moved_port_and_not_that_for_ssh() {
    let host = with_units(&[("gitea.service", 3333), ("gitea.service", 2222)]);
    let mut server = Server { host, logs: vec![log("journal", "", &[])], ..Server::default() };
    let row = server.check(3333, |_| {});
    assert_eq!((&*row.name, row.protection()), ("gitea", Protection::NotYetSeen));
    assert_eq!(server.check(2222, |_| {}).name, "ssh");
}

#[test]
fn packets_protect_asterisk_without_its_log() {
    let (host, applications) = (with_processes(&[], &[5060]), vec![application("asterisk")]);
    let mut server = Server { host, applications, ..Server::default() };

    let row = server.check(5060, |activity| {
        serve(activity, 5060);
        activity.recognised.insert(5060);
    });

    assert_eq!((&*row.name, row.protection(), row.by_packets), ("asterisk", Protection::Protected, true));
}

#[test]
fn a_port_is_protected_by_a_rule_until_the_packs_change() {
    let mut bundle = Bundle::default();
    for (name, remediation) in [("door-bf", true), ("door-use", false)] {
        let scenario = format!(
            "{{type: trigger, name: acme/{name}, filter: 'true', groupby: evt.Meta.source_ip, \
             labels: {{remediation: {remediation}}}}}"
        );
        bundle.insert(&format!("scenarios/{name}.yaml"), scenario.into_bytes()).unwrap();
    }
    let rules = LogRules::new([Arc::new(LogPack::parse("doors", &bundle).unwrap())]).ok();
    let mut server = Server { host: with_processes(&[], &[7000]), rules, ..Server::default() };
    let row = server.check(7000, |it| count(it, "doors/acme/door-use", 7000));
    assert_eq!(row.protection(), Protection::ScansAndFloodsOnly, "this rule only reports");

    let row = server.check(7000, |it| count(it, "doors/acme/door-bf", 7000));
    assert_eq!(
        (row.protection(), &*row.why),
        (Protection::Protected, "the rule doors/acme/door-bf matches its clients")
    );

    server.judged.forget_rules();
    assert_eq!(server.check(7000, |_| {}).protection(), Protection::ScansAndFloodsOnly);
}

#[test]
fn a_listener_at_the_port_of_rdp_is_protected_only_once_it_has_spoken_rdp() {
    let mut server = Server { host: with_processes(&[], &[3389]), ..Server::default() };
    assert_eq!(server.check(3389, |it| serve(it, 3389)).protection(), Protection::Unrecognised);
    assert_eq!(server.check(3389, |it| it.recognised.extend([3389])).protection(), Protection::Protected);
    assert_eq!(server.check(3389, |it| serve(it, 3389)).protection(), Protection::Protected, "a scanner");
}

#[test]
fn a_late_line_about_one_test_does_not_pass_the_next() {
    let host = with_units(&[("nginx.service", 80), ("nginx.service", 443)]);
    let mut server = Server { host, logs: vec![log("/access.log", "nginx", &[])], ..Server::default() };
    let clients = |server: &Server| Vec::from_iter(server.states.file.targets.iter().map(|it| it.clients[0]));
    let passed = |server: &mut Server, clients: &[IpAddr]| {
        server.states.file.tested.clear();
        let line = |client: &IpAddr| ((LogId(0), ServiceKind::Web, Naming::Test(*client), false), *client);
        server.check(443, |it| it.named.extend(clients.iter().map(line)));
        server.states.file.tested.len()
    };
    server.check(443, |_| {});
    for _ in 0..test_clients::COUNT {
        let earlier = clients(&server);
        server.states.is_new_test = true;
        assert_eq!(passed(&mut server, &earlier), 0);
        let own = clients(&server);
        assert_eq!(passed(&mut server, &own), 2);
    }
}

#[test]
fn a_website_is_not_plainly_protected_while_logins_behind_it_are_not_judged() {
    let (host, logs) = (with_units(&[("nginx.service", 443)]), vec![log("/access.log", "nginx", &[])]);
    let mut server = Server { host, logs, applications: vec![application("gitea")], ..Server::default() };
    assert_eq!(
        server.check(443, |it| name(it, LogId(0), Naming::Client, CLIENT)).protection(),
        Protection::Protected
    );

    server.applications.push(application("uptime-kuma"));
    server.logs.push(LogContents { id: LogId(1), ..log("/kuma.log", "uptime-kuma", &[]) });
    let row = server.check(443, |it| name(it, LogId(1), Naming::Gateway, [127, 0, 0, 1]));
    assert_eq!(row.protection(), Protection::LoginsNotJudged);
    assert!(row.why.contains("names the proxy") && row.remedy.contains("Trust Proxy"), "{row:?}");
    assert_eq!(server.check(443, |it| count(it, "uptime-kuma", 443)).protection(), Protection::Protected);

    let row = server.check(443, |it| it.unknown_logins.extend([LogId(0)]));
    assert_eq!(row.protection(), Protection::LoginsNotJudged);
}

#[test]
fn a_rootless_container_whose_log_is_listed_gets_another_remedy() {
    let mut server = Server { host: with_processes(&[], &[8443]), ..Server::default() };
    assert!(server.check(8443, |it| serve(it, 8443)).remedy.contains("logs.files"));

    server.logs.push(log("/srv/access.log", "nginx", &[]));
    let row = server.check(8443, |activity| {
        serve(activity, 8443);
        name(activity, LogId(0), Naming::Gateway, [127, 0, 0, 1]);
    });

    assert_eq!(row.protection(), Protection::Unprotected);
    assert!(row.why.contains("no real client") && row.remedy.contains("--network=pasta"), "{row:?}");
}
