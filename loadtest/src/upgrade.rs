//! `netguard-lab upgrade`: upgrades a fleet from an earlier release while it is attacked. The coordinators
//! are upgraded first, one after the other, and one of them is downgraded once in between. The agents follow.

mod attackers;
mod content;
mod listing;
mod report;
mod upgrade_steps;
mod writer;

use crate::{
    figures::finish,
    fleet::Binaries,
    world::{in_world_with_hosts, tools},
};
use clap::Args;
use std::{path::PathBuf, process::ExitCode};

/// Several hosts: while the sensor of one of them is replaced, the others still detect attacks.
const HOSTS: u8 = 3;

/// Options of `netguard-lab upgrade`.
#[derive(Debug, Clone, Args)]
pub struct UpgradeArgs {
    /// Directory of the earlier release's programs.
    #[arg(long)]
    pub from: PathBuf,
    /// Directory of the current programs. Default: the directory of this program.
    #[arg(long, env = "NETGUARD_LAB_BIN")]
    pub bin_dir: Option<PathBuf>,
    /// Log filter of the daemons. The logs are kept when something fails.
    #[arg(long, default_value = "info,openraft=error")]
    pub log: String,
}

/// Upgrades a fleet and prints the results; the last line is one JSON object. The exit code is a failure if
/// something was lost, or if an attack was not stopped in time.
pub async fn run(args: &UpgradeArgs) -> anyhow::Result<ExitCode> {
    tools::require(tools::WORLD, false)?;
    let programs = upgrade_steps::ProgramVersions {
        earlier: Binaries::find(Some(&args.from))?,
        current: Binaries::find(args.bin_dir.as_deref())?,
    };
    let report = in_world_with_hosts(HOSTS, async |world| {
        let report = upgrade_steps::run(world, &programs, &args.log).await?;
        if !report.failures.is_empty() {
            world.keep_scratch();
        }
        Ok(report)
    })
    .await?;
    finish(&report, &report.failures, true)
}
