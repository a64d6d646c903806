//! Says in a few words what an alert is about, for the title of a page and the subject of a mail.

use super::Problem;
use crate::kind::{Kind, kind_title};

/// The facts of an alert from which its headline is made. Each text can be a stranger's.
#[derive(Debug, Clone, Copy)]
pub struct Headline<'a> {
    pub kind: &'a str,
    pub summary: &'a str,
    /// The hosts that it concerns, such as `web-1`. Empty for the whole fleet.
    pub place: &'a str,
    pub sources: u64,
    pub named_sources: &'a [String],
}

impl Headline<'_> {
    /// Returns what happened, such as "Port scan" or "web-1:/root/.netrc has leaked".
    #[must_use]
    pub fn event(&self) -> String {
        let before = |text: &'_ str, ends: [&str; 2]| {
            ends.into_iter()
                .fold(text, |text, end| text.split_once(end).map_or(text, |(fact, _)| fact))
                .to_owned()
        };
        match Problem::of_kind(self.kind) {
            // The consequence follows the fact.
            Some(problem) => capitalised(&before(problem.meaning, [", so ", "; "])),
            None if self.is_of_honeytoken() => before(self.summary, [": its honeytoken ", ": the link of "]),
            None if Kind::is_name(self.kind) => kind_title(self.kind).to_owned(),
            None => capitalised(&before(self.summary, [", so ", "; "])),
        }
    }

    /// Returns what happened and where, such as "Port scan on web-1 from 203.0.113.7".
    #[must_use]
    pub fn sentence(&self) -> String {
        let (event, place) = (self.event(), self.place);
        if self.is_of_honeytoken() {
            return event;
        }
        let sources = match (self.sources, self.named_sources) {
            (0, _) => String::new(),
            (1, [source]) => format!(" from {source}"),
            (1, _) => ", 1 source".to_owned(),
            (sources, _) => format!(", {sources} sources"),
        };
        match place {
            "" => format!("{event}{sources}"),
            _ if self.kind == Kind::Compromised.name() => {
                // The first sign of the summary is the reason.
                let signs = self.summary.strip_prefix(place).and_then(|it| it.split("; ").next());
                format!("{place}{}", signs.unwrap_or(" may be compromised"))
            }
            _ if Kind::is_name(self.kind) => format!("{event} on {place}{sources}"),
            _ => format!("{event} ({place}){sources}"),
        }
    }

    /// Returns whether the alert concerns a honeytoken, whose id stands in the place of a host.
    fn is_of_honeytoken(&self) -> bool {
        self.kind == Kind::Honeytoken.name()
    }
}

/// Returns a sentence with a capital letter, and without its full stop.
#[must_use]
pub fn capitalised(sentence: &str) -> String {
    let mut characters = sentence.trim_end_matches('.').chars();
    characters.next().into_iter().flat_map(char::to_uppercase).chain(characters).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_headline_says_what_happened_and_where() {
        let named_sources = &["203.0.113.7".to_owned()];
        let leak = "web-1:/root/.netrc has leaked: its honeytoken 910c was used from 203.0.113.7";
        for (kind, summary, place, sources, expected) in [
            ("port_scan", "", "web-1", 1, "Port scan on web-1 from 203.0.113.7"),
            ("port_scan", "", "", 4, "Port scan, 4 sources"),
            ("capture.no_interface", "", "web-1", 0, "The sensor captures on no interface (web-1)"),
            ("honeytoken", leak, "honeytoken-910c", 1, "web-1:/root/.netrc has leaked"),
            ("of_a_newer_version", "the roof leaks, so it is wet", "", 0, "The roof leaks"),
        ] {
            assert_eq!(Headline { kind, summary, place, sources, named_sources }.sentence(), expected);
        }
    }
}
