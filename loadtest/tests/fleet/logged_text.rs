//! Attackers choose parts of log lines. They name a customer there, who must not be blocked for it, and passwords
//! and tokens that must not leave the host.

use crate::lab;
use anyhow::{Context as _, ensure};
use netguard_core::{net::Prefix, policy::Mode};
use netguard_lab::{
    collector::Collector,
    fleet::{Fleet, Telemetry, hosts::SENSOR_METRICS},
    logs::attacks::PATHS,
    web::{curl, nginx, page},
    world::{World, attacker_address, in_world, process::Process},
};
use netguard_proto::v1;
use netguard_testkit::requirements::has_root;
use std::{
    fs,
    io::{Read as _, Write as _},
    net::{Ipv4Addr, SocketAddr, TcpStream},
    time::Duration,
};

const DEADLINE: Duration = Duration::from_secs(60);
const SYSLOG_PORT: u16 = 5514;
const WEBSITE: &str = "keepalive_timeout 600; location / { return 200 'ok'; }";
/// What people type or send in the wrong place.
const PASSWORD_AS_USER: &str = "correct-horse-battery";
const PASSWORD_AS_BASIC_USER: &str = "tr0ub4dor-and-3";
const TOKEN: &str = "token-9f86d081884c7d65";

/// A customer with an open connection to the website of each host.
struct Customer {
    address: Ipv4Addr,
    connections: Vec<TcpStream>,
}

impl Customer {
    fn visit(world: &World) -> anyhow::Result<Self> {
        let hosts = world.hosts.iter().map(|host| SocketAddr::from((host.address(), 80)));
        let connect = || hosts.map(TcpStream::connect).collect::<std::io::Result<Vec<_>>>();
        let mut customer =
            Self { address: world.innocent.address(), connections: world.innocent.within(connect)?? };
        customer.request_pages()?;
        Ok(customer)
    }

    /// Requests a page over each connection that is still open.
    fn request_pages(&mut self) -> anyhow::Result<()> {
        for connection in &mut self.connections {
            connection.set_read_timeout(Some(Duration::from_secs(10)))?;
            connection.write_all(b"GET / HTTP/1.1\r\nHost: shop.example\r\n\r\n")?;
            let mut answer = [0; 1024];
            let length = connection.read(&mut answer)?;
            ensure!(
                answer.get(..length).is_some_and(|answer| answer.starts_with(b"HTTP/1.1 200 ")),
                "no page"
            );
        }
        Ok(())
    }

    /// Returns the port of the connection to the first host, by which a forged line can name this very connection.
    fn port(&self) -> anyhow::Result<u16> {
        Ok(self.connections.first().context("no connection")?.local_addr()?.port())
    }
}

/// Lets one attacker for each field of a request attack the second host. Returns their addresses.
fn attack_website(world: &World, customer: Ipv4Addr) -> anyhow::Result<Vec<Ipv4Addr>> {
    let from = world.attackers.get(2).context("no attacker")?;
    let host = world.hosts.get(1).context("no host")?.address();
    world.route_attackers_to(from)?;
    let line = format!(
        "{customer} - - [24/Dec/2026:10:44:18 +0000] \"GET /?q=%27%20UNION%20SELECT%201 HTTP/1.1\" 200 2"
    );
    let (basic, secret) = (format!("{line}:x"), format!("{PASSWORD_AS_BASIC_USER}:x"));
    let forwarded = format!("X-Forwarded-For: {customer}");
    let fields: [&[&str]; 5] = [
        &["--user", &basic],
        &["--referer", &line],
        &["--user-agent", &line],
        &["--header", &forwarded],
        &["--user", &secret],
    ];
    let mut sources = Vec::new();
    for (number, field) in (1..).zip(fields) {
        let source = attacker_address(number);
        for path in PATHS {
            let separator = if path.contains('?') { '&' } else { '?' };
            let path = format!("{path}{separator}from={customer}&key={TOKEN}");
            // A source that is blocked already gets no answer.
            if curl::request(from, source, host, &path, field)?.is_none() {
                break;
            }
        }
        sources.push(source);
    }
    Ok(sources)
}

/// Starts to guess passwords for this user name at a host's sshd.
fn guess(world: &World, attacker: usize, host: usize, user: &str) -> anyhow::Result<Process> {
    let list = world.scratch().join("guesses.txt");
    fs::write(&list, (0..200).map(|number| format!("lab-guess-{number}\n")).collect::<String>())?;
    let from = world.attackers.get(attacker).context("no attacker")?;
    let url = format!("ssh://{}", world.hosts.get(host).context("no host")?.address());
    let list = list.to_str().context("not UTF-8")?;
    let arguments = ["-I", "-w", "4", "-t", "4", "-l", user, "-P", list, &url];
    Process::start(from, world.scratch(), &format!("hydra-{attacker}"), "hydra", &arguments)
}

/// Writes lines about the customer as a local user, to the journal and by UDP.
fn forge_lines(fleet: &Fleet, customer: &Customer) -> anyhow::Result<()> {
    let host = fleet.hosts.first().context("no host")?;
    let line = format!("Failed password for root from {} port {} ssh2", customer.address, customer.port()?);
    let port = SYSLOG_PORT.to_string();
    let user = ["--reuid", "nobody", "--clear-groups", "logger", "--tag", "sshd"];
    for _ in 0..20 {
        host.namespace.run("setpriv", &[&user[..], &[line.as_str()]].concat())?;
        let by_network = ["--udp", "--server", "127.0.0.1", "--port", &port, &line];
        host.namespace.run("setpriv", &[&user[..], &by_network[..]].concat())?;
    }
    Ok(())
}

/// Returns everything that NetGuard has sent, stored or logged about the attacks, by its place.
async fn find_texts(
    world: &World,
    fleet: &Fleet,
    traces: &Collector,
) -> anyhow::Result<Vec<(String, String)>> {
    let mut texts = vec![
        ("decisions".to_owned(), format!("{:?}", fleet.admin.decisions().await?)),
        ("traces".to_owned(), format!("{:?}", traces.spans())),
    ];
    for (address, _) in decided_sources(fleet).await? {
        texts.push((format!("explain {address}"), format!("{:?}", fleet.admin.explain(&address).await?)));
    }
    for host in &fleet.hosts {
        for port in [SENSOR_METRICS.port(), 9445] {
            let metrics = page::get(&host.namespace, ([127, 0, 0, 1], port).into(), "/metrics");
            texts.push((
                format!("metrics of host {}, port {port}", host.number),
                metrics.context("no metrics")?,
            ));
        }
    }
    for coordinator in &world.coordinators {
        let metrics = page::get(&world.control, (coordinator.address(), 9443).into(), "/metrics");
        texts.push((format!("metrics of {}", coordinator.name()), metrics.context("no metrics")?));
    }
    for entry in fs::read_dir(world.scratch())? {
        let path = entry?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let is_ours =
            ["coordinator-", "watch", "-sensor.log", "-responder.log"].iter().any(|part| name.contains(part));
        if is_ours && path.extension().is_some_and(|extension| extension == "log") {
            texts.push((name, String::from_utf8_lossy(&fs::read(&path)?).into_owned()));
        }
    }
    Ok(texts)
}

/// Returns the sources about which something was decided.
async fn decided_sources(fleet: &Fleet) -> anyhow::Result<Vec<(String, v1::Decision)>> {
    let decisions = fleet.admin.decisions().await?.into_iter();
    Ok(decisions
        .filter_map(|decision| match decision.target.clone()?.of? {
            v1::target::Of::Source(prefix) => {
                Some((Prefix::try_from(prefix).ok()?.address().to_string(), decision))
            }
            _ => None,
        })
        .collect())
}

#[tokio::test]
async fn texts_of_others_block_nobody_and_no_secret_leaves_a_host() {
    if !has_root() {
        return;
    }
    in_world(async |world| {
        let binaries = lab::binaries()?;
        let traces = Collector::default();
        let collector = format!("{}:4317", world.control.address());
        let collecting = traces.serve(tokio::net::TcpListener::bind(&collector).await?);
        let telemetry = Telemetry {
            otlp_endpoint: Some(format!("http://{collector}")),
            sample: Some(1.0),
            ..Telemetry::with_log_filter("info,openraft=error")
        };
        let settings = serde_json::json!({ "raft": lab::steady_raft() });
        let mut fleet =
            Fleet::start_with_coordinator_settings(world, &binaries, &telemetry, &settings).await?;
        fleet.admin.change_policy(|policy| policy.mode = Mode::Enforce).await?;
        let mut websites = Vec::new();
        for host in &mut fleet.hosts {
            host.start_ssh_with_journal(world.scratch()).await?;
            websites.push(nginx::start(&host.files, WEBSITE).await?);
        }
        let syslog = serde_json::json!({ "syslog": [format!("udp://127.0.0.1:{SYSLOG_PORT}")] });
        let first = fleet.hosts.first_mut().context("no host")?;
        first.restart_sensor_with_logs(world.scratch(), &binaries, Some(syslog)).await?;
        fleet.wait_until_ready().await?;
        let (admin, owner) = (binaries.path("netguard-admin")?, world.scratch().join("owner"));
        let server = format!("{}:7443", world.coordinators.first().context("no coordinator")?.address());
        let owner = owner.to_str().context("not UTF-8")?;
        let watch = ["--server", &server, "--identity", owner, "-o", "json", "watch"];
        let _events = Process::start(&world.control, world.scratch(), "watch", &admin, &watch)?;

        let mut customer = Customer::visit(world)?;
        let imitation = format!("root from {} port {} ssh2", customer.address, customer.port()?);
        let _guesses = [guess(world, 0, 0, &imitation)?, guess(world, 1, 2, PASSWORD_AS_USER)?];
        forge_lines(&fleet, &customer)?;
        let mut attackers = attack_website(world, customer.address)?;
        attackers.extend(world.attackers.iter().take(2).map(|attacker| attacker.address()));
        for attacker in &attackers {
            let hosts = fleet.hosts.len();
            fleet.admin.wait_until_effective(&attacker.to_string(), hosts, DEADLINE).await?;
        }

        customer.request_pages().context("the customer is no longer served")?;
        let named = customer.address.to_string();
        let about_customer = decided_sources(&fleet).await?;
        let about_customer =
            about_customer.iter().find(|(source, decision)| *source == named && !decision.simulated);
        ensure!(about_customer.is_none(), "{about_customer:?}");
        let texts = find_texts(world, &fleet, &traces).await?;
        ensure!(
            texts.iter().any(|(place, text)| place == "watch.log" && text.contains("brute_force")),
            "no events"
        );
        for secret in [PASSWORD_AS_USER, PASSWORD_AS_BASIC_USER, TOKEN] {
            let found = texts.iter().find(|(_, text)| text.contains(secret));
            ensure!(found.is_none(), "{secret} left its host: {:?}", found.map(|(place, _)| place));
        }
        collecting.abort();
        Ok(())
    })
    .await
    .unwrap();
}
