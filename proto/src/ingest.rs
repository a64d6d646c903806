//! `SensorService` for coordinators, which receive the evidence of a whole fleet, and for programs that
//! simulate one. A batch stays encoded until [`Batch::read`](crate::convert::Batch::read) reads it. On the
//! wire it is the service of `sensor.proto`.

use crate::v1;
use prost::bytes::Bytes;

pub use generated::{
    sensor_service_client::SensorServiceClient,
    sensor_service_server::{SensorService, SensorServiceServer},
};

#[allow(
    missing_debug_implementations,
    unreachable_pub,
    clippy::all,
    clippy::unwrap_used,
    reason = "generated"
)]
mod generated {
    tonic::include_proto!("netguard.v1.SensorService");
}

/// The response header without which sensors of 0.5.0 ignore their credit.
pub const CREDITS_HEADER: &str = "netguard-credits";

/// Returns the credit that an encoded batch costs. A message takes as much time as about 512 bytes of records.
#[must_use]
pub const fn cost(batch: &[u8]) -> u64 {
    batch.len() as u64 + 512
}

/// A [`v1::SensorMessage`] whose batch stays encoded.
#[derive(Clone, PartialEq, prost::Message)]
pub struct SensorMessage {
    #[prost(oneof = "Of", tags = "1, 2, 3, 4, 5, 6, 7, 8, 9")]
    pub of: Option<Of>,
}

/// The content of a [`SensorMessage`].
#[derive(Clone, PartialEq, prost::Oneof)]
pub enum Of {
    #[prost(message, tag = "1")]
    Hello(v1::SensorHello),
    /// An encoded [`v1::EvidenceBatch`].
    #[prost(bytes = "bytes", tag = "2")]
    Batch(Bytes),
    #[prost(message, tag = "3")]
    Flows(v1::FlowWindow),
    #[prost(message, tag = "4")]
    Content(v1::ContentReport),
    #[prost(message, tag = "5")]
    Logs(v1::LogReport),
    #[prost(message, tag = "6")]
    Decoy(v1::DecoyReport),
    #[prost(message, tag = "7")]
    Samples(v1::Samples),
    #[prost(message, tag = "8")]
    Packets(v1::PacketsChunk),
    #[prost(message, tag = "9")]
    Totals(v1::EvidenceTotals),
}
