//! What was found about accounts, named hosts and networks.

use super::format_iso;
use crate::v1;
use schemars::JsonSchema;
use serde::Serialize;

shown! {
    /// What reached the score of a decision, but is about something that no firewall can act on.
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Detection from detection: v1::Detection {
        pub detected_at: Option<String> = format_iso(detection.detected_at),
        pub detected_at_us: u64 = detection.detected_at,
        /// Such as `account:alice`, `host:web-1` or `192.0.2.0/24`.
        pub subject: String,
        /// The strongest first.
        pub kinds: Vec<String>,
        /// From 0 to 100.
        pub score: u32,
        pub reason: String,
        pub sensors: Vec<String>,
        /// Some of the addresses that took part.
        pub seen_from: Vec<String>,
        pub first_packet_at: Option<String> = format_iso(detection.first_packet_at),
        pub first_packet_at_us: u64 = detection.first_packet_at,
    }
}

shown! {
    #[derive(Debug, Default, Serialize, JsonSchema)]
    pub struct Detections from response: v1::ListDetectionsResponse {
        /// Newest first.
        pub detections: Vec<Detection> = response.detections.into_iter().map(Detection::from).collect(),
    }
}
