//! Finds what keeps access rules, sites, lists and names from working. Each is one condition for the whole fleet.

use super::{
    condition,
    ranges::OUTDATED,
    websites::{Websites, has_foreign_front, named_by},
};
use crate::enforcement::{
    agents::{ComponentCondition, Fleet},
    push::applies_to,
};
use netguard_access::Connection;
use netguard_cluster::wall_clock::now;
use netguard_core::{
    alert::Problem,
    identity::Role,
    net::{PublishedList, Publisher},
    policy::{AccessRule, Mode, Source},
};
use netguard_ledger::Ledger;
use std::time::Duration;

/// A name may be without an answer for this long.
const PATIENCE: Duration = Duration::from_secs(600);
const OLD_COPY_DAYS: u64 = 365;
/// Crawlers get new addresses several times a year.
const OLD_CRAWLERS_DAYS: u64 = 120;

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
                 reaches you into a file, run `netguard feeds add {name} FILE --action list`, and renew the lines of \
                 `netguard proxy-config`"
            ),
            Some(list) if list.age_in_days(now()) > Some(OLD_COPY_DAYS) => {
                format!(
                    "its built-in copy is older than a year: `netguard feeds add {name}` keeps it current"
                )
            }
            _ => continue,
        };
        found.push(condition(format!("list {name}"), OUTDATED, what));
    }
    let mut enforced = policy.access.values().filter(|rule| rule.mode == Mode::Enforce);
    let advice = enforced.find_map(|rule| advise_on_crawlers(ledger, rule, OLD_CRAWLERS_DAYS));
    found.extend(advice.map(|what| condition("lists of search engines".to_owned(), OUTDATED, what)));
    let created_at = access.ranges.values().filter_map(|it| it.created_at).min();
    found.extend(
        super::ranges::check_age(policy, created_at)
            .err()
            .map(|why| condition("database of locations".to_owned(), OUTDATED, why)),
    );
    found
}

pub(super) fn of_fleet(ledger: &Ledger, fleet: &Fleet) -> Vec<ComponentCondition> {
    let policy = ledger.policy();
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
    if !reports.is_empty() {
        found.extend(of_websites(ledger, &Websites::of(policy, hosts())));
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

fn of_websites(ledger: &Ledger, websites: &Websites) -> Option<ComponentCondition> {
    const UNPROTECTED: &str = "site.unprotected";
    let with_policy = named_by(ledger.policy());
    let mut needed = with_policy.clone();
    if has_foreign_front(ledger) {
        needed.insert(Connection::ANY_SITE.to_owned());
        // Until a first request, the files of nginx are all that is known. Without Lua, each site needs its own line.
        if !websites.state(Connection::ANY_SITE).queries() {
            needed.extend(websites.names().map(str::to_owned));
        }
    }
    // A CDN needs only the blocks, but a rate or a rule needs queries.
    let is_unprotected = |name: &&str| match websites.state(name) {
        Connection::BlocksOnly => with_policy.contains(*name),
        state => state >= Connection::NoRequests,
    };
    let named = websites.list(needed.iter().map(String::as_str).filter(is_unprotected))?;
    let is_quiet = needed.iter().any(|name| websites.state(name) == Connection::NoRequests);
    let hint = if is_quiet { ". If it is connected and only quiet, open it once" } else { "" };
    Some(condition(
        "websites".to_owned(),
        UNPROTECTED,
        format!("{named}: {}{hint}", Problem::describe(UNPROTECTED)),
    ))
}

/// Says how to follow the search engines, if a rule spares them only by built-in lists of at least this age.
pub(crate) fn advise_on_crawlers(ledger: &Ledger, rule: &AccessRule, days: u64) -> Option<String> {
    let is_for_websites = rule.ports.is_empty() || !rule.sites.is_empty() || rule.closes(false, 443);
    if !is_for_websites || !rule.sources().any(Source::is_location) {
        return None;
    }
    let is_followed = |name: &str| {
        ledger.feed(name).is_some()
            && ledger.policy().trusted.crawlers.contains(&Source::List(name.to_owned()))
    };
    let crawlers = PublishedList::all().filter(|list| list.publisher == Publisher::SearchEngine);
    let old: Vec<_> = crawlers
        .filter(|list| list.age_in_days(now()) >= Some(days) && !is_followed(list.name))
        .map(|list| list.name)
        .collect();
    let first = old.first()?;
    Some(format!(
        "a rule by location refuses search engines at addresses that are newer than the built-in lists: add {} as feeds, as in \
         `netguard feeds add {first}`, and name them in `trusted.crawlers`",
        old.join(", ")
    ))
}
