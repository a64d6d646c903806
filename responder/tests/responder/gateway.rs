//! Tests a large change that cuts a host off from its gateway although the never-block list protects it.
//!
//! The gateway is in an overlay network (VXLAN). The never-block list has the gateway, but not the remote end
//! of the tunnel, and the blocked prefix contains that end.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]
#![allow(clippy::print_stdout, reason = "the measured numbers are printed")]

use crate::{
    cluster::{Ca, Coordinator, block, delta, enrol, part, send},
    namespaces::{Namespaces, async_inside, has_tools, ip},
};
use netguard_core::plan::Element;
use netguard_daemon::drain::Drain;
use netguard_responder::{
    app,
    backend::{Backend as _, Nftables},
    config::{BackendKind, ResponderConfig},
    conformance::now,
};
use std::{collections::BTreeSet, time::Instant};

/// The remote end of the tunnel, the overlay's gateway, and the blocked prefix.
const FAR: &str = "172.20.0.2";
const GATEWAY: &str = "10.88.0.1";
const WIDE: &str = "172.20.0.0/15";

/// Routes the host's default traffic through a gateway behind a tunnel.
fn tunnel(namespaces: &Namespaces) {
    let link = |local: &str, remote: &str| {
        format!("link add overlay0 type vxlan id 7 dstport 4789 local {local} remote {remote}")
    };
    let (host, outside) = (&namespaces.host, &namespaces.outside);
    ip(outside, &format!("addr add {FAR}/32 dev lo"));
    ip(host, &format!("route add {FAR}/32 via 10.77.1.2"));
    for (namespace, link, address) in
        [(outside, link(FAR, "10.77.1.1"), GATEWAY), (host, link("10.77.1.1", FAR), "10.88.0.2")]
    {
        ip(namespace, &format!("{link}\naddr add {address}/24 dev overlay0\nlink set overlay0 up"));
    }
    ip(host, &format!("route replace default via {GATEWAY}"));
    // The IPv6 gateway stays reachable.
}

/// Whether the kernel of the calling thread's namespace holds this block.
async fn is_held(prefix: &str) -> bool {
    let element = Element::block(prefix.parse().unwrap());
    !Nftables::default().read(&BTreeSet::from([element]), now()).await.unwrap_or_default().is_empty()
}

#[test]
fn a_change_that_cuts_off_the_gateway_is_rolled_back_and_reported() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    tunnel(&namespaces);
    async_inside(&namespaces.host, || async {
        let ca = Ca::new();
        let directory = tempfile::tempdir().unwrap();
        let data_dir = directory.path().join("data");
        enrol(&ca, &data_dir);
        let mut coordinator = Coordinator::start(&ca).await;
        let mut config = ResponderConfig {
            coordinators: vec![coordinator.address.to_string()],
            backend: BackendKind::Nftables,
            data_dir,
            run_dir: directory.path().join("run"),
            metrics: "127.0.0.1:0".parse().unwrap(),
            ..ResponderConfig::default()
        };
        config.confirm.within = "4s".parse().unwrap();
        let drain = Drain::new();
        let _running = app::run(config, drain.clone()).await.unwrap();
        let (_, pushes) = coordinator.subscription().await;
        send(&pushes, part(1, &[block("198.51.100.1")], true)).await;
        coordinator.report(|report| report.effective_revision == 1).await;

        let sent = Instant::now();
        send(&pushes, delta(1, &block(WIDE))).await;
        coordinator.report(|report| report.effective_revision == 2 && report.not_effective.is_empty()).await;
        assert!(is_held(WIDE).await, "the block was enforced");
        let report = coordinator.report(|report| !report.not_effective.is_empty()).await;
        println!("rolled back {:.1} s after the decision", sent.elapsed().as_secs_f64());
        let why = format!("rolled back: the default gateway {GATEWAY} does not answer");
        assert!(report.not_effective[0].why == why, "{report:?}");
        assert!(report.drift.iter().any(|drift| drift.what.contains(&why)), "{report:?}");
        assert!(!is_held(WIDE).await, "the block was removed");
        assert!(is_held("198.51.100.1").await, "the other block stays");

        // A large change that does not cut off the gateway is confirmed.
        let harmless = "11.0.0.0/8";
        send(&pushes, delta(2, &block(harmless))).await;
        coordinator.report(|report| report.effective_revision == 3).await;
        let quiet = tokio::time::timeout(
            std::time::Duration::from_secs(6),
            coordinator.report(|report| report.not_effective.len() > 1),
        );
        assert!(quiet.await.is_err(), "the change was rolled back");
        assert!(is_held(harmless).await);
        drain.start();
        coordinator.stop();
    });
}
