//! Reports to sensors which of their batches led to a decision, so that they export the spans of its trace.
//!
//! Invariant: reporting never waits. If a report is lost, only a span is missing.

use netguard_judge::BatchId;
use netguard_proto::{
    peer::{self, ForwardAck},
    v1::{SensorInstruction, sensor_instruction},
};
use std::{
    collections::HashMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};
use tokio::sync::mpsc::{Sender, WeakSender};
use tonic::Status;

/// From this number of streams on, those that have ended are removed.
const CLEAN_UP_AT: usize = 64;

/// The streams to sensors and peers. Clones share the same table.
#[derive(Debug, Clone, Default)]
pub(crate) struct TraceFeedback {
    streams: Arc<Mutex<FeedbackStreams>>,
}

#[derive(Debug, Default)]
struct FeedbackStreams {
    sensors: HashMap<Arc<str>, SensorStream>,
    clean_at: usize,
    /// Streams to the coordinators that forward evidence to this one.
    peers: Vec<WeakSender<Result<ForwardAck, Status>>>,
}

#[derive(Debug)]
struct SensorStream {
    epoch: u64,
    stream: WeakSender<Box<Result<SensorInstruction, Status>>>,
}

impl TraceFeedback {
    /// Adds a sensor's stream, which replaces its last one.
    pub(crate) fn add_sensor(
        &self,
        id: Arc<str>,
        epoch: u64,
        stream: &Sender<Box<Result<SensorInstruction, Status>>>,
    ) {
        let mut streams = self.lock_streams();
        if streams.sensors.len() >= streams.clean_at {
            streams.sensors.retain(|_, sensor| sensor.stream.strong_count() > 0);
            streams.clean_at = CLEAN_UP_AT.max(2 * streams.sensors.len());
        }
        streams.sensors.insert(id, SensorStream { epoch, stream: stream.downgrade() });
    }

    /// Adds the stream of acknowledgements to a coordinator that forwards evidence.
    pub(crate) fn add_peer(&self, acks: &Sender<Result<ForwardAck, Status>>) {
        let mut streams = self.lock_streams();
        streams.peers.retain(|peer| peer.strong_count() > 0);
        streams.peers.push(acks.downgrade());
    }

    /// Reports a batch to its sensor if that is connected here, or otherwise to all coordinators that forward evidence.
    pub(crate) fn report(&self, batch: &BatchId) {
        if self.report_to_sensor(&batch.sensor, batch.epoch, batch.sequence) {
            return;
        }
        let BatchId { sensor, epoch, sequence } = batch;
        let decided = peer::BatchId { sensor_id: sensor.to_string(), epoch: *epoch, sequence: *sequence };
        let report = ForwardAck { decided: Some(decided), ..ForwardAck::default() };
        for peer in self.lock_streams().peers.iter().filter_map(WeakSender::upgrade) {
            let _ = peer.try_send(Ok(report.clone()));
        }
    }

    /// Reports a batch to its sensor. Returns whether the sensor is connected here.
    pub(crate) fn report_to_sensor(&self, id: &str, epoch: u64, sequence: u64) -> bool {
        let stream = {
            let streams = self.lock_streams();
            let sensor = streams.sensors.get(id).filter(|sensor| sensor.epoch == epoch);
            sensor.and_then(|sensor| sensor.stream.upgrade())
        };
        let Some(stream) = stream else { return false };
        let of = Some(sensor_instruction::Of::Decided(sequence));
        let _ = stream.try_send(Box::new(Ok(SensorInstruction { of, ..Default::default() })));
        true
    }

    fn lock_streams(&self) -> MutexGuard<'_, FeedbackStreams> {
        self.streams.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::sync::mpsc;

    fn batch(sensor: &str, epoch: u64) -> BatchId {
        BatchId { sensor: sensor.into(), epoch, sequence: 7 }
    }

    #[test]
    fn batches_are_reported_through_the_coordinator_of_their_sensor() {
        let (owner, other) = (TraceFeedback::default(), TraceFeedback::default());
        let (here, mut at_owner) = mpsc::channel(4);
        let (there, mut at_other) = mpsc::channel(4);
        owner.add_sensor("a".into(), 1, &here);
        other.add_sensor("b".into(), 1, &there);
        let (acks, mut forwarded) = mpsc::channel(4);
        owner.add_peer(&acks);

        owner.report(&batch("a", 1));
        let received = at_owner.try_recv().unwrap().unwrap().of;
        assert_eq!(received, Some(sensor_instruction::Of::Decided(7)));
        assert!(forwarded.try_recv().is_err(), "other coordinators get no report");

        owner.report(&batch("b", 1));
        let decided = forwarded.try_recv().unwrap().unwrap().decided.unwrap();
        assert!(other.report_to_sensor(&decided.sensor_id, decided.epoch, decided.sequence));
        assert!(at_other.try_recv().is_ok());
        assert!(!other.report_to_sensor("b", 2, 7), "an earlier run of the sensor had the same number");

        drop((here, there));
        assert!(
            at_owner.try_recv().is_err() && !owner.report_to_sensor("a", 1, 7),
            "an ended stream is not kept open"
        );
    }

    #[test]
    fn ended_streams_are_removed() {
        let decided = TraceFeedback::default();
        for number in 0..1_000 {
            decided.add_sensor(number.to_string().into(), 1, &mpsc::channel(1).0);
        }
        assert!(decided.lock_streams().sensors.len() <= CLEAN_UP_AT);
    }
}
