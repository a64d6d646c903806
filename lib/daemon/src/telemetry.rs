//! Logs to standard error, and traces.
//!
//! Invariants: the log filter has no influence on which spans exist; standard output is only for the program's own
//! output.

mod destination;
mod export;
mod repeats;
mod resource;
mod share;
mod spans;

pub use netguard_client::trace_url::TraceUrl;
pub use opentelemetry::trace::SpanKind;
pub use share::TraceShare;
pub use spans::{LateSpan, TRACEPARENT, is_sampled, set_error, set_parent, traceparent_of};

use anyhow::{Context as _, anyhow};
use destination::Variables;
use export::Exporter;
use opentelemetry_sdk::trace::SdkTracerProvider;
use repeats::RepeatLimiter;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{fmt, io, time::Duration};
use tracing_subscriber::{
    EnvFilter, Layer, filter::FilterExt as _, fmt::MakeWriter, layer::SubscriberExt as _,
    util::SubscriberInitExt as _,
};

/// Hides most messages of libraries. openraft logs warnings in normal operation ("vote changed").
/// kube logs each failed request, which its caller reports too.
const DEFAULT_FILTER: &str =
    "info,openraft=error,kube_client=off,sled=warn,h2=warn,hyper=warn,tower=warn,opentelemetry=warn";

/// Longest wait until the last spans are sent.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);

/// The section `telemetry` of every configuration file.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct TelemetryConfig {
    /// OTLP collector for traces, such as `http://host:4317` or `https://host:4317`. The protocol is gRPC, unless
    /// `OTEL_EXPORTER_OTLP_PROTOCOL` names another. Without it and `OTEL_EXPORTER_OTLP_ENDPOINT`, no traces are exported.
    pub otlp_endpoint: Option<String>,
    /// Share of the traces without a decision that are exported, 0 to 1. The default is that of `OTEL_TRACES_SAMPLER`, or
    /// 0.001. Traces that led to a decision are always exported.
    pub sample: Option<TraceShare>,
    /// URL of a trace in your tracing system, such as `http://jaeger:16686/trace/{trace_id}`. If coordinators have it,
    /// `explain`, the console and the API link to the trace of each decision.
    #[schemars(with = "Option<String>")]
    pub trace_url: Option<TraceUrl>,
    /// Which log lines are written: a level such as `info`, or one for a component such as `netguard_sensor=debug`. The
    /// default is `info` with fewer messages of libraries.
    pub log: Option<String>,
    /// Format of log lines.
    pub log_format: LogFormat,
}

/// The format of log lines.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    #[default]
    Text,
    Json,
}

/// Keeps telemetry running. When it is dropped, the last spans are sent.
pub struct TelemetryGuard {
    provider: SdkTracerProvider,
    repeats: RepeatLimiter,
}

impl fmt::Debug for TelemetryGuard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TelemetryGuard").finish_non_exhaustive()
    }
}

impl Drop for TelemetryGuard {
    fn drop(&mut self) {
        self.repeats.write_summaries();
        // At the end of the process, an error cannot be reported.
        let _ = self.provider.shutdown_with_timeout(FLUSH_TIMEOUT);
    }
}

/// Starts logs and traces. Call it once in a process, inside the runtime.
pub fn init(service: &'static str, config: &TelemetryConfig) -> anyhow::Result<TelemetryGuard> {
    let mut variables = Variables::of_process();
    let destination = variables.destination(config.otlp_endpoint.as_deref(), config.sample)?;
    let mut provider = spans::provider().with_resource(resource::describe(service, &variables));
    if let Some(destination) = &destination {
        provider = provider.with_batch_exporter(Exporter::new(service, destination.clone()));
    }
    let provider = provider.build();
    let filter = config.log.as_deref().unwrap_or(DEFAULT_FILTER);
    let also = format!("{filter},{}=trace", repeats::TARGET);
    let filter = EnvFilter::builder().parse(also).with_context(|| {
        format!(
            "telemetry.log: `{filter}` is not a log filter; write it like `info` or `netguard_sensor=debug`"
        )
    })?;
    let repeats = RepeatLimiter::default();
    tracing_subscriber::registry()
        .with(lines(config.log_format, std::io::stderr).with_filter(filter.and(repeats.clone())))
        .with(spans::layer(&provider, service))
        .try_init()
        .map_err(|_| anyhow!("telemetry was started twice in this process"))?;
    for problem in &variables.problems {
        tracing::warn!("{problem}");
    }
    if let Some(destination) = destination {
        tracing::info!(collector = %destination.address(), protocol = ?destination.protocol, "exporting traces");
        spans::export(&provider, service, destination.sample);
    }
    tokio::spawn(repeats.clone().write_summaries_regularly());
    Ok(TelemetryGuard { provider, repeats })
}

/// Returns a layer that writes each event on one line, without characters that a terminal interprets. There are no
/// colours, since these need such characters. Events in a sampled trace end with its id.
fn lines<S, W>(format: LogFormat, writer: W) -> Box<dyn Layer<S> + Send + Sync>
where
    S: tracing::Subscriber + for<'span> tracing_subscriber::registry::LookupSpan<'span>,
    W: for<'writer> MakeWriter<'writer> + Send + Sync + 'static,
{
    let lines = tracing_subscriber::fmt::layer()
        .with_ansi(false)
        // The layer would print its own errors to standard error, and panic if that is closed.
        .log_internal_errors(false)
        .with_writer(EscapingWriter { writer, format });
    match format {
        LogFormat::Text => lines.boxed(),
        LogFormat::Json => lines.json().boxed(),
    }
}

/// Escapes control characters in everything that is written. `tracing` only escapes quoted fields.
struct EscapingWriter<W> {
    writer: W,
    format: LogFormat,
}

impl<'writer, W: MakeWriter<'writer>> MakeWriter<'writer> for EscapingWriter<W> {
    type Writer = EscapingWriter<W::Writer>;

    fn make_writer(&'writer self) -> Self::Writer {
        EscapingWriter { writer: self.writer.make_writer(), format: self.format }
    }
}

impl<W: io::Write> io::Write for EscapingWriter<W> {
    /// Each call has one event, which ends in a line feed.
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let (event, end) = match bytes.split_last() {
            Some((b'\n', event)) => (event, "\n"),
            _ => (bytes, ""),
        };
        let text = String::from_utf8_lossy(event);
        let mut plain = String::with_capacity(bytes.len());
        for character in text.chars() {
            if character.is_control() {
                plain.extend(character.escape_default());
            } else {
                plain.push(character);
            }
        }
        if let Some(trace) = spans::current_trace() {
            plain = match plain.strip_suffix('}') {
                Some(object) if self.format == LogFormat::Json => {
                    format!("{object},\"trace_id\":\"{trace}\"}}")
                }
                _ => format!("{plain} trace_id={trace}"),
            };
        }
        plain.push_str(end);
        self.writer.write_all(plain.as_bytes())?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.writer.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Clone, Default)]
    struct Buffer(std::sync::Arc<std::sync::Mutex<Vec<u8>>>);

    impl std::io::Write for Buffer {
        fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
            self.0.lock().unwrap().extend(bytes);
            Ok(bytes.len())
        }

        fn flush(&mut self) -> std::io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn log_lines_in_a_sampled_trace_contain_its_id() {
        let trace = "4bf92f3577b34da6a3ce929d0e0e4736";
        for format in [LogFormat::Text, LogFormat::Json] {
            let buffer = Buffer::default();
            let writer = buffer.clone();
            let provider = spans::provider().build();
            let log = tracing_subscriber::registry()
                .with(lines(format, move || writer.clone()))
                .with(spans::layer(&provider, "test"));
            tracing::subscriber::with_default(log, || {
                tracing::warn!("in no trace");
                for flags in ["00", "01"] {
                    let span = tracing::info_span!("apply");
                    set_parent(&span, &format!("00-{trace}-00f067aa0ba902b7-{flags}"));
                    span.in_scope(|| tracing::warn!("refused"));
                }
            });
            let written = String::from_utf8(buffer.0.lock().unwrap().clone()).unwrap();
            let named: Vec<_> = written
                .lines()
                .map(|line| match format {
                    LogFormat::Text => line.split_once(" trace_id=").map(|(_, id)| id.to_owned()),
                    LogFormat::Json => {
                        let line: serde_json::Value = serde_json::from_str(line).unwrap();
                        line["trace_id"].as_str().map(str::to_owned)
                    }
                })
                .collect();
            assert_eq!(named, [None, None, Some(trace.to_owned())], "{written}");
        }
    }

    #[test]
    fn control_characters_in_log_fields_are_escaped() {
        let hostile = "a\u{1b}[2J\u{1b}]0;x\u{7}\r\n2026-01-01 INFO fake: \"logged in\"\0";
        for format in [LogFormat::Text, LogFormat::Json] {
            let buffer = Buffer::default();
            let writer = buffer.clone();
            let log = tracing_subscriber::registry().with(lines(format, move || writer.clone()));
            tracing::subscriber::with_default(log, || {
                tracing::warn!(agent = hostile, "refused");
                tracing::warn!(agent = ?hostile, error = %hostile, "refused: {hostile}");
            });
            let written = String::from_utf8(buffer.0.lock().unwrap().clone()).unwrap();
            assert!(!written.contains(['\u{1b}', '\u{7}', '\0']), "{format:?}: {written:?}");
            assert_eq!(written.lines().count(), 2, "{written}");
            if format == LogFormat::Json {
                assert!(written.lines().all(|line| serde_json::from_str::<serde_json::Value>(line).is_ok()));
            }
        }
    }
}
