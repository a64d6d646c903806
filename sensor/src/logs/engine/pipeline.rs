//! Passes each line through three steps that do not know each other: [read](super::read),
//! [find the client](super::client) and [count](super::count).

use super::{
    EngineSettings,
    attempt::Attempt,
    client::{ClientFinder, Proving},
    count::Counter,
    finding::Finding,
    host::Host,
    line_time::LogClock,
    read::{Copies, LineReader, Packs},
    senders::Senders,
    waiting::Waiting,
    zeek::{self, ZeekJudge},
};
use crate::{
    content::LoadedContent,
    logs::{Author, Line, Log, LogId},
};
use netguard_core::{evidence::EvidenceRecord, honeytoken::HoneytokenUse, logs::KnownLine, time::Timestamp};
use netguard_zeek::RowReader;
use std::{collections::BTreeMap, net::IpAddr, sync::Arc, time::Instant};
use tokio::sync::watch;

/// Turns lines into evidence.
#[derive(Debug)]
pub(super) struct LinePipeline {
    host: Host,
    content: watch::Receiver<LoadedContent>,
    senders: Senders,
    /// The states by log, and by the host that sent the lines if it is another one.
    states: BTreeMap<(LogId, Option<IpAddr>), LogState>,
    copies: Copies,
    packs: Packs,
    clients: ClientFinder,
    counter: Counter,
    zeek: Option<ZeekJudge>,
    waiting: Waiting<Finding>,
    /// The time of a replay, in place of the clock.
    replayed_at: Option<Timestamp>,
}

/// What earlier lines of a log have shown.
#[derive(Debug, Default)]
struct LogState {
    clock: LogClock,
    reader: LineReader,
    rows: RowReader,
}

impl LinePipeline {
    pub(super) fn new(settings: EngineSettings) -> Self {
        Self::on(Host::new(&settings), settings)
    }

    pub(super) fn on(host: Host, settings: EngineSettings) -> Self {
        let EngineSettings { watched, geoip, kept, mut content, host: name, dropped, zeek, .. } = settings;
        // Makes the first batch load the content.
        content.mark_changed();
        Self {
            content,
            senders: Senders::default(),
            states: BTreeMap::new(),
            copies: Copies::new(),
            packs: Packs::new(geoip, host.is_replay),
            clients: ClientFinder::new(host.clone()),
            counter: Counter::new(host.clone(), kept, name),
            zeek: zeek.map(|settings| ZeekJudge::new(settings, watched, dropped)),
            waiting: Waiting::default(),
            replayed_at: None,
            host,
        }
    }

    /// Takes the time from the caller from now on.
    pub(super) fn replay_at(&mut self, at: Timestamp) {
        self.replayed_at = Some(at);
    }

    fn now(&self) -> Timestamp {
        self.replayed_at.unwrap_or_else(netguard_evidence::now)
    }

    /// Judges the lines of one batch. They are all from one log and one host.
    pub(super) fn judge(&mut self, lines: &[Line], batch: u64) {
        let Some(first) = lines.first() else { return };
        let Some(log) = self.host.logs.get(first.log) else { return };
        let sender = first.author.other_host();
        if sender.is_some_and(|sender| !self.senders.admit(sender)) {
            return self.host.dropped.count_many("logs", "too_many_hosts", lines.len() as u64);
        }
        self.update_content();
        let mut state = self.take_state(&log, sender);
        let mut scope = self.clients.begin(&log);
        self.packs.begin();
        let (mut understood, mut not_understood, mut sample) = (0, 0, None);
        for line in lines {
            let mut attempt = state.reader.read(line, &log, self.replayed_at);
            match attempt.known {
                Some(KnownLine::NotUnderstood) => {
                    not_understood += 1;
                    sample = sample.or(Some(&*line.text));
                }
                Some(_) => understood += 1,
                None => {}
            }
            if self.copies.is_copy(&attempt) {
                // Packs and jails may depend on this very log.
                attempt.known = None;
            }
            if self.clients.admits(&mut attempt, &mut scope) {
                self.judge_attempt(attempt, &mut state.clock, batch);
            } else {
                self.counter.report_honeytoken(&attempt);
            }
        }
        if scope.is_trusted() {
            zeek::judge_rows(self.zeek.as_mut(), lines, &log, &mut state.rows, self.counter.collected());
        }
        if self.clients.expects_one_format(&scope) {
            log.count_understood(understood, not_understood, sample);
        }
        scope.end(&log);
        self.packs.end(&log);
        self.states.insert((log.id(), sender), state);
    }

    fn update_content(&mut self) {
        if self.content.has_changed().unwrap_or(false) {
            let content = self.content.borrow_and_update().clone();
            self.packs.set_content(&content);
            self.counter.set_content(&content);
            self.zeek.iter_mut().for_each(|zeek| zeek.set_content(content.clone()));
        }
    }

    fn take_state(&mut self, log: &Arc<Log>, sender: Option<IpAddr>) -> LogState {
        self.states.remove(&(log.id(), sender)).unwrap_or_else(|| {
            // A new container often replaces one that has ended.
            self.states.retain(|(id, _), _| self.host.logs.get(*id).is_some());
            self.clients.forget_ended_logs();
            LogState::default()
        })
    }

    fn judge_attempt(&mut self, mut attempt: Attempt<'_>, clock: &mut LogClock, batch: u64) {
        let Some(client) = self.clients.find(&mut attempt, clock) else {
            return self.counter.skip(&attempt);
        };
        self.settle_refusals_before(&attempt);
        let mut findings = Vec::new();
        let is_attack = self.counter.weigh(&attempt, client, &mut findings);
        self.clients.observe(&attempt, client, is_attack);
        self.packs.read(&attempt, client, &mut findings);
        for mut finding in findings {
            if self.clients.place(&mut finding, &attempt) {
                self.settle(finding, Some(batch));
            }
        }
    }

    /// Counts the waiting refusals of a source that logs in. Those before a first success decide what it earns.
    fn settle_refusals_before(&mut self, attempt: &Attempt<'_>) {
        let is_success = attempt.is_accepted_login() && *attempt.author() != Author::Datagram;
        let Some(login) = attempt.login().filter(|_| is_success) else { return };
        let source = login.source;
        let precedes = |it: &Finding| it.account_service().is_some() && it.source() == source;
        while !self.counter.is_user(source, self.now())
            && let Some(refusal) = self.waiting.take_early(precedes)
        {
            self.settle(refusal, None);
        }
    }

    /// Proves and counts a finding. If `batch` is given, it may wait until the packets of its source have been
    /// processed.
    fn settle(&mut self, mut finding: Finding, batch: Option<u64>) {
        let now = self.now();
        match (self.clients.prove(&mut finding, batch.is_some(), now), batch) {
            (Proving::Done(proof), _) => self.counter.add(&finding, proof, now),
            (Proving::Waits, Some(batch)) => {
                if let Some(oldest) = self.waiting.add(finding, batch, Instant::now()) {
                    self.settle(oldest, None);
                }
            }
            (Proving::Waits | Proving::LeftOut, _) => {}
        }
    }

    /// Judges findings again that waited for packets: those that are due at `now`, or all of them without a time.
    pub(super) fn judge_waiting(&mut self, now: Option<Instant>) {
        let at = self.now();
        if let Some(now) = now {
            self.zeek.iter_mut().for_each(|zeek| zeek.flush_if_idle(now, self.counter.collected()));
            self.counter.announce_users(now, at);
        } else if self.host.is_replay {
            self.counter.announce_new_users(at);
        }
        while let Some(finding) = self.waiting.take_due(now) {
            self.settle(finding, None);
        }
        self.clients.check_due(now, at);
    }

    pub(super) fn next_due(&self) -> Option<Instant> {
        let idle = self.zeek.as_ref().and_then(|zeek| zeek.idle_at);
        let times = [self.waiting.next_due(), self.clients.next_due(), idle, Some(self.counter.next_due())];
        times.into_iter().flatten().min()
    }

    /// Returns the first batch with findings that still wait for packets.
    pub(super) fn first_incomplete_batch(&self) -> Option<u64> {
        self.waiting.first_batch()
    }

    /// Returns the other hosts whose logs were received for the first time since the last call.
    pub(super) fn take_new_hosts(&mut self) -> Vec<IpAddr> {
        self.senders.take_new()
    }

    pub(super) fn has_evidence(&self) -> bool {
        self.counter.has_evidence()
    }

    /// Whether evidence has to be sent before further lines are judged.
    pub(super) fn is_full(&self) -> bool {
        self.counter.is_full()
    }

    /// Returns the evidence since the last call, in groups with one record for each subject.
    pub(super) fn take_evidence(&mut self) -> Vec<Vec<EvidenceRecord>> {
        self.counter.take_evidence()
    }

    /// Returns the uses of honeytokens since the last call.
    pub(super) fn take_uses(&mut self) -> Vec<HoneytokenUse> {
        self.counter.take_uses()
    }
}
