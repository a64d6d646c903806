//! The strict thresholds for strangers, and the alerts that follow from a standing.

use super::{KindRow, Measure};
use crate::{
    decision::{Proof, Verb},
    evidence::Fact,
    kind::Kind,
};

const NAMES: KindRow = KindRow {
    kind: Kind::BruteForce,
    measure: Measure::Strict(Fact::StrangerName),
    threshold: 4,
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
    description: "Logs show that an address which has [never logged in](standing.md) is refused under several names, \
                at SSH, mail or FTP, with passwords or keys. People try two or three.",
};

const PROBES: KindRow = KindRow {
    kind: Kind::WebScan,
    measure: Measure::Strict(Fact::StrangerProbe),
    threshold: 3,
    technique: "T1595.002",
    description: "Access logs show probes of a [stranger](standing.md): exploits, secret files, listed paths that the \
                host has never served, or posts to `xmlrpc.php` in a row with equally long answers. Repeats count, \
                but in paths deeper than one directory each listed word counts once.",
    ..NAMES
};

const GUESSED_LOGIN: KindRow = KindRow {
    kind: Kind::GuessedLogin,
    measure: Measure::FactCount(Fact::GuessedLogin),
    threshold: 1,
    window_seconds: 3_600,
    report_only_by_default: true,
    technique: "T1078",
    description: "A log shows an accepted password of a stranger after five guesses: refused SSH connections with \
                passwords, or different names at mail and FTP. This raises a critical alert in every mode but `off`, \
                and the login earns no standing. It makes no decision, and `threshold` has no effect.",
    ..NAMES
};

pub(super) const ROWS: &[KindRow] = &[
    NAMES,
    KindRow {
        measure: Measure::Strict(Fact::StrangerMinute),
        threshold: 10,
        description: "Such an address is refused at SSH in many different minutes. A job with an outdated key looks the \
                same, so this closes only SSH.",
        ..NAMES
    },
    PROBES,
    KindRow {
        measure: Measure::Strict(Fact::MissingScript),
        threshold: 8,
        window_seconds: 60,
        description: "A stranger requests different scripts or dot files that the host has never served, up to one \
                directory deep or below `wp-*`, as a search for web shells does.",
        ..PROBES
    },
    GUESSED_LOGIN,
    KindRow {
        kind: Kind::MemberAttack,
        measure: Measure::FactCount(Fact::Member),
        technique: "T1210",
        description: "Proven evidence against a host of the fleet has reached the threshold of another kind. This raises an \
                alert in every mode but `off`, also if the host is never blocked. It makes no decision, and \
                `threshold` has no effect.",
        ..GUESSED_LOGIN
    },
    KindRow {
        kind: Kind::UnknownLogin,
        measure: Measure::FactCount(Fact::UnknownLogin),
        technique: "T1110",
        description: "A stranger has sent 15 posts to one path that is not known as a login, with equal answers, less than a minute \
                      apart, and nothing else. The alert has the command that declares it a login. It makes no decision, and \
                      `threshold` has no effect.",
        ..GUESSED_LOGIN
    },
    KindRow {
        kind: Kind::Compromised,
        measure: Measure::FactCount(Fact::Sign),
        technique: "T1584",
        description: "The [signs](signs.md) of one of our own hosts add up to 100 points within a day. This raises one alert \
            for the host in every mode but `off`. It makes no decision, and `threshold` has no effect.",
        ..GUESSED_LOGIN
    },
];
