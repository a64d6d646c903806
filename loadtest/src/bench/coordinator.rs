//! Measures whether the memory of a coordinator levels off while short blocks come and go for days.
//!
//! The coordinator runs in this process, and its clock skips ahead after each batch of decisions.

use crate::{figures::conclude, memory::memory_mib};
use anyhow::Context as _;
use clap::Args;
use netguard_cluster::{raft::Consensus, wall_clock::now};
use netguard_coordinator::{
    config::Config,
    testing::{create_cluster, local_config, start},
};
use netguard_core::{
    decision::{Decision, DecisionId, Origin, Proof, Score, Target, Verb},
    kind::Kind,
    net::Prefix,
    policy::{Mode, Policy},
    trace::TraceParent,
};
use netguard_daemon::{budget::Budget, clock, config::HumanSize, drain::Drain, program};
use netguard_ledger::{Actor, Command, RequestId};
use serde::Serialize;
use std::{net::Ipv4Addr, process::ExitCode, time::Duration};
use tokio::{runtime::Builder, task::JoinSet};

/// The memory of the smallest coordinator of a fleet, and the default budget of a machine with 1 GiB.
const BUDGET_MIB: u32 = 256;
/// Ten decisions a second, of which 600 are in force at a time.
const BATCH: u32 = 100;
const TIME_OF_BATCH: Duration = Duration::from_secs(10);
const BLOCK_TIME: Duration = Duration::from_secs(60);
const SAMPLES: u32 = 10;
/// The time within which a program at rest returns free memory to the kernel. In real time, ten decisions a second count as rest.
pub(super) const REST: Duration = Duration::from_secs(45);
/// The most by which the memory may grow in the second half of a run that has levelled off.
const MAX_LATE_GROWTH: f64 = 1.1;

#[derive(Debug, Clone, Args)]
pub struct CoordinatorArgs {
    /// Number of decisions, each about another address.
    #[arg(long, default_value_t = 3_000_000, value_parser = clap::value_parser!(u32).range(1_000..=10_000_000))]
    decisions: u32,
    /// Print the result as one JSON object on the last line.
    #[arg(long)]
    json: bool,
}

#[derive(Debug, Serialize)]
struct Sample {
    decisions: u32,
    /// The anonymous memory of the process, which the kernel cannot take back.
    mib: f64,
    /// The same after [`REST`], in the middle and at the end of the run.
    resting_mib: Option<f64>,
}

impl Sample {
    async fn take(decisions: u32, takes_rest: bool) -> anyhow::Result<Self> {
        let used = || memory_mib(std::process::id(), "RssAnon");
        let mib = used()?;
        if takes_rest {
            tokio::time::sleep(REST).await;
        }
        Ok(Self { decisions, mib, resting_mib: takes_rest.then(used).transpose()? })
    }
}

/// The exit code is a failure if the memory exceeds the budget, or still grows.
pub(super) fn run(args: &CoordinatorArgs) -> ExitCode {
    // The allocator gets the settings that it has in the programs.
    program::run("netguard-lab", Builder::new_multi_thread().worker_threads(2), async {
        let samples = measure(args.decisions).await?;
        // The checks below decide the exit code.
        let _ = conclude(&samples, true, args.json)?;
        let resting: Vec<_> = samples.iter().filter_map(|sample| sample.resting_mib).collect();
        let [early, late] = resting[..] else { anyhow::bail!("the run is too short") };
        anyhow::ensure!(late <= f64::from(BUDGET_MIB), "the memory exceeds the budget of {BUDGET_MIB} MiB");
        anyhow::ensure!(late <= early * MAX_LATE_GROWTH, "the memory has not levelled off");
        Ok(())
    })
}

async fn measure(decisions: u32) -> anyhow::Result<Vec<Sample>> {
    let (directory, drain) = (tempfile::tempdir()?, Drain::new());
    create_cluster(directory.path())?;
    let size = Some(HumanSize(u64::from(BUDGET_MIB) << 20));
    let config = Config {
        budget: Budget { memory: size, disk: size },
        ..local_config(&directory.path().join("data"))
    };
    let coordinator = start(&config, &drain).await?;
    coordinator.readiness.ready().await;
    enforce(&coordinator.consensus).await?;

    println!("| decisions | hours | MiB | MiB at rest |\n|---|---|---|---|");
    let (began, batches, mut samples) = (now(), decisions / BATCH, Vec::new());
    for batch in 1..=batches {
        let mut proposals = JoinSet::new();
        for number in (batch - 1) * BATCH..batch * BATCH {
            proposals.spawn(propose(coordinator.consensus.clone(), number));
        }
        proposals.join_all().await.into_iter().collect::<anyhow::Result<()>>()?;
        clock::skip(TIME_OF_BATCH);
        if batch % (batches / SAMPLES) == 0 {
            let takes_rest = (samples.len() + 1) % (SAMPLES as usize / 2) == 0;
            let sample = Sample::take(batch * BATCH, takes_rest).await?;
            let hours = now().since(began).as_secs() / 3_600;
            let resting = sample.resting_mib.map(|mib| format!("{mib:.0}")).unwrap_or_default();
            println!("| {} | {hours} | {:.0} | {resting} |", sample.decisions, sample.mib);
            samples.push(sample);
        }
    }
    drain.start();
    coordinator.finished().await?;
    Ok(samples)
}

/// Only enforced blocks leave repeat offenders, and removals for bouncers.
pub(super) async fn enforce(consensus: &Consensus) -> anyhow::Result<()> {
    let base_version = consensus.ledger().policy_version();
    let policy = Box::new(Policy { mode: Mode::Enforce, ..Policy::default() });
    commit(consensus, Command::PolicyApply { policy, base_version }).await
}

pub(super) async fn propose(consensus: Consensus, number: u32) -> anyhow::Result<()> {
    // The addresses are public, and those of one hour are in different networks.
    let source = Ipv4Addr::from((20 << 24) + (number % 200_000) * 4_096 + number / 200_000 * 64 + 1);
    let decision = Decision {
        id: DecisionId(rand::random()),
        verb: Verb::Block,
        target: Target::Source(Prefix::host(source.into())),
        origin: Origin::Detector,
        kinds: vec![Kind::PortScan],
        score: Score::default(),
        proof: Proof::Handshake,
        sensors: vec![format!("web-{}", number % 10)],
        sample_flows: vec![format!("{source}:40000 to 192.0.2.1:{}", number % 1_000)],
        reason: format!("{} closed ports within a minute", 20 + number % 1_000),
        created_at: now(),
        expires_at: now().saturating_add(BLOCK_TIME),
        revision: 0,
        trace: TraceParent::default(),
        simulated_because: None,
        first_packet_at: None,
        threshold_at: None,
        service: None,
        behaviour: None,
    };
    commit(&consensus, Command::Propose { decision: Box::new(decision) }).await
}

pub(super) async fn commit(consensus: &Consensus, command: Command) -> anyhow::Result<()> {
    let (id, actor) = (RequestId(rand::random()), Actor::Leader(consensus.node_id()));
    let applied = consensus.propose(id, actor, TraceParent::default(), command).await?;
    applied.outcome.map(drop).context("the ledger has refused a command")
}
