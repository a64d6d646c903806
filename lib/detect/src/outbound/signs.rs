//! Turns the flows that monitored hosts begin into signs of a compromise.

use super::{
    DNS_PORT, Finding, FindingKind, FirstPayload, OutboundDetector, SMTP_PORT,
    called_service::{CalledService, PortUse},
    first_payload::is_web_login,
    may_be_answer,
    peer_day::{HOUR, HostDay, PeerDay},
};
use crate::{
    flow::{FlowEndReason, FlowEvent, FlowSummary, Observation},
    packet::FiveTuple,
};
use netguard_core::{
    net::Protocol,
    sign::{Mark, Sign, SignKind},
    time::Timestamp,
};
use std::{collections::BTreeMap, net::IpAddr, time::Duration};

/// The points from which calls with the pattern of an implant are also a finding, which a policy can act on.
const MIN_FINDING_POINTS: u32 = 55;
/// The number of other peers, called in the same way, from which a host is a monitor even if none of them answers.
const MIN_OTHER_TARGETS: usize = 3;
const MIN_ATTEMPTS_AT_TARGET: u32 = 5;
/// The most signs that wait to be taken.
const MAX_WAITING: usize = 256;
/// The lanes of peers with few attempts and with more, so that a scan displaces no beacon.
const NEW_LANE: usize = 0;
const KNOWN_LANE: usize = 1;

/// A sign, and one of the flows that show it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostSign {
    pub flow: FiveTuple,
    pub sign: Sign,
}

impl OutboundDetector {
    /// Counts an event of a flow that a monitored host began. Calls are passed to [`Self::on_connection`] as well.
    pub fn observe(&mut self, observation: &Observation) {
        let Observation { flow, at, event, .. } = observation;
        if may_be_answer(flow) || flow.source == flow.destination || flow.destination.is_multicast() {
            return;
        }
        if let Some(sign) = self.attacks.observe(observation, &self.beacons) {
            self.add_sign(HostSign { flow: *flow, sign });
        }
        match event {
            FlowEvent::Refused | FlowEvent::Unanswered => self.add_failed_call(flow, *at),
            FlowEvent::HalfOpen | FlowEvent::OneSided | FlowEvent::Answered
                if flow.destination_port != DNS_PORT =>
            {
                let Some((_, day)) = self.day(flow, false, *at) else { return };
                day.add_answer();
                // HAProxy resets its checks before the handshake is complete.
                if *event == FlowEvent::HalfOpen {
                    day.add_attempt();
                }
            }
            _ => {}
        }
    }

    /// Counts a failed attempt that a node has passed on for a pod. It is no part of a scan by the node.
    pub fn on_failure_of_pod(&mut self, observation: &Observation) {
        self.attacks.note_refusal(observation);
        self.add_failed_call(&observation.flow, observation.at);
    }

    fn add_failed_call(&mut self, flow: &FiveTuple, at: Timestamp) {
        if flow.protocol != Protocol::TCP {
            return;
        }
        let Some((pair, day)) = self.day(flow, true, at) else { return };
        day.add_failure(flow.source_port);
        if let Some(sign) = day.failed_calls(&pair).filter(|_| pair.is_external()) {
            self.report(flow, sign, Duration::ZERO);
        }
    }

    /// Notes a connection that a monitored host has accepted.
    pub fn on_accepted(&mut self, flow: &FiveTuple, at: Timestamp) {
        if flow.destination_port == SMTP_PORT
            && let Some(host) = self.attacks.host(flow.destination, at)
        {
            host.is_mail_server = true;
        }
    }

    /// Reads one of the first segments with payload that a monitored host sends.
    pub fn on_first_payload(&mut self, flow: &FiveTuple, payload: &[u8], at: Timestamp) {
        let found = FirstPayload::read(payload);
        if let FirstPayload::Name(name) = found {
            self.beacons.add_name(flow.destination, name);
        }
        if is_web_login(payload)
            && CalledService::of(flow).is_external()
            && let Some(sign) =
                self.attacks.host(flow.source, at).and_then(|host| host.add_web_login(flow, at))
        {
            self.add_sign(HostSign { flow: *flow, sign });
        }
        let Some((pair, day)) = self.day(flow, false, at) else { return };
        day.has_payload = true;
        day.is_routine |= found == FirstPayload::Routine;
        if found == FirstPayload::MiningLogin {
            let sign = day.sign(SignKind::Mining, &pair);
            self.report(flow, sign, Duration::ZERO);
        }
    }

    /// Counts a call, and reports the calls if they have a pattern.
    pub(super) fn add_call(&mut self, flow: &FiveTuple, is_new_flow: bool, at: Timestamp) {
        let is_tcp = flow.protocol == Protocol::TCP;
        let calls = self.beacons.calls(flow);
        // The name in QUIC is encrypted, and other conversations over UDP go on for weeks after their look-up.
        // Voice calls and games learn their addresses in other ways, and have no beacon's pattern.
        let needs_name = is_new_flow
            && (is_tcp
                || flow.destination_port != 443
                    && calls.is_some_and(|it| it.have_pattern && !it.are_in_one_conversation));
        let Some((_, day)) = self.day(flow, needs_name, at) else { return };
        day.add_attempt();
        day.has_payload |= !is_tcp || !is_new_flow;
        if is_tcp {
            day.add_answer();
        }
        if calls.is_some() {
            self.report_calls(flow);
        }
    }

    pub(super) fn report_calls(&mut self, flow: &FiveTuple) -> Option<()> {
        let pair = CalledService::of(flow);
        let calls = self.beacons.calls(flow).filter(|it| pair.is_external() || it.have_pattern)?;
        let sign = self.days.get_mut(self.days.find(&pair)?)?.beacon(&pair, &calls);
        self.report(flow, sign, Duration::from_millis(calls.median_ms.into()))
    }

    /// Records a flow that has ended or goes on, and whose beginning was seen.
    pub fn on_flow_report(&mut self, summary: &FlowSummary) {
        let (flow, duration) = (&summary.flow, summary.end.since(summary.start));
        if flow.protocol == Protocol::TCP
            && let Some((pair, day)) = self.day(flow, false, summary.end)
        {
            day.has_payload |= summary.to_server.payload > 0;
            day.connected_hours = u16::try_from(duration.as_secs() / HOUR.as_secs()).unwrap_or(u16::MAX);
            if let Some(sign) = day.long_connection(&pair, summary) {
                self.report(flow, sign, duration);
            }
        }
        if summary.reason != FlowEndReason::Active {
            self.on_flow_end(summary);
        }
    }

    /// Returns the day of a flow's peer. `needs_name` says that a program would have used the peer's name just before.
    fn day(
        &mut self,
        flow: &FiveTuple,
        needs_name: bool,
        at: Timestamp,
    ) -> Option<(CalledService, &mut PeerDay)> {
        let pair = CalledService::from_flow(flow).filter(|_| !may_be_answer(flow))?;
        let host = self.attacks.host(pair.host, at)?;
        let slot = self.days.find(&pair).unwrap_or_else(|| {
            if self.days.len() >= self.max_days {
                self.days.pop_oldest(if self.days.lane_len(NEW_LANE) * 4 > self.max_days {
                    NEW_LANE
                } else {
                    KNOWN_LANE
                });
            }
            self.days.insert(pair, PeerDay::new(at), NEW_LANE)
        });
        self.days.move_to(slot, if self.days.get(slot)?.attempts < 3 { NEW_LANE } else { KNOWN_LANE });
        let day = self.days.get_mut(slot)?;
        day.advance(at);
        day.shows_name = (day.shows_name || needs_name && self.beacons.shows_names) && !host.hides_names;
        if day.name.is_none() && pair.is_external() {
            day.name = self
                .beacons
                .name_of(pair.peer)
                .map(|name| Sign::fit(&name.to_text().to_ascii_lowercase(), Sign::MAX_NAME).into());
        }
        Some((pair, day))
    }

    fn report(&mut self, flow: &FiveTuple, mut sign: Sign, length: Duration) -> Option<()> {
        let pair = CalledService::of(flow);
        let slot = self.days.find(&pair)?;
        self.days.get_mut(slot)?.take_turn(&sign).then_some(())?;
        let day = self.days.get(slot)?;
        if sign.kind.is_calling() {
            let others: Vec<_> = self.other_targets(&pair, day, sign.kind).take(MIN_OTHER_TARGETS).collect();
            (others.len() < MIN_OTHER_TARGETS).then_some(())?;
            sign.set(Mark::Explained, sign.has(Mark::Explained) || others.iter().any(|it| it.has_answered));
        }
        day.describe(&mut sign, &pair, length);
        if sign.kind == SignKind::Beacon {
            sign.pauses_ms = self.beacons.pauses_ms(&pair);
        }
        if sign.has(Mark::Patterned) && sign.points() >= MIN_FINDING_POINTS {
            let day = self.days.get_mut(slot)?;
            let count = day.attempts - std::mem::replace(&mut day.counted_attempts, day.attempts);
            self.reports.report(Finding {
                host: pair.host,
                kind: FindingKind::Beacon,
                peer: sign.peer.clone(),
                count: count.into(),
                since: sign.first_at,
                at: sign.last_at,
            });
        }
        self.add_sign(HostSign { flow: *flow, sign });
        Some(())
    }

    /// Iterates over the peers that the host calls like this one, as a monitor or a member of a cluster does. Scans the
    /// table, which a peer causes a few times a day.
    fn other_targets(
        &self,
        pair: &CalledService,
        day: &PeerDay,
        kind: SignKind,
    ) -> impl Iterator<Item = &PeerDay> {
        let others = self.days.keys_by_slot().flatten().filter(|other| pair.is_same_service_elsewhere(other));
        others.filter_map(|other| self.days.get(self.days.find(other)?)).filter(move |other| {
            let (pause, is_web) = (day.mean_pause(), pair.port_use() == PortUse::Web);
            let is_polled =
                other.attempts >= MIN_ATTEMPTS_AT_TARGET && day.last_at.since(other.last_at) <= pause * 4;
            // A check that waits for its timeout has another pace than one that works.
            let tolerance = if kind == SignKind::FailedCalls { pause * 3 / 4 } else { pause / 10 };
            let is_alike =
                other.name.is_some() == day.name.is_some() && other.mean_pause().abs_diff(pause) <= tolerance;
            match kind {
                SignKind::LongConnection => !is_web && other.has_payload,
                SignKind::FailedCalls if !is_web => is_polled,
                _ => is_polled && is_alike,
            }
        })
    }

    fn add_sign(&mut self, sign: HostSign) {
        if self.signs.len() < MAX_WAITING {
            self.signs.push(sign);
        } else {
            self.dropped_signs += 1;
        }
    }

    /// Returns the signs since the last call.
    pub fn take_signs(&mut self, now: Timestamp) -> Vec<HostSign> {
        self.end_waiting(now, now);
        std::mem::take(&mut self.signs)
    }

    /// Judges the possible scans that wait until `due`.
    pub fn end_waiting(&mut self, due: Timestamp, now: Timestamp) {
        while let Some(sign) = self.attacks.take_scan(due, now) {
            self.add_sign(sign);
        }
    }

    #[must_use]
    pub fn next_deadline(&self) -> Option<Timestamp> {
        self.attacks.next_deadline()
    }

    /// Returns the last day of each host that has called a peer in it.
    #[must_use]
    pub fn host_days(&self, now: Timestamp) -> BTreeMap<IpAddr, HostDay> {
        let mut hosts = BTreeMap::new();
        let days = self
            .days
            .keys_by_slot()
            .flatten()
            .filter_map(|pair| Some((pair, self.days.get(self.days.find(pair)?)?)));
        for (pair, day) in days.filter(|(_, day)| now.since(day.last_at) < HOUR * 24) {
            let host = hosts.entry(pair.host).or_default();
            if pair.is_external() {
                day.add_to(host, now);
            }
        }
        hosts
    }

    /// Whether a monitored host has called a peer.
    #[must_use]
    pub fn has_peers(&self) -> bool {
        !self.days.is_empty()
    }
}
