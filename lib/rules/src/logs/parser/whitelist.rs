//! Whitelists in parsers and postoverflows.

use super::entry::WhitelistEntry;
use crate::logs::{
    DataFiles, Event, ItemError,
    expression::{Expression, Scope, parse_prefix},
};
use netguard_core::net::Prefix;

/// Conditions for events that no rule counts.
#[derive(Debug, Clone)]
pub(super) struct Whitelist {
    reason: String,
    prefixes: Vec<Prefix>,
    conditions: Vec<Expression>,
}

impl Whitelist {
    pub(super) fn compile(entry: WhitelistEntry, data: &DataFiles) -> Result<Self, ItemError> {
        let address = |text: &String| {
            let address = text.parse().map(Prefix::host);
            address.map_err(|_| ItemError::new(text.as_str(), format!("{text} is no address")))
        };
        let network = |text: &String| {
            let network = parse_prefix(text);
            network.ok_or_else(|| {
                ItemError::new(text.as_str(), format!("{text} is no network such as 192.0.2.0/24"))
            })
        };
        let prefixes = entry.ip.iter().map(address).chain(entry.cidr.iter().map(network));
        let conditions = entry.expression.iter().map(|text| Expression::compile_condition(text, data));
        Ok(Self {
            prefixes: prefixes.collect::<Result<_, _>>()?,
            conditions: conditions.collect::<Result<_, _>>()?,
            reason: entry.reason,
        })
    }

    /// Excludes the event if it meets one of the conditions. Returns whether it does.
    pub(super) fn check(&self, event: &mut Event) -> bool {
        let source = match event.alert() {
            Some(alert) => alert.ip.parse().ok(),
            None => event.source(),
        };
        let scope = Scope::new(event);
        let is_met = source.is_some_and(|source| self.prefixes.iter().any(|prefix| prefix.contains(source)))
            || self.conditions.iter().any(|condition| condition.is_true(&scope));
        if is_met {
            event.whitelist(&self.reason);
        }
        is_met
    }
}
