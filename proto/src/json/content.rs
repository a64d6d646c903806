//! Content for sensors: rule packs, indicator sets and models.

use super::format_iso;
use crate::v1;
use netguard_core::content::ContentDigest;
use schemars::JsonSchema;
use serde::Serialize;

shown! {
    /// A pack with its versions, oldest first.
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Content from content: v1::Content {
        pub name: String,
        #[serde(rename = "type")]
        pub content_type: String,
        pub versions: Vec<ContentVersion> = content.versions.into_iter().map(ContentVersion::from).collect(),
        /// The sensors that try the version in the state `canary`.
        pub canaries: Vec<String>,
        /// Number of connected sensors that cannot use the version that they should.
        pub failing: u32,
        /// What is off in the newest version in use, or has less effect than expected, with file and line.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub problems: Vec<String>,
    }
}

shown! {
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct ContentVersion from version: v1::ContentVersion where {
        let digest = <[u8; 32]>::try_from(version.sha256).map(|digest| ContentDigest(digest).to_string());
    } {
        pub version: u64,
        pub sha256: String = digest.unwrap_or_default(),
        pub size: u64,
        pub added_by: String,
        pub added_at: Option<String> = format_iso(version.added_at),
        pub added_at_us: u64 = version.added_at,
        pub state: String,
        pub why: String,
        /// Number of connected sensors that use it.
        pub sensors: u32,
    }
}

shown! {
    /// What one connected sensor uses.
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct SensorContent from sensor: v1::SensorContent where {
        let used = sensor.used.unwrap_or_default();
    } {
        pub sensor: String,
        /// 0 if it uses none.
        pub version: u64 = used.version,
        pub used_for_seconds: u64 = used.used_for / 1_000_000,
        pub problem: String = used.problem,
        /// Always true.
        pub reads_content: bool,
    }
}

shown! {
    /// All packs.
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct ContentList from listed: v1::ListContentsResponse {
        pub contents: Vec<Content> = listed.contents.into_iter().map(Content::from).collect(),
        pub bytes: u64,
        pub max_bytes: u64,
    }
}

/// One pack with the sensors that use it.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ContentDetails {
    #[serde(flatten)]
    pub content: Option<Content>,
    pub sensors: Vec<SensorContent>,
}

impl From<v1::ListContentsResponse> for ContentDetails {
    fn from(listed: v1::ListContentsResponse) -> Self {
        let mut content = listed.contents.into_iter().next();
        let sensors =
            content.as_mut().map(|content| std::mem::take(&mut content.sensors)).unwrap_or_default();
        Self {
            content: content.map(Content::from),
            sensors: sensors.into_iter().map(SensorContent::from).collect(),
        }
    }
}
