//! Parses the header of syslog messages: RFC 5424, RFC 3164, and the variants that programs write.
//!
//! syslog_loose 0.23 is not used. It takes 180 to 360 ns for a line of sshd, where this takes 70 to 170 ns. It also
//! needs UTF-8, and takes BusyBox's `auth.info` for the program.

use netguard_core::time::{CivilTime, Timestamp, month_from_name, parse_iso_time};

/// Longest name of a program in bytes (RFC 5424, section 6: APP-NAME).
const MAX_PROGRAM: usize = 48;
/// The value of a missing field.
const NIL: &[u8] = b"-";
/// A text in UTF-8 may begin with this byte order mark (RFC 5424, section 6.4).
const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

/// The current time, by which times without year and zone are completed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LocalClock {
    pub now: Timestamp,
    /// Difference between local time and UTC in seconds.
    pub offset: i32,
}

/// A message with the fields of its header. Missing fields are empty.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SyslogMessage<'a> {
    pub at: Option<Timestamp>,
    pub host: &'a [u8],
    pub program: &'a [u8],
    pub process: Option<u32>,
    pub text: &'a [u8],
}

impl<'a> SyslogMessage<'a> {
    /// Parses a message, with or without its priority, so that lines of files are accepted too. If the header is
    /// not understood, the whole message is the text.
    #[must_use]
    pub fn read(message: &'a [u8], clock: LocalClock) -> Self {
        let numbered = without_priority(message).and_then(Self::read_version_1);
        numbered
            .unwrap_or_else(|| Self::read_traditional(without_priority(message).unwrap_or(message), clock))
    }

    /// Parses a message of RFC 5424 after its priority: `1 TIME HOST PROGRAM PROCESS MESSAGE-ID [DATA] TEXT`.
    fn read_version_1(message: &'a [u8]) -> Option<Self> {
        let (at, rest) = split_word(message.strip_prefix(b"1 ")?)?;
        let (host, rest) = split_word(rest)?;
        let (program, rest) = split_word(rest)?;
        let (process, rest) = split_word(rest)?;
        let (_message_id, rest) = split_word(rest).unwrap_or((rest, &[]));
        let text = without_structured_data(rest);
        let text = text.strip_prefix(b" ").unwrap_or(text);
        let value = |field: &'a [u8]| -> &'a [u8] { if field == NIL { &[] } else { field } };
        Some(Self {
            at: parse_iso_time(at),
            host: value(host),
            program: value(program),
            process: number(process),
            text: text.strip_prefix(BYTE_ORDER_MARK).unwrap_or(text),
        })
    }

    /// Parses a message of RFC 3164 after its priority: `TIME HOST PROGRAM[PROCESS]: TEXT`. In messages of the same
    /// machine the host is missing, and many programs write the time as in RFC 5424.
    fn read_traditional(message: &'a [u8], clock: LocalClock) -> Self {
        let (at, rest) = match split_time(message, clock) {
            Some((at, rest)) => (Some(at), rest),
            None => (None, message),
        };
        if let Some((program, process, text)) = split_tag(rest) {
            return Self { at, host: &[], program, process, text };
        }
        match split_word(rest) {
            Some((host, after)) if at.is_some() => {
                let (program, process, text) = split_tag(after)
                    .or_else(|| split_tag(without_facility(after)?))
                    .unwrap_or((&[], None, after));
                Self { at, host, program, process, text }
            }
            _ => Self { at, host: &[], program: &[], process: None, text: rest },
        }
    }
}

/// Returns the text after `<PRIORITY>`, or `None` if the message does not begin with it.
fn without_priority(message: &[u8]) -> Option<&[u8]> {
    let rest = message.strip_prefix(b"<")?;
    let digits = rest.iter().take(4).take_while(|byte| byte.is_ascii_digit()).count();
    let (_, rest) = rest.split_at_checked(digits).filter(|_| (1..=3).contains(&digits))?;
    rest.strip_prefix(b">")
}

/// Returns the text after a facility and level such as `auth.info`, which BusyBox writes in front of the program.
fn without_facility(text: &[u8]) -> Option<&[u8]> {
    const LEVELS: [&str; 9] =
        [".emerg", ".alert", ".crit", ".err", ".warn", ".warning", ".notice", ".info", ".debug"];
    let (word, rest) = split_word(text)?;
    LEVELS.iter().any(|level| word.ends_with(level.as_bytes())).then_some(rest)
}

/// Splits at the first space.
fn split_word(text: &[u8]) -> Option<(&[u8], &[u8])> {
    let end = text.iter().position(|byte| *byte == b' ')?;
    Some((text.get(..end)?, text.get(end + 1..)?))
}

/// Returns the text after structured data: `-`, or elements such as `[id name="value"]`. In a value, `\` escapes
/// the next byte.
fn without_structured_data(text: &[u8]) -> &[u8] {
    if text == NIL || text.starts_with(b"- ") {
        return text.get(NIL.len()..).unwrap_or_default();
    }
    let (mut in_element, mut in_value, mut is_escaped) = (false, false, false);
    let end = text.iter().position(|byte| {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' if in_value => is_escaped = true,
            b'"' if in_element => in_value = !in_value,
            b'[' if !in_element => in_element = true,
            b']' if in_element && !in_value => in_element = false,
            _ => return !in_element,
        }
        false
    });
    // An element without an end is not structured data.
    match end {
        Some(end) => text.get(end..).unwrap_or_default(),
        None if in_element => text,
        None => &[],
    }
}

/// Splits the time off a traditional message. It is `Dec 24 10:43:17`, with an optional year after the day, or a
/// time in the format of RFC 3339.
fn split_time(message: &[u8], clock: LocalClock) -> Option<(Timestamp, &[u8])> {
    let (first, rest) = split_word(message)?;
    if let Some(at) = parse_iso_time(first).or_else(|| parse_local_time(first, clock)) {
        return Some((at, rest));
    }
    let month = month_from_name(first)?;
    let (day, rest) = split_word(rest.strip_prefix(b" ").unwrap_or(rest))?;
    let (mut time, mut rest) = split_word(rest)?;
    let year = number(time).filter(|_| time.len() == 4).and_then(|year| u16::try_from(year).ok());
    if year.is_some() {
        (time, rest) = split_word(rest)?;
    }
    // Some devices write a colon after the time, or milliseconds.
    let mut parts = time.get(..8)?.split(|byte| *byte == b':').map(small_number);
    let (hour, minute, second) = (parts.next()??, parts.next()??, parts.next()??);
    let at = CivilTime { year: year.unwrap_or(0), month, day: small_number(day)?, hour, minute, second };
    let at = match year {
        Some(_) => at.at_offset(clock.offset),
        None => at.nearest_to(clock.now, clock.offset),
    };
    Some((at?, rest))
}

/// Parses a time such as `2026-03-04T01:06:36.5`, which has no zone.
fn parse_local_time(word: &[u8], clock: LocalClock) -> Option<Timestamp> {
    if word.get(10) != Some(&b'T') {
        return None;
    }
    let as_utc = parse_iso_time(&[word, b"Z"].concat())?;
    as_utc.as_micros().checked_add_signed(i64::from(clock.offset) * -1_000_000).map(Timestamp::from_micros)
}

/// Splits `PROGRAM[PROCESS]: TEXT`.
fn split_tag(text: &[u8]) -> Option<(&[u8], Option<u32>, &[u8])> {
    let end = text.iter().take(MAX_PROGRAM + 1).position(|byte| matches!(byte, b':' | b'[' | b' '))?;
    let (program, mut rest) = text.split_at_checked(end).filter(|(program, _)| !program.is_empty())?;
    let mut process = None;
    if let Some(inner) = rest.strip_prefix(b"[") {
        let end = inner.iter().take(MAX_PROGRAM).position(|byte| *byte == b']')?;
        process = number(inner.get(..end)?);
        rest = inner.get(end + 1..)?;
    }
    let text = rest.strip_prefix(b":")?;
    match text.first() {
        None => Some((program, process, text)),
        Some(b' ') => Some((program, process, text.get(1..)?)),
        // A colon within an address such as `2001:db8::1`.
        Some(_) => None,
    }
}

fn number(digits: &[u8]) -> Option<u32> {
    std::str::from_utf8(digits)
        .ok()
        .filter(|text| text.bytes().all(|byte| byte.is_ascii_digit()))?
        .parse()
        .ok()
}

fn small_number(digits: &[u8]) -> Option<u8> {
    number(digits).and_then(|number| u8::try_from(number).ok())
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// 2026-12-24T10:43:20Z, on a host whose clock is an hour ahead of UTC.
    const CLOCK: LocalClock = LocalClock { now: Timestamp::from_secs(1_798_109_000), offset: 3_600 };

    fn message(
        at: Option<u64>,
        host: &'static str,
        program: &'static str,
        process: Option<u32>,
        text: &'static str,
    ) -> SyslogMessage<'static> {
        SyslogMessage {
            at: at.map(Timestamp::from_secs),
            host: host.as_bytes(),
            program: program.as_bytes(),
            process,
            text: text.as_bytes(),
        }
    }

    fn assert_read(text: &str, expected: SyslogMessage<'_>) {
        assert_eq!(SyslogMessage::read(text.as_bytes(), CLOCK), expected, "{text}");
    }

    #[test]
    fn a_time_without_a_zone_is_local() {
        let clock = LocalClock { now: Timestamp::from_secs(1_800_000_000), offset: 3_600 };
        let read = |line: &'static str| SyslogMessage::read(line.as_bytes(), clock);
        assert_eq!(
            read("2026-03-04T01:06:36.5 web sshd[7]: a"),
            read("2026-03-04T00:06:36.5Z web sshd[7]: a")
        );
    }

    #[test]
    fn a_message_of_rfc_5424_is_read_with_and_without_values() {
        let at = Some(1_798_108_997);
        for (text, expected) in [
            (
                "<38>1 2026-12-24T10:43:17Z web-1 sshd 1234 - - Connection closed",
                message(at, "web-1", "sshd", Some(1234), "Connection closed"),
            ),
            (
                "<38>1 2026-12-24T11:43:17+01:00 - nginx - ID7 [a@32473 path=\"/]\\\"\\]\"][b] \u{feff}GET /",
                message(at, "", "nginx", None, "GET /"),
            ),
            // The form that Fluent Bit writes with `Syslog_Appname_Preset`.
            (
                "<14>1 2026-12-24T10:43:17.000000Z - nginx - - - \u{feff}192.0.2.7 - - [24/Dec/2026",
                message(at, "", "nginx", None, "192.0.2.7 - - [24/Dec/2026"),
            ),
            ("<0>1 - - - - - -", message(None, "", "", None, "")),
            ("<13>1 - h p 1 - [open text", message(None, "h", "p", Some(1), "[open text")),
            ("<13>1 - h p 1 - no data", message(None, "h", "p", Some(1), "no data")),
        ] {
            assert_read(text, expected);
        }
    }

    #[test]
    fn a_message_of_rfc_3164_is_read_as_programs_write_it() {
        let at = Some(1_798_108_997);
        for (text, expected) in [
            (
                "<38>Dec 24 11:43:17 web-1 sshd[1234]: Connection closed",
                message(at, "web-1", "sshd", Some(1234), "Connection closed"),
            ),
            (
                "Dec 24 11:43:17 web-1 systemd-logind[7]: New session",
                message(at, "web-1", "systemd-logind", Some(7), "New session"),
            ),
            ("Dec 24 11:43:17 web auth.info sshd[1]: x", message(at, "web", "sshd", Some(1), "x")),
            ("<13>Dec 24 11:43:17 shop: started", message(at, "", "shop", None, "started")),
            (
                "2026-12-24T10:43:17+00:00 web-1 postfix/smtpd[9]: lost connection",
                message(at, "web-1", "postfix/smtpd", Some(9), "lost connection"),
            ),
            ("<13>Dec 24 2026 11:43:17 fw ASA-6: built", message(at, "fw", "ASA-6", None, "built")),
            ("<13>Dec 24 11:43:17 2001:db8::1 sshd[1]: x", message(at, "2001:db8::1", "sshd", Some(1), "x")),
            ("<13>Dec 24 11:43:17 web-1 no tag", message(at, "web-1", "", None, "no tag")),
            ("<13>started without header", message(None, "", "", None, "started without header")),
            ("<1234>x", message(None, "", "", None, "<1234>x")),
            ("", message(None, "", "", None, "")),
        ] {
            assert_read(text, expected);
        }
    }

    #[test]
    fn a_day_of_one_digit_has_two_spaces_before_it() {
        let next_year = Some(1_798_844_400);
        assert_read("<13>Jan  2 00:00:00 web-1 cron: x", message(next_year, "web-1", "cron", None, "x"));
    }

    proptest! {
        #[test]
        fn the_text_is_the_end_of_the_message(
            header in "(<[0-9]{1,4}>)?(1 |Dec 24 )?[ -~]{0,40}",
            bytes in prop::collection::vec(any::<u8>(), 0..64),
        ) {
            let message = [header.as_bytes(), &bytes].concat();
            prop_assert!(message.ends_with(SyslogMessage::read(&message, CLOCK).text));
        }
    }
}
