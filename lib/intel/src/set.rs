//! The entries of one feed, in bytes that are searched as they are.
//!
//! The bytes are the [`header`], and each [`Section`] after its length. Numbers are big-endian. Entries are numbered
//! in their order: single IPv4 addresses, other networks, names, URLs, fingerprints.

mod builder;
mod header;
mod key;

pub(crate) use builder::SetBuilder;
pub(crate) use key::Kind;

use crate::{Day, Exceptions, Indicator, Label, Rating, value};
use netguard_core::net::{AddressSet, Prefix, PrefixLengths};
use std::{
    fmt,
    net::{IpAddr, Ipv4Addr},
    ops::Range,
};

/// Maximum number of labels of an entry, which has one for each object that lists it. The newest stay.
const MAX_LABELS: usize = 16;

/// A [`Label`] as it is stored: confidence, last seen, valid until, reference, actor.
type StoredLabel<'a> = (Option<u8>, Option<u32>, Option<u32>, Option<&'a str>, Option<&'a str>);

#[derive(Clone, Copy)]
enum Section {
    /// The different upper halves of the IPv4 addresses, in two bytes each.
    Heads,
    /// For each head, its lower halves.
    TailEnds,
    Tails,
    /// All other entries: see [`key`].
    KeyEnds,
    Keys,
    /// The different lists of labels, in postcard.
    LabelEnds,
    Labels,
    /// For each entry, the number of its list of labels. Empty if there is only one.
    LabelNumbers,
}

/// The bytes are no set.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the set of indicators is damaged, or from a newer version of NetGuard")]
pub struct DamagedSet;

/// Indicators with their labels. The same entries give the same bytes.
#[derive(Clone, Default)]
pub struct IndicatorSet {
    bytes: Vec<u8>,
    rating: Rating,
    /// The names and URLs below entries that the list itself excepts.
    holes: Exceptions,
    header_bytes: usize,
    sections: [Range<usize>; 8],
    lengths: PrefixLengths,
}

/// Byte strings, one after the other, and the offsets of their ends.
#[derive(Clone, Copy)]
struct Rows<'a> {
    ends: &'a [[u8; 4]],
    bytes: &'a [u8],
}

impl<'a> Rows<'a> {
    fn start(self, row: usize) -> usize {
        row.checked_sub(1).and_then(|before| self.ends.get(before)).map_or(0, number)
    }

    fn get(self, row: usize) -> &'a [u8] {
        self.bytes.get(self.start(row)..self.start(row + 1)).unwrap_or_default()
    }

    fn iter(self) -> impl Iterator<Item = &'a [u8]> {
        (0..self.ends.len()).map(move |row| self.get(row))
    }

    fn is_whole(self) -> bool {
        self.ends.is_sorted() && self.start(self.ends.len()) == self.bytes.len()
    }
}

fn number(bytes: &[u8; 4]) -> usize {
    u32::from_be_bytes(*bytes) as usize
}

impl IndicatorSet {
    /// Makes a set without any guard.
    pub fn new(rating: Rating, entries: impl IntoIterator<Item = (Indicator, Label)>) -> Self {
        let mut builder = SetBuilder::default();
        entries.into_iter().for_each(|(indicator, label)| builder.add(&indicator, &label, 0));
        builder.build(&rating, |label, _| Some(label))
    }

    /// Checks all bytes, in linear time.
    pub fn from_bytes(bytes: Vec<u8>) -> Result<Self, DamagedSet> {
        Self::open(bytes).filter(Self::is_valid).ok_or(DamagedSet)
    }

    fn open(bytes: Vec<u8>) -> Option<Self> {
        let (rating, holes, header_bytes) = header::read(&bytes)?;
        let (mut set, mut end) =
            (Self { bytes, rating, holes, header_bytes, ..Self::default() }, header_bytes);
        for section in &mut set.sections {
            let length = number(set.bytes.get(end..)?.first_chunk()?);
            *section = end + 4..(end + 4).checked_add(length)?;
            end = section.end;
        }
        let mut lengths = PrefixLengths::default();
        set.keys().iter().map_while(key::network).for_each(|network| lengths.add(&network));
        (end == set.bytes.len()).then_some(Self { lengths, ..set })
    }

    fn is_valid(&self) -> bool {
        let ascends = |halves: &[u8]| {
            let (halves, rest) = halves.as_chunks::<2>();
            rest.is_empty() && halves.is_sorted_by(|a, b| a < b)
        };
        let (heads, numbers) = (self.section(Section::Heads), self.section(Section::LabelNumbers));
        let lists = self.label_lists();
        [self.tails(), self.keys(), lists].into_iter().all(Rows::is_whole)
            && heads.len() == self.tails().ends.len() * 2
            && self.tails().iter().chain([heads]).all(ascends)
            && self.keys().iter().is_sorted_by(|a, b| a < b)
            && self.keys().iter().all(|key| key::indicator(key).is_some())
            && lists.iter().all(|list| stored_labels(list).is_some())
            && (numbers.len() == self.end() * 4 || numbers.is_empty() && lists.ends.len() == 1)
            && numbers.as_chunks().0.iter().all(|list| number(list) < lists.ends.len())
    }

    #[must_use]
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Returns the number of different indicators.
    #[must_use]
    pub fn len(&self) -> u64 {
        self.end() as u64
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.end() == 0
    }

    #[must_use]
    pub const fn rating(&self) -> &Rating {
        &self.rating
    }

    pub(crate) const fn holes(&self) -> &Exceptions {
        &self.holes
    }

    /// Returns the same entries with another rating.
    #[must_use]
    pub fn rated(&self, rating: Rating) -> Self {
        self.with_header(&rating, &self.holes)
    }

    fn with_header(&self, rating: &Rating, holes: &Exceptions) -> Self {
        Self::open([&header::write(rating, holes), self.body()].concat()).unwrap_or_default()
    }

    /// Returns the set without what its own list excepts, unless cutting its networks gives more than `limit` entries.
    pub(crate) fn without(&self, exceptions: &Exceptions, limit: usize) -> Option<Self> {
        let mut rest = self.entries().flat_map(|(entry, label)| {
            let pieces = match entry {
                Indicator::Network(network) => {
                    exceptions.cut(network).into_iter().map(Indicator::Network).collect()
                }
                entry => Vec::from_iter((!exceptions.covers(&entry)).then_some(entry)),
            };
            pieces.into_iter().map(move |piece| (piece, label.clone()))
        });
        let set = Self::new(self.rating.clone(), rest.by_ref().take(limit));
        let holes = exceptions.iter().filter(|it| set.matches(it).next().is_some()).cloned().collect();
        rest.next().is_none().then(|| set.with_header(&set.rating, &holes))
    }

    /// Iterates over the entries that list an indicator, the widest first, whatever is excepted.
    pub(crate) fn matches<'a>(&'a self, seen: &'a Indicator) -> impl Iterator<Item = usize> {
        let (parents, without_query, whole) = match seen {
            Indicator::Network(_) => (None, None, None),
            Indicator::Name(name) => (Some(value::parents(name)), None, Some(&**name)),
            Indicator::Url(text) | Indicator::Ja4(text) => {
                (None, text.split_once('?').map(|(path, _)| path), Some(&**text))
            }
        };
        let texts = parents.into_iter().flatten().chain(without_query).chain(whole);
        let networks = seen.network().into_iter().flat_map(|network| self.containing(network));
        networks.chain(texts.filter_map(|text| self.find(Kind::of(seen), text.as_bytes())))
    }

    /// Returns a number that the entries with the same labels share.
    pub(crate) fn label_number(&self, entry: usize) -> usize {
        self.section(Section::LabelNumbers).as_chunks().0.get(entry).map_or(0, number)
    }

    /// Iterates over the indicators in their order. One with several labels is repeated.
    pub fn entries(&self) -> impl Iterator<Item = (Indicator, Label)> {
        self.indicators(0)
            .flat_map(|(entry, indicator)| self.labels(entry).map(move |label| (indicator.clone(), label)))
    }

    /// Returns the addresses of all entries, whatever their confidence, without the exceptions.
    #[must_use]
    pub fn addresses(&self) -> AddressSet {
        let listed: AddressSet = self.indicators(0).map_while(|(_, it)| it.network()).collect();
        listed.without(&self.rating.exceptions.iter().filter_map(Indicator::network).collect())
    }

    /// Returns the bytes without the rating.
    pub(crate) fn body(&self) -> &[u8] {
        self.bytes.get(self.header_bytes..).unwrap_or_default()
    }

    /// Iterates over the entries from `first` on, with their numbers.
    pub(crate) fn indicators(&self, first: usize) -> impl Iterator<Item = (usize, Indicator)> {
        (first..self.end()).filter_map(|entry| Some((entry, self.indicator(entry)?)))
    }

    pub(crate) fn indicator(&self, entry: usize) -> Option<Indicator> {
        if let Some(row) = entry.checked_sub(self.hosts()) {
            return key::indicator(self.keys().get(row));
        }
        let head = self.tails().ends.partition_point(|end| number(end) <= entry * 2);
        let [a, b] = *self.section(Section::Heads).as_chunks().0.get(head)?;
        let [c, d] = *self.section(Section::Tails).as_chunks().0.get(entry)?;
        Some(Indicator::Network(Prefix::host(Ipv4Addr::new(a, b, c, d).into())))
    }

    pub(crate) fn labels(&self, entry: usize) -> impl Iterator<Item = Label> {
        let stored = stored_labels(self.label_lists().get(self.label_number(entry))).unwrap_or_default();
        stored.into_iter().map(|(confidence, last_seen, valid_until, reference, actor)| Label {
            confidence,
            last_seen: last_seen.map(Day),
            valid_until: valid_until.map(Day),
            reference: reference.map(str::to_owned),
            actor: actor.map(str::to_owned),
        })
    }

    /// Iterates over the entries that contain a network, widest first.
    pub(crate) fn containing(&self, network: Prefix) -> impl Iterator<Item = usize> {
        self.lengths.wider_prefixes(network).chain([network]).filter_map(|network| match network.address() {
            IpAddr::V4(address) if network.is_host() => self.find_host(address),
            _ => self.find(Kind::Network, &key::network_bytes(network)),
        })
    }

    fn find_host(&self, address: Ipv4Addr) -> Option<usize> {
        let search = |halves: &[u8], half| {
            let half = u16::from_be_bytes(half);
            halves.as_chunks().0.binary_search_by_key(&half, |other| u16::from_be_bytes(*other)).ok()
        };
        let [a, b, c, d] = address.octets();
        let head = search(self.section(Section::Heads), [a, b])?;
        Some(self.tails().start(head) / 2 + search(self.tails().get(head), [c, d])?)
    }

    pub(crate) fn find(&self, kind: Kind, value: &[u8]) -> Option<usize> {
        let row = self.keys_before(kind as u8, value);
        (self.keys().get(row).split_first() == Some((&(kind as u8), value))).then(|| self.hosts() + row)
    }

    /// Returns the numbers of addresses with networks, of names, of URLs and of fingerprints.
    #[must_use]
    pub fn counts(&self) -> [u64; 4] {
        Kind::ALL.map(|kind| self.count(kind))
    }

    pub(crate) fn count(&self, kind: Kind) -> u64 {
        let keys = self.keys_before(kind as u8 + 1, &[]) - self.keys_before(kind as u8, &[]);
        (keys + if kind == Kind::Network { self.hosts() } else { 0 }) as u64
    }

    fn keys_before(&self, kind: u8, value: &[u8]) -> usize {
        let keys = self.keys();
        let (mut low, mut high) = (0, keys.ends.len());
        while low < high {
            let middle = low.midpoint(high);
            match keys.get(middle).split_first() < Some((&kind, value)) {
                true => low = middle + 1,
                false => high = middle,
            }
        }
        low
    }

    fn hosts(&self) -> usize {
        self.section(Section::Tails).len() / 2
    }

    fn end(&self) -> usize {
        self.hosts() + self.keys().ends.len()
    }

    fn section(&self, section: Section) -> &[u8] {
        self.bytes.get(self.sections[section as usize].clone()).unwrap_or_default()
    }

    fn tails(&self) -> Rows<'_> {
        Rows { ends: self.section(Section::TailEnds).as_chunks().0, bytes: self.section(Section::Tails) }
    }

    fn keys(&self) -> Rows<'_> {
        Rows { ends: self.section(Section::KeyEnds).as_chunks().0, bytes: self.section(Section::Keys) }
    }

    fn label_lists(&self) -> Rows<'_> {
        Rows { ends: self.section(Section::LabelEnds).as_chunks().0, bytes: self.section(Section::Labels) }
    }
}

fn stored_labels(list: &[u8]) -> Option<Vec<StoredLabel<'_>>> {
    // The first byte is their number.
    (1..=MAX_LABELS).contains(&usize::from(*list.first()?)).then(|| postcard::from_bytes(list).ok())?
}

impl fmt::Debug for IndicatorSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} indicators in {} bytes", self.len(), self.bytes.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_set_of_each_release_is_read() {
        for release in ["0.3.0", "0.4.0", "0.5.0"] {
            let fixtures = format!("{}/tests/fixtures/{release}", env!("CARGO_MANIFEST_DIR"));
            let stored = &std::fs::read(format!("{fixtures}/set")).unwrap()[..];
            let set = IndicatorSet::from_bytes(stored.to_vec()).unwrap();
            assert_eq!(set.counts(), [3, 1, 1, 0]);
            assert_eq!(IndicatorSet::new(set.rating().clone(), set.entries()).bytes(), stored);
        }
    }

    #[test]
    fn a_set_of_each_release_with_a_lifetime_and_an_exception_is_read() {
        for release in ["0.4.0", "0.5.0"] {
            let fixtures = format!("{}/tests/fixtures/{release}", env!("CARGO_MANIFEST_DIR"));
            let file = &std::path::Path::new(&fixtures).join("dated-set");
            let stored = std::fs::read(file).unwrap();
            let set = IndicatorSet::from_bytes(stored.clone()).unwrap();
            assert!(stored.starts_with(b"NGI2"));
            assert_eq!(IndicatorSet::new(set.rating().clone(), set.entries()).bytes(), stored);
        }
    }
}
