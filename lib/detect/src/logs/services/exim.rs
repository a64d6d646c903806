//! The lines of Exim's main log.

use super::{AccountService::Smtp, KnownLine, after, login, relay, split, split_at_only, until};

pub(super) fn read(mut text: &[u8]) -> Option<KnownLine<'_>> {
    // Date, time, zone and process are optional.
    while let Some((word, rest)) = split(text, " ")
        && word.iter().all(|byte| b"0123456789-+:.[]".contains(byte))
    {
        text = rest;
    }
    if text.starts_with(b"H=") {
        let (has_name, address, rest) = split_client(text)?;
        let (recipient, reason) = split(after(rest, " rejected RCPT <"), ">: ")?;
        return relay(address, has_name, recipient)
            .filter(|_| reason.eq_ignore_ascii_case(b"relay not permitted"));
    }
    if text.starts_with(b"SMTP protocol error in \"")
        && text.ends_with(b" AUTH command used when not advertised")
    {
        // The client chose the command in quotes, which may imitate their end.
        let (_, address, _) = split_client(split_at_only(text, "\" H=")?.1)?;
        return login(Smtp, address, &[]).map(KnownLine::RefusedLogin);
    }
    // The first word names an authenticator or a message.
    let message = after(text, " ");
    if let Some(client) = message.strip_prefix(b"authenticator failed for ") {
        let (_, address, rest) = split_client(client)?;
        // The code 435 means that the password could not be checked.
        let reason = after(rest, ": ").strip_prefix(b"535 ")?;
        let user = after(reason, "(set_id=").strip_suffix(b")").unwrap_or_default();
        return login(Smtp, address, user).map(KnownLine::RefusedLogin);
    }
    // A sender in quotes may contain blanks, and so may the subject, which follows the size.
    let arrival = until(message.strip_prefix(b"<= ")?, " S=");
    let (_, client) = split(arrival, " H=").filter(|(sender, _)| !sender.contains(&b'"'))?;
    let (_, address, rest) = split_client(client)?;
    let is_authenticated = until(after(rest, " P="), " ").ends_with(b"a");
    let user = until(after(until(after(rest, " A="), " "), ":"), ":");
    login(Smtp, address, user).filter(|_| is_authenticated).map(KnownLine::AcceptedLogin)
}

/// Parses `H=NAME (GREETING) [ADDRESS]`, of which only the address is always there. Returns whether the client has a
/// verified name, its address, and the rest.
fn split_client(text: &[u8]) -> Option<(bool, &[u8], &[u8])> {
    let text = text.strip_prefix(b"H=").unwrap_or(text);
    let has_name = !matches!(text.first(), Some(b'(' | b'['));
    let mut rest = if has_name { after(text, " ") } else { text };
    if rest.starts_with(b"(") {
        // With `helo_accept_junk_hosts`, a greeting can imitate its own end.
        (_, rest) = split(rest, ") ").filter(|(_, rest)| split(rest, ") [").is_none())?;
    }
    let (address, rest) = split(rest.strip_prefix(b"[")?, "]")?;
    Some((has_name, address, rest))
}
