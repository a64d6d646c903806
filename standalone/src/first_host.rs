//! `fleet.json` in the data directory of a single host, by which `netguard init` makes it the first of a fleet.

use anyhow::Context as _;
use netguard_cluster::node::{Advertise, HostPort};
use netguard_coordinator::config::Config;
use netguard_daemon::replace;
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    fs,
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
    path::{Path, PathBuf},
};

const FILE: &str = "fleet.json";

/// The addresses at which other hosts reach this one, and how it is started without systemd.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct FirstHost {
    pub(crate) agents: HostPort,
    pub(crate) peers: HostPort,
    pub(crate) invocation: Invocation,
}

/// How a process of `netguard` is started.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Invocation {
    pub(crate) arguments: Vec<String>,
    pub(crate) directory: PathBuf,
    /// It is never stored, since it may contain secrets.
    #[serde(skip)]
    pub(crate) environment: BTreeMap<String, String>,
}

impl Invocation {
    pub(crate) fn of(arguments: &[&str]) -> Self {
        let arguments = arguments.iter().map(|&argument| argument.to_owned()).collect();
        Self { arguments, directory: "/".into(), environment: BTreeMap::new() }
    }

    pub(crate) fn add(&mut self, option: &str, path: &Path) {
        self.arguments.extend([option.to_owned(), path.display().to_string()]);
    }
}

impl FirstHost {
    /// Returns `None` for a host that is alone.
    pub(crate) fn load(data_dir: &Path) -> anyhow::Result<Option<Self>> {
        let file = data_dir.join(FILE);
        if !file.exists() {
            return Ok(None);
        }
        let remedy = || format!("cannot read {}: delete it, and run `netguard init` again", file.display());
        serde_json::from_slice(&fs::read(&file).with_context(remedy)?).with_context(remedy)
    }

    pub(crate) fn store(&self, data_dir: &Path) -> anyhow::Result<()> {
        let file = data_dir.join(FILE);
        replace::file(&file, &serde_json::to_vec_pretty(self)?, 0o600)
            .with_context(|| format!("cannot write {}", file.display()))
    }

    /// Opens the coordinator's listeners to other hosts.
    pub(crate) fn open(self, config: &mut Config) {
        for (listener, advertised) in
            [(&mut config.listen.agents, &self.agents), (&mut config.listen.peers, &self.peers)]
        {
            if listener.ip().is_loopback() {
                *listener = (listener_for(advertised), advertised.port()).into();
            }
        }
        config.advertise = Advertise { agents: Some(self.agents), peers: Some(self.peers) };
    }
}

/// Returns the address to listen on, so that both this host and the clients of `advertised` can connect.
pub(crate) fn listener_for(advertised: &HostPort) -> IpAddr {
    match advertised.address() {
        Some(address) if address.is_loopback() => address,
        Some(IpAddr::V6(_)) => Ipv6Addr::UNSPECIFIED.into(),
        _ => Ipv4Addr::UNSPECIFIED.into(),
    }
}

/// Deletes the file, and the identity of the former cluster's owner.
pub(crate) fn remove(data_dir: &Path) {
    // A host that was alone has no such file.
    let _ = (fs::remove_file(data_dir.join(FILE)), fs::remove_dir_all(data_dir.join("admin")));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_of_each_release_is_read() {
        for release in ["0.3.0", "0.4.0"] {
            let fixtures = format!("{}/tests/fixtures/{release}", env!("CARGO_MANIFEST_DIR"));
            let host = FirstHost::load(Path::new(&fixtures)).unwrap().unwrap();
            assert_eq!(
                [host.agents, host.peers].map(|it| it.to_string()),
                ["10.77.0.22:7443", "10.77.0.22:7444"]
            );
            assert_eq!(host.invocation.arguments[..3], ["run", "--data-dir", "/srv/netguard"]);
        }
    }
}
