//! Prepares the lookup of a packet's flow before the packet is processed.
//!
//! Preparation has three steps, some packets apart: the headers, the entry in the index, the flow. Each step
//! prefetches the memory that the next one reads, while the processor works on other packets. Invariant: a lookup
//! changes no result, only the time it takes.

use super::FlowTable;
use crate::{
    flow::{key::FlowKey, lookup::FlowLookup},
    lanes::{HashTag, Slot, prefetch},
    packet::{EndpointPair, PlainPacket},
};

impl FlowTable {
    /// First step: computes the key, and prefetches its entry in the index.
    #[must_use]
    #[inline]
    pub fn prepare_lookup(&self, packet: &PlainPacket<'_>, ends: &EndpointPair) -> FlowLookup {
        let key = FlowKey::from_plain(packet, ends);
        let tag = self.flows.tag(&key);
        self.prefetch_index_entry(tag, packet.flags().is_bare_syn());
        FlowLookup { key, tag, source_is_low: ends.source_is_low, slot: Slot::of(0) }
    }

    /// Second step: reads the probable slot from the index, and prefetches the flow.
    #[inline]
    pub fn locate(&self, lookup: &mut FlowLookup) -> Slot {
        lookup.slot = self.flows.prefetch_flow(lookup.tag);
        lookup.slot
    }

    #[inline]
    fn prefetch_index_entry(&self, tag: HashTag, is_syn: bool) {
        let (flow, syn) = (self.flows.index_address(tag), self.syns.bucket_address(tag));
        prefetch(flow);
        // No branch: in a flood the processor would mispredict it.
        let mask = usize::from(is_syn).wrapping_neg();
        prefetch(syn & mask | flow & !mask);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        flow::{FlowLimits, key::tuple_of},
        packet::{LinkType, decode_plain_ipv4, decode_plain_ipv6},
    };
    use proptest::prelude::*;

    proptest! {
        /// The key of a plain packet equals the one made from its decoded header, in both directions.
        #[test]
        fn a_plain_packet_has_the_key_of_its_header(
            is_ipv6: bool,
            transport in prop_oneof![Just(6_u8), Just(17)],
            ends in any::<[u8; 32]>(),
            ports in any::<[u8; 4]>(),
        ) {
            let (ip, kind): (Vec<u8>, _) = if is_ipv6 {
                ([&[0x60, 0, 0, 0, 0, 20, transport, 64], &ends[..]].concat(), [0x86, 0xdd])
            } else {
                ([&[0x45, 0, 0, 40, 0, 0, 0, 0, 64, transport, 0, 0], &ends[..8]].concat(), [0x08, 0x00])
            };
            // The remaining header: of TCP with a length of five words, and the first 8 bytes of UDP's 20.
            let rest = [0, 20, 0, 0, 0, 0, 0, 0, 0x50, 0x10, 0, 1, 0, 0, 0, 0];
            let frame = [&[0; 12][..], &kind, &ip, &ports, &rest].concat();
            let read = if is_ipv6 { decode_plain_ipv6 } else { decode_plain_ipv4 };
            let Some((packet, ends)) = read(&frame, LinkType::Ethernet) else {
                // The port belongs to a tunnel protocol.
                prop_assert_eq!(transport, 17);
                return Ok(());
            };
            let table = FlowTable::new(FlowLimits::default(), 1);
            let lookup = table.prepare_lookup(&packet, &ends);
            let (key, source_is_low) = FlowKey::from_tuple(&tuple_of(&packet.header()).unwrap(), 0);
            prop_assert_eq!((lookup.key, lookup.tag, lookup.source_is_low), (key, table.flows.tag(&key), source_is_low));
            prop_assert_eq!(key.tuple_from(source_is_low), tuple_of(&packet.header()).unwrap());
        }
    }
}
