//! Withholds a new rule that would keep a logged-in person or a known peer from connecting again.
//!
//! Invariant: neither a logout nor a restart ends that. Only a change of the rule or of the allowlist does.

use super::rule::Rule;
use crate::host::parse::{TcpState, tcp_sockets};
use netguard_core::{
    net::{AddressSet, canonical},
    policy::{Mode, Risk},
};
use netguard_daemon::{host::Files, replace};
use std::{
    cell::LazyCell,
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    path::{Path, PathBuf},
};

/// Most clients that are remembered for a rule.
const MAX_CLIENTS: usize = 64;

/// The clients and ports for whose sake each rule is withheld.
#[derive(Debug, Default)]
pub(crate) struct LockOuts {
    file: Option<PathBuf>,
    by_rule: BTreeMap<String, BTreeSet<(IpAddr, u16)>>,
}

impl LockOuts {
    pub(crate) fn in_directory(directory: &Path) -> Self {
        let file = directory.join(crate::emergency_stop::WITHHELD_FILE);
        Self {
            by_rule: serde_json::from_slice(&std::fs::read(&file).unwrap_or_default()).unwrap_or_default(),
            file: Some(file),
        }
    }

    pub(super) fn problem(&self, rule: &str) -> Option<String> {
        self.by_rule.get(rule)?.first().map(in_words)
    }

    /// Updates which rules are withheld, and the warnings of those that only count.
    pub(super) fn check(
        &mut self,
        rules: &mut BTreeMap<String, Rule>,
        allowed: &AddressSet,
        is_known: impl Fn(IpAddr, u16) -> bool,
    ) {
        let before = std::mem::take(&mut self.by_rule);
        let known = LazyCell::new(|| {
            open_connections()
                .into_iter()
                .filter(|(address, port)| is_known(*address, *port))
                .collect::<Vec<_>>()
        });
        for (name, rule) in
            rules.iter_mut().filter(|(_, it)| !it.settings.accept.contains(&Risk::KnownClients))
        {
            let mut clients = before.get(name).cloned().unwrap_or_default();
            let is_refused = |&(address, port): &(IpAddr, u16)| {
                rule.settings.closes(false, port)
                    && rule.refused.at(port).contains(address)
                    && !allowed.contains(address)
            };
            if rule.fault.is_none() {
                if rule.settings.mode != Mode::Enforce {
                    rule.warning = known.iter().find(|it| is_refused(it)).map(in_words);
                } else if !std::mem::replace(&mut rule.is_checked, true) {
                    clients.extend(known.iter());
                }
                clients.retain(is_refused);
            }
            self.by_rule.extend(
                (!clients.is_empty())
                    .then(|| (name.clone(), clients.into_iter().take(MAX_CLIENTS).collect())),
            );
        }
        if let Some(file) = self.file.as_ref().filter(|_| self.by_rule != before)
            && let Err(error) =
                replace::file(file, &serde_json::to_vec(&self.by_rule).unwrap_or_default(), 0o600)
        {
            tracing::warn!(%error, "cannot store which access rules are withheld: after a restart they are checked again");
        }
    }
}

fn in_words((address, port): &(IpAddr, u16)) -> String {
    format!(
        "it would lock out {address}, which uses port {port}: run `netguard allowlist add {address}`, or add `accept: [known-clients]` to the rule"
    )
}

/// Returns the client and the port of each connection to a listener of this host.
fn open_connections() -> Vec<(IpAddr, u16)> {
    let tables = ["tcp", "tcp6"].map(|name| Files::with_root("/").network_table(name));
    let (listening, open): (Vec<_>, Vec<_>) =
        tables.iter().flat_map(|it| tcp_sockets(it)).partition(|it| it.state == TcpState::Listening);
    let ports: BTreeSet<_> = listening.iter().map(|it| it.local.port()).collect();
    open.iter()
        .map(|it| (canonical(it.connection.remote), it.local.port()))
        .filter(|(_, port)| ports.contains(port))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_withheld_rules_of_each_release_are_read() {
        for release in ["0.4.0", "0.5.0"] {
            let fixtures = format!("{}/tests/fixtures/{release}", env!("CARGO_MANIFEST_DIR"));
            let file = &std::path::Path::new(&fixtures).join("withheld-rules");
            let problem = LockOuts::in_directory(file.parent().unwrap()).problem("staff").unwrap();
            assert!(problem.contains("10.77.0.50, which uses port 7070"), "{problem}");
        }
    }
}
