//! The two ends of the link: a sender that sends as fast as it can or at a given rate, and a reader that only
//! reads frame by frame.

use super::cpu_time;
use crate::bench::engine::{mix::Mix, recording::Recording};
use anyhow::Context;
use netguard_detect::{evidence::MonitoredNetworks, packet::LinkType};
use rustix::net::{
    AddressFamily, RecvFlags, SendFlags, SocketAddrV4, SocketType, eth, ipproto, recv, sendto, socket,
    sockopt::{Timeout, set_socket_recv_buffer_size_force, set_socket_timeout},
};
use std::{
    hint::black_box,
    net::Ipv4Addr,
    sync::atomic::{AtomicBool, Ordering},
    time::{Duration, Instant},
};

/// How long the reader waits for a frame before it checks whether it should stop.
const READ_TIMEOUT: Duration = Duration::from_millis(20);
/// Size of the reader's socket buffer in bytes, the same as the sensor's ring.
const RECEIVE_BUFFER: usize = 8 << 20;
/// Number of packets between two reads of the clock.
const PACKETS_PER_BURST: usize = 16;
/// Offsets of the source and the destination in an IPv4 header.
const ADDRESS_OFFSETS: [usize; 2] = [12, 16];

/// A packet to send.
#[derive(Debug)]
struct Packet {
    bytes: Vec<u8>,
    /// Offset of the address that does not belong to the observed network.
    foreign_address_offset: usize,
    /// Destination for the kernel's routing table, which sends everything over the link.
    route: SocketAddrV4,
}

impl Packet {
    fn of(packet: &[u8], observed: &MonitoredNetworks) -> Option<Self> {
        let address = |offset: usize| packet.get(offset..)?.first_chunk::<4>().copied().map(Ipv4Addr::from);
        let [source_offset, destination_offset] = ADDRESS_OFFSETS;
        let foreign_address_offset = if observed.contains(address(source_offset)?.into()) {
            destination_offset
        } else {
            source_offset
        };
        let to = SocketAddrV4::new(address(destination_offset)?, 0);
        Some(Self { bytes: packet.to_vec(), foreign_address_offset, route: to })
    }

    /// Replaces the foreign address by another one. It adds 1 to the first half and subtracts 1 from the
    /// second, so that all checksums remain valid (ones' complement, RFC 1071).
    fn change_foreign_address(&mut self) {
        let address =
            self.bytes.get_mut(self.foreign_address_offset..).and_then(|rest| rest.first_chunk_mut::<4>());
        if let Some([a, b, c, d]) = address {
            let (first, second) = (u16::from_be_bytes([*a, *b]), u16::from_be_bytes([*c, *d]));
            if let (Some(first), Some(second)) = (first.checked_add(1), second.checked_sub(1)) {
                ([*a, *b], [*c, *d]) = (first.to_be_bytes(), second.to_be_bytes());
            }
        }
    }
}

/// Sends the IPv4 packets of the recording repeatedly, with one system call each, until `lasting` has passed.
/// `rate` limits the number of packets per second. Every repetition uses other foreign addresses, so that
/// each flow is new. Returns the number of packets sent and the time it took.
///
/// Errors: raw sockets are not permitted; they need root.
pub(super) fn send_repeatedly(
    recording: &Recording,
    lasting: Duration,
    rate: Option<u32>,
) -> anyhow::Result<(u32, Duration)> {
    let socket = socket(AddressFamily::INET, SocketType::RAW, Some(ipproto::RAW))
        .context("cannot open a raw socket: run as root")?;
    let observed = Mix::monitored_networks();
    let mut packets: Vec<Packet> = recording
        .frames_delayed_by(Duration::ZERO)
        .filter(|frame| frame.link == LinkType::Ethernet)
        .filter_map(|frame| {
            let packet = frame.bytes.get(14..).filter(|packet| packet.first() == Some(&0x45))?;
            Packet::of(packet, &observed)
        })
        .collect();
    let (start, mut sent) = (Instant::now(), 0);
    loop {
        for burst in packets.chunks_mut(PACKETS_PER_BURST) {
            for packet in &mut *burst {
                sendto(&socket, &packet.bytes, SendFlags::empty(), &packet.route).context("cannot send")?;
                packet.change_foreign_address();
            }
            sent += u32::try_from(burst.len()).unwrap_or(0);
            if let Some(rate) = rate {
                let due = Duration::from_secs_f64(f64::from(sent) / f64::from(rate));
                // Sleeping would take longer than the pause between two bursts.
                while start.elapsed() < due {
                    std::hint::spin_loop();
                }
            }
            if start.elapsed() >= lasting {
                return Ok((sent, start.elapsed()));
            }
        }
        anyhow::ensure!(sent > 0, "no IPv4 packets to send");
    }
}

/// Reads frames with one `recv` each, without looking at them, until `stop` is set and no frame arrives.
/// Returns the number of frames and the processor time.
///
/// Errors: packet sockets are not permitted; they need root.
pub(super) fn read_frames(stop: &AtomicBool) -> anyhow::Result<(u64, Duration)> {
    let socket = socket(AddressFamily::PACKET, SocketType::RAW, Some(eth::ALL))
        .context("cannot read frames: run as root")?;
    set_socket_timeout(&socket, Timeout::Recv, Some(READ_TIMEOUT))?;
    set_socket_recv_buffer_size_force(&socket, RECEIVE_BUFFER)?;
    let mut buffer = vec![0_u8; 64 << 10];
    let (mut frames, before) = (0, cpu_time::cpu_time_of_this_thread());
    loop {
        match recv(&socket, &mut buffer, RecvFlags::empty()) {
            Ok((length, _)) => {
                black_box(buffer.get(..length));
                frames += 1;
            }
            Err(rustix::io::Errno::AGAIN) if stop.load(Ordering::Relaxed) => break,
            Err(rustix::io::Errno::AGAIN | rustix::io::Errno::INTR) => {}
            Err(error) => return Err(error).context("reading frames failed"),
        }
    }
    Ok((frames, cpu_time::cpu_time_of_this_thread().saturating_sub(before)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bench::engine::mix::MixKind;
    use netguard_detect::packet;
    use netguard_sensor::{
        capture::Frame,
        pipeline::{ChecksumPolicy, Pipeline, PipelineSettings},
    };

    #[test]
    fn changed_addresses_leave_every_checksum_valid() {
        let recording = Mix { kind: MixKind::Ordinary, packets: 2_000, seed: 5 }.generate();
        let settings = PipelineSettings {
            checksums: ChecksumPolicy::Verify,
            ..PipelineSettings::live(Mix::monitored_networks(), 1)
        };
        let mut pipeline = Pipeline::new(settings);
        let mut changed = 0;
        for frame in recording.frames_delayed_by(Duration::ZERO) {
            let Some(mut packet) = frame
                .bytes
                .get(14..)
                .filter(|ip| ip[0] == 0x45)
                .and_then(|ip| Packet::of(ip, &Mix::monitored_networks()))
            else {
                continue;
            };
            let before = packet.bytes.clone();
            (0..20).for_each(|_| packet.change_foreign_address());
            changed += u32::from(packet.bytes != before);
            assert!(packet::decode(&packet.bytes, LinkType::RawIp).is_ok());
            pipeline.push(&Frame {
                checksum: frame.checksum,
                ..Frame::new(frame.at, LinkType::RawIp, &packet.bytes, frame.wire_length)
            });
        }
        assert!(changed > 1_500, "{changed}");
        assert!(
            pipeline.counters().keys().all(|name| !name.contains("checksum")),
            "{:?}",
            pipeline.counters()
        );
    }
}
