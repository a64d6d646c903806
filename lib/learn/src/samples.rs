//! What sensors send for training, and how it is stored.

use crate::{
    flow::address_and_network,
    frame::{self, FormatError, Mark},
    measures::{ALPHABET, Day, MAX_TOKENS, Window},
    random::mix,
};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::{collections::BinaryHeap, fmt, net::IpAddr};

/// No token is as large as its first byte, so traffic cannot write it into a sample.
const MARK: Mark = *b"\xffNGsamp1";
/// The most windows that a training uses, about 20 MiB.
pub const MAX_WINDOWS: usize = 100_000;

/// Whether other evidence names an address, given as its digest, around a Unix hour.
pub type Excluded<'a> = &'a dyn Fn(u64, u32) -> bool;

/// Keyed digests, which stand for addresses in samples.
#[derive(Clone, PartialEq, Eq)]
pub struct Digests([u8; 32]);

impl Digests {
    pub fn new(key: [u8; 32]) -> Self {
        Self(key)
    }

    pub fn address(&self, address: IpAddr) -> u64 {
        self.digest(b'a', address_and_network(address).0)
    }

    /// Returns the digest of the address's /24 (IPv6: /64).
    pub fn network(&self, address: IpAddr) -> u64 {
        self.digest(b'n', address_and_network(address).1)
    }

    /// Selects one in `one_in` hours of an address, which cannot predict them.
    pub fn is_sampled(&self, address: IpAddr, hour: u32, one_in: u32) -> bool {
        mix(self.address(address) ^ u64::from(hour)).is_multiple_of(one_in.max(1).into())
    }

    fn digest(&self, purpose: u8, bits: u128) -> u64 {
        let hash = Sha256::new_with_prefix(self.0).chain_update([purpose]).chain_update(bits.to_be_bytes());
        hash.finalize().first_chunk().map_or(0, |first| u64::from_le_bytes(*first))
    }
}

impl fmt::Debug for Digests {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Digests")
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Sample {
    /// In Unix time.
    pub minute: u32,
    pub address: u64,
    pub network: u64,
    pub window: Window,
}

impl Sample {
    pub fn hour(&self) -> u32 {
        self.minute / 60
    }
}

/// What one model found in one hour of one sensor.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScoredHour {
    pub version: u64,
    pub hour: u32,
    pub addresses: u32,
    /// Digests of addresses, each with its [`crate::HourScore::lasting`] score.
    pub highest: Vec<(u64, u32)>,
}

impl ScoredHour {
    pub const MAX_HIGHEST: usize = 8;
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Batch {
    pub samples: Vec<Sample>,
    pub hours: Vec<ScoredHour>,
    /// Includes the windows that were not sampled.
    pub windows_seen: u32,
}

impl Batch {
    pub const MAX_BYTES: usize = 256 << 10;
    /// These always fit into [`Self::MAX_BYTES`] together, at up to 199 and 141 bytes each.
    pub const MAX_SAMPLES: usize = 1024;
    pub const MAX_HOURS: usize = 256;

    /// Returns a frame, as it is sent and appended to files.
    pub fn to_bytes(&self) -> Vec<u8> {
        let days: Vec<_> = self.samples.iter().map(|sample| sample.window.day).collect();
        frame::seal(MARK, self, days.iter().any(Option::is_some).then_some(&days))
    }

    pub fn from_bytes(bytes: &[u8]) -> Result<Self, FormatError> {
        let (batch, days) = frame::open_whole(MARK, bytes, Self::MAX_BYTES)?;
        Self::completed(batch, days)
    }

    fn completed(mut self, days: Option<Vec<Option<Day>>>) -> Result<Self, FormatError> {
        self.samples
            .iter_mut()
            .zip(days.into_iter().flatten())
            .for_each(|(sample, day)| sample.window.day = day);
        self.is_valid().then_some(self).ok_or(FormatError::Damaged)
    }

    fn is_valid(&self) -> bool {
        let mut sequences = self.samples.iter().map(|sample| &sample.window.tokens);
        sequences.all(|tokens| tokens.len() <= MAX_TOKENS && tokens.iter().all(|token| *token < ALPHABET))
            && self.hours.iter().all(|hour| hour.highest.len() <= ScoredHour::MAX_HIGHEST)
    }
}

/// Returns the batches in a file, and an error for each damaged stretch.
pub fn read_frames(bytes: &[u8]) -> Frames<'_> {
    Frames(bytes)
}

#[derive(Debug)]
pub struct Frames<'a>(&'a [u8]);

impl Iterator for Frames<'_> {
    type Item = Result<Batch, FormatError>;

    /// Looks no further than to the next mark, which keeps the time linear for any file.
    fn next(&mut self) -> Option<Self::Item> {
        let next_mark = self.0.get(1..)?.windows(MARK.len()).position(|bytes| *bytes == MARK);
        let stretch = &self.0[..next_mark.map_or(self.0.len(), |position| position + 1)];
        let opened = frame::open::<Batch, _>(MARK, stretch, Batch::MAX_BYTES);
        let unread = opened.as_ref().map_or(0, |(.., rest)| rest.len());
        self.0 = &self.0[stretch.len() - unread..];
        Some(opened.and_then(|(batch, days, _)| batch.completed(days)))
    }
}

/// Keeps [`MAX_WINDOWS`] of any number of samples: whole hours of addresses, and the same ones in any order.
#[derive(Debug, Default)]
pub struct Pool(BinaryHeap<(u64, Sample)>);

impl Pool {
    pub fn add(&mut self, samples: Vec<Sample>) {
        for sample in samples {
            self.0.push((mix(mix(sample.address) ^ u64::from(sample.hour())), sample));
            if self.0.len() > MAX_WINDOWS {
                self.0.pop();
            }
        }
    }

    /// Returns the samples by time, each once.
    pub fn into_samples(self) -> Vec<Sample> {
        let mut samples: Vec<_> = self.0.into_iter().map(|(_, sample)| sample).collect();
        samples.sort_unstable();
        samples.dedup();
        samples
    }
}
