//! Identifies flows in records for other tools.

use netguard_detect::flow::FlowId;

/// Generates the identifiers of flows in records: EVE's `flow_id` and Zeek's `uid`. A flow has the same identifiers in
/// all its records. They differ from those of other flows, threads and runs of the sensor.
#[derive(Debug, Clone, Copy)]
pub struct FlowIdentifiers {
    salt: u64,
}

/// Identifiers are below 2^51, as in Suricata, since JavaScript is exact only up to 53 bits.
const FLOW_ID_BITS: u64 = (1 << 51) - 1;
const DIGITS: &[u8; 62] = b"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
/// Zeek's identifiers have 96 bits, which take 17 digits.
const UID_DIGITS: usize = 17;

impl FlowIdentifiers {
    /// `start` is random for a live sensor and fixed for a capture file; `thread` is the index of the capture thread.
    #[must_use]
    pub fn new(start: u64, thread: usize) -> Self {
        Self { salt: mix(start ^ (thread as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15)) }
    }

    #[must_use]
    pub fn flow_id(&self, flow: FlowId) -> u64 {
        mix(self.salt ^ flow.get()) & FLOW_ID_BITS
    }

    #[must_use]
    pub fn uid(&self, flow: FlowId) -> String {
        let low = mix(self.salt.rotate_left(32) ^ flow.get());
        let mut number = u128::from(mix(self.salt ^ flow.get())) << 64 | u128::from(low);
        let mut uid = String::with_capacity(1 + UID_DIGITS);
        uid.push('C');
        for _ in 0..UID_DIGITS {
            let digit = usize::try_from(number % 62).ok().and_then(|digit| DIGITS.get(digit));
            uid.push(char::from(digit.copied().unwrap_or(b'0')));
            number /= 62;
        }
        uid
    }
}

/// The finaliser of SplitMix64 (Steele, Lea, Flood, "Fast Splittable Pseudorandom Number Generators", 2014). It is a
/// one-to-one function, so that two flows of a thread never have the same result.
fn mix(mut value: u64) -> u64 {
    value = (value ^ (value >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    value = (value ^ (value >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    value ^ (value >> 31)
}
