use super::*;
use netguard_core::sign::{
    Mark::{self, *},
    SignKind,
};

const START: u64 = 20_000 * 86_400;
const PEER: &str = "203.0.113.9:4444";

fn at(minute: u64) -> Timestamp {
    Timestamp::from_secs(START + minute * 60)
}

fn calls(peer: &str, marks: &[Mark], minute: u64) -> Sign {
    let mut sign = Sign::new(SignKind::Beacon, peer, &format!("called {peer}"), at(minute), at(minute));
    marks.iter().for_each(|mark| sign.set(*mark, true));
    sign
}

fn add(fleet: &mut Suspects, host: &str, sign: Sign) -> Option<String> {
    let now = sign.last_at;
    let report = Report {
        sensor: host.into(),
        address: [10, 0, 0, 1].into(),
        signs: vec![sign],
        sensors: fleet.sensors,
    };
    fleet.add(host, &report, now).map(|detection| detection.reason)
}

#[test]
fn a_host_is_reported_for_each_new_sign_with_all_of_them_in_the_order_of_time() {
    let fleet = &mut Suspects::default();
    let mining = |minute| Sign {
        owner: "user www-data".into(),
        ..Sign::new(SignKind::Mining, PEER, "mined", at(minute), at(minute))
    };
    assert_eq!(add(fleet, "web-2", calls(PEER, &[OddPort], 1)), None);
    assert_eq!(
        add(fleet, "web-2", mining(5)).unwrap(),
        "web-2 may be compromised: 00:01 UTC called 203.0.113.9:4444; 00:05 UTC mined, by user www-data"
    );
    assert_eq!(
        [5, 60, 800].map(|minute| add(fleet, "web-2", mining(minute)).is_some()),
        [false, false, true]
    );
    assert_eq!(fleet.ranking(at(800 + 1_440)), []);
}

#[test]
fn three_odd_timers_add_up_and_any_number_of_timers_with_web_servers_does_not() {
    let fleet = &mut Suspects::default();
    let odd = [1, 2, 3].map(|last| {
        add(fleet, "bot", calls(&format!("203.0.113.{last}:700{last}"), &[OddPort], 1)).is_some()
    });
    assert_eq!(odd, [false, false, true]);
    for last in 0..100 {
        assert_eq!(
            add(fleet, "desktop", calls(&format!("198.51.100.{last}:443"), &[EqualSizes, Persistent], 1)),
            None
        );
    }
    assert_eq!(fleet.rank("desktop", at(1)).signs.len(), MAX_SIGNS);
}

#[test]
fn a_timer_of_many_hosts_is_silent_from_its_first_minute_and_that_of_one_host_is_not() {
    let fleet = &mut Suspects { sensors: 40, ..Suspects::default() };
    for minute in [0, 20, 1_500] {
        for host in 0..40 {
            assert_eq!(add(fleet, &format!("web-{host}"), calls(PEER, &[OddPort, Unnamed], minute)), None);
        }
    }
    assert_eq!(fleet.rank("web-1", at(1_500)).points, 10);
    assert!(fleet.is_redundant(&calls(PEER, &[], 1_501), at(1_501)));
    let alone = [1_500, 1_511]
        .map(|minute| add(fleet, "web-1", calls("203.0.113.10:4444", &[OddPort, Unnamed], minute)).is_some());
    assert_eq!(alone, [false, true]);
}

#[test]
fn a_peer_is_not_new_if_another_host_has_called_it() {
    let fleet = &mut Suspects::default();
    assert!(add(fleet, "web-1", calls(PEER, &[Unnamed, New], 0)).is_some());
    assert_eq!(add(fleet, "web-2", calls(PEER, &[Unnamed, New], 2_000)), None);
}

#[test]
fn an_expected_peer_counts_only_for_other_hosts() {
    for text in [PEER, " 203.0.113.9", "API.example.", "api.example:4444", "beacon"] {
        let fleet = &mut Suspects::default();
        let mark = Expected { reason: String::new(), by: String::new(), at: at(0) };
        fleet.expected.insert_mut(("web-1".into(), Expected::normalise(text).unwrap()), mark);
        let sign = Sign { name: "api.example".into(), ..calls(PEER, &[Controlled], 0) };
        assert_eq!(
            ["web-1", "web-2"].map(|host| add(fleet, host, sign.clone()).is_some()),
            [false, true],
            "{text}"
        );
    }
    for text in
        ["", "scna", "10.0.0.0/8", "1.2.3", "a.example:99999", "<b>.example", ".example", "a..b", "-a.b"]
    {
        assert_eq!(Expected::normalise(text), Err(BadPeer), "{text}");
    }
}

#[test]
fn hosts_with_weak_signs_do_not_displace_a_compromised_one() {
    let fleet = &mut Suspects::default();
    add(fleet, "bot", calls(PEER, &[Controlled], 0));
    for host in 0..MAX_HOSTS + 10 {
        add(fleet, &format!("web-{host}"), calls("198.51.100.1:443", &[], 1));
    }
    assert_eq!((fleet.hosts.size(), fleet.ranking(at(1))[0].host.as_str()), (MAX_HOSTS, "bot"));
}
