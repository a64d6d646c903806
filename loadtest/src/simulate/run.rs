//! The run of one simulated cluster: it grows while clients use it, failures are injected for a while, and then it has
//! to recover.

use super::{
    cluster::{Cluster, agent_address, peer_address},
    failures::FailureInjector,
    invariants::{
        acknowledged_writes, equal_ledgers,
        event_readers::EventReaders,
        expiry, fresh_writes, linearizability,
        one_leader::{Leaders, common_leader},
        owners, receivers, repeated_commands,
        responders::Responder,
        tokens,
        votes::Terms,
    },
    membership::enrol,
    report::RunReport,
    workload::Workload,
};
use netguard_coordinator::simulation::{Machine, back_up};
use netguard_core::shard::NodeId;
use netguard_ledger::{Actor, Ledger, TokenId};
use std::{sync::Arc, time::Duration};
use tokio::sync::oneshot::{self, error::TryRecvError};

/// Numbers of coordinators, with their weights. Each one pings all others, so a large cluster takes several times as
/// long to simulate.
const SIZES: &[(usize, usize)] = &[(9, 3), (3, 4), (2, 5), (1, 6), (1, 7)];
/// Duration of the phase with injected failures.
const FAILURE_PHASE: Duration = Duration::from_secs(8);
/// Time limit for each step of the cluster's growth, during which no machine fails.
const GROWTH_TIMEOUT: Duration = Duration::from_secs(40);
/// Time limit for the cluster's recovery after all failures have ended.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(60);
/// Time limit until the others own the subjects of a coordinator that is off.
const TAKEOVER_TIMEOUT: Duration = Duration::from_secs(20);
const RESPONDERS: usize = 3;

/// A run of one seed.
pub(super) struct Run {
    cluster: Cluster,
    workload: Workload,
    failures: FailureInjector,
    responders: Vec<Responder>,
    event_readers: EventReaders,
    leaders: Leaders,
    terms: Terms,
    is_used: bool,
    injects_failures: bool,
}

/// Simulates the cluster of a seed until it ends or an invariant is violated.
pub(super) fn simulate(seed: u64) -> RunReport {
    let mut run = Run {
        cluster: Cluster::new(seed),
        workload: Workload::new(),
        failures: FailureInjector::default(),
        responders: (0..RESPONDERS).map(|_| Responder::default()).collect(),
        event_readers: EventReaders::default(),
        leaders: Leaders::default(),
        terms: Terms::default(),
        is_used: false,
        injects_failures: false,
    };
    let violation = run.play().err();
    if let Some(violation) = &violation {
        run.cluster.note(&format!("VIOLATION: {violation}"));
    }
    run.report(seed, violation)
}

impl Run {
    fn play(&mut self) -> Result<(), String> {
        let machines = self.cluster.random.weighted(SIZES).unwrap_or(3);
        self.grow(machines)?;
        self.failures.draw(&mut self.cluster);
        self.injects_failures = true;
        let end = self.cluster.now + FAILURE_PHASE;
        while self.cluster.now < end {
            self.step()?;
        }
        self.injects_failures = false;
        self.recover()?;
        self.check()?;
        self.restore()
    }

    /// Advances the simulation by a tick, and checks the invariants that hold at any time.
    fn step(&mut self) -> Result<(), String> {
        self.cluster.tick();
        // This precedes power cuts, which would hide the latest state of a machine.
        self.leaders.observe(&mut self.cluster)?;
        self.terms.observe(&self.cluster)?;
        self.failures.step(&mut self.cluster)?;
        if self.injects_failures {
            self.failures.inject_due(&mut self.cluster);
        }
        self.workload.step(&mut self.cluster, self.is_used);
        for responder in &mut self.responders {
            responder.step(&mut self.cluster)?;
        }
        self.event_readers.step(&mut self.cluster)?;
        receivers::check(&self.cluster)
    }

    /// Advances the simulation until `condition` returns a value. `what` describes the condition in the error "not
    /// within …".
    fn wait<T>(
        &mut self,
        what: &str,
        limit: Duration,
        mut condition: impl FnMut(&mut Self) -> Option<T>,
    ) -> Result<T, String> {
        let end = self.cluster.now + limit;
        while self.cluster.now < end {
            self.step()?;
            if let Some(met) = condition(self) {
                return Ok(met);
            }
        }
        Err(format!("not within {limit:?}: {what}"))
    }

    /// Waits for the result of work on a machine.
    fn result_of<T>(
        &mut self,
        what: &str,
        work: Option<oneshot::Receiver<Result<T, String>>>,
    ) -> Result<T, String> {
        let mut result = work.ok_or_else(|| format!("no coordinator runs: {what}"))?;
        let received = self.wait(what, GROWTH_TIMEOUT, |_| match result.try_recv() {
            Err(TryRecvError::Empty) => None,
            received => Some(received),
        })?;
        received
            .map_err(|_| format!("the machine has stopped: {what}"))?
            .map_err(|why| format!("{what}: {why}"))
    }

    fn wait_for_start(&mut self, id: NodeId) -> Result<(), String> {
        self.wait("a new coordinator starts", GROWTH_TIMEOUT, |run| {
            run.cluster.machines.get(&id)?.consensus().map(drop)
        })
    }

    /// Creates a cluster and adds coordinators to it while it is used.
    fn grow(&mut self, machines: usize) -> Result<(), String> {
        self.cluster.add(1, peer_address(1))?;
        self.wait_for_start(1)?;
        let initialised = self.cluster.run(1, |consensus| async move {
            let done = consensus.initialise(peer_address(1), agent_address(1), Vec::new()).await;
            done.map_err(|error| error.to_string())
        });
        self.result_of("a new cluster is initialised", initialised)?;
        self.is_used = true;
        for _ in 1..machines {
            let requests = [self.cluster.request_id(), self.cluster.request_id()];
            let token = TokenId(self.cluster.random.number());
            let enrolled = self.cluster.run(1, |consensus| enrol(consensus, token, requests));
            let id = self.result_of("a coordinator is enrolled", enrolled)?;
            self.cluster.add(id, peer_address(id))?;
            self.wait_for_start(id)?;
            let added = self.cluster.run(1, |consensus| async move {
                let added =
                    consensus.add_member(Actor::Leader(1), id, peer_address(id), agent_address(id)).await;
                added.map_err(|error| error.to_string())
            });
            self.result_of("a coordinator is added", added)?;
        }
        self.cluster.note(&format!("{machines} coordinators"));
        Ok(())
    }

    /// Ends all failures, and waits until every coordinator has recovered.
    fn recover(&mut self) -> Result<(), String> {
        // One returns later than the others, which have to own its subjects meanwhile.
        let is_complete = !self.failures.awaits_replacement();
        let late = self.cluster.machines.keys().next_back().copied().filter(|_| is_complete);
        self.failures.end_all(&mut self.cluster, late)?;
        if let Some(late) = late {
            self.wait("the others own the subjects of a coordinator that is off", TAKEOVER_TIMEOUT, |run| {
                let have_started = run.cluster.running().len() + 1 == run.cluster.machines.len();
                (have_started && owners::agree(&run.cluster)).then_some(())
            })?;
            self.cluster.start(late)?;
        }
        self.wait("all coordinators follow one leader", RECOVERY_TIMEOUT, |run| {
            common_leader(&run.cluster).filter(|_| !run.failures.awaits_replacement())
        })?;
        self.wait("clients are served again", RECOVERY_TIMEOUT, |run| {
            acknowledged_writes::are_enough(&run.workload.history).then_some(())
        })?;
        self.is_used = false;
        self.wait("all clients have an answer", RECOVERY_TIMEOUT, |run| {
            (!run.workload.is_waiting()).then_some(())
        })
    }

    /// Checks a cluster that has recovered.
    fn check(&mut self) -> Result<(), String> {
        for (id, answer) in fresh_writes::send(&mut self.cluster) {
            self.result_of(&format!("coordinator {id} serves a new write"), Some(answer))?;
        }
        self.wait("decisions end when their time is over", RECOVERY_TIMEOUT, |run| {
            let ledger = run.ledger()?;
            expiry::overdue(&run.workload.history, &ledger).is_empty().then_some(())
        })?;
        self.wait("all coordinators apply the same log", RECOVERY_TIMEOUT, |run| {
            equal_ledgers::compare(&run.cluster)
        })??;
        let ledger = self.ledger().ok_or("no coordinator runs")?;
        acknowledged_writes::check(&self.workload.history, &ledger)?;
        repeated_commands::check(&self.workload.history, &ledger)?;
        tokens::check(&self.workload.history)?;
        linearizability::check(&self.workload.history)?;
        self.check_subscribers()
    }

    /// Checks what readers of events and responders have got, when nothing changes any more.
    fn check_subscribers(&mut self) -> Result<(), String> {
        self.wait(
            "all readers of events have the last one, and there was one about each decision",
            RECOVERY_TIMEOUT,
            |run| {
                let ledger = run.ledger()?;
                run.event_readers.compare(&ledger)
            },
        )??;
        let is_equal = self.wait("all responders have the newest revision", RECOVERY_TIMEOUT, |run| {
            let ledger = run.ledger()?;
            let matches: Option<Vec<bool>> =
                run.responders.iter().map(|responder| responder.matches(&ledger)).collect();
            matches.map(|matches| !matches.contains(&false))
        })?;
        if is_equal { Ok(()) } else { Err("a responder has other decisions than the ledger".to_owned()) }
    }

    /// Returns the ledger of any running coordinator.
    fn ledger(&self) -> Option<Arc<Ledger>> {
        self.cluster.machines.values().find_map(|machine| Some(machine.consensus()?.ledger()))
    }

    /// Destroys all machines, and restores a backup from before the last changes. Responders that have those changes
    /// must not keep them.
    fn restore(&mut self) -> Result<(), String> {
        let any = self.cluster.random_running().ok_or("no coordinator runs")?;
        let backup = self
            .cluster
            .run(any, |consensus| async move { back_up(consensus).await.map_err(|error| error.to_string()) });
        let backup = self.result_of("a backup is made", backup)?;
        for (_, answer) in fresh_writes::send(&mut self.cluster) {
            self.result_of("a write after the backup", Some(answer))?;
        }
        self.check_subscribers()?;
        let lost_revision = self.ledger().ok_or("no coordinator runs")?.revision();
        self.cluster.note("all machines are destroyed, and the backup is restored");
        self.cluster.machines.clear();
        self.leaders.forget_terms();
        let restored = Machine::restore(backup, peer_address(0), &self.cluster.network);
        let machine = restored.map_err(|error| format!("the backup cannot be restored: {error:#}"))?;
        let id = machine.id();
        self.cluster.machines.insert(id, machine);
        self.cluster.start(id)?;
        // A responder that returns at once is ahead of the ledger. Only the id shows a later one that it has another past.
        let late = self.responders.pop();
        self.wait_for_start(id)?;
        self.is_used = true;
        self.wait("the restored cluster has revisions with new numbers", RECOVERY_TIMEOUT, |run| {
            run.ledger().filter(|ledger| ledger.revision() > lost_revision).map(drop)
        })?;
        self.responders.extend(late);
        self.is_used = false;
        self.wait("all clients have an answer", RECOVERY_TIMEOUT, |run| {
            (!run.workload.is_waiting()).then_some(())
        })?;
        self.check_subscribers()
    }

    fn report(self, seed: u64, violation: Option<String>) -> RunReport {
        let network = self.cluster.network.counters();
        RunReport {
            seed,
            violation,
            has_crashed: false,
            operations: self.workload.history.operations,
            leader_changes: self.leaders.changes(),
            failures: self.failures.counts,
            lost_messages: network.lost + network.stopped,
            repeated_messages: network.repeated,
            digest: self.cluster.network.digest(),
            timeline: self.cluster.timeline,
        }
    }
}
