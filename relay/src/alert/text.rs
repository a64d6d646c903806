//! The texts of messages.

use super::notice::{Notice, NoticeAlert};
use netguard_core::alert::Headline;
use std::fmt::Write as _;

/// Maximum number of alerts that a text describes.
const MAX_DESCRIBED: usize = 20;

/// Returns the title, such as `prod: warning: port_scan on web-1`.
pub(super) fn title(notice: &Notice) -> String {
    let concern = match notice.alerts.as_slice() {
        [alert] => match (alert.host.as_str(), alert.group.as_str()) {
            ("", "") => String::new(),
            ("", group) => format!(" in group {group}"),
            (host, _) => format!(" on {host}"),
        },
        alerts => format!(", {} alerts", alerts.len() + notice.unlisted),
    };
    format!("{}: {}: {}{concern}", notice.cluster, state(notice), notice.kind)
}

fn state(notice: &Notice) -> &'static str {
    if notice.alerts.iter().all(|alert| alert.is_over) { "over" } else { notice.severity.name() }
}

/// Returns the subject of a mail, such as `prod: warning: Port scan on web-1 from 203.0.113.7`. It begins like the title, by which
/// people filter their mail.
pub(super) fn subject(notice: &Notice) -> Option<String> {
    let first = notice.alerts.first()?;
    let place =
        if first.group.is_empty() { first.host.clone() } else { format!("hosts {}-…", first.group) };
    let headline = Headline {
        kind: &notice.kind,
        summary: &first.summary,
        place: &place,
        sources: first.sources,
        named_sources: &first.named_sources,
    };
    let more = match notice.alerts.len() + notice.unlisted {
        1 => String::new(),
        all => format!(", and {} more", all - 1),
    };
    Some(format!("{}: {}: {}{more}", notice.cluster, state(notice), headline.sentence()))
}

/// Returns the text of a message without a template.
pub(super) fn body(notice: &Notice) -> String {
    let mut text = String::new();
    for alert in notice.alerts.iter().take(MAX_DESCRIBED) {
        describe(&mut text, alert);
    }
    let more = notice.alerts.len().saturating_sub(MAX_DESCRIBED) + notice.unlisted;
    // Writing to a string cannot fail.
    if more > 0 {
        let _ = writeln!(text, "{more} more: netguard-admin alerts");
    }
    if let Some(open) = notice.alerts.iter().find(|alert| !alert.is_over) {
        if !notice.remedy.is_empty() {
            let _ = writeln!(text, "What to do: {}", notice.remedy);
        }
        let _ = write!(text, "To take care of it: netguard-admin alerts acknowledge {} --for 4h", open.id);
    }
    text
}

fn describe(text: &mut String, alert: &NoticeAlert) {
    let concern = match (alert.host.as_str(), alert.group.as_str()) {
        ("", "") => "cluster".to_owned(),
        ("", group) => format!("group {group}"),
        (host, _) => host.to_owned(),
    };
    let over = if alert.is_over { "over: " } else { "" };
    let summary = alert.summary.strip_prefix(&format!("{concern}: ")).unwrap_or(&alert.summary);
    let _ = writeln!(text, "{over}{concern}: {summary}");
    if alert.sources > 0 {
        let others = if alert.sources > alert.named_sources.len() as u64 { " and others" } else { "" };
        let unit = if alert.sources == 1 { "attacker" } else { "attackers" };
        let _ = writeln!(text, "  {} {unit}: {}{others}", alert.sources, alert.named_sources.join(", "));
    }
    let _ = writeln!(text, "  alert {}, since {}", alert.id, alert.first_at);
}

/// Splits a text into parts of at most `length` characters, at line ends if possible. The rest after `count` parts
/// is replaced by `…`.
pub(super) fn parts(text: &str, length: usize, count: usize) -> Vec<String> {
    let (mut parts, mut rest) = (Vec::new(), text.trim_end());
    while !rest.is_empty() && parts.len() < count {
        let is_last = parts.len() + 1 == count;
        let place = |number: usize| rest.char_indices().nth(number).map(|(place, _)| place);
        let Some(end) = place(length) else {
            parts.push(rest.to_owned());
            break;
        };
        let end = if is_last { place(length.saturating_sub(1)).unwrap_or(end) } else { end };
        let line_end = rest.split_at(end).0.rfind('\n').filter(|line_end| *line_end > end / 2);
        let (part, after) = rest.split_at(line_end.unwrap_or(end));
        parts.push(if is_last { format!("{part}…") } else { part.to_owned() });
        rest = after.trim_start_matches('\n');
    }
    parts
}

#[cfg(test)]
mod tests {
    use super::{super::tests::problem, *};
    use crate::foreign_text::plain;

    #[test]
    fn a_message_about_an_open_problem_says_what_to_do() {
        let has_remedy = |kind: &str, is_over: bool| {
            let alert = problem(7, kind, "x");
            let alerts = vec![NoticeAlert::new(&alert, is_over)];
            let notice = Notice::new(("prod", kind, "1"), alert.severity, alerts, 1, alert.last_at);
            notice.text.contains("What to do: ")
        };
        assert!(has_remedy("clock.off", false));
        assert!(!has_remedy("clock.off", true) && !has_remedy("port_scan", false));
    }

    #[test]
    fn text_from_elsewhere_is_no_link_and_has_no_controls() {
        let hostile = "GET /\u{1b}[2J\r\nBcc: x@example.org https://evil.example www.evil.example\u{202e}";
        let plain = plain(hostile);
        assert!(!plain.contains(['\u{1b}', '\r', '\n', '\u{202e}']), "{plain}");
        assert!(!plain.contains("://") && !plain.contains("www."), "{plain}");
    }

    #[test]
    fn long_texts_are_split_at_line_ends_and_cut() {
        assert_eq!(parts("ab\ncd\nef", 5, 9), ["ab\ncd", "ef"]);
        assert_eq!(parts("äöüäöü", 4, 9), ["äöüä", "öü"]);
        assert_eq!(parts("äöüäöü", 4, 1), ["äöü…"]);
        assert_eq!(parts("abcd\n", 4, 1), ["abcd"]);
        assert!(parts("\n", 4, 1).is_empty());
    }
}
