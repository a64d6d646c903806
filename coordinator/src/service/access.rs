//! Shows the access rules, websites and lists of the policy as the fleet applies them.

use super::{
    Service,
    access_preview::{exemptions, is_trustworthy},
    error::ServiceError,
    writer::{ChangeContext, Written},
};
use crate::{
    access::{
        names,
        trials::report_on,
        websites::{self, Websites},
    },
    caller::Caller,
    conditions::of_components,
    enforcement::push::applies_to,
};
use netguard_access::{Connection, Refused, describe};
use netguard_cluster::wall_clock::now;
use netguard_core::{
    identity::Role,
    net::{Prefix, PublishedList},
    policy::{Mode, Site, Source},
};
use netguard_ledger::{AccessCommand, Command, FeedCommand, Ledger};
use netguard_proto::{convert::AgentStatus, v1};
use std::net::IpAddr;

/// A rate is proposed only after this number of requests.
const ENOUGH_REQUESTS: u64 = 1_000;

impl Service {
    pub(crate) async fn get_access(
        &self,
        _: &Caller,
        _: v1::GetAccessRequest,
    ) -> Result<v1::AccessOverview, ServiceError> {
        let (ledger, agents, consensus) =
            (self.ledger(), self.shared.pipeline.agents(), &self.shared.consensus);
        let (policy, role) = (ledger.policy(), Role::Responder.name());
        let (known, fleet) = tokio::join!(agents.query_role(consensus, role), agents.fleet(consensus));
        let hosts: Vec<_> = known.agents.into_values().filter(|it| it.connected && it.role == role).collect();
        let mut conditions = of_components(&fleet);
        conditions.retain(|it| ["access.", "site."].iter().any(|start| it.condition.name.starts_with(start)));
        let mut notes: Vec<_> =
            conditions.iter().map(|it| format!("{}: {}", it.named.concat(), it.condition.what)).collect();
        let websites = Websites::of(policy, hosts.iter());
        let mut rules = Vec::new();
        for (name, rule) in &policy.access {
            let (mut shown, report) = (
                v1::RuleOverview {
                    name: name.clone(),
                    mode: rule.mode.name().to_owned(),
                    effect: describe(rule),
                    ..Default::default()
                },
                report_on(name, rule),
            );
            // A rule without ports acts only on hosts with a reverse proxy.
            let has_ports = !rule.closed_ports().is_empty();
            for host in
                hosts.iter().filter(|it| applies_to(policy, rule, &it.id) && (has_ports || it.serves_proxies))
            {
                // The sites of a rule may be on different hosts.
                let is_reached = websites::of_rule(rule).all(|site| {
                    websites.state(site).queries()
                        && websites::connection(host, site) != Some(Connection::NotConnected)
                });
                let is_applied = |it: &v1::RuleReport| {
                    it.applied_at > 0 && (it.problem.is_empty() || rule.mode != Mode::Enforce)
                };
                shown.hosts += 1;
                shown.applied += u32::from(is_reached && report(host).is_some_and(is_applied));
                shown.matched = shown.matched.saturating_add(report(host).map_or(0, |it| it.matched));
            }
            rules.push(shown);
            let trial =
                ledger.access().trials.get(name).filter(|it| !it.canaries.is_empty() && hosts.len() > 1);
            notes.extend(trial.map(|it| {
                format!("{name} is tried on {} before the other hosts enforce it", it.canaries.join(", "))
            }));
            if matches!(rule.mode, Mode::Simulate | Mode::Observe) {
                notes.extend(self.refused_clients(policy, name, rule, 0).await);
                notes.extend(self.obstacle(name).await);
            }
        }
        let sites =
            policy.sites.iter().map(|(name, site)| site_overview(name, site, &hosts, &mut notes)).collect();
        let lists = policy.named_sources().into_iter().filter(|it| **it != Source::Located).map(|source| {
            v1::ListOverview {
                name: source.to_string(),
                ranges: policy.ranges.get(source).map_or(0, |set| set.ranges().len() as u64),
                origin: origin(&ledger, source),
                held: source.is_location()
                    && conditions.iter().any(|it| it.named.concat() == source.to_string()),
            }
        });
        let fronts =
            policy.ranges.union(&policy.trusted.fronts).prefixes().map(|it| it.to_string()).collect();
        let front_names = policy.trusted.fronts.iter().map(ToString::to_string).collect();
        let services = self.shared.ring.services();
        Ok(v1::AccessOverview {
            forward_auth_service: services.forward_auth.as_ref().map(ToString::to_string).unwrap_or_default(),
            ca_config_map: services.ca_config_map.clone().unwrap_or_default(),
            rules,
            sites,
            lists: lists.collect(),
            fronts,
            notes,
            front_names,
            websites: websites.rows(),
        })
    }

    /// Returns a note about the Services of Kubernetes that a block does not close.
    pub(super) async fn describe_open_services(&self) -> Option<String> {
        self.shared.pipeline.cluster_map().borrow().services().next()?;
        let fleet = self.shared.pipeline.agents().fleet(&self.shared.consensus).await;
        let names = self.service_states(&fleet, &self.obstacles(&self.ledger(), &fleet)).reached_by_blocked;
        let (first, others) = names.split_first()?;
        let more = if others.is_empty() { String::new() } else { format!(" and {} more", others.len()) };
        Some(format!(
            "through a load balancer it may still reach the Service {first}{more}: see `netguard-admin services`"
        ))
    }

    /// Returns the access rules that apply to an address, and the sites at which a block does not.
    pub(super) async fn explain_access(
        &self,
        address: IpAddr,
        is_blocked: bool,
    ) -> (Vec<ApplyingRule>, Option<String>) {
        let ledger = self.ledger();
        let may_pass = is_blocked && websites::has_foreign_front(&ledger);
        if ledger.policy().access.is_empty() && !may_pass {
            return Default::default();
        }
        let fleet = self.shared.pipeline.agents().fleet(&self.shared.consensus).await;
        let websites = Websites::of(ledger.policy(), fleet.connected_as(Role::Responder));
        let open = websites.describe(websites.names(), Connection::Partly).filter(|_| may_pass);
        let note = open
            .map(|sites| format!("through a CDN it may still reach {sites}: see `netguard proxy-config`"));
        (explain(&ledger, address, &websites), note)
    }

    pub(crate) async fn accept_ranges(
        &self,
        by: ChangeContext,
        request: v1::AcceptRangesRequest,
    ) -> Result<Written, ServiceError> {
        let v1::AcceptRangesRequest { source } = request;
        let command =
            AccessCommand::AcceptRanges { source: source.parse::<Source>().map_err(ServiceError::invalid)? };
        self.writer("access.accept", by)
            .commit_and_describe(Command::Access(Box::new(command)), |_| {
                "access rules now take their addresses from the leader's database".to_owned()
            })
            .await
    }
}

fn site_overview(
    name: &str,
    site: &Site,
    hosts: &[AgentStatus],
    notes: &mut Vec<String>,
) -> v1::SiteOverview {
    let mut sum = v1::SiteReport { name: name.to_owned(), ..Default::default() };
    for it in hosts.iter().flat_map(|it| &it.access).flat_map(|it| &it.sites).filter(|it| it.name == name) {
        for (total, count) in [
            (&mut sum.requests, it.requests),
            (&mut sum.challenged, it.challenged),
            (&mut sum.limited, it.limited),
            (&mut sum.passes, it.passes),
        ] {
            *total = total.saturating_add(count);
        }
        sum.peak_per_second = sum.peak_per_second.max(it.peak_per_second);
        sum.busy |= it.busy;
        sum.many_passes |= it.many_passes;
    }
    let state = match (site.mode.unwrap_or(Mode::Enforce), site.requests_per_second) {
        (Mode::Off, _) => "off",
        (Mode::Enforce, Some(_)) if sum.busy => "challenging",
        (Mode::Enforce, Some(_)) => "calm",
        _ => {
            let rate = sum.peak_per_second.saturating_mul(3).max(10);
            notes.extend((sum.requests >= ENOUGH_REQUESTS).then(|| format!("if the traffic of {name} has been ordinary so far, {rate} is a good value for its `requests_per_second`")));
            "counting"
        }
    };
    v1::SiteOverview {
        state: state.to_owned(),
        requests_per_second: site.requests_per_second,
        counts: Some(sum),
    }
}

fn origin(ledger: &Ledger, source: &Source) -> String {
    match ledger.access().ranges.get(source).map(|it| it.created_at) {
        Some(Some(at)) => {
            format!("a database of locations that is {} days old", now().since(at).as_secs() / 86_400)
        }
        Some(None) if source.is_location() => "a database of locations without a date".to_owned(),
        Some(None) if names::of_source(ledger, source).is_some() => {
            let addresses: Vec<_> =
                ledger.policy().ranges.union([source]).prefixes().map(|it| it.to_string()).collect();
            format!("the DNS: {}", addresses.join(", "))
        }
        Some(None) => "its feed".to_owned(),
        None if ledger.policy().ranges.get(source).is_some() => "the built-in copy".to_owned(),
        None => "nowhere yet".to_owned(),
    }
}

/// An access rule that applies to an address.
pub(super) struct ApplyingRule {
    pub(super) name: String,
    /// False if it only counts or challenges the address.
    pub(super) refuses: bool,
    pub(super) note: String,
}

/// Returns the access rules that apply to an address.
fn explain(ledger: &Ledger, address: IpAddr, websites: &Websites) -> Vec<ApplyingRule> {
    let policy = ledger.policy();
    if policy.access.is_empty() || ledger.never_block().find_overlap(&Prefix::host(address)).is_some() {
        return Vec::new();
    }
    let exempt = exemptions(ledger, policy);
    let notes = policy.access.iter().filter(|(_, rule)| rule.mode != Mode::Off).filter_map(|(name, rule)| {
        let refused = Refused::by(rule, &policy.ranges, &exempt).ok()?;
        let is_refused = refused.at_websites.contains(address)
            || rule.closed_ports().iter().any(|it| refused.at(it.first).contains(address));
        let is_reached = !rule.closed_ports().is_empty()
            || websites::of_rule(rule).any(|site| websites.state(site).queries());
        let refuses = is_reached && rule.mode == Mode::Enforce && rule.challenge.is_empty();
        let verb = match rule.mode {
            Mode::Enforce if refuses => "refuses",
            Mode::Enforce if is_reached => "challenges",
            Mode::Enforce => "would apply to",
            _ => "only counts",
        };
        let basis = rule
            .sources()
            .find(|it| it.is_location())
            .map(|it| format!(", by {}", origin(ledger, it)))
            .unwrap_or_default();
        let limit = match websites.describe(websites::of_rule(rule), Connection::BlocksOnly) {
            _ if rule.mode != Mode::Enforce => String::new(),
            Some(sites) => format!(", but is not known to hold at {sites}: see `netguard access`"),
            None => ", unless it is logged in to that host or another exception holds: see `netguard access`"
                .to_owned(),
        };
        let note = format!("the access rule {name} ({}) {verb} {address}{basis}{limit}", describe(rule));
        is_refused.then(|| ApplyingRule { name: name.clone(), refuses, note })
    });
    notes.collect()
}

/// Errors: the change would take a list away from the policy, or make it trust a list of attackers.
pub(super) fn check_feed_change(ledger: &Ledger, command: &FeedCommand) -> Result<(), ServiceError> {
    let (name, policy) = (command.name(), ledger.policy());
    let source = Source::List(name.to_owned());
    let is_needed = match command {
        FeedCommand::Remove { .. } if PublishedList::named(name).is_some() => false,
        FeedCommand::Remove { .. } | FeedCommand::Enable { enabled: false, .. } => {
            policy.named_sources().contains(&source)
        }
        FeedCommand::Set { settings, .. } => !is_trustworthy(policy, &source, settings.action),
        _ => false,
    };
    if is_needed {
        Err(ServiceError::precondition(format!("the policy names the list {name}: remove it there first")))
    } else {
        Ok(())
    }
}
