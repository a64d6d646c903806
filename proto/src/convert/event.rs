//! Events of the stream, with the severity, which is not in their JSON.

use crate::v1;
use netguard_core::event::{EventRecord, InvalidEvent, Severity};

impl TryFrom<&v1::Event> for EventRecord {
    type Error = InvalidEvent;

    fn try_from(wire: &v1::Event) -> Result<Self, InvalidEvent> {
        let record = Self::from_json(&wire.json)?;
        // A newer coordinator may send a severity that this version does not know.
        Ok(match severity(wire.severity()) {
            Some(given) => record.with_severity(given),
            None => record,
        })
    }
}

/// Converts the severity that came with an event. Returns `None` if the sender gave none, or one that this version does
/// not know.
#[must_use]
pub const fn severity(wire: v1::Severity) -> Option<Severity> {
    match wire {
        v1::Severity::Unspecified => None,
        v1::Severity::Informational => Some(Severity::Informational),
        v1::Severity::Notice => Some(Severity::Notice),
        v1::Severity::Warning => Some(Severity::Warning),
        v1::Severity::Error => Some(Severity::Error),
        v1::Severity::Critical => Some(Severity::Critical),
    }
}

impl From<Severity> for v1::Severity {
    fn from(severity: Severity) -> Self {
        match severity {
            Severity::Informational => Self::Informational,
            Severity::Notice => Self::Notice,
            Severity::Warning => Self::Warning,
            Severity::Error => Self::Error,
            Severity::Critical => Self::Critical,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_event_has_the_severity_that_came_with_it() {
        let json = r#"{"timestamp":"2026-01-01T12:00:00.000000+0000","event_type":"quota","netguard":{}}"#;
        for severity in Severity::ALL {
            let wire = v1::Event {
                json: json.to_owned(),
                severity: v1::Severity::from(severity).into(),
                ..v1::Event::default()
            };
            assert_eq!(EventRecord::try_from(&wire).unwrap().severity(), severity);
        }
        let old = v1::Event { json: json.to_owned(), ..v1::Event::default() };
        assert_eq!(EventRecord::try_from(&old).unwrap().severity(), Severity::Informational);
    }
}
