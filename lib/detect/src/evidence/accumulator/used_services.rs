//! Remembers which services each source has been connected to.
//!
//! When they stop, the health checks and retries of their clients fail on many ports or hosts at once. A source that
//! knows a service already does not search for it.

use super::*;
use netguard_core::logs::AccountService;

/// Number of pairs of source and service that are remembered, at some 100 bytes each.
const MAX_PAIRS: usize = 16_384;
/// Time after the last attempt for which a pair is remembered.
const RETENTION: Duration = Duration::from_secs(3600);
const FIRST_MEDIA_PORT: u16 = 4_000;
/// Servers of FTP offer ports from this one on for transfers.
const FIRST_PASSIVE_PORT: u16 = 1_024;
/// Stands for the ports of all calls.
const CALLS: u16 = 0;

#[derive(Debug)]
pub(super) struct UsedServices {
    /// The time of the last attempt, by source, host and port.
    pairs: LaneTable<(IpAddr, IpAddr, u16), Timestamp, 1>,
    /// Whether any client has connected to a server of FTP.
    has_ftp: bool,
}

impl UsedServices {
    pub(super) fn new(seed: u64) -> Self {
        Self { pairs: LaneTable::new(seed), has_ftp: false }
    }

    /// Notes a completed handshake.
    pub(super) fn add(&mut self, flow: &FiveTuple, at: Timestamp) {
        self.has_ftp |= AccountService::Ftp.ports().contains(&flow.destination_port);
        if let Some(last) = self.pairs.renew(key(flow), MAX_PAIRS, || at) {
            *last = at;
        }
    }

    /// Notes an answered flow of datagrams that may be a call. RTP uses even ports, and RTCP the next one (RFC 3550).
    pub(super) fn add_answered(&mut self, flow: &FiveTuple, at: Timestamp) {
        if flow.destination_port >= FIRST_MEDIA_PORT && flow.destination_port.is_multiple_of(2) {
            self.add(&FiveTuple { destination_port: CALLS, ..*flow }, at);
        }
    }

    /// Whether a failed attempt may be the RTCP of a source whose calls this host answers.
    pub(super) fn is_of_call(&self, flow: &FiveTuple, at: Timestamp) -> bool {
        let last = || self.pairs.get(self.pairs.find(&(flow.source, flow.destination, CALLS))?);
        flow.protocol == Protocol::UDP
            && flow.destination_port > FIRST_MEDIA_PORT
            && !flow.destination_port.is_multiple_of(2)
            && last().is_some_and(|last| at.since(*last) < RETENTION)
    }

    /// Whether a server of FTP may have offered the port of an attempt.
    pub(super) fn may_be_passive(&self, flow: &FiveTuple) -> bool {
        self.has_ftp && flow.protocol == Protocol::TCP && flow.destination_port >= FIRST_PASSIVE_PORT
    }

    /// Whether a failed attempt is one more at a service that the source has used. If so, the pair is kept, so that an
    /// outage of any length is covered.
    pub(super) fn is_retry(&mut self, flow: &FiveTuple, at: Timestamp) -> bool {
        let last = self.pairs.find(&key(flow)).and_then(|slot| self.pairs.get(slot));
        let is_retry = flow.protocol == Protocol::TCP && last.is_some_and(|last| at.since(*last) < RETENTION);
        if is_retry {
            self.add(flow, at);
        }
        is_retry
    }
}

fn key(flow: &FiveTuple) -> (IpAddr, IpAddr, u16) {
    (flow.source, flow.destination, flow.destination_port)
}
