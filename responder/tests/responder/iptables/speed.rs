//! Measures the speed of the iptables backend.

use crate::{
    iptables::{VARIANTS, enforcing},
    namespaces::{Namespaces, async_inside, run},
};
use netguard_core::plan::{Action, Element};
use netguard_responder::{
    backend::Backend as _,
    conformance::{now, seconds_from_now},
};
use std::time::{Duration, Instant};

/// Run with `cargo test --release -p netguard-responder --test responder iptables -- --ignored --nocapture`.
#[test]
#[ignore = "a benchmark that takes a minute"]
fn speed_of_the_iptables_backend() {
    use netguard_core::net::Prefix;
    const SECOND: u32 = 1_000_000;
    let element =
        |number: u32| Element::block(Prefix::host(std::net::Ipv4Addr::from(0x0b00_0000 + number * 7).into()));
    let net = |number: u32| {
        Element::block(Prefix::containing(std::net::Ipv4Addr::from(0x0b00_0000 + number * 256).into(), 24))
    };
    let add = |element| Action::Add { element, expires_at: seconds_from_now(7200) };
    let resident = || {
        let status = std::fs::read_to_string("/proc/self/status").unwrap();
        status.lines().find(|line| line.starts_with("VmRSS")).unwrap().to_owned()
    };
    let sorted = |mut took: Vec<Duration>| {
        took.sort_unstable();
        format!("p50 {:?}, p99 {:?}", took[took.len() / 2], took[took.len() * 99 / 100])
    };
    for variant in VARIANTS {
        let namespaces = Namespaces::new();
        async_inside(&namespaces.host, move || async move {
            println!("{variant:?}");
            let mut backend = enforcing(variant);
            backend.survey(now()).await.unwrap();
            for (name, actions) in [
                ("sync 100k into an empty set", (0..100_000).map(|n| add(element(n))).collect::<Vec<_>>()),
                (
                    "sync 100k new elements and 100k removals",
                    (100_000..200_000)
                        .map(|n| add(element(n)))
                        .chain((0..100_000).map(|n| Action::Remove { element: element(n) }))
                        .collect(),
                ),
                ("sync 100k prefixes", (0..100_000).map(|n| add(net(n))).collect()),
            ] {
                let started = Instant::now();
                backend.apply(&actions, now()).await.unwrap();
                println!("{name}: {:?}", started.elapsed());
            }
            let (mut adds, mut deletes, mut checks) = (Vec::new(), Vec::new(), Vec::new());
            for number in 0..1000 {
                let one = element(300_000 + number);
                for (actions, took) in
                    [([add(one)], &mut adds), ([Action::Remove { element: one }], &mut deletes)]
                {
                    let started = Instant::now();
                    backend.apply(&actions, now()).await.unwrap();
                    backend.read(&[one].into(), now()).await.unwrap();
                    took.push(started.elapsed());
                }
            }
            for _ in 0..200 {
                let started = Instant::now();
                backend.changed_by_others().await;
                checks.push(started.elapsed());
            }
            println!("add {}; delete {}; check {}", sorted(adds), sorted(deletes), sorted(checks));
            let started = Instant::now();
            let survey = backend.survey(now()).await.unwrap();
            println!("survey of {}: {:?}", survey.actual.elements.len(), started.elapsed());
            drop(survey);
            let actions: Vec<_> = (SECOND..2 * SECOND).map(|n| add(element(n))).collect();
            let started = Instant::now();
            backend.apply(&actions, now()).await.unwrap();
            println!("sync 1M more: {:?}, {}", started.elapsed(), resident());
            drop(actions);
            let started = Instant::now();
            let count = backend.survey(now()).await.unwrap().actual.elements.len();
            println!("survey of {count}: {:?}, {}", started.elapsed(), resident());
            backend.survey(now()).await.unwrap();
            let mut checks = Vec::new();
            let started = Instant::now();
            while started.elapsed() < Duration::from_secs(3) {
                let start = Instant::now();
                assert!(!backend.changed_by_others().await);
                checks.push(start.elapsed());
                tokio::time::sleep(Duration::from_millis(250)).await;
            }
            println!("check of 1M: {}", sorted(checks));
            run(&["ipset", "flush", "netguard-block4"]);
            let started = Instant::now();
            while !backend.changed_by_others().await {
                tokio::time::sleep(Duration::from_millis(250)).await;
            }
            println!("an emptied set was noticed after {:?}", started.elapsed());
            let started = Instant::now();
            backend.flush().await.unwrap();
            println!("flush: {:?}", started.elapsed());
        });
    }
}
