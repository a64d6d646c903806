//! The messages of the login processes of Dovecot 2.3 and 2.4: one for each connection.
//!
//! Those of its `auth` process are left out. They repeat these, and those of an SMTP server whose passwords it checks.

use super::{AccountService, KnownLine, Login, after, login, split, split_at_only, until};
use crate::logs::access_format::number;

/// How 2.3 and 2.4 refuse a login without counting attempts: without TLS, for a disabled user, and as a proxy.
const SINGLE_REFUSALS: [&str; 6] = [
    "(tried to use disallowed plaintext auth)",
    "(cleartext_auth_disabled)",
    "(user disabled)",
    "(user_disabled)",
    "(proxy dest auth failed)",
    "(proxy_dest_auth_failed)",
];
/// Words for a last attempt that failed because of the server. The earlier ones may have had the right password too.
const SERVER_FAULTS: [&str; 6] =
    ["temporary", "communication failure", "internal failure", "proxy dest", "connection limit", "referral"];
const ENDS: [&[u8]; 3] = [b"Disconnected", b"Aborted login", b"Login aborted"];

pub(super) fn read(text: &[u8]) -> Option<KnownLine<'_>> {
    let (process, message) = split(text, ": ")?;
    // Other processes have the user's name in parentheses.
    let protocol = process.strip_suffix(b"-login").filter(|protocol| !protocol.contains(&b'('))?;
    let service =
        if protocol.ends_with(b"submission") { AccountService::Smtp } else { AccountService::Mailbox };
    let (head, address) = split_at_only(message.strip_prefix(b"Info: ").unwrap_or(message), " rip=")?;
    let (result, user) = split(head, ": user=<").unwrap_or((head, &[]));
    let login = login(service, until(address, ","), until(user, ">,"))?;
    if matches!(result, b"Login" | b"Logged in") {
        return Some(KnownLine::AcceptedLogin(login));
    }
    let attempts = refused_attempts(result)?;
    let is_end = ENDS.iter().any(|start| result.starts_with(start));
    is_end.then_some(KnownLine::RefusedLogin(Login { attempts, ..login }))
}

/// Returns the number of refused attempts of a connection, if it had any.
fn refused_attempts(result: &[u8]) -> Option<u32> {
    let has_any = |phrases: &[&str]| phrases.iter().any(|words| split(result, words).is_some());
    if has_any(&SINGLE_REFUSALS) {
        return Some(1);
    }
    if let Some(attempts) = number(until(after(result, "(auth failed, "), " ")) {
        return Some(attempts);
    }
    if has_any(&SERVER_FAULTS) {
        return None;
    }
    // Version 2.4 names only the last failure, which a client can choose. All earlier attempts were refused.
    let (reason, _) = split(result, " attempts in ")?;
    let attempts: u32 = number(reason.rsplit(|byte| *byte == b' ').next()?)?;
    attempts.checked_sub(1).filter(|earlier| *earlier > 0)
}
