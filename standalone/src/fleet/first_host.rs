//! `fleet.json`, by which 0.3.0 and 0.4.0 made a single host the first of a fleet. It is only read.

use super::processes::Invocation;
use anyhow::Context as _;
use netguard_cluster::node::HostPort;
use serde::Deserialize;
use std::{fs, path::Path};

pub(super) const FILE: &str = "fleet.json";

/// The addresses at which other hosts reach this one, and how it was started without systemd.
#[derive(Debug, Clone, Deserialize)]
pub(super) struct FirstHost {
    pub(super) agents: HostPort,
    pub(super) peers: HostPort,
    pub(super) invocation: Invocation,
}

impl FirstHost {
    /// Returns `None` for a host that is alone.
    pub(super) fn load(data_dir: &Path) -> anyhow::Result<Option<Self>> {
        let file = data_dir.join(FILE);
        if !file.exists() {
            return Ok(None);
        }
        let remedy = || format!("cannot read {}: delete it, and run `netguard init` again", file.display());
        serde_json::from_slice(&fs::read(&file).with_context(remedy)?).with_context(remedy)
    }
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
