//! Plays attacks through the judge and the ledger in simulated time, and collects the events that a coordinator would record.

use super::{
    DAY, HOUR,
    attacks::Attack,
    places::{HOSTS, host_name, locate},
};
use anyhow::Context;
use netguard_cluster::raft::AppliedEvent;
use netguard_coordinator::events::events_of;
use netguard_core::{
    decision::{DecisionId, Verb},
    event::{Event, EventContext, EventRecord, EventTarget, StoppedEntry, StoppedEvent},
    net::Prefix,
    policy::{Mode, Policy},
    request_id::RequestId,
    time::Timestamp,
    trace::TraceParent,
};
use netguard_judge::{Arrival, Fleet, Judge};
use netguard_ledger::{Actor, Command, Import, ImportEntry, Ledger, NEWEST_VERSION, Request};
use netguard_testkit::random::SeededRandom;
use std::{net::IpAddr, time::Duration};

/// The coordinator whose history it is.
pub(crate) const NODE: u64 = 1;
pub(super) const LONGEST_DECISION: Duration = Duration::from_secs(1_800);
/// Time between two `stopped` events, and the most decisions in one.
const COUNT_EVERY: Duration = Duration::from_secs(600);
const MAX_COUNTED: usize = 64;

/// Enforces decisions, and for so short a time that none of the past is still in force.
pub(super) fn set_policy(policy: &mut Policy) {
    policy.mode = Mode::Enforce;
    // All made-up attackers have to share the few networks that are reserved for tests.
    policy.botnet_addresses = 0;
    policy.ttl_ladder_seconds = vec![LONGEST_DECISION.as_secs() / 2, LONGEST_DECISION.as_secs()];
}

/// A cluster of one coordinator at some time in the past.
pub(crate) struct Past {
    judge: Judge,
    ledger: Ledger,
    admin: Actor,
    random: SeededRandom,
    now: Timestamp,
    /// When stopped packets were counted last, and the number of records so far.
    counted_at: Timestamp,
    sequence: u64,
    events: Vec<EventRecord>,
}

impl Past {
    pub(crate) fn begin(at: Timestamp) -> anyhow::Result<Self> {
        let admin = "spiffe://lab/admin:owner/alice".parse().ok().context("the admin has no identity")?;
        let mut past = Self {
            judge: Judge::new(1),
            ledger: Ledger::new(),
            admin: Actor::Identity(admin),
            random: SeededRandom::new(1),
            now: at,
            counted_at: at,
            sequence: 0,
            events: Vec::new(),
        };
        let mut policy = Box::new(Policy::default());
        set_policy(&mut policy);
        past.apply(
            Actor::Leader(NODE),
            Command::Initialise { cluster: "lab".to_owned(), never_block: Vec::new() },
        );
        past.apply(Actor::Leader(NODE), Command::RaiseVersion { to: NEWEST_VERSION });
        past.apply(past.admin.clone(), Command::PolicyApply { policy, base_version: 0 });
        Ok(past)
    }

    /// Returns the events since the last call, in the order of their times.
    pub(crate) fn take_events(&mut self) -> Vec<EventRecord> {
        std::mem::take(&mut self.events)
    }

    /// Lets the time pass: decisions stop packets, and expire.
    pub(crate) fn advance(&mut self, to: Timestamp) {
        while to.since(self.counted_at) >= COUNT_EVERY {
            self.counted_at = self.counted_at.saturating_add(COUNT_EVERY);
            self.expire(self.counted_at);
            self.count_stopped();
            if self.counted_at.as_secs() % HOUR.as_secs() < COUNT_EVERY.as_secs() {
                self.judge.tick(self.now);
            }
        }
        self.expire(to);
    }

    /// Judges an attack, unless its source is blocked.
    pub(crate) fn play(&mut self, attack: &Attack) {
        self.advance(attack.at);
        if self.ledger.decisions_covering(attack.source, Verb::Block).any(|block| !block.is_simulated()) {
            return;
        }
        for (host, record) in attack.evidence(self.now) {
            self.sequence += 1;
            let (sensor, trace) = (host_name(host), TraceParent::default());
            let arrival =
                Arrival { sensor: &sensor, epoch: 1, sequence: self.sequence, trace: &trace, now: self.now };
            let proposals =
                self.judge.observe(&arrival, &record, self.ledger.policy(), Fleet::with_one_judge(HOSTS));
            for proposal in proposals {
                let decision = Box::new(proposal.into_decision(DecisionId(self.new_id()), self.now));
                self.apply(Actor::Judge(NODE), Command::Propose { decision });
            }
        }
    }

    /// Blocks an address by hand, for four hours.
    pub(super) fn block(&mut self, address: IpAddr, reason: &str) {
        let command = Command::AdminBlock {
            id: DecisionId(self.new_id()),
            verb: Verb::Block,
            prefix: Prefix::host(address),
            ttl_seconds: (HOUR * 4).as_secs(),
            reason: reason.to_owned(),
            canary: false,
        };
        self.apply(self.admin.clone(), command);
    }

    /// Imports a list, for half a day.
    pub(crate) fn import(&mut self, name: &str, addresses: impl Iterator<Item = IpAddr>) {
        let ttl_seconds = DAY.as_secs() / 2;
        let entries =
            addresses.map(|address| ImportEntry { prefix: Prefix::host(address), ttl_seconds, reason: None });
        let import = Import {
            first_id: DecisionId(self.new_id()),
            verb: Verb::Block,
            kind: None,
            reason: name.to_owned(),
            entries: entries.collect(),
        };
        self.apply(self.admin.clone(), Command::Import(Box::new(import)));
    }

    fn expire(&mut self, at: Timestamp) {
        self.now = self.now.max(at);
        if self.ledger.next_expiry().is_some_and(|expiry| expiry <= at) {
            self.apply(Actor::Leader(NODE), Command::Expire);
        }
    }

    fn count_stopped(&mut self) {
        let mut entries = Vec::new();
        for decision in self.ledger.decisions().filter(|decision| !decision.is_simulated()).take(MAX_COUNTED)
        {
            let most = if decision.verb == Verb::Shield { 90_000 } else { 2_400 };
            let host =
                decision.sensors.first().cloned().unwrap_or_else(|| host_name(self.random.below(HOSTS)));
            let packets = 1 + self.random.number() % most;
            let target = decision.target.to_string();
            entries.push(StoppedEntry { id: decision.id, target, host, packets, bytes: packets * 60 });
        }
        let packets: u64 = entries.iter().map(|entry| entry.packets).sum();
        if packets > 0 {
            let context = EventContext { coordinator: Some(NODE), ..EventContext::default() };
            let stopped = StoppedEvent { packets, bytes: packets * 60, entries, ..StoppedEvent::default() };
            self.events.push(EventRecord::new(self.now, context, Event::Stopped(stopped)));
        }
    }

    fn apply(&mut self, actor: Actor, command: Command) {
        let (at, log_index) = (self.now, self.ledger.log_index() + 1);
        let request =
            Request { id: RequestId(self.new_id()), at, actor, trace: TraceParent::default(), command };
        let (applied, changes) = self.ledger.apply(log_index, &request);
        for mut record in events_of(&AppliedEvent {
            version: netguard_ledger::NEWEST_VERSION,
            mode_before: Default::default(),
            is_by_lasting_responder: false,
            log_index,
            at,
            request,
            applied,
            changes: changes.into(),
            own_blocks: Vec::new(),
        }) {
            if let Event::Decision(event) = &mut record.event
                && let EventTarget::Source(source) = &event.decision.target
            {
                event.location = locate(source.address());
            }
            self.events.push(record);
        }
    }

    fn new_id(&mut self) -> u128 {
        (u128::from(self.random.number()) << 64) | u128::from(self.random.number())
    }
}
