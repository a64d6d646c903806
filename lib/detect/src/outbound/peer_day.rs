//! A day of one host's calls to one service, and the signs in it.

use super::{
    call_history::{Calls, PERSISTENT_CALLS},
    called_service::{CalledService, PortUse},
};
use crate::flow::FlowSummary;
use netguard_core::{
    net::Protocol,
    sign::{Mark, Sign, SignKind},
    time::{Timestamp, format_rounded},
};
use std::{net::SocketAddr, time::Duration};

pub(super) const HOUR: Duration = Duration::from_secs(3_600);
/// Failed attempts in a row that are a sign: at an address without a name, and at others.
const MIN_FAILURES_UNNAMED: u32 = 15;
const MIN_FAILURES: u32 = 40;
/// A program that gives up has done so after this time.
const MIN_FAILING_FOR: Duration = Duration::from_secs(30);
/// Real bots made 45 to 334 failed attempts an hour at one endpoint, ordinary hosts at most 27.
const MAX_FAILURE_PAUSE: Duration = Duration::from_secs(100);
/// Most timers of desktops and agents have a minute or more.
const MAX_FREQUENT_MS: u32 = 45_000;
/// RITA's threshold for a long connection of medium severity is 8 hours, that for a low one 4.
const MIN_LONG_CONNECTION: Duration = Duration::from_secs(4 * 3_600);
const MIN_ODD_CONNECTION: Duration = Duration::from_secs(120);
const MAX_TYPED_BYTES: u64 = 2_048;
/// A web proxy hides the real peer and its name.
const PROXY_PORT: u16 = 3128;
/// An unchanged sign is reported again when its age has doubled, within these bounds.
const MIN_REPEAT: Duration = Duration::from_secs(600);
const MAX_REPEAT: Duration = Duration::from_secs(3 * 3_600);

/// The outside peers of a host in the last day, and the highest figures of any of them.
#[derive(Debug, Clone, Copy, Default)]
pub struct HostDay {
    pub peers: u32,
    pub calls: u32,
    pub failures: u32,
    pub connected_hours: u32,
}

#[derive(Debug, Default)]
pub(super) struct PeerDay {
    first_at: Timestamp,
    pub(super) last_at: Timestamp,
    /// The attempts in the hours up to that of `last_at`.
    hours: [u16; Sign::HOURS],
    pub(super) attempts: u32,
    /// The failed attempts since the last one that worked.
    failures: u32,
    failing_since: Timestamp,
    failed_port: u16,
    /// Above 0 while a fifth of the regular calls have randomised pauses. Retries make a timer look random for a while.
    jitter_lead: i8,
    /// The duration of the connection that was reported last.
    pub(super) connected_hours: u16,
    pub(super) name: Option<Box<str>>,
    /// Whether a name would have been seen.
    pub(super) shows_name: bool,
    pub(super) has_answered: bool,
    pub(super) has_payload: bool,
    pub(super) is_routine: bool,
    /// The attempts that findings have counted. The judge adds findings up.
    pub(super) counted_attempts: u32,
    /// The time and points of the last sign.
    reported: Option<(Timestamp, u32)>,
}

impl PeerDay {
    pub(super) fn new(at: Timestamp) -> Self {
        Self { first_at: at, last_at: at, ..Self::default() }
    }

    pub(super) fn advance(&mut self, at: Timestamp) {
        let passed = (at.as_secs() / HOUR.as_secs()).saturating_sub(self.last_at.as_secs() / HOUR.as_secs());
        let passed = usize::try_from(passed).unwrap_or(Sign::HOURS).min(Sign::HOURS);
        self.hours.iter_mut().take(passed).for_each(|count| *count = 0);
        self.hours.rotate_left(passed);
        self.last_at = self.last_at.max(at);
    }

    pub(super) fn add_attempt(&mut self) {
        let [.., this_hour] = &mut self.hours;
        (*this_hour, self.attempts) = (this_hour.saturating_add(1), self.attempts.saturating_add(1));
    }

    pub(super) fn add_answer(&mut self) {
        (self.has_answered, self.failures) = (true, 0);
    }

    /// Counts a failed attempt. Zeek writes several rows for the SYNs of one, which all have the same port.
    pub(super) fn add_failure(&mut self, source_port: u16) {
        if std::mem::replace(&mut self.failed_port, source_port) == source_port {
            return;
        }
        if self.failures == 0
            || self.failing_for() > MAX_FAILURE_PAUSE * self.failures.max(MIN_FAILURES_UNNAMED)
        {
            (self.failures, self.failing_since) = (0, self.last_at);
        }
        self.failures = self.failures.saturating_add(1);
        self.add_attempt();
    }

    fn failing_for(&self) -> Duration {
        self.last_at.since(self.failing_since)
    }

    fn is_unnamed(&self) -> bool {
        self.shows_name && self.name.is_none()
    }

    pub(super) fn mean_pause(&self) -> Duration {
        self.last_at.since(self.first_at) / self.attempts.saturating_sub(1).max(1)
    }

    pub(super) fn failed_calls(&self, pair: &CalledService) -> Option<Sign> {
        let needed = if self.is_unnamed() { MIN_FAILURES_UNNAMED } else { MIN_FAILURES };
        (self.failures >= needed && self.failing_for() >= MIN_FAILING_FOR).then(|| {
            let mut sign = self.sign(SignKind::FailedCalls, pair);
            sign.set(Mark::Explained, sign.has(Mark::Explained) || self.has_answered);
            sign
        })
    }

    /// Returns the sign of a connection that has lasted for hours, or for minutes if it may be a reverse shell.
    pub(super) fn long_connection(&self, pair: &CalledService, summary: &FlowSummary) -> Option<Sign> {
        let mut sign = self.sign(SignKind::LongConnection, pair);
        let received = summary.to_client.payload;
        // A person types short commands, and gets long answers. The handshake of TLS alone is longer.
        let is_commanded =
            (1..=MAX_TYPED_BYTES).contains(&received) && summary.to_server.payload / 4 >= received;
        let is_odd =
            self.name.is_none() && !sign.has(Mark::Explained) && (is_commanded || sign.has(Mark::OddPort));
        sign.set(Mark::Controlled, is_odd && is_commanded);
        let needed = if is_odd { MIN_ODD_CONNECTION } else { MIN_LONG_CONNECTION };
        (pair.is_external() && summary.end.since(summary.start) >= needed).then_some(sign)
    }

    pub(super) fn beacon(&mut self, pair: &CalledService, calls: &Calls) -> Sign {
        let mut sign = self.sign(SignKind::Beacon, pair);
        sign.set(Mark::Patterned, calls.have_pattern);
        sign.set(Mark::EqualSizes, calls.are_equal);
        self.jitter_lead = self.jitter_lead.saturating_add(if calls.are_jittered { 4 } else { -1 });
        sign.set(
            Mark::Jittered,
            self.jitter_lead > 0 && (pair.protocol == Protocol::TCP || calls.have_pattern),
        );
        if pair.port == PROXY_PORT && sign.has(Mark::Jittered) {
            sign.set(Mark::Persistent, self.is_lasting());
            sign.set(Mark::Explained, self.is_routine);
        }

        sign.set(Mark::Frequent, calls.median_ms <= MAX_FREQUENT_MS);
        let is_disguised = calls.have_pattern
            && pair.port_use() == PortUse::Web
            && pair.is_external()
            && [Mark::Jittered, Mark::EqualSizes, Mark::Frequent].into_iter().all(|it| sign.has(it));
        // Agents and backups poll their named servers on any port.
        let is_polling = self.name.is_some() && (calls.are_equal || sign.has(Mark::Frequent));
        sign.set(Mark::OddPort, sign.has(Mark::OddPort) && !is_polling);
        sign.set(Mark::Controlled, calls.take_commands || is_disguised);
        sign.set(Mark::Explained, sign.has(Mark::Explained) || !self.has_payload);
        sign
    }

    /// Returns a sign with the marks of the peer. It allocates nothing until [`Self::describe`].
    pub(super) fn sign(&self, kind: SignKind, pair: &CalledService) -> Sign {
        let mut sign = Sign::new(kind, "", "", self.first_at, self.last_at);
        let (port, is_named) = (pair.port_use(), self.name.is_some());
        if kind.is_calling() && pair.is_external() {
            sign.set(Mark::Unnamed, self.is_unnamed());
            sign.set(Mark::OddPort, port == PortUse::Unknown);
            sign.set(Mark::Persistent, self.is_lasting() && !is_named);
        }
        sign.set(Mark::Explained, kind.is_calling() && (self.is_routine || port == PortUse::Service));
        sign
    }

    /// Adds the last 24 hours to the totals of the host.
    pub(super) fn add_to(&self, host: &mut HostDay, now: Timestamp) {
        let passed =
            usize::try_from(now.since(self.last_at).as_secs() / HOUR.as_secs()).unwrap_or(Sign::HOURS);
        host.peers += 1;
        host.calls = host.calls.max(self.hours.iter().skip(passed).copied().map(u32::from).sum());
        host.failures = host.failures.max(self.failures.min(self.today()));
        host.connected_hours = host.connected_hours.max(self.connected_hours.min(24).into());
    }

    fn is_lasting(&self) -> bool {
        self.today() >= PERSISTENT_CALLS && self.last_at.since(self.first_at) >= HOUR
    }

    fn today(&self) -> u32 {
        self.hours.iter().copied().map(u32::from).sum()
    }

    /// Returns whether a sign is to be reported now, and notes that.
    pub(super) fn take_turn(&mut self, sign: &Sign) -> bool {
        let is_due = self.reported.is_none_or(|(at, points)| {
            sign.points() > points
                || self.last_at.since(at) >= at.since(self.first_at).clamp(MIN_REPEAT, MAX_REPEAT)
        });
        if is_due {
            self.reported = Some((self.last_at, sign.points()));
        }
        is_due
    }

    /// Completes a sign. `length` is the usual pause of a beacon, or the duration of a long connection.
    pub(super) fn describe(&self, sign: &mut Sign, pair: &CalledService, length: Duration) {
        sign.peer = SocketAddr::new(pair.peer, pair.port).to_string();
        sign.name = self.name.as_deref().unwrap_or_default().to_owned();
        sign.hours = self.hours.map(u32::from).into();
        let (peer, length) = (sign.named_peer(), format_rounded(length));
        sign.text = match sign.kind {
            SignKind::FailedCalls => format!(
                "failed {} times in {} to reach {peer}",
                self.failures,
                format_rounded(self.failing_for())
            ),
            SignKind::LongConnection => format!("stayed connected to {peer} for {length}"),
            SignKind::Mining => format!("logged in to a mining pool at {peer}"),
            _ if self.today() < 2 => format!("called {peer} about every {length}"),
            _ => format!("called {peer} {} times, about every {length}", self.today()),
        };
    }
}
