//! Notifications that interfaces or their addresses changed, from the groups of rtnetlink(7).
//!
//! The messages are not parsed. After a notification all interfaces are looked at, which is correct even if messages
//! were lost.

use netguard_netlink::{ROUTE, Socket};
use rustix::{io::Errno, net::RecvFlags};
use std::{
    io,
    os::fd::{AsFd, BorrowedFd},
};

/// `RTMGRP_LINK`, `RTMGRP_IPV4_IFADDR`, `RTMGRP_IPV6_IFADDR`.
const GROUPS: u32 = 0x1 | 0x10 | 0x100;
/// Messages read at once; the next call reads the rest.
const MAX_MESSAGES: usize = 1_024;

/// A socket that becomes readable with every change in the network namespace in which it was opened.
#[derive(Debug)]
pub(super) struct LinkEvents(Socket);

impl LinkEvents {
    /// Opens the socket.
    ///
    /// Errors: the kernel does not support it.
    pub(super) fn open() -> io::Result<Self> {
        Socket::subscribe(ROUTE, GROUPS).map(Self)
    }

    /// Reads and discards the notifications so far. Returns whether there were any.
    pub(super) fn drain(&self) -> bool {
        let (mut changed, mut buffer) = (false, [0; 64]);
        for _ in 0..MAX_MESSAGES {
            // A truncated message is a change too, and so is the error that messages were lost.
            match rustix::net::recv(&self.0, &mut buffer[..], RecvFlags::DONTWAIT) {
                Ok(_) | Err(Errno::NOBUFS) => changed = true,
                Err(Errno::INTR) => {}
                Err(_) => break,
            }
        }
        changed
    }
}

impl AsFd for LinkEvents {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}
