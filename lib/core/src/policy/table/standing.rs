//! The limits of balances, and the alerts that follow from a standing.

use super::{KindRow, Measure};
use crate::{
    balance::{LIMIT, Tries, USER_LIMIT},
    decision::{Proof, Verb},
    evidence::Fact,
    kind::Kind,
};

const LOGINS: KindRow = KindRow {
    kind: Kind::BruteForce,
    measure: Measure::Strict(Tries::Logins),
    threshold: LIMIT,
    window_seconds: 86_400,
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
    description: "Refused logins cost points of a [failure score](../concepts.md#the-failure-score), which halves in three windows.",
};

const PROBES: KindRow = KindRow {
    kind: Kind::WebScan,
    measure: Measure::Strict(Tries::Probes),
    technique: "T1595.002",
    description: "Probes in access logs cost points of a [failure score](../concepts.md#the-failure-score), which halves in three windows.",
    ..LOGINS
};

const OF_USERS: &str =
    "[Users](standing.md) have a higher limit. So has everybody if `strict_thresholds` is not `enforce`.";

const GUESSED_LOGIN: KindRow = KindRow {
    kind: Kind::GuessedLogin,
    measure: Measure::FactCount(Fact::GuessedLogin),
    threshold: 1,
    window_seconds: 3_600,
    report_only_by_default: true,
    technique: "T1078",
    description: "A log shows an accepted password of an unknown client after five guesses: refused SSH connections with \
                passwords, or different names at mail and FTP. This raises a critical alert in every mode but `off`, \
                and the login earns no reputation. It makes no decision, and `threshold` has no effect.",
    ..LOGINS
};

pub(super) const ROWS: &[KindRow] = &[
    LOGINS,
    KindRow {
        measure: Measure::Balance(Tries::Logins),
        threshold: USER_LIMIT,
        description: OF_USERS,
        ..LOGINS
    },
    PROBES,
    KindRow {
        measure: Measure::Balance(Tries::Probes),
        threshold: USER_LIMIT,
        description: OF_USERS,
        ..PROBES
    },
    GUESSED_LOGIN,
    KindRow {
        kind: Kind::MemberAttack,
        measure: Measure::FactCount(Fact::Member),
        technique: "T1210",
        description: "Evidence against a host of the fleet, or against an address that may be a proxy, has reached the \
                threshold of another detection, and the source is [spared](standing.md#sources-that-are-spared). This raises an alert \
                in every mode but `off`. It makes no decision, and `threshold` has no effect.",
        ..GUESSED_LOGIN
    },
    KindRow {
        kind: Kind::UnknownLogin,
        measure: Measure::FactCount(Fact::UnknownLogin),
        technique: "T1110",
        description: "An unknown client has sent 15 posts to one path that is not known as a login, with equal answers, less than a minute \
                      apart, and nothing else. The alert has the command that declares it a login. It makes no decision, and \
                      `threshold` has no effect.",
        ..GUESSED_LOGIN
    },
    KindRow {
        kind: Kind::Compromised,
        measure: Measure::FactCount(Fact::Sign),
        technique: "T1584",
        description: "One of our own hosts shows a certain [indicator](signs.md), or one owner several new types within a day. This raises one alert \
            for the host in every mode but `off`. It makes no decision, and `threshold` has no effect. A [pod that \
            scans](kubernetes.md#pods-that-scan) gets this alert in the place of its node, and a block if its namespace allows that.",
        ..GUESSED_LOGIN
    },
];
