//! Hosts in network namespaces with links between them, for tests with real packets and for the lab.

use crate::programs::{self, PATH, output_of, wait_until_gone};
use rustix::{
    process::Signal,
    thread::{LinkNameSpaceType, move_into_link_name_space},
};
use std::{
    fs::{self, File},
    io,
    os::fd::AsFd as _,
    panic::resume_unwind,
    process::{self, Command},
    sync::atomic::{AtomicU32, Ordering},
    thread::{self, JoinHandle},
    time::Duration,
};

/// How long the kernel may take to end killed processes.
const KILL_DEADLINE: Duration = Duration::from_secs(5);

/// Number of hosts that this process has created.
static HOSTS: AtomicU32 = AtomicU32::new(0);

/// Some hosts. Their processes are killed and their namespaces deleted when this is dropped, also after a failure.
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
    /// Creates empty namespaces with exactly these names. They inherit settings from that of the calling thread.
    ///
    /// Errors: this needs root and `ip`.
    pub fn add_namespaces(&mut self, names: &[&str]) -> io::Result<()> {
        self.namespaces.extend(names.iter().map(|name| (*name).to_owned()));
        let commands: String = names.iter().map(|name| format!("netns add {name}\n")).collect();
        run_ip(&["-batch", "-"], Some(&commands)).map(drop)
    }

    /// Adds a host without links, and returns the name of its namespace.
    pub fn add_host(&mut self, name: &str) -> String {
        let number = HOSTS.fetch_add(1, Ordering::Relaxed);
        let namespace = format!("ng-test-{}-{number}-{name}", process::id());
        self.add_namespaces(&[&namespace]).unwrap();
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
        remove(&self.namespaces);
    }
}

/// Returns the names of all namespaces of this machine.
pub fn namespaces() -> io::Result<Vec<String>> {
    let listed = run_ip(&["netns", "list"], None)?;
    Ok(listed.lines().filter_map(|line| line.split_whitespace().next()).map(str::to_owned).collect())
}

/// Kills the processes in these namespaces, and deletes the namespaces. Continues after a failure.
pub fn remove(namespaces: &[String]) {
    let mut killed = Vec::new();
    for namespace in namespaces {
        let pids = run_ip(&["netns", "pids", namespace], None).unwrap_or_default();
        // This process can be inside too.
        let others =
            pids.lines().filter_map(|line| line.trim().parse().ok()).filter(|pid| *pid != process::id());
        killed.extend(others.filter_map(|pid| programs::signal(pid, Signal::KILL)));
    }
    wait_until_gone(&killed, KILL_DEADLINE);
    for namespace in namespaces {
        if let Err(error) = run_ip(&["netns", "delete", namespace], None) {
            eprintln!("{error}");
        }
    }
}

/// Runs a program with its arguments, which has to succeed. Returns its output.
pub fn run(command: &[&str]) -> String {
    output_of(Command::new(command[0]).args(&command[1..]), &command.join(" "), None).unwrap()
}

/// Runs commands of `ip` in a namespace, one a line. All of them have to succeed.
pub fn ip(namespace: &str, commands: &str) {
    try_ip(namespace, commands).unwrap_or_else(|error| panic!("{commands}: {error}"));
}

/// Runs commands of `ip` in a namespace, one a line, until one fails. Returns their output.
pub fn try_ip(namespace: &str, commands: &str) -> io::Result<String> {
    run_ip(&["-n", namespace, "-batch", "-"], Some(commands))
}

fn run_ip(arguments: &[&str], input: Option<&str>) -> io::Result<String> {
    let name = format!("ip {}", arguments.join(" "));
    output_of(Command::new("ip").env("PATH", PATH).args(arguments), &name, input)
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
