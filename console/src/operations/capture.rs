//! Pauses sensors, and fetches packets from them.

use super::{Context, Failure, Input, cluster::NoFields};
use axum::{
    body::Body,
    response::{IntoResponse as _, Response},
};
use netguard_proto::{
    json::Pauses,
    v1::{self, admin_service_client::AdminServiceClient, preview_request::Change},
};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, de::Error as _};
use tokio_stream::StreamExt as _;
use tonic::Status;

/// The media type of saved packets.
pub(crate) const PCAPNG: &str = "application/x-pcapng";

pub(super) async fn list(context: Context, _: NoFields) -> Result<Pauses, Failure> {
    Ok(context.cluster().list_pauses(v1::ListPausesRequest {}).await?.into_inner().into())
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Setting {
    /// The name of the host.
    #[serde(deserialize_with = "host")]
    name: String,
    /// True pauses its sensor, and false ends the pause.
    paused: bool,
    /// When the pause ends by itself: after an hour by default, and a day at most.
    #[serde(default)]
    for_seconds: u64,
    /// Why, for the audit trail.
    #[serde(default)]
    reason: String,
}

/// Refuses an empty name, which the cluster would take for all sensors.
fn host<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    let name = String::deserialize(deserializer)?;
    if name.is_empty() { Err(D::Error::custom("name a host")) } else { Ok(name) }
}

pub(super) fn set(_: &Context, Setting { name, paused, for_seconds, reason }: Setting) -> Change {
    Change::SetCapture(v1::SetCaptureRequest { sensor: name, paused, seconds: for_seconds, reason })
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Packets {
    /// The name of the host.
    name: String,
    /// Only packets that match, written as for tcpdump.
    #[serde(default)]
    filter: String,
    /// How long: 30 by default, and 300 at most.
    #[serde(default)]
    for_seconds: u32,
    /// The size at which the file ends: 16 MiB by default, and 64 MiB at most.
    #[serde(default)]
    max_bytes: u32,
}

impl Packets {
    /// Answers with the file while it grows. If the capture breaks off, so does the response.
    pub(crate) async fn download(self, mut cluster: AdminServiceClient) -> Result<Response, Status> {
        let Self { name: sensor, filter, for_seconds: seconds, max_bytes } = self;
        let name = sensor.replace(|it: char| !it.is_ascii_alphanumeric(), "-");
        let request = v1::SavePacketsRequest { sensor, filter, seconds, max_bytes };
        let mut chunks = cluster.save_packets(request).await?.into_inner();
        // A refusal by the sensor comes instead of the first chunk.
        let first = chunks.message().await?;
        let data = tokio_stream::iter(first.map(Ok)).chain(chunks).map(|chunk| chunk.map(|chunk| chunk.data));
        let headers = [
            ("content-type", PCAPNG),
            ("content-disposition", &format!("attachment; filename=\"{name}.pcapng\"")),
            // nginx would store the packets in a temporary file.
            ("x-accel-buffering", "no"),
        ];
        Ok((headers, Body::from_stream(data)).into_response())
    }
}

pub(super) fn save(context: Context, input: Input) -> super::Answering {
    Box::pin(async move { Ok(input.parse::<Packets>()?.download(context.cluster()).await?) })
}
