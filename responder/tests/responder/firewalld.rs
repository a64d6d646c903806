//! Tests the firewalld backend beside a real firewalld in separate namespaces.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]
#![allow(clippy::print_stdout, reason = "the measured numbers are printed")]

use crate::namespaces::{
    self, Client, Namespaces, SERVICES, async_inside, count_answers_during, echo, has_tools_and, run,
};
use netguard_responder::{
    backend::{Backend as _, BackendError, Firewalld, Treatment},
    conformance::{
        self, apply_desired, block, desired, managed_hosts, now, seconds_from_now, shield, throttle,
    },
};
use std::{
    fs,
    path::Path,
    process::{Child, Command, Stdio},
    time::{Duration, Instant},
};
use tempfile::TempDir;

const PORT: u16 = 7777;
fn can_run() -> bool {
    has_tools_and(&["firewalld", "dbus-daemon", "unshare"])
}

/// A process that is killed at the end of the test.
#[derive(Debug)]
struct Ended(Child);

impl Drop for Ended {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// A message bus and firewalld in a namespace, with a configuration that accepts everything.
#[derive(Debug)]
struct Daemon {
    namespace: String,
    directory: TempDir,
    firewalld: Option<Ended>,
    _bus: Ended,
}

impl Daemon {
    fn start(namespaces: &Namespaces, firewall_backend: &str) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let socket = directory.path().join("bus");
        managed_hosts::write_firewalld_files(directory.path(), firewall_backend).unwrap();
        let bus = Command::new("dbus-daemon")
            .arg(format!("--config-file={}", directory.path().join("bus.conf").display()))
            .args(["--nofork", "--nopidfile"])
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let mut daemon =
            Self { namespace: namespaces.host.clone(), directory, firewalld: None, _bus: Ended(bus) };
        daemon.wait("the bus", || socket.exists());
        daemon.start_firewalld();
        daemon
    }

    fn bus(&self) -> String {
        format!("unix:path={}", self.directory.path().join("bus").display())
    }

    fn backend(&self) -> Firewalld {
        self.backend_with(Treatment::default())
    }

    fn backend_with(&self, treatment: Treatment) -> Firewalld {
        Firewalld::new(treatment, &self.directory.path().join("state")).at_bus(&self.bus())
    }

    fn start_firewalld(&mut self) {
        let script = format!(
            "{} && exec firewalld --nofork --nopid >{} 2>&1",
            managed_hosts::firewalld_mount_command(self.directory.path()),
            self.directory.path().join("log").display()
        );
        let child = Command::new("ip")
            .args(["netns", "exec", &self.namespace, "unshare", "-m", "--propagation", "private"])
            .args(["sh", "-c", &script])
            .env("DBUS_SYSTEM_BUS_ADDRESS", self.bus())
            .stdin(Stdio::null())
            .spawn()
            .unwrap();
        self.firewalld = Some(Ended(child));
        self.wait("firewalld", || self.command(&["--state"]).is_ok());
    }

    /// Kills firewalld, so that it cannot clean up.
    fn kill_firewalld(&mut self) {
        self.firewalld = None;
    }

    /// Stops firewalld as `systemctl stop` does.
    fn stop_firewalld(&mut self) {
        let mut firewalld = self.firewalld.take().unwrap();
        run(&["kill", &firewalld.0.id().to_string()]);
        firewalld.0.wait().unwrap();
    }

    fn command(&self, arguments: &[&str]) -> Result<String, String> {
        let output = Command::new("ip")
            .args(["netns", "exec", &self.namespace, "firewall-cmd"])
            .args(arguments)
            .env("DBUS_SYSTEM_BUS_ADDRESS", self.bus())
            .output()
            .unwrap();
        if output.status.success() {
            Ok(String::from_utf8(output.stdout).unwrap())
        } else {
            Err(String::from_utf8(output.stderr).unwrap())
        }
    }

    fn wait(&self, expected: &str, condition: impl Fn() -> bool) {
        let deadline = Instant::now() + Duration::from_secs(60);
        while !condition() {
            let log = fs::read_to_string(self.directory.path().join("log")).unwrap_or_default();
            assert!(Instant::now() < deadline, "{expected} did not start: {log}");
            std::thread::yield_now();
        }
    }
}

/// A client that sends requests in quick succession.
fn quick(namespaces: &Namespaces) -> Client {
    Client { patience: Duration::from_millis(5), ..outside(namespaces) }
}

fn outside(namespaces: &Namespaces) -> Client {
    Client { namespace: namespaces.outside.clone(), patience: Duration::from_millis(300) }
}

fn ruleset(namespaces: &Namespaces) -> String {
    run(&["ip", "netns", "exec", &namespaces.host, "nft", "-s", "list", "ruleset"])
}

#[test]
fn firewalld_conforms() {
    if !can_run() {
        return;
    }
    let namespaces = Namespaces::new();
    let daemon = Daemon::start(&namespaces, "nftables");
    let before = ruleset(&namespaces);
    let mut backend = daemon.backend();
    async_inside(&namespaces.host, || async move {
        conformance::suite(&mut backend).await;
        apply_desired(
            &mut backend,
            &desired(&[
                (block("192.0.2.1"), seconds_from_now(60)),
                (shield("10.77.1.1", 80), seconds_from_now(60)),
            ]),
        )
        .await;
        backend.flush().await.unwrap();
    });
    assert_eq!(ruleset(&namespaces), before, "rules were left after the flush");
    assert!(!daemon.directory.path().join("state/schedule").exists());
    assert_eq!(daemon.command(&["--state"]).unwrap().trim(), "running");
}

fn no_packet_passes_during_reloads_and_restarts(firewall_backend: &str) {
    if !can_run() {
        return;
    }
    let namespaces = Namespaces::new();
    let mut daemon = Daemon::start(&namespaces, firewall_backend);
    echo(&namespaces.host, PORT);
    echo(&namespaces.inside, PORT);
    let client = outside(&namespaces);
    let mut open: Vec<_> = SERVICES.iter().map(|service| client.tcp(service, PORT).unwrap()).collect();
    let exchanges: Vec<_> = SERVICES.iter().map(|service| client.udp(service, PORT)).collect();
    assert!(exchanges.iter().all(namespaces::Exchange::works));

    let mut backend = daemon.backend();
    let sources = ["10.77.1.2", "fd77:1::/64"];
    let wanted = move || desired(&sources.map(|source| (block(source), seconds_from_now(300))));
    let mut backend = async_inside(&namespaces.host, move || async move {
        apply_desired(&mut backend, &wanted()).await;
        backend
    });
    // Established connections are cut too, although firewalld accepts them before any zone.
    assert!(open.iter_mut().all(|open| open.is_cut()), "an open connection still works");
    assert!(exchanges.iter().all(namespaces::Exchange::is_silent), "a UDP exchange still works");
    assert!(SERVICES.iter().all(|service| client.tcp(service, PORT).is_none()));

    let (requests, replies) = count_answers_during(&quick(&namespaces), PORT, || {
        for command in ["--reload", "--complete-reload"] {
            daemon.command(&[command]).unwrap();
        }
        daemon.stop_firewalld();
        daemon.start_firewalld();
        daemon.kill_firewalld();
        daemon.start_firewalld();
    });
    println!(
        "{firewall_backend}: {replies} of {requests} packets were answered while firewalld reloaded and restarted"
    );
    assert_eq!(replies, 0);
    assert!(requests > 20, "{requests}");
    backend = async_inside(&namespaces.host, move || async move {
        let survey = backend.survey(now()).await.unwrap();
        assert_eq!(survey.repaired, [""; 0]);
        assert_eq!(survey.actual.elements.len(), 2);
        apply_desired(&mut backend, &desired(&[])).await;
        backend
    });
    assert!(
        SERVICES.iter().all(|service| client.tcp(service, PORT).is_some()),
        "connections are accepted again"
    );
    async_inside(&namespaces.host, move || async move { backend.flush().await.unwrap() });
}

#[test]
fn no_packet_passes_while_firewalld_on_nftables_reloads_and_restarts() {
    no_packet_passes_during_reloads_and_restarts("nftables");
}

#[test]
fn no_packet_passes_while_firewalld_on_iptables_reloads_and_restarts() {
    no_packet_passes_during_reloads_and_restarts("iptables");
}

#[test]
fn reloads_and_stops_of_firewalld_are_noticed() {
    if !can_run() {
        return;
    }
    let namespaces = Namespaces::new();
    let mut daemon = Daemon::start(&namespaces, "nftables");
    async_inside(&namespaces.host.clone(), || async move {
        let mut backend = daemon.backend();
        apply_desired(&mut backend, &desired(&[(throttle("192.0.2.0/24"), seconds_from_now(60))])).await;
        let after_signal = |backend: Firewalld| async move {
            let mut backend = backend;
            tokio::time::timeout(Duration::from_secs(60), backend.wait_for_change())
                .await
                .expect("no signal arrived");
            assert!(backend.changed_by_others().await);
            backend.survey(now()).await.unwrap();
            backend
        };
        daemon.command(&["--reload"]).unwrap();
        backend = after_signal(backend).await;
        daemon.stop_firewalld();
        backend = after_signal(backend).await;
        assert_eq!(
            backend.survey(now()).await.unwrap().actual.elements.len(),
            1,
            "the element stays without firewalld"
        );

        let refused = daemon.backend().survey(now()).await;
        assert!(matches!(refused, Err(BackendError::NotRunning { service: "firewalld", .. })), "{refused:?}");
        let without_bus = Firewalld::new(Treatment::default(), Path::new("/nonexistent"))
            .at_bus("unix:path=/nonexistent/bus");
        let refused = { without_bus }.survey(now()).await;
        assert!(
            matches!(&refused, Err(error @ BackendError::NoMessageBus(_)) if error.to_string().contains("dbus"))
        );

        daemon.start_firewalld();
        after_signal(backend).await.flush().await.unwrap();
    });
}

#[test]
fn after_a_reboot_current_elements_are_restored_without_the_cluster() {
    if !can_run() {
        return;
    }
    let namespaces = Namespaces::new();
    let daemon = Daemon::start(&namespaces, "nftables");
    async_inside(&namespaces.host.clone(), || async move {
        let mut backend = daemon.backend();
        let wanted =
            [(block("192.0.2.1"), seconds_from_now(300)), (throttle("2001:db8::/48"), seconds_from_now(12))];
        apply_desired(&mut backend, &desired(&wanted)).await;
        drop(backend);
        // A reboot loses the kernel's state and keeps the disk.
        run(&["nft", "delete", "table", "inet", "netguard"]);
        let deadline = Instant::now() + Duration::from_secs(60);
        while now() < wanted[1].1 {
            assert!(Instant::now() < deadline);
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        let mut backend = daemon.backend();
        let survey = backend.survey(now()).await.unwrap();
        assert_eq!(survey.actual.elements.keys().collect::<Vec<_>>(), [&wanted[0].0]);
        assert!(survey.repaired.iter().any(|what| what.contains("restored from the schedule")), "{survey:?}");
        backend.flush().await.unwrap();
        assert!(daemon.backend().survey(now()).await.unwrap().actual.elements.is_empty());
    });
}

mod long {
    use super::*;
    use crate::decoys;

    #[test]
    fn blocked_sources_reach_only_decoys_with_firewalld() {
        if !can_run() {
            return;
        }
        let namespaces = Namespaces::new();
        let daemon = Daemon::start(&namespaces, "nftables");
        decoys::check(&namespaces, decoys::ALTER_NFTABLES, |it| daemon.backend_with(it));
    }
}
