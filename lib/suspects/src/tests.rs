use super::*;
use netguard_core::{
    alert::{AlertNews, Alerts},
    sign::{
        Mark::{self, *},
        Owner, Watch,
    },
};

const START: u64 = 20_000 * 86_400;
const PEER: &str = "203.0.113.9:4444";
/// A minute after the first day.
const LATER: u64 = 2_000;

fn at(minute: u64) -> Timestamp {
    Timestamp::from_secs(START + minute * 60)
}

fn sign(kind: SignKind, peer: &str, minute: u64) -> Sign {
    Sign::new(kind, peer, kind.name(), at(minute), at(minute))
}

fn calls(peer: &str, marks: &[Mark], minute: u64) -> Sign {
    let mut sign = Sign::new(SignKind::Beacon, peer, &format!("called {peer}"), at(minute), at(minute));
    marks.iter().for_each(|mark| sign.set(*mark, true));
    sign
}

fn report(fleet: &Suspects, host: &str, sign: Sign) -> Report {
    Report { sensor: host.into(), address: [10, 0, 0, 1].into(), signs: vec![sign], sensors: fleet.sensors }
}

fn add(fleet: &mut Suspects, host: &str, sign: Sign) -> Option<String> {
    let now = sign.last_at;
    fleet.add(host, &report(fleet, host, sign), at(0), now).map(|detection| detection.reason)
}

fn catch(fleet: &mut Suspects, watch: &str, user: &str, minute: u64) -> Option<String> {
    let owner = Owner { user: user.into(), unit: String::new(), program: "crawler".into() };
    let report =
        CallerReport { host: "web".into(), callers: vec![(watch.into(), owner)], problem: String::new() };
    fleet.add_callers(&report, [10, 0, 0, 1].into(), at(minute)).map(|detection| detection.reason)
}

fn mark(minute: u64) -> Expected {
    Expected { reason: String::new(), by: String::new(), at: at(minute) }
}

fn expect(fleet: &mut Suspects, text: &str, minute: u64) {
    fleet.expected.insert_mut(("web".into(), Expected::normalise(text).unwrap()), mark(minute));
}

fn listed(fleet: &Suspects, minute: u64) -> Vec<String> {
    fleet.rank("web", at(minute)).signs.into_iter().map(|it| it.sign.text).collect()
}

#[test]
fn a_certain_sign_alerts_with_its_reason_and_again_with_its_owner() {
    let fleet = &mut Suspects::default();
    let mining = |minute| sign(SignKind::Mining, PEER, minute);
    assert_eq!(add(fleet, "web", calls(PEER, &[OddPort], 1)), None);
    assert_eq!(add(fleet, "web", mining(5)).unwrap(), "web may be compromised: mining");
    assert_eq!(
        catch(fleet, PEER, "www-data", 5).unwrap(),
        "web may be compromised: mining, by user www-data (crawler)"
    );
    assert_eq!([5, 60, 800].map(|minute| add(fleet, "web", mining(minute)).is_some()), [false, false, true]);
    assert!(!fleet.rank("web", at(800 + 1_440)).may_be_compromised());
    assert_eq!(fleet.ranking(at(800 + 7 * 1_440)), []);
}

#[test]
fn no_number_of_uncertain_signs_alerts_without_a_common_owner() {
    let fleet = &mut Suspects::default();
    for last in 0..100 {
        let worst =
            calls(&format!("198.51.100.{last}:7000"), &[Unnamed, OddPort, Controlled, Persistent], LATER);
        assert_eq!(add(fleet, "web", worst), None);
    }
    assert_eq!(listed(fleet, LATER).len(), MAX_SIGNS);
    let alerting = SignKind::ALL.iter().filter(|kind| add(fleet, "other", sign(**kind, "", LATER)).is_some());
    assert_eq!(
        Vec::from_iter(alerting.map(|kind| kind.name())),
        ["scan", "guessing", "flood", "mining", "intel", "guessed_login", "honeytoken"]
    );
}

#[test]
fn three_new_families_alert_only_with_one_owner_and_after_the_first_day() {
    let alerts = |users: [&str; 3], minutes: &[u64]| {
        let fleet = &mut Suspects::default();
        let mut alert = None;
        for &minute in minutes {
            let signs = [
                calls(PEER, &[OddPort], minute),
                sign(SignKind::DnsTunnel, "t.example", minute),
                sign(SignKind::Mail, "", minute),
            ];
            for (sign, user) in signs.into_iter().zip(users) {
                let watch = Watch::of(&sign).unwrap().to_string();
                alert = alert.or(add(fleet, "web", sign)).or(catch(fleet, &watch, user, minute));
            }
        }
        alert
    };
    assert!(alerts(["a"; 3], &[LATER]).unwrap().contains("one owner began several unrelated activities"));
    assert_eq!(alerts(["a", "b", "b"], &[LATER]), None);
    assert_eq!(alerts(["a"; 3], &[10, 31 * 1_440]), None, "a monthly job");
}

#[test]
fn an_expected_crawler_hides_no_other_scan() {
    let fleet = &mut Suspects::default();
    expect(fleet, "scan by crawler", 0);
    catch(fleet, "*", "crawler", 1);
    assert_eq!(add(fleet, "web", sign(SignKind::Scan, "", 2)), None);
    assert_eq!(catch(fleet, "*", "www-data", 3), None, "a busy client");
    assert_eq!(
        add(fleet, "web", sign(SignKind::Scan, "", 4)).unwrap(),
        "web may be compromised: scan, by user www-data (crawler)"
    );
    assert_eq!(add(fleet, "web", sign(SignKind::Scan, "", LATER)).unwrap(), "web may be compromised: scan");
}

#[test]
fn a_peer_is_watched_until_its_caller_has_repeated_the_call() {
    let fleet = &mut Suspects::default();
    assert_eq!(fleet.watches("web", at(0)).len(), 0);
    add(fleet, "web", calls(PEER, &[], 0));
    let watched = [1, 2, 6].map(|minute| {
        catch(fleet, PEER, "a", minute);
        fleet.watches("web", at(minute)).len()
    });
    assert_eq!(watched, [1, 1, 0]);
}

#[test]
fn the_first_day_is_announced_once_and_new_entries_at_most_daily() {
    let fleet = &mut Suspects::default();
    let mut alerts = Alerts::default();
    let mut notices = Vec::new();
    for minute in (0..10_000).step_by(10) {
        for (since, peer) in [(0, "a.example:1"), (1_500, "b.example:1"), (1_600, "c.example:1")] {
            if minute >= since {
                add(fleet, "web", calls(peer, &[], minute));
            }
        }
        if let Some(change) = fleet.notice(&alerts, at(minute))
            && let AlertNews::Seen(seen) = &change.news
        {
            alerts.record(&change, at(minute));
            notices.push(format!("{minute} {}", seen.summary));
        }
    }
    assert_eq!(
        notices,
        [
            "1440 activity to review (1 to confirm from a host's first day): web called a.example:1",
            "2880 activity to review (2 new): web called b.example:1; web called c.example:1",
        ]
    );
}

#[test]
fn confirming_the_first_day_hides_neither_certain_signs_nor_later_entries() {
    let fleet = &mut Suspects::default();
    add(fleet, "web", calls(PEER, &[], 1));
    add(fleet, "web", sign(SignKind::Mining, PEER, 1));
    expect(fleet, FIRST_DAY, 2);
    add(fleet, "web", calls(PEER, &[], 3));
    add(fleet, "web", sign(SignKind::Mail, "", 3));
    assert_eq!(listed(fleet, 3), ["mining", "mail"]);
    catch(fleet, "*:25", "postfix", 4);
    expect(fleet, FIRST_DAY, 5);
    assert_eq!(listed(fleet, 5), ["mining"]);
    catch(fleet, "*:25", "www-data", 6);
    assert_eq!(fleet.rank("web", at(6)).signs[1].sign.owner, "user www-data (crawler)");
}

#[test]
fn a_harmless_alert_makes_its_peer_expected_but_not_all_scans() {
    let fleet = &mut Suspects::default();
    let both = |fleet: &mut Suspects, minute| {
        [(SignKind::Mining, PEER), (SignKind::Scan, "")]
            .map(|(kind, peer)| add(fleet, "web", sign(kind, peer, minute)).is_some())
    };
    both(fleet, 1);
    fleet.excuse("web", &mark(2));
    assert_eq!(fleet.ranking(at(2)), []);
    assert_eq!(both(fleet, 3), [false, true]);
}

#[test]
fn a_timer_of_many_hosts_ranks_low_and_leads_to_no_decision() {
    let fleet = &mut Suspects { sensors: 40, ..Suspects::default() };
    for minute in [0, 20, 1_500] {
        for host in 0..40 {
            add(fleet, &format!("web-{host}"), calls(PEER, &[OddPort, Unnamed], minute));
        }
    }
    assert_eq!(fleet.rank("web-1", at(1_500)).points, 6);
    assert!(fleet.is_redundant(&calls(PEER, &[], 1_501), at(1_501)));
    let excuses = |peer, since| {
        fleet.excuses("web-1", &Sign { first_at: at(since), ..calls(peer, &[], 1_500) }, at(1_500))
    };
    assert_eq!(
        [excuses(PEER, 0), excuses("a.example:1", 1_495), excuses("a.example:1", 0)],
        [true, true, false]
    );
}

#[test]
fn an_expected_peer_counts_only_for_other_hosts() {
    for text in [PEER, " 203.0.113.9", "API.example.", "api.example:4444", "mining"] {
        let fleet = &mut Suspects::default();
        expect(fleet, text, 0);
        let sign = Sign { name: "api.example".into(), ..sign(SignKind::Mining, PEER, 0) };
        assert_eq!(
            ["web", "other"].map(|host| add(fleet, host, sign.clone()).is_some()),
            [false, true],
            "{text}"
        );
        assert_eq!(["api.example", "x.api.example"].map(|text| fleet.count_matches("", text, at(0))), [2, 0]);
    }
    for text in [
        "",
        "scna",
        "10.0.0.0/8",
        "1.2.3",
        "a.example:99999",
        "<b>.example",
        ".example",
        "a..b",
        "-a.b",
        "scan by ",
        "scan by a b",
    ] {
        assert_eq!(Expected::normalise(text), Err(BadPeer), "{text}");
    }
}

#[test]
fn hosts_with_weak_signs_do_not_displace_a_compromised_one() {
    let fleet = &mut Suspects::default();
    add(fleet, "bot", sign(SignKind::Mining, PEER, 0));
    for host in 0..MAX_HOSTS + 10 {
        add(fleet, &format!("web-{host}"), calls("198.51.100.1:443", &[], 1));
    }
    assert_eq!((fleet.hosts.size(), fleet.ranking(at(1))[0].host.as_str()), (MAX_HOSTS, "bot"));
}

#[test]
fn version_6_still_adds_up_points() {
    let fleet = &mut Suspects::default();
    let alerts = [1, 2, 3].map(|minute| {
        let report = report(fleet, "web", calls(&format!("a:{minute}"), &[OddPort, MostlyFailed], minute));
        fleet.add_in_version_6("web", &report, at(minute)).map(|it| it.reason).unwrap_or_default()
    });
    assert_eq!(
        alerts,
        ["", "", "web may be compromised: 00:01 UTC called a:1; 00:02 UTC called a:2; 00:03 UTC called a:3"]
    );
}
