//! Runs the real program on hosts with missing resources or interfering programs. It has to enforce decisions
//! anyway, or end with a message that says what to check. The test acts as the coordinator.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use crate::{
    cluster::{Ca, Coordinator, PATIENCE, Pushes, block, delta, digest, enrol, part, send},
    namespaces::{Namespaces, async_inside, has_tools_and, run},
};
use netguard_core::change::Entry;
use netguard_responder::conformance::managed_hosts;
use netguard_testkit::programs::program;
use std::{
    fs::{self, File},
    path::{Path, PathBuf},
    process::{Child, Command, ExitStatus, Stdio},
    time::{Duration, Instant},
};
use tempfile::TempDir;

/// Pause between two checks of a condition.
const LOOK: Duration = Duration::from_millis(20);

fn can_run() -> bool {
    has_tools_and(&["iptables-legacy", "iptables-nft", "ipset", "ufw", "unshare", "flock", "setpriv"])
}

/// A host with an enrolled responder that is not running yet.
struct Host {
    directory: TempDir,
    coordinator: Coordinator,
}

/// A running responder. It is killed at the end of the test.
struct Responder {
    child: Child,
    log: PathBuf,
}

impl Drop for Responder {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Host {
    /// Prepares a host in the namespace of the calling thread.
    async fn new(backend: &str) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let ca = Ca::new();
        let coordinator = Coordinator::start(&ca).await;
        let host = Self { directory, coordinator };
        enrol(&ca, &host.path("state"));
        fs::create_dir(host.path("bin")).unwrap();
        let config = format!(
            "coordinators: [\"{}\"]\nbackend: {backend}\ndata_dir: {}\nrun_dir: {}\nmetrics: 127.0.0.1:0\n",
            host.coordinator.address,
            host.path("state").display(),
            host.path("run").display()
        );
        fs::write(host.path("responder.yaml"), config).unwrap();
        host
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// Puts a script in front of the program with this name in `PATH`.
    fn wrap(&self, program: &str, script: &str) {
        use std::os::unix::fs::PermissionsExt as _;
        let path = self.path("bin").join(program);
        fs::write(&path, format!("#!/bin/sh\n{script}\n")).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
    }

    /// Runs `shell` in a separate mount namespace, and then starts the responder there.
    fn start(&self, shell: &str) -> Responder {
        let script = format!(
            "{shell} && PATH={}:$PATH exec {} run --config {}",
            self.path("bin").display(),
            program("responder"),
            self.path("responder.yaml").display()
        );
        let log = self.path("log");
        let file = File::create(&log).unwrap();
        let child = Command::new("setpriv")
            .args(["--pdeathsig", "KILL", "unshare", "-m", "--propagation", "private", "sh", "-c", &script])
            .stdin(Stdio::null())
            .stdout(file.try_clone().unwrap())
            .stderr(file)
            .spawn()
            .unwrap();
        Responder { child, log }
    }

    /// Waits until the responder subscribes, and sends it these entries.
    async fn subscribed(&mut self, responder: &mut Responder, entries: &[Entry]) -> Pushes {
        let subscription = tokio::select! {
            (_, pushes) = self.coordinator.subscription() => pushes,
            status = responder.ended() => panic!("the responder ended ({status}): {}", responder.log_text()),
        };
        send(&subscription, part(7, entries, true)).await;
        subscription
    }

    /// Waits until all entries are reported as effective, and checks that the kernel has them.
    async fn until_effective(&mut self, responder: &Responder, entries: &[Entry]) {
        let report = self.coordinator.report(|report| {
            report.effective_revision >= 7 && report.not_effective.is_empty() && report.entries == 3
        });
        let log_text = || responder.log_text();
        tokio::time::timeout(PATIENCE, report)
            .await
            .unwrap_or_else(|_| panic!("not effective: {}", log_text()));
        let held = everything();
        for entry in entries {
            let address = entry.target.to_string();
            assert!(held.contains(address.trim_end_matches("/32")), "{address} is not held: {held}");
        }
        assert!(!responder.log_text().contains("panicked"), "{}", responder.log_text());
    }
}

impl Responder {
    fn log_text(&self) -> String {
        fs::read_to_string(&self.log).unwrap()
    }

    async fn ended(&mut self) -> ExitStatus {
        loop {
            if let Some(status) = self.child.try_wait().unwrap() {
                return status;
            }
            tokio::time::sleep(LOOK).await;
        }
    }

    async fn until_logged(&self, what: &str) {
        self.until(|| self.log_text().contains(what), what).await;
    }

    async fn until(&self, condition: impl Fn() -> bool, expected: &str) {
        let deadline = Instant::now() + PATIENCE;
        while !condition() {
            assert!(Instant::now() < deadline, "waited for `{expected}`: {}", self.log_text());
            tokio::time::sleep(LOOK).await;
        }
    }
}

/// Returns all rules and sets of all firewalls in the kernel.
fn everything() -> String {
    run(&["sh", "-c", "nft list ruleset; iptables-legacy-save; ip6tables-legacy-save; ipset list"])
}

fn three() -> [Entry; 3] {
    ["198.51.100.1", "198.51.100.2", "2001:db8::5"].map(block)
}

/// Runs `story` in the namespace of a test host.
fn on_a_host<F: Future<Output = ()>>(test: impl FnOnce() -> F + Send + 'static) {
    if can_run() {
        let namespaces = Namespaces::new();
        async_inside(&namespaces.host, test);
    }
}

/// Returns the commands that mount a small, full disk over the state directory.
fn full(state: &Path) -> String {
    let state = state.display();
    format!(
        "cp -a {state} {state}.copy && mount -t tmpfs -o size=256k tmpfs {state} && cp -a {state}.copy/. {state} && \
         {{ dd if=/dev/zero of={state}/filling bs=1k 2>/dev/null; true; }}"
    )
}

fn read_only(state: &Path) -> String {
    let state = state.display();
    format!("mount --bind {state} {state} && mount -o remount,ro,bind {state}")
}

#[test]
fn decisions_are_enforced_with_few_files_or_without_proc_or_run() {
    for backend in ["nftables", "iptables"] {
        for (what, shell) in [
            ("64 open files", "ulimit -n 64"),
            ("no /proc", "mount -t tmpfs none /proc"),
            ("nothing in /run", "mount -t tmpfs tmpfs /run"),
        ] {
            on_a_host(move || async move {
                eprintln!("{backend} with {what}");
                let mut host = Host::new(backend).await;
                let mut responder = host.start(shell);
                let _pushes = host.subscribed(&mut responder, &three()).await;
                host.until_effective(&responder, &three()).await;
            });
        }
    }
}

/// The ufw backend is one of those that store a schedule on disk.
#[test]
fn decisions_are_enforced_on_a_full_or_read_only_disk_with_a_warning() {
    for (what, disk) in [("a full disk", full as fn(&Path) -> String), ("a read-only disk", read_only)] {
        on_a_host(move || async move {
            eprintln!("{what}");
            let mut host = Host::new("ufw").await;
            let ufw = host.path("ufw");
            managed_hosts::write_ufw_files(&ufw).unwrap();
            let mounts = managed_hosts::ufw_mount_command(&ufw);
            let shell = format!("{mounts} && ufw --force enable && {}", disk(&host.path("state")));
            let mut responder = host.start(&shell);
            let _pushes = host.subscribed(&mut responder, &three()).await;
            host.until_effective(&responder, &three()).await;
            responder.until_logged("the schedule cannot be written").await;
            let log_text = responder.log_text();
            assert!(log_text.contains("check the disk") && log_text.contains("state/schedule"), "{log_text}");
        });
    }
}

#[test]
fn a_kernel_without_timeouts_in_sets_is_refused_with_the_reason() {
    on_a_host(|| async {
        let host = Host::new("nftables").await;
        let nft = run(&["which", "nft"]);
        // This is the output of `nft` if the kernel does not support timeouts.
        host.wrap(
            "nft",
            &format!(
                "script=$(cat); case \"$*$script\" in *timeout*) \
                 echo 'Error: Could not process rule: Operation not supported' >&2; exit 1;; esac; \
                 printf '%s' \"$script\" | {} \"$@\"",
                nft.trim()
            ),
        );
        let before = everything();
        let mut responder = host.start("true");
        let status =
            tokio::time::timeout(PATIENCE, responder.ended()).await.expect("the responder is still running");
        let log_text = responder.log_text();
        assert!(!status.success(), "{log_text}");
        let last = log_text.lines().last().unwrap();
        assert!(last.contains("cannot enforce") && last.contains("Operation not supported"), "{log_text}");
        assert_eq!(everything(), before, "incomplete rules were left");
    });
}

#[test]
fn a_killed_firewall_program_leaves_nothing_incomplete_and_is_run_again() {
    for (backend, program) in [("nftables", "nft"), ("iptables", "iptables-nft-restore")] {
        on_a_host(move || async move {
            let mut host = Host::new(backend).await;
            let real = run(&["which", program]);
            let killed = host.path("killed");
            let mut responder = host.start("true");
            let _pushes = host.subscribed(&mut responder, &three()).await;
            host.until_effective(&responder, &three()).await;
            // The wrapped program is killed in the middle of the next write.
            host.wrap(
                program,
                &format!(
                    "[ -e {killed} ] || case \"$*\" in *-f*|*--noflush*) head -c 200 >/dev/null; touch {killed}; kill -9 $$;; esac; \
                     exec {} \"$@\"",
                    real.trim(),
                    killed = killed.display()
                ),
            );
            run(&["nft", "flush", "ruleset"]);
            responder.until(|| killed.exists(), "killed").await;
            responder.until(|| everything().to_lowercase().contains("drop"), "the rules are restored").await;
            responder.until_logged("signal 9").await;
            host.until_effective(&responder, &three()).await;
        });
    }
}

/// Another program writes rules all the time, and finally removes ours.
#[test]
fn decisions_are_enforced_while_another_program_keeps_writing_rules() {
    for (backend, theirs) in [
        ("nftables", "nft add table inet others; nft add chain inet others c; nft delete table inet others"),
        (
            "iptables",
            "iptables-nft -N OTHERS; iptables-nft -A OTHERS -j RETURN; iptables-nft -F OTHERS; iptables-nft -X OTHERS",
        ),
    ] {
        on_a_host(move || async move {
            let mut host = Host::new(backend).await;
            let mut responder = host.start("true");
            let stop = host.path("stop");
            let writing =
                format!("while [ ! -e {} ]; do {theirs}; done; {theirs}; nft flush ruleset", stop.display());
            let mut others = Command::new("setpriv")
                .args(["--pdeathsig", "KILL", "sh", "-c", &writing])
                .stderr(Stdio::null())
                .spawn()
                .unwrap();
            let pushes = host.subscribed(&mut responder, &three()).await;
            let mut held = three().to_vec();
            for number in 0..40 {
                let entry = block(&format!("203.0.113.{number}"));
                send(&pushes, delta(7 + number, &entry)).await;
                held.push(entry);
            }
            send(&pushes, digest(47, &held)).await;
            let report = host.coordinator.report(|report| {
                report.effective_revision == 47
                    && report.digest_revision == 47
                    && report.not_effective.is_empty()
            });
            assert!(report.await.digest_equal);
            // The other program's last command removes all rules.
            fs::write(&stop, "").unwrap();
            assert!(others.wait().unwrap().success());
            let last = held.last().unwrap().target.to_string();
            let last = last.trim_end_matches("/32").to_owned();
            let jumps = move || {
                let now = everything();
                now.contains(&last)
                    && (now.contains("hook input") || now.contains("NETGUARD-IN"))
                    && (now.contains("table inet netguard")
                        || now.contains("-j NETGUARD-IN")
                        || now.contains("jump NETGUARD-IN"))
            };
            responder.until(jumps, "all rules are restored").await;
        });
    }
}

/// The lock of x_tables prevents all other programs from changing its rules.
#[test]
fn the_responder_reports_a_held_lock_and_waits_for_it() {
    on_a_host(|| async {
        let mut host = Host::new("iptables").await;
        run(&["iptables-legacy", "-A", "INPUT", "-p", "sctp", "-j", "DROP"]);
        let run_dir = host.path("own-run");
        fs::create_dir(&run_dir).unwrap();
        let lock = run_dir.join("xtables.lock");
        let release = host.path("release");
        let hold = format!("while [ ! -e {} ]; do sleep 0.05; done", release.display());
        let mut holder = Command::new("setpriv")
            .args(["--pdeathsig", "KILL", "flock", lock.to_str().unwrap(), "sh", "-c", &hold])
            .spawn()
            .unwrap();
        let held = || {
            !Command::new("flock").args(["-n", lock.to_str().unwrap(), "true"]).status().unwrap().success()
        };
        let deadline = Instant::now() + PATIENCE;
        while !(lock.exists() && held()) {
            assert!(Instant::now() < deadline, "the lock is not held");
            tokio::time::sleep(LOOK).await;
        }
        let mut responder = host.start(&format!("mount --bind {} /run", run_dir.display()));
        let _pushes = host.subscribed(&mut responder, &three()).await;
        let report = host.coordinator.report(|report| !report.not_effective.is_empty()).await;
        assert!(report.not_effective.iter().all(|not| not.why.contains("/run/xtables.lock")), "{report:?}");
        let log_text = responder.log_text();
        assert!(log_text.contains("fuser -v /run/xtables.lock"), "{log_text}");
        assert!(
            held() && !everything().contains("NETGUARD"),
            "the responder wrote rules although the lock was held"
        );
        fs::write(&release, "").unwrap();
        holder.wait().unwrap();
        host.until_effective(&responder, &three()).await;
        assert!(everything().contains("-j NETGUARD-IN"), "{}", everything());
    });
}
