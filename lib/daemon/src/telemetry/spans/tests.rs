use super::*;
use opentelemetry_sdk::{
    error::OTelSdkResult,
    trace::{SpanData, SpanExporter},
};
use std::{
    sync::{Arc, Mutex},
    time::Duration,
};
use tracing_subscriber::layer::SubscriberExt as _;

fn with_tracing<T>(test: impl FnOnce() -> T) -> T {
    let provider = provider().build();
    let subscriber = tracing_subscriber::registry().with(layer(&provider, "test"));
    tracing::subscriber::with_default(subscriber, test)
}

#[test]
fn a_trace_continues_in_another_process() {
    with_tracing(|| {
        let here = tracing::info_span!("here");
        let text = traceparent_of(&here);
        assert_eq!(text.len(), 55, "{text}");
        let there = tracing::info_span!("there");
        set_parent(&there, &text);
        let continued = traceparent_of(&there);
        assert_eq!(continued[..36], text[..36], "the trace id is the same");
        assert_ne!(continued, text, "the span id is its own");
    });
}

#[test]
fn an_invalid_traceparent_is_ignored() {
    with_tracing(|| {
        for bad in ["", "00-x", "00-00000000000000000000000000000000-0000000000000000-01", "\u{202e}"] {
            let span = tracing::info_span!("span");
            set_parent(&span, bad);
            assert_eq!(traceparent_of(&span).len(), 55, "{bad:?}");
        }
    });
}

#[derive(Debug, Clone, Default)]
struct RecordedSpans(Arc<Mutex<Vec<SpanData>>>);

impl SpanExporter for RecordedSpans {
    async fn export(&self, batch: Vec<SpanData>) -> OTelSdkResult {
        self.0.lock().unwrap().extend(batch);
        Ok(())
    }
}

/// This is the only test with an exporter, since a process can set one only once.
#[test]
fn a_trace_with_a_decision_is_complete_even_if_it_was_not_sampled() {
    let batch = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-00";
    let other = "00-11111111111111111111111111111111-2222222222222222-00";
    let began = SystemTime::UNIX_EPOCH + Duration::from_secs(1_800_000_000);
    let without = LateSpan::child("judge", began, batch);
    assert_eq!(
        without.traceparent(),
        format!("{}01", &batch[..53]),
        "without an exporter, the parent is passed on"
    );
    assert!(!is_sampled(batch));

    let recorded = RecordedSpans::default();
    let provider = provider().with_simple_exporter(recorded.clone()).build();
    export(&provider, "test", TraceShare::try_from(1.0).unwrap());
    assert!(is_sampled(batch));
    let mut judge = LateSpan::child_of_kind("judge", SpanKind::Consumer, began, batch);
    judge.set_error("full");
    judge.set("records", 3);
    judge.link(other);
    judge.link("nothing");
    let after = judge.traceparent();
    tracing::subscriber::with_default(tracing_subscriber::registry().with(layer(&provider, "test")), || {
        let span = tracing::info_span!("propose");
        set_parent(&span, &after);
        set_error(&span, "refused");
    });
    judge.end_at(began + Duration::from_millis(2));
    LateSpan::root("batch", SpanKind::Producer, began, batch).end_at(began + Duration::from_millis(1));

    let spans = recorded.0.lock().unwrap();
    let [propose, judge, root] = spans.as_slice() else { panic!("{spans:?}") };
    assert_eq!((&*propose.name, &*judge.name, &*root.name), ("propose", "judge", "batch"));
    assert_eq!(
        spans.iter().map(|span| (span.span_kind.clone(), span.status.clone())).collect::<Vec<_>>(),
        [
            (SpanKind::Internal, Status::error("refused")),
            (SpanKind::Consumer, Status::error("full")),
            (SpanKind::Producer, Status::Unset),
        ]
    );
    assert!(spans.iter().all(|span| span.span_context.trace_id() == root.span_context.trace_id()));
    assert_eq!(propose.parent_span_id, judge.span_context.span_id());
    assert_eq!(judge.parent_span_id, root.span_context.span_id());
    assert_eq!(root.parent_span_id, SpanId::INVALID);
    assert_eq!(root.span_context.span_id().to_string(), "00f067aa0ba902b7");
    assert_eq!(judge.end_time.duration_since(judge.start_time).unwrap(), Duration::from_millis(2));
    assert_eq!(judge.links.len(), 1);
    assert_eq!(judge.links[0].span_context.trace_id().to_string(), "1".repeat(32));
}
