//! Finds a `netguard run` on this host, with the options that it was started with.

use super::processes::{self, Invocation};
use crate::{
    run::Run,
    sources::{DATA_DIR, Sources, insert},
};
use clap::{Args as _, FromArgMatches as _};
use rustix::process::{Pid, getpid};
use std::path::{Path, PathBuf};

/// Returns the one that runs besides this process, with this data directory if one is named.
pub(super) fn find(data_dir: Option<&Path>) -> Option<(Pid, Invocation)> {
    processes::list().into_iter().find(|(pid, invocation)| {
        let is_in = |named: &Path| {
            data_dir_of(invocation).is_ok_and(|own| own.canonicalize().is_ok_and(|own| own == named))
        };
        *pid != getpid()
            && parse(invocation).is_ok_and(|run| !run.self_test.is_requested())
            && data_dir.is_none_or(is_in)
    })
}

/// Parses the arguments of `netguard run`, with its own environment and working directory.
fn parse(invocation: &Invocation) -> anyhow::Result<Run> {
    anyhow::ensure!(invocation.arguments.first().is_some_and(|word| word == "run"), "not `netguard run`");
    let command = Run::augment_args(clap::Command::new("run")).mut_args(|option| option.env(None));
    let mut run = Run::from_arg_matches(&command.try_get_matches_from(&invocation.arguments)?)?;
    for (path, variable) in [(&mut run.config, "NETGUARD_CONFIG"), (&mut run.data_dir, "NETGUARD_DATA_DIR")] {
        *path = path
            .take()
            .or(invocation.environment.get(variable).map(Into::into))
            .map(|path| invocation.directory.join(path));
    }
    Ok(run)
}

fn data_dir_of(invocation: &Invocation) -> anyhow::Result<PathBuf> {
    match parse(invocation)?.data_dir {
        Some(named) => Ok(named),
        None => Ok(sources_of(invocation)?.load()?.data_dir.unwrap_or_else(|| DATA_DIR.into())),
    }
}

/// Returns the settings with which such a process would start now.
pub(super) fn sources_of(invocation: &Invocation) -> anyhow::Result<Sources> {
    let mut sources = parse(invocation)?.sources()?;
    if let Some(relative) = sources.load()?.data_dir.filter(|path| path.is_relative()) {
        insert(&mut sources.options, "data_dir", serde_json::to_value(invocation.directory.join(relative))?);
    }
    Ok(sources)
}
