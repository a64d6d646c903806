//! Writes capture files (pcap, version 2.4).

/// The link types of Ethernet frames and of IP packets without a frame.
pub const ETHERNET: u32 = 1;
pub const RAW_IP: u32 = 101;

/// The time of the first frame: 2023-11-14T22:13:20Z.
pub const START_SECONDS: u32 = 1_700_000_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ByteOrder {
    Little,
    Big,
}

impl ByteOrder {
    fn encode(self, value: u32) -> [u8; 4] {
        match self {
            Self::Little => value.to_le_bytes(),
            Self::Big => value.to_be_bytes(),
        }
    }
}

/// Returns a capture of these frames, which are a millisecond apart.
pub fn pcap(link: u32, order: ByteOrder, frames: &[Vec<u8>]) -> Vec<u8> {
    let version = match order {
        ByteOrder::Little => [2, 0, 4, 0],
        ByteOrder::Big => [0, 2, 0, 4],
    };
    let mut file = [&order.encode(0xa1b2_c3d4)[..], &version].concat();
    file.extend([0, 0, 262_144, link].into_iter().flat_map(|value| order.encode(value)));
    for (number, frame) in (0..).zip(frames) {
        let length = u32::try_from(frame.len()).unwrap();
        let (seconds, micros) = (START_SECONDS + number / 1_000, number % 1_000 * 1_000);
        file.extend([seconds, micros, length, length].into_iter().flat_map(|value| order.encode(value)));
        file.extend(frame);
    }
    file
}
