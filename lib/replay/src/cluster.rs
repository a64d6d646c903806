//! A judge and a ledger, as a new single host has them.

use anyhow::Context as _;
use netguard_core::{
    decision::{Decision, DecisionId, Verb},
    evidence::EvidenceRecord,
    kind::Kind,
    net::Prefix,
    policy::Policy,
    request_id::RequestId,
    time::Timestamp,
    trace::TraceParent,
};
use netguard_judge::{Arrival, Exemption, Fleet, Judge};
use netguard_ledger::{Actor, Command, Ledger, NEWEST_VERSION, Outcome, Refusal, Request};
use netguard_proto::convert::as_received;
use netguard_sensor::logs::Visit;
use std::{collections::BTreeSet, net::IpAddr, time::Duration};

/// How often the judge forgets what has expired. That only frees memory, so a quiet log needs it less often.
const TICK_EVERY: Duration = Duration::from_secs(3_600);
const TICK_EVERY_RECORDS: u64 = 256;
const MAX_JUDGE_BYTES: usize = 64 << 20;

pub(crate) struct Cluster {
    judge: Judge,
    ledger: Ledger,
    pub(crate) signs: netguard_suspects::Recording,
    pub(crate) alerts: BTreeSet<String>,
    records: u64,
    ticked_at: Timestamp,
}

impl Cluster {
    pub(crate) fn new(policy: Policy, at: Timestamp) -> Result<Self, Refusal> {
        let judge = Judge::new(0).with_max_bytes(MAX_JUDGE_BYTES);
        let mut cluster = Self {
            judge,
            ledger: Ledger::new(),
            signs: Default::default(),
            alerts: BTreeSet::new(),
            records: 0,
            ticked_at: at,
        };
        cluster.apply(Command::Initialise { cluster: "replay".to_owned(), never_block: Vec::new() }, at)?;
        cluster.apply(Command::RaiseVersion { to: NEWEST_VERSION }, at)?;
        cluster.apply(Command::PolicyApply { policy: Box::new(policy), base_version: 0 }, at)?;
        Ok(cluster)
    }

    /// Returns the source of the block that stops a visit.
    pub(crate) fn block_of(&self, visit: &Visit, at: Timestamp) -> Option<Prefix> {
        let stops = |it: &&Decision| {
            !it.is_simulated()
                && at < it.expires_at
                && it.target.ports().is_none_or(|ports| ports.contains(visit.port))
        };
        self.ledger.decisions_covering(visit.source, Verb::Block).find(stops)?.target.source()
    }

    pub(crate) fn exemption(&self, source: IpAddr) -> Option<Exemption> {
        self.judge.exemption(source, self.ledger.policy())
    }

    /// Returns the enforced blocks that a record makes or extends.
    pub(crate) fn observe(
        &mut self,
        record: &EvidenceRecord,
        now: Timestamp,
    ) -> anyhow::Result<Vec<Decision>> {
        let record = as_received(record)
            .context("a coordinator would refuse this evidence: please report that as a bug")?;
        if now.since(self.ticked_at) >= TICK_EVERY && self.records.is_multiple_of(TICK_EVERY_RECORDS) {
            self.ticked_at = now;
            self.judge.tick(now);
        }
        self.records += 1;
        let arrival = Arrival {
            sensor: "replay",
            epoch: 1,
            sequence: self.records,
            trace: &TraceParent::default(),
            now,
        };
        let mut blocks = Vec::new();
        for proposal in self.judge.observe(&arrival, &record, self.ledger.policy(), Fleet::with_one_judge(1))
        {
            while self.ledger.next_expiry().is_some_and(|expiry| expiry <= now) {
                self.apply(Command::Expire, now)?;
            }
            let decision = Box::new(proposal.into_decision(DecisionId(self.ledger.log_index().into()), now));
            // The ledger refuses addresses such as that of loopback.
            if let Ok(Outcome::Decisions(made)) = self.apply(Command::Propose { decision }, now) {
                blocks.extend(made.into_iter().filter(|it| it.verb == Verb::Block && !it.is_simulated()));
            }
        }
        self.judge.record_signs(&mut self.signs, now);
        let botnets = self
            .judge
            .take_detections()
            .into_iter()
            .filter(|detection| detection.kinds == [Kind::PasswordSpray]);
        self.alerts.extend(botnets.map(|detection| detection.reason));
        Ok(blocks)
    }

    fn apply(&mut self, command: Command, at: Timestamp) -> Result<Outcome, Refusal> {
        let index = self.ledger.log_index() + 1;
        let actor =
            if matches!(command, Command::Propose { .. }) { Actor::Judge(1) } else { Actor::Leader(1) };
        let request =
            Request { id: RequestId(index.into()), at, actor, trace: TraceParent::default(), command };
        self.ledger.apply(index, &request).0.outcome
    }
}
