//! Finds what keeps access rules, sites, lists and names from working. Each is one condition for the whole fleet.

use super::{condition, ranges::OUTDATED};
use crate::enforcement::{
    agents::{ComponentCondition, Fleet},
    push::applies_to,
};
use netguard_cluster::wall_clock::now;
use netguard_core::{
    alert::Problem,
    identity::Role,
    net::PublishedList,
    policy::{Mode, Policy, Source},
};
use netguard_ledger::Ledger;
use std::time::Duration;

/// A name may be without an answer for this long.
const PATIENCE: Duration = Duration::from_secs(600);
const OLD_COPY: Duration = Duration::from_secs(365 * 86_400);

pub(super) fn of_ledger(ledger: &Ledger) -> Vec<ComponentCondition> {
    let (policy, access, mut found) = (ledger.policy(), ledger.access(), Vec::new());
    for (name, entry) in &access.names {
        let failure = entry.failure.as_ref().filter(|(since, _)| now().since(*since) >= PATIENCE);
        found.extend(failure.map(|(_, why)| {
            condition(
                format!("allowed name {name}"),
                "allowlist.name_failing",
                format!("{why}; its last addresses stay allowed for a day"),
            )
        }));
    }
    for source in policy.named_sources().into_iter().filter(|it| !access.ranges.contains_key(*it)) {
        let Source::List(name) = source else { continue };
        let what = match PublishedList::named(name) {
            Some(list) if list.addresses.is_empty() => format!(
                "it has no built-in addresses, since anybody can rent some of them: put the ranges from which this CDN \
                 reaches you into a file, run `netguard-admin feeds add {name} FILE --action list`, and renew the lines of \
                 `netguard-admin proxy-config`"
            ),
            Some(list) if list.copied_at.is_some_and(|at| now().since(at) > OLD_COPY) => {
                format!(
                    "its built-in copy is older than a year: `netguard-admin feeds add {name}` keeps it current"
                )
            }
            _ => continue,
        };
        found.push(condition(format!("list {name}"), OUTDATED, what));
    }
    let created_at = access.ranges.values().filter_map(|it| it.created_at).min();
    found.extend(
        super::ranges::check_age(policy, created_at)
            .err()
            .map(|why| condition("database of locations".to_owned(), OUTDATED, why)),
    );
    found
}

pub(super) fn of_fleet(policy: &Policy, fleet: &Fleet) -> Vec<ComponentCondition> {
    let (hosts, mut found) = (|| fleet.connected_as(Role::Responder), Vec::new());
    let rules = || policy.access.iter().filter(|(_, rule)| rule.mode != Mode::Off);
    for (name, rule) in rules().filter(|(_, rule)| rule.mode == Mode::Enforce) {
        let mut own = hosts().filter(|it| applies_to(policy, rule, &it.id)).peekable();
        let is_unused = own.peek().is_none() && hosts().next().is_some();
        let mut problems = own.filter_map(|host| match &host.access {
            Some(report) => report
                .rules
                .iter()
                .find(|it| it.name == *name && !it.problem.is_empty())
                .map(|it| (&host.id, &*it.problem)),
            None => (host.version != env!("CARGO_PKG_VERSION"))
                .then_some((&host.id, "its responder is too old: upgrade it")),
        });
        let what = match (problems.next(), problems.count()) {
            (Some((host, why)), 0) => format!("not in force on {host}: {why}"),
            (Some((host, why)), more) => format!("not in force on {host} and {more} more: {why}"),
            (None, _) if is_unused => {
                "no connected host is in its group: check `groups` in the policy".to_owned()
            }
            (None, _) => continue,
        };
        found.push(condition(format!("access rule {name}"), "access.not_enforced", what));
    }
    let reports: Vec<_> = hosts().filter_map(|it| it.access.as_ref()).collect();
    let usual = |component, kind| condition(component, kind, Problem::describe(kind));
    let needs_proxy = policy.sites.values().any(|it| it.mode != Some(Mode::Off))
        || rules().any(|(_, it)| !it.sites.is_empty() || !it.challenge.is_empty());
    if needs_proxy && !reports.is_empty() && !reports.iter().any(|it| it.answers_sites) {
        found.push(usual("websites".to_owned(), "site.unprotected"));
    }
    for site in reports.iter().flat_map(|it| &it.sites) {
        if policy.sites.get(&site.name).is_some_and(|it| it.mode.is_none_or(|mode| mode == Mode::Enforce)) {
            found.extend(site.busy.then(|| usual(format!("site {}", site.name), "site.busy")));
            found.extend(
                site.many_passes.then(|| usual(format!("challenge of {}", site.name), "site.many_passes")),
            );
        }
    }
    found.sort_by(|a, b| a.0.cmp(&b.0));
    found.dedup();
    found
}
