use super::*;
use std::ops::Range;

const SOURCE: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(198, 51, 100, 5));
const NOW: Timestamp = Timestamp::from_secs(1_800_000_000);

fn client(last: u8) -> NamedClient {
    NamedClient::Address([203, 0, 113, last].into())
}

/// Adds a request of each client, and returns whether the source is a proxy then.
fn visit(crowds: &mut Crowds, clients: Range<u8>) -> bool {
    clients.fold(false, |_, last| crowds.add_ordinary(SOURCE, client(last), b"browser", NOW))
}

#[test]
fn ten_named_clients_spare_a_proxy_for_the_attacks_of_two_at_a_time() {
    let mut crowds = Crowds::new(7);
    assert!(!visit(&mut crowds, 0..9) && visit(&mut crowds, 9..10));
    assert!((0..1_000).all(|_| crowds.spares(SOURCE, client(100), true, NOW)));
    assert_eq!(
        [101, 102, 103].map(|last| crowds.spares(SOURCE, client(last), true, NOW)),
        [true, false, false]
    );
    assert!(crowds.spares(SOURCE, client(104), true, NOW.saturating_add(SUSPECT_FOR)));
    assert!(!crowds.spares(SOURCE, client(105), true, NOW.saturating_add(CREDIT_LASTS)));
}

#[test]
fn credit_covers_neither_an_earlier_attack_nor_one_that_names_nobody() {
    let mut crowds = Crowds::new(7);
    assert!(!crowds.spares(SOURCE, client(100), true, NOW));
    assert!(visit(&mut crowds, 0..50));
    let spared = [client(100), NamedClient::Nobody, NamedClient::Unknown]
        .map(|client| crowds.spares(SOURCE, client, true, NOW));
    assert_eq!(spared, [false, false, true]);
}

#[test]
fn a_new_name_for_each_attack_spares_nothing() {
    let mut crowds = Crowds::new(7);
    for last in 0..100 {
        visit(&mut crowds, last..last + 1);
        assert!(!crowds.spares(SOURCE, client(last + 100), true, NOW), "{last}");
    }
}

#[test]
fn only_a_possible_client_is_named() {
    let server = IpAddr::from([192, 0, 2, 1]);
    let named =
        |source: IpAddr, header: &str| NamedClient::of(source, header.as_bytes(), |named| named == server);
    assert_eq!(named(SOURCE, "10.0.0.1, 203.0.113.7:4000"), client(7));
    for header in ["", "unknown", "192.0.2.1", "198.51.100.5"] {
        assert_eq!(named(SOURCE, header), NamedClient::Nobody, "{header}");
    }
    assert_eq!(named(SOURCE, "10.0.0.1"), NamedClient::Address([10, 0, 0, 1].into()));
}

#[test]
fn user_agents_spare_a_source_only_if_they_came_over_time() {
    for (agents, step, is_spared) in [(30, 60, true), (250, 60, true), (250, 0, false), (5, 60, false)] {
        let (mut crowds, mut at) = (Crowds::new(7), NOW);
        for number in 0..480 {
            at = NOW.saturating_add(Duration::from_secs(number * step));
            crowds.add_ordinary(SOURCE, NamedClient::Unknown, format!("{}", number % agents).as_bytes(), at);
        }
        assert_eq!(crowds.spares(SOURCE, NamedClient::Unknown, true, at), is_spared, "{agents}, {step}");
    }
}

#[test]
fn other_sources_displace_no_crowd() {
    let mut crowds = Crowds::new(7);
    visit(&mut crowds, 0..10);
    for number in 0..10_000_u32 {
        crowds.add_ordinary(number.to_be_bytes().into(), NamedClient::Nobody, b"browser", NOW);
    }
    assert_eq!(crowds.sources.len(), MAX_SOURCES + 1);
    assert!(crowds.spares(SOURCE, client(100), true, NOW));
}

#[test]
fn user_agents_spare_at_once_only_the_source_through_which_most_visitors_come() {
    let agent = |number: u8| NamedClient::of_agent(&[number]);
    let site = |agents: u8, direct: u8| {
        let mut crowds = Crowds::new(7);
        for last in 0..direct {
            crowds.add_ordinary([192, 0, 2, last].into(), agent(0), &[0], NOW);
        }
        let is_named =
            (0..agents).fold(false, |_, last| crowds.add_ordinary(SOURCE, agent(last), &[last], NOW));
        (crowds, is_named)
    };
    for (agents, direct, is_proxy) in [(20, 3, true), (10, 0, true), (9, 0, false), (250, 40, false)] {
        let (mut crowds, is_named) = site(agents, direct);
        assert_eq!(
            (is_named, crowds.spares(SOURCE, agent(255), true, NOW)),
            (is_proxy, is_proxy),
            "{agents}"
        );
    }
    let (mut crowds, _) = site(10, 0);
    let changing = [251, 252, 253].map(|number| crowds.spares(SOURCE, agent(number), true, NOW));
    assert_eq!(changing, [true, true, false], "a scanner that changes its user agent");

    let (mut crowds, _) = site(0, 0);
    assert!(!crowds.spares(SOURCE, agent(255), true, NOW));
    (0..20).for_each(|last| _ = crowds.add_ordinary(SOURCE, agent(last), &[last], NOW));
    assert!(!crowds.spares(SOURCE, agent(255), true, NOW), "credit covers no earlier attack");
}
