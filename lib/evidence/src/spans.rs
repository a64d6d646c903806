//! Exports the trace span of a batch. This happens when the batch is first sent in a sampled trace, or when a
//! coordinator reports that the batch contributed to a decision.

use netguard_daemon::telemetry::{LateSpan, SpanKind};
use netguard_proto::v1::EvidenceBatch;
use std::time::{Duration, SystemTime};

/// Exports a span from the first packet that the batch is about until the batch was sent.
pub(crate) fn export(sensor: &str, batch: &EvidenceBatch) {
    let at = |micros| SystemTime::UNIX_EPOCH + Duration::from_micros(micros);
    let began = batch.records.iter().map(|record| record.start).min().unwrap_or(batch.cut_at);
    let began = at(began.min(batch.cut_at));
    let mut span = LateSpan::root("sensor.batch", SpanKind::Producer, began, &batch.traceparent);
    span.set("sensor", sensor.to_owned());
    span.set("sequence", i64::try_from(batch.sequence).unwrap_or(i64::MAX));
    span.set("records", i64::try_from(batch.records.len()).unwrap_or(i64::MAX));
    span.end_at(at(batch.sent_at.max(batch.cut_at)));
}
