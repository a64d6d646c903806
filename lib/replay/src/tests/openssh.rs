//! What each version of OpenSSH writes about a refused connection, by its `auth.c`, `auth2.c` and `packet.c`.

use super::*;

/// Versions as 66 for 6.6. Each changes a line, or is the last one of a long-lived distribution.
const VERSIONS: [u8; 10] = [66, 67, 69, 72, 73, 74, 75, 89, 98, 100];

#[derive(Debug, Clone, Copy, PartialEq)]
enum User {
    Unknown,
    /// It exists, but `AllowUsers` does not list it.
    NotAllowed,
    Existing,
}

/// Returns the lines of a connection that offers keys, and then this number of passwords.
fn connection(version: u8, second: usize, (name, user): (&str, User), passwords: usize) -> String {
    let port = format!(" port {}", 1_024 + second);
    let port_from = |first| if version >= first { port.as_str() } else { "" };
    let mut texts = Vec::new();
    match user {
        User::Unknown => texts.push(format!("Invalid user {name} from {SOURCE}{}", port_from(73))),
        User::NotAllowed => {
            texts.push(format!("User {name} from {SOURCE} not allowed because not listed in AllowUsers"))
        }
        User::Existing => {}
    }
    let invalid = if user == User::Existing { "" } else { "invalid user " };
    if version < 75 && user != User::Existing {
        texts.push(format!("input_userauth_request: invalid user {name} [preauth]"));
    }
    texts.extend(
        (0..passwords).map(|_| format!("Failed password for {invalid}{name} from {SOURCE}{port} ssh2")),
    );
    let colon = if version >= 72 { ":" } else { ": " };
    texts.push(format!("Received disconnect from {SOURCE}{}{colon}11: Bye Bye [preauth]", port_from(72)));
    match version {
        ..68 => {}
        68..75 => texts.push(format!("Disconnected from {SOURCE}{} [preauth]", port_from(72))),
        _ if user == User::Existing => {
            texts.push(format!("Disconnected from authenticating user {name} {SOURCE}{port} [preauth]"))
        }
        _ => texts.push(format!("Disconnected from invalid user {name} {SOURCE}{port} [preauth]")),
    }
    let program = if version >= 98 { "sshd-session" } else { "sshd" };
    texts.iter().map(|text| syslog(second, program, text)).collect()
}

/// Returns the number of connections after which their source is blocked.
fn blocked_after(connection: impl Fn(usize) -> String) -> Option<usize> {
    (1..=12).find(|count| first_block(&lines(0..*count, &connection)).is_some())
}

#[test]
fn every_version_blocks_at_the_fourth_name_with_keys_and_with_passwords() {
    for version in VERSIONS {
        for user in [User::Unknown, User::NotAllowed] {
            for passwords in [0, 1, 3] {
                let after =
                    blocked_after(|n| connection(version, n * 30, (&format!("name{n}"), user), passwords));
                assert_eq!(after, Some(4), "{version} {user:?} {passwords}");
            }
        }
    }
}

#[test]
fn every_version_counts_a_connection_once() {
    for version in VERSIONS {
        for (user, passwords, expected) in
            [(User::Unknown, 0, 9), (User::Unknown, 3, 9), (User::Existing, 1, 8), (User::Existing, 3, 8)]
        {
            let after = blocked_after(|n| connection(version, n * 100, ("ann", user), passwords));
            // Without a name in the last line of a connection, it counts when the next one begins.
            let lateness = usize::from(version < 75 && matches!(user, User::Existing));
            assert!(
                after.is_some_and(|after| (expected..=expected + lateness).contains(&after)),
                "{version} {user:?} {passwords}: {after:?}"
            );
        }
    }
}

#[test]
fn the_keys_of_an_existing_user_count_from_7_5_on_and_before_that_look_like_a_monitor() {
    for version in VERSIONS {
        let log = lines(0..12, |n| connection(version, n * 100, ("root", User::Existing), 0));
        assert_eq!(first_block(&log).is_some(), version >= 75, "{version}");
    }
}

#[test]
fn a_connection_counts_however_it_ends() {
    for end in [
        "Connection reset by authenticating user NAME @ [preauth]",
        "Connection from authenticating user NAME @ timed out [preauth]",
        "ssh_dispatch_run_fatal: Connection from authenticating user NAME @: Broken pipe [preauth]",
        "Disconnecting authenticating user NAME @: Change of username or service not allowed: \
         (NAME,ssh-connection) -> (a 198.51.100.9 port 1: b,ssh-connection) [preauth]",
    ] {
        assert_eq!(blocks(&lines(0..4, |n| sshd(n * 5, &end.replace("NAME", NAMES[n])))), SSH, "{end}");
    }
}
