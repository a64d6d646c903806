//! Parses the access logs of Envoy: the text of Istio, and the JSON of Istio, Contour and Envoy Gateway.
//!
//! Envoy's default format has only `X-Forwarded-For`, which any client can send, so it is not understood. A remote
//! address with the port 0 is one that Envoy took from a header, so its requests may only be shown.

use super::{complete, present, read_request, request_from, split_at, words};
use crate::logs::{
    KnownLine, LoggedRequest,
    access_format::{CUT_AT, Field, Found, number},
    json,
};
use netguard_core::time::parse_iso_time;

pub(in crate::logs) fn read(line: &[u8]) -> Option<KnownLine<'_>> {
    match if line.starts_with(b"{") { read_json(line)? } else { read_text(line)? } {
        KnownLine::Request(LoggedRequest { port: None, .. }) => None,
        known => Some(known),
    }
}

/// Returns the remedy if a header has named the source of a request.
pub(in crate::logs) fn forgeable(request: &LoggedRequest<'_>) -> Option<&'static str> {
    (request.port == Some(0)).then_some(
        "clients can choose the remote address in Envoy's lines by a header: log JSON with `downstream_direct_remote_address`",
    )
}

fn read_json(line: &[u8]) -> Option<KnownLine<'_>> {
    let (mut found, mut peer) = (Found::default(), None);
    for (name, value) in json::members(line) {
        match name {
            b"downstream_direct_remote_address" => peer = Some(value),
            b"downstream_remote_address" => peer = peer.or(Some(value)),
            // The line is about a TCP connection.
            b"method" if present(value).is_empty() => return Some(KnownLine::Other),
            b"msg" => return Some(KnownLine::Other),
            _ => found.set(field_of(name), value),
        }
    }
    found.set(Field::SourceAndPort, peer?);
    complete(found).map(KnownLine::Request)
}

const fn field_of(name: &[u8]) -> Field {
    match name {
        b"start_time" | b"@timestamp" => Field::IsoDate,
        b"method" => Field::Method,
        b"path" | b"x-envoy-origin-path" => Field::Target,
        b"protocol" => Field::Protocol,
        b"response_code" => Field::Status,
        b"bytes_sent" => Field::Bytes,
        b"authority" | b":authority" => Field::Host,
        b"user_agent" | b"user-agent" => Field::Agent,
        b"x_forwarded_for" | b"x-forwarded-for" => Field::ForwardedFor,
        _ => Field::Ignored,
    }
}

/// Parses `[TIME] "REQUEST" STATUS … "FAILURE" RECEIVED SENT … "FORWARDED" "AGENT" "ID" "HOST" "UPSTREAM" ADDRESSES`.
fn read_text(line: &[u8]) -> Option<KnownLine<'_>> {
    let (time, rest) = split_at(line.strip_prefix(b"[")?, b"] \"")?;
    if rest.starts_with(b"- - ") {
        return Some(KnownLine::Other);
    }
    // Quotes are not escaped, and text of the client stands before and after the addresses. So these count only at
    // the end of a whole line, and only if nothing else looks like them.
    let mut sections = rest.rsplit(|byte| *byte == b'"');
    let mut request = read_addresses(sections.next()?)?;
    if line.len() >= CUT_AT || sections.any(|section| read_addresses(section).is_some()) {
        return None;
    }
    request.at = Some(parse_iso_time(time)?);
    let rest = read_request(rest, &mut request)?;
    let sections: Vec<_> = rest.splitn(14, |byte| *byte == b'"').collect();
    // With further quotes, the headers cannot be separated.
    if let [_, _, sizes, forwarded_for, _, agent, _, _, _, host, _, _, _] = *sections {
        request.bytes = words(sizes).nth(2).and_then(number);
        request.forwarded_for = present(forwarded_for);
        request.agent = present(agent);
        request.host = present(host);
    }
    Some(KnownLine::Request(request))
}

/// Parses ` CLUSTER UPSTREAM_LOCAL LOCAL REMOTE SERVER_NAME ROUTE`.
fn read_addresses<'a>(text: &[u8]) -> Option<LoggedRequest<'a>> {
    let mut words = words(text);
    let local = request_from(words.nth(3)?)?;
    Some(LoggedRequest { service_port: local.port, ..request_from(words.next()?)? })
}
