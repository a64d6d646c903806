//! The filter for the connection attempts of pods, and for the answers to them.

use super::{
    Instruction,
    assemble::{Test, assemble},
    op, step,
};

/// What the kernel knows of a packet, and `SKF_NET_OFF`, by which one filter fits all link types (linux/filter.h).
const ETHER_TYPE: u32 = op::KERNEL_DATA;
const PACKET_TYPE: u32 = op::KERNEL_DATA + 4;
const INTERFACE: u32 = op::KERNEL_DATA + 8;
const NETWORK: u32 = 0xfff0_0000;
const LOAD_BYTE_INDEXED: u16 = 0x50;
const IPV6_HEADER: u32 = 40;
const UDP_HEADER: u32 = 8;
/// The most other interfaces in the filter, which has to fit into `net.core.optmem_max`. The sensor skips further ones itself.
const MAX_OTHER_INTERFACES: usize = 24;
/// Number of bytes that are captured of a packet: enough for all headers.
pub(crate) const FIRST_PACKET_BYTES: u16 = 256;

const SYN: u32 = 0x02;
const RST: u32 = 0x04;
const ACK: u32 = 0x10;

#[derive(Debug, Clone, Copy)]
enum Version {
    V4,
    V6,
}

impl Version {
    fn carries(self, protocol: u32) -> Test {
        let at = match self {
            Self::V4 => 9,
            Self::V6 => 6,
        };
        Test::equal([step(op::LOAD_BYTE, NETWORK + at)], protocol)
    }

    fn transport_byte(self, at: u32) -> Vec<Instruction> {
        match self {
            Self::V4 => vec![step(op::LOAD_HEADER_LENGTH, NETWORK), step(LOAD_BYTE_INDEXED, NETWORK + at)],
            Self::V6 => vec![step(op::LOAD_BYTE, NETWORK + IPV6_HEADER + at)],
        }
    }

    fn select(self, attempt: &Test, answer: &Test) -> Test {
        let (ether_type, icmp, echo_request, echo_reply) = match self {
            Self::V4 => (0x0800, 1, 8, 0),
            Self::V6 => (0x86dd, 58, 128, 129),
        };
        let has_flag = |flags| Test::compare(self.transport_byte(13), op::JUMP_ANY_BIT, flags);
        let has_byte = |at, value| Test::equal(self.transport_byte(at), value);
        let tcp = Test::Any(vec![
            Test::All(vec![has_flag(ACK | RST).not(), attempt.clone()]),
            Test::All(vec![has_flag(ACK), has_flag(SYN | RST), answer.clone()]),
        ]);
        let ping = Test::Any(vec![
            Test::All(vec![has_byte(0, echo_request), attempt.clone()]),
            Test::All(vec![has_byte(0, echo_reply), answer.clone()]),
        ]);
        let protocols = Test::Any(vec![
            Test::All(vec![self.carries(6), tcp]),
            Test::All(vec![self.carries(17), has_byte(4, 0), has_byte(5, UDP_HEADER), attempt.clone()]),
            Test::All(vec![self.carries(icmp), ping]),
        ]);
        Test::All(vec![has_ether_type(ether_type), protocols])
    }
}

fn has_ether_type(ether_type: u32) -> Test {
    Test::equal([step(op::LOAD_HALF, ETHER_TYPE)], ether_type)
}

/// Returns the filter for a node whose interfaces are those of pods, except for `others`. So it passes the first packet of a
/// new pod, and no flood of SYNs from outside.
pub(crate) fn first_packets(others: &[u32]) -> Vec<Instruction> {
    let is_at = |index: &u32| Test::equal([step(op::LOAD_WORD, INTERFACE)], *index);
    let at_pod = Test::Any(others.iter().take(MAX_OTHER_INTERFACES).map(is_at).collect()).not();
    let incoming = Test::equal([step(op::LOAD_WORD, PACKET_TYPE)], libc::PACKET_OUTGOING.into()).not();
    let attempt = Test::All(vec![incoming.clone(), at_pod.clone()]);
    let answer = Test::Any(vec![incoming, at_pod.clone()]);
    let has_operation = |operation| Test::equal([step(op::LOAD_HALF, NETWORK + 6)], operation);
    let arp = Test::Any(vec![
        Test::All(vec![has_operation(1), attempt.clone()]),
        Test::All(vec![has_operation(2), at_pod]),
    ]);
    let wanted = Test::Any(vec![
        Version::V4.select(&attempt, &answer),
        Version::V6.select(&attempt, &answer),
        Test::All(vec![has_ether_type(0x0806), arp]),
    ]);
    assemble(&wanted, FIRST_PACKET_BYTES.into())
}
