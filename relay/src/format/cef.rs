//! The Common Event Format of ArcSight, which most SIEMs read.

use super::{Unsendable, fields::EventFields, severity_of_ten};
use crate::event::RelayEvent;
use netguard_core::escape;
use std::{borrow::Cow, net::IpAddr, ops::Deref};

/// The longest value of most keys, in characters, as the format allows for `msg` and `reason`.
const MAX_VALUE: usize = 1_023;

/// Formats an event. The severity is 0 to 10.
pub(super) fn event(event: &RelayEvent, fields: &EventFields<'_>) -> Result<String, Unsendable> {
    let (version, severity) = (env!("CARGO_PKG_VERSION"), severity_of_ten(event.severity()));
    let (event_type, name) = (header(fields.event_type()), header(&fields.event_type().replace('_', " ")));
    let mut text = format!("CEF:0|NetGuard|NetGuard|{version}|{event_type}|{name}|{severity}|");
    for (number, (key, value)) in extension(event, fields)?.into_iter().enumerate() {
        if number > 0 {
            text.push(' ');
        }
        text.push_str(key);
        text.push('=');
        push_value(&mut text, &value);
    }
    Ok(text)
}

/// Returns the keys and values of the extension.
pub(super) fn extension(
    event: &RelayEvent,
    fields: &EventFields<'_>,
) -> Result<Vec<(&'static str, String)>, Unsendable> {
    let inner = fields.inner();
    let mut pairs = vec![
        ("rt", (fields.at()?.as_micros() / 1_000).to_string()),
        ("externalId", event.id().to_owned()),
        ("msg", fields.describe(event)?),
    ];
    let texts = [
        ("deviceExternalId", event.installation()),
        ("act", inner.verb.as_deref()),
        ("reason", fields.reason()),
        ("dvchost", fields.host()),
        ("suser", inner.actor.as_deref()),
        ("proto", fields.protocol()),
    ];
    pairs.extend(texts.into_iter().filter_map(|(key, value)| Some((key, value?.to_owned()))));
    if let Some(source) = fields.source() {
        pairs.extend(address(source, ["src", "c6a2", "c6a2Label"], "Source"));
    }
    if let Some((service, port)) = fields.service() {
        pairs.extend(address(service, ["dst", "c6a3", "c6a3Label"], "Destination"));
        pairs.extend(port.map(|port| ("dpt", port.to_string())));
    }
    let kinds = inner.kinds.iter().map(Deref::deref).collect::<Vec<_>>().join(",");
    let labelled = [
        ("cn1", "cn1Label", "score", fields.score().map(|score| score.to_string())),
        ("cs1", "cs1Label", "kinds", Some(kinds).filter(|kinds| !kinds.is_empty())),
        ("cs2", "cs2Label", "target", inner.target.as_deref().map(str::to_owned)),
        ("cs3", "cs3Label", "country", inner.country.as_deref().map(str::to_owned)),
        ("cn2", "cn2Label", "asn", inner.asn.map(|asn| asn.to_string())),
        ("cs4", "cs4Label", "as_name", inner.as_name.as_deref().map(str::to_owned)),
    ];
    for (key, label, name, value) in labelled {
        if let Some(value) = value {
            pairs.extend([(key, value), (label, name.to_owned())]);
        }
    }
    Ok(pairs)
}

/// Returns an address under the key for its family: `src` and `dst` take IPv4 only.
fn address(text: &str, [v4, v6, label]: [&'static str; 3], side: &str) -> Vec<(&'static str, String)> {
    match text.parse() {
        Ok(IpAddr::V6(_)) => vec![(v6, text.to_owned()), (label, format!("{side} IPv6 Address"))],
        _ => vec![(v4, text.to_owned())],
    }
}

/// Escapes a field of the header, in which `|` ends a field.
fn header(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for character in escape::one_line(text).chars() {
        if matches!(character, '\\' | '|') {
            escaped.push('\\');
        }
        escaped.push(character);
    }
    escaped
}

/// Appends a value, in which `=` begins the next value unless it is escaped, and `|` does not.
fn push_value(text: &mut String, value: &str) {
    for character in value.chars().take(MAX_VALUE) {
        match character {
            '\\' | '=' => text.extend(['\\', character]),
            '\n' => text.push_str("\\n"),
            '\r' => text.push_str("\\r"),
            // Other control characters are escaped, such as `\u{1b}`.
            other => match escape::one_line(other.encode_utf8(&mut [0; 4])) {
                Cow::Owned(escaped) => text.extend(["\\", &escaped]),
                Cow::Borrowed(unchanged) => text.push_str(unchanged),
            },
        }
    }
}

#[cfg(test)]
mod tests;
