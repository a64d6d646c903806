//! The memory and the disk space of all roles of a host, and the share of each table and store.
//!
//! A share only lowers the limit that a role has by itself, and a setting for that limit takes precedence.

use crate::config::HumanSize;
use schemars::JsonSchema;
use serde::Deserialize;
use std::{fs, path::Path};

const MIN_BYTES: u64 = 128 << 20;
/// Control groups of version 1 have a huge number in place of no limit.
const MAX_LIMIT: u64 = 1 << 40;
/// In the ledger and in the responder together. The latest events and the index of reports add a fifth, up to their own limits.
const BYTES_PER_DECISION: u64 = 1_536;

/// What NetGuard takes of a host.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Budget {
    /// Memory for tables, imports and feeds, at least 128MiB. In `netguard.yaml`, the default is a quarter of the machine's.
    pub memory: Option<HumanSize>,
    /// Disk space for events, evidence and samples, at least 128MiB. In `netguard.yaml`, the default is a tenth of the volume.
    pub disk: Option<HumanSize>,
}

impl Budget {
    /// Takes the missing sizes from this machine or container, and from the volume of a directory that need not exist yet.
    #[must_use]
    pub fn or_of_machine(self, data_dir: &Path) -> Self {
        let memory = memory_of_machine().into_iter().chain(limit_of_control_group()).min();
        let volume = data_dir.ancestors().chain([Path::new(".")]).find_map(|it| rustix::fs::statvfs(it).ok());
        // Some network file systems report no size.
        let volume = volume.map(|it| it.f_blocks.saturating_mul(it.f_frsize)).filter(|size| *size > 0);
        Self {
            memory: self.memory.or(memory.map(|bytes| HumanSize((bytes / 4).max(MIN_BYTES)))),
            disk: self.disk.or(volume.map(|bytes| HumanSize((bytes / 10).max(MIN_BYTES)))),
        }
    }

    /// Errors: a size is too small.
    pub fn check(self) -> anyhow::Result<()> {
        for (name, size) in [("memory", self.memory), ("disk", self.disk)] {
            anyhow::ensure!(
                size.is_none_or(|size| size.0 >= MIN_BYTES),
                "budget.{name} takes at least 128MiB"
            );
        }
        Ok(())
    }

    #[must_use]
    pub fn sensor_bytes(self) -> u64 {
        share(self.memory, 4)
    }

    /// Returns the number of decisions up to which imports and feeds may add more.
    #[must_use]
    pub fn listed_decisions(self) -> usize {
        usize::try_from(share(self.memory, 2) / BYTES_PER_DECISION / 1_000 * 1_000).unwrap_or(usize::MAX)
    }

    /// Returns the largest size of a feed's document.
    #[must_use]
    pub fn feed_bytes(self) -> usize {
        usize::try_from(share(self.memory, 8)).unwrap_or(usize::MAX)
    }

    #[must_use]
    pub fn history_bytes(self) -> u64 {
        share(self.disk, 2)
    }

    #[must_use]
    pub fn evidence_bytes(self) -> u64 {
        share(self.disk, 8)
    }

    #[must_use]
    pub fn sample_bytes(self) -> u64 {
        share(self.disk, 8)
    }

    #[must_use]
    pub fn spool_bytes(self) -> u64 {
        share(self.disk, 16)
    }
}

fn share(whole: Option<HumanSize>, divisor: u64) -> u64 {
    whole.map_or(u64::MAX, |whole| whole.0.max(MIN_BYTES) / divisor)
}

#[must_use]
pub fn memory_of_machine() -> Option<u64> {
    let table = fs::read_to_string("/proc/meminfo").ok()?;
    let kib = table.lines().find_map(|line| line.strip_prefix("MemTotal:")?.strip_suffix("kB"))?;
    kib.trim().parse::<u64>().ok()?.checked_mul(1_024)
}

/// Returns the memory limit of this process's container or systemd unit, if it has one.
#[must_use]
pub fn limit_of_control_group() -> Option<u64> {
    lowest_limit(Path::new("/sys/fs/cgroup"), &fs::read_to_string("/proc/self/cgroup").ok()?)
}

fn lowest_limit(root: &Path, memberships: &str) -> Option<u64> {
    let mut limits: Vec<u64> = Vec::new();
    for (controller, group) in memberships.lines().filter_map(|line| line.split_once(':')?.1.split_once(":/"))
    {
        // Above `memory.high`, the kernel slows a process down.
        let files: &[&str] =
            if controller.is_empty() { &["memory.max", "memory.high"] } else { &["memory.limit_in_bytes"] };
        for parent in Path::new(group).ancestors() {
            for file in files {
                let text = fs::read_to_string(root.join(controller).join(parent).join(file));
                limits.extend(text.ok().and_then(|text| text.trim().parse::<u64>().ok()));
            }
        }
    }
    limits.into_iter().min().filter(|bytes| *bytes <= MAX_LIMIT)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_limit_of_the_control_groups_counts() {
        let root = tempfile::tempdir().unwrap();
        for (file, text) in [
            ("slice/memory.max", "1073741824\n"),
            ("slice/unit/memory.max", "max\n"),
            ("slice/unit/memory.high", "max\n"),
            ("slice/throttled/memory.high", "536870912\n"),
            ("memory/memory.limit_in_bytes", "9223372036854771712\n"),
            ("memory/pod/memory.limit_in_bytes", "1073741824\n"),
        ] {
            let file = root.path().join(file);
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, text).unwrap();
        }
        let limit = |memberships| lowest_limit(root.path(), memberships);
        assert_eq!(limit("0::/slice/unit\n"), Some(1 << 30));
        assert_eq!(limit("0::/slice/throttled\n"), Some(1 << 29));
        assert_eq!(limit("5:cpu:/\n4:memory:/pod\n"), Some(1 << 30));
        assert_eq!(limit("4:memory:/\n0::/other\n"), None);
    }
}
