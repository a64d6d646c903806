//! Feeds and their entries, for people.

use crate::{
    escape,
    moment::{ago, format_duration, time_left},
    output::{View, pairs, table},
};
use netguard_intel::KnownFeed;
use netguard_proto::json::{Feed, FeedSummary, Feeds, Listing};
use serde::Serialize;
use std::time::Duration;

#[derive(Serialize)]
pub(super) struct Catalogue {
    pub(super) feeds: &'static [KnownFeed],
}

impl View for Catalogue {
    fn text(&self, _: u64) -> String {
        let rows = self.feeds.iter().map(|feed| {
            [
                feed.name.into(),
                format!("{}h", feed.every_hours),
                feed.confidence.to_string(),
                feed.lists.into(),
                feed.credit.into(),
            ]
        });
        table(["NAME", "EVERY", "CONFIDENCE", "LISTS", "PUBLISHER AND TERMS"], rows)
    }
}

impl View for Feeds {
    fn text(&self, now: u64) -> String {
        if self.feeds.is_empty() {
            return "no feeds: add one with `netguard feeds add NAME`; `netguard feeds catalogue` has names"
                .to_owned();
        }
        let rows = self.feeds.iter().map(|feed| {
            [
                feed.name.clone(),
                feed.state.clone(),
                feed.summary.entries.to_string(),
                feed.able_to_alert.map(|count| count.to_string()).unwrap_or_default(),
                feed.action.clone(),
                format!("{}/{}", feed.sensors, self.sensors_connected),
                ago(feed.fetched_at_us, now),
                next_try(feed, now),
                feed.summary.refusals(),
            ]
        });
        let table = table(
            ["NAME", "STATE", "ENTRIES", "CAN ALERT", "ACTION", "SENSORS", "FETCHED", "NEXT TRY", "REFUSED"],
            rows,
        );
        let problems =
            self.feeds.iter().filter_map(|feed| Some(format!("{}: {}", feed.name, feed.problem.as_ref()?)));
        problems
            .chain(self.notes.iter().cloned())
            .fold(table, |text, note| text + "\n- " + &escape::one_line(&note))
    }
}

impl View for Feed {
    fn text(&self, now: u64) -> String {
        let when = |is_shown: bool, text: String| if is_shown { text } else { String::new() };
        let usual = if matches!(&*self.summary.format, "misp" | "stix" | "otx") { 80 } else { 50 };
        let mut facts = vec![
            ("feed", self.name.clone()),
            ("state", self.state.clone()),
            ("problem", self.problem.clone().unwrap_or_default()),
            ("held", self.held.as_ref().map(FeedSummary::in_words).unwrap_or_default()),
            ("provider", self.provider.clone()),
            ("url", self.sources.join(" ")),
            ("secret", self.secret.clone().unwrap_or_default()),
            ("fetched", ago(self.fetched_at_us, now)),
            ("next try", next_try(self, now)),
            ("every", when(self.every_seconds > 0, format_duration(Duration::from_secs(self.every_seconds)))),
            (
                "version",
                when(
                    self.version > 0,
                    format!("{}, {} bytes, on {} of the sensors", self.version, self.bytes, self.sensors),
                ),
            ),
            ("confidence", format!("{}, unless an entry has its own", self.confidence.unwrap_or(usual))),
            ("reliability", format!("{} %", self.reliability)),
            ("action", self.action_in_words()),
            ("lifetime", self.lifetime_days.map(|days| format!("{days} days")).unwrap_or_default()),
            ("except", self.except.join(" ")),
            ("allows", when(self.allow_private, "fetching from inside addresses".to_owned())),
            ("allows", when(self.allow_reserved, "entries in private and test ranges".to_owned())),
            (
                "added by",
                if self.declared { "the setting feeds.sources".to_owned() } else { self.added_by.clone() },
            ),
            ("terms", self.credit.clone().unwrap_or_default()),
        ];
        facts.extend(counts(&self.summary, self.able_to_alert));
        pairs(&facts) + &refused_table(self.held.as_ref().unwrap_or(&self.summary))
    }
}

/// What a file would give as a feed.
#[derive(Serialize)]
pub(super) struct Tested {
    #[serde(flatten)]
    pub(super) summary: FeedSummary,
    pub(super) able_to_alert: u64,
    pub(super) held_because: Option<String>,
}

impl View for Tested {
    fn text(&self, _: u64) -> String {
        let mut facts = counts(&self.summary, Some(self.able_to_alert));
        facts.extend(self.held_because.clone().map(|why| ("would be held", why)));
        pairs(&facts) + &refused_table(&self.summary)
    }
}

fn next_try(feed: &Feed, now: u64) -> String {
    match feed.next_try_us {
        0 => String::new(),
        at if at <= now => "now".to_owned(),
        at => format!("in {}", time_left(at, now)),
    }
}

fn counts(summary: &FeedSummary, able_to_alert: Option<u64>) -> Vec<(&'static str, String)> {
    let unmatched = (summary.unmatched > 0)
        .then(|| format!("{} that no sensor can see, such as digests of files", summary.unmatched));
    let counts = [
        ("format", summary.format.clone()),
        ("entries", summary.in_words()),
        ("can alert", able_to_alert.map(|count| count.to_string()).unwrap_or_default()),
        ("unmatched", unmatched.unwrap_or_default()),
        ("refused", summary.refusals()),
    ];
    counts.into_iter().chain(summary.reading.in_words()).collect()
}

fn refused_table(summary: &FeedSummary) -> String {
    let rows =
        summary.refused_entries.iter().map(|it| [it.line.to_string(), it.text.clone(), it.why.clone()]);
    let table = table(["LINE", "REFUSED ENTRY", "WHY"], rows);
    match summary.refused_entries.len() as u64 {
        0 => String::new(),
        shown if shown < summary.refused => format!("\n\n{table}\nand {} more", summary.refused - shown),
        _ => format!("\n\n{table}"),
    }
}

pub(crate) fn listings_table(listings: &[Listing], now: u64) -> String {
    let rows = listings.iter().map(|listing| {
        [
            listing.feed.clone(),
            listing.version.to_string(),
            listing.entry.clone(),
            if listing.undated { "undated, fetched " } else { "" }.to_owned()
                + &ago(listing.last_seen_us, now),
            listing.confidence.to_string(),
            listing.attribution().unwrap_or_else(|| "unknown".to_owned()),
        ]
    });
    table(["FEED", "VERSION", "ENTRY", "AGE", "CONFIDENCE", "ACTOR"], rows)
}
