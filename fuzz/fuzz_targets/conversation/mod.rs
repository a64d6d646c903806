//! Simulates a flow in which both sides send what the fuzzer chooses, behind a beginning that determines the
//! protocol.

use netguard_core::{net::Protocol, time::Timestamp};
use netguard_detect::{
    application::{ApplicationLimits, ApplicationTracker, FlowPacket, Transaction},
    flow::FlowId,
    packet::{Header, Tcp, TcpFlags, Transport, Udp},
};
use std::net::{IpAddr, Ipv4Addr};

const BUFFERED: usize = 256 << 10;

/// Returns the transactions of a conversation, sent in segments of at most `segment` bytes, or as datagrams
/// over UDP.
pub(crate) fn converse(
    protocol: Protocol,
    port: u16,
    segment: usize,
    speech: &[(bool, &[u8])],
) -> Vec<Transaction> {
    let limits = ApplicationLimits { max_buffered: BUFFERED, ..ApplicationLimits::default() };
    let mut applications = ApplicationTracker::new(limits, 7);
    let (flow, at) = (FlowId::new(0, 0), Timestamp::from_secs(1_700_000_000));
    let mut transactions = Vec::new();
    let (mut client, mut server) = (1u32, 1u32);
    for (from_initiator, bytes) in speech {
        for chunk in bytes.chunks(segment.max(1)) {
            let length = u32::try_from(chunk.len()).unwrap_or(u32::MAX);
            let next = if *from_initiator { &mut client } else { &mut server };
            let sequence = *next;
            *next = next.wrapping_add(length);
            let address = |last| IpAddr::V4(Ipv4Addr::new(192, 0, 2, last));
            let ((source, source_port), (destination, destination_port)) = match from_initiator {
                true => ((address(1), 4_000), (address(2), port)),
                false => ((address(2), port), (address(1), 4_000)),
            };
            let transport = match protocol {
                Protocol::UDP => Transport::Udp(Udp {
                    source_port,
                    destination_port,
                    payload_length: length,
                    is_reply: false,
                }),
                _ => Transport::Tcp(Tcp {
                    source_port,
                    destination_port,
                    sequence,
                    acknowledgement: 0,
                    flags: TcpFlags::ACK,
                    window: 1,
                    payload_length: length,
                }),
            };
            let header = Header {
                source,
                destination,
                protocol,
                ttl: 64,
                ip_length: 40,
                vlan: None,
                tunnel: None,
                transport,
            };
            let packet =
                FlowPacket { flow, from_initiator: *from_initiator, header: &header, payload: chunk, at };
            applications.push(&packet, &mut |transaction| transactions.push(transaction));
            assert!(applications.buffered() <= BUFFERED);
        }
    }
    applications.close(flow, at, &mut |transaction| transactions.push(transaction));
    assert_eq!(applications.dissected(), 0);
    transactions
}
