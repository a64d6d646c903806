//! Tests what happens at the next boot to rules that Debian's netfilter-persistent saved while ours were in
//! force.

use crate::{
    iptables::{VARIANTS, enforcing, has_tools, programs},
    namespaces::{Namespaces, async_inside},
};
use netguard_responder::{
    backend::iptables::Variant,
    conformance::{apply_desired, block, desired, seconds_from_now, shield},
};
use netguard_testkit::{programs::program, requirements::can_run};
use std::{
    path::{Path, PathBuf},
    process::{Command, Output},
};
use tempfile::TempDir;

/// The part of a host's disk that matters here: `/etc/iptables` survives a boot.
struct Disk {
    directory: TempDir,
    variant: Variant,
}

impl Disk {
    fn new(variant: Variant) -> Self {
        let directory = tempfile::tempdir().unwrap();
        std::fs::create_dir(directory.path().join("iptables")).unwrap();
        Self { directory, variant }
    }

    fn saved(&self, name: &str) -> String {
        std::fs::read_to_string(self.directory.path().join("iptables").join(name)).unwrap_or_default()
    }

    /// Runs a script on the host, with netfilter-persistent and these of its plugins installed, and with this
    /// iptables variant as `iptables`.
    fn run(&self, namespaces: &Namespaces, plugins: &[&str], script: &str) -> Output {
        let [v4, v6] = programs(self.variant);
        let root = self.directory.path().display();
        let tools = tools().display().to_string();
        let packaged =
            Path::new(env!("CARGO_MANIFEST_DIR")).join("../packaging/netfilter-persistent/12-netguard");
        let packaged = packaged.display();
        let (plugins, plugin_dir) = (plugins.join(" "), "/usr/share/netfilter-persistent/plugins.d");
        let responder = program("responder");
        let commands = format!(
            "mount -t tmpfs tmpfs /run; mkdir -p {root}/over; mount -t tmpfs tmpfs {root}/over
             for part in etc usr; do
                 mkdir {root}/over/$part {root}/over/$part-work
                 mount -t overlay overlay -o \
                     lowerdir=/$part,upperdir={root}/over/$part,workdir={root}/over/$part-work /$part
                 cp -a {tools}/$part/. /$part
             done
             mkdir -p /etc/iptables; mount --bind {root}/iptables /etc/iptables
             cp {packaged} {plugin_dir}; ln -sf {responder} /usr/bin/netguard-responder
             for plugin in {plugin_dir}/*; do
                 case ' {plugins} ' in *\" ${{plugin##*/}} \"*) ;; *) rm $plugin ;; esac
             done
             for command in '' -save -restore; do
                 ln -sfn /usr/sbin/{v4}$command /etc/alternatives/iptables$command
                 ln -sfn /usr/sbin/{v6}$command /etc/alternatives/ip6tables$command
             done
             {script}"
        );
        let arguments = ["netns", "exec", &namespaces.host, "unshare", "--mount", "sh", "-ec", &commands];
        Command::new("ip").args(arguments).output().unwrap()
    }

    fn expect(&self, namespaces: &Namespaces, plugins: &[&str], script: &str) -> String {
        let output = self.run(namespaces, plugins, script);
        assert!(output.status.success(), "{script}: {}", text_of(&output));
        text_of(&output)
    }
}

fn text_of(output: &Output) -> String {
    format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr))
}

fn tools() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../target/tools/persistent")
}

fn has_persistent() -> bool {
    let installed = tools().join("usr/sbin/netfilter-persistent").exists();
    can_run(installed, "netfilter-persistent is missing: run scripts/setup/unpack.sh persistent")
        && has_tools()
}

/// A host where NetGuard enforces decisions. It also has rules of its own, one of which uses one of our sets.
fn host_with_rules(variant: Variant) -> Namespaces {
    let namespaces = Namespaces::new();
    async_inside(&namespaces.host, move || async move {
        let wanted =
            [(block("192.0.2.1"), seconds_from_now(600)), (shield("10.77.2.2", 80), seconds_from_now(600))];
        apply_desired(&mut enforcing(variant), &desired(&wanted)).await;
    });
    let [v4, v6] = programs(variant);
    crate::iptables::on_host(
        &namespaces,
        &format!(
            "{v4} -w -A INPUT -p tcp --dport 22 -j ACCEPT; {v4} -w -P INPUT DROP; {v6} -w -P FORWARD DROP; \
             {v4} -w -A FORWARD -m set --match-set netguard-block4 src -j DROP"
        ),
    );
    namespaces
}

const RULES: [&str; 2] = ["15-ip4tables", "25-ip6tables"];
const RULES_AND_OURS: [&str; 3] = ["12-netguard", "15-ip4tables", "25-ip6tables"];
const RULES_AND_SETS: [&str; 3] = ["10-ipset", "15-ip4tables", "25-ip6tables"];

/// Whether a host has loaded its own rules.
fn came_up(namespaces: &Namespaces, variant: Variant) -> bool {
    let [v4, v6] = programs(variant);
    let rules = crate::iptables::on_host(namespaces, &format!("{v4}-save; {v6}-save"));
    rules.contains(":INPUT DROP") && rules.contains("--dport 22 -j ACCEPT") && rules.contains(":FORWARD DROP")
}

#[test]
fn saved_rules_load_at_boot_if_our_sets_are_created_before() {
    if !has_persistent() {
        return;
    }
    for variant in VARIANTS {
        let disk = Disk::new(variant);
        disk.expect(&host_with_rules(variant), &RULES, "netfilter-persistent save");
        assert!(disk.saved("rules.v4").contains("--match-set netguard-sent4"));

        // All sets are lost in a boot.
        let without = Namespaces::new();
        disk.run(&without, &RULES, "netfilter-persistent start");
        assert!(!came_up(&without, variant), "the rules load without our sets");

        let by_unit = Namespaces::new();
        disk.expect(&by_unit, &RULES, "netguard-responder restore-sets; netfilter-persistent start");
        assert!(came_up(&by_unit, variant));

        let by_plugin = Namespaces::new();
        disk.expect(&by_plugin, &RULES_AND_OURS, "netfilter-persistent start");
        assert!(came_up(&by_plugin, variant));
        // The responder accepts the sets that were created at boot.
        async_inside(&by_plugin.host, move || async move {
            use netguard_responder::{backend::Backend as _, conformance::now};
            let survey = enforcing(variant).survey(now()).await.unwrap();
            let replaced = survey
                .repaired
                .iter()
                .any(|what| what.contains("another type") || what.contains("properties"));
            assert!(!replaced, "{:?}", survey.repaired);
        });
        assert!(came_up(&by_plugin, variant));
    }
}

#[test]
fn saved_sets_load_although_ours_were_created_before() {
    if !has_persistent() {
        return;
    }
    let disk = Disk::new(Variant::Legacy);
    let before = host_with_rules(Variant::Legacy);
    crate::iptables::on_host(
        &before,
        "ipset create zzz hash:ip; iptables-legacy -w -A FORWARD -m set --match-set zzz src -j DROP",
    );
    disk.expect(&before, &RULES_AND_SETS, "netfilter-persistent save");
    assert!(disk.saved("ipsets").contains("create netguard-block4"));
    let after = Namespaces::new();
    disk.expect(&after, &RULES_AND_SETS, "netguard-responder restore-sets; netfilter-persistent start");
    assert!(came_up(&after, Variant::Legacy));
}

#[test]
fn after_an_uninstallation_saved_rules_load_without_netguard() {
    if !has_persistent() {
        return;
    }
    for variant in VARIANTS {
        let disk = Disk::new(variant);
        let namespaces = host_with_rules(variant);
        disk.expect(&namespaces, &RULES_AND_SETS, "netfilter-persistent save");
        let [v4, _] = programs(variant);
        let output = disk.expect(
            &namespaces,
            &RULES,
            &format!(
                "{v4} -w -D FORWARD -m set --match-set netguard-block4 src -j DROP
                 netguard-responder uninstall --data-dir /nonexistent --run-dir /run/ng-test-$$"
            ),
        );
        assert!(output.contains("/etc/iptables/rules.v4: saved rules"), "{output}");
        assert!(
            !disk.saved("rules.v4").contains("-j NETGUARD") && !disk.saved("ipsets").contains("netguard-")
        );
        let after = Namespaces::new();
        disk.expect(&after, &RULES, "netfilter-persistent start");
        assert!(came_up(&after, variant));
    }
}

#[test]
fn panic_empties_sets_that_other_rules_use_and_reports_them() {
    if !has_tools() {
        return;
    }
    for variant in VARIANTS {
        let namespaces = host_with_rules(variant);
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path().display();
        let responder = program("responder");
        let output = crate::iptables::on_host(
            &namespaces,
            &format!("{responder} panic --data-dir {root}/data --run-dir {root}/run"),
        );
        assert!(output.contains("netguard-block4 were emptied"), "{output}");
        let sets = crate::iptables::on_host(&namespaces, "ipset save");
        assert!(sets.starts_with("create netguard-block4 ") && sets.lines().count() == 1, "{sets}");
    }
}
