//! One host, one process: a real scan is detected and shown, and with `--enforce` blocked in the kernel.

#![allow(clippy::unwrap_used, reason = "a panic here is the report")]

use anyhow::Context as _;
use netguard_testkit::requirements::has_root;
use netguard_testkit::waiting;
use netguard_world::{
    World, in_world,
    namespace::{INTERFACE, Namespace},
    process::Process,
    tools,
};
use std::{
    fs,
    io::{Read as _, Write as _},
    net::{TcpListener, TcpStream},
    path::PathBuf,
    process::{Command, Stdio},
    sync::{Arc, Mutex},
    time::Duration,
};

/// Far more time than it takes on a busy machine.
const DEADLINE: Duration = Duration::from_secs(180);
/// The sequence that restores a terminal's former content (xterm's private mode 1049).
const RESTORE_SCREEN: &str = "\u{1b}[?1049l";
/// Open ports, with which a connect scan proves its source address.
const OPEN: [u16; 3] = [22, 80, 443];

/// Starts `netguard run` on a host of the world.
pub(crate) fn netguard(
    world: &World,
    host: &Namespace,
    name: &str,
    more: &[&str],
) -> anyhow::Result<Process> {
    let data_dir = data_dir(world);
    let mut args = vec!["run", "--interface", INTERFACE, "--data-dir", data_dir.to_str().unwrap_or_default()];
    args.extend(more);
    Process::start(host, world.scratch(), name, env!("CARGO_BIN_EXE_netguard"), &args)
}

pub(crate) fn data_dir(world: &World) -> PathBuf {
    world.scratch().join("standalone")
}

/// Waits until `found` returns a value. The error contains the output of the process.
pub(crate) async fn eventually<T>(
    what: &str,
    process: &Process,
    mut found: impl FnMut() -> Option<T>,
) -> anyhow::Result<T> {
    waiting::poll(DEADLINE, async || found())
        .await
        .ok_or_else(|| anyhow::anyhow!("did not happen: {what}\n{}", process.output()))
}

pub(crate) async fn wait_for_output(process: &Process, text: &str) -> anyhow::Result<()> {
    eventually(text, process, || process.output().contains(text).then_some(())).await
}

fn scan(attacker: &Namespace, host: &Namespace) -> anyhow::Result<()> {
    let target = host.address().to_string();
    attacker.run("nmap", &["-sT", "-Pn", "-n", "--max-retries", "0", "-p", "1-200,443", &target]).map(drop)
}

#[test]
fn a_scan_is_shown_and_blocked_with_enforce_until_its_timeout() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    assert!(tools::find("nmap").is_some() && tools::find("nft").is_some(), "install nmap and nftables");
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(in_world(async |world| {
        let (host, first, second) = (&world.hosts[0], &world.attackers[0], &world.attackers[1]);
        let _services: Vec<TcpListener> = host.within(|| {
            OPEN.iter().map(|port| TcpListener::bind(("0.0.0.0", *port))).collect::<Result<_, _>>()
        })??;

        let mut observing = netguard(world, host, "observing", &[])?;
        wait_for_output(&observing, "only shows its decisions").await?;
        wait_for_output(&observing, "The web console is at http://127.0.0.1:7445.").await?;
        let link = run_admin(world, host, &["people", "add", "alice", "--role", "owner"])?;
        sign_in_to_console(host, "alice", &link)?;
        scan(first, host)?;
        wait_for_output(&observing, &format!("SIMULATED block {}", first.address())).await?;
        let rules = host.run("nft", &["list", "ruleset"])?;
        assert!(
            !rules.contains(&first.address().to_string()),
            "nothing may be enforced without --enforce:\n{rules}"
        );
        observing.stop();

        let mut enforcing = netguard(world, host, "enforcing", &["--enforce"])?;
        wait_for_output(&enforcing, "enforces its decisions").await?;
        scan(second, host)?;
        let blocked = second.address().to_string();
        wait_for_output(&enforcing, &format!("block {blocked}")).await?;
        eventually("the rule", &enforcing, || {
            host.run("nft", &["list", "ruleset"]).ok().filter(|rules| rules.contains(&blocked))
        })
        .await?;
        let listed = run_admin(world, host, &["blocklist", "-o", "json"])?;
        assert!(listed.contains(&blocked), "{listed}");
        let view = run_admin(world, host, &["top", "--once"])?;
        assert!(view.contains(&blocked) && view.contains("1/1"), "{view}");
        live_on_a_terminal(world, host, &enforcing, &blocked).await?;

        enforcing.stop();
        let rules = host.run("nft", &["list", "ruleset"])?;
        assert!(rules.contains(&blocked), "stopping netguard must not remove the rules:\n{rules}");
        Ok(())
    }))
}

#[test]
fn an_unblocked_scanner_is_free_until_it_scans_again() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(in_world(async |world| {
        let (host, first, second) = (&world.hosts[0], &world.attackers[0], &world.attackers[1]);
        let _services: Vec<TcpListener> = host.within(|| {
            OPEN.iter().map(|port| TcpListener::bind(("0.0.0.0", *port))).collect::<Result<_, _>>()
        })??;
        let running = netguard(world, host, "enforcing", &["--enforce"])?;
        wait_for_output(&running, "enforces its decisions").await?;
        let is_stopped = |attacker: &Namespace| {
            let listed = run_admin(world, host, &["blocklist", "-o", "json"]).unwrap();
            listed.contains(&format!("\"{}\"", attacker.address()))
        };
        let address = first.address().to_string();
        let blocks = || running.output().matches(&format!("block {address}")).count();

        scan(first, host)?;
        eventually("the first block", &running, || (blocks() > 0).then_some(())).await?;
        run_admin(world, host, &["unblock", &address])?;
        // The judge has seen the rest of the first scan when it decides about a later one.
        scan(second, host)?;
        eventually("the other block", &running, || is_stopped(second).then_some(())).await?;
        assert!(!is_stopped(first), "{}", running.output());

        eventually("the second block", &running, || {
            scan(first, host).unwrap();
            is_stopped(first).then_some(())
        })
        .await?;

        let shown = run_admin(world, host, &["policy", "show"])?;
        assert!(shown.contains("#   web_sqli") && !shown.contains("web_scan"), "{shown}");
        let changed = run_admin(world, host, &["policy", "apply", "--mode", "simulate"])?;
        assert!(changed.contains("will stay in force"), "{changed}");
        let changed = run_admin(world, host, &["policy", "apply", "--mode", "enforce"])?;
        assert!(changed.contains("still only report") && !changed.contains("web_scan"), "{changed}");
        Ok(())
    }))
}

#[test]
fn make_run_finds_the_interface_prints_a_link_and_shows_a_scan() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(in_world(async |world| {
        let (host, attacker) = (&world.hosts[0], &world.attackers[0]);
        let _services: Vec<TcpListener> = host.within(|| {
            OPEN.iter().map(|port| TcpListener::bind(("0.0.0.0", *port))).collect::<Result<_, _>>()
        })??;
        // The program of this test stands in for the one that `make run` builds.
        let program = env!("CARGO_BIN_EXE_netguard");
        let programs = format!("DEMO_PROGRAMS={}", program.trim_end_matches("/netguard"));
        let data = format!("RUN_ARGS=--data-dir {}", data_dir(world).display());
        let workspace = concat!(env!("CARGO_MANIFEST_DIR"), "/..");
        let make = ["-C", workspace, "run", "CARGO=true", &programs, &data];
        let start = async |name| {
            let running = Process::start(host, world.scratch(), name, "make", &make)?;
            let link = eventually("a link", &running, || {
                let output = running.output();
                Some(output.split_once("signs you in once: ")?.1.split_once('\n')?.0.to_owned())
            })
            .await?;
            anyhow::Ok((running, link))
        };

        let (mut running, link) = start("first").await?;
        assert!(running.output().contains(&format!("({INTERFACE}) and only shows")), "{}", running.output());
        assert!(link.starts_with("http://127.0.0.1:7445/ui/link/"), "{link}");
        sign_in_to_console(host, "me", &link)?;
        scan(attacker, host)?;
        let source = attacker.address().to_string();
        wait_for_output(&running, &format!("SIMULATED block {source}")).await?;
        assert!(!host.run("nft", &["list", "ruleset"])?.contains(&source));
        let identity = data_dir(world).join("admin");
        let listed = host.run(program, &["admin", "--identity", identity.to_str().unwrap(), "blocklist"])?;
        assert!(listed.contains(&source), "{listed}");
        running.stop();

        let (_running, link) = start("second").await?;
        sign_in_to_console(host, "me", &link)
    }))
}

#[test]
fn a_host_that_was_local_takes_its_name_with_its_silences_and_stays_one_host() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(in_world(async |world| {
        let (host, settings) = (&world.hosts[0], world.scratch().join("standalone.yaml"));
        let admin = |args: &[&str]| run_admin(world, host, args);
        let start = async |name: &str| {
            fs::write(&settings, format!("host_name: {name}\nbackend: memory\n"))?;
            let running = netguard(world, host, name, &["--config", settings.to_str().unwrap()])?;
            wait_for_output(&running, "only shows its decisions").await?;
            anyhow::Ok(running)
        };
        let silence = |kind: &str| {
            admin(&[
                "alerts", "silence", "--host", "local", "--kind", kind, "--for", "1h", "--reason", "test",
            ])
        };

        let mut before = start("local").await?;
        silence("port_scan")?;
        let rule = "access.redis={group: db, ports: [6379], only: [192.0.2.1]}";
        admin(&["policy", "set", "groups.db={names: [loc*]}", "groups.quiet={names: [local]}", rule])?;
        before.stop();

        let after = start("web-1").await?;
        let silenced = silence("agent_gone")?;
        assert!(silenced.contains("host web-1") && !silenced.contains("warning"), "{silenced}");
        let silences = admin(&["alerts", "silences"])?;
        assert_eq!(silences.matches("web-1").count(), 2, "{silences}");
        let policy = admin(&["policy", "show"])?;
        assert_eq!(policy.matches("web-1").count(), 2, "both groups follow: {policy}");
        let refusal = format!("{:?}", admin(&["policy", "set", "groups.db.names=[local]"]));
        assert!(refusal.contains("local has the name web-1 now"), "{refusal}");
        for role in ["sensors", "responders"] {
            let listed = admin(&[role, "-o", "json"])?;
            assert!(listed.contains("\"web-1\"") && !listed.contains("\"local\""), "{listed}");
            assert!(!listed.contains("networks.unconfirmed"), "{listed}\n{}", after.output());
        }
        Ok(())
    }))
}

#[test]
fn the_other_programs_run_through_netguard() {
    for name in ["admin", "console", "coordinator", "relay", "responder", "sensor"] {
        let output = Command::new(env!("CARGO_BIN_EXE_netguard")).args([name, "--help"]).output().unwrap();
        let help = String::from_utf8(output.stdout).unwrap();
        assert!(output.status.success() && help.contains(&format!("Usage: netguard {name} ")), "{help}");
    }
}

/// Signs a person in with their link, and opens the first page of the console.
fn sign_in_to_console(host: &Namespace, person: &str, link: &str) -> anyhow::Result<()> {
    let secret = link.trim().rsplit('/').next().unwrap_or_default();
    let welcome = request(host, &format!("GET /ui/link/{secret}"), "", "")?;
    anyhow::ensure!(welcome.contains("Welcome, ") && welcome.contains(person), "{welcome}");
    let password = "password=correct+horse+battery&repeated=correct+horse+battery";
    let signed_in = request(host, &format!("POST /ui/link/{secret}"), "", password)?;
    let cookie = signed_in.lines().find_map(|line| line.strip_prefix("set-cookie: ")?.split(';').next());
    let cookie = cookie.with_context(|| format!("no session: {signed_in}"))?;
    let first = request(host, "GET /ui/", cookie, "")?;
    anyhow::ensure!(first.contains("Get started") && first.contains("Switch blocking on"), "{first}");
    let used = request(host, &format!("GET /ui/link/{secret}"), "", "")?;
    anyhow::ensure!(!used.contains("Welcome, "), "the link works twice: {used}");
    Ok(())
}

/// Sends a request to the console as a browser does, and returns the whole answer.
fn request(host: &Namespace, line: &str, cookie: &str, form: &str) -> anyhow::Result<String> {
    let length = form.len();
    let request = format!(
        "{line} HTTP/1.1\r\nhost: 127.0.0.1:7445\r\ncookie: {cookie}\r\nsec-fetch-site: same-origin\r\nconnection: close\r\n\
         content-type: application/x-www-form-urlencoded\r\ncontent-length: {length}\r\n\r\n{form}"
    );
    host.within(|| {
        let mut stream = TcpStream::connect("127.0.0.1:7445")?;
        stream.write_all(request.as_bytes())?;
        let mut answer = String::new();
        stream.read_to_string(&mut answer)?;
        Ok(answer)
    })?
}

/// Checks that `netguard-admin top` shows the blocked source, and restores the terminal. `script` provides that.
async fn live_on_a_terminal(
    world: &World,
    host: &Namespace,
    netguard: &Process,
    blocked: &str,
) -> anyhow::Result<()> {
    let admin = world.scratch().join("netguard-admin");
    std::os::unix::fs::symlink(env!("CARGO_BIN_EXE_netguard"), &admin)?;
    let identity = data_dir(world).join("admin");
    let top =
        format!("stty rows 30 cols 120; exec {} --identity {} top", admin.display(), identity.display());
    let mut terminal = host.within(|| {
        let mut script = Command::new("script");
        script.args(["-qefc", &top, "/dev/null"]).env("TERM", "xterm");
        script.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()
    })??;
    let shown = Arc::new(Mutex::new(Vec::new()));
    let (mut output, buffer) = (terminal.stdout.take().context("no output")?, shown.clone());
    let reading = std::thread::spawn(move || {
        let mut bytes = [0; 4_096];
        while let Ok(read @ 1..) = output.read(&mut bytes) {
            buffer.lock().unwrap().extend_from_slice(&bytes[..read]);
        }
    });
    let text = || String::from_utf8_lossy(&shown.lock().unwrap()).into_owned();
    eventually("the blocked source on a terminal", netguard, || text().contains(blocked).then_some(()))
        .await?;
    terminal.stdin.take().context("no keys")?.write_all(b"q")?;
    let ended = eventually("the end of top", netguard, || terminal.try_wait().ok().flatten()).await?;
    reading.join().map_err(|_| anyhow::anyhow!("the terminal could not be read"))?;
    anyhow::ensure!(ended.success() && text().contains(RESTORE_SCREEN), "{ended}: {:?}", text());
    Ok(())
}

/// Returns the output of `netguard-admin` on that host.
pub(crate) fn run_admin(world: &World, host: &Namespace, args: &[&str]) -> anyhow::Result<String> {
    let identity = data_dir(world).join("admin");
    let mut all = vec!["netguard-admin", "--server", "127.0.0.1:7443", "--identity"];
    all.push(identity.to_str().unwrap_or_default());
    all.extend(args);
    host.within(|| {
        let (mut out, mut err) = (Vec::new(), Vec::new());
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let code = runtime.block_on(netguard_admin::run(all, &mut out, &mut err));
        anyhow::ensure!(code == 0, "exit code {code}: {}", String::from_utf8_lossy(&err));
        Ok(String::from_utf8_lossy(&out).into_owned())
    })?
}

/// A process that cannot decide any more must not go on running: nothing would start it again when there is space.
#[test]
fn a_single_host_starts_and_decides_on_a_full_disk() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    let scratch = tempfile::tempdir()?;
    let script = r#"ip link set lo up; mount -t tmpfs -o size=64m netguard-test "$1"; cd "$1"
        admin() { "$0" admin --identity data/admin "$@"; }
        start() {
            "$0" run --interface lo --backend memory --data-dir "$PWD/data" >/dev/null &
            until admin status 2>&1 | grep -q 'sensors *1 of 1'; do kill -0 $!; sleep 0.1; done
        }
        start; cat /dev/zero >filling || kill -9 $!; wait $! || start
        cat /dev/zero >>filling || printf '%s\n' 100.64.{0..19}.{1..250} | admin import -
        rm filling; kill $!; wait $!; start
        admin blocklist --count"#;
    let output = Command::new("timeout")
        .args([
            "-s",
            "KILL",
            "300",
            "unshare",
            "--mount-proc",
            "--net",
            "--pid",
            "--kill-child",
            "bash",
            "-ec",
            script,
        ])
        .arg(env!("CARGO_BIN_EXE_netguard"))
        .arg(scratch.path())
        .output()?;
    assert!(output.stdout.ends_with(b"\n5000\n"), "{output:?}");
    Ok(())
}

mod long {
    use super::*;

    #[test]
    fn a_large_import_leaves_room_for_attackers_and_admins() -> anyhow::Result<()> {
        if !has_root() {
            return Ok(());
        }
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        runtime.block_on(in_world(async |world| {
            let (host, attacker) = (&world.hosts[0], &world.attackers[0]);
            let running = netguard(world, host, "full", &["--enforce", "--backend", "memory"])?;
            wait_for_output(&running, "enforces its decisions").await?;
            // A debug build on a slow machine misses the default deadline, and the import would be reverted.
            run_admin(world, host, &["policy", "set", "canary.deadline_seconds=86400"])?;
            let list = world.scratch().join("list.txt").display().to_string();
            let line = |number: u32| format!("{}\n", std::net::Ipv4Addr::from(0x2d00_0000 + 2 * number));
            fs::write(&list, (0..204_000).map(line).collect::<String>())?;
            let admin = |args: &[&str]| {
                let mut command = host.command(env!("CARGO_BIN_EXE_netguard"));
                let output = command
                    .args(["admin", "--identity"])
                    .arg(data_dir(world).join("admin"))
                    .args(args)
                    .output()
                    .unwrap();
                let shown = [output.stdout, output.stderr].concat();
                (output.status.code(), String::from_utf8_lossy(&shown).into_owned())
            };

            for more in [&["--dry-run"][..], &[]] {
                let (code, shown) = admin(&[&["import", &list], more].concat());
                assert!(
                    code == Some(1) && shown.contains("200000 new") && shown.contains("4000 refused"),
                    "{shown}"
                );
            }
            for command in ["status", "alerts"] {
                eventually(command, &running, || admin(&[command]).1.contains("nearly").then_some(()))
                    .await?;
            }
            run_admin(world, host, &["block", "203.0.113.77"])?;
            scan(attacker, host)?;
            wait_for_output(&running, &format!("throttle {}", attacker.address())).await
        }))
    }
}
