//! The tool that prepares a change for a person to look at.

use crate::{
    change::{Act, Change, Known},
    parts::Moment,
};
use serde_json::{Map, Value, json};

pub(super) const NAME: &str = "preview_link";
pub(super) const DESCRIPTION: &str = "Prepares a change and returns a link to its preview. Nothing is changed before a person confirms it there.";

/// The changes that a model may prepare. Those about people are not among them.
const ACTS: [Act; 9] = [
    Act::Block,
    Act::Throttle,
    Act::Unblock,
    Act::Allow,
    Act::Disallow,
    Act::Acknowledge,
    Act::Resolve,
    Act::Promote,
    Act::Revert,
];
/// Longest argument, in bytes.
const MAX_ARGUMENT: usize = 100;

/// Returns the JSON schema of the parameters.
pub(super) fn parameters() -> Map<String, Value> {
    let schema = json!({
        "type": "object",
        "properties": {
            "act": {
                "enum": ACTS.map(Act::name),
                "description": "What to do. `allow` exempts from all blocks, `disallow` ends that; `promote` and `revert` are for rollouts.",
            },
            "what": {
                "type": "string",
                "description": "An address or prefix, or the id of a decision, an alert or a rollout.",
            },
            "ttl": { "type": "string", "description": "For how long, such as 4h or 7d. Empty: as long as usual." },
            "as": {
                "enum": ["", "real", "false-alarm", "harmless"],
                "description": "What an alert turned out to be, for `resolve`.",
            },
        },
        "required": ["act"],
    });
    schema.as_object().cloned().unwrap_or_default()
}

/// Returns the change to preview.
///
/// Errors: the model may not prepare it, or an argument is not valid.
pub(super) fn prepare(now: Moment, mut arguments: Map<String, Value>) -> Result<Change, &'static str> {
    for argument in arguments.values_mut() {
        // Models write the id of an alert as a number.
        if argument.is_number() {
            *argument = argument.to_string().into();
        }
    }
    let read: Change = serde_json::from_value(arguments.into())
        .map_err(|_| "an argument is not valid: see the parameters of this tool")?;
    if !ACTS.contains(&read.act) {
        return Err("you cannot prepare this: the person has to do it");
    }
    if ["what", "ttl", "as"].map(|name| read.get(name)).iter().any(|argument| argument.len() > MAX_ARGUMENT) {
        return Err("an argument is too long");
    }
    // The reason in the audit trail is that of the person.
    let change = Change::new(read.act, &read.what).with("ttl", read.get("ttl")).with("as", read.get("as"));
    if change.what.trim().is_empty() {
        return Err("`what` is missing");
    }
    change
        .request(&Known::default(), now)
        .map_err(|_| "`ttl` is no duration such as 4h, `what` is no address or id, or `as` is missing")?;
    Ok(change)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn link(arguments: Value) -> Option<String> {
        let Value::Object(arguments) = arguments else { panic!("no object") };
        prepare(Moment(1_700_000_000_000_000), arguments).ok().map(|change| change.preview_link())
    }

    #[test]
    fn a_model_prepares_changes_without_a_reason_of_its_own() {
        let block = json!({ "act": "block", "what": "203.0.113.7", "ttl": "4h", "reason": "I say so" });
        assert_eq!(link(block).unwrap(), "/ui/preview?act=block&what=203.0.113.7&ttl=4h");
        let resolve = json!({ "act": "resolve", "what": 7, "as": "real" });
        assert_eq!(link(resolve).unwrap(), "/ui/preview?act=resolve&what=7&as=real");
    }

    #[test]
    fn a_model_prepares_nothing_about_people_and_nothing_incomplete() {
        for refused in [
            json!({ "act": "add-person", "what": "mallory", "as": "admin:owner" }),
            json!({ "act": "set-role", "what": "alice", "as": "admin:owner" }),
            json!({ "act": "silence", "what": "port_scan", "ttl": "3d" }),
            json!({ "act": "delete", "what": "203.0.113.7" }),
            json!({ "act": "block" }),
            json!({ "act": "resolve", "what": "7" }),
            json!({ "act": "resolve", "what": "x", "as": "real" }),
            json!({ "act": "block", "what": "203.0.113.7", "ttl": "soon" }),
            json!({ "act": "block", "what": "1".repeat(1_000_000) }),
            json!({ "what": ["203.0.113.7"] }),
            json!({}),
        ] {
            assert!(link(refused.clone()).is_none(), "{refused}");
        }
    }
}
