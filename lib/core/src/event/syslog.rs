//! Syslog messages (RFC 5424), with the event's fields as structured data.

use super::{LogRecord, Severity};
use std::fmt::{self, Write as _};

/// "System daemons" (RFC 5424, table 1).
const FACILITY: u8 = 3;
/// The name of the program in messages.
const PROGRAM: &str = "netguard";
/// The id of the structured data. RFC 5612 reserves 32473 for examples, so it belongs to no other
/// organisation.
const DATA_ID: &str = "netguard@32473";

/// The beginning of a message, up to its structured data. Displays it with a space at the end.
#[derive(Debug, Clone, Copy)]
pub struct SyslogHeader<'a> {
    pub severity: Severity,
    /// RFC 3339, in UTC with at most microseconds.
    pub at: &'a str,
    /// The name of the host that sends the message.
    pub host: &'a str,
    /// The id of the process that sends it.
    pub process: u32,
    pub event_type: &'a str,
}

impl fmt::Display for SyslogHeader<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { severity, at, host, process, event_type } = *self;
        let priority = FACILITY * 8 + severity.syslog_level();
        let (host, kind) = (printable(host, 255), printable(event_type, 32));
        write!(f, "<{priority}>1 {at} {host} {PROGRAM} {process} {kind} ")
    }
}

impl LogRecord {
    /// Formats the event as one message, without framing. `host` and `process` are the sender's.
    #[must_use]
    pub fn to_syslog(&self, host: &str, process: u32) -> String {
        let Self { severity, event_type, at, message: text, fields } = self;
        let header = SyslogHeader { severity: *severity, at, host, process, event_type };
        let mut message = format!("{header}[{DATA_ID}");
        for (name, value) in fields {
            // Writing to a string cannot fail.
            let _ = write!(message, " {}=\"", printable(name, 32));
            for character in value.chars() {
                if matches!(character, '"' | '\\' | ']') {
                    message.push('\\');
                }
                message.push(if character.is_control() { ' ' } else { character });
            }
            message.push('"');
        }
        message.push_str("] ");
        message.extend(text.chars().map(|character| if character.is_control() { ' ' } else { character }));
        message
    }
}

/// Keeps printable ASCII characters, without those that end a name. Returns `-` if none is left.
fn printable(text: &str, max_length: usize) -> String {
    let fits = |character: &char| character.is_ascii_graphic() && !matches!(character, '=' | ']' | '"');
    let printable: String = text.chars().filter(fits).take(max_length).collect();
    if printable.is_empty() { "-".to_owned() } else { printable }
}
