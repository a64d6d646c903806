//! Recognises the start of a capture by its first bytes.

use super::pcapng;

pub(super) const SNOOP_MAGIC: [u8; 4] = *b"snoo";

/// Returns whether a capture begins here, and no record: its lengths would be zero or too large.
pub(super) fn is_capture_start(bytes: &[u8]) -> bool {
    is_pcap_start(bytes) || pcapng::is_start(bytes) || is_snoop_start(bytes)
}

/// Whether a file that begins with these bytes is a pcap file: in either byte order, with micro- or nanoseconds, or of
/// Kuznetzov's variant.
pub(super) fn is_pcap_magic(start: [u8; 4]) -> bool {
    matches!(
        u32::from_be_bytes(start),
        0xa1b2_c3d4 | 0xd4c3_b2a1 | 0xa1b2_3c4d | 0x4d3c_b2a1 | 0xa1b2_cd34 | 0x34cd_b2a1
    )
}

/// Returns whether a pcap file header begins here. After its version it has two fields that are always zero, where a record
/// has its lengths.
fn is_pcap_start(bytes: &[u8]) -> bool {
    bytes.split_first_chunk::<4>().is_some_and(|(magic, rest)| {
        let has_version = matches!(rest, [2, 0, _, 0, ..] | [0, 2, 0, _, ..]);
        is_pcap_magic(*magic) && has_version && rest.get(4..12).is_some_and(|fields| fields == [0_u8; 8])
    })
}

/// Returns whether a snoop file header begins here.
fn is_snoop_start(bytes: &[u8]) -> bool {
    bytes.starts_with(b"snoop\0\0\0\0\0\0\x02")
}
