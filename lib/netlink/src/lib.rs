//! Requests to the kernel by netlink (linux/netlink.h).

pub mod message;

pub use rustix::net::netlink::{GENERIC, NETFILTER, SOCK_DIAG};

use message::{Header, put_plain_message, split_message};
use rustix::{
    io::{Errno, retry_on_intr},
    net::{
        AddressFamily, Protocol, RecvFlags, SendAncillaryBuffer, SendFlags, SocketFlags, SocketType, netlink,
        sendmsg,
        sockopt::{self, Timeout, set_socket_timeout},
    },
};
use std::{
    io::{self, IoSlice},
    os::fd::{AsFd, BorrowedFd, OwnedFd},
    time::Duration,
};

/// The kernel answers at once or never. The timeout only prevents a lost answer from blocking the caller.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
/// Size of the receive buffer. An error message contains its request, which may have one attribute of up to
/// 64 KiB.
const RECEIVE_BYTES: usize = 128 << 10;

/// Part of a send buffer that the kernel uses for its own data, rounded up.
const SEND_OVERHEAD: usize = 4096;

pub const MESSAGE_ERROR: u16 = 2;
const MESSAGE_DONE: u16 = 3;
pub const FLAG_REQUEST: u16 = 0x1;
pub const FLAG_ACK: u16 = 0x4;
pub const FLAG_DUMP: u16 = 0x300;
/// The dumped data changed during the dump, so the answer is inconsistent.
const FLAG_DUMP_INTERRUPTED: u16 = 0x10;

/// The protocol of interfaces and traffic control.
pub const ROUTE: Option<Protocol> = None;

/// A socket in the network namespace of the thread that opened it.
#[derive(Debug)]
pub struct Socket {
    socket: OwnedFd,
    sequence: u32,
    buffer: Vec<u8>,
}

impl Socket {
    pub fn open(protocol: impl Into<Option<Protocol>>) -> io::Result<Self> {
        Self::subscribe(protocol.into(), 0)
    }

    /// Opens a socket that also gets the notifications of some groups.
    pub fn subscribe(protocol: Option<Protocol>, groups: u32) -> io::Result<Self> {
        let socket = rustix::net::socket_with(
            AddressFamily::NETLINK,
            SocketType::RAW,
            SocketFlags::CLOEXEC,
            protocol,
        )?;
        rustix::net::bind(&socket, &netlink::SocketAddrNetlink::new(0, groups))?;
        set_socket_timeout(&socket, Timeout::Recv, Some(ANSWER_TIMEOUT))?;
        Ok(Self { socket, sequence: 0, buffer: Vec::with_capacity(RECEIVE_BYTES) })
    }

    fn receive(&mut self, flags: RecvFlags) -> Result<usize, Errno> {
        self.buffer.clear();
        // With a timeout, a signal interrupts the call even if its handler restarts others.
        retry_on_intr(|| {
            rustix::net::recv(&self.socket, rustix::buffer::spare_capacity(&mut self.buffer), flags)
        })
        .map(|it| it.0)
    }

    /// Sends `parts` with one system call; they may contain several messages. The kernel executes them before
    /// this returns, and [`Self::drain_answers`] then reads its answers.
    ///
    /// Errors: nothing was sent.
    pub fn send(&mut self, parts: &[IoSlice<'_>]) -> io::Result<()> {
        let length: usize = parts.iter().map(|part| part.len()).sum();
        let needed = length + SEND_OVERHEAD;
        if sockopt::socket_send_buffer_size(&self.socket)? < needed {
            // Exceeding the system's limit needs a privilege. Without it, use as much as the limit allows.
            sockopt::set_socket_send_buffer_size_force(&self.socket, needed)
                .or_else(|_| sockopt::set_socket_send_buffer_size(&self.socket, needed))?;
        }
        let sent = sendmsg(&self.socket, parts, &mut SendAncillaryBuffer::default(), SendFlags::empty())?;
        if sent == length { Ok(()) } else { Err(io::ErrorKind::WriteZero.into()) }
    }

    /// Calls `each` with the header and the payload of every message in the receive buffer. Never waits.
    ///
    /// Errors: the kernel's; after `ENOBUFS`, some messages were lost, and `each` was called with all others.
    pub fn drain_answers(&mut self, mut each: impl FnMut(&Header, &[u8])) -> io::Result<()> {
        let mut lost = Ok(());
        loop {
            let length = match self.receive(RecvFlags::DONTWAIT) {
                Ok(length) => length,
                Err(Errno::AGAIN) => return lost,
                Err(error @ Errno::NOBUFS) => {
                    lost = Err(error.into());
                    continue;
                }
                Err(error) => return Err(error.into()),
            };
            let mut rest = self.buffer.get(..length).unwrap_or_default();
            while let Some((header, payload, next)) = split_message(rest) {
                rest = next;
                each(&header, payload);
            }
        }
    }

    /// Sends a request, and calls `each` with the payload of every message in the answer. Returns false if a list changed
    /// while it was read.
    pub fn exchange(
        &mut self,
        kind: u16,
        flags: u16,
        body: &[u8],
        each: &mut dyn FnMut(&[u8]),
    ) -> io::Result<bool> {
        self.sequence = self.sequence.wrapping_add(1);
        // An acknowledgement marks the end of any answer but a dump.
        let end = if flags & FLAG_DUMP == FLAG_DUMP { 0 } else { FLAG_ACK };
        let mut message = Vec::new();
        put_plain_message(&mut message, (kind, FLAG_REQUEST | end | flags, self.sequence), |it| {
            it.extend(body)
        });
        rustix::net::send(&self.socket, &message, SendFlags::empty())?;
        let mut interrupted = false;
        loop {
            let length = self.receive(RecvFlags::empty())?;
            let mut rest = self.buffer.get(..length).unwrap_or_default();
            while let Some((header, payload, next)) = split_message(rest) {
                rest = next;
                if header.sequence != self.sequence {
                    // The end of an answer to a request that timed out.
                    continue;
                }
                interrupted |= header.flags & FLAG_DUMP_INTERRUPTED != 0;
                match header.kind {
                    MESSAGE_DONE | MESSAGE_ERROR => {
                        let code = payload.first_chunk().map_or(0, |bytes| i32::from_ne_bytes(*bytes));
                        return match code {
                            0 => Ok(!interrupted),
                            code => Err(io::Error::from_raw_os_error(code.saturating_neg())),
                        };
                    }
                    _ => each(payload),
                }
            }
        }
    }
}

impl AsFd for Socket {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.socket.as_fd()
    }
}
