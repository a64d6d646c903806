//! Speaks with a coordinator as a sensor does.

use netguard_core::time::Timestamp;
use netguard_proto::{
    convert::Hello,
    ingest::{Of, SensorMessage, SensorServiceClient},
    v1::SensorInstruction,
};
use std::{collections::BTreeSet, time::SystemTime};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Streaming, transport::Channel};

const EPOCH: u64 = 1;

/// Opens a sensor's stream and sends its hello with these conditions. Returns the sender for batches and the stream of
/// instructions.
pub(crate) async fn open_stream(
    channel: Channel,
    id: &str,
    conditions: BTreeSet<String>,
) -> anyhow::Result<(mpsc::Sender<SensorMessage>, Streaming<SensorInstruction>)> {
    let (batches, stream) = mpsc::channel(16);
    let hello = Hello {
        sensor_id: id.into(),
        epoch: EPOCH,
        version: env!("CARGO_PKG_VERSION").into(),
        networks: vec!["10.0.0.0/8".parse()?],
        addresses: vec![],
        log_hosts: vec![],
        interfaces: vec!["eth0".into()],
        conditions,
    };
    batches.send(SensorMessage { of: Some(Of::Hello(hello.into())) }).await?;
    let mut client = SensorServiceClient::new(channel);
    Ok((batches, client.stream_evidence(ReceiverStream::new(stream)).await?.into_inner()))
}

/// Wraps an encoded batch in a message for the stream.
pub(crate) fn batch_message(batch: Vec<u8>) -> SensorMessage {
    SensorMessage { of: Some(Of::Batch(batch.into())) }
}

pub(crate) fn now() -> Timestamp {
    SystemTime::now().into()
}
