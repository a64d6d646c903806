//! What breaks on a single host stops only itself, and is in the status and an alert until it works again.

#![allow(clippy::unwrap_used, reason = "a panic here is the report")]

use netguard_testkit::requirements::has_root;
use netguard_testkit::waiting;
use netguard_world::{World, in_world, namespace::INTERFACE, process::Process};
use std::{
    fs::{self, File, Permissions},
    io::{self, BufRead as _, BufReader, Read as _, Write as _},
    net::{TcpListener, TcpStream},
    os::unix::fs::PermissionsExt as _,
    path::PathBuf,
    process::{Command, Output},
    sync::{Arc, Mutex},
    time::Duration,
};

const NETGUARD: &str = env!("CARGO_BIN_EXE_netguard");
/// Far more time than it takes on a busy machine.
const DEADLINE: Duration = Duration::from_secs(180);
const CHANNEL: &str = "{to: webhook, url: 'http://127.0.0.1:8080/alerts', hosts: [local]}";
const NO_CHANNEL: &str = "No alert channel is set up";

/// `netguard run` on a host of the world, with its data on a disk of 32 MiB that only this process sees.
struct Host {
    process: Process,
    disk: PathBuf,
    /// The arguments of `netguard`.
    run: Vec<String>,
}

impl Host {
    async fn start(world: &World, settings: &str) -> anyhow::Result<Self> {
        let path = |name: &str| world.scratch().join(name).display().to_string();
        let (disk, config, data) = (path("disk"), path("standalone.yaml"), path("disk/data"));
        fs::create_dir(&disk)?;
        fs::write(&config, settings)?;
        let run = [
            "run",
            "--interface",
            INTERFACE,
            "--backend",
            "memory",
            "--config",
            &config,
            "--data-dir",
            &data,
        ];
        let script = "mount -t tmpfs -o size=32m netguard-test \"$0\" && exec \"$@\"";
        let mut command = world.hosts[0].command("unshare");
        command.args(["--mount", "sh", "-c", script, &disk, NETGUARD]).args(run).env("NO_PROXY", "127.0.0.1");
        let process = Process::spawn(command, world.scratch(), "netguard")?;
        let host = Self { process, disk: disk.into(), run: run.map(str::to_owned).into() };
        host.wait_until("it runs", || host.process.output().contains("only shows its decisions")).await?;
        Ok(host)
    }

    /// Returns a command of `netguard` that sees the network and the disk of the process.
    fn command(&self) -> Command {
        let mut command = Command::new("nsenter");
        command.args(["--target", &self.process.pid().to_string(), "--mount", "--net", "--", NETGUARD]);
        command.env("NO_PROXY", "127.0.0.1");
        command
    }

    fn admin(&self, args: &[&str]) -> Output {
        self.command()
            .args(["admin", "--identity"])
            .arg(self.disk.join("data/admin"))
            .args(args)
            .output()
            .unwrap()
    }

    fn read(&self, args: &[&str]) -> String {
        String::from_utf8_lossy(&self.admin(args).stdout).into_owned()
    }

    /// Returns whether `run --test` passes, and its report.
    fn self_test(&self) -> (bool, String) {
        let output = self.command().args(&self.run).arg("--test").output().unwrap();
        (output.status.success(), String::from_utf8_lossy(&output.stderr).into_owned())
    }

    /// Returns a path on the disk as this test reaches it.
    fn on_disk(&self, name: &str) -> String {
        format!("/proc/{}/root{}", self.process.pid(), self.disk.join(name).display())
    }

    /// Returns the kinds of the alerts that this command lists, sorted.
    fn kinds(&self, command: &[&str]) -> Vec<String> {
        let listed = self.read(&[&["-o", "json"][..], command].concat());
        let kinds =
            listed.lines().filter_map(|line| line.trim().strip_prefix("\"kind\": \"")?.strip_suffix("\","));
        let mut kinds: Vec<_> = kinds.map(str::to_owned).collect();
        kinds.sort();
        kinds
    }

    /// Waits until exactly these alerts are open, and the status has as many problems.
    async fn wait_for_problems(&self, kinds: &[&str]) -> anyhow::Result<()> {
        self.wait_until(&format!("the problems are {kinds:?}"), || {
            let status = self.read(&["status"]);
            !status.is_empty()
                && status.matches("\n  ! ").count() == kinds.len()
                && self.kinds(&["alerts"]) == kinds
        })
        .await
    }

    async fn wait_until(&self, what: &str, mut holds: impl FnMut() -> bool) -> anyhow::Result<()> {
        anyhow::ensure!(
            waiting::poll(DEADLINE, async || holds().then_some(())).await.is_some(),
            "did not happen: {what}\n{}\n{}\n{}",
            self.read(&["status"]),
            self.read(&["alerts"]),
            self.process.output()
        );

        Ok(())
    }
}

/// A web server on port 8080 of the host that accepts every request.
struct Receiver(Arc<Mutex<String>>);

impl Receiver {
    fn start(world: &World) -> anyhow::Result<Self> {
        let listener = world.hosts[0].within(|| TcpListener::bind("127.0.0.1:8080"))??;
        let bodies = Arc::new(Mutex::new(String::new()));
        let received = bodies.clone();
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                // The client repeats a request that failed.
                let _ = Self::accept(&stream, &received);
            }
        });
        Ok(Self(bodies))
    }

    fn accept(mut stream: &TcpStream, bodies: &Mutex<String>) -> io::Result<()> {
        let (mut reader, mut line, mut length) = (BufReader::new(stream), String::new(), 0);
        while reader.read_line(&mut line)? > "\r\n".len() {
            if let Some(value) = line.to_lowercase().strip_prefix("content-length:") {
                length = value.trim().parse().unwrap();
            }
            line.clear();
        }
        let mut body = String::new();
        reader.take(length).read_to_string(&mut body)?;
        bodies.lock().unwrap().push_str(&body);
        stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\nconnection: close\r\n\r\n")
    }

    fn has(&self, text: &str) -> bool {
        self.0.lock().unwrap().contains(text)
    }
}

fn as_root(test: impl AsyncFnOnce(&World) -> anyhow::Result<()>) -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(in_world(async |world| test(world).await))
}

#[test]
fn a_channel_that_is_added_by_the_api_starts_the_relay_and_leaves_no_problem_when_it_is_removed()
-> anyhow::Result<()> {
    as_root(async |world| {
        let (host, receiver) =
            (Host::start(world, "logs: {discover: off}\n").await?, Receiver::start(world)?);
        host.read(&["people", "add", "ann", "--role", "owner"]);
        let created = host.read(&[
            "-o",
            "json",
            "api-tokens",
            "create",
            "script",
            "--person",
            "ann",
            "--role",
            "owner",
        ]);
        let created: serde_json::Value = serde_json::from_str(&created)?;
        let header = format!("Authorization: Bearer {}", created["token"].as_str().unwrap());
        let put = |address: &str| {
            let body = serde_json::json!({ "to": "webhook", "address": address }).to_string();
            let url = "http://127.0.0.1:7445/api/v1/channels/hook";
            world.hosts[0].run(
                "curl",
                &[
                    "-sS",
                    "--noproxy",
                    "*",
                    "--fail-with-body",
                    "-X",
                    "PUT",
                    "-H",
                    &header,
                    "--json",
                    &body,
                    url,
                ],
            )
        };

        put("http://127.0.0.1:8081/s3cr3t-path")?;
        assert!(!host.admin(&["alerts", "test", "hook"]).status.success());
        host.wait_until("it fails", || host.read(&["status"]).contains("its last test has failed")).await?;
        put("http://127.0.0.1:8080/s3cr3t-path")?;
        assert!(
            host.read(&["alerts", "test", "hook"]).contains("has the test message") && receiver.has("hook")
        );
        host.wait_until("it gets alerts", || !host.read(&["status"]).contains(NO_CHANNEL)).await?;
        let shown =
            [host.read(&["alerts", "channels"]), host.read(&["audit"]), host.process.output()].concat();
        assert!(shown.contains("channel.set") && !shown.contains("s3cr3t"), "{shown}");

        assert!(host.admin(&["alerts", "remove-channel", "hook"]).status.success());
        let is_deleted = || fs::read_dir(host.on_disk("data/relay/channels")).unwrap().count() == 1;
        host.wait_until("the relay has deleted its address", is_deleted).await?;
        assert!(!host.read(&["alerts", "channels"]).contains("hook"));
        host.wait_until("it gets no alerts", || host.read(&["status"]).contains(NO_CHANNEL)).await?;
        host.wait_for_problems(&[]).await
    })
}

#[test]
fn an_address_or_a_file_stops_only_its_component_until_it_is_back() -> anyhow::Result<()> {
    as_root(async |world| {
        let [secret, authority, log] =
            ["slack.url", "ca.pem", "app.log"].map(|name| world.scratch().join(name).display().to_string());
        fs::write(&secret, "http://127.0.0.1:8080/slack")?;
        fs::set_permissions(&secret, Permissions::from_mode(0o644))?;
        fs::create_dir(&log)?;
        let metrics_port = world.hosts[0].within(|| TcpListener::bind("127.0.0.1:9444"))??;
        let receiver = Receiver::start(world)?;
        // The two targets get nothing, so that they do not pause for a minute after a failed attempt.
        let settings = format!(
            "console: {{listen: '192.0.2.99:7445'}}\n\
             logs: {{discover: off, files: [{{path: '{log}'}}]}}\n\
             alerts: [{CHANNEL}, {{to: slack, url_file: '{secret}', severity: critical}}]\n\
             outputs: [{{to: webhook, url: 'http://127.0.0.1:8080/', types: [breaker], tls: {{ca_file: '{authority}'}}}}]\n"
        );
        let host = Host::start(world, &settings).await?;

        let kinds =
            ["channel.failing", "console.failing", "log.unreadable", "metrics.failing", "output.paused"];
        host.wait_for_problems(&kinds).await?;
        let status = host.read(&["status"]);
        for expected in
            ["192.0.2.99:7445", "chmod o=", "127.0.0.1:9444", &authority, &log, "1 of 1 connected"]
        {
            assert!(status.contains(expected), "{expected}: {status}");
        }
        host.wait_until("people are notified", || kinds.iter().all(|kind| receiver.has(kind))).await?;
        assert!(!host.read(&["status"]).contains(NO_CHANNEL));
        let (is_passed, report) = host.self_test();
        assert!(is_passed, "{report}");
        for warning in ["warn   console: ", "warn   channel slack: ", "warn   output webhook: "] {
            assert_eq!(report.matches(warning).count(), 1, "{warning}: {report}");
        }

        world.hosts[0].run("ip", &["address", "add", "192.0.2.99/32", "dev", "lo"])?;
        fs::set_permissions(&secret, Permissions::from_mode(0o600))?;
        fs::copy(host.on_disk("data/admin/ca.pem"), &authority)?;
        fs::remove_dir(&log)?;
        File::create(&log)?;
        drop(metrics_port);
        host.wait_for_problems(&[]).await?;
        for address in ["192.0.2.99:7445", "127.0.0.1:9444"] {
            world.hosts[0].within(|| TcpStream::connect(address))??;
        }
        assert_eq!(host.kinds(&["alerts", "list", "--all"]), kinds, "each was one alert");
        Ok(())
    })
}

#[test]
fn a_wrong_public_url_is_a_problem_and_a_missing_channel_only_a_notice() -> anyhow::Result<()> {
    as_root(async |world| {
        let settings = "logs: {discover: off}\nconsole: {public_url: 'https://example.org/netguard'}\n";
        let host = Host::start(world, settings).await?;
        host.wait_for_problems(&["console.failing"]).await?;
        for command in [&["status"][..], &["-o", "json", "status"], &["doctor"]] {
            let shown = host.read(command);
            assert!(shown.contains("public_url") && shown.matches(NO_CHANNEL).count() == 1, "{shown}");
        }
        let (is_passed, report) = host.self_test();
        assert!(
            is_passed && report.contains("warn   console: ") && report.contains("public_url"),
            "{report}"
        );
        Ok(())
    })
}

#[test]
fn a_channel_whose_hosts_select_nobody_is_a_problem() -> anyhow::Result<()> {
    as_root(async |world| {
        let _receiver = Receiver::start(world)?;
        let other = CHANNEL.replace("hosts: [local]", "name: shops, hosts: [shop]");
        let host =
            Host::start(world, &format!("logs: {{discover: off}}\nalerts: [{CHANNEL}, {other}]\n")).await?;
        host.wait_until("it is named", || {
            host.read(&["status"]).contains("channel shops: it gets no alerts")
        })
        .await?;
        assert_eq!(host.read(&["status"]).matches("\n  ! ").count(), 1);
        Ok(())
    })
}

#[test]
fn people_are_notified_of_a_short_disk_and_a_full_one_does_not_end_the_protection() -> anyhow::Result<()> {
    as_root(async |world| {
        let receiver = Receiver::start(world)?;
        let host = Host::start(world, &format!("logs: {{discover: off}}\nalerts: [{CHANNEL}]\n")).await?;
        let filling = host.on_disk("filling");
        fs::write(&filling, vec![0_u8; 28 << 20])?;
        host.wait_for_problems(&["disk.short"]).await?;
        host.wait_until("people are notified", || receiver.has("disk.short")).await?;
        fs::remove_file(&filling)?;
        host.wait_for_problems(&[]).await?;

        let list = world.scratch().join("list.txt").display().to_string();
        let addresses = (0..20_000).map(|number| format!("100.64.{}.{}\n", number / 256, number % 256));
        fs::write(&list, addresses.collect::<String>())?;
        let filled = io::copy(&mut io::repeat(0), &mut File::create(&filling)?);
        assert_eq!(filled.unwrap_err().kind(), io::ErrorKind::StorageFull);
        host.admin(&["import", &list]);
        host.wait_until("the log is in memory", || {
            host.process.output().contains("changes are kept in memory")
        })
        .await?;
        host.admin(&["block", "203.0.113.7", "--reason", "on a full disk"]);
        host.wait_until("the block", || {
            host.read(&["explain", "203.0.113.7"]).contains("effective on 1 of 1")
        })
        .await?;
        let is_stored = || {
            let found = std::process::Command::new("grep")
                .args(["-rq", "--include=log.redb", "on a full disk"])
                .arg(host.on_disk(""))
                .status();
            found.unwrap().success()
        };

        fs::remove_file(&filling)?;
        host.admin(&["block", "203.0.113.8"]);
        assert!(is_stored());
        Ok(())
    })
}

#[test]
fn the_self_test_fails_for_a_full_disk_and_for_the_port_of_another_program() -> anyhow::Result<()> {
    as_root(async |world| {
        let _other = world.hosts[0].within(|| TcpListener::bind("127.0.0.1:7444"))??;
        let script = "mount -t tmpfs -o size=4k netguard-test \"$1\" &&
            exec \"$0\" run --test --interface lo --backend memory --data-dir \"$1/data\"";
        let disk = world.scratch().join("disk");
        fs::create_dir(&disk)?;
        let mut command = world.hosts[0].command("unshare");
        let output = command.args(["--mount", "sh", "-c", script, NETGUARD]).arg(&disk).output()?;
        let report = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(1), "{report}");
        for fault in ["FAULT  data directory: cannot write", "FAULT  ports: cannot listen on 127.0.0.1:7444"]
        {
            assert!(report.contains(fault), "{fault}: {report}");
        }
        Ok(())
    })
}

mod long {
    use super::*;

    #[test]
    fn a_dead_channel_is_a_problem_although_no_alert_is_due() -> anyhow::Result<()> {
        as_root(async |world| {
            let host = Host::start(world, &format!("logs: {{discover: off}}\nalerts: [{CHANNEL}]\n")).await?;
            host.wait_for_problems(&["channel.failing"]).await?;
            let _receiver = Receiver::start(world)?;
            host.wait_for_problems(&[]).await
        })
    }

    #[test]
    fn a_dead_target_and_a_failing_heartbeat_are_problems_until_they_answer() -> anyhow::Result<()> {
        as_root(async |world| {
            let settings = "logs: {discover: off}\noutputs: [{to: webhook, url: 'http://127.0.0.1:8080/', from: 1h}]\n\
                heartbeat: {url: 'http://127.0.0.1:8080/ping'}\n";
            let host = Host::start(world, settings).await?;
            host.wait_for_problems(&["heartbeat.failing", "output.waiting"]).await?;
            let _receiver = Receiver::start(world)?;
            host.wait_for_problems(&[]).await?;
            assert!(host.admin(&["status", "--check"]).status.success(), "a notice is no problem");
            let status = host.read(&["status"]);
            assert!(status.contains("no problems") && status.contains(NO_CHANNEL), "{status}");
            Ok(())
        })
    }
}
