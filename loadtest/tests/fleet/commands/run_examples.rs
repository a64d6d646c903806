//! Runs the commands for admins in README.md and the written pages in their order, page by page, on a real fleet.
//! The examples in the help of the programs are independent of each other and are not run.

use super::{lines, pages, settings};
use anyhow::{Context as _, ensure};
use clap::CommandFactory as _;
use netguard_lab::{
    fleet::{Binaries, Fleet, Telemetry},
    world::{World, in_world_with_hosts},
};
use netguard_testkit::requirements::has_root;
use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    path::Path,
    process::{Command, Output},
};

/// Creates lists, rules and a key that the examples read, and a person whom they name.
const SETUP: &str = "
    mkdir -p crowdsec/scenarios/acme; ln -s crowdsec hub
    printf 'type: trigger\\nname: acme/door\\nfilter: \"true\"\\ngroupby: evt.Meta.source_ip\\n' > crowdsec/scenarios/acme/door.yaml
    ipset create bad hash:ip; ipset add bad 192.0.2.66
    nft 'add table inet filter; add set inet filter blocked { type ipv4_addr; }'
    nft 'add element inet filter blocked { 192.0.2.67 }'
    echo 192.0.2.68 | tee attacks.csv > drop.txt
    echo 192.0.2.70 > offices.txt
    echo 192.168.1.50 > trial.txt
    printf '%064d\\n' 7 > backup.key
    netguard-admin people add alice --role owner
    ";

/// Creates the objects that the examples are about, whatever the previous page has done.
const SETUP_FOR_EACH_PAGE: &str = "
    for address in 203.0.113.7 203.0.113.8; do
        netguard-admin allowlist remove $address || true
        netguard-admin block $address --reason 'for the examples'
    done
    ";

/// A replacement for CrowdSec's tool that reports one banned address.
const CSCLI_SCRIPT: &str = r#"#!/bin/sh
echo '[{"id": 1, "created_at": "2026-01-01T00:00:00Z", "events_count": 6, "scenario": "crowdsecurity/ssh-bf",
  "source": {"ip": "192.0.2.69", "scope": "Ip", "value": "192.0.2.69"}, "decisions": [{"id": 1, "origin": "crowdsec",
  "type": "ban", "scope": "Ip", "value": "192.0.2.69", "duration": "3h59m", "scenario": "crowdsecurity/ssh-bf"}]}]'
"#;

/// Lines that begin with these words are run. Others are output, or commands of other programs.
const COMMANDS_TO_RUN: [&str; 4] = ["netguard-admin ", "ipset ", "nft ", "cscli "];

/// Commands that run until they are interrupted.
const ENDLESS: [&str; 2] = ["netguard-admin top", "netguard-admin watch"];

/// These commands need a dead coordinator and a new one, a relay, an alert, or a witness of the audit trail.
/// `an_owner_replaces_a_dead_coordinator_in_one_step` and the tests of the relay, the ledger and the audit trail
/// cover them.
const TESTED_ELSEWHERE: [&str; 29] = [
    // These need Kubernetes, and `make kube-test` runs them.
    "netguard-admin log",
    "netguard-admin proxy-config traefik --kubernetes",
    "netguard-admin proxy-config traefik --helm-values",
    // This needs a second machine with sshd.
    "netguard-admin token create | ssh ",
    // Only `netguard` has these options, and `make servers-test` runs them.
    "netguard-admin services --test",
    "netguard-admin services --allow-reading",
    // Only `netguard` has this command, and its own tests run it.
    "netguard-admin suspects trace ",
    // The other examples need the host.
    "netguard-admin hosts remove ",
    "netguard-admin hosts rename ",
    // No test fetches from a publisher.
    "netguard-admin feeds add spamhaus-drop",
    "netguard-admin feeds add cloudflare",
    "netguard-admin feeds add uptimerobot",
    "netguard-admin policy set 'trusted.monitoring=[uptimerobot]'",
    // These need a name server, or a current database of locations.
    "netguard-admin allowlist add office.example.org",
    "netguard-admin policy set access.ssh.mode=enforce",
    "netguard-admin coordinators replace ",
    "netguard-admin outputs ",
    "netguard-admin alerts remove-channel ",
    "netguard-admin relays ",
    "netguard-admin alerts show ",
    "netguard-admin alerts acknowledge ",
    "netguard-admin alerts resolve ",
    "netguard-admin alerts test ",
    "netguard-admin audit verify ",
    // These need a week of samples, a setting of the sensor, or a run of the lab.
    "netguard-admin models show ",
    "netguard-admin models train",
    "netguard-admin models activate ",
    "netguard-admin capture save ",
    "netguard-admin quality import ",
];

#[tokio::test]
async fn every_example_of_netguard_admin_works() {
    if !has_root() {
        return;
    }
    in_world_with_hosts(1, async |world| {
        let programs = Path::new(env!("CARGO_BIN_EXE_netguard-lab")).parent().context("no directory")?;
        let locations = world.scratch().join("location.db");
        let german =
            [("198.51.100.0/24".parse()?, "DE", 64496, ""), ("2001:db8::/32".parse()?, "DE", 64496, "")];
        fs::write(&locations, netguard_intel::made_up::database(&german))?;
        let telemetry = Telemetry::with_log_filter("info,openraft=error");
        let settings = serde_json::json!({ "geoip": [locations], "raft": crate::lab::steady_raft() });
        let fleet = Fleet::start_with_coordinator_settings(
            world,
            &Binaries::find(Some(programs))?,
            &telemetry,
            &settings,
        )
        .await?;
        let decoys = serde_json::json!({ "listen": ["telnet", "http"], "spare_ports": [2323] });
        let _decoy = fleet.start_decoy(world, &Binaries::find(Some(programs))?, decoys).await?;
        let shell = Shell::new(world, programs)?;
        shell.run(SETUP)?;
        let (mut count, mut failures) = (0, Vec::new());
        for page in pages().iter().filter(|page| !is_help(page)) {
            let (text, mut exported) = (fs::read_to_string(page)?, String::new());
            let count_before = count;
            for (name, content) in settings::files(&text) {
                fs::write(world.scratch().join(name), content)?;
            }
            for line in lines(&text) {
                let piped = line.trim_start().trim_start_matches("$ ").split(" | ");
                let piped: Vec<_> = piped.map(|it| for_admin(it.trim_start_matches("sudo "))).collect();
                let line = &piped.join(" | ");
                if line.starts_with("export ") {
                    exported.push_str(&format!("{line}\n"));
                } else if COMMANDS_TO_RUN.iter().any(|start| line.starts_with(start))
                    && line.contains("netguard-admin ")
                    && !TESTED_ELSEWHERE.iter().any(|start| line.starts_with(start))
                {
                    if count == count_before {
                        shell.run(SETUP_FOR_EACH_PAGE)?;
                    }
                    let result = shell.run(&format!("{exported}{line}"));
                    failures.extend(result.err().map(|error| format!("{}: {error}", page.display())));
                    count += 1;
                }
            }
        }
        ensure!(failures.is_empty(), "{}", failures.join("\n"));
        ensure!(count >= 40, "only {count} commands");
        drop(fleet);
        Ok(())
    })
    .await
    .unwrap();
}

fn is_help(page: &Path) -> bool {
    page.file_name().is_some_and(|name| name.to_string_lossy().starts_with("netguard"))
}

/// Names the program of admins in a line that `netguard` would pass on to it.
fn for_admin(line: &str) -> String {
    let admin = netguard_admin::Cli::command();
    let is_passed_on = |rest: &&str| {
        rest.split(' ')
            .next()
            .is_some_and(|word| word.starts_with('-') || admin.find_subcommand(word).is_some())
    };
    line.strip_prefix("netguard ")
        .filter(is_passed_on)
        .map_or_else(|| line.to_owned(), |rest| format!("netguard-admin {rest}"))
}

/// An admin's shell in a directory of the test network.
struct Shell<'a> {
    world: &'a World,
    path: String,
    /// Names in the documentation, and what replaces them here.
    replacements: Vec<(&'static str, String)>,
}

impl<'a> Shell<'a> {
    fn new(world: &'a World, programs: &Path) -> anyhow::Result<Self> {
        let tools = world.scratch().join("tools");
        fs::create_dir(&tools)?;
        let cscli = tools.join("cscli");
        fs::write(&cscli, CSCLI_SCRIPT)?;
        fs::set_permissions(&cscli, fs::Permissions::from_mode(0o755))?;
        let path = std::env::var("PATH")?;
        let path = format!("{}:{}:{path}:/usr/sbin:/sbin", tools.display(), programs.display());
        let mut names = vec![
            ("web-1 ", "host-1 ".into()),
            ("accept-networks web-1", "accept-networks host-1".into()),
            ("\"web-1\"", "\"host-1\"".into()),
            ("/etc/crowdsec", "crowdsec".into()),
            ("/usr/share/crowdsec/data", "crowdsec/data".into()),
        ];
        for (name, coordinator) in ["c1.example", "c2.example"].into_iter().zip(&world.coordinators) {
            names.push((name, coordinator.address().to_string()));
        }
        Ok(Self { world, path, replacements: names })
    }

    fn run(&self, line: &str) -> anyhow::Result<()> {
        let command_line = self
            .replacements
            .iter()
            .fold(format!("{line} "), |line, (documented, actual)| line.replace(documented, actual));
        let is_endless =
            ENDLESS.iter().any(|command| line.contains(command)) && !line.contains(" --no-follow");
        let Output { status, stdout, stderr } = self.command(&command_line, is_endless).output()?;
        let output = || format!("{}{}", String::from_utf8_lossy(&stdout), String::from_utf8_lossy(&stderr));
        let has_expected_status = if is_endless { status.code() == Some(124) } else { status.success() };
        ensure!(has_expected_status, "`{command_line}` ended with {status}: {}", output());
        Ok(())
    }

    fn command(&self, line: &str, is_endless: bool) -> Command {
        let mut command = self.world.control.command("bash");
        if is_endless {
            // The command gets its own terminal and runs for three seconds.
            command.args(["-c", "exec timeout 3 script --quiet --return --command \"$0\" /dev/null", line]);
        } else {
            command.args(["-euo", "pipefail", "-c", line]);
        }
        command
            .current_dir(self.world.scratch())
            .env("PATH", &self.path)
            .env("NETGUARD_SERVER", format!("{}:7443", self.world.coordinators[0].address()))
            .env("NETGUARD_IDENTITY", self.world.scratch().join("owner"));
        command
    }
}
