//! What each website has, and the page that it gives to every path.

use crate::lanes::LaneTable;
use netguard_core::logs::LoggedRequest;

/// Most paths and lengths of all sites, at some 40 bytes each.
const MAX_SERVED: usize = 16_384;
const MAX_LENGTHS: usize = 2_048;
/// Most logs that are known to have user agents.
const MAX_LOGS: usize = 4_096;
/// Many real scripts give the same shorter answer, such as `OK`.
const SHORTEST_PAGE: u64 = 64;

/// A digest of a site's name and its log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Site(u64);

#[derive(Debug)]
pub(super) struct Sites {
    served: LaneTable<(Site, u64), (), 1>,
    /// The first different secrets that were answered with each length.
    lengths: LaneTable<(Site, u64), [u64; 3], 1>,
    /// What any site has served, by [`SoughtPath::section`](netguard_attacks::SoughtPath::section). A proxy's query and a
    /// line do not name a site alike.
    sections: LaneTable<u64, (), 1>,
    /// The logs in which a request without a user agent had none. Others leave it out.
    with_agents: LaneTable<usize, (), 1>,
}

/// Returns the length of an answer that may be a whole page.
pub(super) fn page_length(request: &LoggedRequest<'_>) -> Option<u64> {
    request.bytes.filter(|bytes| request.status == 200 && *bytes >= SHORTEST_PAGE)
}

impl Sites {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            served: LaneTable::new(seed),
            lengths: LaneTable::new(seed),
            sections: LaneTable::new(seed),
            with_agents: LaneTable::new(seed),
        }
    }

    pub(super) fn add_section(&mut self, section: u64) {
        self.sections.renew(section, MAX_SERVED, || ());
    }

    pub(super) fn has_section(&self, section: u64) -> bool {
        self.sections.find(&section).is_some()
    }

    pub(super) fn add_agent(&mut self, log: usize) {
        self.with_agents.renew(log, MAX_LOGS, || ());
    }

    pub(super) fn has_agents(&self, log: usize) -> bool {
        self.with_agents.find(&log).is_some()
    }

    pub(super) fn site(&self, request: &LoggedRequest<'_>, log: usize) -> Site {
        Site(self.served.hash(&(log, &request.host)))
    }

    pub(super) fn add_served(&mut self, site: Site, path: u64) {
        self.served.renew((site, path), MAX_SERVED, || ());
    }

    pub(super) fn has_served(&self, site: Site, path: u64) -> bool {
        self.served.find(&(site, path)).is_some()
    }

    pub(super) fn add_answer_to_secret(&mut self, site: Site, secret: u64, length: u64) {
        if let Some(secrets) = self.lengths.renew((site, length), MAX_LENGTHS, || [0; 3])
            && let Some(place) = secrets.iter_mut().find(|known| [0, secret].contains(known))
        {
            *place = secret;
        }
    }

    pub(super) fn is_default_page(&self, site: Site, length: u64) -> bool {
        self.lengths
            .find(&(site, length))
            .and_then(|slot| self.lengths.get(slot))
            .is_some_and(|secrets| !secrets.contains(&0))
    }
}
