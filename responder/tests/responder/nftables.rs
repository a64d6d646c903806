//! Tests the nftables backend with a real kernel and real packets, in separate network namespaces.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use crate::namespaces::{Client, Namespaces, SERVICES, async_inside, echo, has_tools, run};
use netguard_core::{
    change::{Change, Entry},
    decision::DecisionId,
    net::Prefix,
    plan::{Action, Desired, Element},
    trace::TraceParent,
};
use netguard_proto::convert::{Delta, SnapshotPart};
use netguard_responder::{
    backend::{Backend, BackendError, Nftables},
    conformance::{self, apply_desired, block, desired, now, seconds_from_now, throttle},
    enforcer::Enforcer,
    metrics::ResponderMetrics,
};
use netguard_testkit::programs::program;
use std::{
    collections::BTreeSet,
    net::Ipv4Addr,
    time::{Duration, Instant},
};

const PORT: u16 = 8080;
/// Ports of services that no client has used before.
const NEVER_USED: std::ops::RangeInclusive<u16> = 8081..=8096;

fn enforce(namespaces: &Namespaces, wanted: Desired) {
    async_inside(&namespaces.host, move || async move {
        apply_desired(&mut Nftables::default(), &wanted).await;
    });
}

fn outside(namespaces: &Namespaces) -> Client {
    Client { namespace: namespaces.outside.clone(), patience: Duration::from_millis(400) }
}

#[test]
fn nftables_conforms() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    let other = "table inet other {\n set kept { type ipv4_addr; flags timeout; elements = { 192.0.2.1 } }\n \
        chain input { type filter hook input priority 0; policy accept; ip saddr @kept counter drop; }\n}\n";
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), other).unwrap();
    run(&["ip", "netns", "exec", &namespaces.host, "nft", "-f", file.path().to_str().unwrap()]);
    let others = || run(&["ip", "netns", "exec", &namespaces.host, "nft", "list", "table", "inet", "other"]);
    let before = others();
    async_inside(&namespaces.host, || async {
        conformance::suite(&mut Nftables::default()).await;
        conformance::suite(&mut Nftables::default().with_element_replacement()).await;
        conformance::suite(&mut Nftables::default().with_nft_writes()).await;
    });
    assert_eq!(others(), before);
}

#[test]
fn a_block_stops_packets_to_and_through_the_host() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    echo(&namespaces.host, PORT);
    echo(&namespaces.inside, PORT);
    let client = outside(&namespaces);
    enforce(&namespaces, Desired::default());
    let mut open: Vec<_> = SERVICES.iter().map(|to| client.tcp(to, PORT).expect(to)).collect();
    assert!(SERVICES.iter().all(|to| client.udp(to, PORT).works()));

    for wanted in [
        [(block("10.77.1.2"), seconds_from_now(60)), (block("fd77:1::2"), seconds_from_now(60))],
        [(block("10.77.1.0/25"), seconds_from_now(60)), (block("fd77:1::/64"), seconds_from_now(60))],
    ] {
        enforce(&namespaces, desired(&wanted));
        for to in SERVICES {
            assert!(client.tcp(to, PORT).is_none(), "{to} is still reached by TCP");
            assert!(client.udp(to, PORT).is_silent(), "{to} is still reached by UDP");
        }
        assert!(open.iter_mut().all(|open| open.is_cut()));
    }
    enforce(&namespaces, Desired::default());
    assert!(SERVICES.iter().all(|to| client.tcp(to, PORT).is_some()));
}

#[test]
fn a_throttle_limits_new_connections_but_not_open_ones() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    for port in NEVER_USED.chain([PORT]) {
        echo(&namespaces.host, port);
        echo(&namespaces.inside, port);
    }
    let client = outside(&namespaces);
    enforce(&namespaces, Desired::default());
    let tracked = || {
        run(&["ip", "netns", "exec", &namespaces.host, "cat", "/proc/sys/net/netfilter/nf_conntrack_count"])
    };
    for (source, local, through) in [
        (throttle("10.77.1.2"), SERVICES[0], SERVICES[2]),
        (throttle("fd77:1::/64"), SERVICES[1], SERVICES[3]),
    ] {
        let mut open = [client.tcp(local, PORT).unwrap(), client.tcp(through, PORT).unwrap()];
        let exchange = client.udp(local, PORT);
        assert!(exchange.works());
        enforce(&namespaces, desired(&[(source, seconds_from_now(60))]));

        // The exchange continues: its first packet uses up a part of the rate, and after the reply it is
        // recognised.
        assert!((0..30).all(|_| exchange.works()));
        // The client gives up before its TCP stack repeats the SYN.
        let quick = Client { patience: Duration::from_millis(800), ..client.clone() };
        let last = *NEVER_USED.end();
        let served = quick.served(local, NEVER_USED.filter(|port| *port != last));
        assert!((3..=6).contains(&served), "{served} of 15 new connections were served");
        assert!(quick.udp(local, PORT).is_silent() && quick.tcp(through, last).is_none());
        // Services that the source has used before still serve it.
        assert!((0..16).all(|_| quick.tcp(local, PORT).is_some() && quick.tcp(through, PORT).is_some()));
        assert!(open.iter_mut().all(|open| (0..30).all(|_| open.works())), "an open connection was cut");
        assert!((0..30).all(|_| exchange.works()));
        enforce(&namespaces, Desired::default());
        assert!(client.tcp(local, PORT).is_some());
    }
    assert_eq!(tracked().trim(), "0", "the rules made the kernel track connections");
}

#[test]
fn without_the_responder_rules_stay_until_their_timeout() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    echo(&namespaces.host, PORT);
    let client = outside(&namespaces);
    // The backend and its sockets do not exist any more when this returns.
    enforce(&namespaces, desired(&[(block("10.77.1.2"), seconds_from_now(12))]));
    assert!(client.tcp(SERVICES[0], PORT).is_none());
    let deadline = Instant::now() + Duration::from_secs(60);
    while client.tcp(SERVICES[0], PORT).is_none() {
        assert!(Instant::now() < deadline, "still blocked long after the timeout");
    }
}

#[test]
fn changes_by_other_programs_are_noticed_and_repaired() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    async_inside(&namespaces.host, || async {
        let mut backend = Nftables::default();
        let wanted = desired(&[
            (block("192.0.2.1"), seconds_from_now(60)),
            (block("198.51.100.0/24"), seconds_from_now(60)),
        ]);
        apply_desired(&mut backend, &wanted).await;
        let faults = [
            ("delete table inet netguard", "table inet netguard was missing"),
            ("flush chain inet netguard input", "the rules of chain input were altered"),
            ("insert rule inet netguard sources6 accept", "the rules of chain sources6 were altered"),
            ("delete chain inet netguard output", "chain output was missing"),
            ("flush ruleset", "table inet netguard was missing"),
        ];
        for (damage, fault) in faults {
            assert!(!backend.changed_by_others().await);
            run(&["nft", damage]);
            // The change is reported until the next survey.
            assert!(backend.changed_by_others().await, "{damage}");
            assert!(backend.changed_by_others().await, "{damage}");
            if fault.contains("table") {
                // A write before the repair is refused completely, with the reason.
                let add = Action::Add { element: block("192.0.2.2"), expires_at: seconds_from_now(60) };
                let refused = backend.apply(&[add], now()).await.unwrap_err().to_string();
                assert!(refused.contains("set block4: its table or set does not exist"), "{refused}");
            }
            let survey = backend.survey(now()).await.unwrap();
            assert_eq!(survey.repaired, [fault], "{damage}");
            apply_desired(&mut backend, &wanted).await;
        }
        // Changed elements: one is missing, one has no timeout, one should not be there.
        run(&[
            "nft",
            "delete element inet netguard block4 { 192.0.2.1 }; add element inet netguard block4 { 192.0.2.77 }",
        ]);
        assert!(backend.changed_by_others().await);
        apply_desired(&mut backend, &wanted).await;
        run(&[
            "nft",
            "flush set inet netguard block4_24; add element inet netguard block4_24 { 198.51.101.0, 10.1.2.3 }",
        ]);
        assert!(backend.changed_by_others().await);
        apply_desired(&mut backend, &wanted).await;
        // A table with sets of other types is replaced, and its elements are kept.
        run(&[
            "nft",
            "delete table inet netguard; add table inet netguard; \
            add set inet netguard block4 { type ipv4_addr; flags timeout; }; \
            add set inet netguard shield4 { type ipv4_addr; }; \
            add element inet netguard block4 { 192.0.2.5 timeout 60s }",
        ]);
        let survey = backend.survey(now()).await.unwrap();
        assert_eq!(survey.actual.elements.into_keys().collect::<Vec<_>>(), [block("192.0.2.5")]);
        apply_desired(&mut backend, &wanted).await;
    });
}

/// The rules that matter of another version, with its names. The new version reads its host only after its first
/// survey.
#[test]
fn an_upgrade_keeps_the_open_connections_that_manage_the_host() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    echo(&namespaces.host, PORT);
    let client = outside(&namespaces);
    let mut session = client.tcp(SERVICES[0], PORT).unwrap();
    let mut other = client.tcp(SERVICES[0], PORT).unwrap();
    let previous = format!(
        "table inet netguard {{
            set block4 {{ type ipv4_addr; flags timeout; counter; elements = {{ 10.77.1.2 timeout 1h }} }}
            set kept4 {{ type ipv4_addr . inet_service; size 4096; elements = {{ 10.77.1.2 . {} }} }}
            set kept6 {{ type ipv6_addr . inet_service; size 4096; }}
            chain stop {{ drop comment \"netguard 7: drop\"; }}
            chain sources {{ ip saddr @block4 goto stop comment \"netguard 7: block4\"; }}
            chain input {{ type filter hook input priority -10; policy accept;
                tcp flags & (syn | ack) != syn ip saddr . th sport @kept4 accept comment \"netguard 7: kept4\"
                jump sources comment \"netguard 7: sources\"
            }}
        }}",
        session.client().port()
    );
    let survey = async_inside(&namespaces.host, move || async move {
        run(&["nft", &previous]);
        Nftables::default().survey(now()).await.unwrap()
    });
    assert_eq!(survey.repaired, ["table inet netguard had the rules of another version"]);
    assert!(survey.actual.elements.contains_key(&block("10.77.1.2")));
    assert!(session.works(), "the session was cut");
    assert!(other.is_cut(), "another connection of the blocked address still works");
    assert!(client.tcp(SERVICES[0], PORT).is_none());
}

#[test]
fn only_transactions_of_other_programs_count_as_changes() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    async_inside(&namespaces.host, || async {
        let mut backend = Nftables::default();
        apply_desired(&mut backend, &desired(&[(block("192.0.2.1"), seconds_from_now(60))])).await;
        for len in 20..30 {
            let element = Element::block(Prefix::containing([192, 0, 2, 0].into(), len));
            backend.apply(&[Action::Add { element, expires_at: seconds_from_now(60) }], now()).await.unwrap();
            assert!(!backend.changed_by_others().await, "rules and elements of /{len}");
        }

        run(&["nft", "add table inet other"]);
        assert!(backend.changed_by_others().await);
        // A transaction of ours in between succeeds, and does not hide the change.
        let element = block("192.0.2.2");
        backend.apply(&[Action::Add { element, expires_at: seconds_from_now(60) }], now()).await.unwrap();
        assert!(backend.read(&[element].into(), now()).await.unwrap().contains_key(&element));
        assert!(backend.changed_by_others().await);
        assert_eq!(backend.survey(now()).await.unwrap().repaired, [""; 0]);
        assert!(!backend.changed_by_others().await);
    });
}

#[test]
fn enforcement_stays_switched_off_until_it_is_switched_on() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    async_inside(&namespaces.host, || async {
        let mut backend = Nftables::default();
        apply_desired(&mut backend, &desired(&[(block("192.0.2.1"), seconds_from_now(60))])).await;
        for _ in 0..2 {
            backend.switch_off().await.unwrap();
        }
        assert!(backend.changed_by_others().await);
        assert!(matches!(backend.survey(now()).await, Err(BackendError::SwitchedOff)));
        assert!(!run(&["nft", "list", "ruleset"]).contains("table inet netguard {"));
        for _ in 0..2 {
            backend.switch_on().await.unwrap();
        }
        assert!(backend.survey(now()).await.unwrap().actual.elements.is_empty());
    });
}

#[test]
fn missing_requirements_are_reported() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    let opened = async_inside(&namespaces.host, || async {
        Nftables::with_program("/nonexistent/nft".into()).survey(now()).await
    });
    assert!(matches!(opened, Err(BackendError::ProgramMissing { .. })), "{opened:?}");
    let check = std::process::Command::new("ip")
        .args(["netns", "exec", &namespaces.host, "setpriv", "--bounding-set=-net_admin"])
        .args([&program("responder"), "preflight"])
        .output()
        .unwrap();
    let output = String::from_utf8_lossy(&check.stdout);
    assert!(
        !check.status.success() && output.contains("MISSING  privileges") && output.contains("CAP_NET_ADMIN"),
        "{output}"
    );
}

fn address(number: u32) -> Element {
    Element::block(Prefix::host(Ipv4Addr::from(0x0b00_0000 + number).into()))
}

#[test]
fn single_changes_are_fast_with_many_elements() {
    const HELD: u32 = 100_000;
    const ROUNDS: u32 = 200;
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    let mut took = async_inside(&namespaces.host, || async {
        let mut backend = Nftables::default();
        backend.survey(now()).await.unwrap();
        let add = |element| Action::Add { element, expires_at: seconds_from_now(3600) };
        let all: Vec<_> = (0..HELD).map(|number| add(address(number))).collect();
        let start = Instant::now();
        backend.apply(&all, now()).await.unwrap();
        println!("{HELD} added in one transaction: {:?}", start.elapsed());
        let mut took = Vec::new();
        for number in HELD..HELD + ROUNDS {
            let element = address(number);
            for (action, held) in [(add(element), true), (Action::Remove { element }, false)] {
                let start = Instant::now();
                backend.apply(&[action], now()).await.unwrap();
                let read = backend.read(&[element].into(), now()).await.unwrap();
                took.push(start.elapsed());
                assert_eq!(read.contains_key(&element), held);
            }
        }
        assert!(!backend.changed_by_others().await);
        // A dump may miss elements while the kernel is still enlarging the table after a large addition,
        // without any error. The next dump has them.
        let deadline = Instant::now() + Duration::from_secs(180);
        loop {
            let start = Instant::now();
            let held = backend.survey(now()).await.unwrap().actual.elements.len();
            println!("survey of {held} elements: {:?}", start.elapsed());
            if held == usize::try_from(HELD).unwrap() {
                break;
            }
            assert!(Instant::now() < deadline, "only {held} of {HELD} are held");
        }
        took
    });
    took.sort_unstable();
    let (p50, p99) = (took[took.len() / 2], took[took.len() * 99 / 100]);
    println!("one added or removed and read back among {HELD}: p50 {p50:?}, p99 {p99:?}");
}

#[test]
fn elements_that_do_not_fit_are_reported_and_all_others_enforced() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    async_inside(&namespaces.host, || async {
        let backend = Nftables::default().with_set_size(4);
        let mut enforcer = Enforcer::new(backend, ResponderMetrics::default());
        enforcer.survey(now()).await.unwrap();
        let wanted: Vec<_> =
            (0..6).map(address).chain([block("192.0.2.0/24"), throttle("192.0.2.1")]).collect();
        enforcer.mirror.add_snapshot_part(snapshot(&wanted)).unwrap();
        assert!(enforcer.enforce(now).await);
        let failures: Vec<_> = enforcer.not_effective().map(|not| (not.element, not.why.clone())).collect();
        let why = "its set in the kernel is full: it holds at most 4 elements".to_owned();
        assert_eq!(failures, [(address(4), why.clone()), (address(5), why)]);
        assert_eq!(
            held(&mut enforcer).await,
            wanted.iter().copied().filter(|e| !failures.iter().any(|(failed, _)| failed == e)).collect()
        );
        // After one element is removed, the next verification admits another one.
        enforcer.mirror.add_delta(removal(&[address(0)])).unwrap();
        enforcer.mark_changed([address(0)]);
        assert!(enforcer.enforce(now).await);
        enforcer.verify(true, now).await;
        assert_eq!(enforcer.not_effective().map(|not| not.element).collect::<Vec<_>>(), [address(5)]);
        assert!(held(&mut enforcer).await.contains(&address(4)));
    });
}

#[test]
fn a_large_table_is_read_again_after_damage_and_not_after_a_change_of_another_table() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    async_inside(&namespaces.host, || async {
        let blocks = (0..1_500).map(|n| block(&format!("198.18.{}.{}", n / 250, n % 250)));
        let all: Vec<_> =
            blocks.chain([throttle("192.0.2.1")]).map(|it| (it, seconds_from_now(600))).collect();
        let mut firewall = Nftables::default();
        for (command, is_damage) in [
            ("add table inet docker", false),
            ("flush set inet netguard throttle4", true),
            ("flush set inet netguard block4", true),
            ("flush chain inet netguard input", true),
            ("flush ruleset", true),
        ] {
            apply_desired(&mut firewall, &desired(&all)).await;
            assert!(firewall.survey(now()).await.unwrap().is_watched);
            assert!(std::process::Command::new("nft").arg(command).status().unwrap().success());
            assert_eq!(firewall.changed_by_others().await, is_damage, "{command}");
        }
    });
}

#[test]
fn a_counter_that_was_read_before_follows_further_packets() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    echo(&namespaces.host, PORT);
    let client = outside(&namespaces);
    async_inside(&namespaces.host, move || async move {
        let mut firewall = Nftables::default();
        let network = block("10.77.1.0/24");
        apply_desired(&mut firewall, &desired(&[(network, seconds_from_now(600))])).await;
        assert_eq!(firewall.top_stopped(9).await.unwrap(), []);
        let mut before = 0;
        for _ in 0..2 {
            assert!(!client.udp(SERVICES[0], PORT).works());
            let (element, stopped) = firewall.top_stopped(9).await.unwrap()[0];
            assert!(element == network && stopped.packets > before, "{element}: {stopped:?}");
            before = stopped.packets;
        }
    });
}

async fn held(enforcer: &mut Enforcer<Nftables>) -> BTreeSet<Element> {
    enforcer.backend_mut().survey(now()).await.unwrap().actual.elements.into_keys().collect()
}

fn snapshot(wanted: &[Element]) -> SnapshotPart {
    let entries = wanted
        .iter()
        .map(|element| Entry {
            decision: DecisionId(1),
            verb: element.verb,
            target: element.target,
            expires_at: seconds_from_now(600),
            trace: TraceParent::default(),
            revision: 1,
            rollout: None,
        })
        .collect();
    SnapshotPart { ledger_id: "one".into(), revision: 1, entries, last: true, ..SnapshotPart::default() }
}

fn removal(gone: &[Element]) -> Delta {
    let changes =
        gone.iter().map(|element| Change::Remove { verb: element.verb, target: element.target }).collect();
    Delta { previous: 1, revision: 2, changes, ..Delta::default() }
}
