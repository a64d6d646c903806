//! Live interfaces, captured through the ring, or through the portable source where there is no ring.

mod hardware;
mod interface;
mod portable;
mod ring;

pub use interface::{Interface, LiveError};
pub use ring::{FanoutGroup, PacketSockets, RingOptions, RingSource};
pub(crate) use ring::{MAX_HANDOVER_DELAY, PodSocket, SynSocket};

use crate::frame::{Frame, FrameSource, NextFrame};
pub(super) use interface::find_interface;
use portable::PortableSource;
use ring::BlockFrames;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{
    net::SocketAddr,
    os::fd::{AsFd as _, BorrowedFd},
    time::Duration,
};

/// Errors of kernels that lack packet sockets, or rings for them (asm-generic/errno.h).
const RING_UNSUPPORTED: [i32; 3] = [92, 95, 97];

/// How frames are read from the kernel.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum SourceKind {
    /// The ring, or the portable source if the kernel has no ring.
    #[default]
    Auto,
    /// Memory shared with the kernel (TPACKET_V3).
    Ring,
    /// One system call for each packet.
    Portable,
}

/// How an interface is opened.
#[derive(Debug, Clone, Default)]
pub struct LiveOptions {
    pub source: SourceKind,
    pub ring: RingOptions,
}

/// An open source of frames from a live interface.
#[derive(Debug)]
pub enum LiveSource {
    Ring(Box<RingSource>),
    Portable(PortableSource),
}

/// Frames that have arrived, in order. Each is located only when it is read, which saves a separate pass over them.
#[derive(Debug)]
pub(super) enum ReadyFrames<'a> {
    Block(BlockFrames<'a>),
    Single(Option<Frame<'a>>),
}

impl<'a> Iterator for ReadyFrames<'a> {
    type Item = Frame<'a>;

    #[inline]
    fn next(&mut self) -> Option<Frame<'a>> {
        match self {
            Self::Block(block) => block.next(),
            Self::Single(frame) => frame.take(),
        }
    }
}

impl LiveSource {
    /// Opens the interface `name`, as a member of `group` if there is one. Traffic between this host and the
    /// `coordinators` is left out.
    ///
    /// Errors: [`LiveError`].
    pub fn open(
        name: &str,
        options: &LiveOptions,
        coordinators: &[SocketAddr],
        group: Option<&FanoutGroup>,
    ) -> Result<Self, LiveError> {
        let interface = Interface::look_up(name)?;
        let portable =
            |interface| PortableSource::open(interface, &options.ring, coordinators).map(Self::Portable);
        if options.source == SourceKind::Portable {
            return portable(interface);
        }
        match RingSource::open(interface.clone(), options.ring.clone(), coordinators, group) {
            Ok(ring) => Ok(Self::Ring(Box::new(ring))),
            Err(error) if options.source == SourceKind::Auto && group.is_none() && lacks_ring(&error) => {
                tracing::warn!(%error, "the kernel has no capture ring: using one system call for each packet");
                portable(interface)
            }
            Err(error) => Err(error),
        }
    }

    /// Returns the descriptor that becomes readable when frames arrive; `None` if the source cannot be polled.
    pub(super) fn poll_descriptor(&self) -> Option<BorrowedFd<'_>> {
        match self {
            Self::Ring(ring) => Some(ring.as_fd()),
            Self::Portable(_) => None,
        }
    }

    /// Returns the frames that have arrived, at most one block of the ring; `None` if there are none. Does not wait if
    /// there is a ring.
    ///
    /// Errors: the source cannot continue.
    pub(super) fn ready_frames(&mut self) -> Result<Option<ReadyFrames<'_>>, LiveError> {
        Ok(match self {
            Self::Ring(ring) => ring.ready_frames().map(ReadyFrames::Block),
            Self::Portable(portable) => match portable.next()? {
                NextFrame::Frame(frame) => Some(ReadyFrames::Single(Some(frame))),
                NextFrame::Idle | NextFrame::End => None,
            },
        })
    }

    /// Whether packets waited too long, so that the interface needs a larger ring.
    pub(super) fn is_nearly_full(&self) -> bool {
        matches!(self, Self::Ring(ring) if ring.is_nearly_full())
    }

    pub(super) fn is_half_full(&self) -> bool {
        matches!(self, Self::Ring(ring) if ring.is_half_full())
    }

    /// Captures what arrives from now on, instead of `other`. For the returned duration `other` may still receive
    /// frames; after that it has to be read until it is empty.
    ///
    /// Errors: the kernel refuses, and `other` continues.
    pub fn take_over(&mut self, other: &Self) -> Result<Duration, LiveError> {
        match (self, other) {
            (Self::Ring(ring), Self::Ring(other)) => ring.take_over(other),
            _ => Ok(Duration::ZERO),
        }
    }

    /// Checks the interface.
    ///
    /// Errors: the interface failed, for example because it went down.
    pub(super) fn check(&self) -> Result<(), LiveError> {
        match self {
            Self::Ring(ring) => ring.check(),
            Self::Portable(_) => Ok(()),
        }
    }

    /// Leaves out the traffic with these coordinators instead of the previous ones.
    ///
    /// Errors: the kernel refuses the filter.
    pub fn exclude_coordinators(&mut self, coordinators: &[SocketAddr]) -> Result<(), LiveError> {
        match self {
            Self::Ring(ring) => ring.exclude_coordinators(coordinators),
            Self::Portable(portable) => portable.exclude_coordinators(coordinators),
        }
    }
}

impl FrameSource for LiveSource {
    type Error = LiveError;

    fn next(&mut self) -> Result<NextFrame<'_>, LiveError> {
        match self {
            Self::Ring(ring) => ring.next(),
            Self::Portable(portable) => portable.next(),
        }
    }

    fn dropped(&mut self) -> Option<u64> {
        match self {
            Self::Ring(ring) => ring.dropped(),
            Self::Portable(portable) => portable.dropped(),
        }
    }
}

fn lacks_ring(error: &LiveError) -> bool {
    match error {
        LiveError::Interface { source, .. } => {
            source.raw_os_error().is_some_and(|os| RING_UNSUPPORTED.contains(&os))
        }
        _ => false,
    }
}
