//! Learns the standing of sources from lines, counts what strangers do, and announces users to the cluster.

use super::LineJudge;
use crate::logs::{
    Line, Log,
    engine::{first_requests, line_time::LineTime},
};
use netguard_core::{evidence::EvidenceRecord, logs::LoggedRequest, standing::Standing, subject::Subject};
use netguard_detect::logs::{LogFact, LogFinding};
use std::{
    net::IpAddr,
    time::{Duration, Instant},
};

/// All users are announced again after this time, since judges forget them when they restart.
const ANNOUNCE_EVERY: Duration = Duration::from_secs(3_600);
/// They are announced in steps of this size and interval. A full table takes 21 minutes.
const STEP_USERS: usize = 256;
const STEP_EVERY: Duration = Duration::from_secs(10);

/// The round in which all users are announced.
#[derive(Debug)]
pub(super) struct Announcements {
    remaining: Vec<IpAddr>,
    next_round: Instant,
    pub(super) due: Instant,
}

impl Announcements {
    pub(super) fn new() -> Self {
        Self { remaining: Vec::new(), next_round: Instant::now(), due: Instant::now() + STEP_EVERY }
    }
}

impl LineJudge {
    pub(super) fn is_user(&self, source: IpAddr) -> bool {
        self.witness.logins.lock().standings.of(source, self.now()) == Standing::User
    }

    /// Learns from a request with these facts, and returns what it adds to the balances.
    pub(super) fn note_request(
        &self,
        request: &LoggedRequest<'_>,
        (line, log): (&Line, &Log),
        facts: &mut [LogFact],
        at: LineTime,
    ) -> [Option<LogFact>; 2] {
        if !line.author.is_known() && !first_requests::applies_to(log, &line.author) {
            return [None, None];
        }
        let found = facts.first_mut().map(|fact| &mut fact.finding);
        let mut history = self.witness.logins.lock();
        let probe = history.standings.on_request(request, log.id().0, found, at.timestamp());
        let login = history
            .classify_login(request, at.timestamp())
            .map(|(class, object)| LogFinding::Entry { class, object });
        [probe, login].map(|finding| Some(LogFact::of_request(request, at.timestamp(), finding?)))
    }

    /// Makes an empty record for each user and each served inside source that is due. It gets its standing as all records do.
    pub(super) fn announce_users(&mut self, now: Instant) {
        let mut users = self.witness.logins.lock().standings.take_new_users();
        users.extend(self.witness.logins.lock().standings.take_new_inside());
        let (at, round) = (self.now(), &mut self.announcements);
        if round.next_round <= now {
            (round.remaining, round.next_round) =
                (self.witness.logins.lock().standings.to_announce(at), now + ANNOUNCE_EVERY);
        }
        if round.due <= now {
            round.due = now + STEP_EVERY;
            // Nothing is added while the cluster takes no evidence.
            let step = if self.collected.is_full() { 0 } else { STEP_USERS };
            users.extend(round.remaining.drain(round.remaining.len().saturating_sub(step)..));
        }
        for user in users {
            self.record_about(user);
        }
    }

    pub(super) fn record_about(&mut self, source: IpAddr) -> Option<&mut EvidenceRecord> {
        let (own, now) = (self.services.own_address(source)?, self.now());
        let record = self.collected.record(&Subject::Source(source), now);
        record.add_destination(own);
        Some(record)
    }
}
