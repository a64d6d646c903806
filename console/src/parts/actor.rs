//! Who did something, and what.

use super::{Place, explain_link, feed_link, host_link, link};
use crate::untrusted::{sentence, text};
use maud::{Html, html};
use netguard_core::identity::SpiffeId;
use netguard_proto::json::{About, Sentence};

/// Names a person, or a program by the name and the role in its certificate.
pub(crate) fn actor(name: &str) -> Html {
    match name.parse::<SpiffeId>() {
        Ok(SpiffeId { role, id, .. }) => html! { (text(&id)) " (" (role.name()) ")" },
        Err(_) => text(name),
    }
}

/// Returns a sentence with person, action, target and reason. The target leads to its page.
pub(crate) fn activity(words: &Sentence) -> Html {
    let Sentence { person, before, target, after, about, reason } = words;
    let version = target.strip_prefix("version ").unwrap_or_default();
    let page = match about {
        About::Source => Some(explain_link(target)),
        About::Host => Some(host_link(target)),
        About::Feed => Some(feed_link(target)),
        About::Alert => Some(link("/ui/alerts", &[("id", target)])),
        About::Policy => Some(link("/ui/policy", &[("version", version)])),
        About::Person => Some(Place::People.address().to_owned()),
        About::Notifying => Some(Place::Alerts.address().to_owned()),
        About::Decoys => Some(Place::Decoys.address().to_owned()),
        About::Models => Some(Place::Models.address().to_owned()),
        About::Fleet => Some(Place::Hosts.address().to_owned()),
        About::Other => None,
    };
    html! {
        strong { (text(person)) } " " (sentence(before))
        @match page.filter(|_| !target.is_empty()) { Some(page) => a href=(page) { (text(target)) }, None => (text(target)) }
        (sentence(after))
        @if !reason.is_empty() { ": " q { (sentence(reason)) } }
    }
}

#[cfg(test)]
mod tests {
    use super::actor;

    #[test]
    fn a_certificate_is_named_by_its_owner_and_role() {
        let shown = |name: &str| actor(name).into_string().replace("<bdi>", "").replace("</bdi>", "");
        assert_eq!(shown("alice (token backup)"), "alice (token backup)");
        assert_eq!(shown("spiffe://prod/admin:owner/bob"), "bob (admin:owner)");
    }
}
