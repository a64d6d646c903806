//! The commands `panic`, `flush`, `resume` and `uninstall`. None of them needs the network or the
//! configuration.

use crate::emergency_stop::{self, EmergencyStop, StopResult};
use clap::Args;
use netguard_daemon::say;
use std::path::{Path, PathBuf};

/// The directories of a fleet's responder, and of the one in `netguard run`.
const DATA_DIRS: [&str; 2] = ["/var/lib/netguard/responder", "/var/lib/netguard/standalone/responder"];

/// Directories of this host's responder.
#[derive(Debug, Args)]
pub(super) struct Directories {
    /// Directory of the responder's identity and state [default: /var/lib/netguard/responder, or that of `netguard run`]
    #[arg(long, env = "NETGUARD_RESPONDER_DATA_DIR")]
    data_dir: Option<PathBuf>,
    /// Directory for the mark if the kernel cannot store it
    #[arg(long, env = "NETGUARD_RUN_DIR", default_value = crate::config::RUN_DIR)]
    run_dir: PathBuf,
}

#[derive(Debug, Args)]
pub(super) struct Uninstall {
    #[command(flatten)]
    directories: Directories,
    /// Also remove the identity; the host then has to be enrolled again
    #[arg(long)]
    purge: bool,
}

impl Directories {
    fn switch(&self) -> EmergencyStop {
        EmergencyStop::new(self.run_dir.clone(), self.data_dir().to_owned())
    }

    /// Returns the directory in which the running responder looks for a mark after a reboot.
    pub(super) fn data_dir(&self) -> &Path {
        self.data_dir.as_deref().unwrap_or_else(|| data_dir_of_host(DATA_DIRS.map(Path::new)))
    }

    /// Removes all our rules and keeps enforcement off.
    pub(super) async fn stop(&self) -> anyhow::Result<()> {
        let done = self.switch().stop().await;
        print_result(&done);
        anyhow::ensure!(
            done.failures.is_empty(),
            "some of it could not be removed: {}",
            done.failures.join("; ")
        );
        anyhow::ensure!(
            !done.marks.is_empty(),
            "the rules were removed, but no mark could be stored: stop the responder, or it will restore them"
        );
        say!("run `netguard resume` to enforce decisions on this host again");
        Ok(())
    }

    pub(super) async fn resume(&self) -> anyhow::Result<()> {
        self.switch().resume().await?;
        say!("enforcement is on: a running responder restores its rules within seconds");
        Ok(())
    }
}

impl Uninstall {
    pub(super) async fn run(&self) -> anyhow::Result<()> {
        let (data_dir, run_dir) = (self.directories.data_dir(), &self.directories.run_dir);
        let done = self.directories.switch().uninstall(Path::new("/")).await;
        print_result(&done);
        anyhow::ensure!(
            done.failures.is_empty(),
            "some of it could not be removed: {}",
            done.failures.join("; ")
        );
        emergency_stop::remove_state(data_dir, run_dir, self.purge)?;
        anyhow::ensure!(
            done.remaining_sets.is_empty(),
            "remove the rules that use these sets, and save your rules again: otherwise none of your rules load at the next boot"
        );
        let identity = data_dir.join("identity");
        if identity.exists() {
            say!("kept: {} (--purge removes it)", identity.display());
        }
        say!(
            "if a responder is still running here, it restores its rules: stop it and run this command again"
        );
        Ok(())
    }
}

/// Returns the directory of a single host if only that one has an identity, else that of a fleet.
fn data_dir_of_host([fleet, single_host]: [&Path; 2]) -> &Path {
    let is_enrolled = |directory: &Path| directory.join("identity").exists();
    if is_enrolled(single_host) && !is_enrolled(fleet) { single_host } else { fleet }
}

fn print_result(done: &StopResult) {
    for firewall in &done.cleaned_firewalls {
        say!("{firewall}: all rules and sets of NetGuard were removed");
    }
    for left in &done.remaining_sets {
        say!("nothing is blocked any more, but {left}");
    }
    for path in &done.cleaned_files {
        say!("{}: saved rules and sets of NetGuard were removed from this file", path.display());
    }
    for mark in &done.marks {
        say!("enforcement is off: {mark}");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_find_the_responder_of_a_single_host_unless_the_host_belongs_to_a_fleet() {
        let directory = tempfile::tempdir().unwrap();
        let [fleet, single_host] = ["fleet", "single"].map(|name| directory.path().join(name));
        let found = || data_dir_of_host([&fleet, &single_host]);
        assert_eq!(found(), fleet);
        for enrolled in [&single_host, &fleet] {
            std::fs::create_dir_all(enrolled.join("identity")).unwrap();
            assert_eq!(found(), enrolled);
        }
    }
}
