//! Decisions and rollouts.

use super::{Prefix, Service, Timestamp, TraceParent};
use crate::stored::{NeedsUpgrade, Stored};
use netguard_core::{decision, kind, rollout, signature};
use serde::{Deserialize, Serialize};

stored! { pub struct DecisionId(u128) for decision::DecisionId }
stored! { pub struct RolloutId(u64) for rollout::RolloutId }

stored! { pub enum Verb for decision::Verb { Shield, Throttle, Block } }
stored! { pub enum Origin for decision::Origin { Detector, Admin, Feed, Decoy, Import } }
stored! { pub enum Proof for decision::Proof { None, Handshake, Application, Decoy } }

stored! {
    pub enum Kind for kind::Kind {
        SynFlood, UdpFlood, IcmpFlood, Amplification, TcpReflection, HttpFlood, SlowHttp, DhcpFlood, PortScan,
        PortSweep, HostSweep, ArpScan, ProtocolScan, ServiceProbe, BruteForce, PasswordSpray, WebSqli, WebXss,
        WebPathTraversal, WebRce, WebScan, Beacon, DnsTunnel, IcmpTunnel, Exfiltration, ArpSpoof, Anomaly, Intel,
        Decoy,
    }
    without { Rule, WebAttack, DecoyContact, Honeytoken, Model, GuessedLogin, MemberAttack, UnknownLogin, Compromised }
}

stored! {
    pub enum Target for decision::Target { Source(prefix: Prefix), Service(service: Service), Flood(flood: Flood) }
    without { SourceAt }
}

stored! {
    pub struct Flood for signature::Flood { service: Service, signature: Signature }
}

stored! {
    pub struct Signature for signature::Signature { source_port: u16, lengths: LengthRange, packets: Packets }
}

stored! { pub struct LengthRange(u8) for signature::LengthRange }
stored! { pub enum Packets for signature::Packets { Any, Unsolicited, Stray, LaterFragment, NewConnection } }

stored! {
    pub struct Score for decision::Score { total_milli: u64, parts: Vec<ScorePart> }
}

stored! {
    pub struct ScorePart for decision::ScorePart {
        kind: Kind,
        measured: u64,
        threshold: u64,
        weight: u32,
        sensors: u32,
        points_milli: u64,
    }
}

/// A decision. If it is simulated, the cause is at the end of its reason.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Decision {
    id: DecisionId,
    verb: Verb,
    target: Target,
    origin: Origin,
    kinds: Vec<Kind>,
    score: Score,
    proof: Proof,
    sensors: Vec<String>,
    sample_flows: Vec<String>,
    reason: String,
    created_at: Timestamp,
    expires_at: Timestamp,
    revision: u64,
    trace: TraceParent,
    simulated: bool,
    first_packet_at: Option<Timestamp>,
    threshold_at: Option<Timestamp>,
}

impl Stored for Decision {
    type Domain = decision::Decision;

    fn store(domain: &decision::Decision) -> Result<Self, NeedsUpgrade> {
        let decision::Decision {
            id,
            verb,
            target,
            origin,
            kinds,
            score,
            proof,
            sensors,
            sample_flows,
            reason: _,
            created_at,
            expires_at,
            revision,
            trace,
            simulated_because: _,
            first_packet_at,
            threshold_at,
            service,
            behaviour,
        } = domain;
        if behaviour.is_some() {
            return Err(NeedsUpgrade("Decision.behaviour"));
        }
        if service.is_some() {
            return Err(NeedsUpgrade("Decision.service"));
        }
        Ok(Self {
            id: Stored::store(id)?,
            verb: Stored::store(verb)?,
            target: Stored::store(target)?,
            origin: Stored::store(origin)?,
            kinds: Stored::store(kinds)?,
            score: Stored::store(score)?,
            proof: Stored::store(proof)?,
            sensors: Stored::store(sensors)?,
            sample_flows: Stored::store(sample_flows)?,
            reason: domain.reason_text().into_owned(),
            created_at: Stored::store(created_at)?,
            expires_at: Stored::store(expires_at)?,
            revision: Stored::store(revision)?,
            trace: Stored::store(trace)?,
            simulated: domain.is_simulated(),
            first_packet_at: Stored::store(first_packet_at)?,
            threshold_at: Stored::store(threshold_at)?,
        })
    }

    fn restore(self) -> decision::Decision {
        let target = self.target.restore();
        let (reason, simulated_because) = decision::split_reason_text(self.reason, self.simulated, &target);
        decision::Decision {
            id: self.id.restore(),
            verb: self.verb.restore(),
            target,
            origin: self.origin.restore(),
            kinds: self.kinds.restore(),
            score: self.score.restore(),
            proof: self.proof.restore(),
            sensors: self.sensors.restore(),
            sample_flows: self.sample_flows.restore(),
            reason,
            created_at: self.created_at.restore(),
            expires_at: self.expires_at.restore(),
            revision: self.revision.restore(),
            trace: self.trace.restore(),
            simulated_because,
            first_packet_at: self.first_packet_at.restore(),
            threshold_at: self.threshold_at.restore(),
            service: None,
            behaviour: None,
        }
    }
}

stored!(@sample Decision {
    id: DecisionId,
    verb: Verb,
    target: Target,
    origin: Origin,
    kinds: Vec<Kind>,
    score: Score,
    proof: Proof,
    sensors: Vec<String>,
    sample_flows: Vec<String>,
    reason: String,
    created_at: Timestamp,
    expires_at: Timestamp,
    revision: u64,
    trace: TraceParent,
    simulated: bool,
    first_packet_at: Option<Timestamp>,
    threshold_at: Option<Timestamp>
});

stored! { pub enum RolloutState for rollout::RolloutState { Canary, All, Reverted, Empty } }

stored! {
    pub struct Rollout for rollout::Rollout {
        id: RolloutId,
        state: RolloutState,
        what: String,
        opened_by: String,
        opened_at: Timestamp,
        canaries: Vec<String>,
        staged_at: Option<Timestamp>,
        decisions: u64,
        revision: u64,
        ended_at: Option<Timestamp>,
        why: String,
    }
}
