//! Derives evidence from the lines of known programs. An attempt counts once, however many lines it causes.

mod log_fact;
mod login_attempts;
mod login_pages;
#[cfg(test)]
mod tests;

pub use log_fact::{LogFact, LogFinding};
pub use login_pages::is_login_page;

use super::{KnownLine, LoggedRequest, Login, LoginMethod, Trust};
use crate::{
    logins::{AccountName, Credential, FORGIVEN_PASSWORDS, SharedLogins},
    web::{AnsweredRequest, AttackDetector, HttpRequest},
};
use login_attempts::LoginAttempts;
use netguard_core::{
    logs::{AccountService, KnownLogins, LoginMessage},
    time::Timestamp,
    web::{AttackSet, MetConditions, RequestPart, RequestPatterns},
};
use std::{net::IpAddr, sync::Arc};

/// The origin of a line.
#[derive(Debug, Clone, Copy)]
pub struct LineContext {
    /// The number of the log. Two logs may contain the same lines.
    pub log: usize,
    /// The host that wrote the line, if it is another one. Its process numbers are independent of those on this
    /// host.
    pub host: Option<IpAddr>,
    /// The process that wrote the line. All lines of `sshd` about a connection are from the same process.
    pub process: Option<u32>,
    /// When the line was written, or when it was read if it has no time.
    pub at: Timestamp,
}

/// Derives facts from the lines of all logs on a host. The memory is bounded, whatever the lines contain.
#[derive(Debug)]
pub struct LogFacts {
    detector: AttackDetector,
    logins: LoginAttempts,
    history: SharedLogins,
}

impl LogFacts {
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self {
            detector: AttackDetector::new(),
            logins: LoginAttempts::new(seed),
            history: SharedLogins::new(seed),
        }
    }

    /// Continues with the history of a sensor.
    #[must_use]
    pub fn with_history(self, history: SharedLogins) -> Self {
        Self { history, ..self }
    }

    /// Supplies the logins of applications.
    #[must_use]
    pub fn with_known_logins(self, known: &'static dyn KnownLogins) -> Self {
        self.history.lock().set_known_logins(known);
        self
    }

    /// Replaces the patterns for requests that operators added.
    pub fn set_added_patterns(&mut self, added: Option<Arc<dyn RequestPatterns>>) {
        self.detector.set_added(added);
    }

    /// Appends the facts in a line, which are none for most lines.
    pub fn on_line(&mut self, line: &KnownLine<'_>, context: LineContext, found: &mut Vec<LogFact>) {
        match line {
            KnownLine::Request(request) => self.on_request(request, context, found),
            KnownLine::RefusedLogin(login) if login.method == LoginMethod::Http => {
                let as_logins = self.history.lock().on_error_line(login, context.at);
                // Applications can write their own lines to error logs, so these lines prove nothing.
                found.extend((as_logins > 0).then(|| LogFact {
                    most: Trust::Limited,
                    ..LogFact::new(login.source, context.at, LogFinding::RefusedRequest { as_logins })
                }));
            }
            KnownLine::RefusedLogin(login @ Login { method: LoginMethod::Account(service), .. }) => {
                found.extend(self.on_refused_account(login, *service, context.at));
            }
            KnownLine::AcceptedLogin(Login { method: LoginMethod::Account(_), .. }) => {}
            // Each of these lines is one whole attempt, so nothing has to be derived from it.
            KnownLine::RefusedLogin(Login { method: LoginMethod::Application(_), .. })
            | KnownLine::AcceptedLogin(Login { method: LoginMethod::Application(_), .. }) => {}
            KnownLine::RefusedLogin(login) => found.extend(self.on_refused_login(login, context)),
            KnownLine::AcceptedLogin(login) => self.logins.on_accepted(login, context),
            KnownLine::NotUnderstood => self.logins.note_password(None, context),
            KnownLine::Other => {}
        }
    }

    /// Records a refused login whose line is not judged, so that its connection is not taken for one without a
    /// password.
    pub fn on_skipped_login(&mut self, login: &Login<'_>, context: LineContext) {
        self.logins.note_password(Some(login.source), context);
    }

    fn on_refused_account(
        &self,
        login: &Login<'_>,
        service: AccountService,
        at: Timestamp,
    ) -> Option<LogFact> {
        let is_relay = login.message == LoginMessage::Relay;
        if is_relay
            && !self.history.lock().refusals(login.source, service, at)?.is_new_relay_target(login.page)
        {
            return None;
        }
        let new =
            u8::try_from(login.attempts.saturating_sub(FORGIVEN_PASSWORDS.into()) + 1).unwrap_or(u8::MAX);
        let credential = if is_relay { Credential::Absent } else { Credential::Hidden };
        Some(LogFact {
            service: Some(service),
            user: AccountName::of(login.user),
            further_passwords: u8::try_from(login.attempts).unwrap_or(u8::MAX).clamp(1, FORGIVEN_PASSWORDS)
                - 1,
            ..LogFact::new(login.source, at, LogFinding::RefusedLogin { total: new, new, credential })
        })
    }

    fn on_refused_login(&mut self, login: &Login<'_>, context: LineContext) -> Option<LogFact> {
        let finding = self.logins.on_refused(login, context)?;
        let user = (login.is_known_user && !login.user.is_empty()).then_some(login.user);

        Some(LogFact {
            user: AccountName::of(login.user),
            port: login.port,
            sample: user.map(|user| log_fact::sample(&[("user", user)])),
            ..LogFact::new(login.source, context.at, finding)
        })
    }

    fn on_request(&mut self, request: &LoggedRequest<'_>, context: LineContext, found: &mut Vec<LogFact>) {
        let at = request.at.unwrap_or(context.at);
        let met = self.met_conditions(request);
        let (attacks, attacking_text) = self.attacks(request);
        let attacks = attacks.union(self.detector.added_attacks(&met));
        let rules = self.detector.matched_rules(&met);
        let refused = self.history.lock().on_access_line(request, at);
        if attacks.is_empty() && refused.is_none() && rules.is_empty() {
            return;
        }
        let fact = |finding| LogFact::of_request(request, at, finding);
        let page = AttackDetector::path_hash(&http_request(request));
        if !attacks.is_empty() {
            let (page, request) =
                (AttackDetector::page_hash(&http_request(request)), request_digest(attacking_text));
            found.push(fact(LogFinding::Attacks { attacks, page, request }));
        }
        found.extend(rules.into_iter().map(|rule| fact(LogFinding::Rule { rule, page })));
        let is_only_shown = refused.is_some() && self.history.lock().is_only_shown(request);
        let most = if is_only_shown { Trust::Shown } else { Trust::Proven };
        let refusal = |as_logins| LogFact {
            most,
            user: AccountName::of(&request.user).filter(|_| request.status == 401),
            ..fact(LogFinding::RefusedRequest { as_logins })
        };
        found.extend(refused.map(refusal));
    }

    /// Returns the conditions of the added patterns that a request meets.
    fn met_conditions(&self, request: &LoggedRequest<'_>) -> MetConditions {
        let mut met = MetConditions::default();
        if !self.detector.has_added() {
            return met;
        }
        let mark = request.target.iter().position(|byte| *byte == b'?').unwrap_or(request.target.len());
        let (path, query) = request.target.split_at(mark);
        let parts = [
            (RequestPart::Method, &*request.method),
            (RequestPart::Path, path),
            (RequestPart::Query, query.get(1..).unwrap_or_default()),
            (RequestPart::Header(b"host"), &*request.host),
            (RequestPart::Header(b"user-agent"), &*request.agent),
            (RequestPart::Header(b"referer"), &*request.referrer),
        ];
        for (part, text) in parts {
            self.detector.inspect_for_added(part, text, &mut met);
        }
        met
    }

    /// Returns the attacks in a request, and the text that distinguishes the request from others.
    fn attacks<'a>(&mut self, request: &'a LoggedRequest<'_>) -> (AttackSet, &'a [u8]) {
        let inspected = http_request(request);
        let name = HttpRequest { target: &request.user, ..HttpRequest::default() };
        let user = (!request.user.is_empty()).then(|| AttackDetector::path_hash(&name));
        let answered = AnsweredRequest { source: request.source, user, status: request.status };
        let mut attacks = answered.inspect(&mut self.detector, &inspected, &self.history);
        for value in [&request.forwarded_for, &request.user] {
            attacks = attacks.union(self.detector.inspect_header(value));
        }
        let referred = self.detector.inspect_header(&request.referrer);
        // When a browser loads the images and scripts of a page, it sends the page's address in the `Referer`
        // header.
        let is_of_page = attacks.is_empty() && !referred.is_empty();
        let text: &[u8] = if is_of_page { &request.referrer } else { &request.target };
        (attacks.union(referred), text)
    }
}

/// Returns the fields of a logged request in which attacks are sought.
#[must_use]
pub fn http_request<'a>(request: &'a LoggedRequest<'_>) -> HttpRequest<'a> {
    HttpRequest {
        method: &request.method,
        target: &request.target,
        host: &request.host,
        user_agent: &request.agent,
    }
}

/// Returns a hash of a request that is the same on every host. It is FNV-1a, with all numbers treated as equal. So
/// if a search looks like an attack, all pages of its results count as one request.
fn request_digest(target: &[u8]) -> u64 {
    let mut was_digit = false;
    target.iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
        let is_digit = byte.is_ascii_digit();
        if std::mem::replace(&mut was_digit, is_digit) && is_digit {
            return hash;
        }
        let byte = if is_digit { b'0' } else { *byte };
        (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
    })
}
