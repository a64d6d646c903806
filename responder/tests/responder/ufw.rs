//! Tests the ufw backend with a real ufw, in separate network and mount namespaces.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]
#![allow(clippy::print_stdout, reason = "the measured numbers are printed")]

use crate::namespaces::{
    Client, Exchange, Namespaces, SERVICES, async_inside, count_answers_during, echo, has_tools_and, run,
};
use netguard_responder::{
    backend::{Backend as _, BackendError, Treatment, Ufw},
    conformance::{
        self, apply_desired, block, desired, managed_hosts, now, seconds_from_now, shield, throttle,
    },
};
use netguard_testkit::programs::program;
use std::{
    path::{Path, PathBuf},
    time::{Duration, Instant},
};
use tempfile::TempDir;

const PORT: u16 = 7778;
fn can_run() -> bool {
    has_tools_and(&["ufw", "iptables", "ipset", "unshare"])
}

/// A host with its own ufw files, as Debian ships them except that all traffic is accepted.
#[derive(Debug)]
struct Host {
    namespace: String,
    directory: TempDir,
}

impl Host {
    fn new(namespaces: &Namespaces) -> Self {
        let directory = tempfile::tempdir().unwrap();
        managed_hosts::write_ufw_files(directory.path()).unwrap();
        Self { namespace: namespaces.host.clone(), directory }
    }

    fn path(&self, file: &str) -> PathBuf {
        self.directory.path().join(file)
    }

    fn ufw(&self, arguments: &[&str]) -> String {
        self.shell(&format!("ufw {}", arguments.join(" ")))
    }

    /// Runs a command with this host's files in `/etc/ufw`.
    fn shell(&self, command: &str) -> String {
        let script = format!("{} && {command}", managed_hosts::ufw_mount_command(self.directory.path()));
        run(&[
            "ip",
            "netns",
            "exec",
            &self.namespace,
            "unshare",
            "-m",
            "--propagation",
            "private",
            "sh",
            "-c",
            &script,
        ])
    }

    fn backend(&self) -> Ufw {
        self.backend_with(Treatment::default())
    }

    fn backend_with(&self, treatment: Treatment) -> Ufw {
        Ufw::new(treatment, &self.path("state"))
            .at_root(self.directory.path())
            .with_responder(&Path::new(&program("responder")).canonicalize().unwrap())
    }

    /// Returns the mode and the content of all ufw files.
    fn files(&self) -> String {
        run(&[
            "sh",
            "-c",
            &format!(
                "cd {} && stat -c '%n %a' * && cat *.rules *.init *.conf",
                self.path("etc/ufw").display()
            ),
        ])
    }

    /// Returns all rules, chains and sets, without counters.
    fn kernel(&self) -> String {
        self.shell(
            "for each in iptables ip6tables; do $each-save | grep -e '^-' -e '^:[^ ]* - ' | sed 's/ \\[.*//'; done; \
             ipset list -n",
        )
    }

    /// Removes all rules and sets from the kernel, as a reboot does. The files stay.
    fn reboot(&self) {
        self.shell(
            "for each in iptables ip6tables; do for table in raw mangle filter; do \
             $each -t $table -F; $each -t $table -X; done; done; ipset destroy",
        );
    }
}

/// A client that sends requests in quick succession.
fn quick(namespaces: &Namespaces) -> Client {
    Client { patience: Duration::from_millis(5), ..outside(namespaces) }
}

fn outside(namespaces: &Namespaces) -> Client {
    Client { namespace: namespaces.outside.clone(), patience: Duration::from_millis(300) }
}

/// Compares two texts, and prints only the additional lines if they differ.
fn assert_same(after: &str, before: &str) {
    let left: Vec<_> = after.lines().filter(|line| !before.contains(line)).collect();
    assert!(after == before, "rules or files differ after the flush: {left:#?}");
}

#[test]
fn ufw_conforms_and_is_cleaned_completely() {
    if !can_run() {
        return;
    }
    let namespaces = Namespaces::new();
    let host = Host::new(&namespaces);
    let disabled = host.backend();
    let refused = async_inside(&namespaces.host, || async move { { disabled }.survey(now()).await });
    assert!(matches!(refused, Err(BackendError::NotRunning { service: "ufw", .. })), "{refused:?}");
    host.ufw(&["--force", "enable"]);
    let (files, kernel) = (host.files(), host.kernel());

    let mut backend = host.backend();
    async_inside(&namespaces.host, || async move {
        conformance::suite(&mut backend).await;
        let wanted =
            [(block("192.0.2.1"), seconds_from_now(60)), (shield("10.77.1.1", 80), seconds_from_now(60))];
        apply_desired(&mut backend, &desired(&wanted)).await;
    });
    assert!(host.files().contains("# BEGIN netguard mode 640"));
    assert_ne!(host.kernel(), kernel);
    let mut backend = host.backend();
    async_inside(&namespaces.host, || async move { backend.flush().await.unwrap() });
    assert_same(&host.files(), &files);
    assert_same(&host.kernel(), &kernel);
    assert!(!host.path("state/schedule").exists());
}

#[test]
fn no_packet_passes_during_reloads_and_blocks_are_restored_after_a_reboot() {
    if !can_run() {
        return;
    }
    let namespaces = Namespaces::new();
    let host = Host::new(&namespaces);
    host.ufw(&["--force", "enable"]);
    echo(&namespaces.host, PORT);
    echo(&namespaces.inside, PORT);
    let client = outside(&namespaces);
    let mut open: Vec<_> = SERVICES.iter().map(|service| client.tcp(service, PORT).unwrap()).collect();
    let exchanges: Vec<_> = SERVICES.iter().map(|service| client.udp(service, PORT)).collect();
    assert!(exchanges.iter().all(Exchange::works));

    let until = seconds_from_now(300);
    let mut backend = host.backend();
    async_inside(&namespaces.host, move || async move {
        let sources = ["10.77.1.2", "fd77:1::/64", "198.51.100.7"];
        let mut wanted: Vec<_> = sources.map(|source| (block(source), until)).into();
        wanted.push((throttle("192.0.2.0/24"), seconds_from_now(12)));
        apply_desired(&mut backend, &desired(&wanted)).await;
    });
    // The responder has ended, as after a crash. Established connections are cut too, although ufw accepts
    // them.
    assert!(open.iter_mut().all(|open| open.is_cut()), "an open connection still works");
    assert!(exchanges.iter().all(Exchange::is_silent), "a UDP exchange still works");
    assert!(SERVICES.iter().all(|service| client.tcp(service, PORT).is_none()));

    let (requests, replies) = count_answers_during(&quick(&namespaces), PORT, || {
        host.ufw(&["reload"]);
        host.ufw(&["disable"]);
        host.ufw(&["--force", "enable"]);
    });
    println!("{replies} of {requests} packets were answered while ufw reloaded, was disabled and enabled");
    assert_eq!(replies, 0);
    assert!(requests > 20, "{requests}");

    host.ufw(&["disable"]);
    host.reboot();
    assert!(client.tcp(SERVICES[0], PORT).is_some(), "rules were left after the reboot");
    let expired = Instant::now() + Duration::from_secs(60);
    while now() < until.saturating_sub(Duration::from_secs(288)) {
        assert!(Instant::now() < expired);
        std::thread::yield_now();
    }
    // Without a running responder, ufw's start restores the elements that have not expired.
    host.ufw(&["--force", "enable"]);
    assert!(
        SERVICES.iter().all(|service| client.tcp(service, PORT).is_none()),
        "not blocked after the reboot"
    );
    let mut backend = host.backend();
    async_inside(&namespaces.host, move || async move {
        let survey = backend.survey(now()).await.unwrap();
        assert_eq!((survey.repaired.len(), survey.actual.elements.len()), (0, 3), "{survey:?}");
        for expires_at in survey.actual.elements.values() {
            let off = expires_at.since(until).max(until.since(*expires_at));
            assert!(off <= Duration::from_secs(10), "off by {off:?}");
        }
        backend.flush().await.unwrap();
    });
    assert!(
        SERVICES.iter().all(|service| client.tcp(service, PORT).is_some()),
        "connections are accepted again"
    );
}

#[test]
fn changes_to_the_hook_are_repaired_and_a_failing_hook_does_not_stop_ufw() {
    if !can_run() {
        return;
    }
    let namespaces = Namespaces::new();
    let host = Host::new(&namespaces);
    host.ufw(&["--force", "enable"]);
    let init = host.path("etc/ufw/before.init");
    let mut backend = host.backend().with_responder(Path::new("/bin/false"));
    async_inside(&namespaces.host, move || async move {
        apply_desired(&mut backend, &desired(&[(block("192.0.2.1"), seconds_from_now(60))])).await;
        assert!(!backend.changed_by_others().await);
        run(&["install", "-m", "640", "/usr/share/ufw/before.init", init.to_str().unwrap()]);
        assert!(backend.changed_by_others().await);
        let survey = backend.survey(now()).await.unwrap();
        assert!(survey.repaired.len() == 1 && survey.repaired[0].contains("before.init"), "{survey:?}");
        assert!(!backend.changed_by_others().await);
    });
    assert!(host.ufw(&["reload"]).contains("reloaded"));
    assert!(host.ufw(&["status"]).contains("Status: active"));
}

mod long {
    use super::*;
    use crate::decoys;

    #[test]
    fn blocked_sources_reach_only_decoys_with_ufw() {
        if !can_run() {
            return;
        }
        let namespaces = Namespaces::new();
        let host = Host::new(&namespaces);
        host.ufw(&["--force", "enable"]);
        decoys::check(&namespaces, &decoys::alter_iptables("iptables -w"), |it| host.backend_with(it));
    }
}
