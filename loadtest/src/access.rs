//! `netguard-lab access`: trusted lists, access rules and the challenge on four hosts, each with another firewall and another proxy.

mod challenge;
mod cost;
mod hooks;
mod lists;
mod names;
mod pages;
mod rules;
mod scene;

use crate::{
    figures::finish,
    fleet::{Binaries, CommonArgs},
    world::in_world_with_hosts,
};
use clap::{Args, ValueEnum};
use scene::Scene;
use serde_json::json;
use std::{path::PathBuf, process::ExitCode};

/// Options of `netguard-lab access`.
#[derive(Debug, Clone, Args)]
pub struct AccessArgs {
    /// Run only these trials.
    #[arg(long, value_delimiter = ',')]
    only: Vec<Trial>,
    /// For how long the scraper sends 500 requests a second to each proxy.
    #[arg(long, default_value_t = 40, value_parser = clap::value_parser!(u32).range(15..=250))]
    seconds: u32,
    /// Accepted as by the other measurements. This one reads no captures.
    #[arg(long)]
    data: Option<PathBuf>,
    #[command(flatten)]
    common: CommonArgs,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Trial {
    Rules,
    Challenge,
    Pages,
    Hooks,
    Lists,
    Names,
    Cost,
}

/// Runs the trials. The exit code is a failure if one of their checks fails.
pub async fn run(args: &AccessArgs) -> anyhow::Result<ExitCode> {
    let binaries = Binaries::find(args.common.bin_dir.as_deref())?;
    let (mut figures, mut failures) = (json!({}), Vec::new());
    in_world_with_hosts(4, async |world| {
        let binaries = names::with_own_names(world, binaries)?;
        let mut scene = Scene::start(world, &binaries, &args.common.log).await?;
        for trial in
            Trial::value_variants().iter().filter(|it| args.only.is_empty() || args.only.contains(it))
        {
            let (name, result) = match trial {
                Trial::Rules => ("rules", rules::run(&mut scene).await),
                Trial::Challenge => ("challenge", challenge::run(&mut scene, args.seconds).await),
                Trial::Pages => ("pages", pages::run(&scene).await),
                Trial::Hooks => ("hooks", hooks::run(&scene).await),
                Trial::Lists => ("lists", lists::run(&scene).await),
                Trial::Names => ("names", names::run(&mut scene).await),
                Trial::Cost => ("cost", cost::run(&scene).await),
            };
            figures[name] = result.unwrap_or_else(|error| {
                world.keep_scratch();
                failures.push(format!("{name}: {error:#}"));
                json!({ "failure": format!("{error:#}") })
            });
            println!("{name}: {:#}", figures[name]);
        }
        Ok(())
    })
    .await?;
    figures["ok"] = failures.is_empty().into();
    finish(&figures, &failures, args.common.json)
}
