//! Limits the memory of processes, as a container does.

use anyhow::Context;
use std::path::{Path, PathBuf};

/// A control group that limits the total memory of its processes. Dropping it removes the group.
#[derive(Debug)]
pub struct MemoryLimit {
    directory: PathBuf,
}

impl MemoryLimit {
    /// Creates a control group with this limit.
    ///
    /// Errors: neither version of control groups can limit memory on this machine.
    pub fn create(name: &str, bytes: u64) -> anyhow::Result<Self> {
        let root = Path::new("/sys/fs/cgroup");
        let (parent, file) = if root.join("memory/memory.limit_in_bytes").exists() {
            (root.join("memory"), "memory.limit_in_bytes")
        } else {
            // Enables the memory controller for child groups, if it is not enabled yet.
            let _ = std::fs::write(root.join("cgroup.subtree_control"), "+memory");
            (root.to_owned(), "memory.max")
        };
        let directory = parent.join(format!("ng-lab-{}-{name}", super::lab_id()));
        std::fs::create_dir(&directory).with_context(|| format!("cannot create {}", directory.display()))?;
        let limit = Self { directory };
        std::fs::write(limit.directory.join(file), bytes.to_string())
            .context("cannot set the memory limit")?;
        Ok(limit)
    }

    /// Returns the file to which a process writes its id to join the group.
    #[must_use]
    pub fn members_file(&self) -> PathBuf {
        self.directory.join("cgroup.procs")
    }

    /// Adds a process to the group. Only memory that it allocates afterwards counts.
    pub fn add_process(&self, pid: u32) -> anyhow::Result<()> {
        std::fs::write(self.members_file(), pid.to_string())
            .context("cannot add the process to the control group")
    }

    /// Returns the peak memory of the processes, including what the kernel used for them.
    pub fn peak_bytes(&self) -> anyhow::Result<u64> {
        let files = ["memory.max_usage_in_bytes", "memory.peak"].map(|file| self.directory.join(file));
        let peak = files.iter().find_map(|file| std::fs::read_to_string(file).ok());
        peak.context("the kernel does not report the peak memory")?
            .trim()
            .parse()
            .context("the peak memory is not a number")
    }
}

impl Drop for MemoryLimit {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir(&self.directory);
    }
}
