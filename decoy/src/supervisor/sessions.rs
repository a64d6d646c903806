//! The open connections by their numbers. Only here does a report of the worker get an address.

use super::{
    child::Handover, listeners::Accepted, outbox::Outbox, records::Records, session::Session, setup::Setup,
    sources::Sources, touch::Touch, transcript::HONEYTOKEN,
};
use crate::{channel::Order, config::KeepFiles, secret::Secret};
use netguard_core::{
    evidence::{EvidenceRecord, Fact},
    honeytoken::{HoneytokenUse, Honeytokens},
    net::Prefix,
};
use netguard_daemon::metrics::DropCounters;
use netguard_persona::{Observation, Visitor};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use std::{
    collections::{BTreeMap, HashMap},
    mem,
    net::IpAddr,
    sync::Arc,
    time::Duration,
};
use tokio::{sync::mpsc, time::Instant};

/// Evidence and records of one source are merged for this time.
pub(super) const INTERVAL: Duration = Duration::from_millis(100);
/// Most open connections of one address, or of one /64. Password guessers use 16 by default.
const MAX_PER_SOURCE: u32 = 32;
/// A contact with a web decoy waits for this time, since it does not count if its source opens a honeytoken's link.
const WAIT_FOR_LINK: Duration = Duration::from_secs(2);
/// After a link, a browser connects again for an icon.
const LINK_EXCUSES: Duration = Duration::from_secs(60);
/// Most sources whose contacts wait.
const MAX_WAITING: usize = 4_096;
/// An open session is reported again after this time, if it has changed.
const SUMMARY_EVERY: Duration = Duration::from_secs(10);
/// Sessions without an act become events only for the first connections of a source in an hour.
const MAX_SHOWN_CONTACTS: u64 = 8;

pub(super) struct Sessions {
    open: BTreeMap<u64, Session>,
    per_source: HashMap<Prefix, u32>,
    /// Numbers are never used twice.
    last_number: u64,
    waiting_contacts: HashMap<IpAddr, (Instant, EvidenceRecord)>,
    handovers: mpsc::Sender<Handover>,
    secret: Secret,
    static_tenths: u64,
    dropped: DropCounters,
    pub(super) honeytokens: Arc<Honeytokens>,
    pub(super) sources: Sources,
    pub(super) records: Records,
    pub(super) outbox: Outbox,
    pub(super) unreported: u64,
}

impl Sessions {
    /// There are at most as many sessions as `handovers` holds.
    pub(super) fn new(setup: &Setup, secret: Secret, handovers: mpsc::Sender<Handover>) -> Self {
        let (directory, dropped) = (&setup.directory, setup.metrics.dropped.clone());
        Self {
            open: BTreeMap::new(),
            per_source: HashMap::new(),
            last_number: 0,
            waiting_contacts: HashMap::new(),
            handovers,
            secret,
            static_tenths: setup.static_tenths,
            honeytokens: Arc::default(),
            sources: Sources::open(directory),
            records: Records::new(
                directory,
                setup.name.clone(),
                setup.decoys.keep_files == KeepFiles::On,
                dropped.clone(),
            ),
            outbox: Outbox::new(setup.queue.clone(), dropped.clone()),
            unreported: 0,
            dropped,
        }
    }

    pub(super) fn len(&self) -> usize {
        self.open.len()
    }

    /// Counts the contact, and gives the connection to the worker.
    pub(super) fn accept(&mut self, accepted: Accepted) {
        let (protocol, peer, local, address) =
            (accepted.listener.protocol, accepted.peer, accepted.local, accepted.peer.ip());
        let source = self.secret.digest("source", &address.to_string());
        let adaptive = source % 10 >= self.static_tenths;
        let mut session = Session::new(accepted, adaptive);
        self.count_contact(&session);
        let open = self.per_source.entry(network_of(address)).or_default();
        if *open >= MAX_PER_SOURCE {
            return self.dropped.count("decoy", "source_limit");
        }
        *open += 1;
        // Refusing the new session instead would let silent clients make the decoy deaf.
        if self.open.len() >= self.handovers.max_capacity()
            && let Some(oldest) = self.open.keys().next().copied()
        {
            self.dropped.count("decoy", "session_limit");
            self.close(oldest);
        }
        let activity = self.sources.activity(address);
        if activity.recorded_at.is_none_or(|at| at.elapsed() >= INTERVAL) {
            activity.recorded_at = Some(Instant::now());
            session.transcript.begin(&mut self.records);
        }
        self.last_number += 1;
        let (connection, socket) = (self.last_number, Arc::downgrade(&session.socket));
        self.open.insert(connection, session);
        let visitor = Visitor { source, peer, local, adaptive, memory: self.sources.memory(address) };
        if self.handovers.try_send((Order::Serve { connection, protocol, visitor }, socket)).is_err() {
            self.dropped.count("decoy", "worker_busy");
            self.close(connection);
        }
    }

    fn count_contact(&mut self, session: &Session) {
        let source = session.source();
        self.sources.activity(source).connections[1] += 1;
        if self.sources.is_exempt(source) {
            return;
        }
        if !session.is_web {
            self.outbox.add_contact(source, session.contact());
        } else if let Some((_, waiting)) = self.waiting_contacts.get_mut(&source) {
            waiting.merge(&session.contact());
        } else if self.waiting_contacts.len() < MAX_WAITING {
            self.waiting_contacts.insert(source, (Instant::now(), session.contact()));
        } else {
            self.dropped.count("decoy", "too_many_contacts");
        }
    }

    /// Takes a report of the worker, which may be a lie.
    pub(super) fn observe(&mut self, connection: u64, mut observation: Observation) {
        let Some(session) = self.open.get_mut(&connection) else {
            return self.dropped.count("decoy", "unknown_connection");
        };
        let (source, touch) =
            (session.source(), Touch::of(&observation, session.follows_links, &self.honeytokens));
        session.observed_at = Instant::now();
        session.has_acted |= touch.act.is_some() || touch.honeytoken.is_some();
        if touch.opens_link {
            self.sources.activity(source).opened_link_at = Some(Instant::now());
        }
        if let Some(found) = touch.honeytoken
            && session.honeytoken.replace(found.digest) != Some(found.digest)
        {
            let (seen_in, at) = (session.transcript.place(), netguard_evidence::now());
            self.outbox.add_event(
                HoneytokenUse { digest: found.digest, source: Some(source), proven: true, seen_in, at }
                    .into(),
            );
        }
        // A web request and its login are one act, which matters where the first act is forgiven.
        let is_request = session.is_web && matches!(observation, Observation::Request { .. });
        let is_counted =
            mem::replace(&mut session.follows_request, is_request && touch.act.is_some()) && !is_request;
        let act = touch.act.filter(|_| !is_counted).map(|did| (Fact::DecoyAct, did));
        if let Some((fact, did)) =
            touch.uses_credential.then_some((Fact::Honeytoken, "used a honeytoken")).or(act)
            && !self.sources.is_exempt(source)
        {
            self.outbox.add_act(source, session.act(fact, did));
        }
        match &mut observation {
            Observation::Remember(memory) => self.sources.remember(source, *memory),
            Observation::Login { password, .. } if touch.uses_credential => HONEYTOKEN.clone_into(password),
            Observation::Login { password, .. }
                if !password.is_empty() && self.sources.may_be_own(source) =>
            {
                *password = format!("digest:{:016x}", self.secret.digest("password", password));
            }
            _ => {}
        }
        session.transcript.add(&observation, &self.honeytokens, &mut self.records);
        if session.transcript.is_full() {
            self.dropped.count("decoy", "session_too_long");
            self.close(connection);
        }
    }

    pub(super) fn close(&mut self, connection: u64) {
        let Some(mut session) = self.open.remove(&connection) else { return };
        session.hang_up();
        let network = network_of(session.source());
        if let Some(open @ 2..) = self.per_source.remove(&network) {
            self.per_source.insert(network, open - 1);
        }
        session.transcript.end(&mut self.records);
        let is_shown =
            session.has_acted || self.sources.activity(session.source()).connections[1] <= MAX_SHOWN_CONTACTS;
        if is_shown && !self.outbox.add_session(session.has_acted, || session.transcript.summarise(false)) {
            self.dropped.count("decoy", "too_many_sessions");
            self.unreported += u64::from(session.has_acted);
        }
    }

    pub(super) fn close_all(&mut self) {
        while let Some(connection) = self.open.keys().next().copied() {
            self.close(connection);
        }
    }

    /// Sends and writes what has waited for the end of an [`INTERVAL`].
    pub(super) fn end_interval(&mut self) {
        for (source, (_, record)) in
            self.waiting_contacts.extract_if(|_, (since, _)| since.elapsed() >= WAIT_FOR_LINK)
        {
            if self.sources.activity(source).opened_link_at.is_none_or(|at| at.elapsed() > LINK_EXCUSES) {
                self.outbox.add_contact(source, record);
            }
        }
        self.outbox.end_interval();
        self.records.flush();
    }

    /// Enforces the deadlines, and reports open sessions: a block leaves its session open until one of them.
    pub(super) fn end_second(&mut self) {
        self.outbox.end_second();
        let mut sockets: Vec<PollFd<'_>> =
            self.open.values().map(|session| PollFd::new(&session.socket, PollFlags::RDHUP)).collect();
        // After an interruption, the next second finds the same.
        let _ = poll(&mut sockets, Some(&Timespec::default()));
        let hung_up: Vec<bool> = sockets.into_iter().map(|socket| !socket.revents().is_empty()).collect();
        let (now, mut over) = (Instant::now(), Vec::new());
        for ((connection, session), hung_up) in self.open.iter_mut().zip(hung_up) {
            let is_due =
                session.summarised_at.is_none_or(|at| session.observed_at > at && now >= at + SUMMARY_EVERY);
            if session.is_over(hung_up, now) {
                over.push(*connection);
            } else if session.has_acted
                && is_due
                && self.outbox.add_session(false, || session.transcript.summarise(true))
            {
                session.summarised_at = Some(now);
            }
        }
        over.into_iter().for_each(|connection| self.close(connection));
    }
}

/// Returns the addresses that one client can have.
fn network_of(source: IpAddr) -> Prefix {
    Prefix::containing(source, if source.is_ipv4() { 32 } else { 64 })
}
