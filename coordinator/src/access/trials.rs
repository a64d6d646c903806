//! Lets a few hosts, the canaries, enforce a new or changed rule before all others do.

use crate::enforcement::{
    agents::Fleet,
    push::{applies_to, to_json},
};
use netguard_cluster::wall_clock::now;
use netguard_core::{
    content::ContentDigest,
    identity::Role,
    policy::{AccessRule, Mode},
    rollout::{canary_count, choose_canaries},
    time::Timestamp,
};
use netguard_ledger::{AccessCommand, Ledger, RuleTrial};
use netguard_proto::{convert::AgentStatus, v1};
use std::collections::BTreeSet;

/// Returns a function that finds what a host reports about exactly this form of a rule.
pub(crate) fn report_on(name: &str, rule: &AccessRule) -> impl Fn(&AgentStatus) -> Option<&v1::RuleReport> {
    let digest = ContentDigest::of(to_json(rule).as_bytes());
    move |host| host.access.as_ref()?.rules.iter().find(|it| it.name == name && it.digest == digest.0)
}

pub(super) fn advance(ledger: &Ledger, fleet: &Fleet) -> Vec<AccessCommand> {
    let (policy, settings) = (ledger.policy(), &ledger.policy().canary);
    let next = |(name, rule): (&String, &AccessRule)| {
        let known = ledger.access().trials.get(name).cloned().unwrap_or_default();
        let report = report_on(name, rule);
        let has_tried = |canary: &String| {
            fleet.get(Role::Responder, canary).filter(|it| it.connected).and_then(&report).is_some_and(|it| {
                it.applied_at > 0
                    && now().since(Timestamp::from_micros(it.applied_at)).as_secs()
                        >= u64::from(settings.hold_seconds)
            })
        };
        let trial = if !settings.enabled
            || known.promoted.as_ref() == Some(rule)
            || !known.canaries.is_empty() && known.canaries.iter().all(has_tried)
        {
            RuleTrial { canaries: Vec::new(), promoted: Some(rule.clone()) }
        } else {
            let hosts = fleet
                .connected_as(Role::Responder)
                .filter(|it| it.access.is_some() && applies_to(policy, rule, &it.id));
            let hosts: BTreeSet<_> = hosts.map(|it| it.id.clone()).collect();
            let count = canary_count(hosts.len(), settings.percent, settings.max_hosts);
            RuleTrial {
                canaries: choose_canaries(ledger.policy_version(), &known.canaries, &hosts, count),
                ..known.clone()
            }
        };
        (trial != known).then(|| AccessCommand::Trial { rule: name.clone(), trial })
    };
    policy.access.iter().filter(|(_, rule)| rule.mode == Mode::Enforce).filter_map(next).collect()
}
