//! Test hosts in separate network namespaces: one outside, one that enforces decisions, and one behind it.
//!
//! ```text
//! outside 10.77.1.2–200 ── 10.77.1.1 host 10.77.2.1 ── 10.77.2.2 inside
//! outside fd77:1::2–c8  ──  fd77:1::1 host fd77:2::1 ── fd77:2::2 inside
//! ```

#![allow(unreachable_pub, unused_imports, dead_code, clippy::unwrap_used, reason = "shared by several tests")]

mod clients;

pub use clients::{Client, Conversation, Exchange, SERVICES, count_answers_during, echo, send_many_queries};

pub use netguard_testkit::network::{inside, ip, run, spawn_inside};

use netguard_testkit::{
    network::{LinkEnd, Network},
    requirements::{has_programs, has_root},
};
use std::{
    future::Future,
    process::{Child, Command, Stdio},
};

/// Whether the test runs as root, with the programs that most of these tests need.
pub fn has_tools() -> bool {
    has_tools_and(&[])
}

/// As [`has_tools`], with further programs.
pub fn has_tools_and(more: &[&str]) -> bool {
    has_root() && has_programs(&[&["ip", "nft", "hping3", "nmap"], more].concat())
}

#[derive(Debug)]
pub struct Namespaces {
    pub outside: String,
    pub host: String,
    pub inside: String,
    _network: Network,
}

impl Namespaces {
    pub fn new() -> Self {
        let mut network = Network::default();
        let [outside, host, inside] = ["outside", "host", "inside"].map(|name| network.add_host(name));
        for (number, namespace, host_side) in [(1, &outside, "outer"), (2, &inside, "inner")] {
            let addresses =
                |last: u8| [format!("10.77.{number}.{last}/24"), format!("fd77:{number}::{last}/64")];
            let ([near, near6], [far, far6]) = (addresses(1), addresses(2));
            network.connect([
                LinkEnd { namespace: &host, interface: host_side, addresses: &[&near, &near6] },
                LinkEnd { namespace, interface: "up0", addresses: &[&far, &far6] },
            ]);
            ip(
                namespace,
                &format!("route add default via 10.77.{number}.1\nroute add default via fd77:{number}::1"),
            );
        }
        // Replies to spoofed sources need a route.
        ip(&host, "route add default via 10.77.1.2\nroute add default via fd77:1::2");
        for setting in [
            "net.ipv4.ip_forward=1",
            "net.ipv6.conf.all.forwarding=1",
            "net.ipv4.conf.all.rp_filter=0",
            "net.ipv4.conf.outer.rp_filter=0",
            "net.ipv4.conf.inner.rp_filter=0",
        ] {
            run(&["ip", "netns", "exec", &host, "sysctl", "-qw", setting]);
        }
        Self { outside, host, inside, _network: network }
    }

    /// Adds addresses to the outside host, so that each client can have a new one.
    pub fn more_outside(&self, hosts: std::ops::RangeInclusive<u8>) {
        for host in hosts {
            ip(
                &self.outside,
                &format!("addr add 10.77.1.{host}/24 dev up0\naddr add fd77:1::{host:x}/64 dev up0 nodad"),
            );
        }
    }

    /// Floods a port with SYNs from random sources, for a limited time.
    pub fn flood(&self, target: &str, port: u16) -> Flood {
        self.hping(&["--flood", "--rand-source", "-S", "-p", &port.to_string(), target])
    }

    /// Floods a port with UDP datagrams from random sources.
    pub fn flood_with_datagrams(&self, target: &str, port: u16) -> Flood {
        self.spoofed(&["--udp", "-d", "32", "-p", &port.to_string(), target])
    }

    /// Sends SYNs from the outside host's own address to one port after the other, 500 a second.
    pub fn scan(&self, target: &str) -> Flood {
        self.hping(&["-S", "-i", "u2000", "-q", "-p", "++1", target])
    }

    /// Sends 20,000 to 30,000 packets a second from random sources. Every host can remember this number of
    /// sources.
    pub fn spoofed(&self, arguments: &[&str]) -> Flood {
        self.hping(&[&["-i", "u30", "--rand-source"], arguments].concat())
    }

    /// Runs `hping3` on the outside host for at most a minute.
    pub fn hping(&self, arguments: &[&str]) -> Flood {
        let child = Command::new("ip")
            .args(["netns", "exec", &self.outside, "timeout", "60", "hping3"])
            .args(arguments)
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        Flood(child)
    }
}

/// Packets that are sent until the end of the test.
#[derive(Debug)]
pub struct Flood(Child);

impl Drop for Flood {
    fn drop(&mut self) {
        // `timeout` forwards the signal to hping3.
        let _ = Command::new("kill").arg(self.0.id().to_string()).output();
        let _ = self.0.wait();
    }
}

/// Runs an asynchronous task in the namespace.
pub fn async_inside<T: Send, F: Future<Output = T>>(namespace: &str, task: impl FnOnce() -> F + Send) -> T {
    inside(namespace, || {
        tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(task())
    })
}
