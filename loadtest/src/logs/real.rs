//! `netguard-lab logs real`: the share of attempts that NetGuard, fail2ban and CrowdSec stop in the logs of real servers.

mod labelled;
mod peers;
mod standing;

pub use labelled::{LabelledLog, Score};

use super::{crowdsec, finish};
use crate::world::{in_world_with_hosts, tools};
use clap::Args;
use serde::Serialize;
use std::{path::PathBuf, process::ExitCode};

/// Options of `netguard-lab logs real`.
#[derive(Debug, Clone, Args)]
pub struct RealArgs {
    /// Directory with logs/real/LABELS.tsv, and beside that a directory for each log.
    #[arg(long, value_name = "DIR", env = "NETGUARD_DATA", required_unless_present = "log")]
    pub data: Option<PathBuf>,
    /// Your own logs instead, each of one service. Sources with a success count as innocents, and others with a failure as attackers.
    #[arg(long, value_name = "FILE", num_args = 1..)]
    pub log: Vec<PathBuf>,
    /// Directory of CrowdSec, as scripts/setup/unpack.sh crowdsec unpacks it.
    #[arg(long, default_value = crowdsec::DIRECTORY)]
    pub crowdsec: PathBuf,
    /// Print the figures as one JSON object on the last line.
    #[arg(long)]
    pub json: bool,
}

#[derive(Debug, Serialize)]
struct Figures {
    ok: bool,
    logs: Vec<Row>,
    /// With full tables, for users with one account and with 16.
    standing_mib: [f64; 2],
}

#[derive(Debug, Serialize)]
struct Row {
    log: String,
    attempts: usize,
    netguard: Score,
    fail2ban: Score,
    crowdsec: Score,
}

impl Row {
    fn failures(&self) -> impl Iterator<Item = String> {
        let is_behind = self.netguard.stopped <= self.fail2ban.stopped.max(self.crowdsec.stopped);
        let innocents = self
            .netguard
            .innocents
            .iter()
            .map(|source| format!("{}: the innocent {source} is blocked", self.log));
        innocents.chain(is_behind.then(|| format!("{}: NetGuard is not ahead of both peers", self.log)))
    }
}

pub(super) async fn run(args: &RealArgs) -> anyhow::Result<ExitCode> {
    tools::require(tools::WORLD, false)?;
    crowdsec::require(&args.crowdsec)?;
    let labelled = match &args.data {
        Some(data) if args.log.is_empty() => LabelledLog::read_all(data)?,
        _ => args
            .log
            .iter()
            .map(|path| LabelledLog::read_own(&path.to_string_lossy().replace('/', "_"), path))
            .collect::<Result<_, _>>()?,
    };
    let standing_mib @ [least, most] = [1, 16].map(standing::full_mib);
    println!("Standing with full tables: {least:.1} MiB, or {most:.1} if each user has 16 accounts.");
    println!("Share of attempts stopped, and in parentheses the innocents that were blocked.\n");
    println!("| log | attempts | NetGuard | fail2ban | CrowdSec |\n|---|---|---|---|---|");
    let logs = in_world_with_hosts(1, async |world| {
        let mut rows = Vec::new();
        for log in &labelled {
            let plain = peers::unpack(log, world)?;
            let row = Row {
                log: log.name.clone(),
                attempts: log.attempts().count(),
                netguard: log.replay()?,
                fail2ban: log.score(&peers::fail2ban(log, &plain)?),
                crowdsec: log.score(&peers::crowdsec(log, &plain, &args.crowdsec, world).await?),
            };
            println!(
                "| `{}` | {} | {} | {} | {} |",
                row.log, row.attempts, row.netguard, row.fail2ban, row.crowdsec
            );
            rows.push(row);
        }
        Ok(rows)
    })
    .await?;
    let failures: Vec<_> = logs.iter().flat_map(Row::failures).collect();
    finish(&Figures { ok: failures.is_empty(), logs, standing_mib }, &failures, args.json)
}
