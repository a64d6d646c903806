//! Writes refused attempts to enrol to the audit trail.
//!
//! Invariants:
//!
//! * A refusal does not wait for the audit trail: it only adds a note to a bounded queue.
//! * Notes with the same reason and source become one entry, at most one in each [`ENTRY_INTERVAL`].
//! * One coordinator writes at most [`MAX_BURST`] entries at once and then one in each [`REFILL_INTERVAL`], however
//!   many sources there are, so that nobody can displace the rest of the trail.
//! * Attempts beyond that are added up and written later.

use super::rate::source_address;
use netguard_cluster::{raft::Consensus, wall_clock::now};
use netguard_core::{
    net::{Prefix, canonical},
    rate::{Rate, TokenBucket},
    shard::NodeId,
    trace::TraceParent,
};
use netguard_daemon::{identity::JoinToken, metrics::DropCounters, ticks::Ticks};
use netguard_ledger::{Actor, Command, EnrolmentRefusal, RefusedEnrolments, RequestId, TokenId};
use netguard_proto::v1::EnrollRequest;
use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    time::Duration,
};
use tokio::{sync::mpsc, time::Instant};

/// Size of the queue of notes. While a command is being committed, it has space for some seconds of all attempts that
/// the rate limits allow.
const QUEUE_SIZE: usize = 1_024;
/// Largest number of reasons and sources that are counted separately. Further sources are counted together.
const MAX_SOURCES: usize = 256;
/// Shortest time between two entries with the same reason and source.
const ENTRY_INTERVAL: Duration = Duration::from_secs(600);
/// Number of entries that one coordinator may write at once.
const MAX_BURST: u32 = 30;
/// Time after which it may write one more: some 290 a day, of the 10,000 entries that the trail contains.
const REFILL_INTERVAL: Duration = Duration::from_secs(300);
/// Interval at which due entries are written.
const WRITE_INTERVAL: Duration = Duration::from_secs(1);

/// Collects notes about refused attempts. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Refusals {
    notes: mpsc::Sender<Note>,
    dropped: DropCounters,
}

#[derive(Debug)]
struct Note {
    why: EnrolmentRefusal,
    source: IpAddr,
    token: Option<TokenId>,
}

impl Refusals {
    /// Notes a refused attempt without waiting. If the queue is full, the note is dropped and counted.
    pub(super) fn note(&self, why: EnrolmentRefusal, source: IpAddr, request: &EnrollRequest) {
        // A token is only named if this cluster knows it. Guessed ones would make every entry different.
        let known = !matches!(
            why,
            EnrolmentRefusal::Malformed
                | EnrolmentRefusal::OtherCluster
                | EnrolmentRefusal::Unknown
                | EnrolmentRefusal::TooMany
        );
        let token = if known { request.token.parse::<JoinToken>().ok() } else { None };
        let note = Note { why, source, token: token.map(|token| TokenId(token.id)) };
        if self.notes.try_send(note).is_err() {
            self.dropped.count("enroll", "refusal_not_recorded");
        }
    }
}

/// The notes that are not in the audit trail yet.
#[derive(Debug)]
pub struct RefusalLog {
    notes: mpsc::Receiver<Note>,
    pending: PendingEntries,
}

impl RefusalLog {
    /// Creates the queue and its reader. `dropped` counts notes that did not fit into the queue.
    #[must_use]
    pub fn new(dropped: DropCounters) -> (Refusals, Self) {
        let (sender, notes) = mpsc::channel(QUEUE_SIZE);
        (Refusals { notes: sender, dropped }, Self { notes, pending: PendingEntries::new(Instant::now()) })
    }

    /// Writes entries until all handles of [`Refusals`] are dropped.
    pub async fn run(mut self, consensus: Consensus, node: NodeId) {
        let mut look = Ticks::every(WRITE_INTERVAL);
        loop {
            tokio::select! {
                note = self.notes.recv() => match note {
                    Some(note) => self.pending.add(note),
                    None => return,
                },
                () = look.tick() => for entry in self.pending.due(Instant::now()) {
                    let command = Command::NotEnrolled(entry.clone());
                    let id = RequestId(rand::random());
                    let written = consensus.propose(id, Actor::Leader(node), TraceParent::default(), command);
                    if let Err(error) = written.await {
                        tracing::warn!(%error, %entry, "could not write refused attempts to enrol to the audit trail, trying again");
                        self.pending.add_entry(entry);
                    }
                },
            }
        }
    }
}

/// A reason and a source. `None` stands for all further sources.
type Key = (EnrolmentRefusal, Option<Prefix>);

#[derive(Debug)]
struct PendingEntries {
    waiting: BTreeMap<Key, RefusedEnrolments>,
    written_at: BTreeMap<Key, Instant>,
    limit: TokenBucket,
}

impl PendingEntries {
    fn new(now: Instant) -> Self {
        let rate = Rate { burst: MAX_BURST.into(), period: REFILL_INTERVAL * MAX_BURST };
        let limit = TokenBucket::full(rate, now.into_std());
        Self { waiting: BTreeMap::new(), written_at: BTreeMap::new(), limit }
    }

    fn add(&mut self, note: Note) {
        let source = match canonical(note.source) {
            v6 @ IpAddr::V6(_) => Prefix::containing(source_address(v6), 64),
            v4 @ IpAddr::V4(_) => Prefix::host(v4),
        };
        let (why, token) = (note.why, note.token);
        self.add_entry(RefusedEnrolments {
            why,
            source: Some(source),
            sources: 1,
            attempts: 1,
            token,
            since: now(),
        });
    }

    fn add_entry(&mut self, entry: RefusedEnrolments) {
        let mut key = (entry.why, entry.source);
        if self.waiting.len() >= MAX_SOURCES && !self.waiting.contains_key(&key) {
            key.1 = None;
        }
        match self.waiting.get_mut(&key) {
            Some(waiting) => merge(waiting, entry),
            None => drop(self.waiting.insert(key, entry)),
        }
    }

    /// Returns the entries that may be written now. If there are more than allowed, the sources of each reason are
    /// combined in one entry.
    fn due(&mut self, now: Instant) -> Vec<RefusedEnrolments> {
        self.written_at.retain(|_, at| now.duration_since(*at) < ENTRY_INTERVAL);
        let due: BTreeSet<Key> =
            self.waiting.keys().filter(|key| !self.written_at.contains_key(key)).copied().collect();
        let mut entries: Vec<RefusedEnrolments> = Vec::new();
        let fits = self.limit.check(due.len() as u64, now.into_std()).is_ok();
        for key in due {
            let joins = entries.last().is_some_and(|last| last.why == key.0) && !fits;
            if !joins && self.limit.try_spend(1, now.into_std()).is_err() {
                break;
            }
            let Some(entry) = self.waiting.remove(&key) else { continue };
            self.written_at.insert(key, now);
            match entries.last_mut() {
                Some(last) if joins => merge(last, entry),
                _ => entries.push(entry),
            }
        }
        entries
    }
}

fn merge(into: &mut RefusedEnrolments, other: RefusedEnrolments) {
    if into.source != other.source || into.source.is_none() {
        into.source = None;
        into.sources = into.sources.saturating_add(other.sources);
    }
    into.attempts = into.attempts.saturating_add(other.attempts);
    into.token = other.token.or(into.token);
    into.since = into.since.min(other.since);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn note(why: EnrolmentRefusal, source: u32) -> Note {
        Note { why, source: IpAddr::V4((0xcb00_7100 + source).into()), token: None }
    }

    #[test]
    fn the_first_attempt_is_written_immediately_and_the_rest_together() {
        let start = Instant::now();
        let mut pending = PendingEntries::new(start);
        pending.add(note(EnrolmentRefusal::Used, 7));
        let first = pending.due(start);
        assert_eq!(first[0].to_string(), "1 attempt from 203.0.113.7: token used already");
        for _ in 0..500 {
            pending.add(note(EnrolmentRefusal::Used, 7));
        }
        pending.add(note(EnrolmentRefusal::Expired, 7));
        let other = pending.due(start + WRITE_INTERVAL);
        assert_eq!(
            (other.len(), other[0].why),
            (1, EnrolmentRefusal::Expired),
            "another reason has its own entry"
        );
        let rest = pending.due(start + ENTRY_INTERVAL);
        assert_eq!(rest[0].to_string(), "500 attempts from 203.0.113.7: token used already");
        assert_eq!(pending.due(start + 3 * ENTRY_INTERVAL), []);
    }

    #[test]
    fn a_flood_from_many_sources_becomes_few_entries_that_count_all_attempts() {
        let start = Instant::now();
        let mut pending = PendingEntries::new(start);
        let (mut entries, mut attempts) = (0, 0);
        for second in 0..3_600u32 {
            for source in 0..20 {
                pending.add(note(EnrolmentRefusal::Unknown, second * 20 + source));
            }
            assert!(pending.waiting.len() <= MAX_SOURCES + 10);
            for entry in pending.due(start + Duration::from_secs(second.into())) {
                (entries, attempts) = (entries + 1, attempts + entry.attempts);
            }
        }
        assert!(entries <= MAX_BURST + 3_600 / 300 + 1, "{entries} entries in an hour");
        let left: u64 = pending.waiting.values().map(|entry| entry.attempts).sum();
        assert_eq!(attempts + left, 20 * 3_600, "attempts are missing");
        assert!(pending.written_at.len() <= 4 * MAX_SOURCES, "{}", pending.written_at.len());
    }

    #[test]
    fn an_ipv6_prefix_of_64_bits_is_one_source() {
        let mut pending = PendingEntries::new(Instant::now());
        for last in 1..=9u16 {
            let source = format!("2001:db8::{last}").parse().unwrap();
            pending.add(Note { why: EnrolmentRefusal::Malformed, source, token: None });
        }
        let entries = pending.due(Instant::now());
        assert_eq!(entries.len(), 1);
        assert_eq!(entries[0].to_string(), "9 attempts from 2001:db8::/64: malformed token");
    }
}
