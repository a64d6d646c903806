//! Measures how long a reverse proxy waits for the answer of forward authentication while decisions change.

use crate::figures::{Percentiles, round};
use crate::web::swarm::BROWSER;
use anyhow::Context as _;
use netguard_core::{
    decision::DecisionId,
    net::Prefix,
    plan::{Desired, Element, Layout, Scope, SnapshotBuilder},
    policy::Site,
    time::Timestamp,
    trace::TraceParent,
};
use netguard_daemon::{drain::Drain, metrics::DropCounters};
use netguard_ledger::Entry;
use netguard_proto::envoy::{
    Address, AttributeContext, CheckRequest, SocketAddress, address::Address as Of, attribute_context::Peer,
    authorization_client::AuthorizationClient, check_response::HttpResponse,
};
use netguard_responder::{
    emergency_stop::EmergencyStop,
    forward_auth::{ForwardAuth, ForwardAuthConfig, ForwardAuthMetrics, WebAccess, listen},
};
use serde::Serialize;
use std::{
    collections::BTreeSet,
    io::{BufRead, BufReader, Read, Write},
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener, TcpStream},
    sync::mpsc::{RecvTimeoutError, Sender, channel},
    thread::JoinHandle,
    time::{Duration, Instant},
};

/// Target for the 99th percentile, in microseconds.
const TARGET_US: f64 = 200.0;
const CHALLENGE_TARGET_US: f64 = 250.0;
/// Number of changes in each update while answers are measured, and the interval of the updates. A thousand
/// changes per second correspond to a fleet under attack.
const CHANGES_PER_UPDATE: u64 = 10;
const UPDATE_INTERVAL: Duration = Duration::from_millis(10);
/// Number of first requests that are not measured, while connections are opened and caches are filled.
const WARM_UP_REQUESTS: usize = 200;

/// The results of one method of access. Times are in microseconds.
#[derive(Debug, Clone, Serialize)]
pub struct ForwardAuthFigures {
    pub entries: usize,
    /// `memory`: only the decision. `echo`: a thread that gives the same answer to every request, for
    /// comparison. `http`: keep-alive on loopback. `grpc`: Envoy's `Check` on loopback. `challenge`: as `http`, at a busy site.
    #[serde(rename = "by")]
    pub method: &'static str,
    pub requests: usize,
    pub refused: usize,
    pub p50_us: f64,
    pub p99_us: f64,
    pub max_us: f64,
    /// Number of changes per second during the measurement.
    pub changes_per_second: u64,
    /// Memory for the entries, in MiB.
    pub gate_mib: f64,
}

impl ForwardAuthFigures {
    /// Returns the aim for the 99th percentile. The echo server has none.
    #[must_use]
    pub fn target_us(&self) -> Option<f64> {
        (self.method != "echo").then_some(if self.method == "challenge" {
            CHALLENGE_TARGET_US
        } else {
            TARGET_US
        })
    }
}

/// Sends `requests` requests with each method, for each number of entries.
///
/// Errors: the listener cannot be opened, or an answer is invalid.
pub fn run(entries: &[usize], requests: usize) -> anyhow::Result<Vec<ForwardAuthFigures>> {
    let mut figures = Vec::new();
    for &entries in entries {
        figures.extend(measure(entries, requests)?);
    }
    Ok(figures)
}

fn measure(entries: usize, requests: usize) -> anyhow::Result<Vec<ForwardAuthFigures>> {
    let mut desired = Desired::default();
    let mut gathered = SnapshotBuilder::default();
    gathered.extend((0..entries as u64).map(entry));
    desired.replace(gathered, Vec::new());
    let forward_auth = ForwardAuth::new();
    let layout = Layout::new(&desired, now(), Scope::All);
    update(&forward_auth, &desired, &layout);
    drop(layout);
    let gate_mib =
        u32::try_from(forward_auth.bytes() >> 10).map_or(f64::INFINITY, |kib| round(f64::from(kib) / 1024.0));
    let entries_in_force = forward_auth.entries();

    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let directory = tempfile::tempdir()?;
    let emergency_stop = EmergencyStop::new(directory.path().to_owned(), directory.path().to_owned());
    let config = ForwardAuthConfig {
        listen: SocketAddr::from((Ipv4Addr::LOCALHOST, 0)),
        ..ForwardAuthConfig::default()
    };
    let (drain, metrics) = (Drain::new(), ForwardAuthMetrics::default());
    let listener = listen(
        forward_auth.clone(),
        config,
        "",
        emergency_stop,
        metrics,
        DropCounters::unregistered(),
        drain.clone(),
    );
    let address = runtime.block_on(listener)?;

    let mut figures = Vec::new();
    for method in ["memory", "echo", "http", "grpc", "challenge"] {
        let changing_decisions = ChangingDecisions::start(forward_auth.clone(), desired, entries as u64);
        let start = Instant::now();
        let clients = (0..WARM_UP_REQUESTS + requests).map(|number| client(entries as u64, number as u64));
        let answers = match method {
            "memory" => request_in_memory(&forward_auth, clients),
            "echo" => request_over_http(start_echo_server()?, clients, "")?,
            "http" => request_over_http(address, clients, "")?,
            "challenge" => {
                let site = Site { requests_per_second: Some(1), ..Site::default() };
                forward_auth.web().gate().configure([("*".to_owned(), site)].into(), &["key"]);
                forward_auth.web().set(WebAccess { is_in_use: true, ..WebAccess::default() });
                request_over_http(
                    address,
                    clients,
                    &format!("{BROWSER}X-Forwarded-Method: GET\r\nX-Forwarded-Uri: /\r\n"),
                )?
            }
            _ => runtime.block_on(request_over_grpc(address, clients))?,
        };
        let duration = start.elapsed();
        let changes;
        (desired, changes) = changing_decisions.stop()?;
        let measured = answers.get(WARM_UP_REQUESTS..).unwrap_or_default();
        let times: Vec<f64> = measured.iter().map(|(duration, _)| duration.as_secs_f64() * 1e6).collect();
        let Percentiles { p50, p99, max } = Percentiles::of(&times).context("no requests were measured")?;
        figures.push(ForwardAuthFigures {
            entries: entries_in_force,
            method,
            requests: measured.len(),
            refused: measured.iter().filter(|(_, refused)| *refused).count(),
            p50_us: round(p50),
            p99_us: round(p99),
            max_us: round(max),
            changes_per_second: changes * 1_000
                / u64::try_from(duration.as_millis()).unwrap_or(u64::MAX).max(1),
            gate_mib,
        });
    }
    drain.start();
    Ok(figures)
}

fn now() -> Timestamp {
    let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
    Timestamp::from_micros(u64::try_from(since.as_micros()).unwrap_or(u64::MAX))
}

/// Returns a different source for each number, with a distribution as in a list of real attackers: three IPv4
/// addresses for each IPv6 address, and sometimes a /24 network.
fn blocked_source(number: u64) -> Prefix {
    let spread = |bits: u32| number.wrapping_mul(0x9e37_79b1) & ((1 << bits) - 1);
    if number.is_multiple_of(100) {
        let network = 0x6000_0000 | u32::try_from(spread(20) << 8).unwrap_or(0);
        return Prefix::containing(IpAddr::V4(network.into()), 24);
    }
    if number.is_multiple_of(4) {
        let address = (0x2a00_u128 << 112) | (u128::from(spread(32)) << 64) | u128::from(number);
        return Prefix::host(IpAddr::V6(Ipv6Addr::from_bits(address)));
    }
    let address = 0x2000_0000 | u32::try_from(spread(30)).unwrap_or(0);
    Prefix::host(IpAddr::V4(address.into()))
}

fn entry(number: u64) -> Entry {
    let element = Element::block(blocked_source(number));
    Entry {
        decision: DecisionId(u128::from(number)),
        verb: element.verb,
        target: element.target,
        expires_at: now().saturating_add(Duration::from_secs(86_400)),
        trace: TraceParent::default(),
        revision: 1,
        rollout: None,
    }
}

/// Returns a client. Every second one is blocked.
fn client(entries: u64, number: u64) -> IpAddr {
    if number.is_multiple_of(2) {
        blocked_source(number.wrapping_mul(7_919) % entries.max(1)).address()
    } else {
        IpAddr::V4(Ipv4Addr::from_bits(0xc633_6400 | u32::try_from(number & 0xff).unwrap_or(0)))
    }
}

fn update(forward_auth: &ForwardAuth, desired: &Desired, layout: &Layout) {
    forward_auth.update(layout, desired.throttle_per_minute(), |element| {
        desired.entry(element).map(|entry| entry.decision)
    });
}

/// A thread that adds and removes decisions, as a cluster does.
struct ChangingDecisions {
    stop: Sender<()>,
    thread: JoinHandle<(Desired, u64)>,
}

impl ChangingDecisions {
    fn start(forward_auth: ForwardAuth, mut desired: Desired, first: u64) -> Self {
        let (stop, stop_receiver) = channel();
        let thread = std::thread::spawn(move || {
            let mut changes = 0;
            while stop_receiver.recv_timeout(UPDATE_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                let mut changed = BTreeSet::new();
                for _ in 0..CHANGES_PER_UPDATE / 2 {
                    // A decision is removed after two thousand changes, so that the number of entries remains
                    // constant.
                    let (added, removed) = (first + changes, (first + changes).saturating_sub(2_000));
                    changed.insert(Element::block(blocked_source(added)));
                    desired.insert(entry(added));
                    if removed >= first {
                        let removed = Element::block(blocked_source(removed));
                        changed.insert(removed);
                        desired.remove(removed.verb, removed.target);
                    }
                    changes += 2;
                }
                let layout = Layout::new(&desired, now(), Scope::Touched(&changed));
                update(&forward_auth, &desired, &layout);
            }
            (desired, changes)
        });
        Self { stop, thread }
    }

    fn stop(self) -> anyhow::Result<(Desired, u64)> {
        drop(self.stop);
        self.thread.join().map_err(|_| anyhow::anyhow!("the thread that changes decisions panicked"))
    }
}

/// How long each answer took, and whether the client was refused.
type Answers = Vec<(Duration, bool)>;

fn request_in_memory(forward_auth: &ForwardAuth, clients: impl Iterator<Item = IpAddr>) -> Answers {
    clients
        .map(|client| {
            let start = Instant::now();
            let answer = std::hint::black_box(forward_auth.decide(client, now()));
            (start.elapsed(), !answer.passes())
        })
        .collect()
}

fn request_over_http(
    address: SocketAddr,
    clients: impl Iterator<Item = IpAddr>,
    headers: &str,
) -> anyhow::Result<Answers> {
    let stream = TcpStream::connect(address)?;
    stream.set_nodelay(true)?;
    let (mut reader, mut writer) = (BufReader::new(stream.try_clone()?), stream);
    let mut answers = Vec::new();
    let (mut line, mut body) = (String::new(), Vec::new());
    for client in clients {
        let request = format!("GET / HTTP/1.1\r\nHost: gate\r\nX-Forwarded-For: {client}\r\n{headers}\r\n");
        let start = Instant::now();
        writer.write_all(request.as_bytes())?;
        let (mut status, mut length) = (String::new(), 0);
        loop {
            line.clear();
            anyhow::ensure!(reader.read_line(&mut line)? > 0, "forward authentication closed the connection");
            let text = line.trim_end().to_ascii_lowercase();
            if let Some(rest) = text.strip_prefix("http/1.1 ") {
                status = rest.get(..3).unwrap_or_default().to_owned();
            } else if let Some(rest) = text.strip_prefix("content-length: ") {
                length = rest.parse().context("content-length")?;
            } else if text.is_empty() {
                break;
            }
        }
        body.resize(length, 0);
        reader.read_exact(&mut body)?;
        let duration = start.elapsed();
        anyhow::ensure!(
            ["200", "403", "429"].contains(&status.as_str()),
            "forward authentication answered with status {status}"
        );
        answers.push((duration, status == "403"));
    }
    Ok(answers)
}

/// Starts a server that accepts one connection and always gives the same answer. It shows the cost of
/// loopback and of two threads that wake each other.
fn start_echo_server() -> anyhow::Result<SocketAddr> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let address = listener.local_addr()?;
    // The thread ends with the connection.
    std::thread::spawn(move || -> std::io::Result<()> {
        let (stream, _) = listener.accept()?;
        stream.set_nodelay(true)?;
        let (mut reader, mut writer) = (BufReader::new(stream.try_clone()?), stream);
        let mut line = String::new();
        while reader.read_line(&mut line)? > 0 {
            if line.trim_end().is_empty() {
                writer.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n")?;
            }
            line.clear();
        }
        Ok(())
    });
    Ok(address)
}

async fn request_over_grpc(
    address: SocketAddr,
    clients: impl Iterator<Item = IpAddr>,
) -> anyhow::Result<Answers> {
    let mut envoy = AuthorizationClient::connect(format!("http://{address}")).await?;
    let mut answers = Vec::new();
    for client in clients {
        let address = Some(Of::SocketAddress(SocketAddress { address: client.to_string() }));
        let source = Some(Peer { address: Some(Address { address }) });
        let attributes = Some(AttributeContext { source, request: None });
        let start = Instant::now();
        let response = envoy.check(CheckRequest { attributes }).await?.into_inner();
        let duration = start.elapsed();
        answers.push((duration, matches!(response.http_response, Some(HttpResponse::DeniedResponse(_)))));
    }
    Ok(answers)
}

/// Renders the table for docs/benchmarks.md.
#[must_use]
pub fn table(figures: &[ForwardAuthFigures]) -> String {
    let mut table = String::from(
        "| entries | requested | p50 (µs) | p99 (µs) | max (µs) | target p99 (µs) | changes per second | memory (MiB) |\n|---|---|---|---|---|---|---|---|\n",
    );
    for figure in figures {
        let method = match figure.method {
            "memory" => "the decision alone",
            "echo" => "an echo server instead",
            "http" => "over HTTP",
            "challenge" => "over HTTP, with the page of the challenge",
            _ => "over gRPC, as Envoy",
        };
        let ForwardAuthFigures { entries, p50_us, p99_us, max_us, changes_per_second, gate_mib, .. } = figure;
        let target = figure.target_us().map_or("–".to_owned(), |target| target.to_string());
        table += &format!(
            "| {entries} | {method} | {p50_us:.1} | {p99_us:.1} | {max_us:.0} | {target} | {changes_per_second} | {gate_mib:.0} |\n"
        );
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_method_is_measured_and_half_of_the_clients_are_refused() {
        let figures = run(&[2_000], 300).unwrap();
        assert_eq!(
            figures.iter().map(|figure| figure.method).collect::<Vec<_>>(),
            ["memory", "echo", "http", "grpc", "challenge"]
        );
        for figure in &figures {
            let refused = if figure.method == "echo" { 0 } else { 150 };
            assert_eq!((figure.requests, figure.refused), (300, refused), "{figure:?}");
            assert!(figure.p50_us > 0.0 && figure.p99_us >= figure.p50_us);
        }
        assert_eq!(table(&figures).lines().count(), 7);
    }

    #[test]
    fn sources_are_all_different() {
        let sources: BTreeSet<_> = (0..200_000).map(|number| blocked_source(number).to_string()).collect();
        assert_eq!(sources.len(), 200_000);
    }
}
