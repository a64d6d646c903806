//! Parses the lines of servers for mail, FTP and databases.
//!
//! These servers log user names as clients send them. A line that could name two clients is ignored: no account has
//! such a name, so nothing can be guessed with it.

mod databases;
mod dovecot;
mod exim;
mod postfix;
#[cfg(test)]
mod tests;
mod vsftpd;

pub(super) use postfix::NamedFailures;

use super::{
    KnownLine, LocalClock, Login, LoginMessage, LoginMethod, Program, SyslogMessage,
    access_format::parse_address, error_log_time, sshd::repeated,
};
use memchr::memmem;
use netguard_core::{logs::AccountService, time::Timestamp};

/// Parses a line, with or without its date or the header of syslog.
pub(super) fn read(program: Program, line: &[u8]) -> KnownLine<'_> {
    // Several servers share the output of a container. Clients of a database can write any header.
    let header = SyslogMessage::read(line, LocalClock { now: Timestamp::from_secs(1 << 31), offset: 0 });
    let has_header = header.at.is_some() && !program.service().is_some_and(AccountService::is_database);
    let named = Program::from_name(header.program).filter(|_| has_header);
    let (program, text) = named.map_or((program, line), |named| (named, header.text));
    let text = text.trim_ascii_end();
    let (times, text) = repeated(text).unwrap_or((1, text));
    let known = match program {
        Program::Postfix => postfix::read(text),
        Program::Dovecot => dovecot::read(text),
        Program::Exim => exim::read(text),
        Program::Vsftpd => vsftpd::read(text),
        Program::Mysql => databases::read_mysql(text),
        Program::Postgresql => databases::read_postgresql(text),
        _ => None,
    };
    match known {
        Some(KnownLine::RefusedLogin(login)) => {
            KnownLine::RefusedLogin(Login { attempts: login.attempts.saturating_mul(times), ..login })
        }
        known => known.unwrap_or(KnownLine::Other),
    }
}

/// Parses the time with which a server begins the lines of its own file.
#[must_use]
pub fn service_log_time(line: &[u8], clock: LocalClock) -> Option<Timestamp> {
    let like_syslog = |text| SyslogMessage::read(text, clock).at;
    let like_nginx = || {
        let date = line.get(.."2026-12-27 21:52:31".len())?.iter();
        let date: Vec<u8> = date.map(|byte| if *byte == b'-' { b'/' } else { *byte }).chain(*b" ").collect();
        error_log_time(&date, clock.offset)
    };
    like_syslog(line).or_else(|| like_syslog(line.get("Sun ".len()..)?)).or_else(like_nginx)
}

fn login<'a>(service: AccountService, address: &[u8], user: &'a [u8]) -> Option<Login<'a>> {
    Some(Login {
        source: parse_address(address)?,
        port: None,
        user,
        is_known_user: false,
        session: None,
        page: &[],
        method: LoginMethod::Account(service),
        message: LoginMessage::Result,
        attempts: 1,
    })
}

/// Creates an attempt to relay. Real mail servers have a verified name, and keep sending to all users of a domain that
/// has moved away. So their target is the domain.
fn relay<'a>(address: &[u8], has_name: bool, recipient: &'a [u8]) -> Option<KnownLine<'a>> {
    let page = if has_name { recipient.rsplit(|byte| *byte == b'@').next()? } else { recipient };
    let login = login(AccountService::Smtp, address, &[])?;
    Some(KnownLine::RefusedLogin(Login { page, message: LoginMessage::Relay, ..login }))
}

/// Splits a text at the first occurrence of a separator.
fn split<'a>(text: &'a [u8], separator: &str) -> Option<(&'a [u8], &'a [u8])> {
    let (before, rest) = text.split_at_checked(memmem::find(text, separator.as_bytes())?)?;
    Some((before, rest.get(separator.len()..)?))
}

/// Splits a text at a separator that occurs exactly once.
fn split_at_only<'a>(text: &'a [u8], separator: &str) -> Option<(&'a [u8], &'a [u8])> {
    let last = memmem::rfind(text, separator.as_bytes())?;
    split(text, separator).filter(|(before, _)| before.len() == last)
}

/// Returns the text up to a separator, or all of it.
fn until<'a>(text: &'a [u8], separator: &str) -> &'a [u8] {
    split(text, separator).map_or(text, |(before, _)| before)
}

/// Returns the text after a separator, or an empty one.
fn after<'a>(text: &'a [u8], separator: &str) -> &'a [u8] {
    split(text, separator).map_or(&[], |(_, rest)| rest)
}
