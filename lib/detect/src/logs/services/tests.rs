//! The lines are those of Debian 12's servers and of MySQL 9, and variants of other releases and settings.

use super::{Program::*, *};

const REFUSALS: [(Program, &str); 17] = [
    (Vsftpd, "[USER] FTP response: Client \"CLIENT\", \"530 Permission denied.\""),
    (
        Dovecot,
        "imap-login: Disconnected: Connection closed (user disabled): user=<USER>, method=PLAIN, rip=CLIENT",
    ),
    (
        Postfix,
        "warning: unknown[CLIENT]: SASL PLAIN authentication failed: (reason unavailable), sasl_username=USER",
    ),
    (
        Postfix,
        "Dec 27 21:52:30 mail postfix/submission/smtpd[2]: warning: a.example[CLIENT]:4000: SASL LOGIN authentication failed: x, sasl_username=USER",
    ),
    (
        Postfix,
        "2026-12-27T21:52:30.1+00:00 mail dovecot: pop3-login: Aborted login (auth failed, 1 attempts in 2 secs): user=<USER>, rip=CLIENT",
    ),
    (
        Dovecot,
        "imap-login: Disconnected: Connection closed (auth failed, 1 attempts in 1 secs): user=<USER>, method=PLAIN, rip=CLIENT, lip=192.0.2.1, TLS: Connection closed, session=<Kyv>",
    ),
    (
        Dovecot,
        "Dec 27 21:52:30 imap-login: Info: Login aborted: Logged out (auth failed, 1 attempts in 2 secs) (auth_failed): user=<USER>, method=PLAIN, rip=CLIENT, lip=192.0.2.1",
    ),
    (
        Exim,
        "2026-12-27 21:52:31 plain_server authenticator failed for ([192.0.2.66]) [CLIENT]: 535 Incorrect authentication data (set_id=USER)",
    ),
    (
        Exim,
        "2026-12-27 21:52:31.123 +0100 [7] login authenticator failed for H=a.example (USER) [CLIENT]:4000 I=[192.0.2.1]:25: 535 Incorrect authentication data (set_id=ann)",
    ),
    (
        Exim,
        "plain authenticator failed for a.example [CLIENT]: 535 Incorrect authentication data (set_id=USER)",
    ),
    (Vsftpd, "Sun Dec 27 21:52:31 2026 [pid 226] [USER] FAIL LOGIN: Client \"CLIENT\""),
    (Vsftpd, "[USER] FAIL LOGIN: Client \"CLIENT\""),
    (
        Vsftpd,
        "pam_unix(vsftpd:auth): authentication failure; logname= uid=0 euid=0 tty=ftp ruser=USER rhost=CLIENT ",
    ),
    (Mysql, "2026-12-27 21:52:54 4 [Warning] Access denied for user 'USER'@'CLIENT' (using password: YES)"),
    (
        Mysql,
        "2026-12-27T21:52:55.159779Z 9 [Note] [MY-010926] [Server] Access denied for user 'USER'@'CLIENT' (using password: YES)",
    ),
    (
        Postgresql,
        "2026-12-27 21:52:55.929 UTC [248] USER@shop CLIENT(4000) FATAL:  password authentication failed for user \"USER\"",
    ),
    (
        Postgresql,
        "2026-12-27 21:52:55 UTC [248]: user=USER,client=CLIENT FATAL:  password authentication failed for user \"USER\"",
    ),
];

fn described(program: Program, line: &str) -> String {
    let (result, login) = match crate::logs::read_line(program, &Default::default(), line.as_bytes()) {
        KnownLine::RefusedLogin(login) => ("refused", login),
        KnownLine::AcceptedLogin(login) => ("accepted", login),
        _ => return String::new(),
    };
    format!("{result} {} {}{}", login.source, login.user.escape_ascii(), login.page.escape_ascii())
}

#[test]
fn refusals_name_their_client_and_user() {
    for (program, line) in REFUSALS {
        for client in ["203.0.113.7", "::ffff:203.0.113.7", "2001:db8::7"] {
            let line = line.replace("CLIENT", client).replace("USER", "ann") + "\r";
            let expected = format!("refused {} ann", client.trim_start_matches("::ffff:"));
            assert_eq!(described(program, &line), expected, "{line}");
        }
    }
}

#[test]
fn a_user_name_that_imitates_the_end_of_a_line_blames_no_other_address() {
    for (program, line) in REFUSALS {
        for (_, imitated) in REFUSALS {
            let imitated = imitated.replace("CLIENT", "198.51.100.9").replace("USER", "ann");
            for start in 0..imitated.len() {
                let line = line.replace("CLIENT", "203.0.113.7").replace("USER", &imitated[start..]);
                let found = described(program, &line);
                assert!(found.is_empty() || found.starts_with("refused 203.0.113.7 "), "{line}");
            }
        }
    }
}

#[test]
fn successes_are_recognised() {
    for (program, line) in [
        (Postfix, "8D06B2C: client=unknown[203.0.113.7], sasl_method=PLAIN, sasl_username=ann"),
        (
            Dovecot,
            "imap-login: Login: user=<ann>, method=PLAIN, rip=203.0.113.7, lip=192.0.2.1, mpid=211, TLS",
        ),
        (Dovecot, "imap-login: Logged in: user=<ann>, method=PLAIN, rip=203.0.113.7, lip=192.0.2.1"),
        (
            Exim,
            "2026-12-27 21:52:29 1xhwAH-00003X-24 <= a@b.example H=(pc) [203.0.113.7] P=esmtpsa CV=no A=plain_server:ann S=236",
        ),
        (Vsftpd, "Sun Dec 27 21:52:29 2026 [pid 221] [ann] OK LOGIN: Client \"::ffff:203.0.113.7\""),
    ] {
        assert_eq!(described(program, line), "accepted 203.0.113.7 ann", "{line}");
    }
}

#[test]
fn faults_of_the_server_and_repetitions_by_other_processes_are_no_logins() {
    for (program, line) in [
        (
            Postfix,
            "warning: unknown[203.0.113.7]: SASL LOGIN authentication failed: Connection lost to authentication server",
        ),
        (Postfix, "8D06B2C: client=unknown[203.0.113.7]"),
        (Dovecot, "auth: passwd-file(ann,203.0.113.7): Password mismatch"),
        (
            Dovecot,
            "imap-login: Disconnected: Connection closed (no auth attempts in 0 secs): user=<>, rip=203.0.113.7",
        ),
        (Dovecot, "imap(x-login: Login: user=<ann>, rip=203.0.113.7, )<1><x>: Logged out"),
        (
            Exim,
            "plain authenticator failed for (pc) [203.0.113.7]: 435 Unable to authenticate at present (set_id=ann)",
        ),
        (Exim, "1xhwAH-00003X-24 <= a@b.example H=(pc) [203.0.113.7] P=esmtps SNI=\" A=plain:ann \" S=236"),
        (Mysql, "4 [Warning] Access denied for user 'ann'@'203.0.113.7' to database 'shop'"),
        (
            Postgresql,
            "2026-12-27 21:52:55.929 UTC [248] ann@shop FATAL:  password authentication failed for user \"ann\"",
        ),
    ] {
        assert_eq!(described(program, line), "", "{line}");
    }
}

#[test]
fn the_target_of_relayed_mail_is_its_domain_if_the_client_has_a_name() {
    for (program, nameless, line) in [
        (
            Postfix,
            "unknown",
            "NOQUEUE: reject: RCPT from NAME[203.0.113.7]: 454 4.7.1 <d@e.example>: Relay access denied; from=<>",
        ),
        (
            Exim,
            "(pc)",
            "2026-12-27 21:52:34 H=NAME [203.0.113.7] F=<> rejected RCPT <d@e.example>: relay not permitted",
        ),
    ] {
        assert_eq!(described(program, &line.replace("NAME", nameless)), "refused 203.0.113.7 d@e.example");
        assert_eq!(described(program, &line.replace("NAME", "mx.example")), "refused 203.0.113.7 e.example");
    }
}

#[test]
fn own_files_have_local_times() {
    let at = netguard_core::time::parse_iso_time(b"2026-12-07T20:52:31Z").unwrap();
    for line in
        ["2026-12-07 21:52:31 x", "Mon Dec  7 21:52:31 2026 [pid 2] x", "Dec 07 21:52:31 imap-login: x"]
    {
        assert_eq!(
            service_log_time(line.as_bytes(), LocalClock { now: at, offset: 3_600 }),
            Some(at),
            "{line}"
        );
    }
}

#[test]
fn the_summary_of_postfix_counts_only_if_no_other_line_names_the_failure() {
    let summary = "disconnect from unknown[203.0.113.7] ehlo=1 auth=0/1 rset=1 quit=1 commands=3/4";
    let failed = "warning: unknown[203.0.113.7]: SASL LOGIN authentication failed:";
    for (before, refusals) in [
        ("connect from unknown[203.0.113.7]".to_owned(), [false, true]),
        (format!("{failed} UGFzc3dvcmQ6"), [true, false]),
        (format!("{failed} Connection lost to authentication server"), [false, false]),
    ] {
        let mut reader = crate::logs::LogReader::new(Program::Postfix, Default::default());
        let is_refusal = |line: &str| matches!(reader.read(line.as_bytes()), KnownLine::RefusedLogin(_));
        assert_eq!([before.as_str(), summary].map(is_refusal), refusals, "{before}");
    }
}

#[test]
fn earlier_attempts_at_dovecot_count_unless_the_server_has_failed() {
    for (reason, expected) in [
        ("(tried to use unsupported auth mechanism, 2 attempts in 4 secs) (invalid_mech)", Some(1)),
        ("(auth aborted by client, 4 attempts in 9 secs) (auth_aborted_by_client)", Some(3)),
        ("(client didn't finish SASL auth, 2 attempts in 4 secs) (auth_waiting_client)", Some(1)),
        ("(tried to use unsupported auth mechanism, 1 attempts in 0 secs) (invalid_mech)", None),
        ("(auth service reported temporary failure, 3 attempts in 6 secs) (temp_fail)", None),
        ("(auth process communication failure, 2 attempts in 1 secs) (auth_process_comm_fail)", None),
        ("(proxy dest connection failed, 2 attempts in 1 secs) (proxy_dest_connect_failed)", None),
        ("(connection limit reached, 2/2 successful auths in 1 secs) (connection_limit)", None),
        ("(no auth attempts in 2 secs) (no_auth_attempts)", None),
    ] {
        let line = format!("imap-login: Login aborted: Logged out {reason}: user=<ann>, rip=203.0.113.7");
        let attempts = match read(Dovecot, line.as_bytes()) {
            KnownLine::RefusedLogin(login) => Some(login.attempts),
            _ => None,
        };
        assert_eq!(attempts, expected, "{line}");
    }
}
