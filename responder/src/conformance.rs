//! The test suite that every backend has to pass. The tests run it for the in-memory backend and the kernel's
//! firewalls, and so does `netguard-lab responders`.
//!
//! It needs the feature `conformance` and is never part of a released responder.

#![allow(clippy::unwrap_used, clippy::missing_panics_doc, reason = "a panic reports the failure")]

pub mod managed_hosts;
mod packets;

use crate::backend::Backend;
use netguard_core::{
    change::Entry,
    decision::{DecisionId, Target, Verb},
    net::{Prefix, Protocol},
    plan::{Action, Actual, Desired, Element, Layout, Scope},
    subject::Service,
    time::Timestamp,
    trace::TraceParent,
};
use std::{
    collections::BTreeSet,
    time::{Duration, Instant, SystemTime},
};

pub fn now() -> Timestamp {
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap();
    Timestamp::from_micros(u64::try_from(since.as_micros()).unwrap())
}

pub fn seconds_from_now(seconds: u64) -> Timestamp {
    now().saturating_add(Duration::from_secs(seconds))
}

pub fn prefix(text: &str) -> Prefix {
    text.parse().unwrap()
}

pub fn block(text: &str) -> Element {
    Element::block(prefix(text))
}

#[must_use]
pub fn block_at(text: &str, ports: &str) -> Element {
    Element { verb: Verb::Block, target: Target::SourceAt(ports.parse().unwrap(), prefix(text)) }
}

pub fn throttle(text: &str) -> Element {
    Element::throttle(prefix(text))
}

pub fn shield(address: &str, port: u16) -> Element {
    Element::shield(Service { address: address.parse().unwrap(), protocol: Protocol::TCP, port })
}

pub fn desired(wanted: &[(Element, Timestamp)]) -> Desired {
    let mut desired = Desired::default();
    for &(element, expires_at) in wanted {
        desired.insert(Entry {
            decision: DecisionId(1),
            verb: element.verb,
            target: element.target,
            expires_at,
            trace: TraceParent::default(),
            revision: 1,
            rollout: None,
        });
    }
    desired
}

/// Brings the backend to the wanted state, and checks it with a new survey.
pub async fn apply_desired(backend: &mut impl Backend, desired: &Desired) -> Actual {
    let actual = backend.survey(now()).await.unwrap().actual;
    let layout = Layout::new(desired, now(), Scope::All);
    let actions = layout.diff(&actual);
    backend.apply(&actions, now()).await.unwrap();

    let wanted: BTreeSet<_> = layout.elements().keys().copied().collect();
    let read = backend.read(&wanted, now()).await.unwrap();
    let held = Actual { elements: read, throttle_per_minute: Some(desired.throttle_per_minute()) };
    assert_eq!(layout.missing(&held).collect::<Vec<_>>(), [], "applied elements are not read back");
    let survey = backend.survey(now()).await.unwrap();
    assert_eq!(survey.repaired, [""; 0]);
    assert_eq!(layout.diff(&survey.actual), [], "a new survey differs");
    survey.actual
}

pub async fn suite(backend: &mut impl Backend) {
    holds_all_kinds_of_elements(backend).await;
    extends_and_shortens(backend).await;
    holds_overlapping_prefixes(backend).await;
    applies_all_or_nothing(backend).await;
    removes_expired_elements(backend).await;
    reaches_any_random_state(backend).await;
    packets::drops_probes(backend).await;
    packets::keeps_management_connections_open(backend).await;
    packets::closes_only_the_ports_of_a_scoped_block(backend).await;
    removes_everything(backend).await;
}

async fn holds_all_kinds_of_elements(backend: &mut impl Backend) {
    let everything = [
        (block("192.0.2.1"), seconds_from_now(60)),
        (block("192.0.2.128/25"), seconds_from_now(70)),
        (block("2001:db8::1"), seconds_from_now(80)),
        (block("2001:db8:1::/48"), seconds_from_now(90)),
        (block("255.0.0.0/8"), seconds_from_now(90)),
        (block("ffff::/16"), seconds_from_now(366 * 24 * 3600)),
        (block_at("192.0.2.1", "web"), seconds_from_now(70)),
        (block_at("192.0.2.1", "80"), seconds_from_now(50)),
        (block_at("192.0.2.0/24", "ssh"), seconds_from_now(70)),
        (block_at("2001:db8::/64", "mail"), seconds_from_now(70)),
        (throttle("198.51.100.7"), seconds_from_now(60)),
        (throttle("198.51.100.0/24"), seconds_from_now(50)),
        (throttle("2001:db8::7"), seconds_from_now(60)),
        (throttle("2001:db8::/64"), seconds_from_now(50)),
        (shield("203.0.113.1", 80), seconds_from_now(60)),
        (shield("203.0.113.1", 443), seconds_from_now(60)),
        (shield("2001:db8::5", 80), seconds_from_now(60)),
    ];
    // 255.0.0.0/8 and ffff::/16 overlap broadcast and multicast addresses, so a real host's never-block list
    // excludes them.
    let mut wanted = desired(&everything);
    let held = apply_desired(backend, &wanted).await;
    assert_eq!(held.elements.len(), everything.len() - 2);
    assert!(!backend.changed_by_others().await);

    wanted.apply(netguard_core::change::Change::ThrottlePerMinute(7));
    assert_eq!(apply_desired(backend, &wanted).await.throttle_per_minute, Some(7));
    // The last addresses of each IP version.
    let edges = [
        Action::Add { element: block("255.0.0.0/8"), expires_at: seconds_from_now(60) },
        Action::Add { element: block("ffff::/16"), expires_at: seconds_from_now(60) },
        Action::Add { element: block("ffff::1"), expires_at: seconds_from_now(60) },
    ];
    backend.apply(&edges, now()).await.unwrap();
    let elements = edges.map(|action| match action {
        Action::Add { element, .. } => element,
        _ => unreachable!(),
    });
    let read = backend.read(&elements.into(), now()).await.unwrap();
    assert_eq!(read.into_keys().collect::<BTreeSet<_>>(), elements.into());

    let nothing = apply_desired(backend, &Desired::default()).await;
    assert!(nothing.elements.is_empty(), "{nothing:?}");
}

async fn extends_and_shortens(backend: &mut impl Backend) {
    for seconds in [60, 3600, 30, 100] {
        let until = seconds_from_now(seconds);
        let held = apply_desired(
            backend,
            &desired(&[
                (block("192.0.2.1"), until),
                (throttle("2001:db8::/48"), until),
                (shield("203.0.113.1", 80), until),
            ]),
        )
        .await;
        for (element, expires_at) in held.elements {
            let off = expires_at.since(until).max(until.since(expires_at));
            // The time that reading takes is part of the difference.
            assert!(off <= Duration::from_secs(10), "{element} is off by {off:?}");
        }
    }
}

async fn holds_overlapping_prefixes(backend: &mut impl Backend) {
    let wide = (block("192.0.2.0/24"), seconds_from_now(100));
    let longer = (block("192.0.2.64/28"), seconds_from_now(200));
    let as_long = (block("192.0.2.128/25"), wide.1);
    let address = (block("192.0.2.7"), seconds_from_now(90));
    for (wanted, held) in [
        (&[wide][..], &[wide.0][..]),
        (&[wide, longer, as_long, address], &[wide.0, longer.0]),
        // Elements that the wide prefix covers return when it is removed or ends earlier, and are removed
        // when it is added.
        (&[longer, as_long, address], &[address.0, longer.0, as_long.0]),
        (&[wide, longer, as_long, address], &[wide.0, longer.0]),
        (&[(wide.0, seconds_from_now(80)), longer, address], &[wide.0, address.0, longer.0]),
        (&[(wide.0, seconds_from_now(300)), longer, address], &[wide.0]),
    ] {
        assert_eq!(
            apply_desired(backend, &desired(wanted)).await.elements.into_keys().collect::<Vec<_>>(),
            held
        );
    }
    // All prefix lengths of both IP versions.
    let every: Vec<_> = (8..=32)
        .map(|len| {
            (
                Element::block(Prefix::containing([11, 255, 255, len].into(), len)),
                seconds_from_now(1000 + u64::from(len)),
            )
        })
        .chain((8..=128).step_by(12).map(|len| {
            let address = std::net::Ipv6Addr::new(0x2400, 1, 2, 3, 4, 5, 6, u16::from(len));
            (
                Element::throttle(Prefix::containing(address.into(), len)),
                seconds_from_now(1000 + u64::from(len)),
            )
        }))
        .collect();
    assert_eq!(apply_desired(backend, &desired(&every)).await.elements.len(), every.len());
}

async fn applies_all_or_nothing(backend: &mut impl Backend) {
    let before = apply_desired(backend, &desired(&[(block("192.0.2.0/24"), seconds_from_now(100))])).await;
    let nonsense = Element { verb: Verb::Shield, target: Target::Source(prefix("192.0.2.0/25")) };
    let refused = backend
        .apply(
            &[
                Action::Add { element: block("198.51.100.1"), expires_at: seconds_from_now(60) },
                Action::Add { element: nonsense, expires_at: seconds_from_now(60) },
                Action::Remove { element: block("192.0.2.0/24") },
            ],
            now(),
        )
        .await;
    assert!(refused.is_err());
    let held = backend.survey(now()).await.unwrap().actual;
    assert_eq!(held.elements.keys().collect::<Vec<_>>(), before.elements.keys().collect::<Vec<_>>());
    // Removing an element that does not exist is no error, since it may have expired a moment ago.
    for gone in [block("198.51.100.1"), block("203.0.112.0/20"), shield("203.0.113.1", 80)] {
        backend.apply(&[Action::Remove { element: gone }], now()).await.unwrap();
    }
}

async fn removes_expired_elements(backend: &mut impl Backend) {
    let soon = [
        (block("192.0.2.9"), seconds_from_now(4)),
        (block("198.51.100.0/24"), seconds_from_now(4)),
        (shield("203.0.113.9", 80), seconds_from_now(4)),
    ];
    // Nothing is read back here, since some of it may have expired by then.
    let actual = backend.survey(now()).await.unwrap().actual;
    let layout = Layout::new(&desired(&soon), now(), Scope::All);
    backend.apply(&layout.diff(&actual), now()).await.unwrap();
    let deadline = Instant::now() + Duration::from_secs(60);
    while !backend.survey(now()).await.unwrap().actual.elements.is_empty() {
        assert!(Instant::now() < deadline, "still held: {:?}", backend.survey(now()).await);
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

/// Applies random changes from a fixed seed. The plan has to reach the wanted state from every previous one.
async fn reaches_any_random_state(backend: &mut impl Backend) {
    let mut state = 0x2545_f491_4f6c_dd1d_u64;
    let mut random = move |below: u64| {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        state % below
    };
    for _ in 0..25 {
        let mut wanted = Vec::new();
        for _ in 0..random(12) {
            let len = [26, 27, 28, 29, 30, 31, 32][usize::try_from(random(7)).unwrap()];
            let address = std::net::Ipv4Addr::new(192, 0, 2, u8::try_from(random(64)).unwrap());
            let source = Prefix::containing(address.into(), len);
            let element = if random(3) == 0 { Element::throttle(source) } else { Element::block(source) };
            wanted.push((element, seconds_from_now(60 + 60 * random(5))));
        }
        apply_desired(backend, &desired(&wanted)).await;
    }
}

async fn removes_everything(backend: &mut impl Backend) {
    apply_desired(backend, &desired(&[(block("192.0.2.1"), seconds_from_now(100))])).await;
    backend.flush().await.unwrap();
    backend.flush().await.unwrap();
    assert!(backend.survey(now()).await.unwrap().actual.elements.is_empty());
}
