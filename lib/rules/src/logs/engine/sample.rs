//! Describes an event in a few fields, for people.

use crate::logs::Event;
use netguard_core::{escape, evidence::LogSummary};

/// Longest value in characters if more fields follow it.
const MAX_VALUE: usize = 120;

/// Returns the fields of a request. For other lines, returns only the type. User names are left out, since users
/// sometimes type their password there.
pub(super) fn describe(event: &Event) -> String {
    let path = event.meta("http_path").split(['?', '#']).next().unwrap_or_default();
    let agent = [event.parsed("http_user_agent"), event.meta("http_user_agent")];
    let agent = agent.into_iter().find(|agent| !agent.is_empty()).unwrap_or_default();
    let log_type = if path.is_empty() { event.meta("log_type") } else { "" };
    let mut text = String::new();
    for (name, value) in
        [("path", path), ("status", event.meta("http_status")), ("agent", agent), ("type", log_type)]
    {
        if !value.is_empty() {
            let value: String = escape::one_line(value).chars().take(MAX_VALUE).collect();
            let separator = if text.is_empty() { "" } else { " " };
            text.extend([separator, name, "=", &value]);
        }
    }
    let ends = text.char_indices().map(|(start, char)| start + char.len_utf8());
    let end = ends.take_while(|end| *end <= LogSummary::MAX_SAMPLE_BYTES).last();
    text.truncate(end.unwrap_or_default());
    text
}
