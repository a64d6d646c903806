//! Recognises the application protocol of each flow by its bytes, and extracts requests, responses, names and
//! logins as fields.
//!
//! * Bytes are read in order and once; of overlapping data the version that arrived first counts.
//! * Everything that grows with traffic is bounded by [`ApplicationLimits`]. What exceeds a limit is dropped
//!   and counted.
//! * A flow without anything left to find costs one table lookup per packet.
//! * A packet that completes no message allocates nothing in steady state.
//! * Fields are passed on, payload is not. Of a password only a digest is kept, to
//!   detect whether another one is tried.
//! * Texts contain the bytes as sent and have to be escaped when shown.

mod anomaly;
mod arp;
mod buffers;
mod command;
mod dhcp;
mod dialog;
mod dissection;
mod dns;
mod flow_parser;
mod ftp;
mod http;
mod identify;
mod imap;
mod limits;
mod lines;
mod login;
mod mqtt;
mod mysql;
mod parser;
mod pop3;
mod reader;
mod service;
mod sip;
mod smtp;
mod ssh;
mod stream;
mod table;
mod telnet;
mod text;
mod tls;
mod transaction;

pub use anomaly::Anomaly;
pub use arp::ArpClaim;
pub use dhcp::Dhcp;
pub use dns::{Answer, Dns, Name, Question};
pub use ftp::FtpBounce;
pub use http::{Credentials, HeaderCredential, Http, HttpFlags};
pub use limits::{ApplicationCounts, ApplicationLimits};
pub use login::Login;
pub use service::ApplicationProtocol;
pub use sip::{SipExchanges, is_sip_message};
pub use ssh::Ssh;
pub use table::{ApplicationTracker, FlowPacket};
pub use text::Text;
pub use tls::{Ja4, NameFlags, Tls};
pub use transaction::{ApplicationSummary, Fields, LoginCounts, Transaction};

#[cfg(test)]
mod tests;
