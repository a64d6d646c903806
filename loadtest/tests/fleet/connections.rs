//! Opens thousands of idle connections to the ports that need no certificate. Each program must continue to
//! serve, and must not use more memory than the Kubernetes chart permits.

use crate::lab;
use anyhow::{Context, ensure};
use netguard_lab::{
    fleet::{
        Binaries,
        consoles::{Console, open_port},
        relays::Relay,
    },
    idle_connections::{ALL_OPEN, connect_from},
    world::{World, in_world_with_hosts, memory_limit::MemoryLimit, namespace::Namespace, process::Process},
};
use netguard_testkit::{requirements::has_root, waiting::Wait};
use serde_json::json;
use std::{
    io::{Read, Write},
    net::{Ipv4Addr, SocketAddr},
    path::Path,
    time::{Duration, Instant},
};

/// Number of connections from one address, and also from a hundred others. Two processes open them, since
/// many machines permit only 20,000 open files per process.
const CONNECTIONS: &str = "10000";
const GREEDY_ADDRESS: Ipv4Addr = Ipv4Addr::new(127, 0, 1, 1);
const FIRST_OTHER_ADDRESS: Ipv4Addr = Ipv4Addr::new(127, 1, 0, 1);
/// An address without idle connections.
const ADDRESS_WITHOUT_CONNECTIONS: Ipv4Addr = Ipv4Addr::new(127, 0, 2, 1);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// Time limit until all connections are open. On a busy machine, a connection that finds the queue full is
/// repeated after a second.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(120);
const LOG: &str = "warn,openraft=error";

/// A running program and the address of its metrics.
struct Program {
    role: &'static str,
    pid: u32,
    namespace: Namespace,
    metrics: SocketAddr,
}

#[tokio::test]
async fn idle_connections_block_no_probe_and_fit_into_the_memory_limit_of_the_chart() {
    if !has_root() {
        return;
    }
    in_world_with_hosts(1, async |world| {
        let directory = Path::new(env!("CARGO_BIN_EXE_netguard-lab")).parent().context("no directory")?;
        let binaries = std::env::var_os("NETGUARD_LAB_BIN");
        let binaries = Binaries::find(Some(binaries.as_ref().map_or(directory, Path::new)))?;
        // The limits must be dropped after the processes that they apply to.
        let mut limits = Vec::new();
        let mut fleet = lab::steady_fleet(world, &binaries, LOG).await?;
        let host = &fleet.hosts[0];
        let local = |port| SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        let settings = |port| json!({ "metrics": local(port) });
        let (control, admin) = (&world.control, &fleet.admin);
        let relay = Relay::start(world, control, &binaries, admin, "relay", settings(9449), LOG).await?;
        let port = open_port()?;
        let console =
            Console::start_with(world, &binaries, admin, port, LOG, "console", settings(9448)).await?;
        let coordinator = world.coordinators[0].clone();
        let programs = [
            Program {
                role: "coordinator",
                pid: fleet.coordinators.pids()[0],
                metrics: (coordinator.address(), 9443).into(),
                namespace: coordinator,
            },
            Program {
                role: "sensor",
                pid: host.sensor.pid(),
                metrics: local(9444),
                namespace: world.hosts[0].clone(),
            },
            Program {
                role: "responder",
                pid: host.responder.pid(),
                metrics: local(9445),
                namespace: world.hosts[0].clone(),
            },
            Program { role: "relay", pid: relay.pid()?, metrics: local(9449), namespace: control.clone() },
            Program { role: "console", pid: console.pid(), metrics: local(9448), namespace: control.clone() },
        ];
        for program in &programs {
            program.wait_until_ready().await?;
            limits.push(
                program
                    .check_with_idle_connections(world)
                    .await
                    .with_context(|| format!("the {}", program.role))?,
            );
            fleet.check()?;
        }
        fleet.wait_until_ready().await?;
        Ok(())
    })
    .await
    .unwrap();
}

impl Program {
    async fn wait_until_ready(&self) -> anyhow::Result<()> {
        let wait = Wait::at_most(CONNECT_TIMEOUT);
        loop {
            let response =
                self.namespace.within(|| get_page(ADDRESS_WITHOUT_CONNECTIONS, self.metrics, "/readyz"))?;
            if response.is_ok_and(|response| response.starts_with("HTTP/1.1 200 ")) {
                return Ok(());
            }
            ensure!(wait.pause().await, "the {} is not ready", self.role);
        }
    }

    /// Checks that the program serves within its memory limit while the connections are open. The limit
    /// remains in force until the returned value is dropped.
    async fn check_with_idle_connections(&self, world: &World) -> anyhow::Result<MemoryLimit> {
        let (limit, resident) = (memory_limit_of_chart(self.role)?, resident_bytes(self.pid)?);
        let memory = MemoryLimit::create(
            self.role,
            limit.checked_sub(resident).context("it uses more memory than the chart permits")?,
        )?;
        memory.add_process(self.pid)?;
        let open_connections = |name: &str, from: Ipv4Addr, sources: &str| {
            let (to, from) = (self.metrics.to_string(), from.to_string());
            let args =
                ["hold", "--connections", CONNECTIONS, "--to", &to, "--from", &from, "--sources", sources];
            let (name, lab) = (format!("{}-{name}", self.role), env!("CARGO_BIN_EXE_netguard-lab"));
            Process::start(&self.namespace, world.scratch(), &name, lab, &args)
        };
        let mut clients = [
            open_connections("greedy", GREEDY_ADDRESS, "1")?,
            open_connections("others", FIRST_OTHER_ADDRESS, "100")?,
        ];
        let wait = Wait::at_most(CONNECT_TIMEOUT);
        while !clients.iter().all(|process| process.output().contains(ALL_OPEN)) {
            ensure!(wait.pause().await, "not all connections were open after {CONNECT_TIMEOUT:?}");
            clients.iter_mut().try_for_each(Process::check)?;
        }
        for (origin, from) in
            [("the greediest address", GREEDY_ADDRESS), ("another address", ADDRESS_WITHOUT_CONNECTIONS)]
        {
            for path in ["/healthz", "/readyz", "/metrics"] {
                let start = Instant::now();
                let response = self.namespace.within(|| get_page(from, self.metrics, path))?;
                let response = response.with_context(|| format!("{path} from {origin}"))?;
                ensure!(response.starts_with("HTTP/1.1 200 "), "{path} from {origin}: {response}");
                eprintln!("{}: {path} from {origin} in {:?}", self.role, start.elapsed());
            }
        }
        eprintln!(
            "{}: the connections used {} KiB of {} KiB; {resident} bytes were resident before",
            self.role,
            memory.peak_bytes()? >> 10,
            (limit - resident) >> 10,
        );
        clients.iter_mut().for_each(Process::kill);
        Ok(memory)
    }
}

/// Returns the resident memory of a process in bytes.
fn resident_bytes(pid: u32) -> anyhow::Result<u64> {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status"))?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).context("no VmRSS")?;
    let kib = line.split_whitespace().next().context("no number")?;
    Ok(kib.parse::<u64>()? << 10)
}

/// Returns the memory limit of a role's container in the chart, in bytes.
fn memory_limit_of_chart(role: &str) -> anyhow::Result<u64> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../helm/netguard/values.yaml");
    let values: serde_json::Value = serde_norway::from_str(&std::fs::read_to_string(path)?)?;
    let memory = values[role]["resources"]["limits"]["memory"].as_str().context("no limit in the chart")?;
    let units = [("Mi", 20), ("Gi", 30)];
    let size = units.iter().find_map(|(unit, bits)| Some((memory.strip_suffix(unit)?, bits)));
    let (number, bits) = size.with_context(|| format!("{memory} is not a valid size"))?;
    Ok(number.parse::<u64>()? << bits)
}

fn get_page(from: Ipv4Addr, to: SocketAddr, path: &str) -> std::io::Result<String> {
    let mut stream = connect_from(from, to)?;
    stream.set_read_timeout(Some(REQUEST_TIMEOUT))?;
    stream.write_all(
        format!("GET {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n").as_bytes(),
    )?;
    let mut response = String::new();
    stream.read_to_string(&mut response)?;
    Ok(response)
}
