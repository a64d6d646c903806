//! Finds packets that their receivers drop for a wrong checksum, and packets whose checksum the sender's network
//! interface had yet to write.
//!
//! For live frames the kernel reports this. A capture file does not: there, a sender whose checksums are mostly wrong
//! has an interface that writes them, and a packet with only the sum of the pseudo-header was captured before that.
//! Invariant: a packet that its receiver drops reaches neither flows nor evidence; memory is fixed.

use crate::frame::Checksum;
use foldhash::quality::FixedState;
use netguard_detect::packet::{ChecksumStatus, Header, Packet, PlainPacket, verify_checksums};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::hash::BuildHasher;

/// `capture.checksums` in sensor.yaml.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ChecksumPolicy {
    /// Trust what the kernel or the network interface reports; in a capture file, judge by the other packets of the
    /// same sender.
    #[default]
    Auto,
    /// Verify the checksums of every packet.
    Verify,
    /// Verify none.
    Ignore,
}

/// Senders that are remembered, by a hash of their address. Senders with the same hash share their statistics.
const MAX_SENDERS: usize = 4_096;
/// Correct packets that a sender must have sent before a wrong checksum counts as wrong.
const TRUSTED_AFTER: u8 = 4;

/// Numbers of correct and wrong packets of one sender. Both are halved before one overflows.
#[derive(Debug, Clone, Copy, Default)]
struct SenderStatistics {
    valid: u8,
    invalid: u8,
}

/// Verifies the checksums of packets.
#[derive(Debug)]
pub(super) struct ChecksumVerifier {
    policy: ChecksumPolicy,
    senders: Vec<SenderStatistics>,
    hash: FixedState,
    invalid: u64,
    invalid_header: u64,
    offloaded: u64,
}

impl ChecksumVerifier {
    pub(super) fn new(policy: ChecksumPolicy, seed: u64) -> Self {
        Self {
            policy,
            senders: Vec::new(),
            hash: FixedState::with_seed(seed),
            invalid: 0,
            invalid_header: 0,
            offloaded: 0,
        }
    }

    /// Whether the checksum of a frame's packet has to be verified at all.
    #[inline]
    pub(super) fn must_verify(&self, frame: Checksum) -> bool {
        match self.policy {
            ChecksumPolicy::Auto => frame != Checksum::Trusted,
            ChecksumPolicy::Verify => true,
            ChecksumPolicy::Ignore => false,
        }
    }

    /// Like [`Self::rejects`], for plain packets. It is fast in the usual case: the checksum is correct, and a live
    /// frame shows nothing about its sender's network interface.
    #[inline]
    pub(super) fn rejects_plain(&mut self, packet: &PlainPacket<'_>, frame: Checksum) -> bool {
        if !self.must_verify(frame) || !self.shows_offloading(frame) && packet.is_intact() {
            return false;
        }
        self.rejects(&packet.packet(), frame)
    }

    /// Whether a frame can show that its sender's network interface writes the checksums.
    #[inline]
    fn shows_offloading(&self, frame: Checksum) -> bool {
        self.policy == ChecksumPolicy::Auto && frame == Checksum::Unknown
    }

    /// Whether the receiver drops a packet for its checksum. Such packets are counted.
    pub(super) fn rejects(&mut self, packet: &Packet<'_>, frame: Checksum) -> bool {
        let verdict = verify_checksums(packet);
        if self.shows_offloading(frame) && self.is_offloaded(&packet.header, verdict) {
            self.offloaded += 1;
            return false;
        }
        match verdict {
            ChecksumStatus::Valid | ChecksumStatus::Unknown => return false,
            ChecksumStatus::InvalidIpHeader => self.invalid_header += 1,
            ChecksumStatus::Invalid | ChecksumStatus::Partial => self.invalid += 1,
        }
        true
    }

    /// Whether a checksum is wrong only because a network interface had yet to write it.
    fn is_offloaded(&mut self, header: &Header, verdict: ChecksumStatus) -> bool {
        if self.senders.is_empty() {
            self.senders.resize(MAX_SENDERS, SenderStatistics::default());
        }
        let slot = usize::try_from(self.hash.hash_one(header.source) % MAX_SENDERS as u64).unwrap_or(0);
        let Some(sender) = self.senders.get_mut(slot) else { return false };
        match verdict {
            ChecksumStatus::Valid => sender.valid = sender.valid.saturating_add(1),
            ChecksumStatus::Unknown => return false,
            ChecksumStatus::Partial => return true,
            ChecksumStatus::Invalid | ChecksumStatus::InvalidIpHeader => {
                sender.invalid = sender.invalid.saturating_add(1);
            }
        }
        let mostly_right = sender.valid >= TRUSTED_AFTER && sender.valid / 2 >= sender.invalid;
        if sender.valid.max(sender.invalid) == u8::MAX {
            (sender.valid, sender.invalid) = (sender.valid / 2, sender.invalid / 2);
        }
        verdict != ChecksumStatus::Valid && !mostly_right
    }

    /// Returns every counter by its stable name, and whether it means lost visibility.
    pub(super) fn named(&self) -> [(&'static str, u64, bool); 3] {
        [
            ("checksum.wrong", self.invalid, false),
            ("checksum.wrong_header", self.invalid_header, false),
            ("checksum.offloaded", self.offloaded, false),
        ]
    }
}
