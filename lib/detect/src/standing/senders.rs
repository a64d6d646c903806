//! Distinguishes the requests that a page of another site can have caused from those that no browser can have sent.

use super::{Standings, requests::DAY};
use crate::{logs::http_request, web::HttpRequest};
use netguard_core::{
    logs::LoggedRequest,
    standing::{Standing, holder},
    time::Timestamp,
    web::{Attack, AttackSet},
};
use std::{net::IpAddr, time::Duration};

/// Longest time between a proxy's query about a request and its line, with a slow site and nginx's `buffer`.
const LOGGED_WITHIN: Duration = Duration::from_secs(120);

/// Who can have wanted a request.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Sender {
    /// The source itself: no browser can have sent it for a foreign page.
    #[default]
    Program,
    /// A page of another site, or a scanner that imitates a browser.
    MaybePage,
    /// The same for a user or a known browser, or a browser has said that a foreign page caused it. Such probes cost nothing.
    Reader,
}

impl Sender {
    /// Returns the attacks that count as evidence. A reader's exploits are reported, but its scans would lead to a block.
    #[must_use]
    pub fn counted(self, attacks: AttackSet) -> AttackSet {
        let mut counted = AttackSet::default();
        let attacks = attacks.iter().filter(|attack| self != Self::Reader || *attack != Attack::Scan);
        attacks.for_each(|attack| counted.insert(attack));
        counted
    }
}

impl Standings {
    /// Returns who can have wanted a request in the log with this number.
    pub fn sender_of(&mut self, request: &LoggedRequest<'_>, log: usize, at: Timestamp) -> Sender {
        let has_agent = !request.agent.is_empty() || self.sites.has_agents(log);
        self.sender(request.source, &http_request(request), has_agent, at)
    }

    /// The same for any request. `has_agent` is false if its user agent was not recorded.
    pub fn sender(
        &mut self,
        source: IpAddr,
        request: &HttpRequest<'_>,
        has_agent: bool,
        at: Timestamp,
    ) -> Sender {
        if !self.detector.may_be_from_page(request, has_agent) {
            return Sender::Program;
        }
        let client = self.strangers.find(&holder(source)).and_then(|slot| self.strangers.get(slot));
        if client.is_some_and(|client| at.since(client.unmasked_at) < DAY) {
            return Sender::MaybePage;
        }
        let has_named_page = client.is_some_and(|client| at.since(client.foreign_page_at) <= LOGGED_WITHIN);
        let is_browser = self.last_visit(source, at).is_some_and(|visit| visit.is_browser);
        if has_named_page || is_browser || self.of(source, at) == Standing::User {
            Sender::Reader
        } else {
            Sender::MaybePage
        }
    }
}
