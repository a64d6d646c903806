//! Finds what the packets of a flood have in common: groups the last ones by source port and compares their lengths.
//!
//! Done only for subjects that are reported anyway. A packet costs one store; the analysis runs when a record is
//! sent.

use super::PacketPattern;

/// Packets kept: enough to distinguish an eighth of them from chance, in 256 bytes.
const MAX_KEPT: usize = 64;
/// A source port forms a group of its own from this fraction of the packets, and the same fraction of outlying
/// lengths is ignored.
const GROUP_FRACTION: usize = 8;
/// Minimum number of packets for an analysis.
const MIN_PACKETS: usize = 16;

/// The last packets, each with source port and length.
#[derive(Debug, Clone)]
pub(super) struct LastPackets {
    kept: [(u16, u16); MAX_KEPT],
    count: usize,
}

impl Default for LastPackets {
    fn default() -> Self {
        Self { kept: [(0, 0); MAX_KEPT], count: 0 }
    }
}

impl LastPackets {
    #[inline]
    pub(super) fn record(&mut self, source_port: u16, bytes: u64) {
        let length = u16::try_from(bytes).unwrap_or(u16::MAX);
        if let Some(place) = self.kept.get_mut(self.count % MAX_KEPT) {
            *place = (source_port, length);
        }
        self.count = self.count.wrapping_add(1);
    }

    pub(super) fn clear(&mut self) {
        self.count = 0;
    }

    /// Returns the groups, ordered by source port; none if there are too few packets.
    pub(super) fn patterns(&self) -> Vec<PacketPattern> {
        let mut packets = self.kept.get(..self.count.min(MAX_KEPT)).unwrap_or_default().to_vec();
        if packets.len() < MIN_PACKETS {
            return Vec::new();
        }
        let enough = packets.len() / GROUP_FRACTION;
        packets.sort_unstable();
        let (mut streams, mut others) = (Vec::new(), Vec::new());
        for of_port in packets.chunk_by(|a, b| a.0 == b.0) {
            let lengths = of_port.iter().map(|(_, length)| *length);
            match of_port.first() {
                Some((port @ 1.., _)) if of_port.len() >= enough => {
                    streams.push(pattern_of(*port, &lengths.collect::<Vec<_>>()));
                }
                // Most source ports have one packet each.
                _ => others.extend(lengths),
            }
        }
        if others.len() >= enough {
            others.sort_unstable();
            streams.insert(0, pattern_of(0, &others));
        }
        streams
    }
}

/// Returns the group with the shortest range that contains nearly all of these sorted lengths.
fn pattern_of(source_port: u16, lengths: &[u16]) -> PacketPattern {
    let nearly_all = lengths.len() - lengths.len() / GROUP_FRACTION;
    let spans = lengths.windows(nearly_all.max(1)).filter_map(|span| Some((*span.first()?, *span.last()?)));
    let (shortest, longest) =
        spans.min_by_key(|(shortest, longest)| longest - shortest).unwrap_or((0, u16::MAX));
    PacketPattern {
        source_port,
        shortest,
        longest,
        packets: u32::try_from(lengths.len()).unwrap_or(u32::MAX),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn patterns(packets: impl IntoIterator<Item = (u16, u64)>) -> Vec<PacketPattern> {
        let mut last = LastPackets::default();
        packets.into_iter().for_each(|(port, length)| last.record(port, length));
        last.patterns()
    }

    #[test]
    fn reflecting_servers_are_distinguished_from_each_other_and_from_the_rest() {
        let flood = (0..300_u16).map(|n| match n % 4 {
            0 | 1 => (53, 1_400 + u64::from(n % 100)),
            2 => (123, 468),
            _ => (40_000 + n, 60 + u64::from(n)),
        });
        let streams = patterns(flood);
        let ports: Vec<_> = streams.iter().map(|s| (s.source_port, s.packets)).collect();
        assert_eq!(ports, [(0, 16), (53, 32), (123, 16)]);
        assert_eq!((streams[2].shortest, streams[2].longest), (468, 468));
    }

    #[test]
    fn a_common_length_is_found_among_others() {
        let flood = (0..64).map(|n: u16| (1_024 + n, if n.is_multiple_of(10) { 1_000 } else { 128 }));
        assert_eq!(
            patterns(flood),
            [PacketPattern { source_port: 0, shortest: 128, longest: 128, packets: 64 }]
        );
        assert_eq!(patterns((0..15).map(|n| (n, 60))), [], "too few");
    }
}
