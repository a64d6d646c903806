//! Tests that log lines about a request or a proposal belong to its trace.

use crate::cluster::{Cluster, eventually};
use netguard_core::{
    evidence::{EvidenceRecord, Fact},
    subject::Subject,
    time::Timestamp,
};
use netguard_proto::{
    convert::{Batch, Hello},
    v1::{
        AllowlistEntry, BlockRequest, SensorMessage, sensor_message,
        sensor_service_client::SensorServiceClient,
    },
};
use std::{
    collections::BTreeSet,
    io,
    sync::{Arc, Mutex},
    time::SystemTime,
};

const ALLOWED: &str = "198.51.100.7";

#[derive(Clone, Default)]
struct LogOutput(Arc<Mutex<Vec<u8>>>);

impl io::Write for LogOutput {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().unwrap().extend(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl LogOutput {
    /// Returns the first line that contains this text.
    fn line(&self, words: &str) -> Option<String> {
        let written = String::from_utf8(self.0.lock().unwrap().clone()).unwrap();
        written.lines().find(|line| line.contains(words)).map(str::to_owned)
    }
}

/// Returns evidence of a scan of thirty ports by [`ALLOWED`].
fn scan() -> Batch {
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap();
    let at = Timestamp::default().saturating_add(since);
    let mut record = EvidenceRecord::new(Subject::Source(ALLOWED.parse().unwrap()), at, at);
    record.counters.add(Fact::Attempt, 30);
    record.counters.add(Fact::Refused, 30);
    (1..=30).for_each(|port| record.failed_ports.insert_port(port));
    record.add_destination("10.0.0.1".parse().unwrap());
    Batch { sequence: 1, cut_at: at, sent_at: Some(at), records: vec![record], ..Batch::default() }
}

/// The test uses one thread, so that it receives all log lines of the coordinator except the judge's.
#[tokio::test]
async fn refusals_are_logged_in_their_trace() {
    let output = LogOutput::default();
    let writer = output.clone();
    let log = tracing_subscriber::fmt().with_ansi(false).with_writer(move || writer.clone()).finish();
    let _log = tracing::subscriber::set_default(log);
    let cluster = Cluster::start().await;
    let mut owner = cluster.owner().await;
    let allow = AllowlistEntry { prefix: ALLOWED.into(), reason: "ours".into(), ..Default::default() };
    owner.add_allowlist(allow).await.unwrap();

    let block = BlockRequest { prefix: ALLOWED.into(), reason: "test".into(), ..Default::default() };
    owner.block(block).await.unwrap_err();
    let line = output.line("refused: ").unwrap();
    assert!(line.contains("admin.write{action=\"block\""), "{line}");

    let hello = Hello {
        sensor_id: "web-1".into(),
        epoch: 1,
        version: "test".into(),
        networks: vec!["10.0.0.0/8".parse().unwrap()],
        addresses: vec![],
        log_hosts: vec![],
        interfaces: vec!["eth0".into()],
        conditions: BTreeSet::new(),
    };
    let messages = [sensor_message::Of::Hello(hello.into()), sensor_message::Of::Batch(scan().into())];
    let messages = messages.map(|of| SensorMessage { of: Some(of) });
    let sensor = cluster.enrol("sensor", "web-1").await;
    let mut client = SensorServiceClient::new(cluster.connect(&sensor).await);
    let _instructions = client.stream_evidence(tokio_stream::iter(messages)).await.unwrap();
    let held_back = "the ledger refused a proposal";
    eventually("the proposal is held back", || async { output.line(held_back).is_some() }).await;
    let line = output.line(held_back).unwrap();
    assert!(line.contains("coordinator.propose{decision="), "{line}");
}
