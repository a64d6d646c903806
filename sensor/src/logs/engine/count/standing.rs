//! Learns the standing of sources from requests, counts what strangers do, and announces users to the cluster.

use crate::logs::{
    Author,
    engine::{
        attempt::{Attempt, NamedClient, Origin},
        collected::CollectedEvidence,
        host::Host,
    },
};
use netguard_core::{
    balance::{Class, Entry},
    evidence::EvidenceRecord,
    subject::Subject,
    time::Timestamp,
};
use netguard_detect::logs::{LogFact, LogFinding, http_request};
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

    /// Makes a record for each user and each served inside source that is due. It gets its standing as all records do.
    pub(super) fn announce(
        &mut self,
        host: &Host,
        collected: &mut CollectedEvidence,
        now: Instant,
        at: Timestamp,
    ) {
        let logins = &host.witness.logins;
        announce_new_users(host, collected, at);
        let mut users = logins.lock().standings.take_new_inside();
        if self.next_round <= now {
            (self.remaining, self.next_round) =
                (logins.lock().standings.to_announce(at), now + ANNOUNCE_EVERY);
        }
        if self.due <= now {
            self.due = now + STEP_EVERY;
            // Nothing is added while the cluster takes no evidence.
            let step = if collected.is_full() { 0 } else { STEP_USERS };
            users.extend(self.remaining.drain(self.remaining.len().saturating_sub(step)..));
        }
        users.into_iter().for_each(|user| announce(host, collected, user, at));
    }
}

pub(super) fn announce_new_users(host: &Host, collected: &mut CollectedEvidence, at: Timestamp) {
    let users = host.witness.logins.lock().standings.take_new_users();
    users.into_iter().for_each(|user| announce(host, collected, user, at));
}

/// Makes a record with the names of a source's accounts, so that judges take none of them for a name that bots share.
fn announce(host: &Host, collected: &mut CollectedEvidence, source: IpAddr, at: Timestamp) {
    let names = host.witness.logins.lock().standings.names_in_use(source, at);
    if let Some(record) = record_about(host, collected, source, at) {
        for name in names {
            record.add_entry(Entry { class: Class::KnownName, port: 0, object: name.object(0), count: 1 });
        }
    }
}

/// Learns from a request with these facts, and returns what it adds to the balances: as a probe, and as a login.
pub(super) fn note_request(
    host: &Host,
    attempt: &Attempt<'_>,
    facts: &mut [LogFact],
    at: Timestamp,
) -> [Option<LogFact>; 2] {
    let Some(request) = attempt.request().filter(|_| attempt.author().is_known()) else {
        return [None, None];
    };
    let (log, mut history) = (attempt.log.id().0, host.witness.logins.lock());
    if host.is_replay && !facts.is_empty() {
        history.standings.screen_logged(request.source, &http_request(request), at);
    }
    let found = facts.first_mut().map(|fact| &mut fact.finding);
    let probe = history.standings.on_request(request, log, found, at);
    let login =
        history.classify_login(request, at).map(|(class, object)| LogFinding::Entry { class, object });
    if facts.is_empty() && probe.is_none() && login.is_none() {
        return [None, None];
    }
    let sender = history.standings.sender_of(request, log, at);
    facts.iter_mut().for_each(|fact| fact.sender = sender);
    [probe, login].map(|finding| Some(LogFact { sender, ..LogFact::of_request(request, at, finding?) }))
}

/// Lets the coordinator check whether a blocked client whose packets this host does not see should have been refused.
pub(super) fn note_answer_behind_proxy(
    host: &Host,
    collected: &mut CollectedEvidence,
    attempt: &Attempt<'_>,
    client: NamedClient,
) {
    let (witness, now) = (&host.witness, attempt.line.read_at);
    if let Some(request) = attempt.request()
        && *attempt.author() == Author::Service
        && is_answer(request.status)
        && witness.blocked.contains(request.source)
        && !witness.proxies().is_accepted()
        && (client.origin == Origin::Proxy
            || client.origin == Origin::Named && !witness.has_connected(request.source, now))
        && let Some(record) = record_about(host, collected, request.source, now)
    {
        record.add_answer(EvidenceRecord::THROUGH_PROXY, record.end.since(client.at.timestamp()));
    }
}

/// Whether a status is one that proxies give only to clients that they let pass.
const fn is_answer(status: u16) -> bool {
    matches!(status, 200..=299 | 304 | 401 | 404)
}

fn record_about<'a>(
    host: &Host,
    collected: &'a mut CollectedEvidence,
    source: IpAddr,
    now: Timestamp,
) -> Option<&'a mut EvidenceRecord> {
    let own = host.own_address(source)?;
    let record = collected.record(&Subject::Source(source), now);
    record.add_destination(own);
    Some(record)
}
