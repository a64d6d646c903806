//! Describes rules for people.

use netguard_core::policy::AccessRule;

const MAX_NAMED: usize = 4;

/// Returns a text such as "only country:DE at port 22".
#[must_use]
pub fn describe(rule: &AccessRule) -> String {
    let verb = match rule {
        _ if !rule.only.is_empty() => "only",
        _ if !rule.deny.is_empty() => "refuses",
        _ => "challenges",
    };
    let targets = some_of(rule.ports.iter().map(|it| format!("port {it}")).chain(rule.sites.clone()));
    let targets = match &*targets {
        "" if rule.challenge.is_empty() => "all TCP ports and websites",
        "" => "all websites",
        named => named,
    };
    let hosts = rule.group.as_ref().map(|group| format!(" of the group {group}")).unwrap_or_default();
    format!("{verb} {} at {targets}{hosts}", some_of(rule.sources().map(ToString::to_string)))
}

fn some_of(mut names: impl Iterator<Item = String>) -> String {
    let named = names.by_ref().take(MAX_NAMED).collect::<Vec<_>>().join(", ");
    match names.count() {
        0 => named,
        more => format!("{named} and {more} more"),
    }
}
