//! The period that a page shows: `range=24h`, or `from` and `to`.

use super::{Moment, View, link};
use crate::problem::Problem;
use maud::{Html, html};
use netguard_daemon::config::parse_duration;
use netguard_proto::{json::format_iso, report::Past, v1::Period};

/// The usual lengths: the value in the address, the label, and the words for the period before.
pub(crate) const RANGES: [(&str, &str, &str); 4] = [
    ("1h", "1 h", "the hour before"),
    ("24h", "24 h", "the day before"),
    ("7d", "7 d", "the week before"),
    ("30d", "30 d", "the 30 days before"),
];
/// The lengths of a chart's steps in seconds, and the most steps. They are shorter than a day wherever that is possible, so that
/// they are right in every time zone.
const STEPS: [u64; 10] = [60, 300, 600, 1_800, 3_600, 10_800, 21_600, 43_200, 86_400, 604_800];
const MAX_STEPS: u64 = 60;
/// The length of a time with its minute, such as `2026-01-31T08:00`.
const MINUTE_LENGTH: usize = 16;
const MICROS: u64 = 1_000_000;

/// A period of the past.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Range {
    /// It ends now, and has a length such as `24h`.
    Last { name: String, seconds: u64 },
    /// In microseconds since 1970.
    Between { since: u64, until: u64 },
}

impl Range {
    /// Reads the period of a page, or returns `None` if its address names none.
    ///
    /// Errors: a parameter is no time or no duration.
    pub(crate) fn of(view: &View, now: Moment) -> Result<Option<Self>, Problem> {
        match (view.get("from"), view.get("to"), view.get("range")) {
            ("", "", "") => Ok(None),
            ("", "", name) => Self::last(name).map(Some),
            (from, to, _) => {
                let (since, until) = (time(from)?, if to.is_empty() { now.0 } else { time(to)? });
                let wrong = || Problem::Refused("the period has to begin before it ends".to_owned());
                (since < until).then_some(Some(Self::Between { since, until })).ok_or_else(wrong)
            }
        }
    }

    /// As [`Self::of`], with a length for an address that names no period.
    pub(crate) fn or(view: &View, now: Moment, default: &str) -> Result<Self, Problem> {
        Self::of(view, now)?.map_or_else(|| Self::last(default), Ok)
    }

    pub(crate) fn last(name: &str) -> Result<Self, Problem> {
        let seconds = parse_duration(name).ok().map(|length| length.as_secs()).filter(|seconds| *seconds > 0);
        let wrong = || Problem::Refused("`range` takes a duration such as 24h or 7d".to_owned());
        seconds.map(|seconds| Self::Last { name: name.to_owned(), seconds }).ok_or_else(wrong)
    }

    pub(crate) fn period(&self) -> Period {
        match *self {
            Self::Last { seconds, .. } => Period { seconds, ..Period::default() },
            Self::Between { since, until } => Period { since, until, seconds: 0 },
        }
    }

    /// Returns its first moment and the first one after it, which is 0 if it ends now.
    pub(crate) fn limits(&self, now: Moment) -> (u64, u64) {
        match *self {
            Self::Last { seconds, .. } => (now.0.saturating_sub(seconds.saturating_mul(MICROS)), 0),
            Self::Between { since, until } => (since, until),
        }
    }

    /// Returns the number of seconds from its first moment until now.
    pub(crate) fn seconds_until(&self, now: Moment) -> u64 {
        now.0.saturating_sub(self.limits(now).0).div_ceil(MICROS).max(1)
    }

    /// Returns the length of the steps in its chart.
    pub(crate) fn step_seconds(&self) -> u64 {
        let seconds = match *self {
            Self::Last { seconds, .. } => seconds,
            Self::Between { since, until } => until.saturating_sub(since) / MICROS,
        };
        let shortest = seconds.div_ceil(MAX_STEPS);
        STEPS.into_iter().find(|step| *step >= shortest).unwrap_or(shortest)
    }

    /// Returns the address of a page for this period, with further parameters.
    pub(crate) fn link(&self, path: &str, parameters: &[(&str, &str)]) -> String {
        // Whole seconds are written without their fraction.
        let text = |at| format_iso(at).unwrap_or_default().replace(".000000Z", "Z");
        match self {
            Self::Last { name, .. } => link(path, &[&[("range", name.as_str())], parameters].concat()),
            Self::Between { since, until } => {
                let (from, to) = (text(*since), text(*until));
                link(path, &[&[("from", from.as_str()), ("to", to.as_str())], parameters].concat())
            }
        }
    }

    /// Returns it in words that follow a noun, such as "in the last 24 h".
    pub(crate) fn words(&self, now: Moment) -> Html {
        html! {
            @match self {
                Self::Last { name, .. } => { "in the last " (self.usual().map_or(name.as_str(), |(_, label, _)| label)) }
                Self::Between { since, until } => { "from " (now.minute(*since)) " to " (now.minute(*until)) }
            }
        }
    }

    /// Returns the words for the period before this one.
    pub(crate) fn before(&self) -> &'static str {
        self.usual().map_or("the period before", |(.., before)| before)
    }

    fn usual(&self) -> Option<(&'static str, &'static str, &'static str)> {
        RANGES.into_iter().find(|(usual, ..)| matches!(self, Self::Last { name, .. } if name == usual))
    }
}

/// Reads a time of ISO 8601. One without a zone is in UTC.
fn time(text: &str) -> Result<u64, Problem> {
    match Past::parse_time(text) {
        Ok(Past::At(at)) => Ok(at),
        _ => Err(Problem::Refused("`from` and `to` take times such as 2026-01-31T08:00Z".to_owned())),
    }
}

/// Returns links to the usual periods, and a form for others. `without` labels a first link to the page without a period, if it has such a form.
pub(crate) fn range_links(view: &View, chosen: Option<&Range>, without: Option<&str>) -> Html {
    let address = |name| view.with(&[("range", name), ("from", ""), ("to", "")]);
    let current = chosen.and_then(Range::usual).map(|(name, ..)| name);
    html! {
        nav.choices aria-label="Period" {
            @if let Some(label) = without {
                a href=(address("")) aria-current=[chosen.is_none().then_some("true")] { (label) }
            }
            @for (name, label, _) in RANGES {
                a href=(address(name)) aria-current=[(current == Some(name)).then_some("true")] { (label) }
            }
        }
        (picker(view, chosen))
    }
}

/// Returns the form for any period. Its times are in UTC, unless the script converts them to the browser's zone.
fn picker(view: &View, chosen: Option<&Range>) -> Html {
    let (since, until) = match chosen {
        Some(&Range::Between { since, until }) => (format_iso(since), format_iso(until)),
        _ => (None, None),
    };
    let is_kept = |(name, _): &(&str, &str)| !["range", "from", "to", "page"].contains(name);
    html! {
        details.popup.period.chosen[since.is_some()] {
            summary { "Period …" }
            form.fields action=(view.path) {
                @for (name, value) in view.parameters().filter(is_kept) { input type="hidden" name=(name) value=(value); }
                label for="period-from" { "From (" span.zone { "UTC" } ")" }
                input #period-from type="datetime-local" name="from" value=[since.as_ref().and_then(|it| it.get(..MINUTE_LENGTH))] required;
                label for="period-to" { "To " small { "Empty: until now." } }
                input #period-to type="datetime-local" name="to" value=[until.as_ref().and_then(|it| it.get(..MINUTE_LENGTH))];
                button { "Show this period" }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Moment = Moment(1_700_000_000_000_000);

    fn range(query: &str) -> Result<Range, Problem> {
        Range::or(&View::new("/ui/", query), NOW, "24h")
    }

    #[test]
    fn a_period_has_at_most_sixty_steps_and_its_address_names_it_again() {
        let steps =
            ["range=1h", "", "range=7d", "range=30d"].map(|query| range(query).unwrap().step_seconds());
        assert_eq!(steps, [60, 1_800, 10_800, 43_200]);
        for query in
            ["range=90m", "from=2023-11-01&to=2023-11-02T08:30Z", "from=2023-11-14T10:00:00.25%2B01:00"]
        {
            let read = range(query).unwrap();
            assert_eq!(range(read.link("", &[]).trim_start_matches('?')).unwrap(), read, "{query}");
        }
        for query in ["range=0s", "range=soon", "to=2023-11-01", "from=2023-11-02&to=2023-11-01"] {
            assert!(range(query).is_err(), "{query}");
        }
    }
}
