//! Captures a live interface through a ring of memory that is shared with the kernel (TPACKET_V3): without a system
//! call or a copy for each packet.
//!
//! Invariants: a frame borrows the kernel's memory, and its block is returned only when the next one is requested;
//! frames that the kernel dropped for lack of space are counted; time never goes back, and is never ahead of the
//! sensor's clock.

mod block;
mod pod_socket;
mod sockets;
mod syn_socket;
mod sys;

pub(crate) use pod_socket::PodSocket;
pub use sockets::PacketSockets;
pub(crate) use syn_socket::SynSocket;

use super::interface::{Interface, LiveError};
use crate::{
    capture::filter::{Filter, Instruction},
    frame::{Checksum, Frame, FrameSource, NextFrame},
};
use block::{BrokenBlock, PacketCursor, is_full};
use netguard_core::time::Timestamp;
use netguard_detect::packet::LinkType;
use netguard_evidence::{now, wall_micros};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use sockets::Lease;
use std::{
    io,
    net::SocketAddr,
    os::fd::{AsFd, BorrowedFd},
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};
use sys::{REJECT_ALL, RingGeometry, RingSocket};

/// Number of blocks in a ring, and the sizes of a block. One is read while others are filled, and under load a thread
/// wakes up once for each.
const BLOCKS: usize = 32;
const BLOCK_BYTES: std::ops::RangeInclusive<usize> = (8 << 10)..=(512 << 10);
/// The kernel's headers in a block in front of a frame. A packet of the largest size has to fit after them.
const BLOCK_OVERHEAD: usize = 512;
/// Interval at which the kernel hands over a block that is not full. Under light traffic, a thread wakes up this often,
/// and the blocks of a ring last for 1.6 s. A flood fills its blocks, and so does not wait.
const RETIRE_MS: u32 = 50;
/// The longest tick of the kernel's clock, which ticks at least a hundred times a second. Kernels before 6.18 check a
/// block only with a tick.
const SLOWEST_TICK_MS: u32 = 10;
/// The longest time for which the kernel keeps a packet: it hands a block over at the second check that finds it unchanged.
pub(crate) const MAX_HANDOVER_DELAY: Duration =
    Duration::from_millis(2 * (RETIRE_MS + SLOWEST_TICK_MS) as u64);
/// How long `next` waits on a silent interface: half of the interval between two flushes of evidence.
const POLL_TIMEOUT: Timespec = Timespec { tv_sec: 0, tv_nsec: 50_000_000 };

/// Options of a ring.
#[derive(Debug, Clone)]
pub struct RingOptions {
    /// Size of the memory shared with the kernel, rounded up to whole blocks.
    pub bytes: usize,
    /// Bytes that are copied of each frame.
    pub snap_length: u32,
    /// Also capture frames that are addressed to other hosts.
    pub promiscuous: bool,
    /// Which frames are captured.
    pub filter: Filter,
    /// Capture nothing before [`LiveSource::take_over`](super::LiveSource::take_over), because another ring still does.
    pub starts_paused: bool,
    /// Sockets that were opened before, for a process that may not open any.
    pub sockets: PacketSockets,
}

impl RingOptions {
    fn program(
        &self,
        interface: &Interface,
        coordinators: &[SocketAddr],
    ) -> Result<Vec<Instruction>, LiveError> {
        let mut program = self
            .filter
            .program(interface.link, coordinators, self.snap_length)
            .map_err(|source| LiveError::Filter { name: interface.name.clone(), source })?;
        crate::capture::filter::capture_whole_logins(&mut program, interface.link, self.snap_length);
        Ok(program)
    }
}

impl Default for RingOptions {
    /// 4 MiB hold 40 ms of 100,000 full-sized packets a second cut to 512 bytes, twice as long as the scheduler of a
    /// busy host lets a thread wait. 512 bytes hold all headers, and the packet quoted by an ICMP error with its own
    /// headers.
    fn default() -> Self {
        Self {
            bytes: 4 << 20,
            snap_length: 512,
            promiscuous: false,
            filter: Filter::default(),
            starts_paused: false,
            sockets: PacketSockets::default(),
        }
    }
}

/// Divides a ring into at least two blocks, each large enough for a frame of the snap length.
fn geometry(options: &RingOptions) -> io::Result<RingGeometry> {
    let block =
        (options.bytes / BLOCKS / 2 + 1).next_power_of_two().clamp(*BLOCK_BYTES.start(), *BLOCK_BYTES.end());
    let frame = usize::try_from(options.snap_length).map_err(io::Error::other)? + BLOCK_OVERHEAD;
    let block = block.max(frame.next_power_of_two());
    let blocks = options.bytes.div_ceil(block).max(2);
    Ok(RingGeometry {
        block_bytes: u32::try_from(block).map_err(io::Error::other)?,
        blocks: u32::try_from(blocks).map_err(io::Error::other)?,
        retire_ms: RETIRE_MS,
    })
}

/// The rings of one interface among which the kernel distributes the packets, by the hash of the flow. Clones refer to
/// the same group.
#[derive(Debug, Clone, Default)]
pub struct FanoutGroup(Arc<Mutex<FanoutMembers>>);

#[derive(Debug, Default)]
struct FanoutMembers {
    /// The kernel's number of the group, which ends with the last member.
    number: Option<u16>,
    count: usize,
}

/// The membership of a ring in a group, until it is dropped.
#[derive(Debug)]
struct FanoutMembership(FanoutGroup);

impl FanoutGroup {
    fn members(&self) -> std::sync::MutexGuard<'_, FanoutMembers> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn join(&self, ring: &RingSocket) -> io::Result<FanoutMembership> {
        let mut members = self.members();
        members.number = Some(ring.join_fanout_group(members.number)?);
        members.count += 1;
        Ok(FanoutMembership(self.clone()))
    }
}

impl Drop for FanoutMembership {
    fn drop(&mut self) {
        let mut members = self.0.members();
        members.count -= 1;
        if members.count == 0 {
            members.number = None;
        }
    }
}

/// A live interface, captured through a ring.
#[derive(Debug)]
pub struct RingSource {
    interface: Interface,
    options: RingOptions,
    ring: RingSocket,
    // Dropped after the ring, whose memory the socket cannot give up before.
    _lease: Lease,
    // Dropped after the ring: the last member may leave only once its socket is closed.
    _membership: Option<FanoutMembership>,
    /// The number of the block that is being read. It keeps growing and does not restart with each round through the
    /// ring.
    index: usize,
    /// The packets that are left in this block; `None` while the block belongs to the kernel.
    packets: Option<PacketCursor>,
    clock: RingClock,
    dropped: u64,
    /// Whether the ring was ever more than three quarters full when a block was taken.
    was_nearly_full: bool,
    /// The filter to use after [`Self::take_over`], while this ring still captures nothing.
    program: Option<Vec<Instruction>>,
}

impl RingSource {
    /// Opens an interface, as a member of `group` if there is one.
    ///
    /// Errors: [`LiveError::NotPermitted`], [`LiveError::Interface`] with [`io::ErrorKind::Unsupported`] if the kernel
    /// has no such ring, or with another cause.
    pub fn open(
        interface: Interface,
        options: RingOptions,
        coordinators: &[SocketAddr],
        group: Option<&FanoutGroup>,
    ) -> Result<Self, LiveError> {
        let program = options.program(&interface, coordinators)?;
        let opened = (|| {
            let lease = options.sockets.take(interface.index)?;
            let ring = RingSocket::new(geometry(&options)?, lease.socket())?;
            ring.filter(if options.starts_paused { &REJECT_ALL } else { &program })?;
            ring.bind(interface.index)?;
            if options.promiscuous {
                ring.enable_promiscuous_mode(interface.index)?;
            }
            let membership = group.map(|group| group.join(&ring)).transpose()?;
            Ok((ring, lease, membership))
        })();
        let (ring, lease, membership) = opened.map_err(|error| interface.to_live_error(error))?;
        Ok(Self {
            interface,
            program: options.starts_paused.then_some(program),
            options,
            ring,
            _lease: lease,
            _membership: membership,
            index: 0,
            packets: None,
            clock: RingClock::default(),
            dropped: 0,
            was_nearly_full: false,
        })
    }

    /// Leaves out the traffic with these coordinators instead of the previous ones.
    ///
    /// Errors: the kernel refuses the filter; the previous one stays.
    pub fn exclude_coordinators(&self, coordinators: &[SocketAddr]) -> Result<(), LiveError> {
        self.ring
            .filter(&self.options.program(&self.interface, coordinators)?)
            .map_err(|error| self.interface.to_live_error(error))
    }

    /// Returns the frames that are left in the current block, or those of the next block; `None` while that belongs to
    /// the kernel. A block that was read completely is returned to the kernel first.
    pub(super) fn ready_frames(&mut self) -> Option<BlockFrames<'_>> {
        if self.packets.is_some_and(|packets| packets.is_empty()) {
            self.packets = None;
            self.ring.release(self.index);
            self.index = self.index.wrapping_add(1);
        }
        let block = self.ring.block(self.index)?;
        let packets = self.packets.get_or_insert_with(|| {
            self.clock.synchronise();
            self.was_nearly_full |=
                self.ring.block(self.index + self.ring.blocks() * 3 / 4).is_some_and(is_full);
            PacketCursor::first(block)
        });
        Some(BlockFrames {
            block,
            packets,
            clock: &mut self.clock,
            dropped: &mut self.dropped,
            link: self.interface.link,
            is_loopback: self.interface.is_loopback,
        })
    }

    /// Whether the ring was nearly full once, so that the next delay may be too long for it. The threshold is high
    /// because a larger ring has a cost: packets leave the processor's cache before they are read, which makes reading
    /// them a tenth slower.
    pub(super) fn is_nearly_full(&self) -> bool {
        self.was_nearly_full
    }

    pub(super) fn is_half_full(&self) -> bool {
        self.ring.block(self.index + self.ring.blocks() / 2).is_some()
    }

    /// Captures what arrives from now on, and makes `other` capture nothing more. Packets that arrive in the
    /// microseconds in between are in both.
    ///
    /// Returns how long the kernel may take to hand over everything that is in `other`.
    ///
    /// Errors: the kernel refuses the filter, and `other` continues.
    pub(super) fn take_over(&mut self, other: &Self) -> Result<Duration, LiveError> {
        if let Some(program) = self.program.take() {
            self.ring.filter(&program).map_err(|error| self.interface.to_live_error(error))?;
        }
        other.ring.filter(&REJECT_ALL).map_err(|error| self.interface.to_live_error(error))?;
        Ok(MAX_HANDOVER_DELAY)
    }

    /// Waits until the kernel hands over a block, or until a timeout.
    fn wait(&self) -> Result<(), LiveError> {
        let mut waiting = [PollFd::new(&self.ring, PollFlags::IN | PollFlags::ERR)];
        match poll(&mut waiting, Some(&POLL_TIMEOUT)) {
            Ok(_) | Err(rustix::io::Errno::INTR) => {}
            Err(error) => return Err(self.interface.to_live_error(error.into())),
        }
        let [waited] = waiting;
        if waited.revents().intersects(PollFlags::ERR | PollFlags::HUP) {
            self.check()?;
        }
        Ok(())
    }

    /// Checks the interface.
    ///
    /// Errors: the interface failed, for example because it went down.
    pub(super) fn check(&self) -> Result<(), LiveError> {
        self.ring.take_error().map_err(|error| self.interface.to_live_error(error))
    }
}

impl AsFd for RingSource {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.ring.as_fd()
    }
}

impl FrameSource for RingSource {
    type Error = LiveError;

    fn next(&mut self) -> Result<NextFrame<'_>, LiveError> {
        if self.ready_frames().is_none() {
            self.wait()?;
        }
        Ok(self.ready_frames().and_then(|mut frames| frames.next()).map_or(NextFrame::Idle, NextFrame::Frame))
    }

    fn dropped(&mut self) -> Option<u64> {
        if let Ok(statistics) = self.ring.statistics() {
            self.dropped += u64::from(statistics.dropped);
        }
        Some(self.dropped)
    }
}

/// The frames of a block that were not read yet.
#[derive(Debug)]
pub(in crate::capture) struct BlockFrames<'a> {
    block: &'a [u8],
    packets: &'a mut PacketCursor,
    clock: &'a mut RingClock,
    dropped: &'a mut u64,
    link: LinkType,
    is_loopback: bool,
}

impl<'a> Iterator for BlockFrames<'a> {
    type Item = Frame<'a>;

    #[inline]
    fn next(&mut self) -> Option<Frame<'a>> {
        let packet = loop {
            match self.packets.next(self.block)? {
                // A packet sent on the loopback interface is seen again when it is received.
                Ok(packet) if packet.outgoing && self.is_loopback => {}
                Ok(packet) => break packet,
                Err(BrokenBlock { lost }) => *self.dropped += u64::from(lost),
            }
        };
        let at = self.clock.convert(packet.wall_micros);
        let bytes = self.block.get(packet.bytes).unwrap_or_default();
        Some(Frame {
            vlan: packet.vlan,
            checksum: if packet.checksum_known { Checksum::Trusted } else { Checksum::Verify },
            ..Frame::new(at, self.link, bytes, packet.wire_length)
        })
    }
}

/// Converts the kernel's timestamps, which follow the wall clock, to the sensor's clock, which does not change when the
/// wall clock is set.
#[derive(Debug, Clone, Copy, Default)]
struct RingClock {
    now: Timestamp,
    wall_micros: u64,
    last: Timestamp,
}

impl RingClock {
    /// Compares the two clocks. Called once for each block.
    fn synchronise(&mut self) {
        (self.now, self.wall_micros) = (now(), wall_micros());
    }

    fn convert(&mut self, stamped: u64) -> Timestamp {
        let ago = self.wall_micros.saturating_sub(stamped);
        let at = Timestamp::from_micros(self.now.as_micros().saturating_sub(ago));
        self.last = self.last.max(at);
        self.last
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timestamps_follow_the_sensors_clock_and_never_go_back() {
        let mut clock =
            RingClock { now: Timestamp::from_secs(100), wall_micros: 7_000_000, last: Timestamp::default() };
        let converted: Vec<u64> = [6_999_000, 6_999_500, 6_998_000, 7_000_900, 6_999_999]
            .into_iter()
            .map(|stamped| clock.convert(stamped).as_micros())
            .collect();
        assert_eq!(converted, [99_999_000, 99_999_500, 99_999_500, 100_000_000, 100_000_000]);
    }
}
