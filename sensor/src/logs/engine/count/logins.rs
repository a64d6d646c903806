//! Makes events of the logins that logs show.

use crate::logs::{
    Author, Connection, GuessObserver,
    engine::{
        attempt::Attempt,
        collected::CollectedEvidence,
        finding::{Finding, Found},
        host::Host,
        line_time::{ACCOUNT_LOGIN_TIME, LineTime},
    },
};
use netguard_core::{
    logs::{KnownLine, Login, LoginMessage, LoginMethod},
    net::Protocol,
    subject::{Service, Subject},
    time::Timestamp,
};
use netguard_detect::{
    logins::{AccountName, Credential, LoginEvent, LoginEvidence, LoginService, Observer, Outcome},
    logs::{LogFact, LogFinding, Trust},
};

/// Ports from this one are taken for data connections of FTP.
const FIRST_PASSIVE_PORT: u16 = 10_000;

/// Returns the service of a login that a built-in reader has found.
pub(super) const fn service_of(login: &Login<'_>) -> LoginService {
    match login.method {
        LoginMethod::Account(service) => LoginService::Account(service),
        LoginMethod::Http => LoginService::Web,
        _ => LoginService::Ssh,
    }
}

/// Returns what counts in the line of an application.
pub(super) fn at_application(host: &Host, attempt: &Attempt<'_>, at: Timestamp) -> Option<Found> {
    let (application, login) = (attempt.application()?, attempt.login()?);
    if login.message == LoginMessage::PassedOn {
        let (class, object) = host.witness.logins.lock().classify_passed_on(login.source, at)?;
        let fact = LogFact::new(login.source, at, LogFinding::Entry { class, object });
        return Some(Found::Fact(LogFact { port: login.port, ..fact }));
    }
    let is_accepted = attempt.is_accepted_login();
    // A success without an account explains only refusals without one.
    let account = AccountName::of(login.user).filter(|_| application.shows_accepted_accounts);
    Some(Found::Login { source: login.source, port: login.port, account, is_accepted })
}

/// Whether an attempt is the refusal of an old password for mail, files or a database, which does not count.
pub(super) fn has_old_password(host: &Host, attempt: &Attempt<'_>, at: LineTime) -> bool {
    let Some(KnownLine::RefusedLogin(login)) = &attempt.known else { return false };
    let Login { source, user, method: LoginMethod::Account(service), .. } = *login else { return false };
    if *attempt.author() == Author::Datagram {
        return false;
    }
    let (account, now) = (AccountName::of(user), attempt.line.read_at);
    let mut history = host.witness.logins.lock();
    if service.is_database() {
        let is_current =
            attempt.author().other_host().is_none() && now.since(at.timestamp()) <= ACCOUNT_LOGIN_TIME;
        return is_current && history.expect_session(source, service, account, now);
    }
    // The next module of PAM may accept the password without a line. Files are transferred then.
    let is_transfer = |known: Connection| known.port >= FIRST_PASSIVE_PORT && known.age <= ACCOUNT_LOGIN_TIME;
    if login.message == LoginMessage::PamModule && host.witness.connections(source, now).any(is_transfer) {
        history.standings.add_login((source, service.into()), None, Observer::Sizes, now);
    }
    history.has_old_password(source, service, account, now)
}

/// Counts the success in the line of a built-in reader.
pub(super) fn add_accepted(
    host: &Host,
    collected: &mut CollectedEvidence,
    attempt: &Attempt<'_>,
    at: Timestamp,
) {
    let Some(KnownLine::AcceptedLogin(login)) = &attempt.known else { return };
    let (source, service, now) = (login.source, service_of(login), attempt.line.read_at);
    let trust = match attempt.author() {
        Author::Datagram => return,
        // An old password must be spared even if the sensor has missed the connection of the success.
        Author::Anybody if service == LoginService::Ssh && !host.witness.has_connected(source, now) => {
            Trust::Limited
        }
        _ => Trust::Proven,
    };
    let latest = host.witness.connections(source, now).filter(|it| !it.is_web()).min_by_key(|it| it.age);
    let known = attempt.author().other_host().or(latest.and_then(|it| it.address));
    let Some(address) = known.or_else(|| host.own_address(source)) else { return };
    let has_key = matches!(login.method, LoginMethod::PublicKey | LoginMethod::Other);
    let event = LoginEvent {
        source,
        service,
        endpoint: Service { address, protocol: Protocol::TCP, port: 0 },
        account: AccountName::of(login.user),
        credential: if has_key { Credential::Key } else { Credential::Hidden },
        outcome: Outcome::Accepted,
        observer: Observer::Log,
        trust,
        at,
    };
    let found = host.witness.logins.lock().add(&event);
    add_evidence(collected, &event, found, false);
}

/// Counts the login in a finding, if it has one.
pub(super) fn add(
    host: &Host,
    collected: &mut CollectedEvidence,
    finding: &Finding,
    (trust, endpoint): (Trust, Service),
    now: Timestamp,
) {
    let Some(event) = event(finding, trust, endpoint) else { return };
    let found = host.witness.logins.lock().add(&event);
    let is_at_application = finding.application.is_some();
    // An access log or packets may have shown the same guess.
    if is_at_application
        && trust == Trust::Proven
        && found.has_failure()
        && !host.witness.guesses.count(event.source, GuessObserver::Application, now)
    {
        return;
    }
    add_evidence(collected, &event, found, is_at_application && finding.is_of_gateway);
}

fn event(finding: &Finding, trust: Trust, endpoint: Service) -> Option<LoginEvent> {
    let refused = LoginEvent {
        source: finding.source(),
        service: LoginService::Web,
        endpoint,
        account: None,
        credential: Credential::Hidden,
        outcome: Outcome::Refused { logins: 1 },
        observer: Observer::Log,
        trust,
        at: finding.at.timestamp(),
    };
    let fact = match &finding.found {
        Found::Fact(fact) => fact,
        Found::Login { account, is_accepted, .. } => {
            let service = LoginService::of_application(finding.application?.name);
            let outcome = if *is_accepted { Outcome::Accepted } else { refused.outcome };
            return Some(LoginEvent { service, account: *account, outcome, ..refused });
        }
        Found::Match { .. } | Found::Honeytoken { .. } => return None,
    };
    let refused = LoginEvent { account: fact.user, trust: trust.min(fact.most), ..refused };
    match fact.finding {
        LogFinding::RefusedRequest { .. } => Some(refused),
        LogFinding::RefusedLogin { total: 0, .. } if fact.service.is_some() => None,
        LogFinding::RefusedLogin { credential, new, .. } => {
            let (service, logins) = match fact.service {
                // Packets may have counted this refusal already, but not for its account.
                Some(service) => (LoginService::Account(service), new.max(1)),
                None => (LoginService::Ssh, new),
            };
            Some(LoginEvent { service, credential, outcome: Outcome::Refused { logins }, ..refused })
        }
        _ => None,
    }
}

fn add_evidence(
    collected: &mut CollectedEvidence,
    event: &LoginEvent,
    found: LoginEvidence,
    is_of_gateway: bool,
) {
    if found.counts(event) {
        let record = collected.record_of(is_of_gateway, &Subject::Source(event.source), event.at);
        record.add_destination(event.endpoint.address);
        found.add_to(record, event);
    }
}
