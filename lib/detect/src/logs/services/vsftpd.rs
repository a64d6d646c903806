//! The lines of vsftpd, and those that PAM writes in its name.

use super::{AccountService::Ftp, KnownLine, Login, LoginMessage, after, login, split, split_at_only, until};

/// The client follows the user name, so syslog may have cut it off a longer line. No valid name is that long.
const MAX_LINE_BYTES: usize = 400;

pub(super) fn read(text: &[u8]) -> Option<KnownLine<'_>> {
    if text.len() > MAX_LINE_BYTES {
        return None;
    }
    if text.starts_with(b"pam_") {
        return read_pam(text);
    }
    let (head, address) = split_at_only(text, ": Client \"")?;
    let head = if head.starts_with(b"[") { head } else { after(head, "] ") };
    let (user, result) = split_at_only(head.strip_prefix(b"[")?, "] ")?;
    let login = login(Ftp, until(address, "\""), user)?;
    match result {
        b"OK LOGIN" => Some(KnownLine::AcceptedLogin(login)),
        // Only `log_ftp_protocol` shows a name that `userlist_enable` refuses.
        b"FTP response" if after(address, "\"") == b", \"530 Permission denied.\"" => {
            Some(KnownLine::RefusedLogin(login))
        }
        b"FAIL LOGIN" => Some(KnownLine::RefusedLogin(login)),
        _ => None,
    }
}

/// Parses `pam_unix(vsftpd:auth): authentication failure; logname= … ruser=ann rhost=192.0.2.1`.
fn read_pam(text: &[u8]) -> Option<KnownLine<'_>> {
    let (result, fields) = split(after(text, "): "), "; ")?;
    let (head, address) = split_at_only(fields, " rhost=")?;
    let login = login(Ftp, until(address, " "), after(head, " ruser="))?;
    match result {
        b"authentication success" => Some(KnownLine::AcceptedLogin(login)),
        b"authentication failure" => {
            Some(KnownLine::RefusedLogin(Login { message: LoginMessage::PamModule, ..login }))
        }
        _ => None,
    }
}
