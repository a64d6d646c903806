//! The messages of Postfix's `smtpd`. The client precedes all text that it chooses.

use super::{AccountService::Smtp, KnownLine, after, login, relay, split, until};
use netguard_core::logs::{Login, LoginMessage};
use std::{collections::VecDeque, net::IpAddr};

/// Reasons of a failure in which no password was checked.
const UNCHECKED: [&[u8]; 6] = [
    b"Connection lost",
    b"Temporary",
    b"Invalid authentication mechanism",
    b"generic failure",
    b"no mechanism available",
    b"encryption needed",
];
const USER: &str = ", sasl_username=";

pub(super) fn read(text: &[u8]) -> Option<KnownLine<'_>> {
    if let Some(rest) = text.strip_prefix(b"disconnect from ") {
        return read_summary(rest);
    }
    // The first word is a level or the number of a message.
    let (_, message) = split(text, ": ").filter(|(first, _)| first.iter().all(u8::is_ascii_alphanumeric))?;
    let (head, rest) = split(message, "[")?;
    let (address, rest) = split(rest, "]")?;
    if let Some(name) = head.strip_prefix(b"reject: RCPT from ") {
        let (recipient, _) = split(after(rest, " <"), ">: Relay access denied;")?;
        return relay(address, name != b"unknown", recipient);
    }
    if head.contains(&b' ') {
        return None;
    }
    if head.starts_with(b"client=") {
        let (_, user) = split(rest, USER)?;
        return login(Smtp, address, until(user, ", ")).map(KnownLine::AcceptedLogin);
    }
    let (_mechanism, rest) = split(after(rest, ": ").strip_prefix(b"SASL ")?, " ")?;
    let is_checked = |reason: &&[u8]| !UNCHECKED.iter().any(|start| after(reason, ": ").starts_with(start));
    let Some(reason) = rest.strip_prefix(b"authentication failed").filter(is_checked) else {
        return Some(KnownLine::RefusedLogin(Login {
            message: LoginMessage::Announcement,
            ..login(Smtp, address, &[])?
        }));
    };

    // Older releases name no user.
    let user = Some(after(reason, USER)).filter(|user| *user != b"(unavailable)");
    login(Smtp, address, user.unwrap_or_default()).map(KnownLine::RefusedLogin)
}

/// Parses `unknown[192.0.2.1] ehlo=1 auth=0/1 quit=1 commands=2/3`: the only line where logins are off, or need TLS.
fn read_summary(text: &[u8]) -> Option<KnownLine<'_>> {
    let (address, counts) = split(after(text, "["), "]")?;
    split(counts, " auth=0/")?;
    Some(KnownLine::RefusedLogin(Login { message: LoginMessage::End, ..login(Smtp, address, &[])? }))
}

/// The latest clients whose failures had lines of their own, so that the summaries of their connections add nothing.
#[derive(Debug, Clone)]
pub(in crate::logs) struct NamedFailures(VecDeque<IpAddr>);

impl NamedFailures {
    pub(in crate::logs) const NONE: Self = Self(VecDeque::new());
    /// Postfix serves 100 clients at a time.
    const MAX_CLIENTS: usize = 512;

    /// Leaves out such summaries, and the failures in which no password was checked.
    pub(in crate::logs) fn filter<'a>(&mut self, known: KnownLine<'a>) -> KnownLine<'a> {
        let KnownLine::RefusedLogin(Login { source, message, .. }) = known else { return known };
        let is_named = self.0.contains(&source);
        if !is_named && matches!(message, LoginMessage::Result | LoginMessage::Announcement) {
            self.0.truncate(Self::MAX_CLIENTS - 1);
            self.0.push_front(source);
        }
        if message == LoginMessage::Announcement || message == LoginMessage::End && is_named {
            KnownLine::Other
        } else {
            known
        }
    }
}
