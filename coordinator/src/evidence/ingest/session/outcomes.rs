//! Compares what a sensor sees with the blocks in force: a blocked attacker must get no answers.

use super::SensorSession;
use crate::{enforcement::agents::Connection, evidence::standing::Leak};
use netguard_cluster::wall_clock::now;
use netguard_core::{
    decision::{DecisionId, Verb},
    evidence::EvidenceRecord,
    identity::Role,
    subject::Subject,
    time::Timestamp,
};
use netguard_ledger::Ledger;
use netguard_proto::{MANY_HOSTS, SLOW_INTERVAL};
use std::{net::IpAddr, time::Duration};

const BLOCK_INEFFECTIVE: &str = "block.ineffective";
/// The time in which a block has to reach the firewall.
const ENFORCED_WITHIN: Duration = Duration::from_secs(5);
/// Responders read their counters every 10 seconds, so an increase after this time follows the last answer.
const COUNTED_WITHIN: Duration = Duration::from_secs(15);
/// Bouncers poll every 10 seconds, or some every minute.
const BOUNCER_LAG: Duration = Duration::from_secs(60);
/// Answers through a proxy that show a leak, and the longest pause between them. One may be a download from before the block.
const PROXIED_ANSWERS: u8 = 3;
const PROXIED_WITHIN: Duration = Duration::from_secs(600);
/// Shorter than the pause between the reports of a sensor.
const CHECK_AFTER: Duration = Duration::from_millis(500);
/// Stands for all ports of websites.
const WEB_PORT: u16 = 443;

#[derive(Debug, Default)]
pub(super) struct Outcomes {
    shown: Option<Leak>,
    /// Number of recent answers to blocked clients of a proxy, and the time of the last.
    proxied: (u8, Timestamp),
}

impl Outcomes {
    /// Explains a leak in `status`, and returns the name of its condition.
    pub(super) fn show(&mut self, leak: Option<Leak>, connection: &Connection) -> Option<String> {
        if std::mem::replace(&mut self.shown, leak) != leak {
            connection.explain(BLOCK_INEFFECTIVE, leak.map(describe));
        }
        leak.map(|_| BLOCK_INEFFECTIVE.to_owned())
    }

    /// Completes when a leak that is shown should be checked again. A quiet sensor sends no batch that would end it.
    pub(super) async fn check_due(&self) -> Option<()> {
        self.shown?;
        tokio::time::sleep(CHECK_AFTER).await;
        Some(())
    }

    /// Counts an answer through a proxy, and returns whether there are enough.
    fn add_proxied(&mut self, now: Timestamp) -> bool {
        let before = if now.since(self.proxied.1) < PROXIED_WITHIN { self.proxied.0 } else { 0 };
        self.proxied = (before.saturating_add(1), now);
        self.proxied.0 >= PROXIED_ANSWERS
    }
}

fn describe(Leak { source, port, .. }: Leak) -> String {
    let place = match port {
        EvidenceRecord::THROUGH_PROXY => {
            "through a reverse proxy: let that use `forward_auth` or a bouncer".to_owned()
        }
        _ => format!(
            "at port {port}: check `netguard responder preflight`; guests on a bridge need `net.bridge.bridge-nf-call-iptables=1`"
        ),
    };
    format!("{source} was blocked, and still got answers {place}. Then run `netguard forget {source}`")
}

impl SensorSession {
    /// Takes the answers out of records. Returns the name of the condition while blocks are ineffective on this host.
    pub(super) fn check_outcomes(&mut self, records: &mut [EvidenceRecord]) -> Option<String> {
        if self.role != Role::Sensor {
            return None;
        }
        let (ledger, now, mut found) = (self.shared.consensus.ledger(), now(), None);
        for record in records {
            let answers = record.take_answers();
            let Subject::Source(source) = record.subject else { continue };
            for (port, at) in answers {
                let decision = if port == EvidenceRecord::THROUGH_PROXY {
                    let lag = ledger.bouncers().next().map_or(ENFORCED_WITHIN, |_| BOUNCER_LAG);
                    self.passed_block(&ledger, source, WEB_PORT, at.saturating_sub(lag))
                        .filter(|_| self.outcomes.add_proxied(now))
                } else {
                    self.passed_block(&ledger, source, port, at)
                };
                found = decision
                    .map(|decision| Leak { decision, source, port, seen_at: now, stopped: 0 })
                    .or(found);
            }
        }
        let mut leaks = self.shared.standing.leaks();
        leaks.extend(found.map(|leak| (self.sensor.to_string(), leak)));
        if let Some(leak) = leaks.get_mut(&*self.sensor) {
            let stopped = self.shared.agents.stopped_packets(&self.sensor, leak.decision);
            let delay =
                if ledger.sensor_count() >= MANY_HOSTS as usize { SLOW_INTERVAL } else { Duration::ZERO };
            if now.since(leak.seen_at) < COUNTED_WITHIN + delay {
                leak.stopped = stopped;
            } else if stopped > leak.stopped && leak.port != EvidenceRecord::THROUGH_PROXY {
                leaks.remove(&*self.sensor);
            }
        }
        self.outcomes.show(leaks.get(&*self.sensor).copied(), &self.connection)
    }

    pub(super) fn end_mended_leak(&mut self) {
        if self.check_outcomes(&mut []).is_none() {
            let mut conditions = self.conditions.reported().clone();
            conditions.remove(BLOCK_INEFFECTIVE);
            self.set_conditions(&conditions);
        }
    }

    /// Returns a block that had to stop the source at this port and time.
    fn passed_block(&self, ledger: &Ledger, source: IpAddr, port: u16, at: Timestamp) -> Option<DecisionId> {
        let block = ledger.decisions_covering(source, Verb::Block).find(|it| {
            !it.is_simulated()
                && !ledger.is_confined(it.id)
                && !ledger.is_held_back_from(ledger.rollout_of(it.id).map(|rollout| rollout.id), &self.sensor)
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
