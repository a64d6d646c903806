//! Sources that hide the clients of a website and are not listed, and attackers that pose as such.

use super::scene::{ATTACKER, CUSTOMER, LISTED_PROXY, Scene, blocked, requests};
use crate::logs::{Author, HiddenClients, Log};
use std::sync::Arc;

const INJECTION: &str = "id=1'+union+select+null,null--+";
const BALANCER: &str = "10.0.8.5";

fn website(scene: &Scene, name: &str) -> Arc<Log> {
    let log = scene.log(name, "nginx");
    log.set_open();
    log
}

fn visit(source: &str, status: u16, agent: &str, client: &str) -> (u32, String) {
    (0, format!(r#"{source} "GET / HTTP/1.1" {status} "-" "{agent}" "{client}""#))
}

/// Requests of one source, each in the name of another client.
fn name_clients(source: &str, clients: u8, status: u16) -> Vec<(u32, String)> {
    (0..clients).map(|last| visit(source, status, "curl", &format!("198.18.0.{last}"))).collect()
}

fn with_agents(source: &str, agents: u8) -> Vec<(u32, String)> {
    (0..agents).map(|number| visit(source, 200, &format!("Firefox/{number}"), "-")).collect()
}

fn hidden_behind(scene: &Scene) -> Vec<String> {
    let proxy = |report: crate::logs::LogReport| match report.proxy? {
        HiddenClients::Behind(proxy) => Some(proxy.to_string()),
        _ => None,
    };
    scene.logs.reports().into_iter().filter_map(proxy).collect()
}

#[test]
fn a_private_source_is_spared_once_it_was_served_and_named_once_it_has_several_visitors() {
    // The earlier requests; whether it is named before and after the attack; and whether it is spared.
    for (earlier, is_named, is_spared) in [
        (with_agents(BALANCER, 8), [true, true], true),
        (with_agents(BALANCER, 1), [false, true], true),
        (vec![visit(BALANCER, 301, "curl", "-")], [false, false], true),
        (name_clients(BALANCER, 40, 404), [false, false], false),
        (Vec::new(), [false, false], false),
    ] {
        let mut scene = Scene::new();
        let log = website(&scene, "/missing/access.log");
        scene.connect(BALANCER, 40_000, 443);
        scene.judge(&log, &Author::Service, &earlier);
        let before = hidden_behind(&scene) == [BALANCER];
        scene.judge(&log, &Author::Service, &requests(BALANCER, INJECTION, "-"));
        assert_eq!([before, hidden_behind(&scene) == [BALANCER]], is_named, "{earlier:?}");
        assert_eq!(scene.decisions(), if is_spared { Vec::new() } else { blocked(BALANCER) }, "{earlier:?}");
    }
}

#[test]
fn a_proxy_that_is_listed_later_stays_a_problem_until_the_log_names_a_client() {
    let mut scene = Scene::new();
    let log = website(&scene, "/missing/access.log");
    scene.connect(LISTED_PROXY, 40_000, 443);
    log.set_proxy(HiddenClients::Behind(LISTED_PROXY.parse().unwrap()));
    for (source, expected) in [
        (LISTED_PROXY, Some(HiddenClients::Unnamed)),
        (CUSTOMER, Some(HiddenClients::Unnamed)),
        ("127.0.0.1", Some(HiddenClients::Unnamed)),
        ("198.18.0.1", None),
    ] {
        scene.judge(&log, &Author::Service, &[visit(source, 200, "Firefox", "-")]);
        assert_eq!(scene.logs.reports()[0].proxy, expected, "{source}");
    }
}

#[test]
fn a_public_source_is_spared_only_if_most_visitors_come_through_it() {
    let direct: Vec<_> = (1..=5).map(|last| visit(&format!("198.51.100.{last}"), 200, "curl", "-")).collect();
    for (others, own, is_spared) in [
        (Vec::new(), name_clients(ATTACKER, 12, 200), true),
        (Vec::new(), with_agents(ATTACKER, 12), true),
        (Vec::new(), name_clients(ATTACKER, 5, 200), false),
        (Vec::new(), name_clients(ATTACKER, 40, 404), false),
        (direct.clone(), name_clients(ATTACKER, 200, 200), false),
        (direct, with_agents(ATTACKER, 200), false),
        (name_clients(LISTED_PROXY, 5, 200), name_clients(ATTACKER, 200, 200), false),
    ] {
        let mut scene = Scene::new();
        let log = website(&scene, "/missing/access.log");
        scene.connect(ATTACKER, 40_000, 443);
        scene.judge(&log, &Author::Service, &[others, own].concat());
        scene.judge(&log, &Author::Service, &requests(ATTACKER, INJECTION, CUSTOMER));
        assert_eq!(hidden_behind(&scene) == [ATTACKER], is_spared);
        assert_eq!(scene.decisions(), if is_spared { Vec::new() } else { blocked(ATTACKER) });
    }
}

#[test]
fn posing_as_the_gateway_of_a_deserted_website_does_not_help_at_another() {
    let mut scene = Scene::new();
    let [deserted, shop] = ["/missing/old.log", "/missing/shop.log"].map(|name| website(&scene, name));
    scene.connect(ATTACKER, 40_000, 443);
    let customers: Vec<_> =
        (1..=5).map(|last| visit(&format!("198.51.100.{last}"), 200, "curl", "-")).collect();
    scene.judge(&shop, &Author::Service, &customers);
    scene.judge(&deserted, &Author::Service, &name_clients(ATTACKER, 12, 200));
    scene.judge(&deserted, &Author::Service, &requests(ATTACKER, INJECTION, "-"));
    scene.judge(&shop, &Author::Service, &requests(ATTACKER, INJECTION, "-"));
    assert_eq!(scene.decisions(), blocked(ATTACKER));
}

#[test]
fn a_tunnel_on_this_host_is_named_unless_another_log_has_the_same_requests() {
    let with_prefix = |source| {
        let lines = requests(source, INJECTION, "-").into_iter();
        lines.map(|(process, line)| (process, line.replace("GET /", "GET /app/"))).collect()
    };
    for (front, is_named) in [
        (Vec::new(), true),
        (requests(ATTACKER, "id=2", "-"), true),
        (with_prefix(ATTACKER), false),
        (with_prefix("192.168.1.20"), false),
    ] {
        for is_front_first in [false, true] {
            let mut scene = Scene::new();
            let [application, proxy] =
                ["/missing/app.log", "/missing/front.log"].map(|name| website(&scene, name));
            scene.judge(&application, &Author::Service, &[visit(CUSTOMER, 200, "Firefox", "-")]);
            let mut lines = [(&application, requests("127.0.0.1", INJECTION, "-")), (&proxy, front.clone())];
            if is_front_first {
                lines.reverse();
            }
            let at = netguard_evidence::now();
            lines.iter().for_each(|(log, lines)| scene.judge_at(log, &Author::Service, lines, at));
            assert_eq!(hidden_behind(&scene).contains(&"127.0.0.1".to_owned()), is_named, "{front:?}");
        }
    }
}
