//! Parses the messages of OpenSSH about logins, from old releases to version 10.
//!
//! A client chooses the user name, and in some lines a text after the address. Either may imitate the rest of a
//! line. So an address counts only in a place where nobody but `sshd` can have written it.

use super::{
    KnownLine, Login, LoginMessage, LoginMethod,
    access_format::{number, parse_address},
};
use memchr::{memchr, memmem, memrchr};
use std::net::IpAddr;

/// Messages about the end of a connection, up to the client.
const ENDS: [&[u8]; 3] = [b"Connection closed by ", b"Connection reset by ", b"Disconnected from "];
/// The same with a reason after the client.
const ENDS_WITH_REASON: [&[u8]; 3] = [
    b"Disconnecting authenticating user ",
    b"Connection from authenticating user ",
    b"ssh_dispatch_run_fatal: Connection from authenticating user ",
];
/// The name of the protocol after the client, without its version.
const PROTOCOL: &[u8] = b" ssh";
/// Reasons why an existing user may not log in.
const REFUSALS: [&[u8]; 5] = [
    b"not listed in AllowUsers",
    b"listed in DenyUsers",
    b"not in any group",
    b"a group is listed in DenyGroups",
    b"none of user's groups are listed in AllowGroups",
];

/// Parses a message of `sshd` or of its child processes.
pub(super) fn read(text: &[u8]) -> KnownLine<'_> {
    let text = text.trim_ascii_end();
    // The process that handles clients before the login appends this.
    let text = text.strip_suffix(b" [preauth]").unwrap_or(text);
    match repeated(text) {
        Some((count, message)) => match read_message(message) {
            KnownLine::RefusedLogin(login) => KnownLine::RefusedLogin(Login { attempts: count, ..login }),
            other => other,
        },
        None => read_message(text),
    }
}

/// Parses `message repeated 2 times: [ Failed password …]`, as rsyslog writes it. Returns the number and the text.
pub(super) fn repeated(text: &[u8]) -> Option<(u32, &[u8])> {
    let rest = text.strip_prefix(b"message repeated ")?;
    let (count, rest) = rest.split_at_checked(memchr(b' ', rest)?)?;
    let message = rest.strip_prefix(b" times: [")?.strip_suffix(b"]")?;
    Some((number(count)?, message.strip_prefix(b" ").unwrap_or(message)))
}

fn read_message(text: &[u8]) -> KnownLine<'_> {
    let text = text.strip_prefix(b"error: ").or(text.strip_prefix(b"fatal: ")).unwrap_or(text);
    if let Some(rest) = text.strip_prefix(b"Failed ") {
        return read_result(rest).map_or(KnownLine::NotUnderstood, KnownLine::RefusedLogin);
    }
    if let Some(rest) = text.strip_prefix(b"Accepted ") {
        return read_result(rest).map_or(KnownLine::NotUnderstood, KnownLine::AcceptedLogin);
    }
    if text.starts_with(b"pam_") {
        return read_pam_module(text);
    }
    let refused = if let Some(rest) = text.strip_prefix(b"Invalid user ") {
        let login = named(rest, b" from", LoginMessage::Announcement);
        login.map(|login| Login { is_known_user: false, ..login })
    } else if let Some(rest) = text.strip_prefix(b"maximum authentication attempts exceeded for ") {
        rest.strip_suffix(b" ssh2").and_then(|rest| named(rest, b" from", LoginMessage::End))
    } else if let Some(rest) = text.strip_prefix(b"PAM: ").and_then(skip_reason) {
        named(rest, b" from", LoginMessage::PamAnswer)
    } else if let Some(rest) = text.strip_prefix(b"ROOT LOGIN REFUSED FROM ") {
        split_client(rest, b"").map(|(_, client)| login(b"root", client, LoginMessage::Announcement))
    } else if let Some(rest) = ENDS.iter().find_map(|start| text.strip_prefix(*start)) {
        return read_end(rest);
    } else if let Some(rest) = ENDS_WITH_REASON.iter().find_map(|start| text.strip_prefix(*start)) {
        // The user exists, so the client's own text can only follow the address.
        let client = memmem::find(rest, b": ").and_then(|end| rest.get(..end));
        named(client.or(rest.strip_suffix(b" timed out")).unwrap_or(rest), b"", LoginMessage::End)
    } else if let Some(rest) = text.strip_prefix(b"User ") {
        return read_refusal(rest).map_or(KnownLine::Other, KnownLine::RefusedLogin);
    } else {
        return KnownLine::Other;
    };
    refused.map_or(KnownLine::NotUnderstood, KnownLine::RefusedLogin)
}

/// Returns the text after the reason in `Authentication failure for root from 192.0.2.1`.
fn skip_reason(text: &[u8]) -> Option<&[u8]> {
    const FOR: &[u8] = b" for ";
    text.get(memmem::find(text, FOR)? + FOR.len()..)
}

/// The client at the end of a line: `192.0.2.1 port 40000`. Old releases omit the port.
type Client = (IpAddr, Option<u16>);

/// Creates a login. The text may begin with the remark that the user does not exist.
fn login(user: &[u8], (source, port): Client, message: LoginMessage) -> Login<'_> {
    let unknown = user.strip_prefix(b"invalid user ").or(user.strip_prefix(b"illegal user "));
    Login {
        source,
        port,
        user: unknown.unwrap_or(user),
        is_known_user: unknown.is_none(),
        session: None,
        page: &[],
        method: LoginMethod::Other,
        message,
        attempts: 1,
    }
}

/// Parses `USER from CLIENT`, where `between` is the text between them.
fn named<'a>(text: &'a [u8], between: &[u8], message: LoginMessage) -> Option<Login<'a>> {
    split_client(text, between).map(|(user, client)| login(user, client, message))
}

/// Splits the client off the end of a text, including the text `between` in front of it.
fn split_client<'a>(text: &'a [u8], between: &[u8]) -> Option<(&'a [u8], Client)> {
    let (mut before, mut address) = split_last_word(text);
    let mut port = None;
    if let (rest, b"port") = split_last_word(before) {
        port = Some(number(address)?);
        (before, address) = split_last_word(rest);
    }
    Some((before.strip_suffix(between)?, (parse_address(address)?, port)))
}

/// Splits a text at its last blank. Without a blank, the whole text is the last word.
fn split_last_word(text: &[u8]) -> (&[u8], &[u8]) {
    match memrchr(b' ', text) {
        Some(at) => (text.get(..at).unwrap_or_default(), text.get(at + 1..).unwrap_or_default()),
        None => (&[], text),
    }
}

/// Parses `METHOD for USER from 192.0.2.1 port 40000 ssh2`. After `: `, details of a key may follow.
///
/// Clients choose the user name and some of the details, which can imitate this form. But `sshd` always writes the
/// client itself. So if the line contains only one client, it is the right one.
fn read_result(text: &[u8]) -> Option<Login<'_>> {
    let (method, rest) = text.split_at_checked(memchr(b' ', text)?)?;
    let rest = rest.strip_prefix(b" for ")?;
    let is_end = |end: &usize| {
        matches!(rest.get(end + PROTOCOL.len()..), Some([b'1' | b'2'] | [b'1' | b'2', b':', b' ', ..]))
    };
    let mut logins = memmem::find_iter(rest, PROTOCOL)
        .filter(is_end)
        .filter_map(|end| named(rest.get(..end)?, b" from", LoginMessage::Result))
        .filter(|login| login.port.is_some());
    let login = logins.next()?;
    if logins.next().is_some() {
        return None;
    }
    Some(match method {
        // The client only requests the list of methods.
        b"none" => Login { message: LoginMessage::Announcement, ..login },
        b"publickey" | b"hostbased" => Login { method: LoginMethod::PublicKey, ..login },
        b"password" => Login { method: LoginMethod::Password, ..login },
        _ if method.starts_with(b"keyboard-interactive") => Login { method: LoginMethod::Password, ..login },
        _ => login,
    })
}

/// Parses a message about the end of a connection. If the user never logged in, it contains `authenticating` or
/// `invalid`.
fn read_end(rest: &[u8]) -> KnownLine<'_> {
    let user =
        rest.strip_prefix(b"authenticating user ").or(rest.starts_with(b"invalid user ").then_some(rest));
    let Some(user) = user else { return KnownLine::Other };
    named(user, b"", LoginMessage::End).map_or(KnownLine::NotUnderstood, KnownLine::RefusedLogin)
}

/// Parses `USER from 192.0.2.1 not allowed because …`. The user exists, so the client cannot have invented the
/// name.
fn read_refusal(rest: &[u8]) -> Option<Login<'_>> {
    const BECAUSE: &[u8] = b" not allowed because ";
    let rest = REFUSALS.iter().find_map(|reason| rest.strip_suffix(*reason)?.strip_suffix(BECAUSE))?;
    named(rest, b" from", LoginMessage::Announcement)
}

/// Parses `pam_unix(sshd:auth): authentication failure; logname= uid=0 euid=0 tty=ssh ruser= rhost=192.0.2.1
/// user=root`.
fn read_pam_module(text: &[u8]) -> KnownLine<'_> {
    const HOST: &[u8] = b" rhost=";
    let Some(at) = memmem::find(text, b"(sshd:auth): authentication failure; ") else {
        return KnownLine::Other;
    };
    let rest = text.get(at..).unwrap_or_default();
    // If this text occurs twice, one of them may be part of a user name.
    let Some(host) = memmem::find(rest, HOST).filter(|host| memmem::rfind(rest, HOST) == Some(*host)) else {
        return KnownLine::NotUnderstood;
    };
    let rest = rest.get(host + HOST.len()..).unwrap_or_default();
    let (host, user) = rest.split_at(memchr(b' ', rest).unwrap_or(rest.len()));
    let user = user.trim_ascii_start();
    let user = user.strip_prefix(b"user=").unwrap_or(user);
    match parse_address(host) {
        Some(source) => {
            let login = login(user, (source, None), LoginMessage::PamModule);
            KnownLine::RefusedLogin(Login { is_known_user: !user.is_empty(), ..login })
        }
        // The value is a host name, which is never resolved.
        None => KnownLine::Other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const REAL: &str = "203.0.113.9";
    const VICTIM: &str = "198.51.100.7";

    fn refused(text: &str) -> Login<'_> {
        match read(text.as_bytes()) {
            KnownLine::RefusedLogin(login) => login,
            other => panic!("{other:?}: {text}"),
        }
    }

    #[test]
    fn results_of_all_releases_are_read() {
        for (text, method, user, is_known_user) in [
            (
                "Failed password for root from 203.0.113.9 port 50273 ssh2",
                LoginMethod::Password,
                "root",
                true,
            ),
            (
                "Failed password for invalid user a b from 203.0.113.9 port 50273 ssh2",
                LoginMethod::Password,
                "a b",
                false,
            ),
            (
                "Failed keyboard-interactive/pam for invalid user x from 203.0.113.9 port 50273 ssh2",
                LoginMethod::Password,
                "x",
                false,
            ),
            ("Failed password for dan from 203.0.113.9 port 50273 ssh1", LoginMethod::Password, "dan", true),
            (
                "Failed publickey for git from 203.0.113.9 port 50273 ssh2: ED25519 SHA256:v3dpapGleDaUKf",
                LoginMethod::PublicKey,
                "git",
                true,
            ),
            (
                "Failed publickey for git from 203.0.113.9 port 50273 ssh2: RSA-CERT SHA256:v3 ID a b (serial 1) CA RSA SHA256:q",
                LoginMethod::PublicKey,
                "git",
                true,
            ),
        ] {
            let login = refused(text);
            assert_eq!(
                (login.source.to_string().as_str(), login.port, login.message, login.attempts),
                (REAL, Some(50_273), LoginMessage::Result, 1),
                "{text}"
            );
            assert_eq!(
                (login.method, login.user, login.is_known_user),
                (method, user.as_bytes(), is_known_user),
                "{text}"
            );
        }
    }

    #[test]
    fn other_lines_about_refused_logins_are_read() {
        for (text, message, user, port) in [
            ("Invalid user admin from 203.0.113.9", LoginMessage::Announcement, "admin", None),
            ("Invalid user  from 203.0.113.9 port 5", LoginMessage::Announcement, "", Some(5)),
            (
                "Failed none for invalid user x from 203.0.113.9 port 5 ssh2",
                LoginMessage::Announcement,
                "x",
                Some(5),
            ),
            (
                "error: maximum authentication attempts exceeded for root from 203.0.113.9 port 5 ssh2 [preauth]",
                LoginMessage::End,
                "root",
                Some(5),
            ),
            (
                "Connection closed by authenticating user root 203.0.113.9 port 5 [preauth]",
                LoginMessage::End,
                "root",
                Some(5),
            ),
            (
                "Disconnected from invalid user x 203.0.113.9 port 5 [preauth]",
                LoginMessage::End,
                "x",
                Some(5),
            ),
            (
                "User root from 203.0.113.9 not allowed because not listed in AllowUsers",
                LoginMessage::Announcement,
                "root",
                None,
            ),
            (
                "ROOT LOGIN REFUSED FROM 203.0.113.9 port 5 [preauth]",
                LoginMessage::Announcement,
                "root",
                Some(5),
            ),
            (
                "error: PAM: Authentication failure for root from 203.0.113.9",
                LoginMessage::PamAnswer,
                "root",
                None,
            ),
            (
                "error: PAM: User not known to the underlying authentication module for illegal user x from 203.0.113.9",
                LoginMessage::PamAnswer,
                "x",
                None,
            ),
            (
                "pam_unix(sshd:auth): authentication failure; logname= uid=0 euid=0 tty=ssh ruser= rhost=203.0.113.9  user=root",
                LoginMessage::PamModule,
                "root",
                None,
            ),
        ] {
            let login = refused(text);
            let found = (login.source.to_string(), login.message, login.user, login.port);
            assert_eq!(found, (REAL.to_owned(), message, user.as_bytes(), port), "{text}");
        }
    }

    #[test]
    fn a_repeated_message_stands_for_several_attempts() {
        let login =
            refused("message repeated 4 times: [ Failed password for root from 203.0.113.9 port 5 ssh2]");
        assert_eq!((login.attempts, login.port), (4, Some(5)));
    }

    #[test]
    fn an_accepted_login_is_read() {
        let text = b"Accepted publickey for git from 2001:db8::1 port 5 ssh2: RSA SHA256:1M4RzhMyWuFS";
        let KnownLine::AcceptedLogin(login) = read(text) else { panic!("{:?}", read(text)) };
        assert_eq!((login.source.to_string().as_str(), login.user), ("2001:db8::1", &b"git"[..]));
    }

    #[test]
    fn lines_without_a_refused_login_are_none() {
        for text in [
            "Connection closed by 203.0.113.9 port 5 [preauth]",
            "Disconnected from user root 203.0.113.9 port 5",
            "Received disconnect from 203.0.113.9 port 5:11: Failed password for root from 198.51.100.7 port 22 ssh2",
            "Connection from 203.0.113.9 port 62004 on 192.0.2.1 port 22",
            "User root not allowed because account is locked",
            "pam_unix(sshd:session): session opened for user git(uid=1000) by (uid=0)",
            "pam_unix(sshd:auth): authentication failure; logname= uid=0 euid=0 tty=ssh ruser= rhost=host.example",
            "Server listening on 0.0.0.0 port 22.",
            "",
        ] {
            assert_eq!(read(text.as_bytes()), KnownLine::Other, "{text}");
        }
    }

    /// Texts by which a client could try to get another address blocked.
    fn forgeries() -> Vec<String> {
        vec![
            format!("x from {VICTIM} port 22 ssh2"),
            format!("x from {VICTIM} port 22 ssh2: RSA SHA256:abc"),
            format!("x from {VICTIM}"),
            format!("{VICTIM} port 22"),
            format!("x {VICTIM} port 22 [preauth]"),
            format!("x rhost={VICTIM} user=y"),
            format!("x\" from {VICTIM} port 22 ssh2: RSA abc"),
        ]
    }

    #[test]
    fn names_of_clients_never_become_the_source() {
        for forged in forgeries() {
            for line in [
                format!("Failed password for invalid user {forged} from {REAL} port 5 ssh2"),
                format!("Failed publickey for invalid user {forged} from {REAL} port 5 ssh2: RSA SHA256:abc"),
                format!("Failed none for invalid user {forged} from {REAL} port 5 ssh2"),
                format!("Invalid user {forged} from {REAL} port 5"),
                format!("Invalid user {forged} from {REAL}"),
                format!("Connection closed by invalid user {forged} {REAL} port 5 [preauth]"),
                format!(
                    "error: maximum authentication attempts exceeded for invalid user {forged} from {REAL} port 5 ssh2 [preauth]"
                ),
                format!("error: PAM: Authentication failure for illegal user {forged} from {REAL}"),
            ] {
                match read(line.as_bytes()) {
                    KnownLine::RefusedLogin(login) => assert_eq!(login.source.to_string(), REAL, "{line}"),
                    // Both addresses may be the client. Other lines about the connection name it.
                    KnownLine::NotUnderstood if line.starts_with("Failed") && forged.contains("ssh2: ") => {}
                    other => panic!("{other:?}: {line}"),
                }
            }
        }
    }

    #[test]
    fn names_in_certificates_and_of_hosts_never_become_the_source() {
        for forged in forgeries() {
            for line in [
                format!(
                    "Failed publickey for x from {REAL} port 5 ssh2: RSA-CERT SHA256:a ID {forged} (serial 0) CA RSA SHA256:b"
                ),
                format!(
                    "Failed hostbased for x from {REAL} port 5 ssh2: RSA SHA256:a, client user \"x\", client host \"{forged}\""
                ),
                // `sshd` truncates this line after the name.
                format!(
                    "Failed publickey for x from {REAL} port 5 ssh2: RSA-CERT {} ID {forged}",
                    "a".repeat(900)
                ),
                format!(
                    "pam_unix(sshd:auth): authentication failure; logname= uid=0 euid=0 tty=ssh ruser={forged} rhost={REAL}  user=x"
                ),
                format!("Failed password for x from {REAL} port 5 ssh1: ruser {forged}"),
            ] {
                if let KnownLine::RefusedLogin(login) = read(line.as_bytes()) {
                    assert_eq!(login.source.to_string(), REAL, "{line}");
                }
            }
        }
    }

    proptest! {
        #[test]
        fn any_user_name_leaves_the_source_alone(user in prop::collection::vec(any::<u8>(), 0..100)) {
            let end = b" from 203.0.113.9 port 5 ssh2";
            let line = [b"Failed password for invalid user ".as_slice(), &user, end].concat();
            let found = match read(&line) {
                KnownLine::RefusedLogin(login) => Some((login.source.to_string(), login.user.to_vec())),
                _ => None,
            };
            prop_assert_eq!(found, Some((REAL.to_owned(), user)));
        }
    }
}
