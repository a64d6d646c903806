//! Simulated sensors and responders that use the real protocol.

use super::cluster::{Cluster, IDENTITY, TIMEOUT};
use netguard_cluster::wall_clock::now;
use netguard_core::{
    decision::{Target, Verb},
    evidence::{EvidenceRecord, Fact},
    rollout::{Hold, RolloutId},
    subject::Subject,
    time::Timestamp,
    trace::TraceParent,
};
use netguard_ledger::{Change, Entry, SetDigest};
use netguard_proto::{
    convert::{self, Batch, Hello},
    v1::{
        self, push, responder_service_client::ResponderServiceClient, sensor_instruction, sensor_message,
        sensor_service_client::SensorServiceClient,
    },
};
use std::{
    collections::{BTreeMap, BTreeSet},
    convert::Infallible,
    net::IpAddr,
    time::Duration,
};
use tokio::{sync::mpsc, time::timeout};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Status, Streaming};

pub(super) fn identified<T>(message: T, identity: &str) -> Request<T> {
    let mut request = Request::new(message);
    request.metadata_mut().insert(IDENTITY, identity.parse().unwrap());
    request
}

pub(super) struct Sensor {
    pub(super) sender: mpsc::Sender<v1::SensorMessage>,
    instructions: Streaming<v1::SensorInstruction>,
    sequence: u64,
    /// Batches that led to a decision, according to the coordinator.
    decided: Vec<u64>,
}

pub(super) fn hello(id: &str) -> Hello {
    Hello {
        sensor_id: id.into(),
        epoch: 7,
        version: "test".into(),
        networks: vec!["10.0.0.0/8".parse().unwrap()],
        addresses: vec![],
        log_hosts: vec![],
        interfaces: vec!["eth0".into()],
        conditions: BTreeSet::new(),
    }
}

/// Returns evidence of a scan: one refused connection attempt for each port.
pub(super) fn scan(source: IpAddr, ports: std::ops::Range<u16>) -> EvidenceRecord {
    let at = now();
    let start = at.saturating_sub(Duration::from_millis(100));
    let mut record = EvidenceRecord::new(Subject::Source(source), start, at);
    record.counters.add(Fact::Attempt, u64::from(ports.end - ports.start));
    record.counters.add(Fact::Refused, u64::from(ports.end - ports.start));
    ports.for_each(|port| record.failed_ports.insert_port(port));
    record.failed_hosts.insert_address("10.0.0.1".parse().unwrap());
    record.add_destination("10.0.0.1".parse().unwrap());
    record
}

impl Sensor {
    pub(super) async fn connect(cluster: &Cluster, node: u64, id: &str) -> Self {
        Self::connect_as(cluster, node, &format!("sensor/{id}"), hello(id)).await
    }

    pub(super) async fn connect_as(cluster: &Cluster, node: u64, identity: &str, hello: Hello) -> Self {
        Self::connect_raw(cluster, node, identity, hello.into()).await
    }

    pub(super) async fn connect_raw(
        cluster: &Cluster,
        node: u64,
        identity: &str,
        hello: v1::SensorHello,
    ) -> Self {
        let (sender, messages) = mpsc::channel(1024);
        let first = v1::SensorMessage { of: Some(sensor_message::Of::Hello(hello)) };
        sender.send(first).await.unwrap();
        let mut client = SensorServiceClient::new(cluster.channel(node));
        let request = identified(ReceiverStream::new(messages), identity);
        let instructions = client.stream_evidence(request).await.unwrap().into_inner();
        Self { sender, instructions, sequence: 0, decided: Vec::new() }
    }

    /// Sends a batch and returns its sequence number.
    pub(super) async fn send(&mut self, records: Vec<EvidenceRecord>) -> u64 {
        self.sequence += 1;
        self.send_as(self.sequence, records, Some(now())).await
    }

    pub(super) async fn send_as(
        &mut self,
        sequence: u64,
        records: Vec<EvidenceRecord>,
        sent_at: Option<Timestamp>,
    ) -> u64 {
        self.sequence = self.sequence.max(sequence);
        let batch = Batch { sequence, cut_at: now(), sent_at, records, ..Batch::default() };
        self.send_raw(batch.into()).await;
        sequence
    }

    /// Sends a batch with a trace context.
    pub(super) async fn send_traced(&mut self, records: Vec<EvidenceRecord>, trace: &TraceParent) -> u64 {
        self.sequence += 1;
        let (sequence, trace) = (self.sequence, trace.clone());
        let batch =
            Batch { sequence, cut_at: now(), sent_at: Some(now()), records, trace, ..Batch::default() };
        self.send_raw(batch.into()).await;
        sequence
    }

    pub(super) async fn send_raw(&self, batch: v1::EvidenceBatch) {
        let of = Some(sensor_message::Of::Batch(batch));
        self.sender.send(v1::SensorMessage { of }).await.unwrap();
    }

    pub(super) async fn next(&mut self) -> Result<Option<sensor_instruction::Of>, Status> {
        let message =
            timeout(TIMEOUT, self.instructions.message()).await.expect("no instruction was received")?;
        Ok(message.and_then(|message| message.of))
    }

    pub(super) async fn until_acknowledged(&mut self, sequence: u64) {
        loop {
            match self.next().await.unwrap().expect("the stream continues") {
                sensor_instruction::Of::Credit(credit) if credit.acknowledged >= sequence => return,
                sensor_instruction::Of::Decided(sequence) => self.decided.push(sequence),
                _ => {}
            }
        }
    }

    pub(super) async fn until_decided_with(&mut self, sequence: u64) {
        while !self.decided.contains(&sequence) {
            if let sensor_instruction::Of::Decided(reported) =
                self.next().await.unwrap().expect("the stream continues")
            {
                self.decided.push(reported);
            }
        }
    }

    /// Waits for a credit that names the owners, after which a sensor repeats its evidence.
    pub(super) async fn until_resend_requested(&mut self) {
        loop {
            let instruction = self.next().await.unwrap().expect("the stream continues");
            if matches!(instruction, sensor_instruction::Of::Credit(credit) if !credit.owners.is_empty()) {
                return;
            }
        }
    }

    /// Sends these batches again with every request to resend, as a sensor does that retains them.
    pub(super) async fn resend_on_every_request(&mut self, batches: &[(u64, EvidenceRecord)]) -> Infallible {
        loop {
            self.until_resend_requested().await;
            for (sequence, record) in batches {
                self.send_as(*sequence, vec![record.clone()], Some(now())).await;
            }
        }
    }

    /// Returns the status with which the stream ends.
    pub(super) async fn end(&mut self) -> Status {
        loop {
            match self.next().await {
                Ok(Some(_)) => {}
                Ok(None) => panic!("the stream ended without a status"),
                Err(status) => return status,
            }
        }
    }
}

/// A responder that applies what it receives, and fails if a revision is missing.
pub(super) struct Responder {
    pub(super) id: String,
    pushes: Streaming<v1::Push>,
    pub(super) revision: u64,
    pub(super) ledger_id: String,
    pub(super) entries: BTreeMap<(Verb, Target), Entry>,
    pub(super) holds: BTreeMap<RolloutId, Hold>,
    building: Vec<Entry>,
    holds_incoming: Vec<Hold>,
    pub(super) snapshots: usize,
    pub(super) revisions: Vec<u64>,
    pub(super) coordinators: Vec<String>,
}

impl Responder {
    pub(super) async fn subscribe(cluster: &Cluster, node: u64, id: &str) -> Self {
        let pushes = subscribe(cluster, node, id, 0, "").await;
        Self {
            id: id.into(),
            pushes,
            revision: 0,
            ledger_id: String::new(),
            entries: BTreeMap::new(),
            holds: BTreeMap::new(),
            building: vec![],
            holds_incoming: vec![],
            snapshots: 0,
            revisions: vec![],
            coordinators: vec![],
        }
    }

    /// Subscribes again, at the same coordinator or at another one.
    pub(super) async fn resubscribe(&mut self, cluster: &Cluster, node: u64) {
        self.pushes = subscribe(cluster, node, &self.id, self.revision, &self.ledger_id).await;
        self.building.clear();
    }

    pub(super) async fn report(&self, cluster: &Cluster, node: u64, reports: Vec<v1::EnforcementReport>) {
        let mut client = ResponderServiceClient::new(cluster.channel(node));
        let request = identified(tokio_stream::iter(reports), &format!("responder/{}", self.id));
        client.report(request).await.unwrap();
    }

    pub(super) async fn until_revision(&mut self, revision: u64) {
        while self.revision < revision {
            self.receive_one().await;
        }
    }

    /// Returns the status with which the subscription ends.
    pub(super) async fn end(&mut self) -> Status {
        loop {
            match timeout(TIMEOUT, self.pushes.message()).await.expect("nothing was received") {
                Ok(Some(_)) => {}
                Ok(None) => panic!("the stream ended without a status"),
                Err(status) => return status,
            }
        }
    }

    /// Receives messages up to a digest, and checks the digest.
    pub(super) async fn until_digest(&mut self) {
        while !self.receive_one().await {}
    }

    /// Receives one message. Returns whether it was a digest.
    async fn receive_one(&mut self) -> bool {
        let push = timeout(TIMEOUT, self.pushes.message()).await.expect("nothing was received").unwrap();
        let push = push.expect("the stream continues");
        if !push.coordinators.is_empty() {
            self.coordinators = push.coordinators;
        }
        match push.of.unwrap() {
            push::Of::Snapshot(part) => {
                let part = convert::SnapshotPart::try_from(part).unwrap();
                assert!(part.revision >= self.revision, "the revision never decreases");
                self.building.extend(part.entries);
                if self.holds_incoming.is_empty() {
                    self.holds_incoming = part.holds;
                }
                if part.last {
                    let entries = std::mem::take(&mut self.building);
                    let holds = std::mem::take(&mut self.holds_incoming);
                    self.holds = holds.into_iter().map(|hold| (hold.rollout, hold)).collect();
                    self.entries = entries.into_iter().map(|e| ((e.verb, e.target), e)).collect();
                    (self.revision, self.ledger_id) = (part.revision, part.ledger_id);
                    self.snapshots += 1;
                }
                false
            }
            push::Of::Delta(delta) => {
                let delta = convert::Delta::try_from(delta).unwrap();
                assert_eq!(delta.previous, self.revision, "no gap, no repetition");
                for change in delta.changes {
                    match change {
                        Change::Put(entry) => {
                            self.entries.insert((entry.verb, entry.target), entry);
                        }
                        Change::Remove { verb, target } => {
                            self.entries.remove(&(verb, target));
                        }
                        Change::Hold(hold) => {
                            self.holds.insert(hold.rollout, hold);
                        }
                        Change::Release(rollout) => {
                            self.holds.remove(&rollout);
                        }
                        Change::NeverBlock(_)
                        | Change::NeverBlockPut(_)
                        | Change::NeverBlockRemove(_)
                        | Change::ThrottlePerMinute(_) => {}
                    }
                }
                if !delta.more {
                    self.revision = delta.revision;
                    self.revisions.push(delta.revision);
                }
                false
            }
            push::Of::Digest(digest) => {
                let mut own = SetDigest::from_entries(self.entries.values());
                self.holds.values().for_each(|hold| own.insert_hold(hold));
                assert_eq!((digest.revision, digest.count), (self.revision, own.count));
                assert_eq!(digest.hash, own.hash.to_vec());
                true
            }
        }
    }
}

async fn subscribe(
    cluster: &Cluster,
    node: u64,
    id: &str,
    from_revision: u64,
    ledger_id: &str,
) -> Streaming<v1::Push> {
    let request = v1::SubscribeRequest {
        from_revision,
        ledger_id: ledger_id.into(),
        version: "test".into(),
        backend: "memory".into(),
        reads: netguard_proto::PUSH_FORMAT,
        ..v1::SubscribeRequest::default()
    };
    let mut client = ResponderServiceClient::new(cluster.channel(node));
    client.subscribe(identified(request, &format!("responder/{id}"))).await.unwrap().into_inner()
}
