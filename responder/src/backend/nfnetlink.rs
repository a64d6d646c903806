//! Netlink communication with the kernel's netfilter subsystems.
//!
//! Formats: linux/netlink.h, linux/netfilter/nfnetlink.h. Every request except a dump asks for an
//! acknowledgement, which marks the end of the answer.

pub(crate) use netguard_netlink::{FLAG_ACK, FLAG_REQUEST, MESSAGE_ERROR, message};

use message::{attribute, be32};
use netguard_netlink::{FLAG_DUMP, NETFILTER, Socket};
use std::io;

/// Reads the generation number of the nftables ruleset, which every transaction of any program increments.
const GET_GENERATION: u16 = 10 << 8 | 16;
const GENERATION_ID: u16 = 1;

/// A request to a netfilter subsystem.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Request<'a> {
    /// The subsystem in the upper byte, the command in the lower.
    pub kind: u16,
    /// `NLM_F_EXCL` and the like.
    pub flags: u16,
    /// `NFPROTO_…`, if the subsystem uses it.
    pub family: u8,
    /// The request's attributes.
    pub body: &'a [u8],
}

/// A netlink socket to netfilter in the network namespace of the thread that opened it.
#[derive(Debug)]
pub(crate) struct NetfilterSocket {
    pub(crate) socket: Socket,
}

impl NetfilterSocket {
    pub(crate) fn open() -> io::Result<Self> {
        Ok(Self { socket: Socket::open(NETFILTER)? })
    }

    /// Sends a command or a request with a single answer.
    pub(crate) fn request(&mut self, request: Request<'_>, each: impl FnMut(&[u8])) -> io::Result<()> {
        self.exchange(request, FLAG_ACK, each)
    }

    /// Requests a list.
    ///
    /// Errors: the kernel's; `Interrupted` if the list changed while it was read.
    pub(crate) fn dump(&mut self, request: Request<'_>, each: impl FnMut(&[u8])) -> io::Result<()> {
        self.exchange(request, FLAG_DUMP, each)
    }

    /// Returns the generation number of the nftables ruleset. The nft variant of iptables increments it too.
    pub(crate) fn generation(&mut self) -> io::Result<u32> {
        let mut generation = None;
        self.request(Request { kind: GET_GENERATION, flags: 0, family: 0, body: &[] }, |payload| {
            generation = attribute(payload, GENERATION_ID).and_then(be32);
        })?;
        generation.ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, "no generation"))
    }

    /// Sends a request and calls `each` with the attributes of every message in the answer.
    fn exchange(&mut self, request: Request<'_>, how: u16, mut each: impl FnMut(&[u8])) -> io::Result<()> {
        let body = [&[request.family, 0, 0, 0], request.body].concat();
        let each = &mut |payload: &[u8]| each(payload.get(4..).unwrap_or_default());
        let is_consistent = self.socket.exchange(request.kind, how | request.flags, &body, each)?;
        is_consistent.then_some(()).ok_or(io::ErrorKind::Interrupted.into())
    }
}

#[cfg(test)]
mod tests {
    use super::{message::put_message, *};
    use rustix::{
        io::Errno,
        net::{SendFlags, sockopt},
    };

    #[test]
    fn lost_answers_are_an_error_and_the_socket_stays_usable() {
        let mut socket =
            match NetfilterSocket::open().and_then(|mut socket| socket.generation().map(|_| socket)) {
                Ok(socket) => socket,
                Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
                    assert!(std::env::var_os("CI").is_none(), "requests to the kernel need root");
                    return;
                }
                Err(error) => panic!("{error}"),
            };
        // The minimum size, which holds a few of the hundreds of answers.
        sockopt::set_socket_recv_buffer_size(&socket.socket, 1).unwrap();
        let mut message = Vec::new();
        put_message(&mut message, (GET_GENERATION, FLAG_REQUEST, 1 << 20), (0, 0), |_| {});
        for _ in 0..300 {
            rustix::net::send(&socket.socket, &message, SendFlags::empty()).unwrap();
        }
        let mut received = 0;
        let lost = socket.socket.drain_answers(|_, _| received += 1).unwrap_err();
        assert_eq!(lost.raw_os_error(), Some(Errno::NOBUFS.raw_os_error()));
        assert!((1..300).contains(&received), "{received}");
        socket.socket.drain_answers(|_, _| panic!("all answers were read")).unwrap();
        socket.generation().unwrap();
    }
}
