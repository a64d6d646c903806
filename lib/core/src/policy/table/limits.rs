//! The rows for traffic beyond the limits of a host group.

use super::{KindRow, Measure};
use crate::{
    decision::{Proof, Verb},
    evidence::Fact,
    kind::Kind,
};

const WINDOW_SECONDS: u64 = 10;

const fn limit_row(fact: Fact, about: &'static str) -> KindRow {
    KindRow {
        kind: Kind::Anomaly,
        measure: Measure::FactCount(fact),
        threshold: u64::MAX,
        window_seconds: WINDOW_SECONDS,
        slow: None,
        weight: 80,
        confidence: 90,
        spoofable: true,
        verb_proven: Verb::Shield,
        verb_unproven: Some(Verb::Shield),
        proof: Proof::None,
        ttl_seconds: Some(600),
        // An operator who sets a limit wants it enforced.
        report_only_by_default: false,
        technique: "T1498",
        description: about,
    }
}

pub(in crate::policy) static ROWS: [KindRow; 4] = [
    limit_row(Fact::LoadPacket, "Packets a second beyond the limit of the host's group."),
    limit_row(Fact::LoadKilobyte, "Megabits a second beyond the limit of the host's group."),
    limit_row(Fact::LoadSyn, "SYNs a second beyond the limit of the host's group."),
    limit_row(Fact::LoadFlow, "New flows a second beyond the limit of the host's group."),
];
