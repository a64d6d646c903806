//! Hosts in network namespaces with links between them, for tests with real packets.

use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
use std::{
    fs::{self, File},
    io::{self, Write as _},
    os::fd::AsFd as _,
    panic::resume_unwind,
    process::{self, Command, Stdio},
    sync::atomic::{AtomicU32, Ordering},
    thread::{self, JoinHandle},
};

/// Number of hosts that this process has created.
static HOSTS: AtomicU32 = AtomicU32::new(0);

/// Some hosts. Their namespaces are deleted when this is dropped, also after a failure.
#[derive(Debug, Default)]
pub struct Network {
    namespaces: Vec<String>,
}

/// One end of a link.
#[derive(Debug, Clone, Copy)]
pub struct LinkEnd<'a> {
    pub namespace: &'a str,
    pub interface: &'a str,
    /// Addresses with their prefix lengths.
    pub addresses: &'a [&'a str],
}

impl Network {
    /// Adds a host without links, and returns the name of its namespace.
    pub fn add_host(&mut self, name: &str) -> String {
        let number = HOSTS.fetch_add(1, Ordering::Relaxed);
        let namespace = format!("ng-test-{}-{number}-{name}", process::id());
        run(&["ip", "netns", "add", &namespace]);
        self.namespaces.push(namespace.clone());
        inside(&namespace, || {
            // So that link-local addresses can be used at once too.
            for interfaces in ["all", "default"] {
                fs::write(format!("/proc/sys/net/ipv6/conf/{interfaces}/accept_dad"), "0").unwrap();
            }
        });
        ip(&namespace, "link set lo up");
        namespace
    }

    /// Connects two hosts with a pair of interfaces.
    pub fn connect(&self, ends: [LinkEnd<'_>; 2]) {
        let [LinkEnd { namespace, interface, .. }, peer] = ends;
        let (peer_name, peer_namespace) = (peer.interface, peer.namespace);
        ip(
            namespace,
            &format!("link add {interface} type veth peer name {peer_name} netns {peer_namespace}"),
        );
        for LinkEnd { namespace, interface, addresses } in ends {
            for address in addresses {
                // An IPv6 address can be used at once, without duplicate address detection.
                let option = if address.contains(':') { "nodad" } else { "" };
                ip(namespace, &format!("addr add {address} dev {interface} {option}"));
            }
            ip(namespace, &format!("link set {interface} up"));
        }
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        for namespace in &self.namespaces {
            let _ = Command::new("ip").args(["netns", "delete", namespace]).output();
        }
    }
}

/// Runs a program with its arguments, which has to succeed. Returns its output.
pub fn run(command: &[&str]) -> String {
    let output = Command::new(command[0]).args(&command[1..]).output().unwrap();
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// Runs commands of `ip` in a namespace, one a line. All of them have to succeed.
pub fn ip(namespace: &str, commands: &str) {
    let mut process = Command::new("ip")
        .args(["-n", namespace, "-batch", "-"])
        .stdin(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    // If it ends early, it reports the reason on its standard error.
    let _ = process.stdin.take().unwrap().write_all(commands.as_bytes());
    let output = process.wait_with_output().unwrap();
    assert!(output.status.success(), "{commands}: {}", String::from_utf8_lossy(&output.stderr));
}

/// Moves the calling thread into a namespace. Threads and processes that it starts later are there too.
pub fn enter(namespace: &str) -> io::Result<()> {
    let file = File::open(format!("/run/netns/{namespace}"))?;
    Ok(move_into_link_name_space(file.as_fd(), Some(LinkNameSpaceType::Network))?)
}

/// Runs `work` in a thread inside a namespace, and waits for it.
pub fn inside<T: Send>(namespace: &str, work: impl FnOnce() -> T + Send) -> T {
    thread::scope(|scope| {
        let thread = scope.spawn(|| {
            enter(namespace).unwrap();
            work()
        });
        thread.join().unwrap_or_else(|panic| resume_unwind(panic))
    })
}

/// Starts `task` in a thread inside a namespace.
pub fn spawn_inside<T: Send + 'static>(
    namespace: &str,
    task: impl FnOnce() -> T + Send + 'static,
) -> JoinHandle<T> {
    let namespace = namespace.to_owned();
    thread::spawn(move || {
        enter(&namespace).unwrap();
        task()
    })
}
