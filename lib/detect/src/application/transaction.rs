//! The results of all application parsers.

use super::{Anomaly, ApplicationProtocol, ArpClaim, Dhcp, Dns, FtpBounce, Http, Login, Ssh, Tls};
use crate::{flow::FlowId, packet::FiveTuple};
use netguard_core::time::Timestamp;

/// A complete message or exchange of an application protocol, as fields without any other payload.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Transaction {
    /// Time of completion.
    pub at: Timestamp,
    /// `None` for messages that belong to no flow: ARP, and DHCP of clients without an address.
    pub flow: Option<FlowId>,
    /// Addresses and ports, with the flow's initiator as the source; `None` for ARP.
    pub endpoints: Option<FiveTuple>,
    pub fields: Fields,
}

/// The fields of a transaction. Each variant corresponds to a log of Zeek and Suricata.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Fields {
    /// A request with its response, or only one of them.
    Http(Box<Http>),
    /// One message.
    Dns(Dns),
    /// The unencrypted part of a handshake.
    Tls(Tls),
    /// The banners of both endpoints.
    Ssh(Ssh),
    /// The result of a login attempt.
    Login(Login),
    /// One message.
    Dhcp(Dhcp),
    /// A claim that is new, changed or gratuitous.
    Arp(ArpClaim),
    /// A protocol violation. Each kind is reported once per TCP connection, and for each datagram.
    Anomaly(Anomaly),
    /// A client requested that an FTP server connect to another host.
    FtpBounce(FtpBounce),
}

/// What is known about the application protocol of a flow.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ApplicationSummary {
    pub service: Option<ApplicationProtocol>,
    /// Whether TLS was used, from the beginning or after STARTTLS.
    pub encrypted: bool,
    pub transactions: u32,
    pub login_failures: u16,
    pub login_successes: u16,
    /// The number of the probe if the initiator only tried to identify the service, as version scanners do.
    pub probe_number: Option<u8>,
    /// Whether the same part of a stream was sent with different bytes.
    pub has_overlap_conflict: bool,
    /// Whether bytes were missing while the flow was analysed.
    pub has_gap: bool,
    /// Whether the analysis was abandoned because of a limit or a format error.
    pub is_abandoned: bool,
}

/// Number of failed and successful logins in a connection.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct LoginCounts {
    pub failures: u16,
    pub successes: u16,
}

impl ApplicationSummary {
    /// Describes a flow that was identified by its first datagram.
    pub(super) fn of_service(service: ApplicationProtocol) -> Self {
        Self { service: Some(service), ..Self::default() }
    }

    /// Returns the numbers of successful and failed logins, `None` if some may have been missed.
    #[must_use]
    pub fn logins(&self) -> Option<LoginCounts> {
        let Self { login_failures: failures, login_successes: successes, .. } = *self;
        // These protocols state clearly whether there was a login attempt. Prompts and binary greetings do
        // not.
        let has_clear_results = matches!(
            self.service,
            Some(
                ApplicationProtocol::Ftp
                    | ApplicationProtocol::Imap
                    | ApplicationProtocol::Pop3
                    | ApplicationProtocol::Smtp
            )
        );
        let is_read = has_clear_results
            && !(self.encrypted || self.has_gap || self.is_abandoned || self.has_overlap_conflict);
        (is_read || failures > 0 || successes > 0).then_some(LoginCounts { failures, successes })
    }
}
