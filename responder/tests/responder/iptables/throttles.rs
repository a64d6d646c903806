//! Tests which traffic of a throttled source passes.

use crate::{
    iptables::{NEVER_USED, PORT, SERVICES, VARIANTS, enforce, enforcing, has_tools, on_host, outside},
    namespaces::{Client, Namespaces, async_inside, echo, run},
};
use netguard_core::plan::Desired;
use netguard_responder::{
    backend::Backend as _,
    conformance::{desired, seconds_from_now, throttle},
};
use std::time::{Duration, Instant};

#[test]
fn a_throttle_limits_new_connections_but_not_open_ones() {
    if !has_tools() {
        return;
    }
    for variant in VARIANTS {
        let namespaces = Namespaces::new();
        for port in NEVER_USED.chain([PORT]) {
            echo(&namespaces.host, port);
            echo(&namespaces.inside, port);
        }
        let client = outside(&namespaces);
        enforce(&namespaces, variant, Desired::default());
        for (source, local, through) in [
            (throttle("10.77.1.2"), SERVICES[0], SERVICES[2]),
            (throttle("fd77:1::/64"), SERVICES[1], SERVICES[3]),
        ] {
            let mut open = [client.tcp(local, PORT).unwrap(), client.tcp(through, PORT).unwrap()];
            let exchange = client.udp(local, PORT);
            assert!(exchange.works());
            enforce(&namespaces, variant, desired(&[(source, seconds_from_now(60))]));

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
            let stopped = async_inside(&namespaces.host, move || async move {
                enforcing(variant).top_stopped(10).await.unwrap()
            });
            // Packets that passed are not counted.
            assert!(
                matches!(stopped[..], [(element, stopped)] if element == source && stopped.packets < 40),
                "{stopped:?}"
            );
            enforce(&namespaces, variant, Desired::default());
            assert!(client.tcp(local, PORT).is_some());
        }
        let tracked = on_host(&namespaces, "cat /proc/sys/net/netfilter/nf_conntrack_count");
        assert_eq!(tracked.trim(), "0", "the rules made the kernel track connections");
    }
}

/// A scanner and other clients share an address, as behind a NAT.
#[test]
fn a_throttled_scanner_gets_no_answers_while_clients_with_its_address_are_served() {
    if !has_tools() {
        return;
    }
    for variant in VARIANTS {
        let namespaces = Namespaces::new();
        echo(&namespaces.host, PORT);
        echo(&namespaces.host, *NEVER_USED.start());
        let client = Client { patience: Duration::from_secs(8), ..outside(&namespaces) };
        enforce(&namespaces, variant, Desired::default());
        let mut open = client.tcp(SERVICES[0], PORT).unwrap();
        assert!(open.works());
        enforce(&namespaces, variant, desired(&[(throttle("10.77.1.2"), seconds_from_now(120))]));
        let (ended, end) = std::sync::mpsc::channel();
        let seen = std::thread::scope(|threads| {
            let scan = threads.spawn(|| {
                let seen = nmap(&namespaces, "-sS -T4 --max-retries 1 --min-rate 100 -p 1-1000");
                ended.send(()).unwrap();
                seen
            });
            // Clients open new connections until the scan ends.
            while end.recv_timeout(Duration::from_millis(300)).is_err() {
                let mut again =
                    client.tcp(SERVICES[0], PORT).expect("a client that was served before was refused");
                assert!(again.works() && open.works());
            }
            scan.join().unwrap()
        });
        let answered = 1000 - unanswered(&seen);
        println!("{variant:?}: {answered} of 1000 ports answered");
        assert!(answered <= 10, "{seen}");
        // A new client during another scan only has to repeat its SYN once.
        let _scan = namespaces.scan(SERVICES[0]);
        let started = Instant::now();
        assert!(client.tcp(SERVICES[0], *NEVER_USED.start()).unwrap().works());
        println!("{variant:?}: a new client of a throttled address waited {:?}", started.elapsed());
        for probe in ["-sN", "-sF", "-sX"] {
            let seen = nmap(&namespaces, &format!("{probe} --max-retries 0 -p 1-20"));
            assert!(!seen.contains("closed"), "{probe}: {seen}");
        }
    }
}

fn nmap(namespaces: &Namespaces, options: &str) -> String {
    let outside = &namespaces.outside;
    run(&[
        "ip",
        "netns",
        "exec",
        outside,
        "sh",
        "-c",
        &format!("nmap -n -Pn {options} -oG - {}", SERVICES[0]),
    ])
}

/// Returns the number of ports without a reply in nmap's greppable output: `Ignored State: filtered (995)`.
fn unanswered(seen: &str) -> u32 {
    let after = seen.split("Ignored State: filtered (").nth(1).unwrap_or("0)");
    after.split(')').next().unwrap().parse().unwrap()
}
