//! Writes a database with invented countries and networks, for tests and pictures.

use super::libloc::{HEADER_BYTES, MADE_UP_VENDOR, MAGIC, NO_NETWORK, VERSION};
use netguard_core::net::{Prefix, address_to_number};
use std::collections::BTreeMap;

/// Returns a file in the format of libloc, without a date. Each network has a prefix, the code of a country, and the number
/// and name of an autonomous system. What is empty or 0 is not known.
#[must_use]
pub fn database(networks: &[(Prefix, &str, u32, &str)]) -> Vec<u8> {
    // The empty text is at position 0, and the vendor at 1.
    let mut texts = format!("\0{MADE_UP_VENDOR}\0").into_bytes();
    let (mut systems, mut entries, mut tree) = (BTreeMap::new(), Vec::new(), vec![[0, 0, NO_NETWORK]]);
    for (index, &(prefix, country, asn, name)) in networks.iter().enumerate() {
        systems.insert(asn, number(texts.len()));
        texts.extend(name.bytes().chain([0]));
        entries.extend(country.bytes().chain([0, 0]).take(2).chain([0, 0]));
        entries.extend(words([asn, 0]));
        insert(&mut tree, prefix, number(index));
    }
    let systems = words(systems.into_iter().flat_map(|(asn, name)| [asn, name]));
    // The fourth section would have the names of countries.
    let sections = [systems, entries, words(tree.into_iter().flatten()), Vec::new(), texts];
    // The header begins with the date in two words, the vendor, the description and the licence.
    let mut file = [MAGIC.to_vec(), vec![VERSION], words([0, 0, 1, 0, 0])].concat();
    let mut start = HEADER_BYTES;
    for section in &sections {
        file.extend(words([number(start), number(section.len())]));
        start += section.len();
    }
    file.extend(sections.concat());
    file
}

/// Adds the nodes that lead to a prefix.
fn insert(tree: &mut Vec<[u32; 3]>, prefix: Prefix, network: u32) {
    let address = address_to_number(prefix.address());
    let bits = u32::from(prefix.prefix_len()) + if prefix.is_ipv4() { 96 } else { 0 };
    let mut index = 0_usize;
    for bit in 0..bits {
        let new = number(tree.len());
        let Some([zero, one, _]) = tree.get_mut(index) else { return };
        let child = if (address >> (127 - bit)) & 1 == 0 { zero } else { one };
        if *child == 0 {
            *child = new;
            index = new as usize;
            tree.push([0, 0, NO_NETWORK]);
        } else {
            index = *child as usize;
        }
    }
    if let Some([_, _, own]) = tree.get_mut(index) {
        *own = network;
    }
}

fn number(count: usize) -> u32 {
    u32::try_from(count).unwrap_or(u32::MAX)
}

fn words(numbers: impl IntoIterator<Item = u32>) -> Vec<u8> {
    numbers.into_iter().flat_map(u32::to_be_bytes).collect()
}
