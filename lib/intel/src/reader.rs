//! The state of reading a list, which all formats share, whatever the list is for.

use crate::{
    Exceptions, UnreadableList,
    guard::UNREADABLE,
    objects::Objects,
    unreadable::{LONG_LINE, MAX_EXCEPTIONS, MAX_LINE},
    value,
};
use netguard_core::{escape, feed::Reading, time::Timestamp};
use std::{collections::HashMap, time::Duration};

/// Maximum length of a refused entry, a reference or an actor as it is kept, in bytes.
const MAX_TEXT: usize = 100;
/// Maximum number of columns, and of reasons for passing over, that are named.
pub(crate) const MAX_NAMED: usize = 12;
/// The number of entries that are shown as examples.
pub(crate) const EXAMPLES: usize = 3;
/// A date may be this far ahead, for time zones and dates without a time.
const CLOCK_TOLERANCE: Duration = Duration::from_secs(2 * 86_400);

/// What is done with the entries of a list.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Purpose {
    #[default]
    Feed,
    Block,
    Allow,
}

/// What a document says about an entry.
#[derive(Debug, Clone, Default)]
pub(crate) struct Details {
    pub(crate) confidence: Option<u8>,
    pub(crate) last_seen: Option<Timestamp>,
    /// When it was added or last edited.
    pub(crate) modified: Option<Timestamp>,
    pub(crate) valid_until: Option<Timestamp>,
    pub(crate) ttl_seconds: Option<u64>,
    pub(crate) reason: Option<String>,
    pub(crate) reference: Option<String>,
    /// That of the object `reference`.
    pub(crate) version: u64,
    pub(crate) actor: Option<String>,
    pub(crate) omission: Option<Omission>,
}

/// Why an entry is not listed although the document has it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Omission {
    /// No other line of the document lists it either.
    Exception,
    /// It cancels the other rows about its entry, unless a newer one follows.
    Lifted,
    Because(String),
}

/// Takes the values that the formats find.
pub(crate) trait Sink {
    /// `is_url`: it is declared to be one, so that it never lists a whole host.
    fn add(&mut self, context: &mut Context, text: &str, is_url: bool, details: &Details);
    /// `reason` is the key under which it is counted.
    fn refuse(&mut self, context: &mut Context, text: &str, reason: &'static str, why: &str);
    /// Takes a value that no sensor can see.
    fn unmatched(&mut self, context: &mut Context, text: &str);
    /// Takes a line that is understood, and lists nothing.
    fn skip(&mut self, context: &mut Context, text: &str, why: &str);
    fn check_limits(&self, context: &Context) -> Result<(), UnreadableList>;
}

#[derive(Default)]
pub(crate) struct Context {
    pub(crate) purpose: Purpose,
    /// The largest size of a document, if it is not the usual one.
    pub(crate) max_bytes: Option<usize>,
    /// Whether it is for a feed with the action `list`.
    pub(crate) has_only_networks: bool,
    /// The columns or fields that a person has chosen.
    pub(crate) column: Option<String>,
    pub(crate) now: Timestamp,
    pub(crate) secrets: Vec<String>,
    pub(crate) objects: Objects,
    pub(crate) exceptions: Exceptions,
    /// The entries whose latest row lifts their ban, with the time of that row.
    pub(crate) lifted: HashMap<String, Option<Timestamp>>,
    pub(crate) reading: Reading,
    /// The current line, or position in the document.
    pub(crate) line: u32,
    /// Whether the current document has shown that it is a list.
    pub(crate) is_list: bool,
    /// Whether a record had a victim beside its entry.
    pub(crate) has_victims: bool,
}

#[derive(Default)]
pub(crate) struct Reader<S: ?Sized = dyn Sink> {
    pub(crate) context: Context,
    pub(crate) sink: S,
}

impl Context {
    /// Returns a text of the list as it may be kept: short, on one line and without secrets. `None` if it is empty.
    pub(crate) fn shown(&self, text: &str) -> Option<String> {
        let text = escape::beginning(text.trim(), 2 * MAX_LINE).replace('\t', " ");
        let text = self.secrets.iter().fold(text, |text, secret| text.replace(secret, "***"));
        (!text.is_empty()).then(|| escape::beginning(&escape::one_line(&text), MAX_TEXT).to_owned())
    }

    pub(crate) fn is_future(&self, time: Option<Timestamp>) -> bool {
        time.is_some_and(|time| time.since(self.now) > CLOCK_TOLERANCE)
    }

    pub(crate) fn note_column(&mut self, name: &str) {
        let is_new = |name: &str| self.reading.columns.iter().all(|known| known != name);
        if self.reading.columns.len() < MAX_NAMED && is_new(name) {
            self.reading.columns.extend(self.shown(name).filter(|name| is_new(name)));
        }
    }

    pub(crate) fn pass_over(&mut self, why: &str) {
        let known = &self.reading.passed_over;
        let why = self.shown(why).filter(|why| known.len() < MAX_NAMED || known.contains_key(why));
        *self.reading.passed_over.entry(why.unwrap_or_else(|| "elsewhere".to_owned())).or_default() += 1;
    }

    /// Counts the value of a field that is not read, if it looks like an entry.
    pub(crate) fn pass_over_field(&mut self, name: &str, text: &str) {
        if value::begins_with_indicator(text) {
            self.pass_over(&format!("in `{}`", name.trim()));
        }
    }
}

impl Reader {
    /// Whether each entry takes effect at once. A person can then correct a line, so a doubtful one is refused.
    pub(crate) fn is_strict(&self) -> bool {
        self.context.purpose != Purpose::Feed
    }

    pub(crate) fn check_limits(&self) -> Result<(), UnreadableList> {
        if self.context.exceptions.len() + self.context.lifted.len() > MAX_EXCEPTIONS {
            return Err(UnreadableList::TooManyExceptions);
        }
        self.sink.check_limits(&self.context)
    }

    /// Begins a version of an object, and returns the details of its entries. A revoked one has none.
    pub(crate) fn object(
        &mut self,
        id: &str,
        modified: Option<Timestamp>,
        is_revoked: bool,
    ) -> Option<Details> {
        let context = &mut self.context;
        context.is_list = true;
        let reference = context.shown(id);
        // Of two versions with the same time, the revoked one counts.
        let version = modified.unwrap_or_default().as_micros().saturating_add(is_revoked.into());
        // A version from the future would replace all later corrections.
        if let Some(id) = reference.as_ref().filter(|_| is_revoked || !context.is_future(modified)) {
            context.objects.add_version(id, version);
        }
        if is_revoked {
            context.pass_over("withdrawn, or not meant for detection");
        }
        (!is_revoked).then(|| Details { modified, reference, version, ..Details::default() })
    }

    /// Adds a value of any kind.
    pub(crate) fn add(&mut self, text: &str, details: &Details) {
        self.add_as(text, false, details);
    }

    pub(crate) fn add_url(&mut self, text: &str, details: &Details) {
        self.add_as(text, true, details);
    }

    fn add_as(&mut self, text: &str, is_url: bool, details: &Details) {
        let time = details.modified.max(details.last_seen);
        let why = match &details.omission {
            _ if text.len() > MAX_LINE => return self.unreadable(text, LONG_LINE),
            None => {
                if self.context.lifted.get(text).is_some_and(|lifted| *lifted <= time) {
                    self.context.lifted.remove(text);
                }
                return self.sink.add(&mut self.context, text, is_url, details);
            }
            Some(Omission::Lifted) => {
                let latest = self.context.lifted.entry(text.to_owned()).or_default();
                *latest = time.max(*latest);
                "marked as unbanned"
            }
            Some(Omission::Because(why)) => why,
            Some(Omission::Exception) => {
                self.context.exceptions.extend(value::parse_as(text, is_url).indicators());
                if self.context.purpose == Purpose::Allow {
                    "marked as not allowed"
                } else {
                    "marked as an exception"
                }
            }
        };
        self.context.is_list = true;
        self.skip(text, why);
    }

    pub(crate) fn skip(&mut self, text: &str, why: &str) {
        self.sink.skip(&mut self.context, text, why);
    }

    pub(crate) fn unmatched(&mut self, text: &str) {
        self.sink.unmatched(&mut self.context, text);
    }

    pub(crate) fn unreadable(&mut self, text: &str, why: &str) {
        self.sink.refuse(&mut self.context, text, UNREADABLE, why);
    }
}
