//! A mount namespace for one host, in which files of its own hide those of the machine.

use super::{namespace::Namespace, process::Process};
use std::{ffi::OsStr, path::Path, time::Duration};

/// Time limit for mounting some files.
const MOUNT_DEADLINE: Duration = Duration::from_secs(120);

/// `ip netns exec` hides the control groups, which journald needs. So the script starts with the machine's mounts, and
/// replaces only the directory that shows the network interfaces (ip-netns(8)).
const SYSTEM_SCRIPT: &str = r#"
mkdir "$1/cgroup"
mount --rbind /sys/fs/cgroup "$1/cgroup"
mount -t sysfs sysfs /sys
mount --move "$1/cgroup" /sys/fs/cgroup
"#;

/// A mount namespace. It exists as long as this value and the processes in it, and nobody else sees its mounts.
#[derive(Debug)]
pub struct Mounts {
    namespace: Namespace,
    /// Keeps the mount namespace alive.
    _holder: Process,
}

impl Mounts {
    /// Creates a mount namespace for a host and runs a shell script in it that mounts the files. `$1` in the script is
    /// `directory`, which must exist and gets the output.
    pub async fn create(host: &Namespace, directory: &Path, script: &str) -> anyhow::Result<Self> {
        let mounted = directory.join("mounted");
        let script = format!(
            "set -e\n{SYSTEM_SCRIPT}\n{script}\n[ $? -eq 0 ] || exit 1\ntouch \"$1/mounted\"\nexec sleep infinity"
        );
        let machine = format!("--mount=/proc/{}/ns/mnt", std::process::id());
        let unshare = ["--", "unshare", "-m", "--propagation", "private"];
        let arguments = [&[machine.as_str()], &unshare[..], &["sh", "-c", &script, "mounts"]].concat();
        let arguments: Vec<&OsStr> =
            arguments.iter().map(OsStr::new).chain([directory.as_os_str()]).collect();
        let mut holder = Process::start(host, directory, "mounts", "nsenter", &arguments)?;
        holder.wait_until(MOUNT_DEADLINE, "the host's files are mounted", || mounted.exists()).await?;
        Ok(Self { namespace: host.with_mount_namespace_of(holder.pid()), _holder: holder })
    }

    /// Returns the namespace of the host. Commands in it use these mounts.
    #[must_use]
    pub fn namespace(&self) -> &Namespace {
        &self.namespace
    }
}
