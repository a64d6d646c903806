//! The change that an event makes to the list of decisions, for stores that have this list as keys and values.

use super::{Unsendable, fields::EventFields};
use netguard_core::time::Timestamp;

/// A decision that begins, changes or ends. There is at most one with the same verb and target at a time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DecisionChange<'a> {
    pub(crate) verb: &'a str,
    pub(crate) target: &'a str,
    /// When the decision expires, or `None` if it has ended.
    pub(crate) until: Option<Timestamp>,
}

impl<'a> DecisionChange<'a> {
    /// Returns the change of an event, or `None` if the event changes nothing: most types, and simulated decisions.
    ///
    /// Errors: a decision without a verb, a target or an end.
    pub(crate) fn of(fields: &'a EventFields<'a>) -> Result<Option<Self>, Unsendable> {
        let inner = fields.inner();
        let begins = match fields.event_type() {
            "decision" if !inner.simulated => true,
            "unblock" if !inner.simulated => false,
            // A longer block of all ports may have the same key, which otherwise ends by its own time.
            "expire" if inner.ports.is_some() => return Ok(None),
            // Simulated decisions are only counted when they expire.
            "expire" if inner.verb.is_some() => false,
            _ => return Ok(None),
        };
        let missing = |what: &str| Unsendable(format!("the decision has no {what}"));
        let verb = inner.verb.as_deref().ok_or_else(|| missing("verb"))?;
        let target = inner.target.as_deref().ok_or_else(|| missing("target"))?;
        let until = if begins { Some(fields.expires_at().ok_or_else(|| missing("end"))?) } else { None };
        Ok(Some(Self { verb, target, until }))
    }
}

#[cfg(test)]
mod tests {
    use super::{super::samples, *};
    use serde_json::{Value, json};

    fn change(event_type: &str, netguard: &Value) -> Result<Option<(String, Option<u64>)>, Unsendable> {
        let event = samples::event(event_type, netguard);
        let fields = EventFields::of(&event)?;
        let change = DecisionChange::of(&fields)?;
        Ok(change.map(|change| {
            (format!("{} {}", change.verb, change.target), change.until.map(Timestamp::as_secs))
        }))
    }

    #[test]
    fn decisions_begin_and_end() {
        let decision = json!({ "verb": "block", "target": "192.0.2.7", "expires_at": "2026-01-01T12:10:00.000000+0000" });
        let until = Some(1_767_269_400);
        assert_eq!(change("decision", &decision), Ok(Some(("block 192.0.2.7".into(), until))));
        assert_eq!(change("unblock", &decision), Ok(Some(("block 192.0.2.7".into(), None))));
        assert_eq!(change("expire", &decision), Ok(Some(("block 192.0.2.7".into(), None))));
        assert_eq!(change("enforced", &decision), Ok(None));
        assert!(change("decision", &json!({ "verb": "block", "target": "192.0.2.7" })).is_err());
    }

    #[test]
    fn simulated_decisions_are_not_in_the_list() {
        let simulated = json!({ "verb": "block", "target": "192.0.2.7", "simulated": true });
        assert_eq!(change("decision", &simulated), Ok(None));
        assert_eq!(change("unblock", &simulated), Ok(None));
        assert_eq!(
            change("expire", &json!({ "simulated_decisions": 2, "allowlist": 0, "tokens": 0 })),
            Ok(None)
        );
    }
}
