//! Finds the ports on which systemd listens for a service, as with `ssh.socket` (systemd.socket(5)).

use crate::logs::path_pattern::matching_paths;
use std::{collections::BTreeMap, fs, path::Path};

/// The directories with units, in the order in which their drop-ins apply.
const DIRECTORIES: [&str; 3] = ["lib/systemd/system", "run/systemd/generator", "etc/systemd/system"];

/// Returns the names of the enabled socket units by their ports.
pub(super) fn by_port(root: &Path) -> BTreeMap<u16, String> {
    let mut found = BTreeMap::new();
    for link in matching_paths(&root.join("etc/systemd/system/sockets.target.wants/*.socket")) {
        let unit = link.file_name().unwrap_or_default().to_string_lossy();
        let main = DIRECTORIES.iter().map(|it| root.join(it).join(&*unit)).rfind(|file| file.exists());
        let drop_ins =
            DIRECTORIES.iter().flat_map(|it| matching_paths(&root.join(format!("{it}/{unit}.d/*.conf"))));
        let texts: Vec<String> = main.into_iter().chain(drop_ins).flat_map(fs::read_to_string).collect();
        found.extend(ports_in(&texts.join("\n")).into_iter().map(|port| (port, unit.to_string())));
    }
    found
}

fn ports_in(settings: &str) -> Vec<u16> {
    let mut ports = Vec::new();
    for (key, value) in settings.lines().filter_map(|line| line.split_once('=')) {
        match (key.trim(), value.trim()) {
            ("ListenStream", "") => ports.clear(),
            ("ListenStream", address) => {
                ports.extend(address.rsplit(':').next().and_then(|port| port.parse::<u16>().ok()))
            }
            _ => {}
        }
    }
    ports
}

#[cfg(test)]
mod tests {
    #[test]
    fn an_empty_setting_removes_the_earlier_ports() {
        let settings = "ListenStream=22\nListenStream=\r\nListenStream = [::]:2200\n#ListenStream=23\nListenStream=/run/a";
        assert_eq!(super::ports_in(settings), [2200]);
    }
}
