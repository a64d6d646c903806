//! A packet socket for the connection attempts of all pods of a node, and for the answers to them.

use super::{PacketSockets, sys};
use crate::capture::{
    filter::{FIRST_PACKET_BYTES, first_packets},
    live::hardware::link_type_for,
};
use netguard_detect::packet::{Decoded, decode};
use rustix::net::sockopt::set_socket_recv_buffer_size;
use std::{
    io,
    os::fd::{AsRawFd, OwnedFd, RawFd},
    sync::Arc,
};

/// Room for about 4,000 packets, as far as `net.core.rmem_max` allows it.
const BUFFER_BYTES: usize = 2 << 20;

/// Clones refer to the same socket.
#[derive(Debug, Clone)]
pub(crate) struct PodSocket(Arc<OwnedFd>);

impl PodSocket {
    /// Opens a socket that captures nothing yet.
    ///
    /// Errors: no socket is left and none may be opened.
    pub(crate) fn open(sockets: &PacketSockets) -> io::Result<Self> {
        let socket = sockets.take(0)?.keep();
        set_socket_recv_buffer_size(&socket, BUFFER_BYTES)?;
        Ok(Self(socket))
    }

    /// Captures at all interfaces. All but `others` are taken for those of pods.
    pub(crate) fn capture(&self, others: &[u32]) -> io::Result<()> {
        sys::capture_everywhere(&self.0, &first_packets(others))
    }

    pub(crate) fn pause(&self) -> io::Result<()> {
        sys::capture_everywhere(&self.0, &sys::REJECT_ALL)
    }

    /// Passes up to `limit` waiting packets to `add`, each with the index of its interface and whether it leaves by that.
    /// Returns whether there were no more.
    pub(crate) fn receive(&self, limit: usize, mut add: impl FnMut(u32, bool, &Decoded<'_>)) -> bool {
        let mut buffer = [0; FIRST_PACKET_BYTES as usize];
        for _ in 0..limit {
            let Ok((length, link)) = sys::receive(&self.0, &mut buffer) else { return true };
            let frame = buffer.get(..length).unwrap_or_default();
            if let Ok(decoded) = decode(frame, link_type_for(link.sll_hatype.into())) {
                add(link.sll_ifindex.unsigned_abs(), link.sll_pkttype == libc::PACKET_OUTGOING, &decoded);
            }
        }
        false
    }

    /// Returns the number of packets that were dropped since the last call.
    pub(crate) fn take_dropped(&self) -> u64 {
        sys::statistics(&self.0).map_or(0, |statistics| statistics.dropped.into())
    }
}

impl AsRawFd for PodSocket {
    fn as_raw_fd(&self) -> RawFd {
        self.0.as_raw_fd()
    }
}
