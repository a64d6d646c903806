//! Reconciles the captured interfaces with the selected ones: closes those that disappeared, opens new ones, and keeps
//! the rings within their budget.

use super::{
    HANDOVER_TIMEOUT, OpenInterface, Supervisor,
    opening::{OpenRequest, Opener},
};
use crate::capture::{
    live::{FanoutGroup, LiveError},
    metrics::InterfaceLabel,
    worker::{CapturedInterface, WorkerCommand},
};
use pnet_datalink::NetworkInterface;
use std::collections::BTreeMap;

impl Supervisor {
    /// Opens and closes interfaces until those that are captured are those that are selected and up.
    pub(super) fn reconcile(&mut self, present: Vec<NetworkInterface>) {
        let selection = self.selection.among(&present);
        let wanted: BTreeMap<_, _> = present
            .iter()
            .filter(|found| found.is_up() && selection.selects(&found.name, found.is_loopback()))
            .map(|found| (found.name.clone(), found.index))
            .collect();
        let disappeared: Vec<_> = self
            .open
            .iter()
            .filter(|(name, open)| wanted.get(*name) != Some(&open.index))
            .map(|(name, _)| name.clone())
            .collect();
        for name in disappeared {
            if self.is_named(&name) {
                tracing::warn!(interface = %name, "the interface disappeared; waiting for it");
                self.awaited.insert(name.clone());
            }
            self.close(&name);
        }
        let rings = self.ring_bytes_for(wanted.len());
        let needed = wanted.len().saturating_sub(self.open.len()) * self.workers.len() * rings;
        if !self.budget.has_capacity_for(self.ring_bytes() + needed) {
            let large = self.open.iter().filter(|(_, open)| open.ring_bytes > rings);
            self.replace_rings(large.map(|(name, _)| (name.clone(), rings)).collect());
        }
        let missing: Vec<_> = wanted
            .iter()
            .filter(|(name, _)| !self.open.contains_key(*name))
            .map(|(name, index)| (name.clone(), *index))
            .collect();
        let capacity = (self.budget.max_rings() / self.workers.len().max(1)).saturating_sub(self.open.len());
        let plans = missing
            .iter()
            .take(capacity)
            .map(|(name, index)| self.open_request(name, *index, rings))
            .collect();
        for (name, _) in missing.iter().skip(capacity) {
            if self.unopenable.insert(name.clone()) {
                tracing::warn!(
                    interface = %name,
                    rings = self.budget.max_rings(),
                    "no memory for another ring: raise `capture.ring_total_mib` or select fewer interfaces"
                );
            }
        }
        let mut opened = Vec::new();
        self.opener().open_all(plans, |plan, rings| {
            if let Ok(rings) = &rings {
                tracing::debug!(interface = %plan.name, rings = rings.len(), "opened");
            }
            opened.push((plan, rings));
        });
        for (plan, rings) in opened {
            self.note_opened(plan, rings);
        }
        let unwatched = wanted.len().saturating_sub(self.open.len());
        self.unopenable.retain(|name| wanted.contains_key(name));
        self.metrics.unwatched.set(i64::try_from(unwatched).unwrap_or(i64::MAX));
        self.metrics.watched.set(i64::try_from(self.open.len()).unwrap_or(i64::MAX));
        self.metrics.ring_bytes.set(i64::try_from(self.ring_bytes()).unwrap_or(i64::MAX));
        self.publish_monitored_addresses(&present);
    }

    /// Bytes of all rings together.
    fn ring_bytes(&self) -> usize {
        self.open.values().map(|open| open.ring_bytes * self.workers.len()).sum()
    }

    /// Doubles the rings of interfaces whose packets had to wait for too long, as far as the budget allows. They keep
    /// this size until the memory is needed elsewhere.
    pub(super) fn enlarge_rings(&mut self) {
        for id in std::mem::take(&mut self.overloaded) {
            let found = self.open.iter().find(|(_, open)| open.id == id);
            let Some((name, bytes)) = found.map(|(name, open)| (name.clone(), open.ring_bytes * 2)) else {
                continue;
            };
            if self.budget.has_capacity_for(self.ring_bytes() + bytes * self.workers.len()) {
                tracing::debug!(interface = %name, bytes, "packets had to wait: enlarging the ring");
                self.replace_rings(vec![(name, bytes)]);
            }
        }
    }

    /// Replaces the rings of interfaces by rings of the given sizes in bytes. The rings of one interface get a new
    /// group: in the old group the kernel would renumber them, and flows would move to other workers.
    fn replace_rings(&mut self, sizes: Vec<(String, usize)>) {
        let plan = |(name, ring_bytes): (String, usize)| {
            let open = self.open.get(&name)?;
            let (id, index, group) = (open.id, open.index, open.group.is_some().then(FanoutGroup::default));
            Some(OpenRequest {
                is_named: self.is_named(&name),
                name,
                id,
                index,
                ring_bytes,
                starts_paused: true,
                group,
            })
        };
        let mut replaced = Vec::new();
        self.opener().open_all(sizes.into_iter().filter_map(plan).collect(), |plan, rings| match rings {
            Ok(rings) => replaced.push((plan, rings)),
            Err(error) => tracing::debug!(%error, "a ring could not be replaced"),
        });
        let expected = self.retired_sources.len() + replaced.len() * self.workers.len();
        for (plan, rings) in replaced {
            self.send_to_workers(rings);
            if let Some(open) = self.open.get_mut(&plan.name) {
                (open.ring_bytes, open.group) = (plan.ring_bytes, plan.group);
            }
        }
        // The old rings of an interface are closed together: otherwise the last ones of the group would receive the
        // packets of those that were closed first.
        while self.retired_sources.len() < expected
            && let Ok(report) = self.reports.recv_timeout(HANDOVER_TIMEOUT)
        {
            self.handle_report(report);
        }
    }

    /// Returns the bytes of each ring if this number of interfaces is captured.
    pub(super) fn ring_bytes_for(&self, interfaces: usize) -> usize {
        self.budget.ring_bytes(interfaces * self.workers.len())
    }

    pub(super) fn open_request(&mut self, name: &str, index: u32, ring_bytes: usize) -> OpenRequest {
        let id = self.next_id;
        self.next_id = self.next_id.wrapping_add(1) % (1 << 31);
        let group = (self.workers.len() > 1).then(FanoutGroup::default);
        OpenRequest {
            name: name.to_owned(),
            id,
            index,
            is_named: self.is_named(name),
            ring_bytes,
            starts_paused: false,
            group,
        }
    }

    pub(super) fn opener(&self) -> Opener<'_> {
        Opener { live: &self.sources.live, coordinators: &self.coordinators, workers: self.workers.len() }
    }

    fn note_opened(&mut self, plan: OpenRequest, rings: Result<Vec<CapturedInterface>, LiveError>) {
        let name = plan.name.clone();
        match rings {
            Ok(rings) => {
                self.add_interface(plan, rings);
                self.unopenable.remove(&name);
                if self.awaited.remove(&name) {
                    tracing::info!(interface = %name, "capturing again");
                    self.metrics.reopened.get_or_create(&InterfaceLabel { interface: name }).inc();
                }
            }
            Err(error) if error.is_gone() => tracing::debug!(%error, "an interface disappeared"),
            Err(error) => {
                if self.unopenable.insert(name) {
                    tracing::warn!(%error, "an interface cannot be captured; trying again");
                }
            }
        }
    }

    pub(super) fn add_interface(&mut self, plan: OpenRequest, rings: Vec<CapturedInterface>) {
        self.send_to_workers(rings);
        let OpenRequest { name, id, index, ring_bytes, group, .. } = plan;
        self.open.insert(name, OpenInterface { id, index, ring_bytes, group });
        self.metrics.opened.inc();
    }

    fn send_to_workers(&self, rings: Vec<CapturedInterface>) {
        for (worker, ring) in self.workers.iter().zip(rings) {
            worker.send(WorkerCommand::Capture(Box::new(ring)));
        }
    }

    pub(super) fn close(&mut self, name: &str) {
        let Some(open) = self.open.remove(name) else { return };
        for worker in &self.workers {
            worker.send(WorkerCommand::Release(open.id));
        }
        self.metrics.closed.inc();
    }
}
