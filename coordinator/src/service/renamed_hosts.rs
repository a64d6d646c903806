//! Refuses changes by which a host would lose an access rule only because it has another name.

use super::error::ServiceError;
use crate::{enforcement::push::applies_to, single_host};
use netguard_core::policy::Policy;
use netguard_ledger::Ledger;

/// Returns the name and the group of an access rule that applies to a host before a change, and that still exists
/// but does not apply to it afterwards. Each policy comes with the name that the host has in it.
fn lost_rule<'a>(before: (&'a Policy, &str), after: (&Policy, &str)) -> Option<(&'a str, &'a str)> {
    before.0.access.iter().find_map(|(name, rule)| {
        let is_kept = after.0.access.get(name).is_some_and(|kept| kept.group == rule.group);
        let is_lost = is_kept && applies_to(before.0, rule, before.1) && !applies_to(after.0, rule, after.1);
        Some((name.as_str(), rule.group.as_deref().filter(|_| is_lost)?))
    })
}

/// Compares the ledgers before and after a renaming. Groups follow a name that they list, but no pattern can.
///
/// Errors: the host would lose an access rule.
pub(super) fn check_renaming(
    before: &Ledger,
    after: &Ledger,
    name: &str,
    to: &str,
) -> Result<(), ServiceError> {
    let Some((rule, group)) = lost_rule((before.policy(), name), (after.policy(), to)) else { return Ok(()) };
    Err(ServiceError::precondition(format!(
        "as {to}, the host would leave the group {group}, and lose the access rule {rule}: first add {to} to \
         `groups.{group}.names` in the policy"
    )))
}

/// Checks a new policy, with the members of its groups, for a former name of a host, as an older file has it.
///
/// Errors: a group would get the former name back, and the host would lose an access rule.
pub(super) fn check_policy(ledger: &Ledger, policy: &Policy) -> Result<(), ServiceError> {
    for (group, settings) in &policy.groups {
        let Some(current) = ledger.policy().groups.get(group) else { continue };
        for former in settings.names.iter().filter(|name| !current.names.contains(name)) {
            let Some(host) =
                ledger.present_name(former).or_else(|| single_host::present_name(ledger, former))
            else {
                continue;
            };
            if let Some((rule, _)) = lost_rule((ledger.policy(), host), (policy, host)) {
                return Err(ServiceError::precondition(format!(
                    "{former} has the name {host} now, and would lose the access rule {rule}: write {host} into \
                     `groups.{group}.names`"
                )));
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::{identity::Role, time::Timestamp, trace::TraceParent};
    use netguard_ledger::{Actor, Command, HostCommand, Request, RequestId, TokenId};

    fn apply(ledger: &Ledger, commands: impl IntoIterator<Item = Command>) -> Ledger {
        let mut ledger = ledger.clone();
        for command in commands {
            let (index, at) = (ledger.log_index() + 1, Timestamp::from_secs(1_000));
            let (id, trace) = (RequestId(index.into()), TraceParent::default());
            ledger
                .apply(index, &Request { id, at, actor: Actor::Leader(1), trace, command })
                .0
                .outcome
                .unwrap();
        }
        ledger
    }

    fn enrol(token: u64, host: &str) -> [Command; 2] {
        let (id, secret_sha256, certificate_expires_at) =
            (TokenId(token), [1; 32], Timestamp::from_secs(9_000));
        [
            Command::TokenCreate { id, secret_sha256, role: Role::Responder, name: None, ttl_seconds: 60 },
            Command::Enrol { token: id, secret_sha256, agent: host.into(), certificate_expires_at },
        ]
    }

    fn policy(names: &str) -> Policy {
        let rule = "{mode: enforce, group: db, ports: ['6379'], only: [192.0.2.0/24]}";
        serde_norway::from_str(&format!("{{groups: {{db: {{names: {names}}}}}, access: {{redis: {rule}}}}}"))
            .unwrap()
    }

    fn set(names: &str) -> Command {
        Command::PolicyApply { policy: Box::new(policy(names)), base_version: 0 }
    }

    /// Returns the ledgers before and after db-1 gets another name, in a fleet whose group has these names.
    fn renaming(version: u16, names: &str, to: &str) -> (Ledger, Ledger) {
        let initialise = Command::Initialise { cluster: "test".into(), never_block: Vec::new() };
        let start = [initialise, Command::RaiseVersion { to: version }, set(names)];
        let before = apply(&Ledger::new(), start.into_iter().chain(enrol(1, "db-1")));
        let rename = Command::Host { name: "db-1".into(), command: HostCommand::Rename { to: to.into() } };
        let after = apply(&before, [rename]);
        (before, after)
    }

    #[test]
    fn a_renaming_is_refused_if_a_rule_cannot_follow() {
        for (version, names, to, follows) in [
            (8, "[db-1]", "orders", true),
            (8, "[db-*]", "db-2", true),
            (8, "[db-*, orders]", "orders", true),
            (8, "[db-*]", "orders", false),
            (7, "[db-1]", "orders", false),
        ] {
            let (before, after) = renaming(version, names, to);
            match check_renaming(&before, &after, "db-1", to) {
                Ok(()) => assert!(
                    follows && applies_to(after.policy(), &policy(names).access["redis"], to),
                    "{names}"
                ),
                Err(error) => assert!(!follows && error.to_string().contains("access rule redis"), "{error}"),
            }
        }
    }

    #[test]
    fn an_older_file_cannot_take_the_rule_from_the_renamed_host() {
        let check = |ledger: &Ledger, names| check_policy(ledger, &ledger.complete_policy(policy(names)));
        let (_, renamed) = renaming(8, "[db-1]", "orders");
        let with_newcomer = apply(&renamed, enrol(2, "db-1"));
        for ledger in [&renamed, &with_newcomer] {
            let error = check(ledger, "[db-1]").unwrap_err().to_string();
            assert!(
                error.contains("db-1 has the name orders now, and would lose the access rule redis"),
                "{error}"
            );
            assert!(check(ledger, "[db-1, orders]").is_ok() && check(ledger, "[other]").is_ok());
        }
        assert!(check(&apply(&with_newcomer, [set("[db-1, orders]")]), "[db-1]").is_ok(), "moved on purpose");
    }
}
