//! `netguard-lab bench year`: start and memory of a coordinator during a year of hourly imports and detections.
//!
//! The coordinator runs in this process, and its clock skips ahead after each hour's work.

use super::{
    coordinator::{REST, commit, enforce, propose},
    single_host::listed_address,
};
use crate::{cpu_time::cpu_time_of_process, figures::conclude, memory::memory_mib};
use clap::{Args, value_parser};
use netguard_cluster::raft::Consensus;
use netguard_coordinator::testing::{create_cluster, local_config, start};
use netguard_core::{
    decision::{DecisionId, Verb},
    net::Prefix,
};
use netguard_daemon::{clock, drain::Drain, program};
use netguard_ledger::{Command, Import, ImportEntry, MAX_IMPORT};
use serde::Serialize;
use std::{process::ExitCode, time::Duration};
use tokio::{runtime::Builder, task::JoinSet};

const HOUR: Duration = Duration::from_secs(3_600);
const DETECTIONS_PER_HOUR: u32 = 20;
/// Each import replaces one in this number of addresses.
const REPLACED_FRACTION: u32 = 100;

#[derive(Debug, Clone, Args)]
pub struct YearArgs {
    /// Number of addresses in the list.
    #[arg(long, default_value_t = 2_000, value_parser = value_parser!(u32).range(100..=20_000))]
    addresses: u32,
    /// The days after which the coordinator is measured and restarted.
    #[arg(long, default_value = "1,30,120,365", value_delimiter = ',', value_parser = value_parser!(u32).range(1..=400))]
    days: Vec<u32>,
    /// Print the result as one JSON object on the last line.
    #[arg(long)]
    json: bool,
}

#[derive(Debug, Serialize)]
struct Sample {
    days: u32,
    decisions: usize,
    mib: f64,
    start_cpu_ms: u128,
}

pub(super) fn run(args: &YearArgs) -> ExitCode {
    // The allocator gets the settings that it has in the programs.
    program::run("netguard-lab", Builder::new_multi_thread().worker_threads(2), async {
        conclude(&measure(args).await?, true, args.json).map(drop)
    })
}

async fn measure(args: &YearArgs) -> anyhow::Result<Vec<Sample>> {
    let (directory, mut drain, process) = (tempfile::tempdir()?, Drain::new(), std::process::id());
    create_cluster(directory.path())?;
    let config = local_config(&directory.path().join("data"));
    let mut coordinator = start(&config, &drain).await?;
    coordinator.readiness.ready().await;
    enforce(&coordinator.consensus).await?;
    println!("| days | decisions in force | MiB at rest | CPU of a start |\n|---|---|---|---|");
    let (mut samples, mut hours) = (Vec::new(), 0);
    for &days in &args.days {
        while hours < days * 24 {
            clock::skip(HOUR);
            work(&coordinator.consensus, hours, args.addresses).await?;
            hours += 1;
        }
        let decisions = coordinator.consensus.ledger().decision_count();
        tokio::time::sleep(REST).await;
        let mib = memory_mib(process, "RssAnon")?;
        std::mem::replace(&mut drain, Drain::new()).start();
        coordinator.finished().await?;
        let before = cpu_time_of_process(process)?;
        coordinator = start(&config, &drain).await?;
        coordinator.readiness.ready().await;
        let start_cpu_ms = cpu_time_of_process(process)?.saturating_sub(before).as_millis();
        println!("| {days} | {decisions} | {mib:.0} | {start_cpu_ms} ms |");
        samples.push(Sample { days, decisions, mib, start_cpu_ms });
    }
    drain.start();
    coordinator.finished().await?;
    Ok(samples)
}

/// Makes the decisions of an hour.
async fn work(consensus: &Consensus, hour: u32, addresses: u32) -> anyhow::Result<()> {
    let first = hour * (addresses / REPLACED_FRACTION);
    let entry = |number| ImportEntry {
        prefix: Prefix::host(listed_address(number).into()),
        ttl_seconds: (HOUR * 3).as_secs(),
        reason: None,
    };
    let entries: Vec<_> = (first..first + addresses).map(entry).collect();
    for part in entries.chunks(MAX_IMPORT) {
        let (first_id, reason) = (DecisionId(rand::random()), "list".to_owned());
        let import = Import { first_id, verb: Verb::Block, kind: None, reason, entries: part.to_vec() };
        commit(consensus, Command::Import(import.into())).await?;
    }
    let mut proposals = JoinSet::new();
    for number in hour * DETECTIONS_PER_HOUR..(hour + 1) * DETECTIONS_PER_HOUR {
        proposals.spawn(propose(consensus.clone(), number));
    }
    proposals.join_all().await.into_iter().collect()
}
