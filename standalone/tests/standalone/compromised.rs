//! A host with default settings attacks mock servers in the test's own network, and real monitors poll them.

use crate::{outcomes::repeat_until, unprotected::Host};
use netguard_testkit::requirements::has_root;
use netguard_world::{World, in_world};
use serde_json::Value;
use std::{
    collections::BTreeSet,
    io::{self, Read as _, Write as _},
    net::{Ipv4Addr, TcpListener, TcpStream, UdpSocket},
    thread,
    time::Duration,
};

const HAPROXY: &str = "defaults
  mode http
  timeout connect 1s
  timeout client 5s
  timeout server 5s
listen shop
  bind 127.0.0.1:8443
  option httpchk GET /
  server a 203.0.113.31:7001 check
  server b 203.0.113.32:7001 check
  server dead 198.51.100.33:7001 check
";
const PROMETHEUS: &str = "scrape_configs: [{job_name: nodes, scrape_interval: 2s, static_configs: [{targets: ['203.0.113.41:9100']}]}]";

fn server(last: u8, port: u16) -> (Ipv4Addr, u16) {
    (Ipv4Addr::new(203, 0, 113, last), port)
}

/// Gives the innocent client all addresses of two networks.
fn add_internet(world: &World) -> anyhow::Result<()> {
    for network in ["203.0.113.0/24", "198.51.100.0/24"] {
        world.innocent.run("ip", &["route", "add", "local", network, "dev", "lo"])?;
        world.hosts[0].run("ip", &["route", "add", network, "via", &world.innocent.address().to_string()])?;
    }
    Ok(())
}

/// Answers each message at an endpoint with the same text.
fn serve(world: &World, endpoint: (Ipv4Addr, u16), answer: &'static str) -> anyhow::Result<()> {
    let listener = world.innocent.within(|| TcpListener::bind(endpoint))??;
    thread::spawn(move || {
        for mut client in listener.incoming().flatten() {
            while matches!(client.read(&mut [0; 1_024]), Ok(1..))
                && client.write_all(answer.as_bytes()).is_ok()
            {}
        }
    });
    Ok(())
}

fn call(endpoint: (Ipv4Addr, u16), messages: &[&str]) -> io::Result<TcpStream> {
    let mut stream = TcpStream::connect_timeout(&endpoint.into(), Duration::from_secs(5))?;
    for message in messages {
        stream.write_all(message.as_bytes())?;
        let _ = stream.read(&mut [0; 1_024])?;
    }
    Ok(stream)
}

/// Each round scans other ports, since a host that returns to its targets is a monitor.
fn attack(scanned: [u16; 3]) -> io::Result<()> {
    call(server(3, 3_333), &["{\"id\":1,\"method\":\"mining.subscribe\",\"params\":[]}\n"])?;
    for last in 1..=250 {
        call(server(last, 25), &["HELO a.example\r\n"])?;
        scanned.into_iter().for_each(|port| drop(call(server(last, port), &[])));
    }
    for guess in 0..100 {
        call(server(1 + guess % 25, 21), &["USER admin\r\n", &format!("PASS secret{guess}\r\n")])?;
    }
    for number in 1..=200_u128 {
        let data = number.wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835);
        let labels = format!("\x20{data:032x}\x20{:032x}", !data);
        let query = format!("\0\x07\x01\0\0\x01\0\0\0\0\0\0{labels}\x06tunnel\x07example\0\0\x10\0\x01");
        UdpSocket::bind("0.0.0.0:0")?.send_to(query.as_bytes(), server(53, 53))?;
    }
    for _ in 0..12_000 {
        UdpSocket::bind("0.0.0.0:0")?.send_to(&[0; 100], server(253, 7_777))?;
    }
    Ok(())
}

/// Returns the kinds of the listed signs that have a property.
fn kinds(host: &Host<'_>, is_wanted: fn(&Value) -> bool) -> anyhow::Result<String> {
    let listed: Value = serde_json::from_str(&host.admin(&["-o", "json", "suspects"])?)?;
    let signs =
        listed["suspects"][0]["signs"].as_array().into_iter().flatten().filter(|sign| is_wanted(sign));
    let kinds: BTreeSet<_> = signs.filter_map(|sign| sign["kind"].as_str()).collect();
    Ok(Vec::from_iter(kinds).join(" "))
}

/// Runs some calls as the user `nobody`, in a thread of their own.
fn as_nobody<T: Send>(host: &Host<'_>, calls: impl FnOnce() -> T + Send) -> anyhow::Result<T> {
    Ok(host.namespace.within(|| {
        rustix::thread::set_thread_uid(rustix::process::Uid::from_raw(65_534)).map(|()| calls())
    })??)
}

#[tokio::test]
async fn eight_behaviours_of_a_compromised_host_are_one_alert_with_default_settings() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    in_world(async |world| {
        add_internet(world)?;
        for (port, answer) in
            [(21, "530 Login incorrect.\r\n"), (25, "250 ok\r\n"), (80, "idle\n"), (3_333, "{}\n")]
        {
            serve(world, (Ipv4Addr::UNSPECIFIED, port), answer)?;
        }
        let host = Host::start(world, "{}").await?;
        as_nobody(&host, || attack([22, 23, 445]))??;
        let all = "beacon dns_tunnel failed_calls flood guessing mail mining scan";
        let has_owner = |sign: &Value| sign["owner"].as_str().is_some_and(|it| it.contains("user nobody"));
        let mut timer = tokio::time::interval(Duration::from_secs(3));
        for round in 0..50 {
            timer.tick().await;
            as_nobody(&host, || {
                [80, 4_444].into_iter().for_each(|port| drop(call(server(9, port), &["anything new?\n"])))
            })?;
            if round == 18 {
                as_nobody(&host, || attack([3_389, 5_900, 6_379]))??;
            }
            if kinds(&host, has_owner)? == all {
                break;
            }
        }
        assert_eq!(kinds(&host, has_owner)?, all, "{}", host.admin(&["suspects"])?);
        assert_eq!(kinds(&host, |sign| sign["alerts"] == true)?, "flood guessing mining scan");
        let alerts = host.wait_for(&["-o", "json", "alerts"], "may be compromised: scanned", true).await?;
        assert!(
            alerts.matches("may be compromised").count() == 1 && !alerts.contains("\"dns_tunnel\""),
            "{alerts}"
        );
        host.wait_for(&["status"], "(compromised) is open", true).await?;
        assert!(host.admin(&["blocklist", "--enforced"])?.contains("(none)"));

        let expect = |args: &[&str]| host.admin(&[&["suspects", "expect"], args].concat());
        assert!(expect(&["scan", "--owner", "crawler"])?.contains("matches no entry"));
        assert!(expect(&["first-day"])?.contains("matches 4 entries"));
        for peer in ["scan", "guessing", "203.0.113.253"] {
            assert!(!expect(&[peer])?.contains("has ended"));
        }
        assert!(expect(&["mining", "--owner", "nobody"])?.contains("has ended"));
        assert!(!host.admin(&["status"])?.contains("(compromised)"));
        host.admin(&["suspects", "unexpect", "first-day"])?;
        assert_eq!(kinds(&host, |_| true)?, "beacon dns_tunnel failed_calls mail");
        host.admin(&["suspects", "unexpect", "scan"])?;
        assert!(host.admin(&["status"])?.contains("(compromised) is open"));
        Ok(())
    })
    .await
}

#[tokio::test]
async fn without_ebpf_the_user_of_a_single_datagram_is_named_and_no_rule_stays() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    in_world(async |world| {
        add_internet(world)?;
        serve(world, server(83, 993), "{}\n")?;
        let host = Host::start(world, "ebpf: off").await?;
        let has_table = || host.shell("nft list tables").is_ok_and(|it| it.contains("netguard_owners"));
        assert!(!has_table());
        host.namespace.within(|| call(server(83, 993), &["{\"method\":\"mining.subscribe\"}\n"]))??;
        repeat_until(&host, has_table).await?;
        as_nobody(&host, || UdpSocket::bind("0.0.0.0:0")?.send_to(b"", server(83, 993)))??;
        host.wait_for(&["alerts"], "user nobody", true).await?;
        let alerts: Value = serde_json::from_str(&host.admin(&["-o", "json", "alerts"])?)?;
        let alert = alerts["alerts"].as_array().into_iter().flatten().find(|it| it["kind"] == "compromised");
        host.admin(&[
            "alerts",
            "resolve",
            &alert.map(|it| it["id"].to_string()).unwrap_or_default(),
            "--as",
            "harmless",
        ])?;
        assert_eq!(kinds(&host, |_| true)?, "");
        repeat_until(&host, || !has_table()).await
    })
    .await
}

#[tokio::test]
async fn trace_names_the_program_of_a_refused_connection_with_its_package_and_parent() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    in_world(async |world| {
        let host = &world.hosts[0];
        let copy = world.scratch().join("updater").display().to_string();
        std::fs::copy("/usr/bin/curl", &copy)?;
        for (program, port, package) in [("/usr/bin/curl", 83, "curl"), (copy.as_str(), 84, "none")] {
            let peer = format!("127.0.83.3:{port}");
            let job = format!("while :; do {program} -s --retry 1 --retry-connrefused {peer}; done");
            let _job =
                netguard_world::process::Process::start(host, world.scratch(), "job", "sh", &["-c", &job])?;
            let output = std::process::Command::new(env!("CARGO_BIN_EXE_netguard"))
                .args(["suspects", "trace", &peer, "--wait", "1m"])
                .output()?;
            let shown = String::from_utf8_lossy(&output.stdout);
            assert!(
                shown.contains(&format!("program  {program}\npackage  {package}")) && shown.contains(&job),
                "{output:?}"
            );
        }
        Ok(())
    })
    .await
}

#[tokio::test]
async fn monitors_with_dead_targets_raise_no_alert_and_a_call_to_a_blocked_address_is_listed()
-> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    in_world(async |world| {
        add_internet(world)?;
        for last in [31, 32] {
            serve(world, server(last, 7_001), "HTTP/1.0 200 OK\r\nContent-Length: 0\r\n\r\n")?;
        }
        let host = Host::start(world, "{}").await?;
        let storage = format!("--storage.tsdb.path={}", host.scratch.join("metrics").display());
        let _monitors = [
            host.serve("haproxy", &["-db", "-f"], HAPROXY)?,
            host.serve(
                "prometheus",
                &[&storage, "--web.listen-address=127.0.0.1:9090", "--config.file"],
                PROMETHEUS,
            )?,
        ];
        for target in ["203.0.113.31:7001", "198.51.100.33:7001", "203.0.113.41:9100"] {
            let listed = host.wait_for(&["suspects"], target, true).await?;
            assert!(listed.contains("has activity to review"), "{listed}");
        }
        assert!(!host.admin(&["alerts"])?.contains("compromised"));
        host.admin(&["block", "203.0.113.41", "--outgoing"])?;
        host.wait_for(&["suspects"], "tried to reach 203.0.113.41 while it was blocked", true).await.map(drop)
    })
    .await
}
