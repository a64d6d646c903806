//! Confirmations that hold for one line only: a request to a login in an access log, or an exchange over UDP.

use super::containers;
use crate::logs::{
    Author, Connection,
    engine::{
        addresses::ports_of,
        attempt::{Attempt, Origin},
        finding::Finding,
        host::Host,
    },
};
use bytes::Bytes;
use netguard_applications::catalogue;
use netguard_core::{
    logs::{KnownLogins as _, LoggedRequest, Meaning},
    time::Timestamp,
};
use netguard_detect::{lanes::LaneTable, logs::is_login_page};
use std::{net::IpAddr, time::Duration};

/// Most clients whose requests are remembered, at some 70 bytes each.
const MAX_CLIENTS: usize = 4_096;
/// Longest time between a request and the application's line. If the access log lags, a line claims the request of the
/// guess before it, so this is more than a minute.
const CLAIMED_WITHIN: Duration = Duration::from_secs(90);
/// Most requests of a client that wait for their lines. Forged lines that claim them all are not enough for a block.
const MAX_UNCLAIMED: u16 = 5;

#[derive(Debug)]
pub(super) struct Claims {
    requests: LaneTable<IpAddr, LoginRequests, 1>,
    /// The latest request to a login, by any client.
    latest: Option<(IpAddr, Timestamp)>,
    /// The last line that has claimed something. Its other findings share that.
    last: Option<(Bytes, IpAddr, Claim)>,
}

/// The requests of a client to logins that no line has claimed.
#[derive(Debug)]
struct LoginRequests {
    /// Number of those that may have been refused.
    count: u16,
    origin: Origin,
    at: Timestamp,
}

#[derive(Debug, Clone, Copy)]
enum Claim {
    Request(Origin),
    Exchange(Connection),
}

impl Claims {
    pub(super) fn new() -> Self {
        Self { requests: LaneTable::new(rand::random()), latest: None, last: None }
    }

    /// Remembers a request if it may be a login, and a web server of this host has named its client.
    pub(super) fn add_request(&mut self, attempt: &Attempt<'_>, request: &LoggedRequest<'_>, origin: Origin) {
        if *attempt.author() != Author::Service
            || !matches!(origin, Origin::Named | Origin::Proxy)
            || attempt.log.is_of_tenant()
        {
            return;
        }
        let Some(meaning) = login_in(request) else { return };
        let at = attempt.line.read_at;
        self.latest = Some((request.source, at));
        let new = || LoginRequests { count: 0, origin, at };
        if let Some(known) = self.requests.renew(request.source, MAX_CLIENTS, new) {
            let before = if at.since(known.at) <= CLAIMED_WITHIN { known.count } else { 0 };
            let count = before + u16::from(!matches!(meaning, Meaning::Accepted | Meaning::Likely));
            *known = LoginRequests { count: count.min(MAX_UNCLAIMED), origin, at };
        }
    }

    /// Returns the client of the latest request to a login, if that was read at `since` or later.
    pub(super) fn latest_client(&self, since: Timestamp) -> Option<IpAddr> {
        self.latest.filter(|(_, at)| *at >= since).map(|(client, _)| client)
    }

    /// Whether an access log has lately shown a request to a login.
    pub(super) fn has_requests(&self, now: Timestamp) -> bool {
        self.latest_client(now.saturating_sub(CLAIMED_WITHIN)).is_some()
    }

    /// Uses up a request of the finding's source, and returns how the access log named that source. Only a success can
    /// claim an accepted request.
    pub(super) fn request(&mut self, finding: &Finding, now: Timestamp) -> Option<Origin> {
        if let Some(Claim::Request(origin)) = self.of_same_line(finding) {
            return Some(origin);
        }
        let slot = self.requests.find(&finding.source())?;
        let known = self.requests.get_mut(slot).filter(|known| now.since(known.at) <= CLAIMED_WITHIN)?;
        known.count = known.count.checked_sub(1).or(finding.is_success().then_some(0))?;
        self.last = Some((finding.text.clone(), finding.source(), Claim::Request(known.origin)));
        Some(known.origin)
    }

    /// Uses up an exchange over UDP of the finding's source.
    pub(super) fn exchange(&mut self, host: &Host, finding: &Finding, now: Timestamp) -> Option<Connection> {
        if let Some(Claim::Exchange(exchange)) = self.of_same_line(finding) {
            return Some(exchange);
        }
        let container = containers::untrusted(host, &finding.log);
        let take = |port| host.witness.take_exchange(finding.source(), port, container, now);
        // A rule finds only the address. Without the port, any forged datagram could spend the exchange of a real user.
        let mut ports = ports_of(finding.source(), &finding.text).peekable();
        let exchange = if finding.port().is_none() && ports.peek().is_some() {
            ports.find_map(|port| take(Some(port)))?
        } else {
            take(finding.port())?
        };
        self.last = Some((finding.text.clone(), finding.source(), Claim::Exchange(exchange)));
        Some(exchange)
    }

    fn of_same_line(&self, finding: &Finding) -> Option<Claim> {
        let (text, source, claim) = self.last.as_ref()?;
        // Equal texts may be different lines, so their places in memory are compared.
        (text.as_ptr() == finding.text.as_ptr() && *source == finding.source()).then_some(*claim)
    }
}

/// Returns what a request means if it may be a login.
fn login_in(request: &LoggedRequest<'_>) -> Option<Meaning> {
    if request.status == 401 && !request.user.is_empty() {
        return Some(Meaning::Refused);
    }
    if !request.may_be_login() {
        return None;
    }
    if let Some(known) = catalogue().find(request) {
        return Some(known.meaning).filter(|meaning| *meaning != Meaning::Ignored);
    }
    let path = request.target.split(|byte| *byte == b'?').next()?;
    (*request.method == *b"POST" && is_login_page(path)).then_some(Meaning::Unclear)
}
