//! Detects tunnels in ICMP echoes. A reply returns the data of its request (RFC 792, RFC 4443 section 4.2),
//! so replies with other data belong to a tunnel. If the peer's kernel answers, the tunnel shows in request
//! sizes that go up and down.

use super::{Finding, FindingKind};
use crate::lanes::LaneTable;
use netguard_core::time::Timestamp;
use std::{net::IpAddr, time::Duration};

/// Time for which echoes are counted. A shell in a tunnel sends a few for each line typed.
const WINDOW: Duration = Duration::from_secs(3600);

/// Number of recent requests whose sizes are remembered, to match late replies.
const REMEMBERED_REQUESTS: usize = 4;

/// Minimum number of replies whose size matches no request, and of different sizes among them. Some hosts
/// truncate replies to large pings, but always to one size (Google's resolvers to 64 bytes).
const MIN_FOREIGN_REPLIES: u32 = 5;
const MIN_FOREIGN_SIZES: u32 = 4;

/// Minimum number of different request sizes, and of changes between growing and shrinking. Path MTU
/// discovery tries at most 16 sizes (RFC 4821 section 7.3), a sweep over sizes never changes direction, and
/// `ping` and floods use one size.
const MIN_REQUEST_SIZES: u32 = 16;
const MIN_DIRECTION_CHANGES: u32 = 32;

pub(super) const ENTRY_BYTES: usize = LaneTable::<(IpAddr, IpAddr), EchoStatistics, 1>::ENTRY_BYTES;

#[derive(Debug)]
pub(super) struct IcmpTunnelDetector {
    /// By the host that sends the requests and the one that replies.
    pairs: LaneTable<(IpAddr, IpAddr), EchoStatistics, 1>,
    max_pairs: usize,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct EchoStatistics {
    since: Timestamp,
    /// Sizes of the last requests, the latest first.
    last_requests: [Option<u32>; REMEMBERED_REQUESTS],
    requests: u64,
    /// One bit per size modulo 64, so sizes with the same remainder count once.
    sizes: u64,
    is_growing: bool,
    direction_changes: u32,
    foreign_replies: u32,
    foreign_sizes: u64,
    /// Number of echoes at the last finding.
    reported: u64,
}

impl IcmpTunnelDetector {
    pub(super) fn new(max_pairs: usize, seed: u64) -> Self {
        Self { pairs: LaneTable::new(seed), max_pairs: max_pairs.max(1) }
    }

    pub(super) fn on_echo(
        &mut self,
        client: IpAddr,
        peer: IpAddr,
        is_reply: bool,
        payload_bytes: u32,
        at: Timestamp,
    ) -> Option<Finding> {
        let key = (client, peer);
        let slot = match self.pairs.find(&key) {
            Some(slot) => {
                self.pairs.move_to(slot, 0);
                slot
            }
            // A reply without a request shows nothing about the host that it is sent to.
            None if is_reply => return None,
            None => {
                if self.pairs.len() >= self.max_pairs {
                    self.pairs.pop_oldest(0);
                }
                self.pairs.insert(key, EchoStatistics::new(at), 0)
            }
        };
        let echo = self.pairs.get_mut(slot)?;
        if at.since(echo.since) >= WINDOW {
            *echo = EchoStatistics { last_requests: echo.last_requests, ..EchoStatistics::new(at) };
        }
        if is_reply {
            echo.add_reply(payload_bytes)
        } else {
            echo.add_request(payload_bytes)
        }
        // One request may have several replies.
        let echoes = echo.requests.max(echo.foreign_replies.into());
        if echoes < 2 * echo.reported || !echo.is_tunnel() {
            return None;
        }
        let count = echoes - std::mem::replace(&mut echo.reported, echoes);
        Some(Finding {
            host: client,
            kind: FindingKind::IcmpTunnel,
            peer: peer.to_string(),
            count,
            since: echo.since,
            at,
        })
    }

    #[cfg(test)]
    pub(super) fn len(&self) -> usize {
        self.pairs.len()
    }
}

impl EchoStatistics {
    fn new(since: Timestamp) -> Self {
        Self {
            since,
            last_requests: [None; REMEMBERED_REQUESTS],
            requests: 0,
            sizes: 0,
            is_growing: false,
            direction_changes: 0,
            foreign_replies: 0,
            foreign_sizes: 0,
            reported: 0,
        }
    }

    fn add_request(&mut self, size: u32) {
        self.requests += 1;
        self.sizes |= bit(size);
        let [last, ..] = self.last_requests;
        if let Some(last) = last.filter(|last| *last != size) {
            let grows = size > last;
            self.direction_changes =
                self.direction_changes.saturating_add(u32::from(grows != self.is_growing));
            self.is_growing = grows;
        }
        self.last_requests.rotate_right(1);
        if let Some(newest) = self.last_requests.first_mut() {
            *newest = Some(size);
        }
    }

    fn add_reply(&mut self, size: u32) {
        if !self.last_requests.contains(&Some(size)) {
            self.foreign_replies = self.foreign_replies.saturating_add(1);
            self.foreign_sizes |= bit(size);
        }
    }

    fn is_tunnel(&self) -> bool {
        let has_foreign_replies = self.foreign_replies >= MIN_FOREIGN_REPLIES
            && self.foreign_sizes.count_ones() >= MIN_FOREIGN_SIZES;
        has_foreign_replies
            || self.sizes.count_ones() >= MIN_REQUEST_SIZES && self.direction_changes >= MIN_DIRECTION_CHANGES
    }
}

fn bit(size: u32) -> u64 {
    1 << (size % 64)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::Ipv4Addr;

    /// Returns the counts of the findings for one ping per second with these sizes of request and reply.
    fn reported(sizes: impl Iterator<Item = (u32, u32)>) -> Vec<u64> {
        reported_of(
            (0..).zip(sizes).flat_map(|(at, (request, reply))| [(at, false, request), (at, true, reply)]),
        )
    }

    /// Returns the counts of the findings for single echoes: the second, whether it is a reply, and its size.
    fn reported_of(sizes: impl Iterator<Item = (u64, bool, u32)>) -> Vec<u64> {
        let (host, peer) = (IpAddr::V4(Ipv4Addr::new(10, 0, 0, 1)), IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1)));
        let mut echoes = IcmpTunnelDetector::new(10, 1);
        let report =
            |(at, is_reply, size)| echoes.on_echo(host, peer, is_reply, size, Timestamp::from_secs(at));
        sizes.filter_map(report).map(|finding| finding.count).collect()
    }

    #[test]
    fn data_in_either_direction_is_reported_again_each_time_it_doubled() {
        let varied = |n: u32| 40 + n * 7_919 % 1_000;
        let doubling = [5, 5, 10, 20, 40, 80, 160, 320, 640, 1_280];
        assert_eq!(reported((0..3_000).map(|n| (56, varied(n)))), doubling, "in replies alone");
        assert_eq!(reported((0..500).map(|n| (varied(n), varied(n)))), [188, 188], "in requests alone");
        let hours = [doubling, doubling].concat();
        assert_eq!(reported((0..7_200).map(|n| (56, varied(n)))), hours, "again every hour");
    }

    #[test]
    fn several_replies_to_one_request_are_detected() {
        let replies = [40, 50, 60, 70, 80].map(|size| (1, true, size));
        assert_eq!(reported_of([(0, false, 56)].into_iter().chain(replies)), [5]);
    }

    #[test]
    fn pings_floods_and_path_mtu_discovery_are_no_tunnel() {
        assert_eq!(reported((0..100_000).map(|_| (56, 56))), [0; 0], "ping and floods");
        assert_eq!(
            reported((0..10_000).map(|n| ([32, 56, 1_400][n % 3], [32, 56, 1_400][n % 3]))),
            [0; 0],
            "three programs"
        );
        assert_eq!(reported((0..1_500).map(|n| (n, n))), [0; 0], "a sweep over sizes");
        assert_eq!(reported((0..1_000).map(|_| (1_400, 64))), [0; 0], "truncated replies");
        let halving = (0..11).scan((0, 1_500), |(low, high), n| {
            let size = u32::midpoint(*low, *high);
            if n % 2 == 0 {
                *low = size
            } else {
                *high = size
            }
            Some((size, size))
        });
        assert_eq!(reported(halving.cycle().take(22)), [0; 0], "path MTU discovery, twice");
    }
}
