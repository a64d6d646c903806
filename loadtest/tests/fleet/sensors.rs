//! Tests what operators see of a sensor: `netguard-admin flows` lists observed connections with their numbers
//! of bytes, and the sensor continues to write records after logrotate has renamed their file.

use crate::lab::{self, wait_until};
use anyhow::{Context, ensure};
use netguard_lab::{
    fleet::Binaries,
    world::{World, in_world_with_hosts, namespace::Namespace, process::Process},
};
use netguard_testkit::requirements::has_root;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use std::{
    fs,
    io::{Read as _, Write as _},
    net::{SocketAddr, TcpListener, TcpStream},
    path::Path,
    time::Duration,
};

/// The sensor reports flows 10 s after their end, in windows of 10 s. The rest is a reserve for busy
/// machines.
const TIMEOUT: Duration = Duration::from_secs(90);
const PORT: u16 = 8_081;
/// Number of bytes in each response body.
const BODY_BYTES: u32 = 100_000;
/// The minimum number of exchanges after the sensor has started to record: the first one, the one after it,
/// two during rotations, and the last.
const MIN_EXCHANGES: u64 = 5;

#[tokio::test]
async fn connections_are_listed_and_recorded_across_a_log_rotation() {
    if !has_root() {
        return;
    }
    in_world_with_hosts(1, async |world| {
        let binaries = lab::binaries()?;
        let mut fleet = lab::steady_fleet(world, &binaries, "info,openraft=error").await?;
        let host = world.hosts.first().context("no host")?;
        fleet.hosts.first_mut().context("no host")?.sensor.stop();
        let mut sensor = start_recording_sensor(world, host, &binaries)?;
        let server = host.within(|| TcpListener::bind((host.address(), PORT)))??;

        // The sensor may miss requests while it starts, so they are repeated until one is recorded.
        let written = world.scratch().join("eve.json");
        wait_until("the first request is recorded", async || {
            exchange(world, host, &server, "/first")?;
            Ok(read_records(&written)?.into_iter().find(|line| url(line) == Some("/first")))
        })
        .await?;
        // Records are written in order, so no record of an earlier request can follow this one.
        exchange(world, host, &server, "/settled")?;
        wait_until("the last request is recorded", async || {
            Ok((read_records(&written)?.last().and_then(url) == Some("/settled")).then_some(()))
        })
        .await?;
        check_rotation(world, host, &server, &sensor).await?;
        sensor.check()?;
        check_flows(world, host, &server, &binaries).await
    })
    .await
    .unwrap();
}

/// Starts the host's sensor again, with its identity and with records enabled.
fn start_recording_sensor(world: &World, host: &Namespace, binaries: &Binaries) -> anyhow::Result<Process> {
    let scratch = world.scratch();
    let mut config = fs::read_to_string(scratch.join("host-1-sensor.yaml"))?;
    config.push_str("application: on\nrecords:\n");
    let written = scratch.join("eve.json");
    config
        .push_str(&format!("  - {{ format: eve, types: [http], to: file, path: {} }}\n", written.display()));
    let file = scratch.join("recording.yaml");
    fs::write(&file, config)?;
    let arguments = ["run", "--config", file.to_str().context("not UTF-8")?];
    Process::start(host, scratch, "recording", &binaries.path("netguard-sensor")?, &arguments)
}

/// Sends one request from another host over a new connection, and reads the response.
fn exchange(world: &World, host: &Namespace, server: &TcpListener, target: &str) -> anyhow::Result<()> {
    let address = SocketAddr::from((host.address(), PORT));
    let received = std::thread::scope(|scope| {
        let server_thread = scope.spawn(|| -> anyhow::Result<()> {
            let (mut stream, _) = server.accept()?;
            // Read the whole request, because closing a connection with unread data resets it.
            let mut request = Vec::new();
            while !request.ends_with(b"\r\n\r\n") {
                let mut buffer = [0; 512];
                let read = stream.read(&mut buffer)?;
                ensure!(read > 0, "the request ended early");
                request.extend_from_slice(buffer.get(..read).unwrap_or_default());
            }
            let head = format!("HTTP/1.1 200 OK\r\nContent-Length: {BODY_BYTES}\r\n\r\n");
            stream.write_all(head.as_bytes())?;
            std::io::copy(&mut std::io::repeat(b'x').take(BODY_BYTES.into()), &mut stream)?;
            Ok(())
        });
        let read = world.innocent.within(|| -> anyhow::Result<u64> {
            let mut stream = TcpStream::connect_timeout(&address, TIMEOUT)?;
            let request = format!("GET {target} HTTP/1.1\r\nHost: host-1\r\nConnection: close\r\n\r\n");
            stream.write_all(request.as_bytes())?;
            Ok(std::io::copy(&mut stream, &mut std::io::sink())?)
        });
        server_thread.join().map_err(|_| anyhow::anyhow!("the server panicked"))??;
        read?
    })?;
    ensure!(received > u64::from(BODY_BYTES), "the response was incomplete: {received} bytes");
    Ok(())
}

/// Rotates the file like `logrotate`, first with a `postrotate` that sends SIGHUP and then without. New
/// records must be in the new file, earlier ones must stay in the old file, and the process must be the same.
async fn check_rotation(
    world: &World,
    host: &Namespace,
    server: &TcpListener,
    sensor: &Process,
) -> anyhow::Result<()> {
    let written = world.scratch().join("eve.json");
    let pid = i32::try_from(sensor.pid()).ok().and_then(Pid::from_raw).context("no process")?;
    let name = fs::read_to_string(format!("/proc/{}/comm", sensor.pid()))?;
    ensure!(name.trim() == "netguard-sensor", "the signal would go to {name}");
    for (old_file, target, signal) in
        [("eve.json-20260101", "/hung-up", Some(Signal::HUP)), ("eve.json-20260102", "/moved", None)]
    {
        let old_file = world.scratch().join(old_file);
        fs::rename(&written, &old_file)?;
        if let Some(signal) = signal {
            kill_process(pid, signal).context("the sensor is not running")?;
        }
        wait_until("there is a new file", async || Ok(written.exists().then_some(()))).await?;
        let before = read_records(&old_file)?;
        exchange(world, host, server, target)?;
        wait_until("the new file has the request", async || {
            Ok(read_records(&written)?.into_iter().find(|line| url(line) == Some(target)))
        })
        .await?;
        // The sensor must not write to the old file any more, and must write the record only once to the new
        // one.
        ensure!(
            read_records(&old_file)? == before && !before.is_empty(),
            "the sensor has written to {} after the rotation",
            old_file.display()
        );
        ensure!(read_records(&written)?.len() == 1, "{:?}", read_records(&written)?);
    }
    Ok(())
}

/// Checks the output of `netguard-admin flows`.
async fn check_flows(
    world: &World,
    host: &Namespace,
    server: &TcpListener,
    binaries: &Binaries,
) -> anyhow::Result<()> {
    let admin = binaries.path("netguard-admin")?;
    let servers: Vec<_> =
        world.coordinators.iter().map(|coordinator| format!("{}:7443", coordinator.address())).collect();
    let (servers, owner) = (servers.join(","), world.scratch().join("owner"));
    let owner = owner.to_str().context("not UTF-8")?;
    let address = host.address().to_string();
    let run_admin = |arguments: &[&str]| {
        let connection = ["--server", &servers, "--identity", owner];
        world.control.run(&admin, &[&connection[..], arguments].concat())
    };
    let flows = |port: &str| -> anyhow::Result<Vec<Value>> {
        let stdout = run_admin(&["-o", "json", "flows", "--destination", &address, "--port", port])?;
        let mut response: Value = serde_json::from_str(&stdout).with_context(|| stdout.clone())?;
        ensure!(response["silent"] == serde_json::json!([]), "some coordinators did not answer: {stdout}");
        Ok(response["conversations"].take().as_array().cloned().unwrap_or_default())
    };
    exchange(world, host, server, "/listed")?;
    let mut row = Value::Null;
    wait_until("all connections are listed", async || {
        // The sensor had just started when the first connection began, so that one may have no service.
        let rows: Vec<_> = flows("8081")?.into_iter().filter(|row| row["service"] != "").collect();
        ensure!(rows.len() < 2, "all connections of a client to one port must be in one row: {rows:?}");
        row = rows.into_iter().next().unwrap_or_default();
        Ok((row["states"]["SF"].as_u64() >= Some(MIN_EXCHANGES)).then_some(()))
    })
    .await?;
    // Connections that the sensor saw from the first to the last packet.
    let complete_flows = row["states"]["SF"].as_u64().unwrap_or_default();
    for (field, expected) in [
        ("sensor", "host-1"),
        ("source", &world.innocent.address().to_string()),
        ("destination", &address),
        ("protocol", "tcp"),
        ("service", "http"),
    ] {
        ensure!(row[field] == expected, "{field} is not {expected}: {row}");
    }
    ensure!(row["destination_port"] == PORT, "{row}");
    let at_least = |field: &str, least: u64| {
        ensure!(row[field].as_u64() >= Some(least), "{field} is below {least}: {row}");
        Ok(())
    };
    // The sensor saw complete requests and responses, and handshakes of at least three packets.
    at_least("flows", complete_flows)?;
    at_least("bytes_to_client", complete_flows * u64::from(BODY_BYTES))?;
    at_least("bytes_to_server", complete_flows * 4 * 40)?;
    at_least("packets_to_server", complete_flows * 4)?;
    at_least("packets_to_client", complete_flows * 3)?;
    let table = run_admin(&["flows", "--destination", &address, "--port", "8081"])?;
    let line = table.lines().find(|line| line.contains("host-1") && line.contains(" http "));
    ensure!(line.is_some_and(|line| line.contains("tcp/8081")), "{table}");
    let other_port = flows("8082")?;
    ensure!(other_port.is_empty(), "no client used that port: {other_port:?}");
    Ok(())
}

fn read_records(path: &Path) -> anyhow::Result<Vec<Value>> {
    let text = match fs::read_to_string(path) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => String::new(),
        read => read?,
    };
    // The text after the last line feed may be an incomplete record.
    let whole = text.rsplit_once('\n').map_or("", |(whole, _)| whole);
    whole.lines().map(|line| serde_json::from_str(line).with_context(|| line.to_owned())).collect()
}

fn url(event: &Value) -> Option<&str> {
    event["http"]["url"].as_str()
}
