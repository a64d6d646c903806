//! Attacks in HTTP requests.

use super::{KindRow, Measure, SlowVariant};
use crate::{
    decision::{Proof, Verb},
    evidence::Fact,
    kind::Kind,
};

pub(super) const ROWS: &[KindRow] = &[
    KindRow {
        kind: Kind::WebSqli,
        measure: Measure::FactCount(Fact::WebSqli),
        threshold: 1,
        window_seconds: 60,
        slow: None,
        weight: 80,
        confidence: 85,
        spoofable: false,
        verb_proven: Verb::Block,
        verb_unproven: None,
        proof: Proof::Handshake,
        ttl_seconds: None,
        report_only_by_default: true,
        technique: "T1190",
        description: "A request has SQL in its parameters, and its source is verified by a TCP connection of its own. \
                Unencrypted requests are read from packets, and all requests from access logs. Fields of a form and strings of JSON in its body are parameters too, \
                in the first 8,192 bytes, which is what AWS WAF inspects behind an Application Load \
                Balancer. One request is enough: a pattern has to leave a string or a number and go on as a \
                statement. A search for the text of an attack looks the same, so this detection and the next \
                four are only reported by default. A field of a body that looks like prose or a log is \
                ignored.",
    },
    unproven(
        Kind::WebSqli,
        Fact::UnprovenSqli,
        "T1190",
        "SQL in a request whose source cannot be verified: only the client's packets are captured, or a \
         proxy on the same host forwards the request and names the client in `X-Forwarded-For`, `Forwarded` \
         or `X-Real-IP`. Both can be forged, so it is only reported, even if the detection is enforced. The \
         same applies to the next four detections.",
    ),
    KindRow {
        kind: Kind::WebXss,
        measure: Measure::FactCount(Fact::WebXss),
        threshold: 1,
        window_seconds: 60,
        slow: None,
        weight: 80,
        confidence: 85,
        spoofable: false,
        verb_proven: Verb::Block,
        verb_unproven: None,
        proof: Proof::Handshake,
        ttl_seconds: None,
        report_only_by_default: true,
        technique: "T1189",
        description: "A request has a script in its path or a parameter that a page would run.",
    },
    unproven(
        Kind::WebXss,
        Fact::UnprovenXss,
        "T1189",
        "Such a script in a request whose source cannot be verified, as for `web_sqli`.",
    ),
    KindRow {
        kind: Kind::WebPathTraversal,
        measure: Measure::FactCount(Fact::WebPathTraversal),
        threshold: 1,
        window_seconds: 60,
        slow: None,
        weight: 80,
        confidence: 85,
        spoofable: false,
        verb_proven: Verb::Block,
        verb_unproven: None,
        proof: Proof::Handshake,
        ttl_seconds: None,
        report_only_by_default: true,
        technique: "T1083",
        description: "A request is for a path outside the site's directory, or for a system file by \
                name.",
    },
    unproven(
        Kind::WebPathTraversal,
        Fact::UnprovenPathTraversal,
        "T1083",
        "Such a path in a request whose source cannot be verified, as for `web_sqli`.",
    ),
    KindRow {
        kind: Kind::WebRce,
        measure: Measure::FactCount(Fact::WebRce),
        threshold: 1,
        window_seconds: 60,
        slow: None,
        weight: 80,
        confidence: 90,
        spoofable: false,
        verb_proven: Verb::Block,
        verb_unproven: None,
        proof: Proof::Handshake,
        ttl_seconds: None,
        report_only_by_default: true,
        technique: "T1190",
        description: "A request has commands to run: log4shell (CVE-2021-44228), shellshock \
                (CVE-2014-6271), shell commands, or code in a parameter.",
    },
    unproven(
        Kind::WebRce,
        Fact::UnprovenRce,
        "T1190",
        "Such commands in a request whose source cannot be verified, as for `web_sqli`.",
    ),
    KindRow {
        kind: Kind::WebScan,
        measure: Measure::FactCount(Fact::WebScan),
        threshold: 5,
        window_seconds: 60,
        slow: Some(SlowVariant { threshold: 20, window_seconds: 3600 }),
        weight: 80,
        confidence: 80,
        spoofable: false,
        verb_proven: Verb::Block,
        verb_unproven: None,
        proof: Proof::Handshake,
        ttl_seconds: None,
        report_only_by_default: true,
        technique: "T1595.002",
        description: "One source sends requests with the name of a scanner, or for pages that \
                scanners request and that do not exist. The same page counts once over the fleet: a program \
                that requests it regularly is misconfigured. The threshold is five different pages, as in \
                CrowdSec's http-sensitive-files (more than four), so a single one has no effect.",
    },
    KindRow {
        threshold: 5,
        slow: Some(SlowVariant { threshold: 20, window_seconds: 3600 }),
        ..unproven(
            Kind::WebScan,
            Fact::UnprovenScan,
            "T1595.002",
            "Such requests if their source cannot be verified, as for `web_sqli`.",
        )
    },
    KindRow {
        kind: Kind::WebAttack,
        measure: Measure::FactCount(Fact::LoggedAttack),
        threshold: 5,
        window_seconds: 60,
        slow: Some(SlowVariant { threshold: 20, window_seconds: 3600 }),
        weight: 80,
        confidence: 85,
        spoofable: false,
        verb_proven: Verb::Block,
        verb_unproven: None,
        proof: Proof::Handshake,
        ttl_seconds: None,
        report_only_by_default: false,
        technique: "T1190",
        description: "Access logs show several different requests of one source with SQL, scripts, paths or commands \
                as for the four detections above, encrypted or not. One such request may be a search for the text of \
                an attack, so it is only reported, as the kind of its attack; a client that looks for weak \
                points sends many. Requests that differ only in their numbers are one, so that the pages of a search \
                are. The threshold is between those of CrowdSec's http-path-traversal-probing (more than \
                three), http-xss-probing (more than five) and http-sqli-probing (more than ten); the slow one \
                is that of `web_scan`.",
    },
];

/// Returns the row for requests whose source cannot be verified.
const fn unproven(kind: Kind, fact: Fact, technique: &'static str, about: &'static str) -> KindRow {
    KindRow {
        kind,
        measure: Measure::FactCount(fact),
        threshold: 1,
        window_seconds: 60,
        slow: None,
        weight: 80,
        confidence: 60,
        spoofable: true,
        verb_proven: Verb::Throttle,
        verb_unproven: Some(Verb::Throttle),
        proof: Proof::None,
        ttl_seconds: None,
        report_only_by_default: true,
        technique,
        description: about,
    }
}
