//! Processes batches of evidence and windows of flow summaries: forwards what is valid, and counts what is dropped.

use super::{SensorSession, window::BatchOutcome};
use crate::{
    enforcement::agents::QuarantineChange,
    evidence::{
        ingest::{
            clock::{CLOCK_TOLERANCE, ClockOffset},
            credits::is_small_fleet,
            filter::UNREADABLE_BATCH_ERRORS,
            sequence::SequenceStep,
        },
        routing::SubBatch,
    },
};
use netguard_cluster::wall_clock::now;
use netguard_core::{
    event::{AgentConnection, AgentEvent},
    time::format_rounded,
};
use netguard_proto::{
    convert::{Batch, ConvertError, FlowWindow},
    ingest::cost,
    v1,
};
use prost::Message as _;
use std::{collections::BTreeMap, time::Instant};
use tonic::Status;

/// Time for which invalid evidence shows as a condition. The rarest findings are sent once an hour.
const INVALID_SHOWS_FOR: std::time::Duration = std::time::Duration::from_secs(3_600);

impl SensorSession {
    /// Processes a batch. Delays the sensor if the batch contains nothing usable, or more than the judge can take.
    pub(super) async fn process_batch(&mut self, batch: &[u8]) -> Result<(), Status> {
        let began = Instant::now();
        let mut outcome = BatchOutcome { cost: cost(batch), ..BatchOutcome::default() };
        let filtered = self.filter_batch(batch, &mut outcome);
        let is_usable = matches!(&filtered, Ok(Some(accepted)) if !accepted.records.is_empty());
        // A sensor whose evidence waits for the judge sends more than its share.
        if !is_usable || self.window.is_full() {
            self.shared.throttle.record_excess(&self.sensor, began.elapsed());
            self.shared.throttle.wait(&self.sensor).await;
        }
        let accepted = filtered?;
        // An unreadable batch has cost credit too, so it is acknowledged like any other.
        let records = accepted.as_ref().map_or(0, |accepted| accepted.records.len());
        (outcome.sequence, outcome.judged) = (Batch::sequence_of(batch).unwrap_or(0), records as u64);
        if let Some(place) = self.window.reserve(records, batch.len()).await {
            place.add(
                outcome,
                accepted.map(|accepted| self.shared.router.forward(accepted)).unwrap_or_default(),
            );
        }
        Ok(())
    }

    /// Returns the records of a batch that are to be judged, or `None` if the batch is unreadable.
    fn filter_batch(&mut self, batch: &[u8], outcome: &mut BatchOutcome) -> Result<Option<SubBatch>, Status> {
        self.refresh_networks();
        let shared = self.shared.clone();
        let metrics = &shared.metrics;
        metrics.batches.inc();
        let mut batch = match Batch::read(batch) {
            Ok(batch) => batch,
            Err(malformed @ ConvertError::Malformed) => return Err(malformed.into()),
            Err(error) => {
                metrics.count_dropped("ingest", "batch_malformed", 1);
                tracing::debug!(sensor = %self.sensor, %error, "cannot parse a batch");
                return self.check_error_budget(0, UNREADABLE_BATCH_ERRORS).map(|()| None);
            }
        };
        let step = self.sequence.record(batch.sequence);
        if let SequenceStep::Gap(missing) = step {
            metrics.count_dropped("ingest", "sequence_gap", missing.min(u64::from(u32::MAX)));
            self.losses.add("uplink.sequence_gap", missing);
        }
        batch.refused += self.keep_to_role(&mut batch.records);
        let has_waited = batch.sent_at.is_some_and(|at| at.since(batch.cut_at) > CLOCK_TOLERANCE);
        if self.punctuality.is_delayed(batch.sent_at, now()) {
            batch.sent_at = None;
        }
        let mut filtered = self.filter.filter(&mut batch, now());
        let (valid, invalid) = (filtered.records.len() as u64, batch.refused + filtered.foreign);
        metrics.records.inc_by(valid + invalid + filtered.unconfirmed);
        if batch.refused > 0 {
            metrics.count_dropped("ingest", "record_malformed", batch.refused);
        }
        self.invalid_at.take_if(|at| now().since(*at) >= INVALID_SHOWS_FOR);
        if let Some(error) = &batch.first_refusal
            && self.invalid_at.replace(now()).is_none()
        {
            tracing::warn!(sensor = %self.sensor, refused = batch.refused, %error, "cannot parse some records");
        }
        batch.conditions.extend(self.invalid_at.map(|_| "evidence.invalid".to_owned()));
        batch.conditions.extend(self.check_outcomes(&mut filtered.records));
        if filtered.foreign > 0 {
            metrics.count_dropped("ingest", "not_on_sensors_networks", filtered.foreign);
        }
        if filtered.unconfirmed > 0 {
            outcome.network_not_accepted = filtered.unconfirmed;
            metrics.count_dropped("ingest", "network_not_accepted", filtered.unconfirmed);
            self.losses.add("coordinator.network_not_accepted", filtered.unconfirmed);
        }
        if let Some(offset) = filtered.changed_offset {
            self.report_clock_offset(offset);
        }
        self.connection.record_batch(&batch.losses);
        if !is_small_fleet(shared.sensors()) {
            // In an overload all sensors shed. Their conditions and totals show that without an event every few seconds.
            batch.losses.remove("uplink.retained_full");
        }
        for (what, count) in &batch.losses {
            self.losses.add(what, *count);
        }
        self.losses.report(&self.shared.events, &self.sensor);
        self.set_conditions(&batch.conditions);
        // Evidence from the spool may be from before the host's networks changed.
        let foreign = if has_waited { 0 } else { filtered.foreign };
        self.check_error_budget(valid, batch.refused + foreign)?;
        // Repeated batches may be about networks that the host had before. Such records are dropped, but do not count
        // against the sensor.
        let (foreign, malformed) = if batch.again { (0, 0) } else { (foreign, batch.refused) };
        if self.update_quarantine(foreign, malformed) {
            metrics.count_dropped("ingest", "quarantined", valid);
            self.losses.add("coordinator.quarantined", valid);
            outcome.quarantined = valid;
            filtered.records.clear();
        } else if step != SequenceStep::Repeated {
            self.process_events(&batch.events);
        }
        Ok(Some(SubBatch {
            sensor: self.sensor.clone(),
            epoch: self.epoch,
            sequence: batch.sequence,
            trace: batch.trace,
            records: filtered.records,
        }))
    }

    /// Stores a window of flow summaries, or counts why it was dropped. An invalid window never ends the stream.
    pub(super) fn process_flows(&mut self, wire: v1::FlowWindow) {
        let metrics = &self.shared.metrics;
        if !self.allowance.try_consume(wire.encoded_len()) {
            return metrics.count_dropped("flows", "over_budget", 1);
        }
        let mut window = match FlowWindow::try_from(wire) {
            Ok(window) => window,
            Err(error) => {
                tracing::debug!(sensor = %self.sensor, %error, "cannot parse a window of flow summaries");
                return metrics.count_dropped("flows", "window_malformed", 1);
            }
        };
        let foreign = self.filter.filter_flows(&mut window, now());
        if foreign > 0 {
            metrics.count_dropped("flows", "not_on_sensors_networks", foreign);
        }
        metrics.flow_windows.inc();
        self.shared.summaries.add_window(self.sensor.clone(), window, now());
    }

    /// Records the invalid records of a batch. Returns whether the sensor is quarantined, so that its valid records are
    /// ignored as well.
    fn update_quarantine(&self, foreign: u64, malformed: u64) -> bool {
        let (quarantined, change) = self.connection.record_invalid(foreign, malformed);
        let (event, detail): (fn(AgentConnection) -> AgentEvent, _) = match change {
            None => return quarantined,
            Some(QuarantineChange::Quarantined) => {
                self.shared.metrics.quarantines.inc();
                (
                    AgentEvent::Quarantined,
                    "too many of its records are malformed or about networks of others: its evidence is ignored",
                )
            }
            Some(QuarantineChange::Released) => (
                AgentEvent::Released,
                "it has sent only valid records for some time: its evidence counts again",
            ),
        };
        tracing::warn!(sensor = %self.sensor, "{detail}");
        self.shared.events.emit_agent(event(AgentConnection {
            role: self.role.name().to_owned(),
            agent: self.sensor.to_string(),
            address: self.address.clone(),
            detail: detail.to_owned(),
        }));
        quarantined
    }

    /// Counts the records of a batch. Errors: too many records of the stream were invalid, so it has to be closed.
    fn check_error_budget(&mut self, valid: u64, invalid: u64) -> Result<(), Status> {
        if self.error_budget.count(valid, invalid) {
            return Ok(());
        }
        self.shared.metrics.count_dropped("ingest", "stream_closed_for_abuse", 1);
        tracing::warn!(sensor = %self.sensor, "closed a sensor's stream: most of its records are invalid");
        Err(Status::invalid_argument("most records of this stream are malformed or about networks of others"))
    }

    fn report_clock_offset(&mut self, offset: ClockOffset) {
        self.connection.record_clock(match offset {
            ClockOffset::Within => None,
            ClockOffset::Behind(by) => Some(format!("{} behind", format_rounded(by))),
            ClockOffset::Ahead(by) => Some(format!("{} ahead", format_rounded(by))),
        });
        let detail = match offset {
            ClockOffset::Within => "the sensor's clock is correct again".to_owned(),
            ClockOffset::Behind(by) => {
                format!("the sensor's clock is {by:?} behind; its times are corrected")
            }
            ClockOffset::Ahead(by) => format!("the sensor's clock is {by:?} ahead; its times are corrected"),
        };
        if offset != ClockOffset::Within {
            self.shared.metrics.count_dropped("ingest", "clock_off", 1);
        }
        let clock = BTreeMap::from([("clock.offset".to_owned(), u64::from(offset != ClockOffset::Within))]);
        tracing::warn!(sensor = %self.sensor, detail, "the offset of a sensor's clock has changed: check the host's time synchronisation");
        self.shared.events.emit_loss(&self.sensor, &clock, &detail);
    }
}
