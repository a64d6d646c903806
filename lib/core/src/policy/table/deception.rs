//! Decoys and honeytokens.

use super::{KindRow, Measure};
use crate::{
    decision::{Proof, Verb},
    evidence::Fact,
    kind::Kind,
};

const ACT: KindRow = KindRow {
    kind: Kind::Decoy,
    measure: Measure::FactCount(Fact::DecoyAct),
    threshold: 1,
    window_seconds: 3600,
    slow: None,
    weight: 100,
    confidence: 95,
    spoofable: false,
    verb_proven: Verb::Block,
    verb_unproven: None,
    proof: Proof::Decoy,
    ttl_seconds: None,
    report_only_by_default: false,
    technique: "T1133",
    description: "A source sends a password, a command or a request to a [decoy](../decoys.md). No honest client has a \
                  reason to, so one is enough. From the fleet's own networks, the first leads to a throttle and an \
                  alert, and the second to a block. A threshold above 15 counts as 15.",
};

pub(super) const ROWS: &[KindRow] = &[
    ACT,
    KindRow {
        kind: Kind::DecoyContact,
        measure: Measure::FactCount(Fact::DecoyContact),
        confidence: 70,
        ttl_seconds: Some(600),
        technique: "T1595",
        description: "A source only connects to a decoy. That leads to a throttle, however often it happens. From the \
                      fleet's own networks, one more decoy leads to an alert. These decisions raise \
                      no alert, count as no offence, and take at most a tenth of `max_new_decisions_per_minute`.",
        ..ACT
    },
    KindRow {
        kind: Kind::Honeytoken,
        measure: Measure::FactCount(Fact::Honeytoken),
        confidence: 100,
        proof: Proof::Handshake,
        technique: "T1078",
        description: "A proven source uses the login or key of a [honeytoken](honeytokens.md): at a decoy, in a \
                      log, or in clear text. The secret cannot be guessed, so one use is enough.",
        ..ACT
    },
];
