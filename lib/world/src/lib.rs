//! The world: network namespaces that are connected by a bridge, and not connected to the machine's network.
//!
//! Invariants: every name starts with `ng<pid of the lab>-`, so that two labs do not conflict and the
//! leftovers of a dead one can be recognised. Dropping the world ends all processes in it and removes all its
//! namespaces.
//!
//! `netguard_testkit::network` creates and removes the namespaces. Tests that need only a host or two use it directly.

#![allow(clippy::print_stdout, reason = "the lab reports to a terminal")]

pub mod clock;
pub mod collector;
pub mod counters;
pub mod host_files;
pub mod memory_limit;
pub mod mounts;
pub mod namespace;
pub mod process;
pub mod tap;
pub mod tools;

use anyhow::{Context, bail};
use namespace::Namespace;
use netguard_testkit::network::{self, Network, try_ip};
use rustix::fs::{FlockOperation, flock};
use std::{
    cell::Cell,
    collections::BTreeSet,
    fmt::Write as _,
    fs::File,
    net::Ipv4Addr,
    path::{Path, PathBuf},
};
use tokio::signal::unix::{SignalKind, signal};

/// The network that connects all namespaces: private (RFC 1918), and only reachable from them.
pub const NETWORK: &str = "10.77.0.0/24";
/// The address of the bridge, which is the default gateway of every namespace. The bridge forwards nothing,
/// so that replies to spoofed sources end there.
const GATEWAY: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 1);

/// A network with an address for each of many attackers. It exists once [`World::route_attackers_to`] was called.
const ATTACKERS_NETWORK: &str = "10.78.0.0/16";

/// Number of namespaces of each kind.
pub const COORDINATORS: usize = 3;
pub const HOSTS: u8 = 4;
pub const ATTACKERS: usize = 5;

/// The network namespaces of one run.
#[derive(Debug)]
pub struct World {
    network: Network,
    bridge: Namespace,
    /// The namespace in which the lab itself runs, as an admin of the cluster.
    pub control: Namespace,
    pub coordinators: Vec<Namespace>,
    pub hosts: Vec<Namespace>,
    pub attackers: Vec<Namespace>,
    pub innocent: Namespace,
    scratch: PathBuf,
    keep_scratch: Cell<bool>,
    /// Locked while the lab is running, so that other labs do not take its namespaces for leftovers.
    _lock: File,
}

impl World {
    /// Creates the namespaces with their links and addresses, and this number of hosts. Removes the leftovers
    /// of dead labs first.
    ///
    /// Errors: this needs root and `ip`. Everything that was created before a failure is removed again.
    pub fn create(hosts: u8) -> anyhow::Result<Self> {
        Self::create_with(hosts, None)
    }

    /// Does the same. With `tcp_buckets`, each member has a table of TCP connections of its own, if Linux is 6.1 or later.
    pub fn create_with(hosts: u8, tcp_buckets: Option<u32>) -> anyhow::Result<Self> {
        remove_leftovers()?;
        let pid = lab_id();
        let prefix = format!("ng{pid}-");
        let scratch = scratch_directory(pid);
        // Files that a failed lab with the same process id left behind.
        let _ = std::fs::remove_dir_all(&scratch);
        std::fs::create_dir(&scratch).with_context(|| format!("cannot create {}", scratch.display()))?;
        let lock = File::create(scratch.join(LOCK))?;
        flock(&lock, FlockOperation::NonBlockingLockExclusive).context("cannot lock the lab's directory")?;
        let group = |name: &str, count: usize, first: u8| -> Vec<Namespace> {
            (first..)
                .take(count)
                .zip(1..)
                .map(|(last, n): (u8, usize)| Namespace::new(format!("{prefix}{name}{n}"), last))
                .collect()
        };
        let mut world = Self {
            bridge: Namespace::new(format!("{prefix}switch"), 1),
            control: Namespace::new(format!("{prefix}control"), 2),
            coordinators: group("coordinator", COORDINATORS, 11),
            hosts: group("host", usize::from(hosts), 21),
            attackers: group("attacker", ATTACKERS, 101),
            innocent: Namespace::new(format!("{prefix}innocent"), 50),
            network: Network::default(),
            scratch,
            keep_scratch: Cell::new(false),
            _lock: lock,
        };
        world.build(tcp_buckets)?;
        Ok(world)
    }

    fn build(&mut self, tcp_buckets: Option<u32>) -> anyhow::Result<()> {
        self.network.add_namespaces(&[self.bridge.name()])?;
        let members: Vec<Namespace> = self.members().cloned().collect();
        let names: Vec<&str> = members.iter().map(Namespace::name).collect();
        let mut links = format!(
            "link set lo up\nlink add bridge0 type bridge forward_delay 0 mcast_snooping 0\n\
             addr add {GATEWAY}/24 dev bridge0\nlink set bridge0 up\n"
        );
        for (number, name) in names.iter().enumerate() {
            writeln!(links, "link add port{number} type veth peer name eth0 netns {name}")?;
            writeln!(links, "link set port{number} master bridge0 up")?;
        }
        match tcp_buckets {
            // The setting applies to the namespaces that are created from the one that has it.
            Some(buckets) => self.bridge.within(|| {
                let _ = std::fs::write("/proc/sys/net/ipv4/tcp_child_ehash_entries", buckets.to_string());
                self.network.add_namespaces(&names)
            })??,
            None => self.network.add_namespaces(&names)?,
        }
        try_ip(self.bridge.name(), &links)?;
        // A new namespace inherits this setting from the machine. The bridge must neither forward packets nor
        // refuse them by ICMP.
        self.bridge.within(|| std::fs::write("/proc/sys/net/ipv4/ip_forward", "0"))??;
        for namespace in self.members() {
            let setup = format!(
                "link set lo up\naddr add {}/24 dev eth0\naddr add {}/64 dev eth0 nodad\nlink set eth0 up\n\
                 route add default via {GATEWAY}\n",
                namespace.address(),
                namespace.address6(),
            );
            try_ip(namespace.name(), &setup)?;
        }
        Ok(())
    }

    fn members(&self) -> impl Iterator<Item = &Namespace> {
        [&self.control, &self.innocent]
            .into_iter()
            .chain(&self.coordinators)
            .chain(&self.hosts)
            .chain(&self.attackers)
    }

    /// Connects a member to the bridge, or disconnects it. A disconnected member keeps its addresses but has
    /// no carrier.
    pub fn set_connected(&self, member: &Namespace, is_connected: bool) -> anyhow::Result<()> {
        let port = self
            .members()
            .position(|namespace| namespace.name() == member.name())
            .context("no such member")?;
        let state = if is_connected { "up" } else { "down" };
        try_ip(self.bridge.name(), &format!("link set port{port} {state}"))?;
        Ok(())
    }

    /// Gives all addresses of the attackers' network to a member, see [`attacker_address`].
    pub fn route_attackers_to(&self, member: &Namespace) -> anyhow::Result<()> {
        self.route_to(ATTACKERS_NETWORK, member)
    }

    /// Gives all addresses of a network to a member, so that it can have many clients.
    pub fn route_to(&self, network: &str, member: &Namespace) -> anyhow::Result<()> {
        member.run("ip", &["route", "replace", "local", network, "dev", "lo"])?;
        let address = member.address().to_string();
        for host in &self.hosts {
            host.run("ip", &["route", "replace", network, "via", &address])?;
        }
        Ok(())
    }

    /// Returns the directory for the files of this run: logs, keys, configuration.
    #[must_use]
    pub fn scratch(&self) -> &Path {
        &self.scratch
    }

    /// Keeps the files of this run when the lab ends, so that the cause of a failure can be found.
    pub fn keep_scratch(&self) {
        if !self.keep_scratch.replace(true) {
            eprintln!("the logs are kept in {}", self.scratch.display());
        }
    }
}

impl Drop for World {
    fn drop(&mut self) {
        // The processes end first, so that none writes to the directory any more.
        drop(std::mem::take(&mut self.network));
        if !self.keep_scratch.get() {
            let _ = std::fs::remove_dir_all(&self.scratch);
        }
    }
}

/// Returns the `number`th address of the attackers' network.
#[must_use]
pub fn attacker_address(number: u32) -> Ipv4Addr {
    Ipv4Addr::from(u32::from(Ipv4Addr::new(10, 78, 0, 0)) + number % (1 << 16))
}

/// Returns the `number`th address of 198.18.0.0/15, which is reserved for benchmarks (RFC 2544): no host of a world has it.
#[must_use]
pub fn benchmark_address(number: u32) -> Ipv4Addr {
    Ipv4Addr::from(u32::from(Ipv4Addr::new(198, 18, 0, 0)) + number % (1 << 17))
}

/// Creates a world, moves the calling thread into its control namespace, and runs `work` there until it ends
/// or a signal interrupts it (SIGINT, SIGTERM, SIGHUP). Removes the world afterwards.
pub async fn in_world<T>(work: impl AsyncFnOnce(&World) -> anyhow::Result<T>) -> anyhow::Result<T> {
    in_world_with_hosts(HOSTS, work).await
}

/// Does the same with this number of hosts.
pub async fn in_world_with_hosts<T>(
    hosts: u8,
    work: impl AsyncFnOnce(&World) -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    in_created_world(|| World::create(hosts), work).await
}

/// Does the same with the world that `create` returns.
pub async fn in_created_world<T>(
    create: impl FnOnce() -> anyhow::Result<World>,
    work: impl AsyncFnOnce(&World) -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    // The signals are registered before anything is created, so that the lab always cleans up.
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut terminate = signal(SignalKind::terminate())?;
    let mut hang_up = signal(SignalKind::hangup())?;
    let world = create()?;
    world.control.enter()?;
    tokio::select! {
        result = work(&world) => {
            if result.is_err() {
                world.keep_scratch();
            }
            result
        }
        _ = interrupt.recv() => bail!("interrupted"),
        _ = terminate.recv() => bail!("terminated"),
        _ = hang_up.recv() => bail!("the terminal was closed"),
    }
}

/// Removes the namespaces and files of labs that are not running any more.
fn remove_leftovers() -> anyhow::Result<()> {
    let names = network::namespaces()?;
    let labs: BTreeSet<_> = names.iter().filter_map(|name| parse_lab_name(name)).collect();
    for (prefix, pid) in labs {
        if !is_alive(pid) {
            eprintln!("removing the leftovers of a lab that did not end normally ({prefix}…)");
            let leftovers: Vec<_> = names.iter().filter(|name| name.starts_with(prefix)).cloned().collect();
            network::remove(&leftovers);
            let _ = std::fs::remove_dir_all(scratch_directory(pid));
        }
    }
    Ok(())
}

/// Returns the id of this thread, which names its lab, so that the tests of one process can each have their own. For the
/// main thread, it is the process id.
#[must_use]
pub fn lab_id() -> u32 {
    rustix::thread::gettid().as_raw_nonzero().get().unsigned_abs()
}

fn scratch_directory(pid: u32) -> PathBuf {
    std::env::temp_dir().join(format!("netguard-lab-{pid}"))
}

/// A file in each lab's directory, which the lab locks while it is running.
const LOCK: &str = "lock";

/// Returns whether the lab with this process id holds its lock. The process id alone proves nothing, since
/// another program may have it by now.
fn is_alive(pid: u32) -> bool {
    match File::open(scratch_directory(pid).join(LOCK)) {
        Ok(file) => flock(&file, FlockOperation::NonBlockingLockShared).is_err(),
        // A lab with another `TMPDIR` has its lock elsewhere.
        Err(_) => std::fs::read_dir(format!("/proc/{pid}/fd")).is_ok_and(|files| {
            let lock = format!("netguard-lab-{pid}/{LOCK}");
            files.flatten().any(|file| file.path().read_link().is_ok_and(|path| path.ends_with(&lock)))
        }),
    }
}

/// Returns the prefix and the process id of the lab that created a namespace, or `None` if no lab created it.
fn parse_lab_name(namespace: &str) -> Option<(&str, u32)> {
    let rest = namespace.strip_prefix("ng")?;
    let digits = rest.find('-')?;
    let pid = rest.get(..digits)?.parse().ok()?;
    Some((namespace.get(..digits + 3)?, pid))
}

/// Restarts the lab with sudo if it does not run as root. Namespaces, capture and firewall rules need it.
///
/// Errors: the user is not root, and `sudo` is not installed.
pub fn become_root() -> anyhow::Result<()> {
    use std::os::unix::process::CommandExt;
    if rustix::process::geteuid().is_root() {
        return Ok(());
    }
    let Some(sudo) = tools::find("sudo") else {
        bail!("this command creates network namespaces and firewall rules in them: run it as root");
    };
    eprintln!("network namespaces need root: restarting with sudo");
    let error = std::process::Command::new(sudo)
        .arg(std::env::current_exe().context("cannot determine the path of this program")?)
        .args(std::env::args_os().skip(1))
        .exec();
    Err(error).context("cannot start sudo")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_of_labs_are_recognised() {
        assert_eq!(parse_lab_name("ng123-host1"), Some(("ng123-", 123)));
        for other in ["ng-test", "ngx-1", "blue", "ng12", "ng-12-a", "xng12-a"] {
            assert_eq!(parse_lab_name(other), None, "{other}");
        }
    }
}
