//! Parses Traefik's formats `json` and `common`.

use super::{complete, present, read_request, split_at};
use crate::logs::{
    KnownLine, LoggedRequest,
    access_format::{Field, Found, number, parse_address},
    dates::parse_access_date,
    json,
};

pub(in crate::logs) fn read(line: &[u8]) -> Option<KnownLine<'_>> {
    if !line.starts_with(b"{") {
        return read_common(line).map(KnownLine::Request);
    }
    let mut found = Found::default();
    for (name, value) in json::members(line) {
        let field = match name {
            b"ClientAddr" => Field::SourceAndPort,
            // It is `X-Forwarded-For` if Traefik trusts the peer, and otherwise the peer's address.
            b"ClientHost" => Field::ForwardedFor,
            b"ClientUsername" => Field::User,
            b"DownstreamContentSize" => Field::Bytes,
            b"DownstreamStatus" => Field::Status,
            b"RequestHost" => Field::Host,
            b"RequestMethod" => Field::Method,
            b"RequestPath" => Field::Target,
            b"RequestProtocol" => Field::Protocol,
            b"request_Referer" => Field::Referrer,
            b"request_User-Agent" => Field::Agent,
            b"time" => Field::IsoDate,
            b"msg" | b"message" | b"error" if !value.is_empty() => return Some(KnownLine::Other),
            _ => continue,
        };
        found.set(field, value);
    }
    let mut request = complete(found)?;
    if parse_address(&request.forwarded_for) == Some(request.source) {
        request.forwarded_for = present(b"");
    }
    Some(KnownLine::Request(request))
}

/// Parses `ADDRESS - USER [DATE] "REQUEST" STATUS BYTES "REFERRER" "AGENT" …`. Nothing in it is escaped.
fn read_common(line: &[u8]) -> Option<LoggedRequest<'_>> {
    let (source, rest) = split_at(line, b" - ")?;
    let (user, rest) = split_at(rest, b" [")?;
    let (date, rest) = split_at(rest, b"] \"")?;
    let mut request = LoggedRequest::of(parse_address(source)?);
    let rest = read_request(rest, &mut request)?;
    let (bytes, rest) = split_at(rest, b" \"")?;
    let (referrer, rest) = split_at(rest, b"\" \"")?;
    let (agent, _) = split_at(rest, b"\"")?;
    Some(LoggedRequest {
        at: Some(parse_access_date(date)?),
        user: present(user),
        referrer: present(referrer),
        agent: present(agent),
        bytes: number(bytes),
        ..request
    })
}

/// Whether a line is a request in the format `common`, which ends with `NUMBER "ROUTER" "SERVER" 12ms`.
pub(in crate::logs) fn is_common(line: &[u8]) -> bool {
    let mut words = line.trim_ascii_end().rsplit(|byte| *byte == b' ');
    let is_number = |word: &[u8]| number::<u64>(word).is_some();
    let is_quoted = |word: &[u8]| word.starts_with(b"\"") && word.ends_with(b"\"");
    words.next().and_then(|word| word.strip_suffix(b"ms")).is_some_and(is_number)
        && words.by_ref().take(2).filter(|word| is_quoted(word)).count() == 2
        && words.next().is_some_and(is_number)
        && read_common(line).is_some()
}

/// Whether a line is in the format `common`, at least up to the user name.
pub(in crate::logs) fn begins_like_common(line: &[u8]) -> bool {
    // A trusted `X-Forwarded-For` takes the place of the address. It begins with any text, and ends with an address.
    let ends_with_address = |end: usize| {
        let before = line.get(..end).unwrap_or_default();
        before.rsplit(|byte| b" ,".contains(byte)).next().and_then(parse_address).is_some()
    };
    !line.starts_with(b"{") && memchr::memmem::find_iter(line, b" -").any(ends_with_address)
}
