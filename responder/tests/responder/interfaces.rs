//! Checks that blocks stay in force when a host's interfaces change, without affecting other hosts, and that
//! no element is added without a timeout.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use crate::namespaces::{Client, Namespaces, async_inside, echo, has_tools, has_tools_and, ip, run};
use netguard_core::{
    plan::{Desired, Layout, Scope},
    time::Timestamp,
};
use netguard_responder::{
    backend::{Backend, Iptables, Nftables},
    conformance::{apply_desired, block, desired, now, seconds_from_now},
};
use netguard_testkit::programs::program;
use std::time::{Duration, Instant};

const PORT: u16 = 8080;
const BLOCKED: &str = "10.77.1.2";
const INNOCENT: &str = "10.77.1.3";
/// A service on the enforcing host, and one behind it.
const SERVICES: [&str; 2] = ["10.77.1.1", "10.77.2.2"];
/// Maximum timeout in an nftables set, in seconds.
const YEAR: u64 = 366 * 24 * 3600;
/// Number of interface pairs on a busy container host.
const MANY: usize = 1_000;

fn holds(client: &Client, change: &str) {
    for service in SERVICES {
        let deadline = Instant::now() + Duration::from_secs(180);
        while !client.tcp_from(INNOCENT, service, PORT) {
            assert!(Instant::now() < deadline, "{service} after {change}: another host is not served");
        }
        assert!(
            !client.tcp_from(BLOCKED, service, PORT),
            "{service} after {change}: the blocked host is served"
        );
    }
}

#[test]
fn a_block_stays_in_force_when_interfaces_change() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    namespaces.more_outside(3..=3);
    echo(&namespaces.host, PORT);
    echo(&namespaces.inside, PORT);
    let client = Client { namespace: namespaces.outside.clone(), patience: Duration::from_millis(400) };
    async_inside(&namespaces.host, || async {
        apply_desired(&mut Nftables::default(), &desired(&[(block(BLOCKED), seconds_from_now(3_600))])).await;
    });
    holds(&client, "the first transaction");
    let host = &namespaces.host;
    ip(host, "link set dev outer down\nlink set dev outer name wan0\nlink set dev wan0 up");
    holds(&client, "taking the interface down, renaming it and taking it up");
    for mtu in [68, 9_000, 1_280] {
        ip(host, &format!("link set dev wan0 mtu {mtu}"));
    }
    holds(&client, "a change of the MTU");
    let aside = &namespaces.inside;
    ip(host, &format!("link set dev wan0 netns {aside}"));
    ip(aside, &format!("link set dev wan0 netns {host}"));
    ip(host, "addr add 10.77.1.1/24 dev wan0\nlink set dev wan0 up");
    holds(&client, "moving the interface to another namespace and back");
    let many: String = (0..MANY).map(|n| format!("link add v{n} type veth peer name w{n}\n")).collect();
    ip(host, &many);
    holds(&client, "adding many interfaces");

    // A restarted responder finds all rules unchanged, and its preflight check handles all interfaces.
    async_inside(host, || async {
        let mut nftables = Nftables::default();
        let survey = nftables.survey(now()).await.unwrap();
        assert!(survey.repaired.is_empty(), "{:?}", survey.repaired);
        let found: serde_json::Value = serde_json::from_str(&run(&[
            &program("responder"),
            "preflight",
            "--backend",
            "nftables",
            "-o",
            "json",
        ]))
        .unwrap();
        assert!(found["surroundings"]["links"].as_array().unwrap().len() >= 2 * MANY);
    });
}

async fn write<B: Backend>(backend: &mut B, wanted: &Desired) {
    let actual = backend.survey(now()).await.unwrap().actual;
    backend.apply(&Layout::new(wanted, now(), Scope::All).diff(&actual), now()).await.unwrap();
}

/// Returns the timeouts of all elements in the output of `nft -j`, in seconds; 0 for an element without one.
fn timeouts(listed: &serde_json::Value) -> Vec<u64> {
    let sets =
        listed["nftables"].as_array().unwrap().iter().filter_map(|object| object["set"]["elem"].as_array());
    sets.flatten().map(|element| element["elem"]["timeout"].as_u64().unwrap_or(0)).collect()
}

/// The ledger limits lifetimes. If a longer one arrives anyway, it must not become an element without a
/// timeout.
#[test]
fn very_long_lifetimes_still_get_a_timeout() {
    if !has_tools_and(&["ipset", "iptables"]) {
        return;
    }
    let century = Timestamp::from_secs(now().as_secs() + 100 * 366 * 24 * 3600);
    let last = Timestamp::from_micros(u64::MAX);
    let wanted: Vec<_> = [("192.0.2.1", century), ("198.51.100.0/24", last), ("2001:db8::1", last)]
        .map(|(source, end)| (block(source), end))
        .to_vec();
    assert!(wanted.iter().all(|(_, end)| end.since(now()) > Duration::from_secs(90 * 366 * 24 * 3600)));
    let namespaces = Namespaces::new();
    async_inside(&namespaces.host, move || async move {
        write(&mut Nftables::default(), &desired(&wanted)).await;
        let listed = run(&["nft", "-j", "list", "table", "inet", "netguard"]);
        let found = timeouts(&serde_json::from_str(&listed).unwrap());
        assert_eq!(found, [YEAR; 3], "{listed}");
        write(&mut Iptables::default(), &desired(&wanted)).await;
        let saved = run(&["ipset", "save"]);
        let members: Vec<_> = saved.lines().filter(|line| line.starts_with("add netguard-")).collect();
        assert!(members.len() >= 3, "{saved}");
        for member in members {
            let timeout = member.split(" timeout ").nth(1).and_then(|rest| rest.split(' ').next());
            let seconds: u32 = timeout.unwrap_or("0").parse().unwrap();
            assert!((1..=2_147_483).contains(&seconds), "{member}");
        }
    });
}

#[test]
fn a_block_that_outlasts_the_longest_timeout_of_ipset_is_renewed_without_a_report() {
    if !has_tools_and(&["ipset", "iptables"]) {
        return;
    }
    let wanted = [(block("192.0.2.1"), Timestamp::from_secs(now().as_secs() + 30 * 86_400))];
    let namespaces = Namespaces::new();
    async_inside(&namespaces.host, move || async move {
        let mut firewall = Iptables::default();
        write(&mut firewall, &desired(&wanted)).await;
        let member = |word: usize| {
            let saved = run(&["ipset", "save"]);
            let line = saved.lines().find(|line| line.contains(" 192.0.2.1 timeout ")).unwrap();
            line.split(' ').nth(word).unwrap().to_owned()
        };
        // The kernel has this after 24 days.
        run(&["ipset", "add", "-exist", &member(1), "192.0.2.1", "timeout", "70000"]);

        let survey = firewall.survey(now()).await.unwrap();
        assert_eq!((survey.actual.elements, survey.repaired), (wanted.into(), Vec::new()));
        assert!(member(4).parse::<u32>().unwrap() > 2_000_000);
    });
}
