//! Abuse by clients of services: one login on each of many hosts, too many requests, and slow connections.

use super::logs::logged;
use super::*;
use netguard_core::{net::Protocol, subject::Service};

fn counted(fact: Fact, count: u64) -> impl Fn(&mut EvidenceRecord) {
    move |record| {
        record.counters.add(fact, count);
        record.proof = Proof::Handshake;
    }
}

fn about_objects(fact: Fact, objects: std::ops::Range<u64>) -> impl Fn(&mut EvidenceRecord) {
    move |record| {
        objects.clone().for_each(|object| record.objects_mut(fact).insert(object));
        counted(fact, objects.end - objects.start)(record);
    }
}

fn web_blocked(kind: Kind) -> Vec<(Verb, Kind, String)> {
    vec![(Verb::Block, kind, format!("{SCANNER} (only web)"))]
}

#[test]
fn a_missing_page_that_is_requested_regularly_is_no_scan() {
    let mut fixture = TestJudge::with_sensors(20);
    for round in 0..240 {
        // A metrics scraper requests the same page from twenty hosts that do not have it.
        let sensor = format!("web-{}", round % 20);
        assert_eq!(fixture.observe(&sensor, about_objects(Fact::WebScan, 0..1), SCANNER), []);
        fixture.advance(Duration::from_secs(1));
    }
    assert_eq!(
        verbs(&fixture.observe("web-1", about_objects(Fact::WebScan, 1..5), SCANNER)),
        web_blocked(Kind::WebScan)
    );
}

/// One refused login on a host, in a session of its own.
fn refused(host: u64) -> impl Fn(&mut EvidenceRecord) {
    move |record| {
        about_objects(Fact::RefusedLogin, host..host + 1)(record);
        logins(record, 1);
    }
}

#[test]
fn one_password_on_each_of_many_hosts_is_a_spray() {
    let mut fixture = TestJudge::with_sensors(50);
    let mut proposals = Vec::new();
    for host in 0..6 {
        assert_eq!(proposals, [], "{host}");
        proposals = fixture.observe(&format!("host-{host}"), refused(host), SCANNER);
        fixture.advance(Duration::from_secs(90));
    }
    assert_eq!(verbs(&proposals), blocked(Kind::PasswordSpray));
    assert_eq!(
        proposals[0].reason,
        "6 endpoints that refused a login within 8 min, reported by 6 sensors (password_spray, proven by completed handshakes)"
    );
}

#[test]
fn a_refused_https_login_on_each_of_twelve_hosts_is_a_spray_whenever_a_judge_fails() {
    /// For how long sensors retain what they have sent.
    const RETAINED: Duration = Duration::from_secs(300);
    let evenly: [u64; 12] = std::array::from_fn(|number| number as u64 * 54);
    let in_two_groups = [0, 1, 2, 3, 4, 500, 510, 520, 530, 540, 550, 599];
    for seconds in [evenly, in_two_groups] {
        let logins = seconds.map(|second| Timestamp::from_secs(START + second));
        let logins: Vec<_> =
            (1..).zip(logins).map(|(number, at)| logged("POST /login", 401, number, at)).collect();
        for before in 0..=logins.len() {
            let (mut proposals, mut failing) = (Vec::new(), TestJudge::with_sensors(12));
            for (number, login) in logins.iter().enumerate().take(before) {
                failing.now = login.end;
                proposals.extend(failing.observe_record(&format!("web-{number}"), login));
            }
            let (mut next, is_decided) = (TestJudge::with_sensors(12), !proposals.is_empty());
            for (number, login) in logins.iter().enumerate() {
                next.now = failing.now.max(login.end);
                let is_sent = number >= before || next.now.since(login.end) < RETAINED;
                if is_sent && !is_decided {
                    proposals.extend(next.observe_record(&format!("web-{number}"), login));
                }
            }
            // An attack that continues prolongs its decision.
            proposals.truncate(1);
            assert_eq!(verbs(&proposals), web_blocked(Kind::PasswordSpray), "{seconds:?}, {before}");
        }
    }
}

#[test]
fn a_forgotten_password_on_a_few_hosts_is_no_spray() {
    let mut fixture = TestJudge::with_sensors(50);
    for attempt in 0..20 {
        let host = attempt % 3;
        assert_eq!(fixture.observe(&format!("host-{host}"), refused(host), SCANNER), []);
        fixture.advance(Duration::from_secs(150));
    }
}

#[test]
fn too_many_requests_and_slow_connections_are_blocked() {
    let mut fixture = TestJudge::with_sensors(1);
    assert_eq!(fixture.observe("a", counted(Fact::ExchangeFlood, 900), SCANNER), []);
    assert_eq!(
        verbs(&fixture.observe("a", counted(Fact::ExchangeFlood, 200), SCANNER)),
        web_blocked(Kind::HttpFlood)
    );
    let mut fixture = TestJudge::with_sensors(1);
    assert_eq!(
        fixture.observe("a", counted(Fact::SlowConnection, 24), SCANNER),
        [],
        "a few browsers on a bad connection"
    );
    assert_eq!(
        verbs(&fixture.observe("a", counted(Fact::SlowConnection, 1), SCANNER)),
        web_blocked(Kind::SlowHttp)
    );
    let mut fixture = TestJudge::with_sensors(1);
    assert_eq!(fixture.observe("a", about_objects(Fact::ServiceProbe, 0..3), SCANNER), []);
    let probes = fixture.observe("a", about_objects(Fact::ServiceProbe, 3..4), SCANNER);
    assert_eq!(verbs(&probes), blocked(Kind::ServiceProbe));
}

#[test]
fn a_flood_of_many_clients_names_no_source() {
    let service = Service { address: "10.0.0.4".parse().unwrap(), protocol: Protocol::TCP, port: 443 };
    for (fact, count, kind) in
        [(Fact::ServiceExchange, 10_000, Kind::HttpFlood), (Fact::ServiceSlowConnection, 128, Kind::SlowHttp)]
    {
        let mut fixture = TestJudge::with_sensors(1);
        let mut record = about(Subject::Service(service), fixture.now);
        counted(fact, count)(&mut record);
        let shield = fixture.observe_record("a", &record);
        assert_eq!(
            verbs(&shield),
            [(
                Verb::Shield,
                kind,
                "tcp/10.0.0.4:443 (new connections beyond a rate of each source)".to_owned()
            )]
        );
        assert_eq!(shield[0].proof, Proof::None);
    }
}

#[test]
fn unproven_facts_do_not_count() {
    let mut fixture = TestJudge::with_sensors(1);
    let unproven = |record: &mut EvidenceRecord| {
        about_objects(Fact::RefusedLogin, 0..50)(record);
        record.counters.add(Fact::ExchangeFlood, 100_000);
        record.proof = Proof::None;
    };
    assert_eq!(fixture.observe("a", unproven, SCANNER), []);
}
