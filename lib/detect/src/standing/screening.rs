//! Decides which requests a connected web server refuses before they reach the site.
//!
//! Invariant: no request is refused at a path that the sites of this host serve.

use super::{MAX_STRANGERS, Standings, Stranger, requests::DAY};
use crate::web::{HttpRequest, path_of};
use netguard_attacks::{FILE_METHODS, Probe, SoughtPath};
use netguard_core::{
    standing::{Standing, holder},
    time::Timestamp,
};
use std::net::IpAddr;

/// Number of probes that pass at once although they cost nothing. As many again pass within a day.
const PASSED_PROBES: u32 = 20;

impl Standings {
    /// Returns whether a request is to be refused. `is_foreign` says that its browser names a foreign page as the cause.
    pub fn screen(
        &mut self,
        source: IpAddr,
        request: &HttpRequest<'_>,
        is_foreign: bool,
        at: Timestamp,
    ) -> bool {
        let (path, probe) = (path_of(request.target), self.detector.probe(request));
        let is_known = self.of(source, at) >= Standing::Visitor;
        let is_served = self.sites.has_section(SoughtPath::section(path));
        let Some(client) = self.strangers.renew(holder(source), MAX_STRANGERS, Stranger::default) else {
            return false;
        };
        if is_foreign {
            client.foreign_page_at = at;
        }
        let is_own_file = client.manages_files || FILE_METHODS.contains(&request.method);
        match probe {
            _ if is_served => false,
            Some(Probe::Secret) if is_own_file => false,
            Some(_) if !is_known => true,
            None if !is_foreign || SoughtPath::of(path).is_ordinary() => false,
            // A scanner can pose as a visitor or as the reader of a foreign page, and is then never blocked.
            Some(_) | None => client.passed.is_exceeded(DAY / PASSED_PROBES, DAY, at),
        }
    }

    /// Returns the number of requests in logs that a connected web server refuses.
    #[must_use]
    pub const fn refusable(&self) -> u64 {
        self.refusable
    }

    /// Makes [`Self::refusable`] count, for a replay. Where a proxy queries, it screens the requests instead.
    pub fn screen_logged(&mut self, source: IpAddr, request: &HttpRequest<'_>, at: Timestamp) {
        self.refusable += u64::from(self.screen(source, request, false, at));
    }
}
