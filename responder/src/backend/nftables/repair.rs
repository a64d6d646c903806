//! Checks whether our table is complete, and repairs it.

use super::{
    Elements, Nftables, flood_set,
    listing::Listing,
    management::management_peers_script,
    on_demand_sets,
    read::oversized_sets,
    ruleset::{RulesetConfig, TABLE, UNTRACK_OUTPUT, optional_lookups},
    script,
    sentinels::Sentinels,
    sets::Set,
};
use crate::backend::{BackendError, Survey, add_flood_sets, kernel, shielded::shielded_services};
use netguard_core::{
    plan::{Action, Actual},
    time::Timestamp,
};
use std::collections::BTreeSet;

impl Nftables {
    /// Repairs the table if necessary, and returns all its elements.
    pub(super) async fn repair_and_read(&mut self, now: Timestamp) -> Result<Survey, BackendError> {
        let is_first = self.generation.is_none();
        if is_first {
            // Reading does not need `nft`, but a responder that cannot write should report that when it
            // starts.
            self.nft.version().await?;
        }
        if self.is_switched_off()? {
            return Err(BackendError::SwitchedOff);
        }
        // Comes before all reading, so that a change by another program during the survey is noticed after it.
        self.store_generation()?;
        let mut repaired = Vec::new();
        let mut listing = self.list()?;
        if let Some(found) = &listing
            && !is_first
        {
            let altered = self.repair_rules(found).await;
            if !altered.is_empty() {
                repaired = altered;
                listing = self.list()?;
            }
        }
        let read_at = std::time::Instant::now();
        let mut elements = match &listing {
            Some(listing) => self.read_all(listing, now)?,
            None => Elements::new(),
        };
        self.count_elements(&elements);
        // The elements determine which rules are needed.
        self.shielded = shielded_services(elements.keys());
        self.config.forwards = kernel::forwards();
        let mut floods = BTreeSet::new();
        add_flood_sets(&mut floods, elements.keys(), flood_set);
        match &listing {
            None => {
                self.outside_shards.clear();
                self.config.synproxy = false;
                self.config.flood_sets = floods;
                repaired.push(format!("table inet {TABLE} was missing"));
                self.build(None, &elements, now).await?;
            }
            Some(listing) => {
                let was_repaired = !repaired.is_empty();
                if let Some(faults) = self.repair_table(listing, &elements, floods, was_repaired, now).await?
                {
                    repaired.extend(faults);
                    let built = self.list()?.unwrap_or_default();
                    elements = self.read_all(&built, now)?;
                    self.count_elements(&elements);
                }
            }
        }
        repaired.extend(self.move_into_shards(now).await?);
        self.change_rules(RulesetConfig { idle_sets: self.idle_sets(), ..self.config.clone() }).await?;
        for set in self.capacity.sets_with_exclusions() {
            let held = self.counts.get(&set).copied().unwrap_or(0);
            self.capacity.admit(set, self.config.set_size(), held);
        }
        if self.repair_management_peers().await? {
            repaired.push("the list of connections to keep open was altered".to_owned());
        }
        let throttle_per_minute = Some(self.config.throttle_per_minute);
        self.sentinels = Sentinels::among(&elements, &self.config.sharded, (now, read_at));
        if let Some(counted) = &mut self.last_counted {
            counted.most.retain(|element, _| elements.contains_key(element));
        }
        Ok(Survey {
            actual: Actual { elements, throttle_per_minute },
            repaired,
            is_watched: self.sentinels.is_some(),
        })
    }

    /// Compares an existing table with what its elements need, `floods` among them, and repairs it. Returns what was
    /// wrong, or `None` if nothing was. `was_repaired`: whether its rules were repaired before.
    async fn repair_table(
        &mut self,
        listing: &Listing,
        elements: &Elements,
        floods: BTreeSet<Set>,
        was_repaired: bool,
        now: Timestamp,
    ) -> Result<Option<Vec<String>>, BackendError> {
        if let Some(rate) = listing.throttle_per_minute() {
            self.config.throttle_per_minute = rate;
        }
        self.counters = listing.counters();
        self.config.on_demand_sets = listing.on_demand_sets();
        self.config.sharded = listing.sharded_sets();
        self.config.flood_sets = listing.flood_sets();
        self.config.idle_sets = listing.idle_sets();
        let shielded = self.shielded.clone();
        self.config.synproxy = self.needs_synproxy(&shielded).await;
        let faults = listing.faults(&self.config);
        // The rules for an empty set only cost time.
        let is_over = |set: &Set| !self.counts.contains_key(set);
        let has_unused = (!self.config.synproxy && listing.has_chain(&UNTRACK_OUTPUT))
            || listing.has_other_schema()
            || self.config.flood_sets != floods
            || self.config.on_demand_sets.iter().any(is_over);
        self.config.flood_sets = floods;
        let needs_repair = !faults.is_empty() || has_unused;
        if needs_repair || was_repaired {
            // This also removes sets and shards that are no longer used.
            self.build(Some(listing), elements, now).await?;
        }
        Ok(needs_repair.then_some(faults))
    }

    /// Returns the sets that need no rule, according to the elements that were just read.
    fn idle_sets(&self) -> BTreeSet<Set> {
        let sharded = &self.config.sharded;
        let is_in_shards = |set: &Set| sharded.contains(*set) && !self.outside_shards.contains(set);
        optional_lookups(sharded).filter(|set| is_in_shards(set) || !self.counts.contains_key(set)).collect()
    }

    /// Returns the script for everything except elements.
    fn rules_script(&self) -> String {
        let mut script = self.config.script();
        script.extend(self.management_peers.as_ref().map(management_peers_script));
        script
    }

    /// Repairs altered rules before elements are read: altered rules may let packets pass, and reading a
    /// million elements takes seconds. Returns what was repaired. Does nothing if the table has another
    /// schema or refuses the script.
    async fn repair_rules(&mut self, found: &Listing) -> Vec<String> {
        if found.has_other_schema() {
            return Vec::new();
        }
        let config = RulesetConfig {
            on_demand_sets: found.on_demand_sets(),
            flood_sets: found.flood_sets(),
            sharded: found.sharded_sets(),
            idle_sets: optional_lookups(&found.sharded_sets())
                .filter(|set| self.config.idle_sets.contains(set))
                .collect(),
            ..self.config.clone()
        };
        let faults = found.faults(&config);
        if faults.is_empty() {
            return faults;
        }
        let mut script = config.script();
        script.extend(self.management_peers.as_ref().map(management_peers_script));
        match self.write_through_nft(&script).await {
            Ok(()) => faults,
            Err(_) => Vec::new(),
        }
    }

    /// Shards sets that became too large, and moves elements that are outside their shards. These were added
    /// by another program, or the transaction that should have moved them failed. Returns what was moved.
    async fn move_into_shards(&mut self, now: Timestamp) -> Result<Vec<String>, BackendError> {
        let reports = self
            .outside_shards
            .iter()
            .map(|set| format!("elements of set {} were not in its shards", set.name()));
        let moved = reports.collect();
        self.prepare(&[]).await?;
        self.write(&[], now).await?;
        Ok(moved)
    }

    /// Repairs the table and removes on-demand sets that `held` does not need. Sets that another version
    /// created with another type cannot be changed; the table is then replaced together with its elements and
    /// the connections to keep open, in one transaction.
    async fn build(
        &mut self,
        found: Option<&Listing>,
        held: &Elements,
        now: Timestamp,
    ) -> Result<(), BackendError> {
        self.config.on_demand_sets = on_demand_sets(held.keys());
        self.config.sharded.0.retain(|set| self.counts.contains_key(set));
        self.config.idle_sets = self.idle_sets();
        let script = self.rules_script();
        let Some(found) = found else { return self.write_through_nft(&script).await };
        if !found.has_other_schema() {
            let existing = found.on_demand_sets();
            let unused_sets = existing.difference(&self.config.on_demand_sets).copied();
            let unsharded = found.sharded_sets();
            let unsharded = unsharded.0.difference(&self.config.sharded.0).copied();
            let script = script + &RulesetConfig::removal_script(unsharded, unused_sets);
            match self.write_through_nft(&script).await {
                Err(BackendError::Refused { .. }) => {}
                other => return other,
            }
        }
        let large = oversized_sets(self.counts.iter(), &self.config.sharded);
        if !large.is_empty() && self.supports_sharding().await {
            self.config.sharded.0.extend(large);
        }
        let additions: Vec<_> =
            held.iter().map(|(&element, &expires_at)| Action::Add { element, expires_at }).collect();
        let management_peers = self.management_peers_after(found)?;
        let places = (&self.config.sharded, &BTreeSet::new());
        let replacement = format!(
            "delete table inet {TABLE}\n{}{}{}",
            self.config.script(),
            management_peers_script(&management_peers),
            script::element_script(additions.iter(), now, places)
        );
        self.write_through_nft(&replacement).await
    }
}
