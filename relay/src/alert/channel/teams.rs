//! Microsoft Teams: a workflow that posts an Adaptive Card.
//!
//! Limits: 28 KB, four messages a second. The answer 202 means that the workflow has begun.

use super::{chat::ChatService, post::Service};
use crate::{
    alert::{notice::Notice, text::parts},
    http::is_page,
};
use serde_json::{Value, json};
use std::time::Duration;

/// The longest text in characters. Each takes 4 bytes at most, as a character of its own or with its backslash.
const MAX_TEXT: usize = 5_000;
/// Each line takes up to 80 bytes more.
const MAX_LINES: usize = 80;

/// A workflow answers 202, an older connector `1`.
const SERVICE: Service = Service {
    name: "Microsoft Teams",
    confirms: |answer| {
        (answer.status.as_u16() == 202 && !is_page(&answer.body)) || answer.body.trim_ascii() == b"1"
    },
};

pub(in crate::alert) const TEAMS: ChatService = ChatService {
    service: SERVICE,
    channel_name: "a Teams channel",
    pause: Duration::from_millis(250),
    message,
};

fn message(notice: &Notice) -> Value {
    let title = parts(&notice.title, 200, 1).concat();
    let text = parts(&notice.text, MAX_TEXT, 1).concat();
    let mut body =
        vec![json!({ "type": "TextBlock", "text": escape(&title), "weight": "Bolder", "wrap": true })];
    let mut lines: Vec<&str> = text.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
    if lines.len() > MAX_LINES {
        lines.truncate(MAX_LINES);
        lines.push("…");
    }
    let block = |line| json!({ "type": "TextBlock", "text": escape(line), "wrap": true, "spacing": "Small" });
    body.extend(lines.into_iter().map(block));
    let mut card = json!({
        "$schema": "http://adaptivecards.io/schemas/adaptive-card.json",
        "type": "AdaptiveCard",
        "version": "1.4",
        "body": body,
    });
    if !notice.link.is_empty() {
        card["actions"] =
            json!([{ "type": "Action.OpenUrl", "title": "Open in the console", "url": notice.link }]);
    }
    let attachment = json!({ "contentType": "application/vnd.microsoft.card.adaptive", "content": card });
    json!({ "type": "message", "attachments": [attachment] })
}

/// Escapes one line of Markdown: formatting characters anywhere, and those of lists and headings at its beginning.
fn escape(line: &str) -> String {
    let mut escaped = String::with_capacity(line.len() + 8);
    let mut characters = line.chars().enumerate().peekable();
    let mut is_number = true;
    while let Some((place, character)) = characters.next() {
        let ends_word = characters.peek().is_none_or(|(_, next)| *next == ' ');
        let formats = matches!(character, '\\' | '*' | '_' | '[' | ']' | '`' | '<' | '>' | '~' | '|');
        let begins = place == 0 && matches!(character, '-' | '+' | '#');
        let numbers = place > 0 && is_number && ends_word && matches!(character, '.' | ')');
        if formats || begins || numbers {
            escaped.push('\\');
        }
        is_number &= character.is_ascii_digit();
        escaped.push(character);
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn markdown_becomes_text() {
        assert_eq!(escape("**x** [a](b) <at>y</at>"), r"\*\*x\*\* \[a\](b) \<at\>y\</at\>");
        assert_eq!(escape("- a-b"), r"\- a-b");
        assert_eq!(escape("12. x"), r"12\. x");
        assert_eq!(escape("192.0.2.7 at web-1."), "192.0.2.7 at web-1.");
    }

    #[test]
    fn a_card_stays_below_28_kilobytes() {
        for text in ["*".repeat(30_000), "東".repeat(30_000), "*x\n".repeat(10_000), "x".repeat(30_000)] {
            let notice = Notice { text, ..Notice::test("teams", crate::alert::now()) };
            let length = message(&notice).to_string().len();
            assert!(length < 28_000, "{length}");
        }
    }
}
