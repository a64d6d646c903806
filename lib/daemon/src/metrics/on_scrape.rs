//! Metrics that are read when Prometheus requests them, so that they need no updates in between.

use crate::identity::Identity;
use prometheus_client::{
    collector::Collector,
    encoding::{DescriptorEncoder, EncodeMetric},
    metrics::gauge::ConstGauge,
    registry::Unit,
};
use std::{
    fmt::Error,
    path::{Path, PathBuf},
    sync::Arc,
    time::SystemTime,
};
use tokio::sync::watch;

fn gauge(
    encoder: &mut DescriptorEncoder<'_>,
    name: &str,
    help: &str,
    unit: Option<&Unit>,
    value: u64,
) -> Result<(), Error> {
    let gauge = ConstGauge::new(value);
    gauge.encode(encoder.encode_descriptor(name, help, unit, gauge.metric_type())?)
}

/// Memory and open files of this process.
#[derive(Debug)]
pub(super) struct ProcessStats;

impl Collector for ProcessStats {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), Error> {
        // A hardened container may have no `/proc`. Then these metrics are missing.
        if let Some(bytes) = resident_bytes() {
            gauge(
                &mut encoder,
                "process_resident_memory",
                "Memory that this process uses",
                Some(&Unit::Bytes),
                bytes,
            )?;
        }
        if let Ok(open) = std::fs::read_dir("/proc/self/fd") {
            let open = u64::try_from(open.count()).unwrap_or(u64::MAX);
            gauge(&mut encoder, "process_open_files", "Number of open file descriptors", None, open)?;
        }
        Ok(())
    }
}

/// Reads `VmRSS` from `/proc/self/status`, which is in KiB for every page size.
fn resident_bytes() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"))?;
    line.split_whitespace().next()?.parse::<u64>().ok()?.checked_mul(1024)
}

/// The time for which the certificates in use are still valid.
#[derive(Debug)]
pub struct CertificateTimeLeft(Vec<watch::Receiver<Arc<Identity>>>);

impl CertificateTimeLeft {
    /// Creates the metric for several certificates. Its value is that of the first one to expire.
    #[must_use]
    pub fn of(certificates: impl IntoIterator<Item = watch::Receiver<Arc<Identity>>>) -> Box<Self> {
        Box::new(Self(certificates.into_iter().collect()))
    }
}

impl Collector for CertificateTimeLeft {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), Error> {
        let now = SystemTime::now();
        let left = self.0.iter().map(|current| current.borrow().not_after.duration_since(now));
        let seconds = left.map(|left| left.unwrap_or_default().as_secs()).min().unwrap_or_default();
        let help = "Time until the first certificate of this process expires; each is renewed after half of its lifetime";
        gauge(&mut encoder, "certificate_left", help, Some(&Unit::Seconds), seconds)
    }
}

/// The file system of a process's data directory.
#[derive(Debug)]
pub struct DataDirectory(PathBuf);

impl DataDirectory {
    #[must_use]
    pub fn at(path: &Path) -> Box<Self> {
        Box::new(Self(path.to_owned()))
    }
}

impl Collector for DataDirectory {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), Error> {
        let Ok(found) = rustix::fs::statvfs(&self.0) else { return Ok(()) };
        let bytes = |blocks: u64| blocks.saturating_mul(found.f_frsize);
        for (name, help, blocks) in [
            ("data_available", "Free space on the file system of the data directory", found.f_bavail),
            ("data_size", "Size of the file system of the data directory", found.f_blocks),
        ] {
            gauge(&mut encoder, name, help, Some(&Unit::Bytes), bytes(blocks))?;
        }
        Ok(())
    }
}
