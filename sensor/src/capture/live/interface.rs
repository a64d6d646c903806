//! A live interface, and why it returns no frames.

use super::hardware::{hardware_name, link_type_of};
use crate::capture::{FilterError, SelectionError};
use netguard_detect::packet::LinkType;
use pnet_datalink::NetworkInterface;
use std::io::{self, ErrorKind};

/// Errors that mean that an interface is gone or down (asm-generic/errno.h).
const INTERFACE_GONE: [i32; 3] = [6, 19, 100];

/// Why an interface returns no frames, or no more. The text says what the operator can check.
#[derive(Debug, thiserror::Error)]
pub enum LiveError {
    #[error("there is no interface {name}; there are: {present}")]
    NoInterface { name: String, present: String },
    #[error(
        "capturing on {name} is not permitted: run as root or give the program CAP_NET_RAW (setcap cap_net_raw+ep)"
    )]
    NotPermitted { name: String },
    #[error("interface {name} is down: bring it up with `ip link set {name} up`")]
    Down { name: String },
    #[error(
        "no memory for the capture ring on {name}: the kernel has not enough contiguous memory; lower `capture.ring_mib`"
    )]
    NoMemory { name: String },
    #[error(
        "interface {name} cannot be captured live: it is {kind}, type {hardware} in linux/if_arp.h; \
         `tcpdump -i {name} -w - | netguard-sensor --read -` may read them"
    )]
    Link { name: String, kind: &'static str, hardware: u32 },
    #[error("`capture.filter` cannot be used on {name}: {source}")]
    Filter { name: String, source: FilterError },
    #[error("interfaces: {0}")]
    Selection(#[from] SelectionError),
    #[error("cannot start a capture thread: {source}")]
    Thread { source: io::Error },
    #[error("interface {name}: {source}")]
    Interface { name: String, source: io::Error },
}

/// An interface at the time when it was looked up.
#[derive(Debug, Clone)]
pub struct Interface {
    pub name: String,
    pub index: u32,
    pub link: LinkType,
    pub is_loopback: bool,
}

impl LiveError {
    /// Whether the interface disappeared or went down, as those of containers do at any time.
    pub(in crate::capture) fn is_gone(&self) -> bool {
        match self {
            Self::NoInterface { .. } | Self::Down { .. } => true,
            Self::Interface { source, .. } => {
                source.raw_os_error().is_some_and(|os| INTERFACE_GONE.contains(&os))
            }
            _ => false,
        }
    }
}

impl Interface {
    /// Looks up an interface by its name.
    ///
    /// Errors: [`LiveError::NoInterface`], [`LiveError::Down`], [`LiveError::Link`].
    pub fn look_up(name: &str) -> Result<Self, LiveError> {
        let found = find_interface(name)?;
        if !found.is_up() {
            return Err(LiveError::Down { name: name.to_owned() });
        }
        let link = match link_type_of(name) {
            LinkType::Unknown(hardware) => {
                return Err(LiveError::Link {
                    name: name.to_owned(),
                    kind: hardware_name(hardware),
                    hardware,
                });
            }
            link => link,
        };
        Ok(Self { name: name.to_owned(), index: found.index, link, is_loopback: found.is_loopback() })
    }

    pub(super) fn to_live_error(&self, source: io::Error) -> LiveError {
        let name = self.name.clone();
        match source.kind() {
            ErrorKind::PermissionDenied => LiveError::NotPermitted { name },
            ErrorKind::OutOfMemory => LiveError::NoMemory { name },
            _ => LiveError::Interface { name, source },
        }
    }
}

/// Returns the interface `name` in its current state.
///
/// Errors: [`LiveError::NoInterface`], with the names of those that exist.
pub(in crate::capture) fn find_interface(name: &str) -> Result<NetworkInterface, LiveError> {
    let interfaces = pnet_datalink::interfaces();
    let present = || interfaces.iter().map(|i| i.name.as_str()).collect::<Vec<_>>().join(", ");
    interfaces
        .iter()
        .find(|interface| interface.name == name)
        .cloned()
        .ok_or_else(|| LiveError::NoInterface { name: name.to_owned(), present: present() })
}
