//! Gives up the privileges that a daemon does not need while it runs, to limit the damage of a vulnerability:
//! capabilities, writing to foreign files (Landlock), starting programs and rare system calls (seccomp).
//!
//! Restrictions apply to a thread and to the threads that it starts later. A program therefore calls [`restrict`]
//! before it has other threads.
//!
//! Invariant: restrictions disable no function of a daemon. If the kernel does not support one, this is logged, and the
//! daemon runs without it.

pub mod capabilities;
mod system_calls;
mod writing;

pub use rustix::thread::CapabilitySet;

use crate::{encryption::key_file, ownership};
use schemars::JsonSchema;
use serde::Deserialize;
use std::{
    env,
    fs::{self, File},
    io,
    net::SocketAddr,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
};

/// Ports below this one need a capability.
const FIRST_UNPRIVILEGED_PORT: u16 = 1_024;

/// Whether a daemon gives up the rights that it does not need: `on` or `off`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Sandbox {
    #[default]
    On,
    Off,
}

/// The privileges that a daemon needs after its start.
#[derive(Debug, Clone)]
pub struct Needs {
    /// Capabilities to keep, in addition to those that follow from the other fields.
    pub capabilities: CapabilitySet,
    /// The addresses on which it listens.
    pub listeners: Vec<SocketAddr>,
    /// The directories and files to which it writes. They need not exist yet.
    pub writes: Vec<PathBuf>,
    /// The programs that it starts.
    pub programs: Programs,
}

/// Whether a daemon starts other programs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Programs {
    Never,
    /// Programs that only read, such as `journalctl`.
    ReadOnly,
    /// Programs that change this host. The kernel would restrict them too, so only capabilities are given up.
    Any,
}

impl Needs {
    /// Returns the needs of a daemon that starts no program and has no capability.
    #[must_use]
    pub const fn of(listeners: Vec<SocketAddr>, writes: Vec<PathBuf>) -> Self {
        Self { capabilities: CapabilitySet::empty(), listeners, writes, programs: Programs::Never }
    }
}

/// The result of [`restrict`], which is logged after the log was set up.
#[derive(Debug, Clone, Default)]
pub struct Restrictions {
    state: State,
    problems: Vec<String>,
}

#[derive(Debug, Clone, Default)]
enum State {
    /// The program was not restricted, as in tests that run a daemon in their own process.
    #[default]
    Untried,
    Off,
    /// The program was restricted, and has these capabilities left.
    On(CapabilitySet),
}

impl Restrictions {
    /// Logs the result and the problems.
    pub fn log(&self) {
        match &self.state {
            State::Untried => {}
            State::Off => {
                tracing::info!("`sandbox: off`: this program keeps all privileges that it was started with")
            }
            State::On(left) => tracing::info!(
                capabilities = %capabilities::names(*left),
                "gave up the privileges that are not needed; `sandbox: off` in the configuration keeps them"
            ),
        }
        for problem in &self.problems {
            tracing::warn!(%problem, "a restriction of this program is missing; it runs without it");
        }
    }
}

/// Restricts this thread, and all that it starts later, to the privileges in `needs`. `can_read` returns whether the
/// daemon can read its files, such as certificates and secrets. If this requires root's capabilities for files, they
/// are kept.
pub fn restrict(sandbox: Sandbox, needs: &Needs, can_read: impl Fn() -> bool) -> Restrictions {
    if sandbox == Sandbox::Off {
        return Restrictions { state: State::Off, problems: Vec::new() };
    }
    let mut problems = Vec::new();
    let mut wanted = needs.capabilities;
    if needs.listeners.iter().any(|address| (1..FIRST_UNPRIVILEGED_PORT).contains(&address.port())) {
        wanted |= CapabilitySet::NET_BIND_SERVICE;
    }
    let can_read = || can_read() && key_file().is_none_or(|file| File::open(file).is_ok());
    let owns_files = || needs.writes.iter().all(|path| is_own(path));
    match capabilities::without_file_access(|| (can_read(), owns_files())) {
        // Files that cannot be read even with these capabilities are no reason to keep them.
        Ok((reads, owns)) if !owns || (!reads && can_read()) => wanted |= capabilities::FILE_ACCESS,
        Ok(_) => {}
        Err(error) => problems.push(format!("capabilities cannot be changed: {error}")),
    }
    if needs.programs != Programs::Any && writing::limit_to(&writable(&needs.writes)).is_err() {
        problems.push(
            "writing is not limited: Landlock needs Linux 5.19, and a container that does not forbid it"
                .to_owned(),
        );
    }
    let left = match capabilities::keep(wanted) {
        Ok(left) => left,
        Err(error) => {
            problems.push(format!("capabilities cannot be given up: {error}"));
            capabilities::own()
        }
    };
    // This comes last, since it also refuses system calls that the other restrictions need.
    if needs.programs != Programs::Any
        && let Err(error) = system_calls::refuse(needs.programs == Programs::Never)
    {
        problems.push(format!("rare system calls are not refused: {error}"));
    }
    Restrictions { state: State::On(left), problems }
}

/// Prepares a command of root in a daemon's directory, whose owner could make links there at any time. From Linux 5.19 on,
/// this thread and later ones can then write only there and in the directory `output`.
///
/// Errors: a link leads out of the directory already, `output` cannot be created, or Landlock fails.
pub fn confine_root(data_dir: &Path, output: Option<&Path>) -> io::Result<()> {
    ownership::check_links_below(data_dir)?;
    let data_dir = existing(data_dir);
    if rustix::process::geteuid().is_root() && fs::metadata(data_dir)?.uid() != 0 {
        output.map(ownership::create_private_dir).transpose()?;
        ownership::pinned(data_dir, |data_dir| {
            let places = [data_dir, Path::new("/dev/null")].into_iter().chain(output);
            match writing::limit_to(&places.map(Path::to_owned).collect::<Vec<_>>()) {
                // A kernel without Landlock has only the check above.
                Ok(()) | Err(landlock::RulesetError::HandleAccesses(_)) => Ok(()),
                Err(error) => {
                    Err(io::Error::other(format!("cannot limit this command to its directory: {error}")))
                }
            }
        })??;
    }
    Ok(())
}

/// Returns the part of a path that exists: the path itself, or the nearest directory above it.
fn existing(path: &Path) -> &Path {
    path.ancestors().find(|path| path.exists()).unwrap_or(Path::new("."))
}

/// Returns whether a path belongs to the user of this process, or everybody may write to it.
fn is_own(path: &Path) -> bool {
    let user = rustix::process::geteuid().as_raw();
    fs::metadata(existing(path)).is_ok_and(|found| found.uid() == user || found.mode() & 0o002 != 0)
}

/// Returns all places to which a daemon may write: its own, devices such as `/dev/null`, and temporary files.
fn writable(own: &[PathBuf]) -> Vec<PathBuf> {
    let common = [PathBuf::from("/dev"), env::temp_dir()];
    own.iter().map(|path| existing(path).to_owned()).chain(common).collect()
}

#[cfg(test)]
mod tests;
