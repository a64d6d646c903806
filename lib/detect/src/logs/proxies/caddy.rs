//! Parses Caddy's formats `json` and `console`.

use super::{UNNAMED_USER, complete, split_target};
use crate::logs::{
    KnownLine,
    access_format::{Field, Found},
    error_log_time, json,
};
use netguard_core::time::Timestamp;

const ACCESS_LOGGER: &[u8] = b"http.log.access";

pub(in crate::logs) fn read(line: &[u8]) -> Option<KnownLine<'_>> {
    if is_of_start(line) {
        return Some(KnownLine::Other);
    }
    let (logger, entry) = if line.starts_with(b"{") {
        json::member(line, b"msg")?;
        (json::member(line, b"logger").unwrap_or_default(), line)
    } else {
        split_console(line)?
    };
    // Errors name their request too, which would then count twice.
    if !logger.starts_with(ACCESS_LOGGER) {
        return Some(KnownLine::Other);
    }
    let mut found = Found::default();
    for (name, value) in json::members(entry) {
        match name {
            b"ts" if value.contains(&b'T') => found.set(Field::IsoDate, value),
            b"ts" => found.set(Field::EpochSeconds, value),
            b"request" => read_request(value, &mut found),
            b"user_id" => found.set(Field::User, value),
            b"status" => found.set(Field::Status, value),
            b"size" => found.set(Field::Bytes, value),
            _ => {}
        }
    }
    let mut request = complete(found)?;
    request.at = request.at.or_else(|| console_time(line));
    if request.status == 401 && request.user.is_empty() && is_refused_password(entry) {
        request.user = UNNAMED_USER.into();
    }
    Some(KnownLine::Request(request))
}

/// Whether it is a variable of `caddy run --environ`, which the usual unit runs, or the error that ends a start.
fn is_of_start(line: &[u8]) -> bool {
    let after_name = line.iter().find(|byte| !byte.is_ascii_alphanumeric() && !b"._".contains(byte));
    // The format logfmt begins with the time.
    after_name == Some(&b'=') && !line.starts_with(b"ts=") || line.starts_with(b"Error: ")
}

/// Whether a request had credentials, and its response demands a password. Caddy names only users that it accepted.
fn is_refused_password(entry: &[u8]) -> bool {
    let headers = json::member(entry, b"request").and_then(|request| json::member(request, b"headers"));
    let is_challenge = |(name, list): (&[u8], &[u8])| {
        name.eq_ignore_ascii_case(b"www-authenticate")
            && json::values(list).any(|value| value.starts_with(b"Basic"))
    };
    headers.is_some_and(|headers| json::member(headers, b"Authorization").is_some())
        && json::member(entry, b"resp_headers")
            .is_some_and(|headers| json::members(headers).any(is_challenge))
}

/// Reads the member `request`. Its `client_ip` is not used, since it can be the value of a header.
fn read_request<'a>(request: &'a [u8], found: &mut Found<'a>) {
    for (name, value) in json::members(request) {
        match name {
            b"remote_ip" => found.set(Field::Source, value),
            b"remote_port" => found.set(Field::SourcePort, value),
            b"proto" => found.set(Field::Protocol, value),
            b"method" => found.set(Field::Method, value),
            b"host" => found.set(Field::Host, value),
            b"uri" => found.set(Field::Target, split_target(value).1),
            b"headers" => read_headers(value, found),
            _ => {}
        }
    }
}

fn read_headers<'a>(headers: &'a [u8], found: &mut Found<'a>) {
    for (name, list) in json::members(headers) {
        let mut values = json::values(list);
        let (field, value) = match name {
            b"User-Agent" => (Field::Agent, values.next()),
            b"Referer" => (Field::Referrer, values.next()),
            // A proxy adds the last value, which a truncated list lacks.
            b"X-Forwarded-For" if json::nested_length(list).is_some() => (Field::ForwardedFor, values.last()),
            _ => continue,
        };
        found.set(field, value.unwrap_or_default());
    }
}

/// Returns the logger and the JSON of a line whose columns are time, level, logger, message and JSON.
fn split_console(line: &[u8]) -> Option<(&[u8], &[u8])> {
    let mut columns = line.splitn(5, |byte| *byte == b'\t');
    Some((columns.nth(2)?, columns.nth(1).unwrap_or_default()))
}

/// Parses `2026/12/27 19:01:16.268`, which is in UTC.
fn console_time(line: &[u8]) -> Option<Timestamp> {
    error_log_time(&[line.get(..19)?, b" "].concat(), 0)
}

/// Whether a line in the format `console` is an error about a request. Its message is not escaped.
pub(in crate::logs) fn is_console_error(line: &[u8]) -> bool {
    split_console(line).is_some_and(|(logger, _)| logger.starts_with(b"http.log.error"))
}
