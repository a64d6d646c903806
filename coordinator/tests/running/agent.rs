//! The stream of a sensor or decoy.

use crate::cluster::{Cluster, TIMEOUT, connect};
use netguard_cluster::wall_clock::now;
use netguard_coordinator::app::Running;
use netguard_core::{evidence::EvidenceRecord, net::Prefix};
use netguard_proto::v1::{
    self, sensor_instruction::Of as Instruction, sensor_message::Of as Message,
    sensor_service_client::SensorServiceClient,
};
use netguard_testkit::waiting::until;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Streaming;

pub(crate) const HOST: [u8; 4] = [198, 18, 0, 1];

pub(crate) struct Agent {
    messages: mpsc::Sender<v1::SensorMessage>,
    pub(crate) instructions: Streaming<v1::SensorInstruction>,
    pub(crate) sequence: u64,
}

impl Agent {
    /// Joins with a token. Sensor and decoy have the same name, as on a single host.
    pub(crate) async fn join(cluster: &Cluster, role: &str) -> Self {
        Self::join_at(cluster, &cluster.running, role, "nas").await
    }

    pub(crate) async fn join_at(cluster: &Cluster, node: &Running, role: &str, name: &str) -> Self {
        let identity = cluster.enrol(role, name).await;
        until("the node knows the agent", async || {
            node.consensus.ledger().agent(role.parse().unwrap(), name).map(drop)
        })
        .await;
        let hello = v1::SensorHello {
            sensor_id: name.into(),
            epoch: rand::random(),
            networks: vec![Prefix::containing(HOST.into(), 24).into()],
            ..Default::default()
        };
        let (messages, outgoing) = mpsc::channel(4);
        let mut client = SensorServiceClient::new(connect(&identity, &node.agents.to_string()).await);
        let instructions = client.stream_evidence(ReceiverStream::new(outgoing)).await.unwrap().into_inner();
        let agent = Self { messages, instructions, sequence: 0 };
        agent.send(Message::Hello(hello)).await;
        agent
    }

    pub(crate) async fn send(&self, message: Message) {
        self.messages.send(v1::SensorMessage { of: Some(message) }).await.unwrap();
    }

    /// Returns the instructions up to the wanted one.
    pub(crate) async fn receive(&mut self, is_wanted: impl Fn(&Instruction) -> bool) -> Vec<Instruction> {
        let mut all = Vec::new();
        while !all.last().is_some_and(&is_wanted) {
            let next = tokio::time::timeout(TIMEOUT, self.instructions.message()).await;
            all.extend(next.unwrap_or_else(|_| panic!("only {all:?}")).unwrap().unwrap().of);
        }
        all
    }

    /// Sends a batch, and waits until it is judged.
    pub(crate) async fn report(
        &mut self,
        records: Vec<EvidenceRecord>,
        events: Vec<v1::AgentEvent>,
    ) -> Vec<Instruction> {
        self.sequence += 1;
        let (sequence, records) = (self.sequence, records.into_iter().map(Into::into).collect());
        self.send(Message::Batch(v1::EvidenceBatch {
            sequence,
            cut_at: now().as_micros(),
            records,
            events,
            ..Default::default()
        }))
        .await;
        self.receive(|it| matches!(it, Instruction::Credit(credit) if credit.acknowledged == sequence)).await
    }
}
