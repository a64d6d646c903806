//! Provides the results of the readers for known programs under the field names of the hub's patterns.

use super::{Event, Span};
use crate::logs::LineInput;
use netguard_core::{
    logs::{KnownLine, LoggedRequest, Program},
    time::access_log_time,
};
use std::net::IpAddr;

/// The fields of a request in an access log.
#[derive(Debug, Clone, Copy)]
pub(in crate::logs) struct KnownRequest {
    source: Span,
    user: Span,
    date: Span,
    method: Span,
    target: Span,
    version: Span,
    status: Span,
    bytes: Span,
    referrer: Span,
    agent: Span,
    host: Span,
    nothing: Span,
}

/// A field that the patterns for access logs store.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::logs) enum RequestField {
    Source,
    User,
    Date,
    Method,
    Target,
    /// The whole request if it is malformed.
    Malformed,
    Version,
    Status,
    Bytes,
    Referrer,
    Agent,
    Host,
    /// This field is always `-`.
    Identity,
    /// A field that only some formats have and that the reader does not store.
    Other,
}

impl RequestField {
    /// Returns the field that has this name in the patterns for nginx and Apache.
    pub(in crate::logs) fn named(name: &str) -> Option<Self> {
        Some(match name {
            "remote_addr" | "clientip" => Self::Source,
            "remote_user" | "auth" => Self::User,
            "time_local" | "timestamp" => Self::Date,
            "verb" => Self::Method,
            "request" => Self::Target,
            "rawrequest" => Self::Malformed,
            "http_version" | "httpversion" => Self::Version,
            "status" | "response" => Self::Status,
            "body_bytes_sent" | "bytes" => Self::Bytes,
            "http_referer" | "referrer" => Self::Referrer,
            "http_user_agent" | "agent" => Self::Agent,
            "target_fqdn" => Self::Host,
            "ident" => Self::Identity,
            "port"
            | "request_length"
            | "request_time"
            | "proxy_upstream_name"
            | "proxy_alternative_upstream_name" => Self::Other,
            _ => return None,
        })
    }
}

impl KnownRequest {
    /// Whether the request has a method. Every well-formed request has one.
    pub(in crate::logs) fn is_well_formed(&self) -> bool {
        !self.method.range().is_empty()
    }

    pub(in crate::logs) fn get(&self, field: RequestField) -> Span {
        match field {
            RequestField::Source => self.source,
            RequestField::User => self.user,
            RequestField::Date => self.date,
            RequestField::Method => self.method,
            RequestField::Target => self.target,
            RequestField::Malformed if !self.is_well_formed() => self.target,
            RequestField::Version => self.version,
            RequestField::Status => self.status,
            RequestField::Bytes => self.bytes,
            RequestField::Referrer => self.referrer,
            RequestField::Agent => self.agent,
            RequestField::Host => self.host,
            RequestField::Identity => self.nothing,
            RequestField::Malformed | RequestField::Other => Span::default(),
        }
    }
}

impl Event {
    /// Stores the results of the reader for a known program.
    pub(super) fn read_known(&mut self, line: &LineInput<'_>) {
        match line.known {
            None => return,
            Some(KnownLine::RefusedLogin(login) | KnownLine::AcceptedLogin(login)) => {
                self.store_source(login.source);
            }
            Some(KnownLine::Request(request)) => {
                self.store_source(request.source);
                self.known_request = self.store_request(request);
            }
            Some(KnownLine::Other | KnownLine::NotUnderstood) => {}
        }
        self.is_anchored = Program::from_name(line.program.as_bytes()) == Some(Program::Sshd);
    }

    fn store_source(&mut self, source: IpAddr) {
        self.known_source = self.store(&source.to_string()).map(|text| (source, text));
    }

    fn store_request(&mut self, request: &LoggedRequest<'_>) -> Option<KnownRequest> {
        let nothing = self.store("-")?;
        let mut store = |text: &[u8]| self.store(&String::from_utf8_lossy(text));
        let protocol: &[u8] = &request.protocol;
        // Otherwise the line contains the beginning of a malformed request, such as a TLS handshake.
        let is_method = request.method.iter().all(|byte| byte.is_ascii_alphanumeric() || *byte == b'_');
        let method = if is_method { &*request.method } else { &[] };
        let (method, target, user) = (store(method)?, store(&request.target)?, store(&request.user)?);
        let version = store(protocol.strip_prefix(b"HTTP/").unwrap_or(protocol))?;
        let status = store(request.status.to_string().as_bytes())?;
        let bytes = store(request.bytes.unwrap_or_default().to_string().as_bytes())?;
        let (referrer, agent) = (store(&request.referrer)?, store(&request.agent)?);
        let (host, date) =
            (store(&request.host)?, store(request.at.map(access_log_time).unwrap_or_default().as_bytes())?);
        let or_dash = |text: Span| if text.range().is_empty() { nothing } else { text };
        Some(KnownRequest {
            source: self.known_source.map(|(_, text)| text)?,
            user: or_dash(user),
            date,
            method,
            target,
            version,
            status,
            bytes,
            referrer: or_dash(referrer),
            agent: or_dash(agent),
            host,
            nothing,
        })
    }
}
