//! The best way in which this host can report calls.

use super::packet_log::PacketLog;
use crate::config::{BackendKind, EbpfMode};
use anyhow::Context as _;
use netguard_daemon::host::root_group;
use netguard_ebpf::{Call, Callers, Watched};
use std::{
    iter,
    os::fd::{AsRawFd, RawFd},
};

/// The most calls in one reading of eBPF.
pub(super) const MAX_CALLS: usize = 2_000;

#[derive(Debug)]
pub(super) enum Source {
    Ebpf(Box<Callers>),
    Nftables(PacketLog),
}

pub(super) fn attach() -> anyhow::Result<Callers> {
    let group = root_group().context("cgroup v2 is not mounted at /sys/fs/cgroup")?;
    Callers::attach(&group).context("watching calls needs Linux 5.10, CAP_BPF and CAP_NET_ADMIN")
}

impl Source {
    pub(super) fn open(mode: EbpfMode, backend: BackendKind) -> anyhow::Result<Self> {
        let attached = if mode == EbpfMode::Off {
            Err(anyhow::anyhow!("its settings have `ebpf: off`"))
        } else {
            attach()
        };
        match attached {
            Ok(callers) => Ok(Self::Ebpf(Box::new(callers))),
            Err(error) if matches!(backend, BackendKind::Nftables | BackendKind::Firewalld) => {
                tracing::debug!(why = format!("{error:#}"), "only the users of calls can be found");
                PacketLog::open()
                    .map(Self::Nftables)
                    .with_context(|| format!("{error}, and nftables cannot log packets"))
            }
            Err(error) => Err(error),
        }
    }

    pub(super) async fn watch(&mut self, watched: &Watched) -> anyhow::Result<()> {
        match self {
            Self::Ebpf(callers) => Ok(callers.watch(watched)?),
            Self::Nftables(_) => PacketLog::watch(watched).await,
        }
    }

    pub(super) fn take(&mut self) -> Vec<Call> {
        match self {
            Self::Ebpf(callers) => iter::from_fn(|| callers.next_call()).take(MAX_CALLS).collect(),
            Self::Nftables(log) => log.take(),
        }
    }
}

impl AsRawFd for Source {
    fn as_raw_fd(&self) -> RawFd {
        match self {
            Self::Ebpf(callers) => callers.as_raw_fd(),
            Self::Nftables(log) => log.as_raw_fd(),
        }
    }
}
