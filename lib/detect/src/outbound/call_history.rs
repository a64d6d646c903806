//! Recognises the regular calls of a beacon.

use super::{
    called_service::CalledService,
    rhythm::{Rhythm, WINDOW, median},
};
use crate::{
    flow::{FlowEndReason, FlowSummary, Resumption},
    packet::FiveTuple,
};
use netguard_core::{net::Protocol, time::Timestamp};
use std::time::Duration;

/// Connections that follow each other within this time are one call: implants fetch commands and send results
/// in two connections, browsers open six. With a longer time, a busy program with a connection per second on
/// average would look regular.
const MAX_BURST_GAP: Duration = Duration::from_millis(500);

/// Longest activity in an open conversation that can be a check for commands. Longer activity is a person who
/// communicates, or a tunnel with mixed traffic. The silences in a tunnel end with its keep-alives, so they
/// would look regular.
pub(super) const MAX_CALL_DURATION: Duration = Duration::from_secs(2);

/// The attempts in a day from which calls are persistent.
pub(super) const PERSISTENT_CALLS: u32 = 200;

/// Points that a window of calls adds to the score. Of windows with random calls, 3 in 100,000 are evenly
/// jittered, and 1 in 100 is jittered with gaps.
const EVEN_SCORE: i8 = 3;
const UNEVEN_SCORE: i8 = 1;
const IRREGULAR_SCORE: i8 = -1;
/// Score from which on calls are a beacon: two windows, or one evenly jittered window if the exchanges are
/// also of similar size, as with a program that only checks for commands. A million random calls do not reach
/// it.
const MIN_SCORE: i8 = 4;
const MIN_SCORE_OF_SIMILAR_SIZES: i8 = 3;
/// Lowest score, so that a peer with a long ordinary history is still detected when attackers take it over as
/// a relay.
const LOWEST_SCORE: i8 = -2;

/// Number of exchanges to compare before their sizes count, and how many of four have to be similar. Checks
/// for commands differ only in a number or a cookie; what people type or read varies.
const MIN_COMPARED: u16 = 8;
const SIMILAR_OF_FOUR: u16 = 3;
/// Maximum difference in bytes between equal exchanges: the encoding of a signature, a counter, a session
/// number.
const MAX_EQUAL_DIFFERENCE: u32 = 16;
/// The same for the answers to a repeated request, to which servers and proxies add identifiers and padding.
const MAX_ANSWER_DIFFERENCE: u32 = 64;
/// Most bytes in each direction of a check for commands at a relay. Metrics that are scraped or pushed have more.
const MAX_RELAYED_BYTES: u32 = 2_048;
/// Longest payload of a keep-alive in bytes: the handshake that WireGuard repeats every two minutes.
pub(super) const MAX_KEEP_ALIVE_BYTES: u32 = 148;

/// Minimum number of intervals to evaluate. Of five random intervals, the median is as sharp as that of a
/// timer once in 1,000 times.
const MIN_INTERVALS: usize = 5;
/// Number of sessions in which the host received data first and sent more back. Together with a timer they
/// make a beacon. Ordinary clients speak first, or use a recognised service; few servers with an unknown
/// protocol speak first by chance.
const MIN_COMMAND_SESSIONS: u8 = 4;
/// In such a session, the host sends at least this many times as much as it received.
const MIN_SENT_TO_RECEIVED: u64 = 4;

/// Calls that are regular, or many and all alike.
#[derive(Debug, Clone, Copy)]
pub(super) struct Calls {
    pub(super) median_ms: u32,
    pub(super) are_equal: bool,
    /// Whether the last pauses are random, without a missed or repeated call.
    pub(super) are_jittered: bool,
    pub(super) are_in_one_conversation: bool,
    pub(super) take_commands: bool,
    /// Whether they have had the pattern of an implant.
    pub(super) have_pattern: bool,
}

/// The calls of one host to one service.
#[derive(Debug)]
pub(super) struct CallHistory {
    /// First and latest connection of the last call.
    last_call: Timestamp,
    last_connection: Timestamp,
    pub(super) calls: u64,
    /// End of the last known activity.
    quiet_since: Timestamp,
    /// Times between the beginnings of calls, in milliseconds. A ring buffer.
    intervals_ms: [u32; WINDOW],
    /// Times from the end of a call's activity to the next call. They are regular if a program sleeps for a
    /// fixed time after its work.
    rests_ms: [u32; WINDOW],
    source_port: u16,
    /// The last call was within a conversation that had been open before.
    is_within_conversation: bool,
    /// During this window an open conversation was active for longer than a call takes.
    has_long_activity: bool,
    /// A name for the address is known from DNS, TLS or HTTP.
    has_name: bool,
    /// Rhythm of the last complete window.
    rhythm: Rhythm,
    /// Score over all windows so far.
    score: i8,
    command_sessions: u8,
    /// Number of exchanges compared with the one before, how many of them were similar, how many were equal in
    /// both directions, and in how many the host sent no more than a keep-alive.
    compared: u16,
    similar: u16,
    equal: u16,
    small: u16,
    /// Bytes sent and received in the last exchange.
    last_exchange: Option<(u32, u32)>,
    /// Bytes sent and received in the open conversation up to its last call.
    counted_volumes: (u64, u64),
    /// Number of calls directly followed by a conversation with another peer. Voice calls and games connect
    /// their participants this way.
    followed_calls: u32,
    has_pattern: bool,
}

impl CallHistory {
    pub(super) fn new(source_port: u16, named: bool, at: Timestamp) -> Self {
        Self {
            last_call: at,
            last_connection: at,
            calls: 1,
            quiet_since: at,
            intervals_ms: [0; WINDOW],
            rests_ms: [0; WINDOW],
            source_port,
            is_within_conversation: false,
            has_long_activity: false,
            has_name: named,
            rhythm: Rhythm::Irregular,
            score: 0,
            command_sessions: 0,
            compared: 0,
            similar: 0,
            equal: 0,
            small: 0,
            last_exchange: None,
            counted_volumes: (0, 0),
            followed_calls: 0,
            has_pattern: false,
        }
    }

    /// Records a call. Returns whether it completes a window of intervals. `is_within` is true for data in an
    /// open conversation, false for a new flow.
    pub(super) fn add_call(&mut self, flow: &FiveTuple, is_within: bool, at: Timestamp) -> bool {
        // Datagrams from the same port continue a conversation, even if its flow has timed out.
        let is_same = flow.source_port == self.source_port;
        let is_ongoing = is_same && (is_within || flow.protocol == Protocol::UDP);
        let is_burst = at.since(self.last_connection) < MAX_BURST_GAP;
        let quiet_since = self.quiet_since;
        self.quiet_since = quiet_since.max(at);
        self.last_connection = self.last_connection.max(at);
        self.source_port = flow.source_port;
        if is_burst {
            return false;
        }
        // The first call of a TCP connection includes greetings and key exchange: ignore its duration.
        let was_ongoing =
            std::mem::replace(&mut self.is_within_conversation, is_ongoing) || flow.protocol == Protocol::UDP;
        if !is_ongoing {
            self.counted_volumes = (0, 0);
        }
        self.has_long_activity |=
            is_ongoing && was_ongoing && quiet_since.since(self.last_call) > MAX_CALL_DURATION;
        let place = self.next_index();
        for (times, before) in [(&mut self.intervals_ms, self.last_call), (&mut self.rests_ms, quiet_since)] {
            if let Some(oldest) = times.get_mut(place) {
                *oldest = u32::try_from(at.since(before).as_millis()).unwrap_or(u32::MAX);
            }
        }
        self.last_call = at;
        self.calls += 1;
        self.next_index() == 0
    }

    /// Records that the last call led to a conversation with another peer.
    pub(super) fn count_followed_call(&mut self) {
        self.followed_calls = self.followed_calls.saturating_add(1);
    }

    /// Records the first data in a connection that was opened earlier. This is the call, not the opening.
    pub(super) fn restart_call(&mut self, flow: &FiveTuple, at: Timestamp) {
        if flow.source_port == self.source_port {
            (self.last_call, self.last_connection, self.quiet_since) = (at, at, at);
        }
    }

    /// Records that a conversation is resumed after a silence. The data since the previous silence is one
    /// exchange.
    pub(super) fn on_resumption(&mut self, flow: &FiveTuple, at: Timestamp, resumption: &Resumption) {
        self.quiet_since = self.quiet_since.max(at.saturating_sub(resumption.silence));
        let Resumption { sent, received, .. } = *resumption;
        let before = std::mem::replace(&mut self.counted_volumes, (sent, received));
        // Volumes of another conversation, or of one that began before the peer was known, cannot be
        // compared.
        if flow.source_port == self.source_port && sent >= before.0 && received >= before.1 {
            self.compare_exchange(sent - before.0, received - before.1, true);
        }
    }

    /// Compares an exchange with the one before. Within a conversation the responses have to be similar too,
    /// because a page that is reloaded repeatedly is requested with the same bytes each time.
    fn compare_exchange(&mut self, sent: u64, received: u64, is_within: bool) {
        let saturated = |bytes: u64| u32::try_from(bytes).unwrap_or(u32::MAX);
        let (sent, received) = (saturated(sent), saturated(received));
        let Some(before) = self.last_exchange.replace((sent, received)) else { return };
        if self.compared >= 4 * MIN_COMPARED {
            for count in [&mut self.compared, &mut self.similar, &mut self.equal, &mut self.small] {
                *count /= 2;
            }
        }
        self.compared += 1;
        let is_alike =
            |now: u32, before: u32| now.abs_diff(before) <= (before / 10).max(MAX_ANSWER_DIFFERENCE);
        let is_answered_alike = !is_within || is_alike(received, before.1);
        self.similar += u16::from(sent > 0 && sent.abs_diff(before.0) <= before.0 / 10 && is_answered_alike);
        // If the requests differ by more than a hundredth, different answers may be different content.
        let is_repeated = sent.abs_diff(before.0) <= before.0 / 100;
        let max_difference = if is_repeated { MAX_ANSWER_DIFFERENCE } else { MAX_EQUAL_DIFFERENCE };
        let is_same =
            sent.abs_diff(before.0) <= MAX_EQUAL_DIFFERENCE && received.abs_diff(before.1) <= max_difference;
        self.equal += u16::from(sent > 0 && is_same);
        self.small += u16::from(sent <= MAX_KEEP_ALIVE_BYTES);
    }

    /// Returns whether enough exchanges were compared and most of them `agree`.
    fn is_majority(&self, agree: u16) -> bool {
        self.compared >= MIN_COMPARED && agree * 4 >= self.compared * SIMILAR_OF_FOUR
    }

    /// Returns the index of the next interval in the ring buffers.
    fn next_index(&self) -> usize {
        usize::try_from(self.calls - 1).unwrap_or_default() % WINDOW
    }

    fn intervals(&self) -> &[u32] {
        let known = usize::try_from(self.calls - 1).unwrap_or(WINDOW).min(WINDOW);
        self.intervals_ms.get(..known).unwrap_or_default()
    }

    /// Evaluates a complete window.
    pub(super) fn evaluate_window(&mut self, named: bool) {
        self.has_name |= named;
        self.rhythm = match Rhythm::measure(&self.rests_ms) {
            _ if std::mem::take(&mut self.has_long_activity) => Rhythm::Irregular,
            timer @ Rhythm::Timer { .. } => timer,
            _ => Rhythm::measure(self.intervals()),
        };
        let change = match self.rhythm {
            Rhythm::Jittered { is_even: true, .. } => EVEN_SCORE,
            Rhythm::Jittered { is_even: false, .. } => UNEVEN_SCORE,
            Rhythm::Irregular => IRREGULAR_SCORE,
            Rhythm::Timer { .. } => 0,
        };
        self.score = (self.score + change).clamp(LOWEST_SCORE, MIN_SCORE);
    }

    pub(super) fn on_flow_end(&mut self, flow: &FlowSummary) {
        // An intermediate report of a long flow, which will be reported again.
        if flow.reason == FlowEndReason::Active {
            return;
        }
        self.quiet_since = self.quiet_since.max(flow.end);
        let (sent, received) = (flow.to_server.payload, flow.to_client.payload);
        // Count only the data since the last call in this conversation. Most flows are a single call.
        let is_resumed = flow.flow.source_port == self.source_port && self.counted_volumes != (0, 0);
        let (sent_before, received_before) =
            if is_resumed { std::mem::take(&mut self.counted_volumes) } else { (0, 0) };
        self.compare_exchange(
            sent.saturating_sub(sent_before),
            received.saturating_sub(received_before),
            is_resumed,
        );
        let history = flow.history.as_str();
        let peer_spoke_first =
            history.find('d').zip(history.find('D')).is_some_and(|(peer, host)| peer < host);
        let is_known = flow.application.is_some_and(|application| application.service.is_some());
        if peer_spoke_first && !is_known && !flow.picked_up && sent / MIN_SENT_TO_RECEIVED >= received {
            self.command_sessions = self.command_sessions.saturating_add(1);
        }
    }

    /// Notes that the calls have the pattern of an implant. Returns whether that is new.
    pub(super) fn find_pattern(&mut self, pair: &CalledService) -> bool {
        let is_new = !self.has_pattern && pair.port != super::DNS_PORT && self.is_like_implant(pair);
        self.has_pattern |= is_new;
        is_new
    }

    fn is_like_implant(&self, pair: &CalledService) -> bool {
        if self.command_sessions >= MIN_COMMAND_SESSIONS
            && self.intervals().len() >= MIN_INTERVALS
            && let Rhythm::Timer { .. } = Rhythm::measure(self.intervals())
        {
            return true;
        }
        let is_udp = pair.protocol == Protocol::UDP;
        let is_within_tcp = !is_udp && self.is_within_conversation;
        let is_of_one_size = self.is_majority(self.similar);
        // Keep-alives are of equal size too. Between them there may be a call or a game.
        let is_keep_alive = self.last_exchange.is_none_or(|(sent, _)| sent <= MAX_KEEP_ALIVE_BYTES);
        // Several calls in a row are possible, so half of the exchanges are enough.
        let is_mostly_small = self.compared >= MIN_COMPARED && self.small * 2 >= self.compared;
        let is_small = self.is_within_conversation && (is_keep_alive || is_mostly_small);
        let min_score = if is_of_one_size && !is_small { MIN_SCORE_OF_SIMILAR_SIZES } else { MIN_SCORE };
        // A timer that calls an address without a known name is enough. Games and voice calls are excluded:
        // they learn addresses inside TLS connections, and use UDP with varying sizes.
        let is_unknown = !self.has_name && !self.is_within_conversation && (!is_udp || is_of_one_size);
        let leads = u64::from(self.followed_calls) * 2 >= self.calls;
        let is_unchanged = self.is_majority(self.equal) && !is_small && !leads;
        let is_varied =
            !self.is_within_conversation && self.compared >= MIN_COMPARED && self.similar * 2 < self.compared;
        let is_brief =
            self.last_exchange.is_some_and(|(sent, received)| sent.max(received) <= MAX_RELAYED_BYTES);
        match self.rhythm {
            Rhythm::Timer { .. } if is_within_tcp && !pair.is_external() => {
                is_unchanged && is_brief && !self.has_name
            }
            Rhythm::Timer { .. } => pair.is_external() && (is_unknown || is_unchanged),
            Rhythm::Jittered { .. } if is_within_tcp => self.score >= min_score && is_of_one_size,
            // Phones keep the way through a router open at random intervals (RFC 5626 section 4.4.2).
            Rhythm::Jittered { .. } => self.score >= min_score && !is_small && !(is_udp && is_varied),
            Rhythm::Irregular => false,
        }
    }

    /// Describes the calls, unless they are irregular or only keep a conversation open.
    pub(super) fn describe(&self) -> Option<Calls> {
        let (are_equal, have_pattern) = (self.is_majority(self.equal), self.has_pattern);
        let take_commands = have_pattern && self.command_sessions >= MIN_COMMAND_SESSIONS;
        let are_jittered =
            matches!(self.rhythm, Rhythm::Jittered { .. }) && (have_pattern || self.score >= MIN_SCORE);
        let is_pattern = matches!(self.rhythm, Rhythm::Timer { .. })
            || are_jittered
            || take_commands
            || are_equal && self.calls >= PERSISTENT_CALLS.into();
        let is_keep_alive =
            self.is_within_conversation && (self.compared < MIN_COMPARED || self.is_majority(self.small));
        let is_explained = u64::from(self.followed_calls) * 2 >= self.calls;
        (is_pattern && !is_keep_alive && !is_explained).then(|| {
            let mut intervals = self.intervals_ms;
            let median_ms = median(intervals.get_mut(..self.intervals().len()).unwrap_or_default());
            Calls {
                median_ms,
                are_equal,
                are_jittered: are_jittered && matches!(self.rhythm, Rhythm::Jittered { is_even: true, .. }),
                are_in_one_conversation: self.is_within_conversation,
                take_commands,
                have_pattern,
            }
        })
    }

    /// Returns the latest intervals, the oldest first.
    pub(super) fn pauses_ms(&self) -> Vec<u32> {
        let mut pauses = self.intervals().to_vec();
        pauses.rotate_left(self.next_index());
        pauses
    }
}
