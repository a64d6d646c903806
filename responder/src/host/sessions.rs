//! Finds the users who are logged in by SSH, as opposed to clients that only have a connection to the port.
//!
//! systemd-logind has a file for each session that `sshd` opened after authentication. If logind is not
//! running, `sshd` still records sessions with a terminal in utmp. Both can be read without privileges, and
//! users cannot forge them: `utempter` lets every user add lines to utmp, but without the address field,
//! which is the only one used here.
//!
//! Invariant: a session protects a connection only if that was open when the session was first seen, and for
//! as long as it stays open. A later connection from the same address may be another user's.

use super::connection::Connection;
use crate::sessions_seen::SessionsSeen;
use netguard_core::net::canonical;
use netguard_daemon::host::{Files, read_prefix};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
    time::SystemTime,
};

/// Directory in which systemd-logind and elogind have a file for each session.
const LOGIND: &str = "/run/systemd/sessions";
const UTMP: &str = "/run/utmp";
/// Maximum number of sessions read, far more than one host has.
const MAX_SESSIONS: usize = 10_000;
/// Maximum size of a session's file that is read. They have some hundred bytes.
const MAX_SESSION_BYTES: usize = 16 << 10;
/// Size of glibc's `struct utmp`, and the offset of its address. On some machines its times have 64 bits.
const UTMP_RECORD: (usize, usize) = if cfg!(target_arch = "aarch64") { (400, 360) } else { (384, 348) };
/// The value of `ut_type` for a logged-in user.
const USER_PROCESS: i16 = 7;

/// A remote login, with the name that logind or utmp gives it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Login {
    name: String,
    pub from: IpAddr,
}

/// The current SSH logins, and how they were found.
#[derive(Debug, Default)]
pub(super) struct Logins {
    pub logins: BTreeSet<Login>,
    has_logind: bool,
    has_utmp: bool,
    /// Whether a session has a host name instead of an address.
    has_host_names: bool,
    /// Whether a session's file has an unknown format, perhaps of a later systemd-logind.
    has_unknown_format: bool,
}

impl Logins {
    /// Reads the current logins.
    pub(super) fn read(files: &Files) -> Self {
        let mut found = Self::default();
        if let Ok(sessions) = fs::read_dir(files.path(LOGIND)) {
            found.has_logind = true;
            // Each session also has a named pipe, which must not be opened.
            let ordinary = |entry: &fs::DirEntry| entry.file_type().is_ok_and(|kind| kind.is_file());
            for file in sessions.flatten().filter(ordinary).take(MAX_SESSIONS) {
                // The session ended in the meantime.
                let Ok(text) = read_prefix(&file.path(), MAX_SESSION_BYTES) else { continue };
                let (text, name) = (String::from_utf8_lossy(&text), file.file_name());
                let name = name.to_string_lossy().into_owned();
                found.has_unknown_format |= !text.lines().any(|line| line.starts_with("STATE="));
                match session_address(&text) {
                    Some(Ok(from)) => drop(found.logins.insert(Login { name, from })),
                    Some(Err(_)) => found.has_host_names = true,
                    None => {}
                }
            }
        }
        if let Ok(terminals) = read_prefix(&files.path(UTMP), MAX_SESSIONS * UTMP_RECORD.0) {
            found.has_utmp = true;
            found.logins.extend(utmp_logins(&terminals));
        }
        found
    }

    /// Returns which sessions can be recognised. `listening` are the TCP ports on which daemons of root
    /// listen.
    pub(super) fn recognised_sessions(&self, files: &Files, listening: &BTreeSet<u16>) -> SessionsSeen {
        let sshd = SshdConfig::read(files);
        let why = if sshd.ports.is_disjoint(listening) {
            return SessionsSeen::All;
        } else if !self.has_logind {
            "systemd-logind is not running, or its /run/systemd/sessions is not mounted in this container"
        } else if self.has_unknown_format {
            "this systemd-logind uses an unknown file format: upgrade NetGuard"
        } else if self.has_host_names {
            "sshd records host names instead of addresses: set `UseDNS no` in sshd_config"
        } else if !sshd.registers_sessions {
            "sshd does not register sessions with systemd-logind: `apt install libpam-systemd`, and `UsePAM yes` in sshd_config"
        } else {
            return SessionsSeen::All;
        };
        if self.has_utmp { SessionsSeen::OnlyTerminals(why) } else { SessionsSeen::None(why) }
    }
}

/// Returns when a user last logged in or out, according to both sources.
pub(super) fn changed_at(files: &Files) -> [Option<SystemTime>; 2] {
    let changed_at = |path| fs::metadata(files.path(path)).and_then(|metadata| metadata.modified()).ok();
    [LOGIND, UTMP].map(changed_at)
}

/// Returns the remote address in a session file of systemd-logind, or the host name that `sshd` recorded
/// instead. Returns `None` if `sshd` did not open the session or it is ending.
pub(super) fn session_address(text: &str) -> Option<Result<IpAddr, &str>> {
    let value = |key: &str| text.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix('='));
    // A session whose user left processes running stays in the state "closing" until they end.
    let lasts = value("REMOTE") == Some("1") && value("STATE") != Some("closing");
    let from = value("REMOTE_HOST").filter(|_| lasts && value("SERVICE") == Some("sshd"))?;
    let address = from.split('%').next().unwrap_or_default().parse();
    Some(address.map(canonical).map_err(|_| from))
}

/// Returns the remote logins in a utmp file.
pub(super) fn utmp_logins(bytes: &[u8]) -> Vec<Login> {
    let (record, address) = UTMP_RECORD;
    let login = |line: &[u8]| {
        let kind = i16::from_ne_bytes(*line.first_chunk()?);
        let process = i32::from_ne_bytes(*line.get(4..)?.first_chunk()?);
        let bytes: [u8; 16] = *line.get(address..)?.first_chunk()?;
        let from = match bytes {
            [a, b, c, d, rest @ ..] if rest == [0; 12] => IpAddr::V4(Ipv4Addr::new(a, b, c, d)),
            bytes => canonical(IpAddr::V6(Ipv6Addr::from(bytes))),
        };
        (kind == USER_PROCESS && !from.is_unspecified())
            .then(|| Login { name: format!("process {process}"), from })
    };
    bytes.chunks_exact(record).filter_map(login).collect()
}

/// The settings of `sshd` that matter here.
#[derive(Debug)]
struct SshdConfig {
    ports: BTreeSet<u16>,
    /// Whether sessions are registered with systemd-logind, as far as the configuration shows.
    registers_sessions: bool,
}

impl SshdConfig {
    fn read(files: &Files) -> Self {
        let text =
            [files.read("/etc/ssh/sshd_config"), files.read_all("/etc/ssh/sshd_config.d", ".conf").concat()]
                .concat();
        let settings = |name: &'static str| {
            let values = text.lines().filter_map(|line| line.trim().split_once([' ', '\t', '=']));
            values.filter(move |(key, _)| key.eq_ignore_ascii_case(name)).filter_map(|(_, value)| {
                // A comment may follow.
                value.trim_start_matches([' ', '\t', '=']).split_whitespace().next()
            })
        };
        let ports = settings("Port").chain(settings("ListenAddress").filter_map(port_of));
        let mut ports: BTreeSet<u16> = ports.filter_map(|port| port.parse().ok()).collect();
        if ports.is_empty() {
            ports.insert(22);
        }
        let uses_pam = text.is_empty() || settings("UsePAM").any(|value| value.eq_ignore_ascii_case("yes"));
        let modules = PAM_FILES.map(|name| files.read(&format!("/etc/pam.d/{name}"))).concat();
        let announces = |line: &str| {
            let line = line.trim_start();
            !line.starts_with('#') && (line.contains("pam_systemd.so") || line.contains("pam_elogind.so"))
        };
        Self { ports, registers_sessions: uses_pam && (modules.is_empty() || modules.lines().any(announces)) }
    }
}

/// Returns the port in a `ListenAddress` of sshd, if it has one: `HOST:PORT` or `[IPv6]:PORT`.
fn port_of(listen_address: &str) -> Option<&str> {
    let (host, port) = listen_address.rsplit_once(':')?;
    (!host.contains(':') || host.ends_with(']')).then_some(port)
}

/// Files in `/etc/pam.d` that distributions use for sshd's sessions.
const PAM_FILES: [&str; 8] = [
    "sshd",
    "common-session",
    "password-auth",
    "system-auth",
    "system-login",
    "system-remote-login",
    "postlogin",
    "base-session",
];

/// The sessions seen so far, each with the connections that may belong to it.
#[derive(Debug, Clone, Default)]
pub(super) struct Sessions(BTreeMap<Login, BTreeSet<Connection>>);

impl Sessions {
    /// Updates the sessions from the current logins and the connections that are `open` to daemons of root.
    /// Returns the connections of sessions.
    pub(super) fn update(
        &mut self,
        logins: BTreeSet<Login>,
        open: &BTreeSet<Connection>,
        to_decoys: &BTreeSet<Connection>,
    ) -> BTreeSet<Connection> {
        let before = std::mem::take(&mut self.0);
        let sessions = logins.into_iter().map(|login| {
            let connections = match before.get(&login) {
                Some(known) => known & open,
                None => {
                    let all: BTreeSet<_> =
                        open.iter().filter(|it| it.remote == login.from).copied().collect();
                    // Decoys record no logins. If a login has no other connection, the setting names the port of the
                    // real sshd, and the user must not lose the protection by that mistake.
                    if all.is_subset(to_decoys) { all } else { &all - to_decoys }
                }
            };
            (login, connections)
        });
        self.0 = sessions.collect();
        self.0.values().flatten().copied().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::process::Command;

    /// Written by systemd 252.
    const SESSION: &str = "# This is private data. Do not parse.\nUID=1000\nUSER=ann\nACTIVE=1\nSTATE=active\nREMOTE=1\n\
        TYPE=tty\nCLASS=user\nSCOPE=session-4.scope\nFIFO=/run/systemd/sessions/4.ref\nREMOTE_HOST=10.0.0.7\n\
        SERVICE=sshd\nLEADER=98\nAUDIT=4\n";

    fn address(text: &str) -> IpAddr {
        text.parse().unwrap()
    }

    fn connection(remote: &str, remote_port: u16) -> Connection {
        Connection { remote: address(remote), remote_port, local_port: 22 }
    }

    fn line(kind: i16, process: i32, address: [u8; 16]) -> Vec<u8> {
        let mut line = vec![b'x'; UTMP_RECORD.0];
        line[..2].copy_from_slice(&kind.to_ne_bytes());
        line[4..8].copy_from_slice(&process.to_ne_bytes());
        line[UTMP_RECORD.1..UTMP_RECORD.1 + 16].copy_from_slice(&address);
        line
    }

    #[test]
    fn only_active_sessions_of_sshd_count() {
        assert_eq!(session_address(SESSION), Some(Ok(address("10.0.0.7"))));
        let changed =
            |from: &str, to: &str| session_address(&SESSION.replace(from, to)).map(|found| found.is_ok());
        assert_eq!(changed("10.0.0.7", "::ffff:10.0.0.7"), Some(true));
        assert_eq!(changed("10.0.0.7", "fe80::7%eth0"), Some(true));
        assert_eq!(changed("10.0.0.7", "laptop.example"), Some(false), "`UseDNS yes`");
        for (from, to) in [
            ("STATE=active", "STATE=closing"),
            ("SERVICE=sshd", "SERVICE=dovecot"),
            ("REMOTE=1", "REMOTE=0"),
            ("REMOTE_HOST=", "HOST="),
        ] {
            assert_eq!(changed(from, to), None, "{to}");
        }
    }

    #[test]
    fn only_logins_with_an_address_are_read_from_utmp() {
        let four = [10, 0, 0, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];
        let six = "2001:db8::7".parse::<Ipv6Addr>().unwrap().octets();
        let file =
            [line(7, 1, four), line(7, 2, six), line(8, 3, four), line(7, 4, [0; 16]), vec![7; 100]].concat();
        let found: Vec<_> = utmp_logins(&file).into_iter().map(|login| login.from).collect();
        assert_eq!(found, [address("10.0.0.7"), address("2001:db8::7")]);
    }

    #[test]
    fn a_session_protects_only_connections_that_were_open_when_it_was_first_seen() {
        let login = |name: &str| Login { name: name.to_owned(), from: address("10.0.0.7") };
        let [admin, guessing, later] = [1, 2, 3].map(|port| connection("10.0.0.7", port));
        let other = connection("10.0.0.8", 1);
        let mut sessions = Sessions::default();
        let mut follow = |logins: &[&str], open: &[Connection]| {
            sessions.update(
                logins.iter().map(|name| login(name)).collect(),
                &open.iter().copied().collect(),
                &BTreeSet::new(),
            )
        };
        assert!(follow(&[], &[admin, other]).is_empty());
        assert_eq!(follow(&["4"], &[admin, guessing, other]), [admin, guessing].into());
        // sshd closes connections that do not log in. Later connections do not belong to this session.
        assert_eq!(follow(&["4"], &[admin, later]), [admin].into());
        assert!(follow(&["4"], &[later]).is_empty(), "the session's connection was closed");
        assert!(follow(&["4"], &[admin, later]).is_empty());
        assert_eq!(follow(&["4", "5"], &[later]), [later].into(), "another login");
    }

    #[test]
    fn unrecognised_sessions_are_reported_with_a_solution() {
        let root = tempfile::tempdir().unwrap();
        let files = Files::with_root(root.path());
        let write = |path: &str, text: &str| {
            let path = files.path(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        };
        let seen = |port| Logins::read(&files).recognised_sessions(&files, &BTreeSet::from([port]));
        assert_eq!(seen(80), SessionsSeen::All, "nobody can log in by SSH");
        assert!(matches!(seen(22), SessionsSeen::None(why) if why.contains("systemd-logind is not running")));
        write("/run/utmp", "");
        assert!(matches!(seen(22), SessionsSeen::OnlyTerminals(_)));
        fs::remove_file(files.path("/run/utmp")).unwrap();

        write("/run/systemd/sessions/4", SESSION);
        assert!(
            Command::new("mkfifo").arg(files.path("/run/systemd/sessions/4.ref")).status().unwrap().success()
        );
        assert_eq!(Logins::read(&files).logins.len(), 1);
        assert_eq!(seen(22), SessionsSeen::All);
        write(
            "/etc/ssh/sshd_config",
            "Include /etc/ssh/sshd_config.d/*.conf\n#UsePAM no\nPort 2222\nUsePAM yes\n",
        );
        write("/etc/pam.d/sshd", "@include common-session\n");
        write("/etc/pam.d/common-session", "session required pam_unix.so\n# pam_systemd.so\n");
        assert_eq!(seen(22), SessionsSeen::All, "another port");
        assert!(matches!(seen(2222), SessionsSeen::None(why) if why.contains("libpam-systemd")));
        write("/etc/pam.d/common-session", "session optional\tpam_systemd.so\n");
        assert_eq!(seen(2222), SessionsSeen::All);
        write("/etc/ssh/sshd_config", "ListenAddress 2001:db8::80\nUsePAM no # not here\n");
        assert!(matches!(seen(22), SessionsSeen::None(_)), "the end of an IPv6 address is no port");
        assert_eq!(seen(80), SessionsSeen::All);
        write("/etc/ssh/sshd_config", "ListenAddress [2001:db8::80]:2222\nUsePAM yes\n");
        write("/run/systemd/sessions/5", &SESSION.replace("10.0.0.7", "laptop.example"));
        assert!(matches!(seen(2222), SessionsSeen::None(why) if why.contains("UseDNS no")));
        write("/run/systemd/sessions/5", "{\"state\":\"active\"}");
        assert!(matches!(seen(2222), SessionsSeen::None(why) if why.contains("upgrade NetGuard")));
    }
}
