//! The firewalls that the lab measures and tests, one row each.

mod manager;

pub use manager::FirewallManager;

use crate::world::{
    World,
    namespace::Namespace,
    tools::{self, Tool},
};
use anyhow::{Context, bail};
use manager::ManagerKind;
use netguard_responder::backend;
use std::path::Path;

/// A firewall backend of the responder, and how to use it in the lab.
#[derive(Debug, Clone, Copy)]
pub struct Firewall {
    /// The name that the responder reports.
    pub name: &'static str,
    /// The value of `backend:` in the responder's configuration.
    pub config_value: &'static str,
    /// Commands that set up the host as another administrator would have.
    setup_commands: &'static [&'static [&'static str]],
    /// The service that manages the firewall, if there is one.
    manager: Option<ManagerKind>,
    /// Creates the backend in the network namespace of the calling thread. The backend may store files in the
    /// directory.
    pub create: fn(&Path) -> backend::Firewall,
    /// Target for adding or deleting one address: milliseconds at the 99th percentile.
    pub target_ms: Option<f64>,
    /// Programs that it needs in addition to [`tools::WORLD`].
    pub tools: &'static [Tool],
    /// Commands that list everything that could contain something of NetGuard.
    listings: &'static [&'static [&'static str]],
    /// Changes that another administrator may make.
    tampers: &'static [Tamper],
}

/// A way in which another administrator changes the firewall of a host.
#[derive(Debug, Clone, Copy)]
enum Tamper {
    Command(&'static [&'static str]),
    /// Stops the service that manages the firewall, as `ufw disable` or `systemctl stop firewalld` do. The
    /// next change starts it again.
    Stop,
}

use Tamper::{Command, Stop};

const IPTABLES_LISTINGS: &[&[&str]] = &[
    &["iptables-nft-save"],
    &["ip6tables-nft-save"],
    &["iptables-legacy-save"],
    &["ip6tables-legacy-save"],
    &["ipset", "list"],
];
/// The files of ufw can contain lines of NetGuard, too.
const UFW_LISTINGS: &[&[&str]] = &[
    &["iptables-nft-save"],
    &["ip6tables-nft-save"],
    &["iptables-legacy-save"],
    &["ip6tables-legacy-save"],
    &["ipset", "list"],
    &["sh", "-c", "cat /etc/ufw/*.init /etc/ufw/*.rules"],
];

/// All firewalls. `memory` stops no packet and serves for comparison only.
pub const FIREWALLS: &[Firewall] = &[
    Firewall {
        name: "nftables",
        config_value: "nftables",
        setup_commands: &[],
        manager: None,
        create: |_| backend::Firewall::Nftables(Box::default()),
        target_ms: Some(1.0),
        tools: &[],
        listings: &[&["nft", "list", "ruleset"]],
        tampers: &[
            Command(&["nft", "flush", "ruleset"]),
            Command(&["nft", "delete", "table", "inet", "netguard"]),
            Command(&["nft", "flush", "table", "inet", "netguard"]),
            Command(&["nft", "flush", "set", "inet", "netguard", "block4"]),
        ],
    },
    Firewall {
        name: "iptables-nft",
        config_value: "iptables",
        setup_commands: &[&["iptables-nft", "-A", "INPUT", "-p", "sctp", "-j", "DROP"]],
        manager: None,
        create: |_| {
            let iptables = backend::Iptables::default().with_variant(backend::iptables::Variant::Nft);
            backend::Firewall::Iptables(Box::new(iptables))
        },
        target_ms: Some(5.0),
        tools: tools::IPTABLES,
        listings: IPTABLES_LISTINGS,
        tampers: &[
            Command(&["iptables-nft", "-F"]),
            Command(&["ipset", "flush"]),
            Command(&["iptables-nft", "-F", "INPUT"]),
            Command(&["nft", "flush", "ruleset"]),
        ],
    },
    Firewall {
        name: "iptables-legacy",
        config_value: "iptables",
        setup_commands: &[&["iptables-legacy", "-A", "INPUT", "-p", "sctp", "-j", "DROP"]],
        manager: None,
        create: |_| {
            let iptables = backend::Iptables::default().with_variant(backend::iptables::Variant::Legacy);
            backend::Firewall::Iptables(Box::new(iptables))
        },
        target_ms: Some(5.0),
        tools: tools::IPTABLES,
        listings: IPTABLES_LISTINGS,
        tampers: &[
            Command(&["iptables-legacy", "-F"]),
            Command(&["ipset", "flush"]),
            Command(&["iptables-legacy", "-F", "INPUT"]),
        ],
    },
    Firewall {
        name: "firewalld",
        config_value: "firewalld",
        setup_commands: &[],
        manager: Some(ManagerKind::Firewalld),
        create: |state_dir| {
            let firewalld = backend::Firewalld::new(backend::Treatment::default(), state_dir);
            backend::Firewall::Firewalld(Box::new(firewalld))
        },
        target_ms: None,
        tools: tools::FIREWALLD,
        listings: &[&["nft", "list", "ruleset"]],
        tampers: &[
            Command(&["nft", "delete", "table", "inet", "netguard"]),
            Command(&["firewall-cmd", "--reload"]),
            Command(&["nft", "flush", "table", "inet", "netguard"]),
            Command(&["firewall-cmd", "--complete-reload"]),
            Command(&["nft", "flush", "ruleset"]),
            Stop,
        ],
    },
    Firewall {
        name: "ufw",
        config_value: "ufw",
        setup_commands: &[],
        manager: Some(ManagerKind::Ufw),
        create: |state_dir| {
            let ufw = backend::Ufw::new(backend::Treatment::default(), state_dir);
            // ufw's hook calls the responder in the directory of this program.
            let ufw = match std::env::current_exe() {
                Ok(lab) => ufw.with_responder(&lab.with_file_name("netguard")),
                Err(_) => ufw,
            };
            backend::Firewall::Ufw(Box::new(ufw))
        },
        target_ms: None,
        tools: tools::UFW,
        listings: UFW_LISTINGS,
        tampers: &[
            Command(&["iptables", "-F"]),
            Command(&["ufw", "reload"]),
            Command(&["ipset", "flush"]),
            Stop,
            Command(&["iptables", "-F", "INPUT"]),
            Command(&["install", "-m", "640", "/usr/share/ufw/before.init", "/etc/ufw/before.init"]),
            Command(&["nft", "flush", "ruleset"]),
        ],
    },
    Firewall {
        name: "memory",
        config_value: "memory",
        setup_commands: &[],
        manager: None,
        create: |_| backend::Firewall::Memory(Box::default()),
        target_ms: None,
        tools: &[],
        listings: &[],
        tampers: &[],
    },
];

/// Lines that remain while enforcement is switched off by hand: a table without rules that marks this state.
const SWITCHED_OFF_MARKS: &[&str] = &["table inet netguard_off {"];

impl Firewall {
    /// Returns the firewalls with these names, or all of them if there are no names.
    ///
    /// Errors: a name is unknown.
    pub fn named(names: &[String]) -> anyhow::Result<Vec<Self>> {
        if names.is_empty() {
            return Ok(FIREWALLS.to_vec());
        }
        names
            .iter()
            .map(|name| {
                let known: Vec<_> = FIREWALLS.iter().map(|firewall| firewall.name).collect();
                let found = FIREWALLS.iter().find(|firewall| firewall.name == name).copied();
                found.with_context(|| format!("no backend `{name}`; there are {}", known.join(", ")))
            })
            .collect()
    }

    /// Returns whether the backend stops packets.
    #[must_use]
    pub fn stops_packets(&self) -> bool {
        !self.listings.is_empty()
    }

    /// Checks that the necessary programs are installed. The error names the command that installs them.
    pub fn require_tools(&self) -> anyhow::Result<()> {
        tools::require(self.tools, false)
    }

    /// Sets up the host as another administrator who uses this firewall would. Returns the namespace through
    /// which the host must be used from then on, for as long as the returned manager exists.
    pub async fn prepare(
        &self,
        world: &World,
        host: &Namespace,
    ) -> anyhow::Result<(Namespace, Option<FirewallManager>)> {
        for command in self.setup_commands {
            run(host, command)?;
        }
        let Some(manager_kind) = self.manager else { return Ok((host.clone(), None)) };
        let directories =
            (1..).map(|number: u32| world.scratch().join(format!("{}-keeper-{number}", self.name)));
        let directory = directories
            .into_iter()
            .find(|directory| !directory.exists())
            .context("no free directory for the firewall's manager")?;
        let manager = FirewallManager::start(manager_kind, host, directory).await?;
        Ok((manager.namespace().clone(), Some(manager)))
    }

    /// Returns everything that the host's firewall contains, as text, except the sources of stopped packets.
    pub fn list(&self, host: &Namespace) -> anyhow::Result<String> {
        let mut listed = String::new();
        for listing in self.listings {
            listed.push_str(&without_stopped_sets(&run(host, listing)?));
            listed.push('\n');
        }
        Ok(listed)
    }

    /// Changes the host's firewall as another administrator would. Returns a description of the change.
    pub async fn tamper(
        &self,
        host: &Namespace,
        manager: Option<&mut FirewallManager>,
        number: usize,
    ) -> anyhow::Result<String> {
        if self.tampers.is_empty() {
            bail!("no changes are defined for the firewall {}", self.name);
        }
        match (self.tampers.get(number % self.tampers.len()), manager) {
            (Some(Stop), Some(manager)) => Ok(manager.stop()?.to_owned()),
            (Some(Command(command)), None) => run(host, command).map(|_| command.join(" ")),
            (Some(Command(command)), Some(manager)) => {
                manager.start_again().await?;
                if run(host, command).is_err() {
                    // firewalld cannot reload after its table was flushed; it must be restarted.
                    manager.stop()?;
                    manager.start_again().await?;
                    return Ok(format!(
                        "{} (failed, so the firewall's manager was restarted)",
                        command.join(" ")
                    ));
                }
                Ok(command.join(" "))
            }
            _ => bail!("{} has no manager that could be stopped", self.name),
        }
    }
}

fn run(host: &Namespace, command: &[&str]) -> anyhow::Result<String> {
    let (program, arguments) = command.split_first().context("an empty command")?;
    host.run(program, arguments)
}

/// Removes the sets that remember the sources of stopped packets. They block nothing, and name an address for 30 s
/// after its block has ended.
fn without_stopped_sets(listed: &str) -> String {
    let mut is_inside = false;
    let kept = listed.lines().filter(|line| {
        let is_left_out = is_inside || line.trim_start().starts_with("set stopped");
        is_inside = is_left_out && line.trim() != "}";
        !is_left_out
    });
    kept.collect::<Vec<_>>().join("\n")
}

/// Returns the lines of a listing that belong to NetGuard.
#[must_use]
pub fn netguard_lines(listed: &str) -> Vec<&str> {
    listed
        .lines()
        .map(str::trim)
        .filter(|line| line.to_ascii_lowercase().contains("netguard") && !SWITCHED_OFF_MARKS.contains(line))
        .collect()
}

/// Returns whether a listing contains this address.
#[must_use]
pub fn contains_address(listed: &str, address: &str) -> bool {
    listed.split(|c: char| !(c.is_ascii_hexdigit() || ".:".contains(c))).any(|word| word == address)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_names_are_refused_with_a_list_of_the_known_ones() {
        for firewall in FIREWALLS {
            let found = Firewall::named(&[firewall.name.into()]).unwrap();
            assert_eq!(found.iter().map(|one| one.name).collect::<Vec<_>>(), [firewall.name]);
            assert_eq!(firewall.stops_packets(), !firewall.tampers.is_empty());
            let stops = firewall.tampers.iter().any(|tamper| matches!(tamper, Stop));
            assert_eq!(stops, firewall.manager.is_some());
        }
        assert_eq!(Firewall::named(&[]).unwrap().len(), FIREWALLS.len());
        let refused = Firewall::named(&["pf".into()]).unwrap_err().to_string();
        assert!(refused.contains("`pf`") && refused.contains("nftables"), "{refused}");
    }

    #[test]
    fn the_source_of_a_stopped_packet_is_not_listed() {
        let stopped = "\tset stopped4 {\n\t\telements = { 10.77.0.102 expires 29s }\n\t}\n";
        let blocks = "\tset block4 {\n\t\telements = { 10.77.0.101 timeout 5s }\n\t}";
        assert_eq!(without_stopped_sets(&format!("{stopped}{blocks}")), blocks);
    }

    #[test]
    fn lines_of_netguard_are_recognised() {
        let listed = "table inet netguard_off {\n}\ntable inet netguard {\n set block4 {\n \
            elements = { 10.77.0.101 timeout 5s, 10.77.0.1 }\n }\n}\ntable ip filter {\n}\n";
        assert_eq!(netguard_lines(listed), ["table inet netguard {"]);
        assert!(contains_address(listed, "10.77.0.101") && contains_address(listed, "10.77.0.1"));
        assert!(!contains_address(listed, "10.77.0.10") && !contains_address(listed, "77.0.1"));
        assert!(contains_address("-A x -s fd77::65/128 -j DROP", "fd77::65"));
    }
}
