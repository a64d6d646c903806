//! Tests large sets of the nftables backend, which are sharded, with a real kernel and real packets.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use crate::namespaces::{Client, Namespaces, async_inside, echo, has_tools, run, spawn_inside};
use netguard_core::{
    change::Entry,
    decision::{DecisionId, Verb},
    net::Prefix,
    plan::{Action, Element},
    trace::TraceParent,
};
use netguard_proto::convert::SnapshotPart;
use netguard_responder::{
    backend::{Backend, Nftables},
    conformance::{block, now, seconds_from_now, throttle},
    enforcer::Enforcer,
    metrics::ResponderMetrics,
};
use netguard_testkit::waiting::wait_until;
use std::{
    collections::BTreeSet,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, UdpSocket},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread::JoinHandle,
    time::{Duration, Instant},
};

/// More services than a throttled source may connect to at once.
const PORTS: std::ops::RangeInclusive<u16> = 8081..=8092;
/// Enough elements for a set to be sharded.
const MANY: u32 = 40_000;
/// Further addresses of the outside host.
const HOSTS: std::ops::RangeInclusive<u8> = 100..=140;

fn add(element: Element) -> Action {
    Action::Add { element, expires_at: seconds_from_now(3600) }
}

fn ipv4(number: u32) -> Element {
    Element::block(Prefix::host(Ipv4Addr::from(0x0b00_0000 + number).into()))
}

fn ipv6(number: u32) -> Element {
    Element::block(Prefix::host(Ipv6Addr::from(0x2400_u128 << 112 | u128::from(number) << 64 | 1).into()))
}

fn outside_addresses() -> Vec<IpAddr> {
    let of = |host: u8| [format!("10.77.1.{host}"), format!("fd77:1::{host:x}")];
    HOSTS.flat_map(of).map(|address| address.parse().unwrap()).collect()
}

/// Sends datagrams from all addresses of the outside host in a loop until it is dropped.
struct Stream {
    ended: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl Stream {
    fn start(namespaces: &Namespaces) -> Self {
        let ended = Arc::new(AtomicBool::new(false));
        let stop = ended.clone();
        let thread = spawn_inside(&namespaces.outside, move || {
            let sockets: Vec<UdpSocket> = outside_addresses()
                .into_iter()
                .map(|address| {
                    let socket = UdpSocket::bind((address, 0)).unwrap();
                    let host = if address.is_ipv4() { "10.77.1.1" } else { "fd77:1::1" };
                    socket.connect((host, 9)).unwrap();
                    socket.set_nonblocking(true).unwrap();
                    socket
                })
                .collect();
            while !stop.load(Ordering::Relaxed) {
                for socket in &sockets {
                    // An ICMP error from the host makes `send` fail, but the datagram was sent.
                    let _ = socket.send(b"ping");
                    let _ = socket.recv(&mut [0]);
                    // The timeout of a socket would be rounded up to ticks of the kernel.
                    std::thread::park_timeout(Duration::from_millis(1));
                }
            }
        });
        Self { ended, thread: Some(thread) }
    }
}

impl Drop for Stream {
    fn drop(&mut self) {
        self.ended.store(true, Ordering::Relaxed);
        let _ = self.thread.take().unwrap().join();
    }
}

/// Counts these datagrams before and after our rules.
const WATCH: &str = "add table inet watch; add counter inet watch came; add counter inet watch passed; \
    add chain inet watch before { type filter hook input priority -20; }; \
    add chain inet watch behind { type filter hook input priority 0; }; \
    add rule inet watch before udp dport 9 counter name came; \
    add rule inet watch behind udp dport 9 counter name passed";

fn count(name: &str) -> u64 {
    let shown = run(&["nft", "--terse", "list", "counter", "inet", "watch", name]);
    let after = shown.split("packets ").nth(1).unwrap();
    after.split_whitespace().next().unwrap().parse().unwrap()
}

fn wait_for_packets(name: &str, more: u64) {
    let before = count(name);
    wait_until(&format!("the counter {name} grows by {more}"), || count(name) >= before + more);
}

fn has_set(set: &str) -> bool {
    run(&["nft", "--terse", "list", "sets", "table", "inet", "netguard"]).contains(&format!("set {set} {{"))
}

/// Returns the kernel's elements, as read by a new backend.
async fn held() -> BTreeSet<Element> {
    let survey = Nftables::default().survey(now()).await.unwrap();
    assert_eq!(survey.repaired, [""; 0]);
    survey.actual.elements.into_keys().collect()
}

/// Adds elements until the sets are sharded. `families` create the elements of the IP versions to test.
async fn grow(mut backend: Nftables, families: &[fn(u32) -> Element]) {
    let mut all: BTreeSet<Element> = outside_addresses()
        .into_iter()
        .map(|address| Element::block(Prefix::host(address)))
        .chain([block("10.77.1.2"), block("fd77:1::2")])
        .collect();
    backend.survey(now()).await.unwrap();
    let first: Vec<_> = all.iter().copied().map(add).collect();
    backend.apply(&first, now()).await.unwrap();
    wait_for_packets("came", 20);
    run(&["nft", "reset", "counter", "inet", "watch", "passed"]);

    // The set grows in steps until it is sharded. No packet may pass at any time.
    let step = MANY / 4;
    for from in (0..MANY).step_by(usize::try_from(step).unwrap()) {
        assert!(!has_set("block4_h00"), "the set was sharded too early");
        let more: Vec<_> =
            (from..from + step).flat_map(|number| families.iter().map(move |of| of(number))).collect();
        all.extend(&more);
        let mut actions: Vec<_> = more.into_iter().map(add).collect();
        // Elements that are changed or removed by the same transaction must not be restored when they are
        // moved.
        let gone = ipv4(from);
        let earlier = if from == 0 { gone } else { ipv4(from - 1) };
        actions.retain(|action| !matches!(action, Action::Add { element, .. } if *element == gone));
        if earlier != gone {
            actions.push(Action::Remove { element: earlier });
            actions.push(Action::Extend { element: block("10.77.1.2"), expires_at: seconds_from_now(7200) });
            all.remove(&earlier);
        }
        all.remove(&gone);
        backend.apply(&actions, now()).await.unwrap();
        assert!(!backend.changed_by_others().await);
        wait_for_packets("came", 200);
    }
    assert!(has_set("block4_h00") && !has_set("throttle4_h00"));
    assert_eq!(has_set("block6_hff"), families.len() > 1);
    let survey = backend.survey(now()).await.unwrap();
    assert_eq!(survey.repaired, [""; 0]);
    let read = backend.read(&all, now()).await.unwrap();
    assert_eq!(
        read.keys().copied().collect::<BTreeSet<_>>(),
        all,
        "elements are missing when they are read back"
    );
    assert!(
        read[&block("10.77.1.2")] > seconds_from_now(5000),
        "the extension was lost when the element was moved"
    );
    assert_eq!(count("passed"), 0, "a packet of a blocked address passed");
    assert_eq!(held().await, all);

    // Each element can be removed from its shard, and added again.
    let removals: Vec<_> = outside_addresses()
        .into_iter()
        .map(|address| Action::Remove { element: Element::block(Prefix::host(address)) })
        .collect();
    backend.apply(&removals, now()).await.unwrap();
    wait_for_packets("passed", u64::try_from(removals.len()).unwrap() * 3);
    backend.apply(&first, now()).await.unwrap();
    wait_for_packets("came", 20);
    run(&["nft", "reset", "counter", "inet", "watch", "passed"]);
    wait_for_packets("came", 200);
    assert_eq!(count("passed"), 0, "the restored blocks have no effect");
}

#[test]
fn no_packet_passes_while_a_set_is_sharded() {
    if !has_tools() {
        return;
    }
    let both: &[fn(u32) -> Element] = &[ipv4, ipv6];
    let ways: [(fn() -> Nftables, _); 3] = [
        (Nftables::default, both),
        (|| Nftables::default().with_element_replacement(), &both[..1]),
        (|| Nftables::default().with_nft_writes(), &both[..1]),
    ];
    for (backend, families) in ways {
        let namespaces = Namespaces::new();
        namespaces.more_outside(HOSTS);
        let stream = Stream::start(&namespaces);
        async_inside(&namespaces.host, move || async move {
            run(&["nft", WATCH]);
            grow(backend(), families).await;
        });
        drop(stream);
    }
}

#[test]
fn changes_by_other_programs_to_shards_are_repaired() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    async_inside(&namespaces.host, || async {
        let mut backend = Nftables::default();
        backend.survey(now()).await.unwrap();
        let all: Vec<_> = (0..MANY).map(ipv4).map(add).collect();
        backend.apply(&all, now()).await.unwrap();
        for (damage, fault) in [
            ("flush chain inet netguard input", "the rules of chain input were altered"),
            ("flush chain inet netguard block4_h2a", "the rules of chain block4_h2a were altered"),
        ] {
            run(&["nft", damage]);
            assert!(backend.changed_by_others().await, "{damage}");
            assert_eq!(backend.survey(now()).await.unwrap().repaired, [fault], "{damage}");
            assert!(!backend.changed_by_others().await, "{damage}");
        }
        // The rules do not look here for elements of a sharded set. A single element waits for the regular survey.
        run(&["nft", "add element inet netguard block4 { 192.0.2.77 timeout 60s }"]);
        let repaired = backend.survey(now()).await.unwrap().repaired;
        assert_eq!(repaired, ["elements of set block4 were not in its shards"]);
        // The element is in its shard now, and can be removed like all others.
        assert!(held().await.contains(&block("192.0.2.77")));
        backend.apply(&[Action::Remove { element: block("192.0.2.77") }], now()).await.unwrap();
        assert_eq!(held().await.len(), all.len());
        // Empty shards are removed with the next repair of the rules.
        let none: Vec<_> = (0..MANY).map(|number| Action::Remove { element: ipv4(number) }).collect();
        backend.apply(&none, now()).await.unwrap();
        run(&["nft", "delete chain inet netguard output"]);
        assert!(has_set("block4_h00"));
        backend.survey(now()).await.unwrap();
        assert!(!has_set("block4_h00"));
        assert_eq!(held().await, BTreeSet::new());
    });
}

#[test]
fn a_change_during_a_survey_is_repaired_or_noticed_after_it() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    async_inside(&namespaces.host, || async {
        let mut backend = Nftables::default();
        backend.survey(now()).await.unwrap();
        let all: Vec<_> = (0..MANY).map(ipv4).map(add).collect();
        backend.apply(&all, now()).await.unwrap();
        for _ in 0..20 {
            let change = spawn_inside(&namespaces.host, || run(&["nft", "flush chain inet netguard input"]));
            let repaired = backend.survey(now()).await.unwrap().repaired;
            change.join().unwrap();
            assert!(!repaired.is_empty() || backend.changed_by_others().await);
            backend.survey(now()).await.unwrap();
        }
    });
}

#[test]
fn sets_of_prefixes_and_throttles_are_sharded_too() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    namespaces.more_outside(100..=101);
    PORTS.for_each(|port| echo(&namespaces.host, port));
    async_inside(&namespaces.host, || async {
        let mut backend = Nftables::default();
        backend.survey(now()).await.unwrap();
        let prefix = |number: u32| Prefix::containing(Ipv4Addr::from(0x0b00_0000 + (number << 4)).into(), 28);
        let actions: Vec<_> = (0..MANY)
            .flat_map(|number| {
                [Element::block(prefix(number)), Element { verb: Verb::Throttle, ..ipv4(number) }]
            })
            .chain([block("10.77.1.0/28"), throttle("10.77.1.100")])
            .map(add)
            .collect();
        backend.apply(&actions, now()).await.unwrap();
        assert!(has_set("block4_28_h00") && has_set("throttle4_hff"));
        assert_eq!(held().await.len(), actions.len());
        // Packets to a throttled source are recorded.
        let socket = UdpSocket::bind("0.0.0.0:0").unwrap();
        socket.send_to(b"ping", "10.77.1.100:53").unwrap();
        assert!(run(&["nft", "list", "set", "inet", "netguard", "sent4"]).contains("10.77.1.100 ."));
    });
    let client = Client { namespace: namespaces.outside.clone(), patience: Duration::from_millis(300) };
    let opened = |from: &str| PORTS.filter(|port| client.tcp_from(from, "10.77.1.1", *port)).count();
    assert_eq!(opened("10.77.1.2"), 0, "a source in a blocked prefix was served");
    assert_eq!(opened("10.77.1.101"), PORTS.count());
    assert!(opened("10.77.1.100") < PORTS.count(), "the source is not throttled");
}

#[test]
fn a_single_removal_among_many_elements_is_reported_by_the_regular_verification() {
    const HELD: u32 = 200_000;
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    async_inside(&namespaces.host, || async {
        let mut enforcer = Enforcer::new(Nftables::default(), ResponderMetrics::default());
        enforcer.survey(now()).await.unwrap();
        let expires_at = seconds_from_now(3600);
        let entry = |number| Entry {
            decision: DecisionId(1),
            verb: ipv4(number).verb,
            target: ipv4(number).target,
            expires_at,
            trace: TraceParent::default(),
            revision: 1,
            rollout: None,
        };
        let snapshot = SnapshotPart {
            ledger_id: "one".into(),
            revision: 1,
            entries: (0..HELD).map(entry).collect(),
            last: true,
            ..SnapshotPart::default()
        };
        enforcer.mirror.add_snapshot_part(snapshot).unwrap();
        enforcer.mark_all_changed();
        assert!(enforcer.enforce(now).await);
        assert_eq!(enforcer.not_effective().count(), 0);
        assert_eq!(enforcer.verify(true, now).await.drift, [""; 0], "a large addition is no drift");

        let shard = run(&["nft", "list", "set", "inet", "netguard", "block4_h07"]);
        let victim = shard.split_once("elements = { ").unwrap().1.split_whitespace().next().unwrap();
        run(&["nft", &format!("delete element inet netguard block4_h07 {{ {victim} }}")]);
        let began = Instant::now();
        let verified = enforcer.verify(true, now).await;
        println!("one of {HELD} elements was restored: {:?}", began.elapsed());
        assert_eq!(verified.drift, [format!("block {victim} was missing")]);
        assert!(verified.is_restored && held().await.contains(&block(victim)));
    });
}
