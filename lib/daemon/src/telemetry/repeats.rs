//! Limits repeated log lines, so that they do not fill a disk.
//!
//! Invariants: the first [`MAX_WRITTEN`] lines of each call site in each [`WINDOW`] are written, so that none
//! disappears completely; further ones are counted, and summarised in one line of the same level.

use std::{
    collections::HashMap,
    fmt,
    hash::{DefaultHasher, Hash as _, Hasher as _},
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};
use tracing::{
    Event, Level, Metadata,
    callsite::Identifier,
    field::{Field, Visit},
    level_filters::LevelFilter,
    subscriber::Interest,
};
use tracing_subscriber::layer::{Context, Filter};

/// The period in which lines are counted.
pub(super) const WINDOW: Duration = Duration::from_secs(30);
/// Number of lines of one call site that are written in a period. At some 200 bytes each, that is up to 12 MB a day.
const MAX_WRITTEN: u64 = 20;
/// Number of characters of the first omitted line that the summary repeats.
const MAX_TEXT: usize = 200;
/// The target of the summaries, which no filter may hide.
pub(super) const TARGET: &str = "netguard_daemon::telemetry::repeats";

/// A call site. Libraries that use the `log` crate share one for each level, so these are distinguished by the
/// source that the line names.
type CallSite = (Identifier, u64);

#[derive(Debug)]
struct Lines {
    metadata: &'static Metadata<'static>,
    written: u64,
    omitted: u64,
    /// The text of the first omitted line.
    text: String,
}

/// Counts log lines by call site. It is cheap to clone, and all clones share their counts. The number of call sites
/// is that in the program, and all are forgotten after each period.
#[derive(Debug, Clone, Default)]
pub(super) struct RepeatLimiter {
    call_sites: Arc<Mutex<HashMap<CallSite, Lines>>>,
}

impl RepeatLimiter {
    /// Writes a summary of the lines that were omitted since the last call, and starts counting again.
    pub(super) fn write_summaries(&self) {
        // The lock is released first, since the summaries pass through this filter too.
        let call_sites = std::mem::take(&mut *self.call_sites.lock().unwrap_or_else(PoisonError::into_inner));
        let mut repeated: Vec<_> = call_sites.into_values().filter(|lines| lines.omitted > 0).collect();
        repeated
            .sort_by_key(|lines| (*lines.metadata.level(), lines.metadata.target(), lines.metadata.line()));
        for Lines { metadata, omitted, text, .. } in repeated {
            let from = metadata.target();
            let line = metadata.line();
            // The level is a part of the call site, so there has to be one for each.
            macro_rules! summarise {
                ($level:expr) => {
                    tracing::event!(target: TARGET, $level, from, line, "{omitted} similar lines omitted: {text}")
                };
            }
            match *metadata.level() {
                Level::ERROR => summarise!(Level::ERROR),
                Level::WARN => summarise!(Level::WARN),
                Level::INFO => summarise!(Level::INFO),
                Level::DEBUG => summarise!(Level::DEBUG),
                Level::TRACE => summarise!(Level::TRACE),
            }
        }
    }

    /// Writes the summaries at the end of every period, until the runtime ends.
    pub(super) async fn write_summaries_regularly(self) {
        loop {
            tokio::time::sleep(WINDOW).await;
            self.write_summaries();
        }
    }

    fn is_written(&self, event: &Event<'_>) -> bool {
        let metadata = event.metadata();
        if metadata.target() == TARGET {
            return true;
        }
        let mut source = Source::default();
        if metadata.target() == "log" {
            event.record(&mut source);
        }
        let mut call_sites = self.call_sites.lock().unwrap_or_else(PoisonError::into_inner);
        let lines = call_sites.entry((metadata.callsite(), source.0.finish())).or_insert_with(|| Lines {
            metadata,
            written: 0,
            omitted: 0,
            text: String::new(),
        });
        if lines.written < MAX_WRITTEN {
            lines.written += 1;
            return true;
        }
        if lines.omitted == 0 {
            event.record(&mut Message(&mut lines.text));
        }
        lines.omitted += 1;
        false
    }
}

impl<S> Filter<S> for RepeatLimiter {
    fn enabled(&self, _: &Metadata<'_>, _: &Context<'_, S>) -> bool {
        true
    }

    fn callsite_enabled(&self, metadata: &'static Metadata<'static>) -> Interest {
        // With `Interest::always`, tracing-subscriber 0.3.23 would not ask again for each event.
        if metadata.is_event() { Interest::sometimes() } else { Interest::always() }
    }

    fn event_enabled(&self, event: &Event<'_>, _: &Context<'_, S>) -> bool {
        self.is_written(event)
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        // Without a hint, the lines of all levels would be processed.
        Some(LevelFilter::TRACE)
    }
}

/// The source that a line of the `log` crate names.
#[derive(Default)]
struct Source(DefaultHasher);

impl Visit for Source {
    fn record_str(&mut self, field: &Field, value: &str) {
        if matches!(field.name(), "log.target" | "log.file") {
            value.hash(&mut self.0);
        }
    }

    fn record_u64(&mut self, field: &Field, value: u64) {
        if field.name() == "log.line" {
            value.hash(&mut self.0);
        }
    }

    fn record_debug(&mut self, _: &Field, _: &dyn fmt::Debug) {}
}

/// The message of a line, shortened to [`MAX_TEXT`] characters.
struct Message<'a>(&'a mut String);

impl Visit for Message<'_> {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        if field.name() == "message" {
            *self.0 = format!("{value:?}").chars().take(MAX_TEXT).collect();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{io, sync::Mutex};
    use tracing_subscriber::{EnvFilter, Layer as _, filter::FilterExt as _, layer::SubscriberExt as _};

    #[derive(Clone, Default)]
    struct Buffer(Arc<Mutex<Vec<u8>>>);

    impl io::Write for Buffer {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.lock().unwrap().extend(bytes);
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    /// Returns the lines that are written while `test` runs, without their times.
    fn written(test: impl FnOnce(&RepeatLimiter)) -> Vec<String> {
        let (buffer, repeats) = (Buffer::default(), RepeatLimiter::default());
        let writer = buffer.clone();
        let lines = tracing_subscriber::fmt::layer()
            .with_ansi(false)
            .without_time()
            .with_writer(move || writer.clone())
            .with_filter(EnvFilter::new("info").and(repeats.clone()));
        tracing::subscriber::with_default(tracing_subscriber::registry().with(lines), || test(&repeats));
        let bytes = buffer.0.lock().unwrap().clone();
        String::from_utf8(bytes).unwrap().lines().map(|line| line.trim().to_owned()).collect()
    }

    #[test]
    fn repeated_lines_are_summarised_and_others_are_written() {
        let lines = written(|repeats| {
            for agent in 0..5_332 {
                tracing::error!(agent, "agent {agent} was refused");
            }
            tracing::error!("the disk is full");
            repeats.write_summaries();
            repeats.write_summaries();
        });
        assert_eq!(lines.len(), 22, "{lines:#?}");
        assert!(lines[19].contains("agent 19 was refused"), "{}", lines[19]);
        assert!(lines[20].contains("the disk is full"), "{}", lines[20]);
        let summary = &lines[21];
        assert!(
            summary.starts_with("ERROR")
                && summary.contains("5312 similar lines omitted: agent 20 was refused"),
            "{summary}"
        );
        assert!(summary.contains("from=\"netguard_daemon::telemetry::repeats::tests\" line="), "{summary}");
    }

    #[test]
    fn each_period_writes_some_lines_again() {
        let lines = written(|repeats| {
            for _ in 0..3 {
                for _ in 0..50 {
                    tracing::warn!("again");
                }
                repeats.write_summaries();
            }
        });
        assert_eq!(lines.len(), 63);
        assert_eq!(lines.iter().filter(|line| line.contains("30 similar lines omitted: again")).count(), 3);
    }

    #[test]
    fn the_summary_of_a_long_line_is_short() {
        let lines = written(|repeats| {
            for _ in 0..21 {
                tracing::info!("{}", "ü".repeat(10_000));
            }
            repeats.write_summaries();
        });
        assert_eq!(lines.last().unwrap().matches('ü').count(), MAX_TEXT);
    }
}
