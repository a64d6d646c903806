//! Parses texts from operators, and formats values for them.

use super::error::ServiceError;
use netguard_core::{
    identity::{Role, is_name},
    net::{Prefix, Protocol, parse_address},
    plural::counted,
    subject::{Service, Subject},
    time::{self as core_time, Timestamp},
};
use netguard_ledger::{MAX_DECISIONS_IN_OUTCOME, Outcome};
use std::time::Duration;
use time::OffsetDateTime;

/// The most bytes of a text that could be an address, a prefix, a service or an id.
const MAX_INPUT_BYTES: usize = 128;
/// The most characters of an invalid text that an error repeats.
const MAX_ECHO_CHARS: usize = 64;

/// Returns what an operator typed, shortened and escaped, so that a message can repeat it.
pub(crate) fn escape_input(text: &str) -> String {
    text.chars().take(MAX_ECHO_CHARS).flat_map(char::escape_debug).collect()
}

pub(crate) fn parse_prefix(text: &str) -> Result<Prefix, ServiceError> {
    if text.len() > MAX_INPUT_BYTES {
        return Err(ServiceError::invalid("the text is too long for an address or prefix"));
    }
    text.parse().map_err(|error| ServiceError::invalid(format!("`{}`: {error}", escape_input(text))))
}

/// Parses an address, a prefix, a service, an account or a named host.
pub(crate) fn parse_subject(text: &str) -> Result<Subject, ServiceError> {
    text.parse().map_err(|error| ServiceError::invalid(format!("`{}`: {error}", escape_input(text))))
}

/// Returns the error for a `next_page` that no response contained.
pub(crate) fn not_a_page(page: &str) -> ServiceError {
    ServiceError::invalid(format!("`{}` is not a next_page of an earlier response", escape_input(page)))
}

/// Parses `tcp/10.0.0.1:80` or `udp/[2001:db8::1]:53`.
pub(crate) fn parse_service(text: &str) -> Option<Service> {
    if text.len() > MAX_INPUT_BYTES {
        return None;
    }
    let (protocol, endpoint) = text.split_once('/')?;
    let protocol = match protocol {
        "tcp" => Protocol::TCP,
        "udp" => Protocol::UDP,
        "sctp" => Protocol::SCTP,
        _ => return None,
    };
    let (host, port) = endpoint.rsplit_once(':')?;
    let port = port.bytes().all(|b| b.is_ascii_digit()).then(|| port.parse().ok())??;
    let bracketed = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
    let address = parse_address(bracketed.unwrap_or(host)).ok()?;
    (address.is_ipv6() == bracketed.is_some()).then_some(Service { address, protocol, port })
}

/// Formats a time, such as `2026-11-20 12:00:05 UTC`.
pub(crate) fn format_time(at: Timestamp) -> String {
    let format = time::macros::format_description!("[year]-[month]-[day] [hour]:[minute]:[second] UTC");
    i64::try_from(at.as_secs())
        .ok()
        .and_then(|seconds| OffsetDateTime::from_unix_timestamp(seconds).ok())
        .and_then(|at| at.format(format).ok())
        .unwrap_or_else(|| "the end of time".to_owned())
}

/// Formats a duration in whole seconds, such as `4h` or `1d2h`.
pub(crate) fn format_duration(length: Duration) -> String {
    core_time::format_duration(length.as_secs())
}

/// Returns how many decisions a command lifted, or `None` if it lifted none.
pub(crate) fn describe_lifted(outcome: &Outcome) -> Option<String> {
    let (count, limit) = match outcome {
        Outcome::Decisions(first) => (first.len(), MAX_DECISIONS_IN_OUTCOME),
        Outcome::Lifted { count, .. } => (usize::try_from(*count).unwrap_or(usize::MAX), usize::MAX),
        _ => return None,
    };
    // A cluster that still runs version 3 does not count those beyond the limit.
    let at_least = if count >= limit { "at least " } else { "" };
    (count > 0).then(|| format!("{at_least}{} removed", counted(count, "decision")))
}

/// Returns a text, unless it is empty.
pub(super) fn given(text: String) -> Option<String> {
    Some(text).filter(|text| !text.is_empty())
}

pub(super) fn parse_role(name: &str) -> Result<Role, ServiceError> {
    name.parse::<Role>().map_err(|error| ServiceError::invalid(format!("`{}`: {error}", escape_input(name))))
}

/// Checks the id of an agent. `agent` names its role in the error.
pub(super) fn parse_agent_id(agent: &str, id: String) -> Result<String, ServiceError> {
    if is_name(&id) {
        return Ok(id);
    }
    Err(ServiceError::invalid(format!("`{}` is not a valid {agent} id", escape_input(&id))))
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_proto::error::ErrorKind;

    #[test]
    fn all_lifted_decisions_are_counted_however_few_are_listed() {
        let lifted = |count| describe_lifted(&Outcome::Lifted { count, first: Vec::new() });
        assert_eq!(lifted(4_321).as_deref(), Some("4321 decisions removed"));
        assert_eq!(lifted(1).as_deref(), Some("1 decision removed"));
        assert_eq!(describe_lifted(&Outcome::Decisions(Vec::new())), None);
        assert_eq!(describe_lifted(&Outcome::Unchanged), None);
    }

    #[test]
    fn a_service_is_parsed_from_its_display_form() {
        for good in ["tcp/10.0.0.1:80", "udp/[2001:db8::1]:53", "sctp/10.0.0.1:0"] {
            assert_eq!(parse_service(good).unwrap().to_string(), good);
        }
        for bad in [
            "",
            "tcp",
            "tcp/10.0.0.1",
            "icmp/10.0.0.1:1",
            "tcp/2001:db8::1:53",
            "tcp/[10.0.0.1]:80",
            "tcp/010.0.0.1:80",
            "tcp/10.0.0.1:+80",
            "tcp/10.0.0.1:65536",
            "10.0.0.0/8",
        ] {
            assert_eq!(parse_service(bad), None, "{bad:?}");
        }
    }

    #[test]
    fn errors_escape_what_they_repeat() {
        let refused = parse_prefix("\u{1b}[2J\u{202e}").unwrap_err();
        assert_eq!(refused.kind(), ErrorKind::Invalid);
        let text = refused.to_string();
        assert!(text.starts_with("`\\u{1b}[2J\\u{202e}`: not an address"), "{text}");
        assert!(parse_prefix(&"1".repeat(1 << 20)).unwrap_err().to_string().len() < 100);
    }

    #[test]
    fn formats_times_and_durations() {
        assert_eq!(format_time(Timestamp::from_secs(1_795_000_000)), "2026-11-18 11:06:40 UTC");
        assert_eq!(format_duration(Duration::from_millis(14_400_900)), "4h");
    }
}
