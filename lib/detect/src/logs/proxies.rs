//! Parses the built-in log formats of reverse proxies. Their parsers return `None` for a line in another format.

pub(super) mod caddy;
pub(super) mod envoy;
pub(super) mod haproxy;
#[cfg(test)]
mod tests;
pub(super) mod traefik;
pub(super) mod upstream;

use super::{
    LoggedRequest, Program,
    access_format::{Found, number},
    errors::apache_client,
};
use memchr::memmem;
use std::borrow::Cow;

/// Stands for the user of a request that was refused by Basic authentication, if the log does not show whether it had
/// credentials. No real name has a colon (RFC 7617).
pub(crate) const POSSIBLE_USER: &[u8] = b":possible";
/// Stands for the user if the log shows that there was one, but not its name.
const UNNAMED_USER: &[u8] = b":unnamed";

/// Returns the setting that a program needs if it writes such a line, which is not understood.
#[must_use]
pub fn format_remedy(program: Program, line: &[u8]) -> Option<&'static str> {
    Some(match program {
        Program::Envoy if line.starts_with(b"{") => {
            "add `downstream_direct_remote_address`, `method`, `path` and `response_code` to Envoy's access log"
        }
        Program::Envoy => {
            "Envoy's lines do not name the peer's address: log JSON with `downstream_direct_remote_address`, `method`, `path` and `response_code`"
        }
        Program::Haproxy => "set `option httplog` in HAProxy, without a `log-format`",
        Program::Traefik => "set --accesslog.format=json in Traefik, and keep `ClientAddr` and `RequestPath`",
        Program::Caddy => "set `format json` in Caddy's `log`, and keep `remote_ip` and `uri`",
        _ => return None,
    })
}

/// Returns the texts before and after the first separator.
fn split_at<'a>(text: &'a [u8], separator: &[u8]) -> Option<(&'a [u8], &'a [u8])> {
    let at = memmem::find(text, separator)?;
    Some((text.get(..at)?, text.get(at + separator.len()..)?))
}

fn words(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    text.split(|byte| *byte == b' ')
}

/// Creates a request from `192.0.2.1:40000`, `[2001:db8::1]:40000` or `2001:db8::1:40000`.
fn request_from<'a>(peer: &[u8]) -> Option<LoggedRequest<'a>> {
    let (source, port) = apache_client(peer, true)?;
    Some(LoggedRequest { port: Some(port?), ..LoggedRequest::of(source) })
}

/// Splits `https://host/path` and `host/path` into host and path. Other targets have no host.
fn split_target(target: &[u8]) -> (&[u8], &[u8]) {
    let rest = target.strip_prefix(b"https://").or_else(|| target.strip_prefix(b"http://")).unwrap_or(target);
    rest.split_at(memchr::memchr2(b'/', b'?', rest).unwrap_or(0))
}

/// Returns an unescaped field, which is empty if it is `-`.
fn present(value: &[u8]) -> Cow<'_, [u8]> {
    Cow::Borrowed(if value == b"-" { &[] } else { value })
}

/// Returns the request that was found in JSON, if it has a source and a target.
fn complete(found: Found<'_>) -> Option<LoggedRequest<'_>> {
    found.request().ok().filter(|request| !request.target.is_empty())
}

/// Reads `METHOD TARGET PROTOCOL" STATUS `, and returns the rest. The target may contain quotes, but no blanks.
fn read_request<'a>(text: &'a [u8], request: &mut LoggedRequest<'a>) -> Option<&'a [u8]> {
    let mut words = text.splitn(5, |byte| *byte == b' ');
    request.method = present(words.next()?);
    request.target = present(words.next()?);
    request.protocol = present(words.next()?.strip_suffix(b"\"")?);
    request.status = number(words.next()?).unwrap_or_default();
    words.next()
}
