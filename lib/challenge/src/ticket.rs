//! Tickets, which carry all that is known about a challenge.
//!
//! A ticket has five numbers of eight bytes and their HMAC, in hexadecimal digits. A pass is a ticket, a dot, and a number
//! whose four bytes after the HMAC give a SHA-256 with enough leading zero bits.

use data_encoding::HEXLOWER;
use ring::{digest, hmac};

const FIELD_BYTES: usize = 40;
const TAG_BYTES: usize = 32;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Ticket {
    /// In seconds since 1970.
    pub(crate) issued_at: u64,
    pub(crate) zero_bits: u64,
    pub(crate) id: u64,
    /// The client to which it was issued. Only a pass by waiting is bound to that.
    pub(crate) client: u64,
    /// The block for which it was issued, or 0.
    pub(crate) decision: u64,
}

impl Ticket {
    pub(crate) fn write(self, key: &hmac::Key, site: &str, agent: &str) -> String {
        let fields = [self.issued_at, self.zero_bits, self.id, self.client, self.decision]
            .map(u64::to_be_bytes)
            .concat();
        HEXLOWER.encode(&[&fields, hmac::sign(key, &signed(&fields, site, agent)).as_ref()].concat())
    }

    /// Reads a ticket that one of the keys has signed for this site and user agent.
    pub(crate) fn read(text: &str, keys: &[hmac::Key], site: &str, agent: &str) -> Option<Self> {
        let (ticket, bytes) = Self::decode(text)?;
        let (fields, tag) = bytes.split_at_checked(FIELD_BYTES)?;
        let message = signed(fields, site, agent);
        keys.iter().any(|key| hmac::verify(key, &message, tag).is_ok()).then_some(ticket)
    }

    /// Returns the ticket in a pass, if its puzzle is solved. Its signature is not checked.
    pub(crate) fn solved_in(pass: &str) -> Option<&str> {
        let (text, number) = pass.split_once('.')?;
        let (ticket, bytes) = Self::decode(text)?;
        ticket.is_solved_by(&bytes, number.parse().ok()?).then_some(text)
    }

    fn decode(text: &str) -> Option<(Self, Vec<u8>)> {
        let bytes =
            (text.len() == 2 * (FIELD_BYTES + TAG_BYTES)).then(|| HEXLOWER.decode(text.as_bytes()))?.ok()?;
        let [issued_at, zero_bits, id, client, decision] =
            bytes.as_chunks().0.first_chunk::<5>()?.map(u64::from_be_bytes);
        Some((Self { issued_at, zero_bits, id, client, decision }, bytes))
    }

    fn is_solved_by(self, bytes: &[u8], number: u32) -> bool {
        let mut hash = digest::Context::new(&digest::SHA256);
        hash.update(bytes.get(FIELD_BYTES..).unwrap_or_default());
        hash.update(&number.to_be_bytes());
        hash.finish()
            .as_ref()
            .first_chunk()
            .is_some_and(|start| u64::from(u32::from_be_bytes(*start).leading_zeros()) >= self.zero_bits)
    }
}

fn signed(fields: &[u8], site: &str, agent: &str) -> Vec<u8> {
    [fields, site.to_ascii_lowercase().as_bytes(), b":", agent.as_bytes()].concat()
}

/// Returns the cookie that the script of the page would set for a ticket.
#[must_use]
pub fn solve(text: &str) -> Option<String> {
    let (ticket, bytes) = Ticket::decode(text)?;
    (0..u32::MAX)
        .find(|number| ticket.is_solved_by(&bytes, *number))
        .map(|number| format!("netguard_pass={text}.{number}"))
}
