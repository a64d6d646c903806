//! Generates traffic: scenarios act at scheduled times, and the resulting frames are returned in
//! chronological order.

pub(crate) mod connection;
pub(crate) mod dns;
pub(crate) mod fleet;
pub(crate) mod http;
pub(crate) mod logins;
pub(crate) mod participants;
pub(crate) mod tls;

pub(crate) use netguard_testkit::frame;

use fleet::{Fleet, Host, mac_address};
use frame::{ArpStation, ETHERNET_HEADER_BYTES, Endpoint, FragmentHeader, IcmpMessage, Route, Segment};
use netguard_core::time::Timestamp;
use netguard_testkit::random::SeededRandom;
use participants::Participants;
use std::{
    cmp::{Ordering, Reverse},
    collections::BinaryHeap,
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
    rc::Rc,
    time::Duration,
};

/// The time at which the traffic begins: 2024-06-04T01:00:00Z, in the night before a working day.
pub(crate) const START_TIME: Timestamp = Timestamp::from_secs(1_717_462_800);
/// Size of the random bytes that stand for files, images and encrypted data.
const NOISE_BYTES: usize = 1 << 16;
/// Returned by an action that must not be repeated.
pub(crate) const STOP: Duration = Duration::MAX;

/// The sensors that see a frame.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Visibility {
    /// The sensors of the two endpoints, if these are hosts of the fleet.
    AtEndpoints([Option<Host>; 2]),
    /// All sensors on the segment.
    ToAll,
}

/// A generated frame.
#[derive(Debug)]
pub(crate) struct SentFrame {
    pub(crate) at: Timestamp,
    pub(crate) visibility: Visibility,
    pub(crate) bytes: Vec<u8>,
    /// Number of further bytes that a capture would truncate.
    truncated_bytes: u32,
}

impl SentFrame {
    pub(crate) fn wire_length(&self) -> u32 {
        u32::try_from(self.bytes.len()).unwrap_or(u32::MAX).saturating_add(self.truncated_bytes)
    }
}

/// Performs an action, and returns the time until it is repeated.
type Action = Box<dyn FnMut(&mut Traffic) -> Duration>;

/// An action of a scenario.
struct ScenarioAction {
    scenario: &'static str,
    action: Action,
}

/// An item that is scheduled for a time. Items for the same time are processed in the order of their numbers.
struct Scheduled<T> {
    at: Timestamp,
    number: u64,
    item: T,
}

/// A generator of traffic. It is also its own source of random numbers, time and payloads.
pub(crate) struct Traffic {
    pub(crate) fleet: Fleet,
    pub(crate) dice: SeededRandom,
    pub(crate) participants: Participants,
    pub(crate) noise: Rc<[u8]>,
    now: Timestamp,
    end: Timestamp,
    actions: BinaryHeap<Reverse<Scheduled<ScenarioAction>>>,
    frames: BinaryHeap<Reverse<Scheduled<SentFrame>>>,
    scenario: &'static str,
    number: u64,
}

impl Traffic {
    pub(crate) fn new(fleet: Fleet, span: Duration, seed: u64) -> Self {
        let mut dice = SeededRandom::new(seed);
        let noise = (0..NOISE_BYTES / 8).flat_map(|_| dice.number().to_le_bytes()).collect();
        Self {
            fleet,
            dice,
            participants: Participants::default(),
            noise,
            now: START_TIME,
            end: START_TIME.saturating_add(span),
            actions: BinaryHeap::new(),
            frames: BinaryHeap::new(),
            scenario: "",
            number: 0,
        }
    }

    pub(crate) fn now(&self) -> Timestamp {
        self.now
    }

    /// Returns the total duration of the traffic.
    pub(crate) fn span(&self) -> Duration {
        self.end.since(START_TIME)
    }

    /// Repeats an action: first after `first`, and then each time after the duration that it returns.
    /// `scenario` names it in reports.
    pub(crate) fn repeat(
        &mut self,
        scenario: &'static str,
        first: Duration,
        act: impl FnMut(&mut Self) -> Duration + 'static,
    ) {
        let action = ScenarioAction { scenario, action: Box::new(act) };
        let at = self.now.saturating_add(first);
        let number = self.next_number();
        self.actions.push(Reverse(Scheduled { at, number, item: action }));
    }

    /// Performs an action once, after this time.
    pub(crate) fn once(
        &mut self,
        scenario: &'static str,
        delay: Duration,
        mut act: impl FnMut(&mut Self) + 'static,
    ) {
        self.repeat(scenario, delay, move |traffic| {
            act(traffic);
            STOP
        });
    }

    /// Returns the next frame, or `None` at the end of the traffic.
    pub(crate) fn next(&mut self) -> Option<SentFrame> {
        loop {
            let action_time = self.actions.peek().map(|Reverse(action)| action.at);
            let frame_time = self.frames.peek().map(|Reverse(frame)| frame.at);
            let is_action = match (action_time, frame_time) {
                (Some(action), Some(frame)) => action <= frame,
                (action, _) => action.is_some(),
            };
            if !is_action {
                let Reverse(frame) = self.frames.pop()?;
                return (frame.at < self.end).then_some(frame.item);
            }
            let Reverse(mut action) = self.actions.pop()?;
            if action.at >= self.end {
                // The resulting frames would be after the end.
                continue;
            }
            (self.now, self.scenario) = (action.at, action.item.scenario);
            let pause = (action.item.action)(self);
            if pause != STOP {
                action.at = action.at.saturating_add(pause);
                self.actions.push(Reverse(action));
            }
        }
    }

    fn next_number(&mut self) -> u64 {
        self.number += 1;
        self.number
    }

    fn queue_frame(&mut self, at: Timestamp, seen: Visibility, bytes: Vec<u8>) {
        self.queue_truncated_frame(at, seen, bytes, 0);
    }

    fn queue_truncated_frame(&mut self, at: Timestamp, seen: Visibility, bytes: Vec<u8>, left_out: u32) {
        let number = self.next_number();
        self.frames.push(Reverse(Scheduled {
            at,
            number,
            item: SentFrame { at, visibility: seen, bytes, truncated_bytes: left_out },
        }));
    }

    pub(crate) fn broadcast(&mut self, at: Timestamp, bytes: Vec<u8>) {
        self.queue_frame(at, Visibility::ToAll, bytes);
    }

    /// Sends an ARP reply from one station to another.
    pub(crate) fn send_arp_reply(&mut self, at: Timestamp, from: ArpStation, to: ArpStation) {
        let endpoint_hosts = [from, to].map(|(_, address)| self.fleet.host_of(address.into()));
        self.queue_frame(at, Visibility::AtEndpoints(endpoint_hosts), frame::arp(true, from, to));
    }

    /// Records that one address contacted another, so that decisions about either can name the scenario.
    pub(crate) fn record_contact(&mut self, client: IpAddr, server: IpAddr) {
        self.participants.record(self.scenario, client, server);
    }

    fn route(&self, from: IpAddr, to: IpAddr) -> (Route, Visibility) {
        let endpoint_hosts = [self.fleet.host_of(from), self.fleet.host_of(to)];
        // Packets from outside have passed some routers.
        let ttl = if endpoint_hosts[0].is_some() { 64 } else { 49 };
        (
            Route { mac_addresses: Some([mac_address(from), mac_address(to)]), from, to, ttl },
            Visibility::AtEndpoints(endpoint_hosts),
        )
    }

    pub(crate) fn segment(
        &mut self,
        at: Timestamp,
        from: Endpoint,
        to: Endpoint,
        segment: &Segment,
        payload: &[u8],
    ) {
        let (route, seen) = self.route(from.address, to.address);
        self.queue_frame(at, seen, route.tcp([from.port, to.port], segment, payload));
    }

    /// Sends a TCP segment with `length` bytes of payload, which the capture truncates.
    pub(crate) fn truncated_segment(
        &mut self,
        at: Timestamp,
        from: Endpoint,
        to: Endpoint,
        segment: &Segment,
        length: u16,
    ) {
        let (route, seen) = self.route(from.address, to.address);
        let bytes = route.truncated_tcp([from.port, to.port], segment, length);
        self.queue_truncated_frame(at, seen, bytes, length.into());
    }

    pub(crate) fn datagram(&mut self, at: Timestamp, from: Endpoint, to: Endpoint, payload: &[u8]) {
        let (route, seen) = self.route(from.address, to.address);
        self.queue_frame(at, seen, route.udp([from.port, to.port], payload));
    }

    /// Sends an IP packet of any protocol.
    pub(crate) fn packet(&mut self, at: Timestamp, from: IpAddr, to: IpAddr, protocol: u8, payload: &[u8]) {
        let (route, seen) = self.route(from, to);
        self.queue_frame(at, seen, route.packet(protocol, payload));
    }

    pub(crate) fn fragment(
        &mut self,
        at: Timestamp,
        from: IpAddr,
        to: IpAddr,
        piece: &FragmentHeader,
        payload: &[u8],
    ) {
        let (route, seen) = self.route(from, to);
        self.queue_frame(at, seen, route.fragment(piece, payload));
    }

    /// Sends an ICMP message that reports a closed port, in answer to this datagram.
    pub(crate) fn unreachable(&mut self, at: Timestamp, from: Endpoint, to: Endpoint, payload: &[u8]) {
        let (route, _) = self.route(from.address, to.address);
        let refused_datagram = route.udp([from.port, to.port], payload);
        let mut rest = vec![0; 4];
        rest.extend(refused_datagram.iter().skip(ETHERNET_HEADER_BYTES).take(128));
        let (route, seen) = self.route(to.address, from.address);
        self.queue_frame(at, seen, route.icmp(IcmpMessage::PortUnreachable, &rest));
    }

    /// Sends an echo request, and the reply if `answers` is set. `number` is its sequence number.
    pub(crate) fn ping(&mut self, at: Timestamp, from: IpAddr, to: IpAddr, number: u16, answers: bool) {
        let mut rest = vec![0x12, 0x34];
        rest.extend_from_slice(&number.to_be_bytes());
        // The body of ping(8): the time, followed by increasing bytes.
        rest.extend_from_slice(&at.as_micros().to_le_bytes());
        rest.extend(16..=63);
        let (route, seen) = self.route(from, to);
        self.queue_frame(at, seen, route.icmp(IcmpMessage::Echo, &rest));
        if answers {
            let (route, seen) = self.route(to, from);
            let at = at.saturating_add(Duration::from_micros(300));
            self.queue_frame(at, seen, route.icmp(IcmpMessage::EchoReply, &rest));
        }
    }

    pub(crate) fn one_in(&mut self, count: usize) -> bool {
        self.dice.below(count) == 0
    }

    pub(crate) fn pick<T: Copy>(&mut self, choices: &[T]) -> Option<T> {
        choices.get(self.dice.below(choices.len())).copied()
    }

    /// Returns a random one of these texts.
    pub(crate) fn pick_text(&mut self, choices: &[&'static str]) -> &'static str {
        self.pick(choices).unwrap_or_default()
    }

    /// Returns a random interval with this mean, as between independent events: mostly short, sometimes long.
    /// The distribution is exponential, approximated by its deciles, so that all machines calculate the same
    /// result.
    pub(crate) fn random_interval(&mut self, mean: Duration) -> Duration {
        const TENTHS: [u32; 11] = [0, 105, 223, 357, 511, 693, 916, 1_204, 1_609, 2_303, 4_300];
        let tenth = self.dice.below(TENTHS.len() - 1);
        let [from, to] = [tenth, tenth + 1].map(|at| mean * TENTHS.get(at).copied().unwrap_or(0) / 1_000);
        self.dice.duration(from, to).max(Duration::from_millis(1))
    }

    pub(crate) fn random_below(&mut self, bound: u16) -> u16 {
        u16::try_from(self.dice.below(usize::from(bound))).unwrap_or(0)
    }

    /// Returns an endpoint with a random client port, as on Linux (`net.ipv4.ip_local_port_range`).
    pub(crate) fn client_endpoint(&mut self, address: IpAddr) -> Endpoint {
        Endpoint { address, port: 32_768 + self.random_below(28_232) }
    }

    /// Returns a random address on the Internet. One in four is an IPv6 address.
    pub(crate) fn random_outside_address(&mut self) -> IpAddr {
        let random = self.dice.number();
        let is_ipv6 = self.one_in(4);
        Self::outside_address(random, is_ipv6)
    }

    /// Returns a random Internet address of one IP version.
    pub(crate) fn random_outside_address_of(&mut self, is_ipv6: bool) -> IpAddr {
        Self::outside_address(self.dice.number(), is_ipv6)
    }

    /// Returns the Internet address of the client with this number.
    pub(crate) fn address_of_client(number: usize, is_ipv6: bool) -> IpAddr {
        Self::outside_address((number as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15), is_ipv6)
    }

    fn outside_address(random: u64, is_ipv6: bool) -> IpAddr {
        let [a, b, c, d, ..] = random.to_le_bytes();
        if is_ipv6 {
            let site = u16::from_le_bytes([a, b]);
            let host = u16::from_le_bytes([c, d]);
            return Ipv6Addr::new(0x2a02, 0x908, site, host & 0xff, 0x1c2d, 0x3e4f, 0x5a6b, host).into();
        }
        Ipv4Addr::new(77 + a % 19, b, c, 1 + d % 250).into()
    }

    /// Returns whether two hosts of the fleet use IPv6 for a connection, which is true in one of three cases.
    pub(crate) fn random_is_ipv6(&mut self) -> bool {
        self.one_in(3)
    }
}

impl<T> PartialEq for Scheduled<T> {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl<T> Eq for Scheduled<T> {}

impl<T> PartialOrd for Scheduled<T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<T> Ord for Scheduled<T> {
    fn cmp(&self, other: &Self) -> Ordering {
        (self.at, self.number).cmp(&(other.at, other.number))
    }
}
