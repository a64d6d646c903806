//! Publishes the access rules, the sites and their addresses to all subscribers.

use super::screening::Screening;
use bytes::Bytes;
use netguard_cluster::{raft::Consensus, wall_clock::now};
use netguard_core::{
    identity::Role,
    net::{AddressSet, Prefix},
    policy::{AccessRule, Mode, Policy, SourceRanges},
    trace::TraceParent,
};
use netguard_ledger::{AccessCommand, Actor, Command, Ledger, RequestId, RuleTrial};
use netguard_proto::v1;
use std::{
    collections::{BTreeMap, BTreeSet},
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
    sync::Arc,
    time::Duration,
};
use tokio::{sync::watch, time::sleep};
use tokio_util::sync::CancellationToken;

/// The shortest time between two readings of the ledger.
const PAUSE: Duration = Duration::from_millis(250);
/// Only this number of the latest decisions can be passed with a challenge. Their ids take 320 kB at most.
const MAX_CHALLENGEABLE: usize = 20_000;

#[derive(Debug, Default, PartialEq)]
struct Published {
    policy: Policy,
    trials: BTreeMap<String, RuleTrial>,
    /// The names of all responders, if a rule applies to a group.
    responders: Option<BTreeSet<String>>,
    /// What is the same for all hosts.
    common: v1::AccessSettings,
    screening: Screening,
}

#[derive(Debug, Default)]
pub(super) struct Publisher {
    /// `None` until this coordinator is in contact with the cluster.
    published: watch::Sender<Option<Arc<Published>>>,
    /// The ids of blocks. Only hosts that leave them to their proxies subscribe.
    challengeable: watch::Sender<Bytes>,
    wake: tokio::sync::Notify,
}

impl Publisher {
    pub(super) fn start(consensus: Consensus, stop: CancellationToken) -> Arc<Self> {
        let publisher = Arc::new(Self::default());
        tokio::spawn(stop.run_until_cancelled_owned(publisher.clone().run(consensus)));
        publisher
    }

    pub(super) fn subscribe(&self, answers_proxies: bool, challenges_blocked: bool) -> AccessFeed {
        let challengeable = challenges_blocked.then(|| self.challengeable.subscribe());
        if challenges_blocked {
            self.wake.notify_one();
        }
        AccessFeed { published: self.published.subscribe(), challengeable, answers_proxies, sent: None }
    }

    async fn run(self: Arc<Self>, consensus: Consensus) {
        // An outdated ledger would bring back rules that were removed.
        consensus.wait_until_caught_up(Duration::from_secs(5)).await;
        let mut applied = consensus.applied();
        loop {
            applied.mark_unchanged();
            if self.publish(&consensus.ledger()) {
                let command = Command::Access(Box::new(AccessCommand::Key { key: rand::random() }));
                // After a failure, the next change of the ledger brings another attempt.
                let _ = consensus
                    .propose(
                        RequestId(rand::random()),
                        Actor::Leader(consensus.node_id()),
                        TraceParent::default(),
                        command,
                    )
                    .await;
            }
            sleep(PAUSE).await;
            tokio::select! {
                changed = applied.changed() => if changed.is_err() { return },
                () = self.wake.notified() => {}
            }
        }
    }

    /// Returns whether the challenge needs a new key.
    fn publish(&self, ledger: &Ledger) -> bool {
        let (policy, before) = (ledger.policy(), self.published.borrow().clone());
        let new = (!ledger.id().is_empty()).then(|| Arc::new(Published::of(ledger, before.as_deref())));
        if new != before {
            self.published.send_replace(new);
        }
        let is_wanted = !self.challengeable.is_closed();
        let latest = ledger.newest_decisions(None).take(if is_wanted { MAX_CHALLENGEABLE } else { 0 });
        let ids: Bytes =
            latest.filter(|it| ledger.is_challengeable(it)).flat_map(|it| it.id.0.to_be_bytes()).collect();
        self.challengeable.send_if_modified(|known| std::mem::replace(known, ids.clone()) != ids);
        let challenges = is_wanted
            || !policy.sites.is_empty()
            || policy.access.values().any(|it| !it.challenge.is_empty());
        challenges && ledger.access().needs_new_key(now())
    }
}

impl Published {
    fn of(ledger: &Ledger, before: Option<&Self>) -> Self {
        let (policy, access) = (ledger.policy(), ledger.access());
        if policy.access.is_empty() && policy.trusted.fronts.is_empty() && access.keys.is_empty() {
            return Self { screening: Screening::of(policy), ..Self::default() };
        }
        let encode = |ranges: &SourceRanges| {
            ranges.0.iter().map(|(source, set)| (source.to_string(), set.to_bytes().into())).collect()
        };
        let common = v1::AccessSettings {
            ranges: before
                .filter(|it| it.policy.ranges == policy.ranges)
                .map_or_else(|| encode(&policy.ranges), |it| it.common.ranges.clone()),
            sites: policy.sites.iter().map(|(name, site)| (name.clone(), to_json(site))).collect(),
            fronts: policy.trusted.fronts.iter().map(ToString::to_string).collect(),
            trusted: policy.trusted.sources().map(ToString::to_string).collect(),
            fleet: if policy.access.is_empty() {
                Bytes::new()
            } else {
                fleet_addresses(ledger).to_bytes().into()
            },
            keys: access.keys.iter().map(|key| Bytes::copy_from_slice(key)).collect(),
            ..v1::AccessSettings::default()
        };
        let has_groups = policy.access.values().any(|rule| rule.group.is_some());
        let responders = ledger.agents().filter(|agent| agent.role == Role::Responder);
        Self {
            responders: has_groups.then(|| responders.map(|agent| agent.id.clone()).collect()),
            policy: policy.clone(),
            trials: access.trials.iter().map(|(name, it)| (name.clone(), it.clone())).collect(),
            common,
            screening: Screening::of(policy),
        }
    }

    /// Returns a rule as a host applies it: until canaries have tried it, the others keep its earlier form or only count.
    fn rule_for(&self, host: &str, name: &str, rule: &AccessRule) -> Option<AccessRule> {
        let trial = self.trials.get(name);
        let is_due =
            rule.mode != Mode::Enforce || trial.is_some_and(|it| it.canaries.iter().any(|it| it == host));
        let earlier = || {
            trial
                .and_then(|it| it.promoted.clone())
                .unwrap_or_else(|| AccessRule { mode: Mode::Simulate, ..rule.clone() })
        };
        Some(if is_due { rule.clone() } else { earlier() })
            .filter(|own| [own, rule].iter().all(|it| applies_to(&self.policy, it, host)))
    }
}

pub(crate) fn applies_to(policy: &Policy, rule: &AccessRule, host: &str) -> bool {
    rule.mode != Mode::Off
        && rule
            .group
            .iter()
            .all(|name| policy.groups.get(name).is_some_and(|it| it.members.names.contains(host)))
}

/// Returns the public addresses of our hosts. In IPv6 each stands for its /64, which has the place of a private network.
pub(crate) fn fleet_addresses(ledger: &Ledger) -> AddressSet {
    let hosts = [IpAddr::from(Ipv4Addr::UNSPECIFIED), Ipv6Addr::UNSPECIFIED.into()]
        .into_iter()
        .flat_map(|any| ledger.hosts_within(Prefix::containing(any, 0)));
    hosts
        .map(|(address, _)| address)
        .filter(|it| netguard_core::net::is_public(*it))
        .map(|address| Prefix::containing(address, 64))
        .collect()
}

pub(crate) fn to_json(settings: &impl serde::Serialize) -> String {
    serde_json::to_string(settings).unwrap_or_default()
}

/// The settings for one subscriber.
#[derive(Debug, Clone)]
pub(super) struct AccessFeed {
    published: watch::Receiver<Option<Arc<Published>>>,
    challengeable: Option<watch::Receiver<Bytes>>,
    answers_proxies: bool,
    sent: Option<(Arc<Published>, Bytes)>,
}

impl AccessFeed {
    pub(super) async fn changed(&mut self) {
        tokio::select! {
            biased;
            Ok(()) = self.published.changed() => {}
            Some(()) = async { self.challengeable.as_mut()?.changed().await.ok() } => {}
            else => std::future::pending().await,
        }
    }

    /// Returns the settings unless they were sent. Addresses that the host has are left out.
    pub(super) fn next(&mut self, host: &str) -> Option<Box<v1::AccessSettings>> {
        let published = self.published.borrow_and_update().clone()?;
        // During a renaming, the subscription and the groups have different names for a moment. The host keeps its rules.
        if published.responders.as_ref().is_some_and(|known| !known.contains(host)) {
            return None;
        }
        let challengeable =
            self.challengeable.as_mut().map(|it| it.borrow_and_update().clone()).unwrap_or_default();
        let before = self.sent.replace((published.clone(), challengeable.clone()));
        if before.as_ref().is_some_and(|(sent, ids)| Arc::ptr_eq(sent, &published) && *ids == challengeable) {
            return None;
        }
        let rules =
            published.policy.access.iter().filter_map(|(name, rule)| {
                Some((name.clone(), to_json(&published.rule_for(host, name, rule)?)))
            });
        let mut settings =
            v1::AccessSettings { rules: rules.collect(), challengeable, ..published.common.clone() };
        for (source, bytes) in &mut settings.ranges {
            if before.as_ref().is_some_and(|(sent, _)| sent.common.ranges.get(source) == Some(bytes)) {
                bytes.clear();
            }
        }
        if !self.answers_proxies {
            (settings.keys, settings.sites) = Default::default();
        } else if published.screening.applies_to(host) {
            (settings.refuses_probes, settings.unscreened) = (true, published.screening.spared.clone());
        }
        Some(Box::new(settings))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_subscriber_whose_name_the_groups_do_not_know_keeps_its_rules() {
        let publisher = Publisher::default();
        let publish = |host: &str| {
            let responders = Some([host.to_owned()].into());
            publisher
                .published
                .send_replace(Some(Arc::new(Published { responders, ..Published::default() })));
        };
        let [mut former, mut present] = [(); 2].map(|()| publisher.subscribe(false, false));
        publish("db-1");
        assert!(former.next("db-1").is_some() && present.next("orders").is_none());
        publish("orders");
        assert!(former.next("db-1").is_none() && present.next("orders").is_some());
    }
}
