//! Finds the running processes of `netguard`. Unlike a file with a process id, this is never out of date.

use rustix::process::Pid;
use serde::Deserialize;
use std::{
    collections::BTreeMap,
    env, fs,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
};

/// How a process of `netguard` is started.
#[derive(Debug, Clone, Deserialize)]
pub(super) struct Invocation {
    pub(super) arguments: Vec<String>,
    pub(super) directory: PathBuf,
    /// It is never stored, since it may contain secrets.
    #[serde(skip)]
    pub(super) environment: BTreeMap<String, String>,
}

impl Invocation {
    pub(super) fn of(arguments: &[&str]) -> Self {
        let arguments = arguments.iter().map(|&argument| argument.to_owned()).collect();
        Self { arguments, directory: "/".into(), environment: BTreeMap::new() }
    }

    pub(super) fn add(&mut self, option: &str, path: &Path) {
        self.arguments.extend([option.to_owned(), path.display().to_string()]);
    }
}

/// Lists the processes that have the network and the root directory of this one. Only root's count, since their arguments are used
/// to start them again.
pub(super) fn list() -> Vec<(Pid, Invocation)> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    entries.filter_map(|entry| read(&entry.path())).collect()
}

fn read(process: &Path) -> Option<(Pid, Invocation)> {
    let pid = Pid::from_raw(process.file_name()?.to_str()?.parse().ok()?)?;
    let words = |name: &str| -> Option<Vec<String>> {
        let bytes = fs::read(process.join(name)).ok()?;
        Some(String::from_utf8_lossy(&bytes).split_terminator('\0').map(str::to_owned).collect())
    };
    let program = fs::read_link(process.join("exe")).ok()?;
    let is_netguard =
        program.file_name()?.to_str()?.starts_with("netguard") || program == env::current_exe().ok()?;
    let is_root = fs::read_to_string(process.join("status")).ok()?.contains("\nUid:\t0\t0\t");
    let inode = |path: &Path| fs::metadata(path).ok().map(|found| (found.dev(), found.ino()));
    let shares = |name: &str| inode(&process.join(name)) == inode(&Path::new("/proc/self").join(name));
    if !(is_netguard && is_root && shares("ns/net") && shares("root")) {
        return None;
    }
    let command = words("cmdline")?;
    let (called, arguments) = command.split_first()?;
    // `netguard-sensor run` is `netguard sensor run`.
    let role = called.rsplit_once("netguard-").map(|(_, role)| role.to_owned());
    let role = role.filter(|role| role.parse::<netguard_core::identity::Role>().is_ok());
    let variables = words("environ")?;
    let variables = variables.iter().filter_map(|variable| variable.split_once('='));
    let invocation = Invocation {
        arguments: role.into_iter().chain(arguments.iter().cloned()).collect(),
        directory: fs::read_link(process.join("cwd"))
            .ok()
            .filter(|path| path.exists())
            .unwrap_or_else(|| "/".into()),
        environment: variables.map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
    };
    Some((pid, invocation))
}

/// Returns whether a process has closed its files. Its first thread ends before that, and its parent may never collect it.
pub(super) fn has_ended(pid: Pid) -> bool {
    let Ok(status) = fs::read_to_string(format!("/proc/{}/status", pid.as_raw_nonzero())) else {
        return true;
    };
    status.contains("\nState:\tZ") && status.contains("\nThreads:\t1\n")
}

/// Returns a field of `/proc/PID/stat` by its number in proc(5).
fn stat(pid: u64, field: usize) -> Option<u64> {
    fs::read_to_string(format!("/proc/{pid}/stat"))
        .ok()?
        .rsplit_once(") ")?
        .1
        .split(' ')
        .nth(field - 3)?
        .parse()
        .ok()
}

/// Returns whether a file was changed after the start of a process.
pub(super) fn is_older_than(pid: Pid, file: &Path) -> bool {
    let started = |pid: u32| stat(pid.into(), 22).map(|ticks| std::time::Duration::from_millis(ticks * 10));
    let age =
        || started(std::process::id())?.checked_sub(started(pid.as_raw_nonzero().get().unsigned_abs())?);
    let changed = file.metadata().ok().and_then(|found| found.modified().ok()?.elapsed().ok());
    changed.zip(age()).is_some_and(|(changed, age)| changed.as_secs() + 1 < age.as_secs())
}

/// Returns the address from which the user is logged in by SSH. sudo removes the variable, but a parent still has it.
pub(super) fn ssh_client() -> Option<std::net::IpAddr> {
    std::iter::successors(Some(u64::from(std::process::id())), |pid| stat(*pid, 4)).find_map(|pid| {
        let variables = fs::read(format!("/proc/{pid}/environ")).ok()?;
        String::from_utf8_lossy(&variables)
            .split('\0')
            .find_map(|it| it.strip_prefix("SSH_CONNECTION=")?.split(' ').next()?.parse().ok())
    })
}
