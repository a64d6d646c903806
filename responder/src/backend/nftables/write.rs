//! Applies actions to the kernel: rules with `nft`, elements over netlink.
//!
//! New rules and sets are created first, in a transaction of their own; they have no effect while the sets
//! are empty. All elements follow in one transaction.

use super::{
    Nftables,
    batch::{Batch, Unwritten},
    flood_set, netlink_error, on_demand_sets,
    read::oversized_sets,
    ruleset::RulesetConfig,
    script,
    sets::Set,
    shards::KernelSet,
};
use crate::backend::{
    BackendError, add_flood_sets,
    shielded::{shielded_after, written_elements},
};
use netguard_core::{plan::Action, time::Timestamp};
use rustix::io::Errno;
use std::{collections::BTreeSet, io};

/// Number of attempts if other programs change the ruleset at the same moment. The last attempt ignores their
/// changes, which cannot affect ours.
const ATTEMPTS: usize = 4;
/// Name of the kernel in error messages about netlink requests.
const KERNEL: &str = "the kernel";

impl Nftables {
    /// Creates the rules and sets that `actions` need.
    pub(super) async fn prepare(&mut self, actions: &[Action]) -> Result<(), BackendError> {
        let mut config = RulesetConfig { services: self.services.clone(), ..self.config.clone() };
        for action in actions {
            if let Action::SetThrottle { per_minute } = *action {
                config.throttle_per_minute = per_minute;
            }
        }
        let shielded = shielded_after(self.shielded.clone(), actions);
        if shielded != self.shielded {
            config.synproxy = self.needs_synproxy(&shielded).await;
        }
        config.on_demand_sets.extend(on_demand_sets(written_elements(actions)));
        add_flood_sets(&mut config.flood_sets, written_elements(actions), flood_set);
        for set in written_elements(actions).filter_map(Set::for_element) {
            if !config.sharded.contains(set) {
                config.idle_sets.remove(&set);
            }
        }
        let large = self.sets_to_shard(actions);
        if !large.is_empty() && self.supports_sharding().await {
            tracing::info!(
                sets = ?large.iter().map(|set| set.name()).collect::<Vec<_>>(),
                "large sets are divided into shards"
            );
            config.sharded.0.extend(&large);
        }
        self.change_rules(config).await?;
        self.shielded = shielded;
        Ok(())
    }

    /// Writes the rules of `config`, if they differ from the current ones.
    pub(super) async fn change_rules(&mut self, config: RulesetConfig) -> Result<(), BackendError> {
        if config != self.config {
            self.write_through_nft(&config.update_script(&self.config)).await?;
            // The next transaction moves these sets' elements into the shards.
            self.outside_shards.extend(config.sharded.0.difference(&self.config.sharded.0));
            self.config = config;
        }
        Ok(())
    }

    /// Returns the sets that `actions` make too large for a single kernel set.
    fn sets_to_shard(&self, actions: &[Action]) -> BTreeSet<Set> {
        if self.config.set_size.is_some() {
            return BTreeSet::new();
        }
        let mut held = self.counts.clone();
        for action in actions {
            if let Action::Add { element, .. } = action
                && let Some(set) = Set::for_element(element)
            {
                *held.entry(set).or_default() += 1;
            }
        }
        oversized_sets(held.iter(), &self.config.sharded)
    }

    /// Returns additions for all elements outside their shards, except those that `actions` change anyway.
    fn additions_into_shards(
        &mut self,
        actions: &[Action],
        now: Timestamp,
    ) -> Result<Vec<Action>, BackendError> {
        let mut outside = super::Elements::new();
        for set in self.outside_shards.clone() {
            outside.append(&mut self.read_set(KernelSet::unsharded(set), now)?);
        }
        for action in actions {
            match action {
                Action::Add { element, .. } | Action::Extend { element, .. } | Action::Remove { element } => {
                    outside.remove(element);
                }
                Action::SetThrottle { .. } => {}
            }
        }
        Ok(outside.into_iter().map(|(element, expires_at)| Action::Add { element, expires_at }).collect())
    }

    /// Adds, extends and removes elements in one transaction.
    pub(super) async fn write(&mut self, actions: &[Action], now: Timestamp) -> Result<(), BackendError> {
        // If no set has the prefix length of an element, there is nothing to remove.
        let prefixes = self.config.on_demand_sets.clone();
        let can_be_written = |action: &&Action| match action {
            Action::Remove { element } => {
                Set::for_element(element).is_some_and(|set| !set.is_on_demand() || prefixes.contains(&set))
            }
            Action::Add { .. } | Action::Extend { .. } => true,
            Action::SetThrottle { .. } => false,
        };
        let inside = if self.outside_shards.is_empty() {
            Vec::new()
        } else {
            self.additions_into_shards(actions, now)?
        };
        let actions = inside.iter().chain(actions.iter().filter(can_be_written));
        let places = (&self.config.sharded, &self.outside_shards);
        if self.writes_through_nft {
            let script = script::element_script(actions.clone(), now, places);
            self.write_through_nft(&script).await?;
            self.count_changes(actions);
            return Ok(());
        }
        let batch = Batch::of(actions.clone(), now, self.kernel, places);
        if batch.is_empty() {
            return Ok(());
        }
        match self.commit(&batch) {
            Ok(()) => {
                self.count_changes(actions);
                Ok(())
            }
            Err(Unwritten::Refused(error, place)) => {
                let actions: Vec<_> = actions.copied().collect();
                Err(self.refusal_error(&error, place, &actions, now))
            }
            Err(Unwritten::Moved) => Err(BackendError::Refused {
                program: KERNEL,
                why: "other programs kept changing their rules at the same time".to_owned(),
            }),
            Err(Unwritten::Unsent(error)) => {
                tracing::warn!(%error, "a transaction could not be sent over netlink: using nft");
                self.netlink = None;
                let script = script::element_script(
                    actions.clone(),
                    now,
                    (&self.config.sharded, &self.outside_shards),
                );
                self.write_through_nft(&script).await?;
                self.count_changes(actions);
                Ok(())
            }
        }
    }

    /// Updates the counts after the kernel accepted `actions`.
    fn count_changes<'a>(&mut self, actions: impl Iterator<Item = &'a Action>) {
        self.capacity.release_reservations();
        let moved = std::mem::take(&mut self.outside_shards);
        self.counts.retain(|set, _| !moved.contains(set));
        for action in actions {
            if let Some(sentinels) = &mut self.sentinels {
                sentinels.follow(action, &self.config.sharded);
            }
            if let (Some(counted), Action::Add { element, .. } | Action::Remove { element }) =
                (&mut self.last_counted, action)
            {
                counted.most.remove(element);
            }
            match action {
                Action::Add { element, .. } => {
                    if let Some(set) = Set::for_element(element) {
                        *self.counts.entry(set).or_default() += 1;
                    }
                }
                Action::Remove { element } => {
                    if let Some(held) = Set::for_element(element).and_then(|set| self.counts.get_mut(&set)) {
                        *held = held.saturating_sub(1);
                    }
                }
                Action::Extend { .. } | Action::SetThrottle { .. } => {}
            }
        }
    }

    pub(super) async fn write_through_nft(&mut self, script: &str) -> Result<(), BackendError> {
        if script.is_empty() {
            return Ok(());
        }
        let before = self.netlink()?.generation().map_err(netlink_error)?;
        let undisturbed = self.generation == Some(before);
        self.nft.transact(script).await?;
        let after = self.store_generation()?;
        if !undisturbed || after != next_generation(before) {
            self.generation = None;
        }
        Ok(())
    }

    /// Sends a batch, and repeats it if the ruleset changed. Only the first attempt relies on the generation
    /// number of our last transaction: if the number differs, another program changed the ruleset, and the
    /// next [`super::Backend::changed_by_others`] reports it.
    fn commit(&mut self, batch: &Batch) -> Result<(), Unwritten> {
        let mut known = self.generation;
        for attempt in 0..ATTEMPTS {
            let netlink = self.netlink().map_err(|error| Unwritten::Unsent(io::Error::other(error)))?;
            let generation = match known {
                Some(generation) => generation,
                None => netlink.generation().map_err(Unwritten::Unsent)?,
            };
            let last = attempt + 1 == ATTEMPTS;
            match netlink.commit(batch, (!last).then_some(generation)) {
                Err(Unwritten::Moved) => known = None,
                Ok(()) => {
                    self.generation = known.map(next_generation);
                    return Ok(());
                }
                other => return other,
            }
        }
        Err(Unwritten::Moved)
    }

    /// Converts the kernel's refusal of a batch.
    fn refusal_error(
        &mut self,
        error: &io::Error,
        place: Option<KernelSet>,
        actions: &[Action],
        now: Timestamp,
    ) -> BackendError {
        let why = match error.raw_os_error().map(Errno::from_raw_os_error) {
            Some(Errno::PERM | Errno::ACCESS) => return BackendError::NotPermitted,
            Some(Errno::NOENT) => "its table or set does not exist; another program removed it".to_owned(),
            Some(Errno::NFILE) => match place {
                Some(full) => {
                    let held = self.read_set(full, now).map_or(0, |held| held.len());
                    self.capacity.record_refusal(full.set, self.config.set_size(), held, actions);
                    format!("it is full, with {held} elements")
                }
                None => "it is full".to_owned(),
            },
            Some(Errno::NOMEM | Errno::NOBUFS) => "there is not enough kernel memory".to_owned(),
            Some(Errno::OPNOTSUPP | Errno::PROTONOSUPPORT) => return BackendError::NoKernelSupport,
            _ => error.to_string(),
        };
        let set = place.map_or_else(|| "a transaction".to_owned(), |place| format!("set {place}"));
        BackendError::Refused { program: KERNEL, why: format!("{set}: {why}") }
    }
}

/// Returns the next generation number. The kernel skips 0.
const fn next_generation(generation: u32) -> u32 {
    match generation.wrapping_add(1) {
        0 => 1,
        next => next,
    }
}
