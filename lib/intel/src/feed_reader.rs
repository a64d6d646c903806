//! Makes one set of the documents of a feed: guards each entry, counts what is refused, and keeps the limits.

use crate::{
    Day, Exceptions, Guard, Indicator, IndicatorSet, Label, Rating, ReadFeed, UnreadableList,
    formats::{self, Syntax},
    guard::{Checks, NO_NETWORK, OURS, SINGLE_LABEL, UNREADABLE},
    reader::{Context, Details, EXAMPLES, Reader, Sink},
    set::SetBuilder,
    unreadable::{MAX_FEED_BYTES, MAX_FEED_ENTRIES, MEMORY_FACTOR},
    value::{self, Value},
};
use netguard_core::{
    feed::{FeedFormat, FeedSettings, FeedSummary, MAX_REFUSED_SAMPLES, Provider, Reading, RefusedIndicator},
    time::Timestamp,
};
use std::{collections::HashSet, fmt, hash::BuildHasher as _, time::Duration};

/// Reads a feed that is one document. Refused entries are no error.
pub fn read_feed(
    bytes: &[u8],
    settings: &FeedSettings,
    guard: &Guard,
    now: Timestamp,
) -> Result<ReadFeed, UnreadableList> {
    let mut reader = FeedReader::new(settings, guard, now);
    reader.read(bytes, settings.format)?;
    reader.finish()
}

/// Reads the pages or files of one fetch.
#[derive(Default)]
pub struct FeedReader(Reader<Entries>);

#[derive(Default)]
struct Entries {
    rating: Rating,
    /// Whether the publisher removes old entries, which a server of objects does not.
    is_whole_list: bool,
    is_list: bool,
    checks: Checks,
    allowed: Exceptions,
    builder: SetBuilder,
    summary: FeedSummary,
    /// Hashes of the refused and unmatched entries, which count once each.
    counted: HashSet<u64>,
    entries: usize,
    /// The first line of the current document that was refused, and why.
    first_refused: Option<(u32, String)>,
}

impl FeedReader {
    #[must_use]
    pub fn new(settings: &FeedSettings, guard: &Guard, now: Timestamp) -> Self {
        let is_list = settings.action == netguard_core::feed::FeedAction::List;
        let sink = Entries {
            is_list,
            rating: Rating::of(settings),
            is_whole_list: matches!(settings.provider, Provider::Url | Provider::Upload),
            checks: Checks::new(guard.allow_reserved || settings.allow_reserved, &guard.ours, !is_list),
            allowed: guard.allowed.iter().filter(|_| !is_list).copied().map(Indicator::Network).collect(),
            ..Entries::default()
        };
        Self(Reader {
            context: Context {
                column: settings.column.clone(),
                now,
                has_only_networks: is_list,
                max_bytes: Some(guard.document_bytes()),
                ..Context::default()
            },
            sink,
        })
    }

    /// Keeps these texts out of refused entries and labels, since a server may repeat the request.
    #[must_use]
    pub fn hiding(mut self, secrets: Vec<String>) -> Self {
        self.0.context.secrets = secrets;
        self
    }

    /// Reads a document. Its objects replace their older versions in other documents.
    pub fn read(&mut self, bytes: &[u8], format: FeedFormat) -> Result<(), UnreadableList> {
        let reader = &mut self.0;
        (reader.context.line, reader.context.is_list, reader.sink.first_refused) = (0, false, None);
        reader.sink.summary.format = formats::read(reader, bytes, Syntax::Feed(format))?;
        match reader.sink.first_refused.take() {
            Some((line, why)) if !reader.context.is_list => Err(UnreadableList::NoEntry { line, why }),
            _ => <Reader>::check_limits(reader),
        }
    }

    /// Adds the entries of an earlier fetch, after the documents with the changes since then. It leaves out those that
    /// were replaced, have expired or are now refused, and those of objects for which `exists` is false.
    pub fn keep(&mut self, set: &IndicatorSet, summary: &FeedSummary, exists: &dyn Fn(&str) -> bool) {
        let Reader { context, sink } = &mut self.0;
        let is_unchanged = sink.summary.format == FeedFormat::Auto;
        // Fetches overlap, so sums would grow without any change. Unreadable entries must not hold later changes again.
        for (reason, before) in
            summary.refused.iter().filter(|(reason, _)| is_unchanged || *reason != UNREADABLE)
        {
            let count = sink.summary.refused.entry(reason.clone()).or_default();
            *count = (*count).max(*before);
        }
        sink.summary.unmatched = sink.summary.unmatched.max(summary.unmatched);
        sink.summary.format = summary.format;
        if sink.summary.samples.is_empty() {
            sink.summary.samples.clone_from(&summary.samples);
        }
        if context.reading == Reading::default() {
            context.reading.clone_from(&summary.reading);
        }
        context.exceptions.extend(set.holes().iter().cloned());
        context.line = 0;
        for (indicator, label) in set.entries() {
            let is_valid = label.valid_until.is_none_or(|last| Day::of(context.now) <= last);
            if !context.objects.replaces(&label) && is_valid && label.reference.as_deref().is_none_or(exists)
            {
                sink.add_guarded(context, &indicator, &label, 0);
            }
        }
    }

    pub fn finish(self) -> Result<ReadFeed, UnreadableList> {
        let Reader { mut context, sink } = self.0;
        sink.check_limits(&context)?;
        let mut set =
            sink.builder.build(&sink.rating, |label, version| context.objects.current(label, version));
        let is_inside = |allowed: &&Indicator| set.matches(allowed).next().is_some();
        for allowed in sink.allowed.iter().filter(is_inside) {
            context.pass_over("on the allowlist, and cut out of a network whose pieces count as entries");
            context.exceptions.extend([allowed.clone()]);
        }
        if !context.exceptions.is_empty() {
            set = set
                .without(&context.exceptions, MAX_FEED_ENTRIES)
                .ok_or(UnreadableList::TooMany(MAX_FEED_ENTRIES))?;
        }
        // The last entry shows another kind, if there is any.
        let last = usize::try_from(set.len()).unwrap_or_default().max(EXAMPLES) - 1;
        let examples = set.indicators(0).take(EXAMPLES - 1).chain(set.indicators(last));
        context.reading.examples =
            examples.filter_map(|(_, entry)| context.shown(&entry.to_string())).collect();
        let ([addresses, names, urls, fingerprints], reading) = (set.counts(), context.reading);
        Ok(ReadFeed {
            is_list: sink.is_list,
            set,
            summary: FeedSummary { addresses, names, urls, fingerprints, reading, ..sink.summary },
        })
    }
}

impl Sink for Entries {
    fn add(&mut self, context: &mut Context, text: &str, is_url: bool, details: &Details) {
        match value::parse_as(text, is_url) {
            Value::One(indicator) => self.add_indicator(context, &indicator, details),
            range @ Value::Range(_) => {
                // A range is refused as a whole, or the edges of a far too wide one would be taken.
                let networks = range.indicators();
                context.is_list = true;
                match networks.iter().find_map(|network| self.checks.refusal(network)) {
                    Some((reason, why)) => self.refuse(context, text, reason, why),
                    None => networks.iter().for_each(|network| self.add_indicator(context, network, details)),
                }
            }
            Value::Unmatched | Value::Word if self.is_list => {
                self.refuse(context, text, NO_NETWORK.0, NO_NETWORK.1)
            }
            Value::Unreadable(_) if self.is_list && !text.contains(['.', ':']) => {
                self.refuse(context, text, NO_NETWORK.0, NO_NETWORK.1)
            }
            Value::Unmatched => self.unmatched(context, text),
            Value::Word => self.refuse(context, text, SINGLE_LABEL.0, SINGLE_LABEL.1),
            Value::Unreadable(why) => self.refuse(context, text, UNREADABLE, why),
        }
    }

    fn refuse(&mut self, context: &mut Context, text: &str, reason: &'static str, why: &str) {
        self.entries += 1;
        self.first_refused.get_or_insert_with(|| (context.line, why.to_owned()));
        if reason != UNREADABLE && !self.is_new(text) {
            return;
        }
        *self.summary.refused.entry(reason.to_owned()).or_default() += 1;
        if self.summary.samples.len() < MAX_REFUSED_SAMPLES {
            let (line, text) = (context.line, context.shown(text).unwrap_or_default());
            self.summary.samples.push(RefusedIndicator {
                line,
                text,
                reason: reason.into(),
                why: why.into(),
            });
        }
    }

    fn unmatched(&mut self, context: &mut Context, text: &str) {
        context.is_list = true;
        self.entries += 1;
        self.summary.unmatched += u64::from(self.is_new(text));
    }

    fn skip(&mut self, context: &mut Context, _: &str, why: &str) {
        self.entries += 1;
        self.first_refused.get_or_insert_with(|| (context.line, why.to_owned()));
        context.pass_over(why);
    }

    fn check_limits(&self, context: &Context) -> Result<(), UnreadableList> {
        let most = context.max_bytes.unwrap_or(MAX_FEED_BYTES) * MEMORY_FACTOR;
        match self.builder.memory + context.objects.memory() {
            _ if self.entries > MAX_FEED_ENTRIES => Err(UnreadableList::TooMany(MAX_FEED_ENTRIES)),
            memory if memory > most => Err(UnreadableList::TooMuchMemory(most)),
            _ => Ok(()),
        }
    }
}

impl Entries {
    fn add_indicator(&mut self, context: &mut Context, indicator: &Indicator, details: &Details) {
        context.is_list = true;
        let object_time = Some(Timestamp::from_micros(details.version));
        if context.is_future(details.last_seen.max(details.modified).max(object_time)) {
            return self.refuse(context, &indicator.to_string(), "future", "its date is in the future");
        }
        if details.valid_until.is_some_and(|end| end <= context.now) {
            return self.refuse(context, &indicator.to_string(), "expired", "its validity has ended");
        }
        // Addresses soon change hands. A name in a whole list counts for as long as its publisher leaves it there.
        let ages = !self.is_whole_list || matches!(indicator, Indicator::Network(_));
        let label = Label {
            confidence: details.confidence,
            last_seen: details.last_seen.or(details.modified.filter(|_| ages)).map(Day::of),
            valid_until: details.valid_until.map(|end| Day::of(end.saturating_sub(Duration::from_micros(1)))),
            reference: details.reference.clone(),
            actor: details.actor.clone(),
        };
        self.add_guarded(context, indicator, &label, details.version);
    }

    fn add_guarded(&mut self, context: &mut Context, indicator: &Indicator, label: &Label, version: u64) {
        if let Some((reason, why)) =
            self.checks.refusal(indicator).or(self.allowed.covers(indicator).then_some(OURS))
        {
            self.refuse(context, &indicator.to_string(), reason, why);
        } else if self.check_limits(context).is_ok() {
            self.entries += 1;
            self.builder.add(indicator, label, version);
        }
    }

    fn is_new(&mut self, text: &str) -> bool {
        self.counted.insert(self.counted.hasher().hash_one(text))
    }
}

impl fmt::Debug for FeedReader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("FeedReader").field("entries", &self.0.sink.entries).finish_non_exhaustive()
    }
}
