//! Decides how far the evidence against a source reaches: to all ports, to the attacked service, or only to a throttle.
//!
//! Invariant: a block of all ports needs its points from evidence against a stranger that cannot be an accident.

use crate::{
    Exemption,
    measure::Measurement,
    score::{self, Assessment, FamilyPoints},
    sub_window::ValueSet,
    subject::SubjectState,
    support::Support,
};
use netguard_core::{
    decision::{Ports, Verb},
    evidence::Fact,
    policy::{Family, Measure, Policy},
    standing::Standing,
};
use std::collections::BTreeSet;

/// A phone retries the old password of one account, with and without its domain.
const MAX_SPELLINGS: u64 = 2;

/// Limits what each measurement can lead to, and removes the strict ones that do not apply.
pub(super) fn narrow(
    measurements: &mut Vec<Measurement>,
    state: &SubjectState,
    standing: Standing,
    exemption: Option<Exemption>,
    policy: &Policy,
) {
    measurements.retain(|it| !it.rule.row.measure.is_strict() || standing < Standing::User);
    for measurement in measurements {
        let measure = measurement.rule.row.measure;
        // Balances and jails name their service.
        let own = measurement.ports_to_close.take();
        let ports = own.or_else(|| attacked_ports(measure, state));
        measurement.is_spared = exemption.is_some_and(|it| {
            it.covers(measure, may_be_at_website(measure, ports, state)) || it.covers_as_checks(measurement)
        });
        // The failure score limits the retries of a phone. Until then, others at its address have to be able to log in.
        let is_retry =
            own.is_none() && ports == Some(Ports::Mail) && (1..=MAX_SPELLINGS).contains(&mailboxes(state));
        if standing >= Standing::Visitor && ports.is_none() || is_retry {
            measurement.rule.max_verb = measurement.rule.max_verb.min(Verb::Throttle);
        } else if !policy.lacks_scopes {
            measurement.ports_to_close = ports.filter(|ports| {
                own.is_some() || standing >= Standing::Visitor || may_be_accident(measure, *ports, state)
            });
        }
    }
}

/// Returns the decisions for which measurements are enough, the severest first: one for all ports, and one for each service.
pub(super) fn assess<'a>(
    measurements: &[&'a Measurement],
    faded: &FamilyPoints,
    supporting: &[Support],
    act_milli: u64,
) -> Vec<Assessment<'a>> {
    let scopes: BTreeSet<_> = measurements.iter().map(|it| it.ports_to_close).collect();
    let assess = |ports| {
        let own: Vec<_> =
            measurements.iter().copied().filter(|it| [None, ports].contains(&it.ports_to_close)).collect();
        let assessment = score::assess(&own, faded, supporting, act_milli)?;
        Some(Assessment { ports: ports.filter(|_| assessment.verb == Verb::Block), ..assessment })
    };
    let mut found: Vec<_> = scopes.into_iter().filter_map(assess).collect();
    found.sort_by_key(|it| std::cmp::Reverse(it.verb));
    found
}

/// Whether a measure counts web requests, which any page can make its readers send.
fn is_of_requests(measure: Measure) -> bool {
    match measure {
        Measure::FactCount(
            Fact::WebLogin | Fact::RefusedRequest | Fact::ExchangeFlood | Fact::SlowConnection,
        ) => true,
        Measure::FactCount(Fact::ServiceProbe | Fact::FtpBounce) => false,
        _ => measure.family() == Family::Web,
    }
}

/// Whether what a measure counts may have happened at a website, which can have any port but that of another login.
fn may_be_at_website(measure: Measure, ports: Option<Ports>, state: &SubjectState) -> bool {
    match ports {
        _ if is_of_requests(measure) => true,
        Some(Ports::One(port)) => port != state.rare().login_port,
        ports => ports == Some(Ports::Web),
    }
}

/// Returns the service at which a source last did what a measure counts. `None` for scans.
fn attacked_ports(measure: Measure, state: &SubjectState) -> Option<Ports> {
    let rare = state.rare();
    let attacked = rare.attacked.map(|service| Ports::around(service.port));
    let login = (rare.login_port != 0).then(|| Ports::around(rare.login_port));
    // A record names only one of its services, so that of another group is not the one that was counted.
    let unusual = attacked.filter(|ports| matches!(ports, Ports::One(_)));
    match measure {
        _ if is_of_requests(measure) => unusual.filter(|_| unusual != login).or(Some(Ports::Web)),
        Measure::ShortLoginSessions => login,
        Measure::FactCount(Fact::RefusedLogin) => login.or(attacked),
        Measure::EmptySessions
        | Measure::RuleMatches(_)
        | Measure::RuleValues(_)
        | Measure::FactCount(Fact::FtpBounce) => attacked,
        _ if measure.family() == Family::Login => attacked.or(login),
        _ => None,
    }
}

/// Returns the number of names that a source was refused under, or 0 if they are hidden.
fn mailboxes(state: &SubjectState) -> u64 {
    let names = |fact| state.rings.everything().distinct(ValueSet::Objects(fact));
    names(Fact::LoggedUser).max(names(Fact::RefusedUser))
}

fn may_be_accident(measure: Measure, ports: Ports, state: &SubjectState) -> bool {
    let names = |fact| state.rings.everything().distinct(ValueSet::Objects(fact));
    match measure {
        Measure::EmptySessions => true,
        // Somebody offers keys under the wrong name.
        Measure::ShortLoginSessions
            if names(Fact::LoggedUser) == 1 && state.rings.everything().count_of(Fact::RefusedLogin) == 0 =>
        {
            true
        }
        _ if ports == Ports::Mail => mailboxes(state) <= MAX_SPELLINGS,
        _ => ports == Ports::Web || is_of_requests(measure),
    }
}
