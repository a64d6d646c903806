//! The fields of a DNS message.

use super::Name;
use crate::application::ApplicationProtocol;
use std::net::IpAddr;

/// A DNS message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Dns {
    /// [`ApplicationProtocol::Dns`], or the related protocol.
    pub service: ApplicationProtocol,
    pub id: u16,
    /// Whether this is a response and not a query.
    pub is_response: bool,
    pub opcode: u8,
    pub rcode: u16,
    pub authoritative: bool,
    /// The response was truncated by the server (TC flag).
    pub truncated: bool,
    pub recursion_desired: bool,
    pub recursion_available: bool,
    /// Numbers of records, as stated in the header.
    pub questions: u16,
    pub answers: u16,
    pub authorities: u16,
    pub additionals: u16,
    /// The first question.
    pub question: Option<Question>,
    /// The first answers.
    pub answer_list: Vec<Answer>,
    /// Total length of the data in all answers.
    pub answer_bytes: u32,
    /// A digest of that data that does not depend on the order.
    pub answer_digest: u64,
    /// Length of the data in answers with arbitrary content, and a digest of that data that does not depend on the
    /// order. These are TXT and NULL without policies such as SPF, and aliases longer than those of hosts.
    pub text_bytes: u32,
    pub text_digest: u64,
    /// Largest UDP payload that the sender accepts (EDNS).
    pub edns_size: Option<u16>,
    /// Length of the message in bytes.
    pub size: u32,
    /// Whether the capture truncated the message, so that answers are missing.
    pub is_truncated_by_capture: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Question {
    pub name: Name,
    pub kind: u16,
    /// Without the highest bit, which has another meaning in mDNS.
    pub class: u16,
}

/// An answer without its name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Answer {
    pub kind: u16,
    pub ttl: u32,
    /// Length of the data in bytes.
    pub size: u16,
    /// The address in an A or AAAA record.
    pub address: Option<IpAddr>,
}
