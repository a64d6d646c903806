//! Content for sensors, and what they report about it.

use super::{ConvertError, at_most, name, text};
use crate::v1;
use netguard_core::content::{
    ContentDigest, ContentItem, ContentVersion, MAX_CONTENT_BYTES, MAX_CONTENTS, UsedContent, WantedContent,
};
use std::time::Duration;

/// Converts the SHA-256 of content.
///
/// Errors: [`ConvertError::Bytes`] if it has not 32 bytes.
pub fn content_digest(field: &'static str, bytes: &[u8]) -> Result<ContentDigest, ConvertError> {
    let digest = bytes.try_into().map(ContentDigest);
    digest.map_err(|_| ConvertError::Bytes { field, len: bytes.len(), takes: "32" })
}

impl TryFrom<v1::WantedContent> for WantedContent {
    type Error = ConvertError;

    fn try_from(wire: v1::WantedContent) -> Result<Self, ConvertError> {
        if !(1..=MAX_CONTENT_BYTES).contains(&wire.size) {
            let takes = "1 byte to 64 MiB";
            return Err(ConvertError::OutOfRange { field: "content.size", value: wire.size, takes });
        }
        Ok(Self {
            name: name("content.name", wire.name)?,
            content_type: name("content.content_type", wire.content_type)?,
            version: wire.version,
            digest: content_digest("content.sha256", &wire.sha256)?,
            size: wire.size,
        })
    }
}

impl From<WantedContent> for v1::WantedContent {
    fn from(wanted: WantedContent) -> Self {
        Self {
            name: wanted.name,
            content_type: wanted.content_type,
            version: wanted.version,
            sha256: wanted.digest.0.to_vec(),
            size: wanted.size,
        }
    }
}

/// What a sensor is to use, in a state of the ledger.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct WantedContents {
    pub ledger_id: String,
    /// Number of changes to the content in this ledger.
    pub changes: u64,
    pub contents: Vec<WantedContent>,
}

impl TryFrom<v1::WantedContents> for WantedContents {
    type Error = ConvertError;

    fn try_from(wire: v1::WantedContents) -> Result<Self, ConvertError> {
        at_most("content.contents", wire.contents.len(), MAX_CONTENTS)?;
        Ok(Self {
            ledger_id: text("content.ledger_id", wire.ledger_id)?,
            changes: wire.changes,
            contents: wire.contents.into_iter().map(WantedContent::try_from).collect::<Result<_, _>>()?,
        })
    }
}

/// What a sensor uses, at most one entry for each name in the ledger.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ContentReport(pub Vec<UsedContent>);

impl TryFrom<v1::ContentReport> for ContentReport {
    type Error = ConvertError;

    fn try_from(wire: v1::ContentReport) -> Result<Self, ConvertError> {
        at_most("content_report.contents", wire.contents.len(), MAX_CONTENTS)?;
        wire.contents.into_iter().map(UsedContent::try_from).collect::<Result<_, _>>().map(Self)
    }
}

impl From<ContentReport> for v1::ContentReport {
    fn from(report: ContentReport) -> Self {
        Self { contents: report.0.into_iter().map(Into::into).collect() }
    }
}

impl TryFrom<v1::UsedContent> for UsedContent {
    type Error = ConvertError;

    fn try_from(wire: v1::UsedContent) -> Result<Self, ConvertError> {
        Ok(Self {
            name: name("used_content.name", wire.name)?,
            version: wire.version,
            used_for: Duration::from_micros(wire.used_for),
            wanted: wire.wanted,
            problem: text("used_content.problem", wire.problem)?,
        })
    }
}

impl From<UsedContent> for v1::UsedContent {
    fn from(used: UsedContent) -> Self {
        Self {
            name: used.name,
            version: used.version,
            used_for: u64::try_from(used.used_for.as_micros()).unwrap_or(u64::MAX),
            wanted: used.wanted,
            problem: used.problem,
        }
    }
}

/// The caller adds the sensors.
impl From<&ContentItem> for v1::Content {
    fn from(item: &ContentItem) -> Self {
        Self {
            name: item.name.clone(),
            content_type: item.content_type.clone(),
            versions: item.versions.iter().map(Into::into).collect(),
            canaries: item.canaries.clone(),
            ..Self::default()
        }
    }
}

impl From<&ContentVersion> for v1::ContentVersion {
    fn from(version: &ContentVersion) -> Self {
        Self {
            version: version.number,
            sha256: version.digest.0.to_vec(),
            size: version.size,
            added_by: version.added_by.clone(),
            added_at: version.added_at.as_micros(),
            state: version.state.name().to_owned(),
            why: version.why.clone(),
            sensors: 0,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_content_for_a_sensor_is_refused() {
        let wanted = WantedContent {
            name: "shop".into(),
            content_type: "web-patterns".into(),
            version: 3,
            digest: ContentDigest([7; 32]),
            size: 1_840,
        };
        let good = v1::WantedContent::from(wanted.clone());
        assert_eq!(WantedContent::try_from(good.clone()), Ok(wanted));
        for bad in [
            v1::WantedContent { name: "../shop".into(), ..good.clone() },
            v1::WantedContent { content_type: String::new(), ..good.clone() },
            v1::WantedContent { sha256: vec![7; 31], ..good.clone() },
            v1::WantedContent { size: u64::MAX, ..good.clone() },
            v1::WantedContent { size: 0, ..good },
        ] {
            assert!(WantedContent::try_from(bad.clone()).is_err(), "{bad:?}");
        }
    }

    #[test]
    fn a_report_is_bounded_and_its_texts_are_escaped() {
        let used =
            v1::UsedContent { name: "shop".into(), problem: "\u{1b}[31m".into(), ..Default::default() };
        let report = ContentReport::try_from(v1::ContentReport { contents: vec![used.clone()] }).unwrap();
        assert!(!report.0[0].problem.contains('\u{1b}'), "{report:?}");
        let too_many = v1::ContentReport { contents: vec![used; MAX_CONTENTS + 1] };
        assert!(matches!(ContentReport::try_from(too_many), Err(ConvertError::TooMany { .. })));
    }
}
