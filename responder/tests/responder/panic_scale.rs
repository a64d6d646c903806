//! Measures how long `panic` takes with many elements in the kernel. The promised maximum is two seconds.
//!
//! `cargo test -p netguard-responder --test responder panic_scale -- --ignored --nocapture`

#![allow(
    clippy::unwrap_used,
    clippy::print_stdout,
    reason = "a panic reports the failure, and the results are printed"
)]

use crate::namespaces::{Namespaces, async_inside, has_tools_and, run};
use netguard_core::{
    net::Prefix,
    plan::{Action, Element},
};
use netguard_responder::{
    backend::{Backend, Iptables, Nftables, iptables::Variant},
    conformance::{now, seconds_from_now},
};
use netguard_testkit::programs::program;
use std::{
    net::Ipv4Addr,
    process::Command,
    time::{Duration, Instant},
};

const GOAL: Duration = Duration::from_secs(2);
/// Number of actions in one transaction while filling the sets.
const AT_ONCE: u32 = 100_000;

async fn fill<B: Backend>(mut backend: B, count: u32) {
    backend.survey(now()).await.unwrap();
    let expires_at = seconds_from_now(3600);
    for first in (0..count).step_by(AT_ONCE as usize) {
        let numbers = first..(first + AT_ONCE).min(count);
        let add = |number: u32| {
            let source = Prefix::host(Ipv4Addr::from(0x0b00_0000 + number).into());
            Action::Add { element: Element::block(source), expires_at }
        };
        backend.apply(&numbers.map(add).collect::<Vec<_>>(), now()).await.unwrap();
    }
}

/// Returns everything of NetGuard that is left in the kernel.
fn left() -> String {
    let legacy = ["iptables-legacy-save", "ip6tables-legacy-save"].map(|program| run(&[program])).concat();
    let shown = [run(&["nft", "-s", "list", "tables"]), legacy, run(&["ipset", "list", "-n"])].concat();
    shown.lines().filter(|line| line.to_lowercase().contains("netguard") && !line.contains("_off")).collect()
}

#[test]
#[ignore = "fills a kernel with a million elements"]
fn panic_removes_many_elements_in_time() {
    if !has_tools_and(&["iptables", "ipset"]) {
        return;
    }
    for count in [100_000, 1_000_000] {
        for name in ["nftables", "iptables-legacy", "iptables-nft"] {
            let namespaces = Namespaces::new();
            async_inside(&namespaces.host, move || async move {
                match name {
                    "nftables" => fill(Nftables::default(), count).await,
                    "iptables-legacy" => {
                        fill(Iptables::default().with_variant(Variant::Legacy), count).await;
                    }
                    _ => fill(Iptables::default().with_variant(Variant::Nft), count).await,
                }
                let directory = tempfile::tempdir().unwrap();
                let began = Instant::now();
                let output = Command::new(program("responder"))
                    .arg("panic")
                    .args(["--data-dir", directory.path().join("data").to_str().unwrap()])
                    .args(["--run-dir", directory.path().join("run").to_str().unwrap()])
                    .output()
                    .unwrap();
                let took = began.elapsed();
                let verdict = if took <= GOAL { "within" } else { "NOT within" };
                println!(
                    "{name}, {count} elements: panic took {:.3} s, {verdict} {GOAL:?}",
                    took.as_secs_f64()
                );
                assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
                assert_eq!(left(), "");
            });
        }
    }
}
