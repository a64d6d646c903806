//! What the answer to a change says about its feed.

use crate::{conditions::of_feed, feeds::settings::in_catalogue};
use netguard_cluster::wall_clock::now;
use netguard_core::feed::{Feed, FeedAction, MIN_CONFIDENCE};
use netguard_intel::NamedSet;
use netguard_proto::{json::FeedSummary, v1};

pub(super) fn describe(feed: &Feed) -> String {
    let name = &feed.name;
    if !feed.enabled {
        return format!(
            "the feed {name} is disabled: it is not fetched, and its entries neither match nor block"
        );
    }
    if feed.is_fetched() && feed.next_try.is_none() {
        return format!("the feed {name} is being fetched: `netguard feeds show {name}` has the result");
    }
    let summary = feed.set.as_ref().map(|set| v1::FeedSummary::from(set.summary.clone()));
    let summary = FeedSummary::from(summary.unwrap_or_default());
    let mut clauses =
        vec![format!("the feed {name} is {}, with {}", feed.state(now()).name(), summary.in_words())];
    clauses.extend((summary.refused > 0).then(|| format!("{} refused", summary.refused)));
    clauses.extend(feed.blocks.as_ref().map(|blocks| match blocks.left_out {
        0 => format!("it blocks {}", blocks.blocked),
        left => format!("it blocks {}, and leaves out {left}", blocks.blocked),
    }));
    clauses.extend(of_feed(feed, now()).map(|found| found.condition.what));
    clauses.join("; ")
}

/// Returns what else a person should know after a change.
pub(super) fn notes_on(earlier: Option<&Feed>, feed: &Feed, set: Option<&NamedSet>) -> Vec<String> {
    let mut notes = Vec::new();
    let is_read = earlier.is_none_or(|earlier| earlier.tried_at != feed.tried_at) && feed.failures == 0;
    if let Some(read) = feed.held.as_ref().or(feed.set.as_ref()).filter(|_| is_read) {
        notes.extend(
            read.summary.reading.in_words().into_iter().map(|(title, text)| format!("{title}: {text}")),
        );
        notes.extend(
            read.summary
                .samples
                .iter()
                .map(|it| format!("line {}: {} is refused: {}", it.line, it.text, it.why)),
        );
        if read.summary.entries() == 0 {
            notes.push(format!(
                "it was read as {}, and has no address, name, URL or JA4 to watch",
                read.summary.format
            ));
        }
    }
    let weak = set.map_or(0, |set| set.set.len() - set.strength(now()).able_to_alert);
    if feed.settings.action == FeedAction::List {
        notes.push(
            "it has an effect where the policy names it: under `trusted`, or in an access rule".to_owned(),
        );
    } else if weak > 0 {
        notes.push(format!("{weak} of its entries raise no alert: they are excepted, or their confidence, which falls with age, is below {MIN_CONFIDENCE}"));
    }
    let has_changed = earlier.is_some_and(|earlier| earlier.settings.exceptions != feed.settings.exceptions);
    notes.extend(has_changed.then(|| {
        let pieces =
            if feed.is_blocking() { "; a network around one is blocked in several pieces" } else { "" };
        format!("exceptions: {}{pieces}", feed.settings.exceptions.len())
    }));
    if feed.is_blocking() && !earlier.is_some_and(Feed::is_blocking) {
        let unknown =
            if feed.set.is_none() { "; to preview these, begin with the action `alert`" } else { "" };
        notes.push(format!(
            "in every mode of the policy, it blocks the listed addresses and networks with a confidence above 0{unknown}"
        ));
    }
    let listed = in_catalogue(&feed.settings).filter(|_| earlier.is_none());
    notes.extend(listed.map(|listed| format!("publisher and terms: {}", listed.credit)));
    notes
}
