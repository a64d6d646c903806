//! The first steps of a new installation, each with whether it is done.

use crate::parts::{Tone, badge, prose};
use maud::{Html, html};
use netguard_core::logs::LogState;
use netguard_proto::json::Status;

pub(super) fn checklist(status: &Status, has_channel: bool) -> Html {
    let steps = [
        (
            status.sensors_connected > 0,
            ("Watch a host", "/ui/hosts#add"),
            "Each host joins with one command.",
        ),
        (
            status.logs.iter().any(|log| log.state == LogState::Read.name()),
            ("Read its logs", "/ui/hosts"),
            "NetGuard finds the logs of SSH, web and mail servers. The page of each host lists them.",
        ),
        (
            status.allowlist > 0,
            ("Put your own addresses on the allowlist", "/ui/allowlist"),
            "Then no mistake of yours can lock you out.",
        ),
        (
            has_channel,
            ("Get alerts", "/ui/alerts#channels"),
            "Add a mail address or a chat, and send a test.",
        ),
        (
            status.mode == "enforce",
            ("Switch blocking on", "/ui/policy"),
            "Watch for some days first. Likely false positives appear on this page.",
        ),
    ];
    let done = steps.iter().filter(|(is_done, ..)| *is_done).count();
    html! {
        section #checklist data-part {
            @if done < steps.len() {
                div.head { h2 { "Get started" } span.hint { (done) " of " (steps.len()) " steps are done" } }
                ol.lines.steps {
                    @for (is_done, (title, page), why) in steps {
                        li {
                            @if is_done { (badge(Tone::Good, "done")) span { (title) } }
                            @else { (badge(Tone::Info, "to do")) span { a href=(page) { (title) } ". " span.quiet { (prose(why)) } } }
                        }
                    }
                }
            }
        }
    }
}
