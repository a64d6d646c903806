//! Judges the lines of mail, FTP and database servers. They do not name the client's port, so each refusal is matched
//! with one of the recent connections of its source to the service.

use super::{Attribution, Finding, Found, LineJudge, LineTime};
use crate::logs::{Author, Connection, Line, LogId, Witness};
use netguard_core::{
    logs::{AccountService, KnownLine, Login, LoginMessage, LoginMethod},
    time::Timestamp,
};
use netguard_detect::{
    logins::{AccountName, Observer},
    logs::{LogFact, LogFinding, Trust},
};
use std::{net::IpAddr, time::Duration};

/// Postfix, Exim and vsftpd end an idle connection after five minutes, Dovecot after three.
const LOGIN_TIME: Duration = Duration::from_secs(330);
/// Ports from this one are taken for data connections of FTP.
const FIRST_PASSIVE_PORT: u16 = 10_000;

impl LineJudge {
    /// Claims the connection of a success. Returns whether the line is the refusal of an old password, which does not count.
    pub(super) fn note_account(&mut self, line: &Line, known: &KnownLine<'_>, at: LineTime) -> bool {
        let (KnownLine::AcceptedLogin(login) | KnownLine::RefusedLogin(login)) = known else { return false };
        let Login { source, user, method: LoginMethod::Account(service), .. } = *login else { return false };
        if line.author == Author::Datagram {
            return false;
        }

        let (account, now) = (AccountName::of(user), line.read_at);
        let is_current = line.author.other_host().is_none() && now.since(at.timestamp()) <= LOGIN_TIME;
        if matches!(known, KnownLine::AcceptedLogin(_)) {
            if is_current {
                self.claim(source, service, &line.author, now);
            }
            return false;
        }
        let mut history = self.witness.logins.lock();
        if service.is_database() {
            return is_current && history.expect_session(source, service, account, now);
        }
        // The next module of PAM may accept the password without a line. Files are transferred then.
        let is_transfer = |known: Connection| known.port >= FIRST_PASSIVE_PORT && known.age <= LOGIN_TIME;
        if login.message == LoginMessage::PamModule && self.witness.connections(source, now).any(is_transfer)
        {
            history.standings.add_login((source, service.into()), None, Observer::Sizes, now);
        }
        history.has_old_password(source, service, account, now)
    }

    /// Adds a refusal to the evidence, after the packets of its connection have been processed.
    pub(super) fn attribute_refusal(
        &mut self,
        mut finding: Finding,
        service: AccountService,
        now: Timestamp,
    ) {
        let Some((attribution, count)) = self.weigh(&finding, service, now) else { return };
        if let Found::Fact(LogFact { finding: LogFinding::RefusedLogin { new, .. }, .. }) = &mut finding.found
        {
            *new = count;
        }
        self.collect(&finding, attribution, now);
    }

    /// Returns what a refusal proves and for how many logins it counts, or `None` if another log has the same line.
    fn weigh(&self, finding: &Finding, service: AccountService, now: Timestamp) -> Option<(Attribution, u8)> {
        let Found::Fact(LogFact {
            source, finding: LogFinding::RefusedLogin { new, credential, .. }, ..
        }) = finding.found
        else {
            return None;
        };
        let (author, logins) = (&finding.author, new.min(Witness::MAX_COUNTED));
        let published = finding.log.container().and_then(|container| self.client_port(container, source));
        let latest = self.witness.connections(source, now).filter(|known| fits(known, service, author));
        let latest = latest.min_by_key(|known| known.age);
        let port = published.or(service.ports().first().copied())?;
        let assumed =
            Connection { address: None, port, age: Duration::ZERO, is_accepted: false, is_ssh: false };
        let with = |trust, count| Some((Attribution { trust, connection: latest.or(Some(assumed)) }, count));
        let is_protected = *author == Author::Service;
        let is_connected = latest.is_some()
            || is_protected && (published.is_some() || self.witness.has_connected(source, now));
        match author {
            // Packets count these logins.
            _ if service.is_database() || matches!(finding.at, LineTime::Old(_)) => {
                return with(Trust::Shown, 0);
            }
            Author::OtherHost { .. } => return with(Trust::Limited, logins),
            Author::Service | Author::Anybody if is_connected => {}
            _ => return with(Trust::Shown, logins),
        }
        let mut history = self.witness.logins.lock();
        let refusals = history.refusals(source, service, now)?;
        if !refusals.follows(finding.log.id().0, is_protected, |log| self.logs.get(LogId(log)).is_some()) {
            return None;
        }
        // Any user can claim any number of attempts, so each needs a connection.
        let needed = if is_protected { 1 } else { logins };
        let claimed: u8 = (0..needed).map(|_| u8::from(self.claim(source, service, author, now))).sum();
        // A message has many recipients.
        if refusals.forgives(claimed > 0) || claimed == 0 && !credential.is_password() {
            with(Trust::Shown, 0)
        } else if is_protected || claimed > 0 {
            with(Trust::Proven, refusals.count_logged(if is_protected { logins } else { claimed }))
        } else {
            with(if refusals.total() > 0 { Trust::Limited } else { Trust::Shown }, logins)
        }
    }

    fn claim(&self, source: IpAddr, service: AccountService, author: &Author, now: Timestamp) -> bool {
        self.witness.claim(source, now, |known| fits(known, service, author))
    }
}

/// Whether a line can be about a connection. Only the service itself is believed to have an unusual port.
fn fits(connection: &Connection, service: AccountService, author: &Author) -> bool {
    let is_at_service = match AccountService::at_port(connection.port) {
        Some(usual) => usual == service,
        None => *author == Author::Service && !connection.is_web() && !connection.is_ssh,
    };
    is_at_service && connection.age <= LOGIN_TIME
}
