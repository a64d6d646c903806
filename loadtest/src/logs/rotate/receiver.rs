//! A mock coordinator that adds up the lines that a sensor found in logs. A batch counts once, however often it
//! arrives, as at a real one.

use anyhow::Context;
use arc_swap::ArcSwap;
use netguard_cluster::{
    authority::Authorities,
    setup::{client_identity, own_identities},
};
use netguard_core::identity::Role;
use netguard_daemon::server;
use netguard_proto::{
    MAX_MESSAGE_BYTES,
    v1::{
        Credit, EvidenceBatch, SensorInstruction, SensorMessage, Subject, sensor_instruction, sensor_message,
        sensor_service_server::{SensorService, SensorServiceServer},
        subject,
    },
};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::{Ipv4Addr, SocketAddr},
    path::Path,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};
use tokio::{sync::mpsc, task::JoinHandle};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status, Streaming};

const CLUSTER: &str = "lab";
/// Acknowledgements that may wait for the connection.
const WAITING: usize = 16;

/// The running mock. Dropping it closes its port.
#[derive(Debug)]
pub(super) struct Receiver {
    counts: LineCounts,
    server: JoinHandle<Result<(), tonic::transport::Error>>,
}

impl Receiver {
    /// Listens at `address`, and creates the identity of a sensor that connects there.
    pub(super) async fn start(address: SocketAddr, sensor_identity: &Path) -> anyhow::Result<Self> {
        let authorities = Authorities::create(CLUSTER)?;
        let (own, _) = own_identities(&authorities, CLUSTER, 1)?;
        client_identity(&authorities, CLUSTER, Role::Sensor, "host-1")?.store(sensor_identity)?;
        let tls = server::server_config(&own, &own.ca_pem, true)?;
        let listener = server::bind(address).await.with_context(|| format!("cannot listen on {address}"))?;
        let incoming = server::incoming(listener, Arc::new(ArcSwap::from_pointee(tls)));
        let counts = LineCounts::default();
        let service = SensorServiceServer::new(counts.clone()).max_decoding_message_size(MAX_MESSAGE_BYTES);
        let server = tokio::spawn(server::grpc().add_service(service).serve_with_incoming(incoming));
        Ok(Self { counts, server })
    }

    /// Returns the number of lines that were counted for each source.
    pub(super) fn lines(&self) -> BTreeMap<Ipv4Addr, u64> {
        self.counts.lock().lines.clone()
    }
}

impl Drop for Receiver {
    fn drop(&mut self) {
        self.server.abort();
    }
}

/// The lines received so far. Clones share the same data.
#[derive(Debug, Clone, Default)]
struct LineCounts(Arc<Mutex<Received>>);

#[derive(Debug, Default)]
struct Received {
    /// The epoch and sequence number of each batch.
    batches: BTreeSet<(u64, u64)>,
    lines: BTreeMap<Ipv4Addr, u64>,
}

impl LineCounts {
    fn lock(&self) -> MutexGuard<'_, Received> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Counts and acknowledges all batches of a connection.
    async fn receive(
        self,
        mut messages: Streaming<SensorMessage>,
        instructions: mpsc::Sender<Result<SensorInstruction, Status>>,
    ) {
        let (mut epoch, mut credit) = (0, Credit { limit: u64::MAX, ..Credit::default() });
        while let Ok(Some(message)) = messages.message().await {
            match message.of {
                Some(sensor_message::Of::Hello(hello)) => {
                    (epoch, credit.acknowledged) = (hello.epoch, hello.settled());
                }
                Some(sensor_message::Of::Batch(batch)) => {
                    self.lock().add(epoch, &batch);
                    credit.batches += 1;
                    (credit.acknowledged, credit.judged) = (batch.sequence, batch.records.len() as u64);
                }
                _ => continue,
            }
            let of = Some(sensor_instruction::Of::Credit(credit.clone()));
            let instruction =
                SensorInstruction { of, reads_all_subjects: true, ..SensorInstruction::default() };
            if instructions.send(Ok(instruction)).await.is_err() {
                return;
            }
        }
    }
}

impl Received {
    fn add(&mut self, epoch: u64, batch: &EvidenceBatch) {
        if !self.batches.insert((epoch, batch.sequence)) {
            return;
        }
        for record in &batch.records {
            // A line that matches several rules counts once.
            let lines = record.logs.iter().map(|summary| summary.lines).max().unwrap_or(0);
            if let Some(source) = source(record.subject.as_ref())
                && lines > 0
            {
                *self.lines.entry(source).or_default() += lines;
            }
        }
    }
}

fn source(subject: Option<&Subject>) -> Option<Ipv4Addr> {
    let Some(subject::Of::Source(address)) = &subject?.of else { return None };
    let address: [u8; 4] = address.as_slice().try_into().ok()?;
    Some(address.into())
}

impl SensorService for LineCounts {
    type StreamEvidenceStream = ReceiverStream<Result<SensorInstruction, Status>>;

    async fn stream_evidence(
        &self,
        request: Request<Streaming<SensorMessage>>,
    ) -> Result<Response<Self::StreamEvidenceStream>, Status> {
        let (instructions, outgoing) = mpsc::channel(WAITING);
        tokio::spawn(self.clone().receive(request.into_inner(), instructions));
        Ok(Response::new(ReceiverStream::new(outgoing)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_proto::v1::{EvidenceRecord, LogSummary};

    #[test]
    fn a_batch_that_arrives_again_counts_once() {
        let summary = |rule: &str| LogSummary { rule: rule.to_owned(), lines: 3, ..LogSummary::default() };
        let record = EvidenceRecord {
            subject: Some(Subject { of: Some(subject::Of::Source(vec![192, 0, 2, 1])) }),
            logs: vec![summary("one"), summary("other")],
            ..EvidenceRecord::default()
        };
        let batch = EvidenceBatch { sequence: 7, records: vec![record], ..EvidenceBatch::default() };
        let mut received = Received::default();
        for epoch in [1, 1, 2] {
            received.add(epoch, &batch);
        }
        assert_eq!(received.lines, [(Ipv4Addr::new(192, 0, 2, 1), 6)].into());
    }
}
