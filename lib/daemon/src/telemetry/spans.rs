//! Spans, and the choice of those that are exported.
//!
//! Invariants: a trace that led to a decision is exported completely, and of all others a share. Spans that are not
//! exported are not created, so that they cost nothing. There is always a tracer provider, so trace ids exist with
//! and without an exporter.

use super::TraceShare;
use opentelemetry::{
    Context, KeyValue, Value,
    propagation::{Extractor, Injector, TextMapPropagator},
    trace::{
        Span as _, SpanContext, SpanId, SpanKind, Status, TraceContextExt as _, TraceId, Tracer as _,
        TracerProvider as _,
    },
};
use opentelemetry_sdk::{
    propagation::TraceContextPropagator,
    trace::{
        IdGenerator, RandomIdGenerator, Sampler, SdkTracer, SdkTracerProvider, Span, TracerProviderBuilder,
    },
};
use std::{cell::Cell, fmt::Display, sync::OnceLock, time::SystemTime};
use tracing_opentelemetry::OpenTelemetrySpanExt as _;
use tracing_subscriber::{Layer, filter::filter_fn};

/// Name of the W3C header, and of the gRPC metadata key.
pub const TRACEPARENT: &str = "traceparent";

/// Set when telemetry starts with an exporter.
static EXPORTER: OnceLock<Exporter> = OnceLock::new();

struct Exporter {
    tracer: SdkTracer,
    sample: TraceShare,
}

pub(super) fn provider() -> TracerProviderBuilder {
    // Spans that are not exported are not created at all. The others follow the decision of their parent.
    let sampler = Sampler::ParentBased(Box::new(Sampler::AlwaysOn));
    SdkTracerProvider::builder().with_sampler(sampler).with_id_generator(Ids::default())
}

/// Makes late spans use the provider's exporter, and exports a share of the traces without a decision.
pub(super) fn export(provider: &SdkTracerProvider, service: &'static str, sample: TraceShare) {
    // A second start of telemetry in a process is reported elsewhere.
    let _ = EXPORTER.set(Exporter { tracer: provider.tracer(service), sample });
}

/// Returns a layer for NetGuard's own spans. Those of libraries would cost time and add no information.
pub(super) fn layer<S>(provider: &SdkTracerProvider, service: &'static str) -> impl Layer<S> + use<S>
where
    S: tracing::Subscriber + for<'span> tracing_subscriber::registry::LookupSpan<'span>,
{
    tracing_opentelemetry::layer()
        .with_tracer(provider.tracer(service))
        // Spans have their own attribute `target`: the target of a decision.
        .with_target(false)
        .with_location(false)
        .with_threads(false)
        .with_tracked_inactivity(false)
        .with_filter(filter_fn(|metadata| metadata.is_span() && metadata.target().starts_with("netguard")))
}

/// Returns whether a trace belongs to the share that is always exported. All processes with the same share choose
/// the same traces. Without an exporter, no trace does.
#[must_use]
pub fn is_sampled(traceparent: &str) -> bool {
    EXPORTER.get().is_some_and(|exported| {
        exported.sample.includes(parse_context(traceparent).span().span_context().trace_id())
    })
}

/// A span that is created after the fact, once it is known to matter. It ends when it is dropped, or at the time
/// given to [`Self::end_at`].
#[derive(Debug)]
pub struct LateSpan {
    /// `None` without an exporter.
    span: Option<Span>,
    /// Replaces the span if there is no exporter, so that later spans are still connected to earlier ones.
    parent: SpanContext,
}

impl LateSpan {
    /// Creates a child of the span in `parent`, whether or not that was sampled. Without a parent, it begins a new
    /// trace.
    #[must_use]
    pub fn child(name: &'static str, began: SystemTime, parent: &str) -> Self {
        Self::child_of_kind(name, SpanKind::Internal, began, parent)
    }

    /// Does the same for a span at which a trace arrives at this process or leaves it. Tracing systems draw their graph
    /// of services from such spans.
    #[must_use]
    pub fn child_of_kind(name: &'static str, kind: SpanKind, began: SystemTime, parent: &str) -> Self {
        let parent = as_sampled(parse_context(parent).span().span_context());
        let context = Context::new().with_remote_span_context(parent.clone());
        Self { span: start(name, kind, began, &context), parent }
    }

    /// Creates the first span of a trace with the ids in `own`, which its earlier children already refer to.
    #[must_use]
    pub fn root(name: &'static str, kind: SpanKind, began: SystemTime, own: &str) -> Self {
        let own = as_sampled(parse_context(own).span().span_context());
        PRESET_IDS.set(own.is_valid().then(|| (own.trace_id(), own.span_id())));
        let span = start(name, kind, began, &Context::new());
        PRESET_IDS.set(None);
        Self { span, parent: own }
    }

    pub fn set(&mut self, key: &'static str, value: impl Into<Value>) {
        if let Some(span) = &mut self.span {
            span.set_attribute(KeyValue::new(key, value));
        }
    }

    /// Marks the span as failed or refused.
    pub fn set_error(&mut self, error: impl Display) {
        if let Some(span) = &mut self.span {
            span.set_status(Status::error(error.to_string()));
        }
    }

    /// Links to a span of another trace that contributed to this one. An invalid `traceparent` is ignored.
    pub fn link(&mut self, traceparent: &str) {
        let other = parse_context(traceparent).span().span_context().clone();
        if let Some(span) = self.span.as_mut().filter(|_| other.is_valid()) {
            span.add_link(as_sampled(&other), Vec::new());
        }
    }

    /// Returns the value to pass to later spans. It is empty if there is neither a span nor a parent.
    #[must_use]
    pub fn traceparent(&self) -> String {
        let context = self.span.as_ref().map_or(&self.parent, |span| span.span_context());
        format_context(&Context::new().with_remote_span_context(context.clone()))
    }

    pub fn end_at(mut self, ended: SystemTime) {
        if let Some(span) = &mut self.span {
            span.end_with_timestamp(ended);
        }
    }
}

fn start(name: &'static str, kind: SpanKind, began: SystemTime, parent: &Context) -> Option<Span> {
    let Exporter { tracer, .. } = EXPORTER.get()?;
    let span = tracer.span_builder(name).with_kind(kind).with_start_time(began);
    Some(tracer.build_with_context(span, parent))
}

fn as_sampled(context: &SpanContext) -> SpanContext {
    let flags = context.trace_flags().with_sampled(true);
    SpanContext::new(context.trace_id(), context.span_id(), flags, true, context.trace_state().clone())
}

thread_local! {
    /// The ids of the next span that this thread creates.
    static PRESET_IDS: Cell<Option<(TraceId, SpanId)>> = const { Cell::new(None) };
}

/// Generates random ids, unless ids were chosen before the span was created.
#[derive(Debug, Default)]
struct Ids(RandomIdGenerator);

impl IdGenerator for Ids {
    fn new_trace_id(&self) -> TraceId {
        PRESET_IDS.get().map_or_else(|| self.0.new_trace_id(), |(trace, _)| trace)
    }

    fn new_span_id(&self) -> SpanId {
        PRESET_IDS.get().map_or_else(|| self.0.new_span_id(), |(_, span)| span)
    }
}

/// Returns the W3C `traceparent` of a span, or an empty text if it has none.
#[must_use]
pub fn traceparent_of(span: &tracing::Span) -> String {
    format_context(&span.context())
}

/// Returns the trace of this thread's current span, if it is sampled.
pub(super) fn current_trace() -> Option<TraceId> {
    Context::map_current(|context| {
        let span = context.span().span_context().clone();
        (span.is_valid() && span.is_sampled()).then(|| span.trace_id())
    })
}

/// Makes `span` a child of the span in `traceparent`. An invalid `traceparent` is ignored. Call this before the
/// span is entered.
pub fn set_parent(span: &tracing::Span, traceparent: &str) {
    let context = parse_context(traceparent);
    if context.span().span_context().is_valid() {
        // This fails for a span that is disabled or was entered. Then the trace is only interrupted here.
        let _ = span.set_parent(context);
    }
}

/// Marks a span as failed or refused.
pub fn set_error(span: &tracing::Span, error: impl Display) {
    span.set_status(Status::error(error.to_string()));
}

fn format_context(context: &Context) -> String {
    let mut carrier = Carrier(String::new());
    if context.span().span_context().is_valid() {
        TraceContextPropagator::new().inject_context(context, &mut carrier);
    }
    carrier.0
}

fn parse_context(traceparent: &str) -> Context {
    TraceContextPropagator::new().extract_with_context(&Context::new(), &Carrier(traceparent.to_owned()))
}

/// Contains the `traceparent` header.
struct Carrier(String);

impl Injector for Carrier {
    fn set(&mut self, key: &str, value: String) {
        if key == TRACEPARENT {
            self.0 = value;
        }
    }
}

impl Extractor for Carrier {
    fn get(&self, key: &str) -> Option<&str> {
        (key == TRACEPARENT).then_some(self.0.as_str())
    }

    fn keys(&self) -> Vec<&str> {
        vec![TRACEPARENT]
    }
}

#[cfg(test)]
mod tests;
