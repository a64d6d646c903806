//! Describes a backup, with the hosts and people that it has and the present fleet has not.

use crate::fleet::host::Host;
use netguard_core::{escape::one_line, identity::Role, time::format_rounded};
use netguard_ledger::Ledger;
use std::collections::BTreeSet;

/// The names of hosts, and those of people with their roles.
struct Trusted {
    hosts: BTreeSet<String>,
    people: BTreeSet<String>,
}

fn person(name: &str, role: &str) -> String {
    format!("{name} ({})", role.trim_start_matches("admin:"))
}

impl Trusted {
    fn in_backup(ledger: &Ledger) -> Self {
        let agents = ledger
            .agents()
            .filter(|agent| matches!(agent.role, Role::Sensor | Role::Responder) && agent.revoked.is_none());
        let people = ledger.people().iter().filter(|found| !found.is_disabled);
        Self {
            hosts: agents.map(|agent| agent.id.clone()).collect(),
            people: people.map(|found| person(&found.name, found.role.name())).collect(),
        }
    }

    /// Returns `None` unless this host has a coordinator that answers.
    async fn at_present(host: &Host) -> Option<Self> {
        host.service(Role::Coordinator).pid()?;
        let admin = host.admin().await.ok()?;
        let hosts = admin.json(&["hosts", "--limit", "0"]).await.ok()?;
        let people = admin.json(&["people", "list"]).await.ok()?;
        let enabled = people["people"].as_array()?.iter().filter(|found| found["disabled"] != true);
        Some(Self {
            hosts: hosts["hosts"]
                .as_array()?
                .iter()
                .filter_map(|found| found["name"].as_str())
                .map(str::to_owned)
                .collect(),
            people: enabled
                .filter_map(|found| Some(person(found["name"].as_str()?, found["role"].as_str()?)))
                .collect(),
        })
    }

    fn beyond(&self, other: &Self) -> String {
        let hosts = self.hosts.difference(&other.hosts).map(|name| format!("the host {name}"));
        list(hosts.chain(self.people.difference(&other.people).cloned()))
    }
}

fn list(names: impl IntoIterator<Item = String>) -> String {
    let names = Vec::from_iter(names);
    if names.is_empty() { "none".to_owned() } else { names.join(", ") }
}

pub(super) async fn describe(ledger: &Ledger, host: &Host) -> String {
    let trusted = Trusted::in_backup(ledger);
    let date =
        netguard_proto::json::format_iso(ledger.now().as_micros()).unwrap_or_default().replace('T', " ");
    let age = format_rounded(netguard_cluster::wall_clock::now().since(ledger.now()));
    let tokens = ledger.people().api_tokens().map(|token| format!("{} of {}", token.name, token.person));
    let mut rows = vec![
        ("last change", format!("{date:.16} UTC, {age} ago")),
        ("mode", ledger.policy().mode.name().to_owned()),
        ("decisions", ledger.decision_count().to_string()),
        ("allowlist", ledger.allowlist_count().to_string()),
        ("hosts", list(trusted.hosts.clone())),
        ("people", list(trusted.people.clone())),
        ("API tokens", list(tokens)),
    ];
    if let Some(present) = Trusted::at_present(host).await {
        rows.extend([("gone since", trusted.beyond(&present)), ("forgotten", present.beyond(&trusted))]);
    }
    let access = if !host.has(Role::Coordinator).unwrap_or_default() {
        "API tokens and sessions end. Hosts, users, passwords and keys that you have removed since then work again."
    } else if host.is_only_coordinator() || host.service(Role::Coordinator).pid().is_some() {
        "Hosts, users, passwords, keys and tokens that you have removed since then stay removed."
    } else {
        "Warning: this coordinator does not run. What you have removed since it stopped works again, unless you restore on one that has run meanwhile."
    };
    let rows: String =
        rows.iter().map(|(title, text)| format!("  {title:14} {}\n", one_line(text))).collect();
    format!(
        "The backup of {}:\n{rows}Later blocks, entries of the allowlist and changes of the policy end. An attack of the last five minutes is judged again. {access}",
        one_line(ledger.cluster())
    )
}
