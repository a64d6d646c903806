//! The packet socket and the memory that it shares with the kernel: the system calls, and the unsafe code for them.
//!
//! Invariants: the memory is mapped for no longer than the value that owns it exists; a block is read only while its
//! status says that it belongs to the program, and returned only when nothing refers to it any more (`release` takes
//! `&mut self`, every slice borrows `self`).

#![allow(unsafe_code, reason = "shared memory and socket options that no safe interface offers")]

use crate::capture::filter::Instruction;
use rustix::{
    io::{FdFlags, fcntl_setfd},
    net::{AddressFamily, sockopt::socket_domain},
};
use std::{
    ffi::{c_int, c_void},
    io,
    mem::{self, ManuallyDrop},
    os::fd::{AsFd, AsRawFd as _, BorrowedFd, FromRawFd as _, OwnedFd, RawFd},
    ptr::{self, NonNull},
    slice,
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
};

/// `block_status` in `struct tpacket_block_desc`.
const STATUS_OFFSET: usize = 8;
/// `TP_STATUS_USER`: the block belongs to the program.
const OWNED_BY_USER: u32 = 1;
const OWNED_BY_KERNEL: u32 = 0;
/// `PACKET_FANOUT_FLAG_UNIQUEID`: the kernel chooses a group number that is not in use (Linux 4.12).
const UNIQUE_ID: u32 = 0x2000;
/// The frame size in a request for a ring. TPACKET_V3 needs it to be a divisor of the block size, but stores frames of any
/// size up to that of a block.
const FRAME_BYTES: u32 = 2048;
/// A filter that accepts no packet: `ret 0`.
pub(super) const REJECT_ALL: [Instruction; 1] = [Instruction { code: 0x06, jt: 0, jf: 0, k: 0 }];
/// An Ethernet type for local experiments (IEEE 802), which no network carries.
const NO_TRAFFIC: u16 = 0x88b5;

/// How the shared memory is divided.
#[derive(Debug, Clone, Copy)]
pub(super) struct RingGeometry {
    /// Size of a block: a multiple of the page size, and of 2,048.
    pub(super) block_bytes: u32,
    pub(super) blocks: u32,
    /// After this time in milliseconds the kernel hands over a block that contains anything, even if it is not full.
    pub(super) retire_ms: u32,
}

/// Counters since they were last read.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Statistics {
    pub(super) dropped: u32,
}

/// A packet socket of one interface with its ring.
#[derive(Debug)]
pub(super) struct RingSocket {
    // Declared before the socket, so that it is unmapped first.
    memory: RingMemory,
    socket: Arc<OwnedFd>,
}

/// Opens a packet socket, which captures nothing before it is bound.
///
/// Errors: no permission, or a kernel without packet sockets.
pub(super) fn open_socket() -> io::Result<OwnedFd> {
    // SAFETY: no memory is passed. With protocol 0 the socket captures nothing.
    let socket = unsafe { libc::socket(libc::AF_PACKET, libc::SOCK_RAW | libc::SOCK_CLOEXEC, 0) };
    if socket < 0 {
        return Err(io::Error::last_os_error());
    }
    // SAFETY: the descriptor was just created, and nothing else owns it.
    Ok(unsafe { OwnedFd::from_raw_fd(socket) })
}

/// Takes over a packet socket that this process had open when its program was started.
///
/// Errors: the descriptor is no packet socket, and stays as it is.
pub(super) fn adopt_socket(descriptor: RawFd) -> io::Result<OwnedFd> {
    // SAFETY: it is not closed before it is known to be a socket that this program had from its start, and that nothing
    // else owns.
    let borrowed = ManuallyDrop::new(unsafe { OwnedFd::from_raw_fd(descriptor) });
    if socket_domain(&*borrowed)? != AddressFamily::PACKET {
        return Err(io::Error::from(io::ErrorKind::InvalidInput));
    }
    fcntl_setfd(&*borrowed, FdFlags::CLOEXEC)?;
    Ok(ManuallyDrop::into_inner(borrowed))
}

/// Selects TPACKET_V3.
///
/// Errors: the kernel does not have it.
pub(super) fn select_ring_version(socket: &OwnedFd) -> io::Result<()> {
    set(socket, libc::SOL_PACKET, libc::PACKET_VERSION, &(libc::tpacket_versions::TPACKET_V3 as c_int))
}

/// Takes a socket off its interface and removes its ring, so that it can capture another interface.
///
/// Errors: it is in a fanout group, which it cannot leave, or its ring is still mapped.
pub(super) fn detach(socket: &OwnedFd, interface: u32) -> io::Result<()> {
    attach_filter(socket, &REJECT_ALL)?;
    // SAFETY: all fields are integers, for which zeros are valid.
    let no_ring: libc::tpacket_req3 = unsafe { mem::zeroed() };
    set(socket, libc::SOL_PACKET, libc::PACKET_RX_RING, &no_ring)?;
    // It fails if the interface is gone, which also ends the mode.
    let _ = set(socket, libc::SOL_PACKET, libc::PACKET_DROP_MEMBERSHIP, &promiscuous(interface)?);
    bind(socket, 0, NO_TRAFFIC)
}

/// Lets a socket without a ring capture what arrives at any interface and passes a filter.
pub(super) fn capture_incoming(socket: &OwnedFd, filter: &[Instruction]) -> io::Result<()> {
    // Before Linux 4.20 this fails, and outgoing packets are received too.
    let _ = set::<c_int>(socket, libc::SOL_PACKET, libc::PACKET_IGNORE_OUTGOING, &1);
    capture_everywhere(socket, filter)
}

/// Does the same for both directions, or replaces the filter.
pub(super) fn capture_everywhere(socket: &OwnedFd, filter: &[Instruction]) -> io::Result<()> {
    attach_filter(socket, filter)?;
    bind(socket, 0, u16::try_from(libc::ETH_P_ALL).map_err(io::Error::other)?)
}

/// Receives a frame without waiting, and returns its length and its link.
pub(super) fn receive(socket: &OwnedFd, buffer: &mut [u8]) -> io::Result<(usize, libc::sockaddr_ll)> {
    // SAFETY: all fields are integers, for which zeros are valid.
    let mut link: libc::sockaddr_ll = unsafe { mem::zeroed() };
    let mut size = size_of(&link)?;
    let (room, start, from) = (buffer.len(), buffer.as_mut_ptr().cast(), ptr::from_mut(&mut link).cast());
    // SAFETY: buffer and address live for the call, and the kernel writes at most their sizes.
    let length =
        unsafe { libc::recvfrom(socket.as_raw_fd(), start, room, libc::MSG_DONTWAIT, from, &raw mut size) };
    Ok((usize::try_from(length).map_err(|_| io::Error::last_os_error())?, link))
}

/// Returns how many frames were dropped for lack of space since the last call.
pub(super) fn statistics(socket: &OwnedFd) -> io::Result<Statistics> {
    // SAFETY: all fields are integers, for which zeros are valid.
    let mut statistics: libc::tpacket_stats_v3 = unsafe { mem::zeroed() };
    get(socket, libc::SOL_PACKET, libc::PACKET_STATISTICS, &mut statistics)?;
    Ok(Statistics { dropped: statistics.tp_drops })
}

impl RingSocket {
    /// Gives a socket a ring, which captures nothing before [`Self::bind`].
    ///
    /// Errors: no memory, or a kernel without TPACKET_V3.
    pub(super) fn new(geometry: RingGeometry, socket: Arc<OwnedFd>) -> io::Result<Self> {
        select_ring_version(&socket)?;
        let request = libc::tpacket_req3 {
            tp_block_size: geometry.block_bytes,
            tp_block_nr: geometry.blocks,
            tp_frame_size: FRAME_BYTES,
            tp_frame_nr: geometry.block_bytes / FRAME_BYTES * geometry.blocks,
            tp_retire_blk_tov: geometry.retire_ms,
            tp_sizeof_priv: 0,
            tp_feature_req_word: 0,
        };
        set(&socket, libc::SOL_PACKET, libc::PACKET_RX_RING, &request)?;
        let block = usize::try_from(geometry.block_bytes).map_err(io::Error::other)?;
        let blocks = usize::try_from(geometry.blocks).map_err(io::Error::other)?;
        let memory = RingMemory::map(socket.as_fd(), block, blocks)?;
        let ring = Self { memory, socket };
        // What is left of the interface that the socket captured before.
        let _ = (ring.statistics(), ring.take_error());
        Ok(ring)
    }

    /// Starts to capture what passes the interface in both directions.
    pub(super) fn bind(&self, interface: u32) -> io::Result<()> {
        bind(&self.socket, interface, u16::try_from(libc::ETH_P_ALL).map_err(io::Error::other)?)
    }

    /// Also captures frames that are addressed to other hosts, for as long as the socket exists.
    pub(super) fn enable_promiscuous_mode(&self, interface: u32) -> io::Result<()> {
        set(&self.socket, libc::SOL_PACKET, libc::PACKET_ADD_MEMBERSHIP, &promiscuous(interface)?)
    }

    /// Joins a fanout group and returns its number; without a number a new group is made. The kernel distributes
    /// packets among the sockets of a group by the hash of the flow, and both directions of a flow always go to the
    /// same socket.
    pub(super) fn join_fanout_group(&self, group: Option<u16>) -> io::Result<u16> {
        let wanted = match group {
            Some(group) => u32::from(group) | libc::PACKET_FANOUT_HASH << 16,
            None => (libc::PACKET_FANOUT_HASH | UNIQUE_ID) << 16,
        };
        set(&self.socket, libc::SOL_PACKET, libc::PACKET_FANOUT, &wanted)?;
        let mut joined = 0_u32;
        get(&self.socket, libc::SOL_PACKET, libc::PACKET_FANOUT, &mut joined)?;
        u16::try_from(joined & 0xffff).map_err(io::Error::other)
    }

    /// Attaches a filter program: the kernel decides by it which frames are captured, and how many bytes of each.
    pub(super) fn filter(&self, program: &[Instruction]) -> io::Result<()> {
        attach_filter(&self.socket, program)
    }

    /// Returns how many frames were dropped for lack of space since the last call.
    pub(super) fn statistics(&self) -> io::Result<Statistics> {
        statistics(&self.socket)
    }

    /// Returns the pending error of the socket, for example because its interface went down.
    pub(super) fn take_error(&self) -> io::Result<()> {
        let mut error: c_int = 0;
        get(&self.socket, libc::SOL_SOCKET, libc::SO_ERROR, &mut error)?;
        if error == 0 { Ok(()) } else { Err(io::Error::from_raw_os_error(error)) }
    }

    /// Returns a block if the kernel has handed it over. `index` may keep growing: it wraps around at the end of the
    /// ring.
    pub(super) fn block(&self, index: usize) -> Option<&[u8]> {
        self.memory.block(index)
    }

    /// Returns the number of blocks.
    pub(super) fn blocks(&self) -> usize {
        self.memory.blocks
    }

    /// Returns the block at `index` to the kernel.
    pub(super) fn release(&mut self, index: usize) {
        self.memory.release(index);
    }
}

impl AsFd for RingSocket {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.socket.as_fd()
    }
}

/// Memory shared with the kernel, in blocks.
#[derive(Debug)]
struct RingMemory {
    start: NonNull<u8>,
    block: usize,
    blocks: usize,
}

// SAFETY: the memory is not bound to a thread, and nothing but this value refers to it.
unsafe impl Send for RingMemory {}

impl RingMemory {
    fn map(socket: BorrowedFd<'_>, block: usize, blocks: usize) -> io::Result<Self> {
        let length = block.checked_mul(blocks).filter(|length| *length > 0);
        let length = length.ok_or_else(|| io::Error::from(io::ErrorKind::InvalidInput))?;
        // SAFETY: the kernel chooses where; nothing that exists is touched.
        let start = unsafe {
            libc::mmap(
                ptr::null_mut(),
                length,
                libc::PROT_READ | libc::PROT_WRITE,
                libc::MAP_SHARED,
                socket.as_raw_fd(),
                0,
            )
        };
        if start == libc::MAP_FAILED {
            return Err(io::Error::last_os_error());
        }
        let start = NonNull::new(start.cast()).ok_or_else(|| io::Error::other("mapped at address 0"))?;
        Ok(Self { start, block, blocks })
    }

    /// Returns the address of a block.
    fn at(&self, index: usize) -> NonNull<u8> {
        // SAFETY: the remainder is below the number of blocks, so the offset lies within the mapping.
        unsafe { self.start.add(index % self.blocks * self.block) }
    }

    fn status(&self, index: usize) -> &AtomicU32 {
        // SAFETY: blocks begin at multiples of the page size, so the field is aligned for a u32, and it is within its
        // block; kernel and program only change it atomically.
        unsafe { AtomicU32::from_ptr(self.at(index).add(STATUS_OFFSET).cast().as_ptr()) }
    }

    fn block(&self, index: usize) -> Option<&[u8]> {
        if self.status(index).load(Ordering::Acquire) & OWNED_BY_USER == 0 {
            return None;
        }
        // SAFETY: the block lies within the mapping, and the kernel does not write to it before it is returned. For
        // that `release` needs `&mut self`, so no slice exists then.
        Some(unsafe { slice::from_raw_parts(self.at(index).as_ptr(), self.block) })
    }

    fn release(&mut self, index: usize) {
        self.status(index).store(OWNED_BY_KERNEL, Ordering::Release);
    }
}

impl Drop for RingMemory {
    fn drop(&mut self) {
        // SAFETY: this is what `map` mapped, and no slice of it outlives this value.
        unsafe { libc::munmap(self.start.as_ptr().cast::<c_void>(), self.block * self.blocks) };
    }
}

/// Lets a socket receive packets of a protocol from an interface, or from all for interface 0.
fn bind(socket: &OwnedFd, interface: u32, protocol: u16) -> io::Result<()> {
    // SAFETY: all fields are integers, for which zeros are valid.
    let mut address: libc::sockaddr_ll = unsafe { mem::zeroed() };
    address.sll_family = u16::try_from(libc::AF_PACKET).map_err(io::Error::other)?;
    address.sll_protocol = protocol.to_be();
    address.sll_ifindex = c_int::try_from(interface).map_err(io::Error::other)?;
    // SAFETY: the address lives for the call, and its size is given with it.
    let bound = unsafe { libc::bind(socket.as_raw_fd(), ptr::from_ref(&address).cast(), size_of(&address)?) };
    if bound < 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
}

fn attach_filter(socket: &OwnedFd, program: &[Instruction]) -> io::Result<()> {
    let mut program: Vec<libc::sock_filter> = program
        .iter()
        .map(|&Instruction { code, jt, jf, k }| libc::sock_filter { code, jt, jf, k })
        .collect();
    let described = libc::sock_fprog {
        len: u16::try_from(program.len()).map_err(io::Error::other)?,
        filter: program.as_mut_ptr(),
    };
    // The kernel copies the program before this returns.
    set(socket, libc::SOL_SOCKET, libc::SO_ATTACH_FILTER, &described)
}

/// Returns the request for frames that are addressed to other hosts.
fn promiscuous(interface: u32) -> io::Result<libc::packet_mreq> {
    Ok(libc::packet_mreq {
        mr_ifindex: c_int::try_from(interface).map_err(io::Error::other)?,
        mr_type: u16::try_from(libc::PACKET_MR_PROMISC).map_err(io::Error::other)?,
        mr_alen: 0,
        mr_address: [0; 8],
    })
}

fn size_of<T>(_: &T) -> io::Result<libc::socklen_t> {
    libc::socklen_t::try_from(mem::size_of::<T>()).map_err(io::Error::other)
}

fn set<T>(socket: &OwnedFd, level: c_int, name: c_int, value: &T) -> io::Result<()> {
    let size = size_of(value)?;
    // SAFETY: the value exists for the duration of the call and has the given size; the kernel only reads it. Every
    // caller passes the type that the option expects.
    let done =
        unsafe { libc::setsockopt(socket.as_raw_fd(), level, name, ptr::from_ref(value).cast(), size) };
    if done < 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
}

fn get<T: Copy>(socket: &OwnedFd, level: c_int, name: c_int, value: &mut T) -> io::Result<()> {
    let mut size = size_of(value)?;
    // SAFETY: the value exists for the duration of the call, and the kernel writes at most `size` bytes into it. Every
    // caller passes a type made of integers, which is valid whatever is written.
    let done = unsafe {
        libc::getsockopt(socket.as_raw_fd(), level, name, ptr::from_mut(value).cast(), &raw mut size)
    };
    if done < 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Memory like that shared with the kernel, but without a kernel: three blocks of a page.
    fn memory() -> RingMemory {
        // SAFETY: the kernel chooses where; nothing that exists is touched.
        let start = unsafe {
            libc::mmap(
                ptr::null_mut(),
                3 * 4096,
                libc::PROT_READ | libc::PROT_WRITE,
                libc::MAP_PRIVATE | libc::MAP_ANONYMOUS,
                -1,
                0,
            )
        };
        assert_ne!(start, libc::MAP_FAILED);
        RingMemory { start: NonNull::new(start.cast()).unwrap(), block: 4096, blocks: 3 }
    }

    #[test]
    fn a_block_is_readable_only_while_it_belongs_to_the_program() {
        let mut memory = memory();
        assert_eq!(memory.block(1), None);
        memory.status(1).store(OWNED_BY_USER, Ordering::Release);
        let block = memory.block(4).unwrap();
        assert_eq!((block.len(), block[STATUS_OFFSET]), (4096, u8::from(cfg!(target_endian = "little"))));
        assert_eq!((memory.block(0), memory.block(2)), (None, None));
        memory.release(1);
        assert_eq!(memory.block(1), None);
    }

    /// The kernel's view of the same memory.
    struct KernelSide(NonNull<u8>);
    // SAFETY: it only accesses blocks whose status says that they belong to the kernel.
    unsafe impl Send for KernelSide {}

    impl KernelSide {
        /// Waits until the block at `index` is returned, and fills it with the number of the round.
        fn fill(&self, index: usize, round: u8) {
            // SAFETY: the mapping has three blocks of a page and outlives the thread that has this.
            let block = unsafe { self.0.add(index % 3 * 4096) };
            // SAFETY: as in `Memory::status`.
            let status = unsafe { AtomicU32::from_ptr(block.add(STATUS_OFFSET).cast().as_ptr()) };
            while status.load(Ordering::Acquire) != OWNED_BY_KERNEL {
                std::thread::yield_now();
            }
            // SAFETY: within the block, which nobody reads while it belongs to the kernel.
            unsafe { block.add(48).write_bytes(round, 64) };
            status.store(OWNED_BY_USER, Ordering::Release);
        }
    }

    /// Miri tracks the order of all memory accesses. Run under Miri, this test shows that handing over and returning a
    /// block orders all reads and writes of it.
    #[test]
    fn a_block_is_read_completely_while_others_are_written() {
        const BLOCKS: u8 = 12;
        let mut memory = memory();
        let kernels = KernelSide(memory.start);
        std::thread::scope(|scope| {
            scope.spawn(move || (0..BLOCKS).for_each(|round| kernels.fill(usize::from(round), round)));
            for round in 0..BLOCKS {
                let block = loop {
                    match memory.block(usize::from(round)) {
                        Some(block) => break block,
                        None => std::thread::yield_now(),
                    }
                };
                assert_eq!(block[48..112], [round; 64]);
                memory.release(usize::from(round));
            }
        });
    }
}
