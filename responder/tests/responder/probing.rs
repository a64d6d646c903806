//! Tests with real kernels whether probes find rules that have no effect.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use crate::namespaces::{Namespaces, async_inside, has_tools_and, run};
use netguard_responder::{
    backend::{Backend, Iptables, Nftables, iptables::Variant},
    conformance::now,
    enforcer::{Enforcer, ProbeResult},
    metrics::ResponderMetrics,
};

async fn enforcer<B: Backend>(backend: B) -> Enforcer<B> {
    let mut enforcer = Enforcer::new(backend, ResponderMetrics::default());
    enforcer.survey(now()).await.unwrap();
    assert_eq!(enforcer.probe(now).await, ProbeResult::Dropped);
    enforcer
}

fn why_not(probed: ProbeResult) -> String {
    match probed {
        ProbeResult::NotDropped(why) => why,
        other => panic!("{other:?}"),
    }
}

/// Runs a script in the namespace of the calling thread.
fn nft(script: &str) {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), script).unwrap();
    run(&["nft", "-f", file.path().to_str().unwrap()]);
}

#[test]
fn a_table_without_effect_is_found() {
    if !has_tools_and(&["iptables"]) {
        return;
    }
    let namespaces = Namespaces::new();
    async_inside(&namespaces.host, || async {
        let mut enforcer = enforcer(Nftables::default()).await;

        // A listing shows all rules, but no packet reaches them.
        nft("add table inet netguard { flags dormant; }");
        assert!(why_not(enforcer.probe(now).await).contains("was not dropped"));
        let repaired = enforcer.survey(now()).await.unwrap();
        assert_eq!(repaired, ["the table was dormant: its hooks were disabled"]);
        assert_eq!(enforcer.probe(now).await, ProbeResult::Dropped);

        // Another rule drops the probe before ours, so it proves nothing.
        nft(
            "table inet other { chain early { type filter hook input priority -300; udp dport 1-65535 ip saddr 127.78.0.0/16 drop; }\n}",
        );
        assert!(why_not(enforcer.probe(now).await).contains("dropped before it reached our rules"));
        nft("delete table inet other");
        assert_eq!(enforcer.probe(now).await, ProbeResult::Dropped);

        // An earlier accept in another nftables table has no effect on ours, which still sees the packet.
        nft(
            "table inet other { chain early { type filter hook input priority -300; accept; }\nchain raw { type filter hook prerouting priority -400; notrack; }\n}",
        );
        assert_eq!(enforcer.probe(now).await, ProbeResult::Dropped);

        // One of our rules does something else under the same comment.
        let listing = run(&["nft", "-a", "list", "chain", "inet", "netguard", "input"]);
        let line = listing.lines().find(|line| line.contains("@block4")).unwrap();
        let handle = line.rsplit(' ').next().unwrap();
        let comment = line.split('"').nth(1).unwrap();
        nft(&format!("replace rule inet netguard input handle {handle} accept comment \"{comment}\""));
        assert_eq!(enforcer.survey(now()).await.unwrap(), [""; 0], "a survey compares only the comment");
        assert!(why_not(enforcer.probe(now).await).contains("was not dropped"));

        // First without the table, then without the loopback interface.
        enforcer.backend_mut().flush().await.unwrap();
        assert!(why_not(enforcer.probe(now).await).contains("cannot block a probe"));
        enforcer.survey(now()).await.unwrap();
        run(&["ip", "link", "set", "dev", "lo", "down"]);
        let probed = enforcer.probe(now).await;
        assert!(matches!(&probed, ProbeResult::Unknown(why) if why.contains("is `lo` up")), "{probed:?}");
    });
}

#[test]
fn a_rule_before_our_jump_is_found() {
    if !has_tools_and(&["iptables", "ip6tables"]) {
        return;
    }
    for variant in [Variant::Legacy, Variant::Nft] {
        let namespaces = Namespaces::new();
        async_inside(&namespaces.host, move || async move {
            let (four, six) = match variant {
                Variant::Legacy => ("iptables-legacy", "ip6tables-legacy"),
                Variant::Nft => ("iptables-nft", "ip6tables-nft"),
            };
            let mut enforcer = enforcer(Iptables::default().with_variant(variant)).await;
            for (program, family, other) in [(four, "IPv4", "IPv6"), (six, "IPv6", "IPv4")] {
                run(&[program, "-I", "INPUT", "1", "-j", "ACCEPT"]);
                let why = why_not(enforcer.probe(now).await);
                assert!(
                    why.contains("was not dropped") && why.contains(family) && !why.contains(other),
                    "{why}"
                );
                assert!(enforcer.survey(now()).await.unwrap()[0].contains("not the first rule"));
                assert_eq!(enforcer.probe(now).await, ProbeResult::Dropped);
            }
            // Other loopback traffic passes as before.
            let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
            std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        });
    }
}
