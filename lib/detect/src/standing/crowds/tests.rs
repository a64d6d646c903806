use super::*;

const START: u64 = 1_800_000_000;
const SITE: usize = 0;
const PUBLIC: [u8; 4] = [203, 0, 113, 7];
const PRIVATE: [u8; 4] = [10, 0, 8, 5];

fn minute(number: u64) -> Timestamp {
    Timestamp::from_secs(START + number * 60)
}

fn request(source: impl Into<IpAddr>, visitor: Visitor<'_>, at: Timestamp) -> OrdinaryRequest<'_> {
    OrdinaryRequest { site: SITE, source: source.into(), visitor, is_of_browser: false, at }
}

/// Sends a request for each of these clients. Returns whether the source hides clients afterwards.
fn name_clients(crowds: &mut Crowds, source: [u8; 4], clients: std::ops::Range<u32>, at: Timestamp) -> bool {
    let named = |number: u32| Visitor::Named(std::net::Ipv4Addr::from(0xc612_0000 + number).into());
    clients.fold(false, |_, number| crowds.add_ordinary(&request(source, named(number), at)))
}

fn send_agents(crowds: &mut Crowds, source: [u8; 4], agents: u8, at: Timestamp) -> bool {
    (0..agents).fold(false, |_, agent| crowds.add_ordinary(&request(source, Visitor::Agent(&[agent]), at)))
}

fn visit_directly(crowds: &mut Crowds, visitors: u8, is_of_browser: bool, at: Timestamp) {
    for host in 0..visitors {
        let visit = request([198, 51, 100, host], Visitor::Agent(b"Firefox"), at);
        crowds.add_ordinary(&OrdinaryRequest { is_of_browser, ..visit });
    }
}

#[test]
fn a_public_balancer_is_a_gateway_although_bots_find_the_server() {
    let mut crowds = Crowds::new(7);
    assert!(!name_clients(&mut crowds, PUBLIC, 0..9, minute(0)));
    assert!(name_clients(&mut crowds, PUBLIC, 9..10, minute(0)));
    for period in 1..96 {
        name_clients(&mut crowds, PUBLIC, period * 3..period * 3 + 3, minute(u64::from(period) * 15));
    }
    let evening = minute(96 * 15);
    visit_directly(&mut crowds, 200, false, evening);
    assert!(crowds.is_gateway(PUBLIC.into(), evening) && crowds.add_attack(SITE, PUBLIC.into(), evening));
    assert!(crowds.is_gateway_at(SITE + 1, PUBLIC.into(), evening), "the default server has no visitors");
    assert!(!crowds.is_gateway(PUBLIC.into(), evening.saturating_add(VISITOR_LASTS)));
}

#[test]
fn invented_clients_and_user_agents_do_not_outnumber_the_visitors_of_a_website() {
    let mut crowds = Crowds::new(7);
    visit_directly(&mut crowds, 4, false, minute(0));
    assert!(!name_clients(&mut crowds, PUBLIC, 0..10_000, minute(0)));
    visit_directly(&mut crowds, 12, false, minute(0));
    assert!([15, 30].into_iter().all(|at| !send_agents(&mut crowds, PUBLIC, 16, minute(at))));
    assert!(!crowds.is_gateway(PUBLIC.into(), minute(30)));
}

#[test]
fn patience_does_not_help_at_a_website_with_32_browsers_a_day() {
    let mut crowds = Crowds::new(7);
    for period in 0..96 * 7 {
        let at = minute(period * 15);
        if period % 96 == 0 {
            visit_directly(&mut crowds, 32, true, at);
        }
        assert!(!name_clients(&mut crowds, PUBLIC, 0..300, at), "period {period}");
    }
}

#[test]
fn the_addresses_of_one_stranger_do_not_add_up() {
    let mut crowds = Crowds::new(7);
    visit_directly(&mut crowds, 4, false, minute(0));
    assert!((0..=255).all(|host| !name_clients(&mut crowds, [203, 0, 113, host], 0..10, minute(0))));
}

#[test]
fn the_visitors_of_a_private_balancer_do_not_make_a_gateway_of_a_stranger() {
    let mut crowds = Crowds::new(7);
    name_clients(&mut crowds, PRIVATE, 0..50, minute(0));
    assert!(!name_clients(&mut crowds, PUBLIC, 50..500, minute(0)));
}

#[test]
fn pages_stand_in_for_visitors_after_half_an_hour_and_only_an_attack_gets_their_source_named() {
    let mut crowds = Crowds::new(7);
    for (at, is_gateway) in [(0, false), (15, false), (30, true)] {
        let at = minute(at);
        assert!((0..12).all(|page| !crowds.add_ordinary(&request(PUBLIC, Visitor::Page(&[page]), at))));
        assert_eq!(crowds.add_attack(SITE, PUBLIC.into(), at), is_gateway);
    }
}

#[test]
fn a_tunnel_hides_its_few_clients_and_a_computer_with_several_programs_does_not() {
    assert!(send_agents(&mut Crowds::new(7), [100, 101, 1, 1], 4, minute(0)));
    assert!(name_clients(&mut Crowds::new(7), PRIVATE, 0..2, minute(0)));

    let mut crowds = Crowds::new(7);
    send_agents(&mut crowds, [192, 168, 1, 20], 1, minute(0));
    assert!(!send_agents(&mut crowds, [192, 168, 1, 21], 7, minute(0)));
    assert!(send_agents(&mut crowds, PRIVATE, 8, minute(0)));
}

#[test]
fn attacks_get_loopback_named_and_an_inside_source_only_if_it_had_visitors() {
    let mut crowds = Crowds::new(7);
    let attacks = |crowds: &mut Crowds, source: [u8; 4]| {
        [(); 3].map(|()| crowds.add_attack(SITE, source.into(), minute(1)))
    };
    send_agents(&mut crowds, PRIVATE, 1, minute(0));
    assert_eq!(attacks(&mut crowds, PRIVATE), [false, false, true]);
    visit_directly(&mut crowds, 1, true, minute(0));
    assert_eq!(attacks(&mut crowds, [127, 0, 0, 1]), [false, false, true]);
    assert_eq!(attacks(&mut crowds, [10, 0, 0, 66]), [false; 3]);
}

#[test]
fn many_sources_displace_no_crowd() {
    let mut crowds = Crowds::new(7);
    name_clients(&mut crowds, PUBLIC, 0..20, minute(0));
    for number in 0..10_000_u32 {
        let visit =
            request(std::net::Ipv4Addr::from(0xc612_0000 + number), Visitor::Agent(b"curl"), minute(0));
        crowds.add_ordinary(&OrdinaryRequest { site: SITE + 1, ..visit });
    }
    assert_eq!(crowds.sources.len(), MAX_SOURCES + 1);
    assert!(crowds.is_gateway(PUBLIC.into(), minute(1)));
}
