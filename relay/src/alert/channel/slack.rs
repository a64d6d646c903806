//! Slack: an incoming webhook with blocks of plain text.
//!
//! Limits: 50 blocks, 3,000 characters in each, 13,000 in all, one message a second.

use super::{chat::ChatService, post::Service};
use crate::{
    alert::{notice::Notice, text::parts},
    foreign_text::without_markup,
};
use serde_json::{Value, json};
use std::time::Duration;

const MAX_TITLE: usize = 150;
const MAX_SECTION: usize = 3_000;
/// With the title and the link, the blocks stay below 13,000 characters.
const MAX_SECTIONS: usize = 4;

/// Slack and Mattermost answer `ok`, Rocket.Chat with an object.
const SERVICE: Service = Service {
    name: "Slack",
    confirms: |answer| {
        answer.body.trim_ascii().eq_ignore_ascii_case(b"ok")
            || answer.object().is_some_and(|reply| reply.get("success") == Some(&Value::Bool(true)))
    },
};

pub(in crate::alert) const SLACK: ChatService =
    ChatService { service: SERVICE, channel_name: "a Slack channel", pause: Duration::from_secs(1), message };

fn message(notice: &Notice) -> Value {
    // In plain text, Slack creates no links and mentions. `emoji: false` keeps colons from becoming pictures.
    let plain = |text: &str| json!({ "type": "plain_text", "text": text, "emoji": false });
    let title = parts(&notice.title, MAX_TITLE, 1).concat();
    let sections = parts(&notice.text, MAX_SECTION, MAX_SECTIONS);
    let sections = sections.iter().map(|part| json!({ "type": "section", "text": plain(part) }));
    let mut blocks = vec![json!({ "type": "header", "text": plain(&title) })];
    blocks.extend(sections);
    if !notice.link.is_empty() {
        let link = json!({ "type": "mrkdwn", "text": format!("<{}|Open in the console>", notice.link) });
        blocks.push(json!({ "type": "context", "elements": [link] }));
    }
    // Notifications on phones show this text, and Mattermost shows nothing else. Both interpret markup in it.
    let text = parts(&notice.text, MAX_SECTION * MAX_SECTIONS, 1).concat();
    let fallback =
        notice.with_link(&format!("{}\n```\n{}\n```", without_markup(&title), without_markup(&text)));
    json!({ "text": fallback, "blocks": blocks, "unfurl_links": false, "unfurl_media": false })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_message_stays_within_the_limits() {
        let notice =
            Notice { text: "ä line of text\n".repeat(5_000), ..Notice::test("slack", crate::alert::now()) };
        let message = message(&notice);
        let blocks = message["blocks"].as_array().unwrap();
        let lengths: Vec<_> =
            blocks.iter().map(|block| block["text"]["text"].as_str().unwrap().chars().count()).collect();
        assert!(lengths.len() <= 50 && lengths.iter().all(|length| *length <= 3_000), "{lengths:?}");
        assert!(lengths.iter().sum::<usize>() < 12_500, "{lengths:?}");
        assert!(message.to_string().contains('…'));
    }
}
