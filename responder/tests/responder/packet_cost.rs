//! Counts the rules and set operations that an innocent packet meets in nftables, which times would not show reliably.

use crate::{
    decoys::opening,
    namespaces::{Client, Namespaces, SERVICES, async_inside, echo, has_tools, run},
};
use netguard_core::{net::Protocol, plan::Element, subject::Service, time::Timestamp};
use netguard_responder::{
    backend::{Backend, Nftables},
    conformance::{apply_desired, block, desired, now, seconds_from_now, throttle},
};
use std::{net::Ipv4Addr, sync::LazyLock, time::Duration};

/// Returns the number of rules in a chain, and of their lookups in sets and maps.
fn cost_of(chain: &str) -> (usize, usize) {
    let rules = run(&["nft", "list chain inet netguard", chain]);
    (rules.matches(" comment ").count(), rules.matches('@').count() + rules.matches("vmap").count())
}

async fn enforce(backend: &mut Nftables, elements: &[Element]) {
    // An expiry that moved with each call would reach the edge of the plan's tolerance between two surveys.
    static EXPIRY: LazyLock<Timestamp> = LazyLock::new(|| seconds_from_now(7_200));
    let wanted: Vec<_> = elements.iter().map(|element| (*element, *EXPIRY)).collect();
    apply_desired(backend, &desired(&wanted)).await;
    assert_eq!(backend.survey(now()).await.map(|survey| survey.repaired).ok(), Some(Vec::new()));
}

#[test]
fn blocks_and_throttles_of_detections_add_no_rule_and_other_decisions_only_while_they_last() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    async_inside(&namespaces.host, || async {
        let (mut backend, blocked) = (Nftables::default(), block("192.0.2.1"));
        let service = Service { address: SERVICES[0].parse().unwrap(), protocol: Protocol::UDP, port: 53 };
        for (further, cost) in [
            (block("2001:db8::/64"), (4, 2)),
            (throttle("192.0.2.2"), (4, 2)),
            (block("198.51.100.0/24"), (5, 3)),
            (Element::shield(service), (9, 6)),
        ] {
            enforce(&mut backend, &[blocked, further]).await;
            assert_eq!(cost_of("input"), cost, "{further}");
            // The next process has to find out from the kernel which rules are in use.
            backend = Nftables::default();
            assert_eq!(backend.survey(now()).await.unwrap().repaired, [""; 0], "{further}");
            assert_eq!(cost_of("input"), cost, "{further}");
            enforce(&mut backend, &[blocked]).await;
            assert_eq!(
                ["input", "sources6", "forward", "output"].map(cost_of),
                [(4, 2), (5, 4), (7, 5), (5, 3)],
                "{further}"
            );
        }
        // `netguard run` keeps its coordinator's port open to blocked sources.
        enforce(&mut Nftables::new(opening(&["7443"])), &[blocked]).await;
        assert_eq!(["input", "decoys"].map(cost_of), [(1, 0), (5, 2)]);
        backend = Nftables::default();
        let many: Vec<_> =
            (0..33_000).map(|number| block(&Ipv4Addr::from(0x1400_0000 + number).to_string())).collect();
        enforce(&mut backend, &many).await;
        assert_eq!(["input", "block4_h00"].map(cost_of), [(4, 2), (1, 1)]);
    });
}

#[test]
fn further_data_to_a_client_writes_nothing_until_its_entry_is_due() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    echo(&namespaces.host, 8080);
    let client = Client { namespace: namespaces.outside.clone(), patience: Duration::from_secs(10) };
    async_inside(&namespaces.host, || async {
        enforce(&mut Nftables::default(), &[]).await;
        let recorded = || {
            ["proven4", "served4"]
                .map(|set| run(&["nft", "list set inet netguard", set]).contains("10.77.1.2"))
        };
        run(&["nft", "add element inet netguard just_served4 { 10.77.1.2 . 8080 timeout 1h }"]);
        let mut conversation = client.tcp(SERVICES[0], 8080).unwrap();
        assert!(conversation.works());
        assert_eq!(recorded(), [false; 2]);
        run(&["nft", "flush set inet netguard just_served4"]);
        assert!(conversation.works());
        assert_eq!(recorded(), [true; 2]);
    });
}

#[test]
fn a_management_endpoint_is_exempt_on_this_host_and_not_behind_it() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    echo(&namespaces.host, 8080);
    echo(&namespaces.inside, 8080);
    let client = Client { namespace: namespaces.outside.clone(), patience: Duration::from_secs(2) };
    async_inside(&namespaces.host, || async {
        let [mut local, mut forwarded] = [SERVICES[0], SERVICES[2]].map(|to| client.tcp(to, 8080).unwrap());
        let mut backend = Nftables::default();
        enforce(&mut backend, &[]).await;
        backend.keep_open(&[local.client(), forwarded.client()].into()).await.unwrap();
        enforce(&mut backend, &[block("10.77.1.2")]).await;
        assert!(local.works() && forwarded.is_cut());
    });
}
