//! The files of one host that are not those of the machine: `/var/log`, `/run` and `/dev`, and if needed a journal.
//! Programs find there what they would find on a machine of their own.

use super::{mounts::Mounts, namespace::Namespace, process::Process};
use anyhow::Context;
use std::{
    path::{Path, PathBuf},
    time::Duration,
};

/// Hides the machine's directories. `/dev` has the devices that servers need, and the socket of syslog(3).
const MOUNT_SCRIPT: &str = r#"
mount -t tmpfs -o mode=755 tmpfs "$1/dev"
for node in null zero full random urandom tty; do
    : >"$1/dev/$node"
    mount --bind "/dev/$node" "$1/dev/$node"
done
mkdir "$1/dev/pts" "$1/dev/shm"
chmod 1777 "$1/dev/shm"
mount --rbind /dev/pts "$1/dev/pts"
ln -s pts/ptmx "$1/dev/ptmx"
ln -s /proc/self/fd "$1/dev/fd"
ln -s fd/0 "$1/dev/stdin"
ln -s fd/1 "$1/dev/stdout"
ln -s fd/2 "$1/dev/stderr"
ln -s /run/systemd/journal/dev-log "$1/dev/log"
[ ! -e /etc/machine-id ] || mount --bind "$1/machine-id" /etc/machine-id
mount --bind "$1/log" /var/log
mount --bind "$1/run" /run
mount --rbind "$1/dev" /dev
"#;

/// Debian's journal. It needs no systemd that manages the machine.
const JOURNAL: &str = "/lib/systemd/systemd-journald";
const JOURNAL_DEADLINE: Duration = Duration::from_secs(120);

/// The files of a host. They exist as long as this value.
#[derive(Debug)]
pub struct HostFiles {
    directory: PathBuf,
    journal: Option<Process>,
    mounts: Mounts,
}

impl HostFiles {
    /// Creates empty directories below `directory`, which must not exist yet, and mounts them for this host.
    pub async fn create(host: &Namespace, directory: PathBuf) -> anyhow::Result<Self> {
        // sshd needs its directory, and the journal the one of its sockets.
        for name in ["dev", "log", "run/sshd", "run/systemd/journal"] {
            let path = directory.join(name);
            std::fs::create_dir_all(&path).with_context(|| format!("cannot create {}", path.display()))?;
        }
        std::fs::write(directory.join("machine-id"), format!("{}\n", uuid::Uuid::new_v4().simple()))?;
        let mounts = Mounts::create(host, &directory, MOUNT_SCRIPT).await?;
        Ok(Self { directory, journal: None, mounts })
    }

    /// Returns the namespace of the host. Commands in it see these files.
    #[must_use]
    pub fn namespace(&self) -> &Namespace {
        self.mounts.namespace()
    }

    /// Returns where a file below `/var/log` or `/run` of the host is on the machine.
    #[must_use]
    pub fn path(&self, path: &str) -> PathBuf {
        let own = path.strip_prefix("/var/").unwrap_or_else(|| path.trim_start_matches('/'));
        self.directory.join(own)
    }

    /// Starts the host's journal, to which programs write with syslog(3).
    pub async fn start_journal(&mut self) -> anyhow::Result<()> {
        let none: &[&str] = &[];
        let mut journal = Process::start(self.mounts.namespace(), &self.directory, "journal", JOURNAL, none)?;
        let socket = self.path("/run/systemd/journal/dev-log");
        journal.wait_until(JOURNAL_DEADLINE, "the journal accepts messages", || socket.exists()).await?;
        self.journal = Some(journal);
        Ok(())
    }

    /// Fails if the journal was started and has ended.
    pub fn check(&mut self) -> anyhow::Result<()> {
        self.journal.as_mut().map_or(Ok(()), Process::check)
    }

    /// Returns the directory of these files on the machine.
    #[must_use]
    pub fn directory(&self) -> &Path {
        &self.directory
    }
}
