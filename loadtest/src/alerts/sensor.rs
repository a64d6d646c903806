//! Sensors that report conditions and attackers chosen by the lab. Each condition causes an alert of its own kind.

use crate::{
    bench::sensor::{batch_message, now, open_stream},
    fleet::{admin_client::AdminClient, coordinators::agents_address},
    world::{World, benchmark_address},
};
use anyhow::Context;
use netguard_client::enrolment::{EnrollError, enrol_client};
use netguard_core::{
    evidence::{EvidenceRecord, Fact},
    identity::Role,
    subject::Subject,
    time::Timestamp,
    trace::TraceParent,
};
use netguard_daemon::{client, identity::JoinToken};
use netguard_proto::{
    COORDINATOR_SERVER_NAME,
    convert::write_batch,
    ingest::SensorMessage,
    v1::{SensorInstruction, sensor_instruction},
};
use std::{
    collections::BTreeSet,
    net::IpAddr,
    time::{Duration, Instant},
};
use tokio::sync::mpsc;
use tonic::{Streaming, transport::Channel};

/// Number of ports that each attacker tries. 15 are enough for a port scan.
const PORTS: u16 = 40;
/// Attackers in a batch.
const ATTACKERS: u32 = 50;
/// The most batches that are not acknowledged: half of what a coordinator permits for one stream.
const MAX_UNACKNOWLEDGED: u64 = 128;

/// Time limit until a coordinator accepts another enrolment of this host.
const ENROLMENT_TIMEOUT: Duration = Duration::from_secs(30);

/// An enrolled sensor that has a connection to a coordinator.
#[derive(Debug)]
pub(super) struct EnrolledSensor {
    id: String,
    channel: Channel,
}

/// A sensor that reports its conditions as long as this value exists.
pub(super) struct ReportingSensor {
    batches: mpsc::Sender<SensorMessage>,
    instructions: Streaming<SensorInstruction>,
}

impl EnrolledSensor {
    pub(super) async fn enrol(world: &World, admin: &AdminClient, id: &str) -> anyhow::Result<Self> {
        let server = agents_address(world.coordinators.first().context("the world has no coordinators")?);
        let token = admin.token("sensor", id).await?;
        let directory = world.scratch().join(id);
        let deadline = Instant::now() + ENROLMENT_TIMEOUT;
        let identity = loop {
            let token: JoinToken = token.parse()?;
            match enrol_client(&server, token.into(), Role::Sensor, None, &directory).await {
                // After 40 attempts of an address, a coordinator accepts only two a second.
                Err(error) if error.is::<EnrollError>() && Instant::now() < deadline => {
                    tokio::time::sleep(Duration::from_secs(1)).await;
                }
                result => break result?,
            }
        };
        let channel = client::connect(&identity, &server, COORDINATOR_SERVER_NAME).await?;
        Ok(Self { id: id.to_owned(), channel })
    }

    /// Begins to report these conditions.
    pub(super) async fn report(self, conditions: BTreeSet<String>) -> anyhow::Result<ReportingSensor> {
        let (batches, instructions) = open_stream(self.channel, &self.id, conditions).await?;
        Ok(ReportingSensor { batches, instructions })
    }
}

impl ReportingSensor {
    /// Reports port scans of this number of sources, and returns when all reports were acknowledged.
    pub(super) async fn report_attackers(&mut self, attackers: u32) -> anyhow::Result<()> {
        let (mut sent, mut acknowledged) = (0, 0);
        for first in (0..attackers).step_by(ATTACKERS as usize) {
            let (at, numbers) = (now(), first..attackers.min(first + ATTACKERS));
            let records: Vec<_> =
                numbers.map(|number| scan_evidence(benchmark_address(number).into(), at)).collect();
            sent += 1;
            let batch = write_batch(sent, at, &TraceParent::default(), &records);
            self.batches.send(batch_message(batch)).await.context("the coordinator ended the stream")?;
            while sent - acknowledged >= MAX_UNACKNOWLEDGED {
                acknowledged = acknowledged.max(self.acknowledged().await?);
            }
        }
        while acknowledged < sent {
            acknowledged = acknowledged.max(self.acknowledged().await?);
        }
        Ok(())
    }

    /// Waits for an instruction. Returns the number of the acknowledged batch, or 0.
    async fn acknowledged(&mut self) -> anyhow::Result<u64> {
        let instruction = self.instructions.message().await?.context("the coordinator ended the stream")?;
        Ok(match instruction.of {
            Some(sensor_instruction::Of::Credit(credit)) => credit.acknowledged,
            _ => 0,
        })
    }
}

/// Returns the evidence of a source that scans ports.
fn scan_evidence(source: IpAddr, at: Timestamp) -> EvidenceRecord {
    let mut record = EvidenceRecord::new(Subject::Source(source), at, at);
    for port in 1..=PORTS {
        record.counters.add(Fact::Attempt, 1);
        record.counters.add(Fact::Refused, 1);
        record.failed_ports.insert_port(port);
    }
    record.add_destination(IpAddr::from([10, 0, 0, 1]));
    record
}
