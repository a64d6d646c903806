//! The emergency stop: a person switches enforcement off on this host, and only a person can switch it on
//! again.
//!
//! Invariants:
//! * It works without network, configuration, stored state and disk. A separate table in the kernel marks
//!   enforcement as switched off; if the kernel has no nf_tables, a file in the run directory does, which is
//!   in memory.
//! * If possible, a second mark is written to the data directory, so that it survives a reboot.
//! * Any one of the marks prevents every responder on this host from changing the firewall.

mod guarded;

pub use guarded::Guarded;

use crate::{
    backend::{Backend, BackendError, Firewall, Nftables, iptables},
    block_files,
};
use std::{
    fs, io,
    path::{Path, PathBuf},
};

/// The file in the data directory with a copy of the cluster's decisions, which `uninstall` removes.
pub(crate) const DECISIONS_FILE: &str = "decisions";
pub(crate) const ACCESS_FILE: &str = "access";
/// The file with the exposed Services of a Kubernetes cluster.
pub(crate) const SERVICES_FILE: &str = "exposed-services";
/// The file with the access rules that this host withholds.
pub(crate) const WITHHELD_FILE: &str = "withheld-rules";
/// Name of the file that serves as a mark.
const OFF_FILE: &str = "off";

/// Sets, removes and checks the marks.
#[derive(Debug)]
pub struct EmergencyStop {
    run_dir: PathBuf,
    data_dir: PathBuf,
    /// `None` if this kernel has no nf_tables.
    nftables: Option<Nftables>,
}

/// The result of an emergency stop. All rules were removed if there are no `failures`.
#[derive(Debug, Default)]
pub struct StopResult {
    /// Firewalls without any rules or sets of NetGuard.
    pub cleaned_firewalls: Vec<&'static str>,
    /// Sets that could not be removed, with the reason. They are empty and block nothing.
    pub remaining_sets: Vec<String>,
    /// Files with saved rules from which NetGuard's were removed.
    pub cleaned_files: Vec<PathBuf>,
    /// The marks that were set.
    pub marks: Vec<String>,
    pub failures: Vec<String>,
}

impl EmergencyStop {
    #[must_use]
    pub fn new(run_dir: PathBuf, data_dir: PathBuf) -> Self {
        Self { run_dir, data_dir, nftables: Some(Nftables::default()) }
    }

    fn files(&self) -> [PathBuf; 2] {
        [self.run_dir.join(OFF_FILE), self.data_dir.join(OFF_FILE)]
    }

    /// Whether any mark is set. Takes two file accesses and one netlink message.
    pub fn is_stopped(&mut self) -> bool {
        if self.files().iter().any(|file| file.exists()) {
            return true;
        }
        match self.nftables.as_mut().map(Nftables::is_switched_off) {
            Some(Ok(off)) => off,
            Some(Err(BackendError::NoKernelSupport)) => {
                self.nftables = None;
                false
            }
            // The firewall itself reports this error.
            Some(Err(_)) | None => false,
        }
    }

    /// Sets the marks, and removes our rules and sets from every firewall on this host. An error does not
    /// prevent the other steps.
    pub async fn stop(&mut self) -> StopResult {
        let mut done = StopResult::default();
        let [in_run, in_data] = self.files();
        // Directories are not created here: the place may belong to another program, or the disk may be full.
        if self.data_dir.is_dir() && netguard_daemon::ownership::create_anew(&in_data, 0o644).is_ok() {
            done.marks.push(in_data.display().to_string());
        }
        // Setting the mark and removing the table are one transaction, so that a running responder cannot
        // restore the table in between.
        let marked = Nftables::default().switch_off().await;
        match &marked {
            Ok(()) => {
                done.marks.push("table inet netguard_off".to_owned());
                done.cleaned_firewalls.push("nftables");
            }
            Err(error) => {
                match fs::create_dir_all(&self.run_dir).and_then(|()| fs::write(&in_run, "")) {
                    Ok(()) => done.marks.push(in_run.display().to_string()),
                    Err(failure) => done.failures.push(format!("{}: {failure}", in_run.display())),
                }
                // The table may exist in the kernel even if the `nft` program was uninstalled.
                if !is_not_installed(error) || Nftables::default().table_exists().unwrap_or(false) {
                    done.failures.push(format!("nftables: {error}"));
                }
            }
        }
        // A running responder sees the mark, and may remove the program at the same moment.
        match netguard_ebpf::remove_all().or_else(|_| netguard_ebpf::remove_all()) {
            Ok(()) => done.cleaned_firewalls.push("eBPF"),
            Err(error) => done.failures.push(BackendError::Ebpf(error).to_string()),
        }
        self.clean_other_firewalls(&mut done).await;
        if let Err(error) = block_files::end_leases(&self.run_dir) {
            done.failures.push(format!("the files of blocks for nginx: {error}"));
        }
        done
    }

    /// Removes the marks.
    ///
    /// Errors: a mark could not be removed; with its place.
    pub async fn resume(&mut self) -> anyhow::Result<()> {
        for file in self.files() {
            match remove(&file, fs::remove_file) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => {
                    anyhow::bail!("the mark {} could not be removed: {error}", file.display());
                }
                _ => {}
            }
        }
        match Nftables::default().switch_on().await {
            Err(error) if !is_not_installed(&error) => Err(error.into()),
            _ => Ok(()),
        }
    }

    /// Removes our rules, sets and marks, and the references to them in saved rules below `root`, which could
    /// not be loaded without our sets.
    pub async fn uninstall(&mut self, root: &Path) -> StopResult {
        let mut done = self.stop().await;
        for path in iptables::find_saved(root) {
            match iptables::clean_saved(&path) {
                Ok(true) => done.cleaned_files.push(path),
                Ok(false) => {}
                Err(error) => done.failures.push(format!("{}: {error}", path.display())),
            }
        }
        match self.resume().await {
            Ok(()) => done.marks.clear(),
            Err(error) => done.failures.push(format!("{error:#}")),
        }
        done
    }

    /// Cleans all firewalls except nftables, one after the other, since they share the kernel's lock.
    async fn clean_other_firewalls(&self, done: &mut StopResult) {
        for mut firewall in Firewall::all_except_nftables(&self.data_dir) {
            let mut flushed = firewall.flush().await;
            // A running responder sees the mark and removes its rules too. `iptables-save` fails if a set disappears
            // while it lists them.
            if flushed.as_ref().is_err_and(|error| !is_not_installed(error)) {
                flushed = firewall.flush().await;
            }
            match flushed {
                Ok(()) => done.cleaned_firewalls.push(firewall.name()),
                Err(error) if is_not_installed(&error) => {}
                // Several firewalls may report the same sets.
                Err(error @ BackendError::InUse { .. }) => {
                    let left = error.to_string();
                    if !done.remaining_sets.contains(&left) {
                        done.remaining_sets.push(left);
                    }
                }
                Err(error) => done.failures.push(format!("{}: {error}", firewall.name())),
            }
        }
    }
}

/// Removes an entry of a directory that the responder's user may have replaced by a link.
fn remove(path: &Path, how: fn(PathBuf) -> io::Result<()>) -> io::Result<()> {
    let path = std::path::absolute(path)?;
    let (Some(directory), Some(name)) = (path.parent(), path.file_name()) else { return Ok(()) };
    netguard_daemon::ownership::pinned(directory, |directory| how(directory.join(name)))?
}

/// Whether this firewall does not exist on this host, so that it cannot have any of our rules.
fn is_not_installed(error: &BackendError) -> bool {
    matches!(
        error,
        BackendError::ProgramMissing { .. } | BackendError::NoKernelSupport | BackendError::NoIpset
    )
}

/// Removes the responder's directories if they are empty, and before that the identity if `purge` is set.
///
/// Errors: something could not be removed.
pub fn remove_state(data_dir: &Path, run_dir: &Path, purge: bool) -> anyhow::Result<()> {
    let check_removed = |what: PathBuf, result: io::Result<()>| match result {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            anyhow::bail!("{} could not be removed: {error}", what.display())
        }
        _ => Ok(()),
    };
    for file in [
        ACCESS_FILE,
        DECISIONS_FILE,
        SERVICES_FILE,
        WITHHELD_FILE,
        crate::local::NOTES_FILE,
        crate::local::SOCKET_FILE,
    ]
    .map(|name| data_dir.join(name))
    {
        check_removed(file.clone(), remove(&file, fs::remove_file))?;
    }
    check_removed(run_dir.to_owned(), block_files::remove_directory(run_dir))?;
    if purge {
        let identity = data_dir.join("identity");
        check_removed(identity.clone(), remove(&identity, fs::remove_dir_all))?;
    }
    for directory in [data_dir, run_dir] {
        // Directories with other files are kept.
        let _ = remove(directory, fs::remove_dir);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_empty_directories_and_with_purge_the_identity_are_removed() {
        let place = tempfile::tempdir().unwrap();
        let (data, run) = (place.path().join("data"), place.path().join("run"));
        for directory in [data.join("identity"), run.clone()] {
            fs::create_dir_all(directory).unwrap();
        }
        fs::write(data.join("identity/key.pem"), "").unwrap();
        remove_state(&data, &run, false).unwrap();
        assert!(data.join("identity/key.pem").exists() && !run.exists());
        fs::write(data.join("notes"), "somebody's").unwrap();
        remove_state(&data, &run, true).unwrap();
        assert!(data.join("notes").exists() && !data.join("identity").exists());
        remove_state(&place.path().join("nowhere"), &run, true).unwrap();
    }

    #[test]
    fn nothing_is_removed_behind_a_link_of_another_user() {
        if !netguard_testkit::requirements::has_root() {
            return;
        }
        let place = tempfile::tempdir().unwrap();
        let [data, foreign, run] = ["data", "foreign", "run"].map(|name| place.path().join(name));
        fs::create_dir_all(foreign.join("identity")).unwrap();
        std::os::unix::fs::symlink(&foreign, &data).unwrap();
        std::os::unix::fs::lchown(&data, Some(54_321), None).unwrap();
        assert!(remove_state(&data, &run, true).is_err());
        assert!(foreign.join("identity").exists());
    }
}
