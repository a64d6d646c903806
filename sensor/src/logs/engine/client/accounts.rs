//! Proves the clients of mail, FTP and database servers. Their lines do not name the client's port, so each refusal is
//! matched with one of the recent connections of its source to the service.

use super::{attribution::Attribution, containers::client_port};
use crate::logs::{
    Author, Connection, LogId, Obstacle, Witness,
    engine::{
        attempt::Attempt,
        finding::{Finding, Found},
        host::Host,
        line_time::{ACCOUNT_LOGIN_TIME, LineTime},
    },
};
use netguard_core::{
    logs::{AccountService, KnownLine, Login, LoginMethod},
    time::Timestamp,
};
use netguard_detect::logs::{LogFact, LogFinding, Trust};
use std::net::IpAddr;

/// What a refusal counts as.
#[derive(Debug, Clone, Copy)]
enum Counted {
    Logins(u8),
    /// The second or third line about one connection.
    FurtherPassword,
}

/// Claims the connection of a success, so that no refusal can.
pub(super) fn claim_success(host: &Host, attempt: &Attempt<'_>, at: LineTime) {
    let (author, now) = (attempt.author(), attempt.line.read_at);
    if let Some(KnownLine::AcceptedLogin(Login { source, method: LoginMethod::Account(service), .. })) =
        attempt.known
        && matches!(author, Author::Service | Author::Anybody)
        && now.since(at.timestamp()) <= ACCOUNT_LOGIN_TIME
    {
        claim(&host.witness, source, service, author, now);
    }
}

/// Returns what a refusal proves, and sets the number of logins for which it counts. Returns `None` if another log has
/// the same line.
pub(super) fn attribute(
    host: &Host,
    finding: &mut Finding,
    service: AccountService,
    now: Timestamp,
) -> Option<Attribution> {
    let (attribution, count) = weigh(host, finding, service, now)?;
    if let Found::Fact(LogFact {
        finding: LogFinding::RefusedLogin { total, new, .. },
        further_passwords,
        ..
    }) = &mut finding.found
    {
        match count {
            Counted::Logins(count) => *new = count,
            Counted::FurtherPassword => (*total, *new, *further_passwords) = (0, 0, *further_passwords + 1),
        }
    }
    Some(attribution)
}

fn weigh(
    host: &Host,
    finding: &Finding,
    service: AccountService,
    now: Timestamp,
) -> Option<(Attribution, Counted)> {
    let Found::Fact(LogFact { source, finding: LogFinding::RefusedLogin { new, credential, .. }, .. }) =
        finding.found
    else {
        return None;
    };
    let (witness, author, logins) = (&*host.witness, &finding.author, new.min(Witness::MAX_COUNTED));
    let published = finding.log.container().and_then(|container| client_port(host, container, source));
    let latest = witness.connections(source, now).filter(|known| fits(known, service, author));
    let latest = latest.min_by_key(|known| known.age);
    let assumed = Attribution::at_port(published.or(service.ports().first().copied())?, now).connection;
    let proven = Attribution::proven(latest.or(assumed));
    let with =
        |trust, obstacle, count| Some((Attribution { trust, obstacle, ..proven }, Counted::Logins(count)));
    let is_protected = *author == Author::Service;
    let is_connected =
        latest.is_some() || is_protected && (published.is_some() || witness.has_connected(source, now));
    match author {
        // Packets count these logins.
        _ if service.is_database() || matches!(finding.at, LineTime::Old(_)) => {
            return with(Trust::Shown, None, 0);
        }
        Author::Service | Author::Anybody if is_connected => {}
        Author::OtherHost { .. } => return with(Trust::Limited, Some(Obstacle::OtherHost), logins),
        _ => {
            return with(
                Trust::Shown,
                Attribution::of(author, (source, None), witness, now).obstacle,
                logins,
            );
        }
    }
    let mut history = witness.logins.lock();
    let refusals = history.refusals(source, service, now)?;
    if !refusals.follows(finding.log.id().0, is_protected, |log| host.logs.get(LogId(log)).is_some()) {
        return None;
    }
    // Any user can claim any number of attempts, so each needs a connection.
    let needed = if is_protected { 1 } else { logins };
    let claimed: u8 = (0..needed).map(|_| u8::from(claim(witness, source, service, author, now))).sum();
    let is_forgiven = refusals.forgives(claimed > 0);
    if is_forgiven && is_protected && credential.is_password() {
        Some((proven, Counted::FurtherPassword))
    } else if is_forgiven || claimed == 0 && !credential.is_password() {
        // A message has many recipients.
        with(Trust::Shown, None, 0)
    } else if is_protected {
        with(Trust::Proven, None, refusals.count_logged(logins))
    } else if claimed > 0 {
        with(Trust::Limited, Some(Obstacle::AnyUser), claimed)
    } else {
        with(
            if refusals.total() > 0 { Trust::Limited } else { Trust::Shown },
            Some(Obstacle::AnyUser),
            logins,
        )
    }
}

fn claim(
    witness: &Witness,
    source: IpAddr,
    service: AccountService,
    author: &Author,
    now: Timestamp,
) -> bool {
    witness.claim(source, now, |known| fits(known, service, author))
}

/// Whether a line can be about a connection. Only the service itself is believed to have an unusual port.
fn fits(connection: &Connection, service: AccountService, author: &Author) -> bool {
    let is_at_service = match AccountService::at_port(connection.port) {
        Some(usual) => usual == service,
        None => *author == Author::Service && !connection.is_web() && !connection.is_ssh,
    };
    is_at_service && connection.age <= ACCOUNT_LOGIN_TIME
}
