//! Tests the responder's program in a separate namespace: stops, kills and restarts, and the commands
//! `panic`, `resume` and `uninstall`.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use crate::{
    cluster::{Ca, Coordinator, Pushes, block, enrol, part, send},
    namespaces::{Client, Namespaces, async_inside, echo, has_tools, run},
};
use netguard_testkit::{programs::program, waiting::eventually};
use std::{
    path::Path,
    process::{Child, Command, Output},
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};
use tempfile::TempDir;

const PORT: u16 = 8080;

/// A coordinator and a responder's directories, in the namespace of the thread.
pub(crate) struct Site {
    pub(crate) coordinator: Coordinator,
    directory: TempDir,
}

impl Site {
    pub(crate) async fn new() -> Self {
        let ca = Ca::new();
        let directory = tempfile::tempdir().unwrap();
        enrol(&ca, &directory.path().join("data"));
        Self { coordinator: Coordinator::start(&ca).await, directory }
    }

    pub(crate) fn data(&self) -> std::path::PathBuf {
        self.directory.path().join("data")
    }

    fn start(&self) -> Responder {
        self.start_by(&mut Command::new(program("responder")))
    }

    pub(crate) fn start_by(&self, program: &mut Command) -> Responder {
        let child = program
            .args(["run", "--backend", "nftables", "--listen-metrics", "127.0.0.1:0"])
            .args(["--coordinator", &self.coordinator.address.to_string()])
            .arg("--data-dir")
            .arg(self.data())
            .arg("--run-dir")
            .arg(self.directory.path().join("run"))
            .spawn();
        Responder(child.unwrap())
    }

    /// Runs one of the commands for an emergency stop.
    pub(crate) fn command(&self, name: &str, more: &[&str]) -> Output {
        Command::new(program("responder"))
            .arg(name)
            .arg("--data-dir")
            .arg(self.data())
            .arg("--run-dir")
            .arg(self.directory.path().join("run"))
            .args(more)
            .output()
            .unwrap()
    }

    /// Waits for the next subscription, and sends it blocks of two outside addresses.
    pub(crate) async fn block_outside(&mut self) -> Pushes {
        let (_, pushes) = self.coordinator.subscription().await;
        send(&pushes, part(1, &[block("10.77.1.9"), block("fd77:1::9")], true)).await;
        self.coordinator
            .report(|report| report.effective_revision == 1 && report.not_effective.is_empty())
            .await;
        pushes
    }
}

/// A running responder. It is killed at the end of the test.
pub(crate) struct Responder(Child);

impl Responder {
    pub(crate) fn end(&mut self, signal: &str) {
        run(&["kill", signal, &self.0.id().to_string()]);
        self.0.wait().unwrap();
    }
}

impl Drop for Responder {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Sends requests from blocked addresses one after the other until the end of the test, and counts the answers.
pub(crate) struct RepeatedRequests {
    stop: Arc<AtomicBool>,
    sent: Arc<AtomicU64>,
    answered: Arc<AtomicU64>,
    thread: Option<std::thread::JoinHandle<()>>,
}

impl RepeatedRequests {
    pub(crate) fn to([ipv4, ipv6]: [&'static str; 2], client: Client) -> Self {
        let (stop, sent, answered) = <(Arc<AtomicBool>, Arc<AtomicU64>, Arc<AtomicU64>)>::default();
        let requests =
            Self { stop: stop.clone(), sent: sent.clone(), answered: answered.clone(), thread: None };
        let thread = std::thread::spawn(move || {
            let exchanges = [("10.77.1.9", ipv4), ("fd77:1::9", ipv6)];
            let exchanges = exchanges.map(|(from, to)| client.exchange_from(from, to, PORT));
            while !stop.load(Ordering::Relaxed) {
                for exchange in &exchanges {
                    answered.fetch_add(u64::from(!exchange.is_silent()), Ordering::Relaxed);
                    sent.fetch_add(1, Ordering::Relaxed);
                }
            }
        });
        Self { thread: Some(thread), ..requests }
    }

    pub(crate) async fn wait_for_more(&self) {
        let enough = self.sent.load(Ordering::Relaxed) + 20;
        eventually("more requests were sent", || self.sent.load(Ordering::Relaxed) >= enough).await;
    }

    /// Stops, and returns the number of answers.
    pub(crate) fn finish(mut self) -> u64 {
        self.stop.store(true, Ordering::Relaxed);
        self.thread.take().unwrap().join().unwrap();
        self.answered.load(Ordering::Relaxed)
    }
}

fn ruleset() -> String {
    run(&["nft", "list", "ruleset"])
}

fn enforced() -> bool {
    ruleset().contains("table inet netguard {")
}

fn text_of(output: &Output) -> String {
    let (out, err) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    format!("{out}{err}")
}

#[test]
fn no_packet_passes_while_the_responder_is_killed_stopped_and_restarted() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    // The host's gateway is never blocked, so another address is used.
    namespaces.more_outside(9..=9);
    echo(&namespaces.host, PORT);
    let client = Client { namespace: namespaces.outside.clone(), patience: Duration::from_millis(5) };
    assert!(
        Client { patience: Duration::from_secs(2), ..client.clone() }
            .exchange_from("10.77.1.9", "10.77.1.1", PORT)
            .works()
    );
    async_inside(&namespaces.host, move || async move {
        let mut site = Site::new().await;
        let mut responder = site.start();
        let first = site.block_outside().await;
        let requests = RepeatedRequests::to(["10.77.1.1", "fd77:1::1"], client);
        requests.wait_for_more().await;
        responder.end("-KILL");
        requests.wait_for_more().await;
        // A restart changes no rules, neither before nor after the connection to the cluster.
        let mut responder = site.start();
        let second = site.block_outside().await;
        requests.wait_for_more().await;
        responder.end("-TERM");
        requests.wait_for_more().await;
        assert!(enforced());
        drop((first, second));
        assert_eq!(requests.finish(), 0, "a packet of a blocked address was answered");
    });
}

#[test]
fn panic_removes_all_rules_until_resume() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    async_inside(&namespaces.host, || async {
        let mut site = Site::new().await;
        let mut responder = site.start();
        let pushes = site.block_outside().await;
        assert!(enforced());
        let started = Instant::now();
        let panic = site.command("panic", &[]);
        println!("panic took {:?}: {}", started.elapsed(), text_of(&panic));
        assert!(panic.status.success() && !enforced(), "{}", text_of(&panic));
        // The running responder reports that enforcement is off, and does not restore the rules.
        let report = site
            .coordinator
            .report(|report| report.not_effective.iter().any(|not| not.why.contains("switched off")))
            .await;
        assert_eq!(report.not_effective.len(), 2);
        assert!(report.drift.is_empty(), "no other program has changed the firewall: {:?}", report.drift);
        assert!(!enforced());
        // A newly started responder does not restore them either, even after a reboot removed the mark in the
        // kernel.
        responder.end("-TERM");
        run(&["nft", "flush", "ruleset"]);
        drop(pushes);
        let mut responder = site.start();
        let (_, pushes) = site.coordinator.subscription().await;
        send(&pushes, part(1, &[block("10.77.1.9")], true)).await;
        site.coordinator.report(|report| !report.not_effective.is_empty()).await;
        assert!(!enforced());
        let resume = site.command("resume", &[]);
        assert!(resume.status.success(), "{}", text_of(&resume));
        site.coordinator.report(|report| report.not_effective.is_empty()).await;
        eventually("the rules are restored", enforced).await;

        responder.end("-TERM");
        assert!(enforced());
        let uninstall = site.command("uninstall", &[]);
        assert!(uninstall.status.success(), "{}", text_of(&uninstall));
        assert_eq!(ruleset(), "", "rules were left after the uninstallation");
        assert!(site.data().join("identity").exists() && !site.data().join("off").exists());
        assert!(site.command("uninstall", &["--purge"]).status.success());
        assert!(!site.data().exists());
    });
}

#[test]
fn panic_works_without_a_disk_and_reports_missing_permissions() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    async_inside(&namespaces.host, || async {
        let panic = |command_line: &[&str]| {
            let (program, more) = command_line.split_first().unwrap();
            let mut command = Command::new(program);
            command.args(more).args([
                "panic",
                "--data-dir",
                "/nonexistent/data",
                "--run-dir",
                "/proc/nowhere",
            ]);
            command.output().unwrap()
        };
        run(&["nft", "add table inet netguard"]);
        let refused = panic(&["setpriv", "--bounding-set=-net_admin", &program("responder")]);
        assert!(
            !refused.status.success() && text_of(&refused).contains("CAP_NET_ADMIN"),
            "{}",
            text_of(&refused)
        );
        assert!(enforced() || ruleset().contains("table inet netguard"));
        let done = panic(&[&program("responder")]);
        assert!(done.status.success() && ruleset().contains("netguard_off"), "{}", text_of(&done));
        assert!(!Path::new("/nonexistent").exists());
    });
}
