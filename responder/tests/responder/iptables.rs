//! Tests both variants of the iptables backend with a real kernel and real packets, in separate network
//! namespaces.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

mod boot;
mod full;
mod others;
mod packets;
mod shields;
mod speed;
mod throttles;

use crate::namespaces::{self, Client, Namespaces, SERVICES, async_inside, run};
use netguard_core::plan::Desired;
use netguard_responder::{
    backend::{Backend as _, Iptables, iptables::Variant},
    conformance::{self, apply_desired, block, desired, now, seconds_from_now, shield},
};
use std::time::Duration;

const PORT: u16 = 8080;
/// Ports of services that no client has used before.
const NEVER_USED: std::ops::RangeInclusive<u16> = 8100..=8115;
const VARIANTS: [Variant; 2] = [Variant::Legacy, Variant::Nft];

fn has_tools() -> bool {
    namespaces::has_tools_and(&["iptables-legacy", "iptables-nft", "ipset"])
}

fn enforcing(variant: Variant) -> Iptables {
    Iptables::default().with_variant(variant)
}

fn enforce(namespaces: &Namespaces, variant: Variant, wanted: Desired) {
    async_inside(&namespaces.host, move || async move {
        apply_desired(&mut enforcing(variant), &wanted).await;
    });
}

fn outside(namespaces: &Namespaces) -> Client {
    Client { namespace: namespaces.outside.clone(), patience: Duration::from_millis(400) }
}

fn on_host(namespaces: &Namespaces, command: &str) -> String {
    run(&["ip", "netns", "exec", &namespaces.host, "sh", "-ec", command])
}

/// Returns the names of a variant's programs, such as `iptables-nft` and `ip6tables-nft`.
fn programs(variant: Variant) -> [&'static str; 2] {
    match variant {
        Variant::Legacy => ["iptables-legacy", "ip6tables-legacy"],
        Variant::Nft => ["iptables-nft", "ip6tables-nft"],
    }
}

/// Returns all rules of the variant and all sets, without counters and dates.
fn everything(namespaces: &Namespaces, variant: Variant) -> String {
    let [v4, v6] = programs(variant);
    let all = on_host(namespaces, &format!("{v4}-save; {v6}-save; ipset save"));
    all.lines().filter(|line| !line.starts_with('#')).map(without_counters).collect()
}

fn without_counters(line: &str) -> String {
    format!("{}\n", line.split(" [").next().unwrap_or_default())
}

/// Adds rules and sets of another program.
fn furnish(namespaces: &Namespaces, variant: Variant) {
    for (program, family) in programs(variant).into_iter().zip(["inet", "inet6"]) {
        on_host(
            namespaces,
            &format!(
                "ipset create other-{family} hash:ip family {family}; {program} -N OTHERS; \
                 {program} -A OTHERS -m set --match-set other-{family} src -j DROP; \
                 {program} -A INPUT -m comment --comment 'say \"hi\" to NETGUARD' -j OTHERS; \
                 {program} -A FORWARD -p tcp --dport 1 -j DROP; {program} -P FORWARD ACCEPT; \
                 {program} -t raw -A PREROUTING -p udp --dport 1 -j DROP"
            ),
        );
    }
}

#[test]
fn both_variants_conform_and_leave_other_rules_unchanged() {
    if !has_tools() {
        return;
    }
    for variant in VARIANTS {
        let namespaces = Namespaces::new();
        furnish(&namespaces, variant);
        let before = everything(&namespaces, variant);
        async_inside(&namespaces.host, move || async move {
            conformance::suite(&mut enforcing(variant)).await;
        });
        async_inside(&namespaces.host, move || async move {
            let mut backend = enforcing(variant);
            let all =
                [(block("192.0.2.1"), seconds_from_now(60)), (shield("10.77.2.2", 80), seconds_from_now(60))];
            apply_desired(&mut backend, &desired(&all)).await;
        });
        assert_ne!(everything(&namespaces, variant), before);
        async_inside(&namespaces.host, move || async move {
            let mut backend = enforcing(variant);
            backend.flush().await.unwrap();
            backend.flush().await.unwrap();
        });
        assert_eq!(everything(&namespaces, variant), before, "{variant:?}");
    }
}

#[test]
fn the_variant_with_the_hosts_rules_is_chosen_and_the_other_cleaned() {
    if !has_tools() {
        return;
    }
    for (variant, other) in [(Variant::Legacy, Variant::Nft), (Variant::Nft, Variant::Legacy)] {
        let namespaces = Namespaces::new();
        enforce(&namespaces, other, desired(&[(block("192.0.2.1"), seconds_from_now(60))]));
        furnish(&namespaces, variant);
        async_inside(&namespaces.host, move || async move {
            let mut backend = Iptables::default();
            let survey = backend.survey(now()).await.unwrap();
            assert_eq!(backend.variant(), Some(variant));
            assert!(survey.repaired.iter().any(|what| what.starts_with("our chains were in ")), "{survey:?}");
            assert_eq!(survey.actual.elements.len(), 1, "the elements are kept");
        });
        let [v4, v6] = programs(other);
        assert!(!on_host(&namespaces, &format!("{v4}-save; {v6}-save")).contains("NETGUARD"));
    }
}
