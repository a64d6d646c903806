//! Finds the access logs whose requests another log of this host has too, with their real clients.
//!
//! An application behind a reverse proxy on the same host logs only that proxy. It hides no attacker then, unlike one
//! behind a tunnel that has no access log.

use crate::logs::LogId;
use foldhash::fast::RandomState;
use netguard_core::{logs::LoggedRequest, net::is_public, time::Timestamp};
use std::{collections::BTreeMap, hash::BuildHasher as _};

/// Number of recent requests that are compared, at 24 bytes each: those of some seconds at a busy website.
const RECENT: usize = 4_096;
/// A log is mirrored if one in this number of its inside requests is. The two lines of a request may differ by a second.
const MIRRORED_FRACTION: u16 = 4;
/// Both counts of a log are halved at this number of requests, so that they follow a change.
const HALVED_AT: u16 = 256;

#[derive(Debug, Default)]
pub(super) struct Mirrors {
    /// Empty until a request is added. The digest of a request chooses its place.
    recent: Vec<Option<Recent>>,
    logs: BTreeMap<LogId, Counts>,
    hasher: RandomState,
}

#[derive(Debug, Clone, Copy)]
struct Recent {
    digest: u64,
    log: LogId,
    distance: Distance,
}

/// Where a source is. Of two lines about one request, the nearer source is the proxy.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Distance {
    Loopback,
    Inside,
    Public,
}

/// The requests of inside sources in a log.
#[derive(Debug, Default)]
struct Counts {
    requests: u16,
    mirrored: u16,
    /// The digest of the last one's target. Health checks repeat it, and no other log has them.
    last_target: u64,
}

impl Mirrors {
    /// Adds a request. Returns the log that it shows to be mirrored.
    pub(super) fn add(&mut self, log: LogId, request: &LoggedRequest<'_>, at: Timestamp) -> Option<LogId> {
        // A proxy may take directories off the path.
        let target =
            self.hasher.hash_one((request.target.rsplit(|byte| *byte == b'/').next(), request.status));
        let distance = match request.source {
            source if source.is_loopback() => Distance::Loopback,
            source if is_public(source) => Distance::Public,
            _ => Distance::Inside,
        };
        if distance < Distance::Public {
            let counts = self.logs.entry(log).or_default();
            counts.requests += u16::from(std::mem::replace(&mut counts.last_target, target) != target);
            if counts.requests >= HALVED_AT {
                (counts.requests, counts.mirrored) = (counts.requests / 2, counts.mirrored / 2);
            }
        }
        self.recent.resize(RECENT, None);
        let digest = self.hasher.hash_one((target, at.as_secs()));
        let place = self.recent.get_mut(usize::try_from(digest % RECENT as u64).ok()?)?;
        let other = place.replace(Recent { digest, log, distance })?;
        if other.digest != digest || other.log == log || other.distance == distance {
            return None;
        }
        let behind = if distance < other.distance { log } else { other.log };
        let counts = self.logs.get_mut(&behind)?;
        counts.mirrored = (counts.mirrored + 1).min(counts.requests);
        self.is_mirrored(behind).then_some(behind)
    }

    pub(super) fn is_mirrored(&self, log: LogId) -> bool {
        self.logs
            .get(&log)
            .is_some_and(|it| it.mirrored > 0 && it.mirrored * MIRRORED_FRACTION >= it.requests)
    }

    pub(super) fn retain(&mut self, exists: impl Fn(LogId) -> bool) {
        self.logs.retain(|id, _| exists(*id));
    }
}
