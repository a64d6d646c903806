//! Decisions, and the results of changes.

use super::{ImportedList, Location, format_iso};
use crate::{
    convert,
    v1::{self, Origin, Proof, Verb, target},
};
use data_encoding::HEXLOWER;
use netguard_core::{decision::only_at, net::Prefix, subject::Service};
use schemars::JsonSchema;
use serde::Serialize;
use std::collections::HashMap;

shown! {
    /// A decision with all its fields.
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Decision from decision: v1::Decision where {
        let (verb, origin, proof) = (decision.verb(), decision.origin(), decision.proof());
        let score = decision.score.unwrap_or_default();
    } {
        pub id: String = HEXLOWER.encode(&decision.id),
        pub verb: &'static str = verb_name(verb),
        pub target: String = format_target(decision.target.as_ref()),
        /// What a scoped block closes: `web`, `mail`, `ssh` or a number. Without it, a decision is about all ports.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub ports: Option<String> = (!decision.ports.is_empty()).then_some(decision.ports),
        /// The allowed prefixes inside its network, which it does not stop.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub holes: Vec<String>,
        /// The first Kubernetes Services that a scoped block closes, as `NAMESPACE/NAME`.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub closed_services: Vec<String>,
        /// In an explanation: their first endpoints, as `ADDRESS:PORT`, or as `*:PORT` for a node port.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub closed_endpoints: Vec<String>,
        pub simulated: bool,
        /// The rollout that restricts it to its canaries for now; 0 if there is none.
        pub held_by_rollout: u64,
        /// The sensor that gave most of the evidence, and to whose quota it is charged.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub witness: Option<String> = (!decision.witness.is_empty()).then(|| decision.witness.clone()),
        pub origin: &'static str = origin_name(origin),
        pub kinds: Vec<String>,
        pub reason: String,
        pub proof: &'static str = match proof {
            Proof::Unspecified | Proof::None => "none",
            Proof::Handshake => "handshake",
            Proof::Application => "application",
            Proof::Decoy => "decoy",
        },
        pub score: f64 = to_points(score.total_milli),
        pub score_parts: Vec<ScorePart> = score.parts.into_iter().map(ScorePart::from).collect(),
        pub sensors: Vec<String>,
        pub sample_flows: Vec<String>,
        pub revision: u64,
        // Format: version-traceid-spanid-flags.
        pub trace_id: Option<String> = decision.traceparent.split('-').nth(1).map(str::to_owned),
        pub traceparent: String = decision.traceparent.clone(),
        pub created_at: Option<String> = format_iso(decision.created_at),
        pub created_at_us: u64 = decision.created_at,
        pub expires_at: Option<String> = format_iso(decision.expires_at),
        pub expires_at_us: u64 = decision.expires_at,
        pub first_packet_at: Option<String> = format_iso(decision.first_packet_at),
        pub first_packet_at_us: u64 = decision.first_packet_at,
        pub threshold_at: Option<String> = format_iso(decision.threshold_at),
        pub threshold_at_us: u64 = decision.threshold_at,
        /// Packets that it stopped, on all connected hosts together.
        pub packets: u64 = 0,
        pub bytes: u64 = 0,
        /// The reasons for it, each with its own expiry, if there are several.
        pub claims: Vec<Claim> = decision.claims.into_iter().map(Claim::from).collect(),
        /// The attacked service, such as `ssh` or `tcp/8081`, if there is a single one.
        pub service: Option<String> = Some(decision.service).filter(|service| !service.is_empty()),
        /// Where its source is, if that is known.
        #[serde(flatten)]
        pub location: Option<Location> = decision.location.map(Into::into),
        /// In lists of the past: when it was lifted before its end.
        pub lifted_at: Option<String> = format_iso(decision.lifted_at),
        pub lifted_at_us: u64 = decision.lifted_at,
    }
}

shown! {
    /// One of several reasons for a decision.
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Claim from claim: v1::Claim {
        pub origin: &'static str = origin_name(claim.origin()),
        pub reason: String,
        pub kind: String,
        pub until: Option<String> = format_iso(claim.until),
        pub until_us: u64 = claim.until,
    }
}

shown! {
    /// The contribution of one kind to the score.
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct ScorePart from part: v1::ScorePart {
        pub kind: String,
        pub measured: u64,
        pub threshold: u64,
        pub weight: u32,
        pub sensors: u32,
        pub points: f64 = to_points(part.points_milli),
    }
}

shown! {
    /// A list of decisions.
    #[derive(Debug, Default, Serialize, JsonSchema)]
    pub struct Blocklist from page: v1::ListDecisionsResponse {
        pub decisions: Vec<Decision> = with_stopped(page.decisions, &page.stopped).collect(),
        pub revision: u64,
        /// Whether there are more decisions than were requested.
        pub more: bool = !page.next_page.is_empty(),
        /// The number of decisions that match, if it was requested.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub total: Option<u64>,
        /// In a list by source: how many of `total` are shields against floods.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub floods: Option<u64> = Some(page.floods).filter(|floods| *floods > 0),
        /// The imported lists whose decisions are left out.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub lists: Vec<ImportedList> = page.lists.into_iter().map(Into::into).collect(),
        /// What a list of the past lacks, a sentence each.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub notes: Vec<String>,
    }
}

shown! {
    /// The result of a change.
    #[derive(Debug, Serialize, JsonSchema)]
    pub struct WriteResult from response: v1::WriteResponse {
        pub outcome: String,
        pub revision: u64,
        pub log_index: u64,
        pub decisions: Vec<Decision> = response.decisions.into_iter().map(Decision::from).collect(),
        /// Whether `decisions` are those that were lifted, instead of those that were made.
        pub lifted: bool = false,
        /// What else the caller should know, such as what is off in a new pack.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub notes: Vec<String>,
    }
}

impl Decision {
    /// Returns what its target is while it holds, such as `blocked`.
    #[must_use]
    pub fn past_verb(&self) -> &'static str {
        match self.verb {
            "block" => "blocked",
            "throttle" => "throttled",
            "shield" => "shielded",
            _ => "restricted",
        }
    }

    /// Returns the target for people, with its holes and the ports of a scoped block.
    #[must_use]
    pub fn target_text(&self) -> String {
        let holes = match self.holes.as_slice() {
            [] => String::new(),
            [hole] => format!(" except {hole}"),
            [hole, others @ ..] => format!(" except {hole} and {} more", others.len()),
        };
        format!("{}{holes}{}", self.target, self.scope_text())
    }

    /// Returns what follows the address of a scoped block, such as ` (only web)`, with the Services that it closes.
    #[must_use]
    pub fn scope_text(&self) -> String {
        let ports = only_at(self.ports.as_ref());
        match ports.strip_suffix(')') {
            Some(start) if !self.closed_services.is_empty() => {
                format!("{start} and all of {})", self.closed_services.join(", "))
            }
            _ => ports,
        }
    }

    /// Returns whether an import with this reason is one of the reasons for the decision.
    #[must_use]
    pub fn is_imported_for(&self, reason: &str) -> bool {
        if self.claims.is_empty() {
            return self.origin == "import" && self.reason == reason;
        }
        self.claims.iter().any(|claim| claim.origin == "import" && claim.reason == reason)
    }
}

/// Returns decisions with what each of them has stopped.
pub fn with_stopped(decisions: Vec<v1::Decision>, stopped: &[v1::Stopped]) -> impl Iterator<Item = Decision> {
    let stopped: HashMap<&[u8], (u64, u64)> = stopped
        .iter()
        .map(|counted| (counted.decision_id.as_slice(), (counted.packets, counted.bytes)))
        .collect();
    decisions.into_iter().map(move |wire| {
        let (packets, bytes) = stopped.get(wire.id.as_slice()).copied().unwrap_or_default();
        Decision { packets, bytes, ..wire.into() }
    })
}

impl WriteResult {
    /// Converts the response to a change that lifts decisions.
    #[must_use]
    pub fn lifting(response: v1::WriteResponse) -> Self {
        Self { lifted: true, ..response.into() }
    }
}

const fn verb_name(verb: Verb) -> &'static str {
    match verb {
        Verb::Unspecified => "unknown",
        Verb::Block => "block",
        Verb::Throttle => "throttle",
        Verb::Shield => "shield",
    }
}

const fn origin_name(origin: Origin) -> &'static str {
    match origin {
        Origin::Unspecified => "unknown",
        Origin::Detector => "detector",
        Origin::Admin => "admin",
        Origin::Feed => "feed",
        Origin::Decoy => "decoy",
        Origin::Import => "import",
    }
}

/// Converts thousandths of a point to points. Scores are far below 2^52, so they fit.
#[allow(clippy::cast_precision_loss, reason = "the result is only shown")]
fn to_points(milli: u64) -> f64 {
    milli as f64 / 1_000.0
}

/// Formats a prefix; a malformed one is shown as `?`.
#[must_use]
pub fn format_prefix(prefix: &v1::Prefix) -> String {
    Prefix::try_from(prefix.clone()).map_or_else(|_| "?".to_owned(), |prefix| prefix.to_string())
}

/// Formats the target of a decision; what is malformed is shown as `?`.
#[must_use]
pub fn format_target(target: Option<&v1::Target>) -> String {
    let name = match target.and_then(|target| target.of.as_ref()) {
        Some(target::Of::Source(source)) => format_prefix(source),
        Some(target::Of::SourceAt(at)) => {
            at.source.as_ref().map(format_prefix).unwrap_or_default() + &only_at(Some(&at.ports))
        }
        Some(target::Of::Service(service)) => {
            Service::try_from(service.clone()).map_or_else(|_| "?".to_owned(), |service| service.to_string())
        }
        None => "?".to_owned(),
    };
    match target.and_then(|target| target.signature) {
        Some(signature) => format!("{name} ({})", convert::signature_text(signature)),
        None => name,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_decision_has_the_packets_that_it_stopped() {
        let id = |last: u8| [&[0x0a, 0xbc][..], &[0; 13], &[last]].concat();
        let decision = |last| v1::Decision { id: id(last), ..v1::Decision::default() };
        let stopped = |last, packets| v1::Stopped { decision_id: id(last), packets, bytes: packets * 60 };
        let listed: Vec<_> =
            with_stopped([1, 2, 0xff].map(decision).into(), &[stopped(0xff, 7), stopped(1, 5)]).collect();
        let listed: Vec<_> =
            listed.iter().map(|decision| (&*decision.id, decision.packets, decision.bytes)).collect();
        let expected = [
            ("0abc0000000000000000000000000001", 5, 300),
            ("0abc0000000000000000000000000002", 0, 0),
            ("0abc00000000000000000000000000ff", 7, 420),
        ];
        assert_eq!(listed, expected);
    }

    #[test]
    fn malformed_values_are_shown_as_unknown() {
        assert_eq!(format_prefix(&v1::Prefix { address: vec![1, 2], length: 3 }), "?");
        assert_eq!(format_target(None), "?");
        let service = v1::Service { address: vec![10, 0, 0, 1], protocol: 6, port: 80 };
        let shown = |signature| {
            let of = Some(target::Of::Service(service.clone()));
            format_target(Some(&v1::Target { of, signature }))
        };
        assert_eq!(shown(None), "tcp/10.0.0.1:80");
        let packets = v1::Packets::Unasked.into();
        let signature = v1::Signature { source_port: 53, shortest: 513, longest: 65_535, packets };
        let text = "tcp/10.0.0.1:80 (unasked answers from port 53 of 513 bytes and more)";
        assert_eq!(shown(Some(signature)), text);
        let decision =
            Decision::from(v1::Decision { verb: 99, traceparent: "x".into(), ..Default::default() });
        assert_eq!((decision.verb, decision.trace_id, decision.created_at), ("unknown", None, None));
    }
}
