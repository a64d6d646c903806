//! Writes listed content as a response.

use super::{ListedContent, SensorContent};
use crate::service::to_u32;
use netguard_proto::v1;

impl From<SensorContent> for v1::SensorContent {
    fn from(content: SensorContent) -> Self {
        let SensorContent { sensor, used } = content;
        Self { sensor, used: used.map(Into::into), reads_content: true }
    }
}

impl From<ListedContent> for v1::Content {
    fn from(listed: ListedContent) -> Self {
        let mut content = Self::from(&listed.item);
        for version in &mut content.versions {
            version.sensors = listed.users.get(&version.version).copied().unwrap_or_default();
        }
        let sensors = listed.sensors.into_iter().map(Into::into).collect();
        Self {
            sensors,
            more_sensors: to_u32(listed.more_sensors),
            failing: listed.failing,
            problems: listed.problems,
            ..content
        }
    }
}
