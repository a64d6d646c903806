//! Starts daemons on hosts that lack something: open files, memory, `/proc`, `/dev`, or a writable disk. Each
//! daemon must either serve, or end at once with a message that says what to check. None may panic or hang.

use crate::lab;
use anyhow::{Context, bail};
use netguard_lab::{
    fleet::{Binaries, Fleet, admin_client::AdminClient},
    world::{World, in_world, memory_limit::MemoryLimit, namespace::Namespace, process::Process},
};
use netguard_testkit::requirements::has_root;
use std::{
    io::{Read, Write},
    net::{Ipv4Addr, SocketAddr, TcpStream},
    path::PathBuf,
    time::{Duration, Instant},
};

const TIMEOUT: Duration = Duration::from_secs(180);
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The memory limit of the smallest container.
const MEMORY_BYTES: u64 = 64 << 20;
/// More connections than a coordinator with 64 open files can accept.
const CONNECTIONS: usize = 150;

/// What the host lacks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Shortage {
    /// The process may open 64 files.
    OpenFiles,
    /// The process gets [`MEMORY_BYTES`].
    Memory,
    Proc,
    /// Without `/dev` there is no `/dev/urandom` either.
    Dev,
    WritableDisk,
}

impl Shortage {
    const ALL: [Self; 5] = [Self::OpenFiles, Self::Memory, Self::Proc, Self::Dev, Self::WritableDisk];

    const fn name(self) -> &'static str {
        match self {
            Self::OpenFiles => "64-open-files",
            Self::Memory => "64-MiB-of-memory",
            Self::Proc => "no-proc",
            Self::Dev => "no-dev",
            Self::WritableDisk => "a-read-only-disk",
        }
    }

    /// Returns the command with which a shell creates the shortage in a new mount namespace.
    const fn shell_command(self) -> &'static str {
        match self {
            Self::OpenFiles => "ulimit -n 64",
            Self::Memory => "while [ ! -e go ]; do sleep 0.02; done",
            Self::Proc => "mount -t tmpfs none /proc",
            Self::Dev => "mount -t tmpfs none /dev",
            Self::WritableDisk => "mount --bind . . && mount -o remount,ro,bind . && cd .",
        }
    }

    /// Returns whether the role can run in this environment. Otherwise it must report what is missing.
    const fn is_tolerated_by(self, role: Role) -> bool {
        !matches!((self, role), (Self::WritableDisk, Role::Coordinator))
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Role {
    Coordinator,
    Responder,
    Sensor,
}

impl Role {
    const fn name(self) -> &'static str {
        match self {
            Self::Coordinator => "coordinator",
            Self::Responder => "responder",
            Self::Sensor => "sensor",
        }
    }
}

/// A daemon of the fleet that is started again with each shortage.
struct Daemon {
    role: Role,
    namespace: Namespace,
    config: PathBuf,
    health: SocketAddr,
}

#[tokio::test]
async fn a_daemon_with_a_shortage_serves_or_reports_what_is_missing() {
    if !has_root() {
        return;
    }
    in_world(async |world| {
        let binaries = lab::binaries()?;
        let mut fleet = Fleet::start(world, &binaries, "info,openraft=error").await?;
        let memory = MemoryLimit::create("hardship", MEMORY_BYTES)?;
        fleet.hosts[0].sensor.stop();
        fleet.hosts[0].responder.stop();
        fleet.coordinators.kill(0)?;
        for shortage in Shortage::ALL {
            for daemon in daemons(world) {
                check_daemon(world, &binaries, shortage, &daemon, &memory)
                    .await
                    .with_context(|| format!("{} with {}", daemon.role.name(), shortage.name()))?;
            }
        }
        Ok(())
    })
    .await
    .unwrap();
}

fn daemons(world: &World) -> [Daemon; 3] {
    let config = |name: &str| world.scratch().join(name);
    let local = |port| SocketAddr::from((Ipv4Addr::LOCALHOST, port));
    let coordinator = world.coordinators[0].clone();
    [
        Daemon {
            role: Role::Coordinator,
            health: (coordinator.address(), 9443).into(),
            namespace: coordinator,
            config: config("coordinator-1.yaml"),
        },
        Daemon {
            role: Role::Responder,
            namespace: world.hosts[0].clone(),
            config: config("host-1-responder.yaml"),
            health: local(9445),
        },
        Daemon {
            role: Role::Sensor,
            namespace: world.hosts[0].clone(),
            config: config("host-1-sensor.yaml"),
            health: local(9444),
        },
    ]
}

async fn check_daemon(
    world: &World,
    binaries: &Binaries,
    shortage: Shortage,
    daemon: &Daemon,
    memory: &MemoryLimit,
) -> anyhow::Result<()> {
    let role = daemon.role;
    let program = binaries.path(&format!("netguard-{}", role.name()))?;
    let config = daemon.config.to_str().context("not UTF-8")?;
    let script = format!("{} && exec {program} run --config {config}", shortage.shell_command());
    let name = format!("{}-{}", role.name(), shortage.name());
    let mut process = Process::start(&daemon.namespace, world.scratch(), &name, "sh", &["-c", &script])?;
    if shortage == Shortage::Memory {
        memory.add_process(process.pid())?;
        std::fs::write(world.scratch().join("go"), "")?;
    }
    let deadline = Instant::now() + TIMEOUT;
    let is_serving = loop {
        if is_ready(daemon) {
            break true;
        }
        if process.exit_status().is_some() {
            break false;
        }
        if Instant::now() >= deadline {
            bail!("the daemon neither serves nor ends: {}", process.output());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    };
    let output = process.output();
    assert!(!output.contains("panicked"), "{name}: {output}");
    eprintln!("{name}: {}", if is_serving { "serves" } else { output.trim() });
    assert_eq!(is_serving, shortage.is_tolerated_by(role), "{name}: {output}");
    if !is_serving {
        let last_line = output.lines().last().unwrap_or_default();
        let data = format!("{}-1", role.name());
        assert!(
            last_line.starts_with("netguard-") && last_line.contains(&data),
            "the message of {name} does not name the directory: {output}"
        );
    }
    if (role, shortage) == (Role::Coordinator, Shortage::Proc) {
        // It serves, and logs that it cannot determine its gateway. The order of these events varies.
        while !process.output().contains("cannot read some files with addresses that must never be blocked") {
            anyhow::ensure!(Instant::now() < deadline, "{name}: {}", process.output());
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
    if (role, shortage) == (Role::Coordinator, Shortage::OpenFiles) {
        check_too_many_connections(world, daemon, &mut process).await?;
    }
    process.stop();
    let _ = std::fs::remove_file(world.scratch().join("go"));
    Ok(())
}

/// Checks that the listener survives more connections than there are free files, and serves once they are
/// closed.
async fn check_too_many_connections(
    world: &World,
    daemon: &Daemon,
    process: &mut Process,
) -> anyhow::Result<()> {
    let agents = SocketAddr::from((daemon.namespace.address(), 7443));
    let attacker = world.attackers.first().context("no attacker")?;
    let connections = attacker.within(|| {
        let connect = |_| TcpStream::connect_timeout(&agents, Duration::from_secs(1)).ok();
        (0..CONNECTIONS).filter_map(connect).collect::<Vec<_>>()
    })?;
    assert!(connections.len() > 64, "the kernel accepted only {}", connections.len());
    drop(connections);
    let owner = AdminClient::new(&world.scratch().join("owner"), &[agents.to_string()])?;
    let deadline = Instant::now() + TIMEOUT;
    while let Err(error) = owner.status().await {
        process.check()?;
        if Instant::now() >= deadline {
            bail!("the coordinator does not answer after too many connections: {error:#}");
        }
    }
    process.check()
}

/// Returns whether the daemon's readiness endpoint reports success.
fn is_ready(daemon: &Daemon) -> bool {
    let response = daemon.namespace.within(|| -> std::io::Result<String> {
        let mut stream = TcpStream::connect_timeout(&daemon.health, Duration::from_secs(1))?;
        stream.set_read_timeout(Some(Duration::from_secs(1)))?;
        stream.write_all(b"GET /readyz HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")?;
        let mut response = String::new();
        stream.read_to_string(&mut response)?;
        Ok(response)
    });
    response.is_ok_and(|response| response.is_ok_and(|response| response.starts_with("HTTP/1.1 200 ")))
}
