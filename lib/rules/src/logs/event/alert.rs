//! The alert that postoverflows process.

use super::Event;

/// An overflow of a rule, as postoverflows see it in `evt.Overflow.Alert`.
#[derive(Debug, Clone, Default)]
pub struct Alert {
    /// The name of the rule, such as `crowdsecurity/ssh-bf`.
    pub scenario: String,
    /// Whether a decision may follow.
    pub remediation: bool,
    /// The type of `value`: `Ip`, `Range`, or a scope that the rule names.
    pub scope: String,
    /// The subject of a possible decision.
    pub value: String,
    /// The address of the source, or an empty text.
    pub ip: String,
    /// The network of the source, or an empty text.
    pub range: String,
    /// The last events that were counted.
    pub events: Vec<Event>,
}
