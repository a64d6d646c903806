//! The memory of a decoy at rest beside its peers, with silent sessions, and after a flood of connections.

use super::counterparts::Counterpart;
use crate::{
    figures::Percentiles,
    fleet::decoys::connect,
    memory::memory_mib,
    subjects::{Measured, Options},
};
use anyhow::Context as _;
use netguard_testkit::network;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use serde_json::json;
use socket2::SockRef;
use std::{
    fs,
    io::{self, Read as _},
    net::{Ipv4Addr, TcpStream},
    time::{Duration, Instant},
};

/// The ports whose servers speak first.
const GREETING: [u16; 4] = [21, 22, 23, 3306];

pub(super) fn measure(options: &Options) -> anyhow::Result<Measured> {
    let (silent, flood) = if options.quick { (400, 10_000) } else { (10_000, 1_000_000) };
    let maximum = getrlimit(Resource::Nofile).maximum;
    setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum })?;
    let mut peers = Vec::new();
    for start in [Counterpart::cowrie, Counterpart::open_canary].into_iter().filter(|_| !options.quick) {
        let peer = start()?;
        peers.push((peer.name, memory(&family(&peer))?));
    }
    let decoy = Counterpart::decoy(&["ftp:21", "ssh:22", "telnet:23", "http:80", "mysql:3306"])?;
    network::enter(&decoy.namespace)?;
    greeted(0)?;
    let processes = family(&decoy);
    let at_rest = memory(&processes)?;

    let (sessions, waits): (Vec<TcpStream>, Vec<f64>) =
        (0..silent).map(greeted).collect::<io::Result<_>>()?;
    let (loaded, greeting) = (memory(&processes)?, Percentiles::of(&waits).context("there was no session")?);
    let open = sessions.into_iter().filter(is_open).count();

    let start = Instant::now();
    for number in 0..flood {
        // A reset leaves no state in the kernel. Waiting for some greetings keeps the flood within the listeners' queues.
        let client = if number % 499 == 0 { greeted(number)?.0 } else { open_connection(number)? };
        SockRef::from(&client).set_linger(Some(Duration::ZERO))?;
    }
    greeted(flood)?;
    let (rate, after, survived) =
        (f64::from(flood) / start.elapsed().as_secs_f64(), memory(&processes)?, family(&decoy) == processes);
    let beside: String =
        peers.iter().map(|(name, mib)| format!("; {:.2} × {name} ({mib:.0} MiB)", at_rest / mib)).collect();
    Ok(Measured {
        rows: vec![
            [
                "memory at rest with five protocols, both processes".to_owned(),
                format!("{at_rest:.0} MiB{beside}"),
                "≤ 1/3 of the smaller peer".to_owned(),
            ],
            [
                format!("{open} silent sessions"),
                format!("{loaded:.0} MiB; greeting p99 {:.1} ms", greeting.p99),
                "≤ 256 MiB; ≤ 50 ms".to_owned(),
            ],
            [
                format!("then {flood} connections"),
                format!("{rate:.0} a second; {after:.0} MiB afterwards"),
                "it still answers".to_owned(),
            ],
        ],
        figures: json!({
            "at_rest_mib": at_rest, "peers_mib": peers, "silent": open, "silent_mib": loaded, "greeting_ms": greeting,
            "flood": flood, "flood_per_second": rate, "after_flood_mib": after, "same_worker": survived,
        }),
        ok: open == silent as usize && processes.len() == 2 && survived,
    })
}

/// Connects from one of 65,536 addresses of loopback.
fn open_connection(number: u32) -> io::Result<TcpStream> {
    let source = Ipv4Addr::from_bits(0x7f01_0000 + number % (1 << 16));
    connect((source, 0), (Ipv4Addr::LOCALHOST, GREETING[number as usize % GREETING.len()]))
}

/// Returns a connection, and the milliseconds until its first byte.
fn greeted(number: u32) -> io::Result<(TcpStream, f64)> {
    let start = Instant::now();
    let mut client = open_connection(number)?;
    client.read_exact(&mut [0])?;
    Ok((client, start.elapsed().as_secs_f64() * 1e3))
}

fn is_open(mut client: &TcpStream) -> bool {
    let read = client.set_nonblocking(true).and_then(|()| client.read_to_end(&mut Vec::new()));
    read.is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock)
}

/// Returns the ids of a server's process and of its children.
fn family(server: &Counterpart) -> Vec<u32> {
    let parent = server.process.pid();
    let is_child = |id: &u32| {
        fs::read_to_string(format!("/proc/{id}/status"))
            .is_ok_and(|status| status.contains(&format!("PPid:\t{parent}\n")))
    };
    let all = fs::read_dir("/proc")
        .into_iter()
        .flatten()
        .filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok());
    all.filter(is_child).chain([parent]).collect()
}

/// Returns the sum of their resident memory, in which shared pages count for each.
fn memory(processes: &[u32]) -> anyhow::Result<f64> {
    processes.iter().map(|id| memory_mib(*id, "VmRSS")).sum()
}
