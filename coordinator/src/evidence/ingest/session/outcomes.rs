//! Compares what a sensor sees with the blocks in force: a blocked attacker must get no answers.

use super::SensorSession;
use netguard_cluster::wall_clock::now;
use netguard_core::{
    decision::{DecisionId, Verb},
    evidence::EvidenceRecord,
    identity::Role,
    subject::Subject,
    time::Timestamp,
};
use netguard_ledger::Ledger;
use std::{net::IpAddr, time::Duration};

const BLOCK_INEFFECTIVE: &str = "block.ineffective";
/// The time in which a block has to reach the firewall.
const ENFORCED_WITHIN: Duration = Duration::from_secs(5);
/// Responders read their counters every 10 seconds, so an increase after this time follows the last answer.
const COUNTED_WITHIN: Duration = Duration::from_secs(15);
const SHOWN_FOR: Duration = Duration::from_secs(86_400);

/// The last answer that a block should have prevented.
#[derive(Debug, Clone, Copy)]
pub(super) struct Leak {
    decision: DecisionId,
    seen_at: Timestamp,
    /// The packets that the host had stopped for the decision by then.
    stopped: u64,
}

impl SensorSession {
    /// Takes the answers out of records. Returns the name of the condition while blocks are ineffective on this host.
    pub(super) fn check_outcomes(&mut self, records: &mut [EvidenceRecord]) -> Option<String> {
        let (ledger, now) = (self.shared.consensus.ledger(), now());
        for record in records {
            let answers = record.take_answers();
            let Subject::Source(source) = record.subject else { continue };
            for (port, at) in answers {
                let Some(decision) = self.passed_block(&ledger, source, port, at) else { continue };
                self.leak = Some(Leak { decision, seen_at: now, stopped: 0 });
                let what = format!(
                    "{source} was blocked, and still got answers at port {port}: check `netguard-responder preflight`; guests on a \
                     bridge need `net.bridge.bridge-nf-call-iptables=1`, and a reverse proxy needs `forward_auth` or a bouncer"
                );
                self.connection.explain(BLOCK_INEFFECTIVE, Some(what));
            }
        }
        let leak = self.leak.as_mut()?;
        let stopped = self.shared.agents.stopped_packets(&self.sensor, leak.decision);
        if now.since(leak.seen_at) < COUNTED_WITHIN {
            leak.stopped = stopped;
        } else if stopped > leak.stopped || now.since(leak.seen_at) >= SHOWN_FOR {
            self.leak = None;
            self.connection.explain(BLOCK_INEFFECTIVE, None);
        }
        self.leak.map(|_| BLOCK_INEFFECTIVE.to_owned())
    }

    /// Returns a block that had to stop the source at this port and time.
    fn passed_block(&self, ledger: &Ledger, source: IpAddr, port: u16, at: Timestamp) -> Option<DecisionId> {
        let block = ledger.decisions_covering(source, Verb::Block).find(|it| {
            !it.is_simulated()
                && !ledger.is_confined(it.id)
                && it.target.ports().is_none_or(|ports| ports.contains(port))
                && at.since(it.created_at) >= ENFORCED_WITHIN
                && it.expires_at.since(at) >= ENFORCED_WITHIN
        })?;
        let has = |role| ledger.agent(role, &self.sensor).is_some_and(|it| it.revoked.is_none());
        let is_for_agents =
            self.shared.cluster.borrow().addresses.values().any(|(_, it)| it.ends_with(&format!(":{port}")));
        let agents = &self.shared.agents;
        let is_open = is_for_agents || has(Role::Decoy) && agents.may_be_decoy(&self.sensor, port);
        let is_late = agents.is_behind(&self.sensor, block, at.saturating_sub(ENFORCED_WITHIN));
        (has(Role::Responder) && !is_open && !is_late).then_some(block.id)
    }
}
