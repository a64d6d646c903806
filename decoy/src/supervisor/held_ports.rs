//! Remembers the ports that other programs held, so that a decoy does not take them by starting first after a boot.

use crate::config::Listener;
use anyhow::anyhow;
use netguard_daemon::replace;
use std::{
    fs,
    net::TcpListener,
    path::{Path, PathBuf},
};

/// The file `held-ports`: the id of a boot, and a line for each listener that could not be opened then.
pub(super) struct HeldPorts {
    file: PathBuf,
    before_boot: String,
    now: String,
}

impl HeldPorts {
    pub(super) fn read(directory: &Path) -> Self {
        let (file, boot) = (
            directory.join("held-ports"),
            fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default(),
        );
        let before_boot =
            fs::read_to_string(&file).ok().filter(|text| !text.starts_with(&boot)).unwrap_or_default();
        Self { file, before_boot, now: boot }
    }

    pub(super) fn bind(&mut self, listener: &Listener) -> anyhow::Result<TcpListener> {
        let name = listener.to_string();
        let bound = if self.before_boot.lines().any(|line| line == name) {
            Err(anyhow!(
                "port {} was not free before this host started: give the decoy another one, or restart it if this one is free now",
                listener.address.port()
            ))
        } else {
            listener.bind()
        };
        if bound.is_err() {
            self.now += &format!("{name}\n");
        }
        bound
    }

    pub(super) fn save(self) {
        // A disk that cannot be written is reported with the records.
        let _ = replace::file(&self.file, self.now.as_bytes(), 0o600);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_held_ports_of_0_5_0_are_read() {
        let released = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/0.5.0/held-ports"));
        let directory = tempfile::tempdir().unwrap();
        // The machine that wrote the file may still be in the same boot.
        let stored = fs::read_to_string(released).unwrap();
        fs::write(directory.path().join("held-ports"), format!("earlier {stored}")).unwrap();
        let refusal = HeldPorts::read(directory.path()).bind(&"ssh:22".parse().unwrap()).unwrap_err();
        assert!(refusal.to_string().contains("was not free before"), "{refusal}");
    }
}
