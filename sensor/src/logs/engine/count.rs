//! The third step: decides what in an attempt counts, and adds it to the evidence once its source is known.
//!
//! Invariant: an attempt counts once, however many logs and packets show it.

mod earlier_logins;
mod honeytokens;
mod logins;
mod records;
mod standing;

use super::{
    attempt::{Attempt, NamedClient, Origin},
    collected::CollectedEvidence,
    finding::{Finding, Found, SourceProof},
    host::Host,
};
use crate::{content::LoadedContent, logs::KeptLines};
use earlier_logins::EarlierLogins;
use honeytokens::HoneytokenReports;
use netguard_core::{
    evidence::EvidenceRecord,
    honeytoken::HoneytokenUse,
    logs::{KnownLine, LoginMethod},
    standing::Standing,
    subject::SubjectName,
    time::Timestamp,
};
use netguard_detect::logs::{LineContext, LogFact, LogFacts, LogFinding};
use records::Records;
use standing::Announcements;
use std::{net::IpAddr, time::Instant};

/// Counts the attempts of all logs.
#[derive(Debug)]
pub(super) struct Counter {
    host: Host,
    facts: LogFacts,
    earlier: EarlierLogins,
    honeytokens: HoneytokenReports,
    announcements: Announcements,
    records: Records,
}

impl Counter {
    /// `kept` stores the lines behind the evidence. `name` is that of this host, for findings about the host itself.
    pub(super) fn new(host: Host, kept: Option<KeptLines>, name: Option<SubjectName>) -> Self {
        Self {
            facts: LogFacts::new(rand::random()).with_history(host.witness.logins.clone()),
            earlier: EarlierLogins::default(),
            honeytokens: HoneytokenReports::new(host.dropped.clone()),
            announcements: Announcements::new(),
            records: Records::new(host.clone(), kept, name),
            host,
        }
    }

    pub(super) fn set_content(&mut self, content: &LoadedContent) {
        self.facts.set_added_patterns(content.web_patterns.clone());
        self.honeytokens.known = content.honeytokens.clone();
    }

    /// Appends what counts in an attempt, and learns from its successes. Returns whether it is an attack or a probe.
    pub(super) fn weigh(
        &mut self,
        attempt: &Attempt<'_>,
        client: NamedClient,
        findings: &mut Vec<Finding>,
    ) -> bool {
        let at = client.at.timestamp();
        let mut facts = Vec::new();
        if attempt.application().is_some() {
            let found = logins::at_application(&self.host, attempt, at);
            findings.extend(found.map(|found| Finding::new(found, attempt, client)));
        } else if let Some(known) = &attempt.known {
            self.earlier.learn(&self.host, attempt);
            logins::add_accepted(&self.host, &mut self.records.collected, attempt, at);
            if !logins::has_old_password(&self.host, attempt, client.at) {
                self.facts.on_line(known, context(attempt, at), &mut facts);
            }
        }
        if let Some(KnownLine::RefusedLogin(login)) = &attempt.known
            && attempt.author().is_known()
            && client.origin != Origin::Forwarded
        {
            self.host.witness.logins.lock().standings.inside.add_failure(login.source, at);
        }
        standing::note_answer_behind_proxy(&self.host, &mut self.records.collected, attempt, client);
        let entries = standing::note_request(&self.host, attempt, &mut facts, at);
        let is_probe = matches!(entries, [Some(LogFact { finding: LogFinding::Entry { .. }, .. }), _]);
        let has_facts = !facts.is_empty();
        let finding = |found| Finding::new(found, attempt, client);
        let entries = entries.into_iter().flatten();
        findings.extend(entries.map(|entry| Finding { is_listed: has_facts, ..finding(Found::Fact(entry)) }));
        findings
            .extend(facts.into_iter().map(Found::Fact).chain(self.honeytokens.find(attempt)).map(finding));
        is_probe || has_facts
    }

    /// Notes an attempt that has no client.
    pub(super) fn skip(&mut self, attempt: &Attempt<'_>) {
        if let Some(KnownLine::RefusedLogin(login)) = &attempt.known
            && login.method != LoginMethod::Http
        {
            self.facts.on_skipped_login(login, context(attempt, attempt.line.at));
        }
        self.report_honeytoken(attempt);
    }

    /// Reports the honeytoken in a line whose source is not judged.
    pub(super) fn report_honeytoken(&mut self, attempt: &Attempt<'_>) {
        self.honeytokens.report_unjudged(attempt);
    }

    /// Adds a finding to the evidence, as far as its source is proven.
    pub(super) fn add(&mut self, finding: &Finding, proof: SourceProof, now: Timestamp) {
        if self.honeytokens.admit(finding, proof.trust) {
            self.records.add(finding, proof, now);
        }
    }

    pub(super) fn is_user(&self, source: IpAddr, now: Timestamp) -> bool {
        self.host.witness.logins.lock().standings.of(source, now) == Standing::User
    }

    pub(super) fn announce_users(&mut self, now: Instant, at: Timestamp) {
        self.announcements.announce(&self.host, &mut self.records.collected, now, at);
    }

    /// Announces only the sources that have become users, or have used a further account.
    pub(super) fn announce_new_users(&mut self, at: Timestamp) {
        standing::announce_new_users(&self.host, &mut self.records.collected, at);
    }

    pub(super) const fn next_due(&self) -> Instant {
        self.announcements.due
    }

    /// Returns the evidence that was not taken yet.
    pub(super) const fn collected(&mut self) -> &mut CollectedEvidence {
        &mut self.records.collected
    }

    pub(super) fn has_evidence(&self) -> bool {
        !self.records.collected.is_empty() || !self.honeytokens.uses.is_empty()
    }

    pub(super) fn is_full(&self) -> bool {
        self.records.collected.is_full()
    }

    pub(super) fn take_evidence(&mut self) -> Vec<Vec<EvidenceRecord>> {
        self.records.take()
    }

    pub(super) fn take_uses(&mut self) -> Vec<HoneytokenUse> {
        self.honeytokens.uses.take()
    }
}

fn context(attempt: &Attempt<'_>, at: Timestamp) -> LineContext {
    let host = attempt.author().other_host();
    LineContext { log: attempt.log.id().0, host, process: attempt.line.process, at }
}
