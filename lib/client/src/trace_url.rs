//! Links to the pages of traces in a tracing system.

use serde::Deserialize;
use std::str::FromStr;

/// The placeholder for the trace id.
const PLACE: &str = "{trace_id}";

/// The URL of a trace's page in Jaeger, Grafana or another tracing system, with the placeholder `{trace_id}`.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct TraceUrl(String);

impl FromStr for TraceUrl {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let is_web = ["http://", "https://"].iter().any(|scheme| text.starts_with(scheme));
        let is_plain = text.chars().all(|character| character.is_ascii_graphic());
        if is_web && is_plain && text.contains(PLACE) {
            return Ok(Self(text.to_owned()));
        }
        Err(format!(
            "not a URL with the placeholder {PLACE}; write it like http://jaeger:16686/trace/{PLACE}"
        ))
    }
}

impl TryFrom<String> for TraceUrl {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl TraceUrl {
    /// Returns the URL for a trace, or `None` if `trace_id` is not 32 hexadecimal digits. These need no escaping in
    /// a URL.
    #[must_use]
    pub fn for_trace(&self, trace_id: &str) -> Option<String> {
        let is_id = trace_id.len() == 32 && trace_id.bytes().all(|byte| byte.is_ascii_hexdigit());
        is_id.then(|| self.0.replace(PLACE, trace_id))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_valid_trace_id_is_put_into_the_url() {
        let url: TraceUrl = "https://jaeger.example/trace/{trace_id}?uiEmbed=v0".parse().unwrap();
        let id = "4bf92f3577b34da6a3ce929d0e0e4736";
        assert_eq!(url.for_trace(id), Some(format!("https://jaeger.example/trace/{id}?uiEmbed=v0")));
        for other in
            ["", "4bf9", "../../../../../../../admin?a=b#c&", "4bf92f3577b34da6a3ce929d0e0e473\u{1b}"]
        {
            assert_eq!(url.for_trace(other), None, "{other:?}");
        }
        for bad in [
            "",
            "jaeger:16686",
            "http://jaeger:16686/trace/",
            "javascript:{trace_id}",
            "http://x/ {trace_id}",
        ] {
            assert!(bad.parse::<TraceUrl>().unwrap_err().contains(PLACE), "{bad}");
        }
    }
}
