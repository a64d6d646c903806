//! What a pipeline counts: traffic, and everything that it dropped or could not decode.

use super::Pipeline;
use netguard_detect::packet::DecodeError;
use std::collections::BTreeMap;

impl Pipeline {
    #[must_use]
    pub fn frames(&self) -> u64 {
        self.frames
    }

    /// Whether a monitored host has called a peer.
    #[must_use]
    pub fn has_own_calls(&self) -> bool {
        self.collector.own.detector.has_peers()
    }

    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    #[must_use]
    pub fn flows(&self) -> usize {
        self.table.len()
    }

    /// Returns the conditions that impair this pipeline now, by stable names: `flow.emergency` while embryonic flows
    /// arrive faster than the table has capacity for them.
    #[must_use]
    pub fn conditions(&self) -> Vec<&'static str> {
        self.table.is_emergency().then_some("flow.emergency").into_iter().collect()
    }

    /// Returns every counter since the start by its name, "stage.reason", and whether it means lost visibility.
    #[must_use]
    pub fn counters(&self) -> BTreeMap<&'static str, (u64, bool)> {
        let decode = DecodeError::ALL
            .iter()
            .zip(self.decode_errors)
            .map(|(error, count)| (error.reason(), count, error.is_loss()));
        let uses = self.collector.applications.iter().map(|(_, detectors)| &detectors.honeytokens.uses);
        decode
            .chain([("packet.arp", self.arp, false), ("packet.tunnelled", self.tunnelled, false)])
            .chain(self.fragments.counts().named())
            .chain(self.checksums.named())
            .chain(self.collector.meter.counts())
            .chain(self.martians.iter().map(|(reason, count)| (*reason, *count, false)))
            .chain(self.collector.login_parser.counts().named())
            .chain(self.table.counts().named())
            .chain(self.collector.evidence.counts().named())
            .chain(
                self.collector
                    .applications
                    .iter()
                    .flat_map(|(applications, _)| applications.counts().named()),
            )
            .chain([("outbound.untold", self.collector.own.detector.dropped_findings(), true)])
            .chain([("feed.contacts_dropped", self.collector.listed.dropped(), true)])
            .chain(uses.map(|uses| ("honeytoken.uses_dropped", uses.dropped(), true)))
            .chain(self.collector.baselines.iter().flat_map(|baselines| baselines.counts().named()))
            .chain(
                self.collector
                    .applications
                    .iter()
                    .map(|(_, detectors)| ("web.forgotten_clients", detectors.forgotten_clients(), true)),
            )
            .chain([("application.untaken", self.collector.transactions.dropped, true)])
            .filter(|(_, count, _)| *count > 0)
            .map(|(name, count, loss)| (name, (count, loss)))
            .collect()
    }

    /// Returns the counters that grew since the last call: name, increase, and whether it means lost visibility.
    pub fn take_new_counts(&mut self) -> Vec<(&'static str, u64, bool)> {
        let mut new = Vec::new();
        for (name, (count, is_loss)) in self.counters() {
            let reported = self.reported.entry(name).or_default();
            if count > *reported {
                new.push((name, count - *reported, is_loss));
            }
            // New parsers count from 0.
            *reported = count;
        }
        new
    }
}
