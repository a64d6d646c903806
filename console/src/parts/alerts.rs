//! Alerts in short words.

use super::{attacks::capitalised, counted};
use netguard_core::{alert::Problem, kind::kind_title};
use netguard_proto::json::Alert;

/// Returns the title of an alert: "Port scan on web-1, 4 sources", or the meaning of a problem. It can contain a stranger's text.
pub(crate) fn alert_title(alert: &Alert) -> String {
    if let Some(problem) = Problem::of_kind(&alert.kind) {
        // The consequence follows the fact.
        let fact = [", so ", "; "]
            .into_iter()
            .fold(problem.meaning, |words, end| words.split_once(end).map_or(words, |(fact, _)| fact));
        return capitalised(fact);
    }
    let place = match (&alert.host, &alert.group) {
        (Some(host), _) => format!(" on {host}"),
        (None, Some(group)) => format!(" on hosts {group}-…"),
        (None, None) => String::new(),
    };
    let sources = match (alert.sources, alert.named_sources.as_slice()) {
        (0, _) => String::new(),
        (1, [source]) => format!(" from {source}"),
        (sources, _) => format!(", {}", counted(sources, "source")),
    };
    format!("{}{place}{sources}", kind_title(&alert.kind))
}
