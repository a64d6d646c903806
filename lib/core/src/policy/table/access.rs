//! Password guessing.

use super::{KindRow, Measure, SlowVariant};
use crate::{
    decision::{Proof, Verb},
    evidence::Fact,
    kind::Kind,
};

const GUESSES: KindRow = KindRow {
    kind: Kind::BruteForce,
    measure: Measure::FactCount(Fact::Guess),
    threshold: 8,
    window_seconds: 60,
    slow: None,
    weight: 80,
    confidence: 80,
    spoofable: false,
    verb_proven: Verb::Block,
    verb_unproven: None,
    proof: Proof::Handshake,
    ttl_seconds: None,
    report_only_by_default: false,
    technique: "T1110",
    description: "One source is refused with ever other names or passwords. SIP and MQTT are judged only in this \
            way, since their devices repeat an outdated password without end. The first two do not count, nor \
            does an address from which three accounts logged in. SIP hides whether a password changes, so \
            refusals of one account count beyond 20 a minute, or 120 if they renew one registration. Over UDP, a request \
            proves its source by a nonce that the server sent to no other address.",
};

const UNPROVEN_GUESSES: KindRow = KindRow {
    measure: Measure::FactCount(Fact::UnprovenGuess),
    confidence: 70,
    spoofable: true,
    verb_proven: Verb::Throttle,
    verb_unproven: Some(Verb::Throttle),
    proof: Proof::None,
    description: "The same guesses in datagrams without such a nonce, or in a log that others than the service \
            may have written. They lead to a throttle at most.",
    ..GUESSES
};

const DAILY_SPRAY: KindRow = KindRow {
    kind: Kind::PasswordSpray,
    measure: Measure::DailyLogins(Fact::FirstRefusal),
    threshold: 20,
    window_seconds: 86_400,
    technique: "T1110.003",
    description: "One source is refused at ever more endpoints, for more than an hour. Endpoints at which it \
            logs in afterwards, or did so before, do not count. The threshold is just below one an hour.",
    ..GUESSES
};

pub(super) const ROWS: &[KindRow] = &[
    KindRow {
        kind: Kind::BruteForce,
        measure: Measure::ShortLoginSessions,
        threshold: 6,
        window_seconds: 60,
        slow: Some(SlowVariant { threshold: 30, window_seconds: 1800 }),
        weight: 80,
        confidence: 85,
        spoofable: false,
        verb_proven: Verb::Block,
        verb_unproven: None,
        proof: Proof::Handshake,
        ttl_seconds: None,
        report_only_by_default: false,
        technique: "T1110",
        description: "One source is refused many logins, counted over the whole fleet. Refused logins are \
                read in the logs of sshd, Postfix, Dovecot, Exim, vsftpd, MariaDB and PostgreSQL, and in FTP, \
                Telnet, IMAP, POP3, SMTP and MySQL without TLS. Those of SSH, \
                RDP, VNC and databases are recognised by the sizes of the service's answers, \
                whichever side closes. Refused SSH keys do not count, nor does an account for mail, FTP or a \
                database to which the source logged in within 30 days. The fast threshold follows \
                CrowdSec's ssh-bf (5, one leaking each 10 s), the slow one Zeek's SSH guessing (30 in 30 \
                min). Each login after a refusal takes four off the count, and each account in use multiplies the threshold.",
    },
    KindRow {
        kind: Kind::BruteForce,
        measure: Measure::FactCount(Fact::WebLogin),
        threshold: 6,
        window_seconds: 60,
        slow: Some(SlowVariant { threshold: 30, window_seconds: 1800 }),
        weight: 80,
        confidence: 80,
        spoofable: false,
        verb_proven: Verb::Block,
        verb_unproven: None,
        proof: Proof::Handshake,
        ttl_seconds: None,
        report_only_by_default: false,
        technique: "T1110",
        description: "One source is refused many logins over unencrypted HTTP: Basic credentials are answered \
                with 401 or 403, or a form is shown again after a password in the body or query, each time with other \
                credentials, which are compared by a keyed digest. The first two do not count. Repeated \
                attempts with the same credentials come from a program whose password has changed, and \
                tokens are not guessed, so neither counts. Nor does an address from which several users \
                logged in. The thresholds are those above; CrowdSec's http-generic-bf has the same fast \
                one.",
    },
    KindRow {
        kind: Kind::BruteForce,
        measure: Measure::FactCount(Fact::RefusedRequest),
        threshold: 10,
        window_seconds: 60,
        slow: None,
        weight: 80,
        confidence: 75,
        spoofable: false,
        verb_proven: Verb::Block,
        verb_unproven: None,
        proof: Proof::Handshake,
        ttl_seconds: None,
        report_only_by_default: false,
        technique: "T1110",
        description: "Access logs show refused logins of one source: 401 or 403 to a POST to a login page, or 401 to a \
                request with a user name that repeats a path or changes the user. Other requests are mostly refused because a token has expired. A log \
                does not show whether each login had other credentials, so the threshold is higher than for \
                unencrypted ones. Refusals do not count if the source visits three pages in between, \
                as somebody does who is logged in.",
    },
    KindRow {
        kind: Kind::BruteForce,
        measure: Measure::FactCount(Fact::LoggedLogin),
        threshold: 6,
        window_seconds: 60,
        slow: Some(SlowVariant { threshold: 30, window_seconds: 1800 }),
        weight: 80,
        confidence: 70,
        spoofable: true,
        verb_proven: Verb::Throttle,
        verb_unproven: Some(Verb::Throttle),
        proof: Proof::None,
        ttl_seconds: None,
        report_only_by_default: false,
        technique: "T1110",
        description: "The same refused logins in a log whose lines others than the service may have written: a file \
                that every local user can add to through syslog, or the log of another host. They lead to a \
                throttle at most.",
    },
    KindRow {
        kind: Kind::BruteForce,
        measure: Measure::FactCount(Fact::UnprovenLogin),
        threshold: 6,
        window_seconds: 60,
        slow: Some(SlowVariant { threshold: 30, window_seconds: 1800 }),
        weight: 80,
        confidence: 50,
        spoofable: true,
        verb_proven: Verb::Throttle,
        verb_unproven: Some(Verb::Throttle),
        proof: Proof::None,
        ttl_seconds: None,
        report_only_by_default: true,
        technique: "T1110",
        description: "The same refused logins if only a log names their source: the sensor saw no connection from it \
                to the service, or the line came as a datagram. Anybody may have written the address, so it is \
                only reported, even if the detection is enforced.",
    },
    GUESSES,
    UNPROVEN_GUESSES,
    KindRow {
        measure: Measure::DailyLogins(Fact::UnprovenGuess),
        threshold: 30,
        window_seconds: 86_400,
        description: "Patient guessing without proof of its source. It leads to a throttle at most.",
        ..UNPROVEN_GUESSES
    },
    KindRow {
        kind: Kind::PasswordSpray,
        measure: Measure::FactCount(Fact::RefusedLogin),
        threshold: 6,
        window_seconds: 600,
        slow: Some(SlowVariant { threshold: 12, window_seconds: 3600 }),
        weight: 80,
        confidence: 80,
        spoofable: false,
        verb_proven: Verb::Block,
        verb_unproven: None,
        proof: Proof::Handshake,
        ttl_seconds: None,
        report_only_by_default: false,
        technique: "T1110.003",
        description: "One source is refused at many endpoints of the fleet, however rarely at each. The threshold \
                is as many endpoints as `brute_force` needs logins within a minute: a person who mistypes a \
                password does so at one endpoint. Within an hour, twice as many are needed. A program that \
                offers its keys to every host tries no password and is not counted.",
    },
    KindRow {
        kind: Kind::PasswordSpray,
        measure: Measure::FactCount(Fact::RefusedUser),
        threshold: 30,
        window_seconds: 3600,
        slow: None,
        weight: 80,
        confidence: 70,
        spoofable: false,
        verb_proven: Verb::Throttle,
        verb_unproven: None,
        proof: Proof::Handshake,
        ttl_seconds: None,
        report_only_by_default: false,
        technique: "T1110.003",
        description: "One source is refused under many user names, where these are sent unencrypted (FTP, IMAP, \
                POP3, SMTP, Telnet, MySQL), more slowly than `brute_force` requires. Users in an office \
                behind one address mistype too, so the threshold is as many names within an hour as \
                `brute_force` needs logins within half an hour, and it leads to a throttle at most.",
    },
    DAILY_SPRAY,
    KindRow {
        measure: Measure::DailyLogins(Fact::FirstFailedLogin),
        threshold: 24,
        confidence: 60,
        verb_proven: Verb::Throttle,
        description: "The same, together with connections from a public address to SSH, RDP or VNC that end after \
                the negotiation. A check that follows a timer is withdrawn at its third visit. Rare checks \
                look alike, so it leads to a throttle at most.",
        ..DAILY_SPRAY
    },
];
