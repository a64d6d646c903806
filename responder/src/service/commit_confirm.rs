//! Confirms large changes, or rolls them back if they cut this host off.
//!
//! The never-block list protects the known coordinators and gateways. This is for dependencies that it does
//! not cover: a proxy, a tunnel, or a name whose address changed.

use crate::{
    config::{Confirm, ResponderConfig},
    reachability::{self, Reachable},
};
use netguard_client::known_coordinators::KnownCoordinators;
use netguard_core::plan::Element;
use std::{collections::BTreeSet, time::Duration};
use tokio::{task::JoinHandle, time::Instant};

/// How long to wait for answers before a large change, which is delayed by this time at most.
const BEFORE_TIMEOUT: Duration = Duration::from_secs(1);
/// How long to wait for answers in one round after the change.
const ROUND_TIMEOUT: Duration = Duration::from_secs(1);
/// Pause between two rounds.
const PAUSE: Duration = Duration::from_millis(200);

/// The settings for commit confirmation.
#[derive(Debug, Clone, Default)]
pub(crate) struct CommitConfirm {
    coordinators: Vec<String>,
    /// Further coordinators, which the cluster has sent.
    known_coordinators: KnownCoordinators,
    confirm: Confirm,
}

/// A large change that is not confirmed yet.
#[derive(Debug)]
pub(super) struct Unconfirmed {
    new_elements: BTreeSet<Element>,
    before: Reachable,
    task: JoinHandle<Vec<String>>,
}

impl CommitConfirm {
    pub(crate) fn from_config(config: &ResponderConfig) -> Self {
        Self {
            coordinators: config.coordinators.clone(),
            known_coordinators: KnownCoordinators::default(),
            confirm: config.confirm,
        }
    }

    /// Adds the coordinators that the cluster has sent.
    pub(crate) fn with_known_coordinators(self, known_coordinators: KnownCoordinators) -> Self {
        Self { known_coordinators, ..self }
    }

    fn all_coordinators(&self) -> Vec<String> {
        [self.coordinators.clone(), self.known_coordinators.addresses()].concat()
    }

    /// Returns how many new elements never need a confirmation.
    pub(super) fn max_unconfirmed(&self) -> usize {
        self.confirm.elements.saturating_sub(1)
    }

    pub(super) fn is_large(&self, new_elements: &BTreeSet<Element>) -> bool {
        new_elements.len() >= self.confirm.elements
            || new_elements.iter().filter_map(Element::wide_prefix).any(|prefix| {
                let widest =
                    if prefix.is_ipv4() { self.confirm.ipv4_prefix } else { self.confirm.ipv6_prefix };
                prefix.prefix_len() < widest
            })
    }

    /// Returns the state in which every coordinator answers.
    pub(super) fn all_reachable(&self) -> Reachable {
        Reachable { coordinators: self.all_coordinators().into_iter().collect(), ..Reachable::default() }
    }

    /// Checks what can be reached before a large change.
    pub(super) async fn check_before(&self) -> Reachable {
        reachability::check(&self.all_coordinators(), BEFORE_TIMEOUT).await
    }

    /// Starts checking whether everything that answered before the change still does.
    pub(super) fn confirm(&self, new_elements: BTreeSet<Element>, before: Reachable) -> Unconfirmed {
        let (coordinators, within) = (self.all_coordinators(), self.confirm.within.0);
        let wanted = before.clone();
        let task = tokio::spawn(async move { lost(&coordinators, &wanted, within).await });
        Unconfirmed { new_elements, before, task }
    }
}

impl Unconfirmed {
    /// Returns what was lost; empty if nothing. Cancel-safe.
    pub(super) async fn lost(&mut self) -> Vec<String> {
        (&mut self.task).await.unwrap_or_else(|error| vec![format!("the check failed: {error}")])
    }

    /// Adds another large change, so that both are confirmed or rolled back together.
    pub(super) fn merge(mut self, settings: &CommitConfirm, mut new_elements: BTreeSet<Element>) -> Self {
        new_elements.append(&mut self.new_elements);
        settings.confirm(new_elements, std::mem::take(&mut self.before))
    }

    /// Returns the elements that were added.
    pub(super) fn new_elements(&self) -> &BTreeSet<Element> {
        &self.new_elements
    }
}

impl Drop for Unconfirmed {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// Returns what answered before and did not answer within `within`. Returns early if everything answered.
async fn lost(coordinators: &[String], before: &Reachable, within: Duration) -> Vec<String> {
    let until = Instant::now() + within;
    let mut reached = Reachable::default();
    loop {
        let left = until.saturating_duration_since(Instant::now());
        reached.merge(reachability::check(coordinators, left.min(ROUND_TIMEOUT)).await);
        let lost = reached.lost_since(before);
        if lost.is_empty() || Instant::now() + PAUSE >= until {
            return lost;
        }
        tokio::time::sleep(PAUSE).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_is_large_by_its_number_of_elements_or_by_a_wide_prefix() {
        let settings = CommitConfirm::default();
        let elements = |prefixes: &[&str]| {
            prefixes.iter().map(|prefix| Element::block(prefix.parse().unwrap())).collect::<BTreeSet<_>>()
        };
        assert!(!settings.is_large(&elements(&["198.51.0.0/16", "2001:db8::/32", "192.0.2.1"])));
        assert!(settings.is_large(&elements(&["198.50.0.0/15"])));
        assert!(settings.is_large(&elements(&["2001:db0::/28"])));
        let many = (0..10_000_u32).map(|n| {
            Element::block(netguard_core::net::Prefix::host(std::net::IpAddr::V4((0x0b00_0000 + n).into())))
        });
        let many: BTreeSet<_> = many.collect();
        assert!(settings.is_large(&many) && many.len() > settings.max_unconfirmed());
    }
}
