//! Learns the standing of sources from lines, counts what strangers do, and announces users to the cluster.

use super::LineJudge;
use crate::logs::{
    Author, Line, Log,
    engine::{
        finding::{Finding, Found},
        first_requests,
        line_time::LineTime,
    },
};
use netguard_core::{
    decision::Proof,
    evidence::{EvidenceRecord, Fact},
    logs::{LoggedRequest, Login, LoginMethod},
    net::Protocol,
    standing::Standing,
    subject::Subject,
    time::Timestamp,
};
use netguard_detect::{
    logs::{LogFact, LogFinding},
    standing::Realm,
};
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

/// Returns `None` for websites and databases, into whose logs clients can write.
pub(super) fn realm_of(login: &Login<'_>) -> Option<Realm> {
    match login.method {
        LoginMethod::Account(service) => (!service.is_database()).then(|| service.into()),
        LoginMethod::Http => None,
        LoginMethod::Password | LoginMethod::PublicKey | LoginMethod::Other => Some(Realm::Ssh),
    }
}

impl LineJudge {
    pub(super) fn is_user(&self, source: IpAddr) -> bool {
        self.witness.accounts.standings().of(source, self.now()) == Standing::User
    }

    /// Records an accepted SSH login, and reports any login that follows guesses.
    pub(super) fn note_user(&mut self, login: &Login<'_>, line: &Line, at: LineTime) {
        let (source, at) = (login.source, at.timestamp());
        let is_proven = line.author.is_known()
            || line.author == Author::Anybody && self.witness.has_connected(source, line.read_at);
        let Some(realm) = realm_of(login).filter(|_| is_proven) else { return };
        let has_password = matches!(login.method, LoginMethod::Password | LoginMethod::Account(_));
        let breaks_in = self.witness.accounts.standings().breaks_in(source, has_password, at);
        if breaks_in && let Some(record) = self.record_about(source) {
            record.counters.add(Fact::GuessedLogin, 1);
            record.proof = record.proof.max(Proof::Handshake);
        }
        if realm == Realm::Ssh {
            self.witness.accounts.standings().add_login(source, realm, login.user, false, at);
        }
    }

    /// Learns from a request with these facts, and returns what it counts as under the strict thresholds.
    pub(super) fn note_request(
        &self,
        request: &LoggedRequest<'_>,
        (line, log): (&Line, &Log),
        facts: &mut [LogFact],
        at: LineTime,
    ) -> Option<LogFact> {
        if !line.author.is_known() && !first_requests::applies_to(log, &line.author) {
            return None;
        }
        let found = facts.first_mut().map(|fact| &mut fact.finding);
        let strict = self.witness.accounts.standings().on_request(request, found, at.timestamp())?;
        Some(LogFact::of_request(request, at.timestamp(), strict))
    }

    /// Counts a proven refusal at SSH, mail or FTP for the strict thresholds.
    pub(super) fn count_strangers_login(&mut self, finding: &Finding, port: u16, at: Timestamp) {
        let Found::Fact(fact) = &finding.found else { return };
        let passwords = match fact.finding {
            LogFinding::RefusedLogin { new, has_password: true, .. } => new,
            LogFinding::RefusedLogin { .. } | LogFinding::OnlyKeys => 0,
            _ => return,
        };
        if self.is_user(fact.source) {
            return;
        }
        let record = self.collected.record(&Subject::Source(fact.source), at);
        record.proof = record.proof.max(Proof::Handshake);
        record.add_attacked(Protocol::TCP, port);
        fact.user.into_iter().for_each(|name| record.count_object(Fact::StrangerName, name));
        let mut standings = self.witness.accounts.standings();
        if fact.service.is_none() {
            record.count_object(Fact::StrangerMinute, at.as_secs() / 60);
            standings.add_guesses(fact.source, None, passwords, at);
        } else if let Some(name) = fact.user {
            standings.add_guesses(fact.source, u16::try_from(name).ok(), 1, at);
        }
    }

    /// Makes an empty record for each user that is due. It gets its standing as all records do.
    pub(super) fn announce_users(&mut self, now: Instant) {
        let mut users = self.witness.accounts.standings().take_new_users();
        let (at, round) = (self.now(), &mut self.announcements);
        if round.next_round <= now {
            (round.remaining, round.next_round) =
                (self.witness.accounts.standings().users(at), now + ANNOUNCE_EVERY);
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

    fn record_about(&mut self, source: IpAddr) -> Option<&mut EvidenceRecord> {
        let (own, now) = (self.services.own_address(source)?, self.now());
        let record = self.collected.record(&Subject::Source(source), now);
        record.add_destination(own);
        Some(record)
    }
}
