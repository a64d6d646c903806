//! `netguard suspects trace`, which needs no coordinator.

use clap::{ArgMatches, FromArgMatches as _, Parser};
use netguard_responder::callers::trace::next_caller;
use std::{
    io::{Write as _, stdout},
    time::Duration,
};

/// Wait for the next call from this host to a peer, and show the program, its package and its parents
#[derive(Debug, Parser)]
#[command(
    name = "trace",
    after_help = "Examples:\n  netguard suspects trace 203.0.113.9:7000\n  netguard suspects trace scan --wait 12h"
)]
pub(crate) struct Trace {
    /// IP address with or without a port; NAME:PORT, which is looked up; a domain, for DNS queries under it; '*:PORT' for many calls to a port; or scan or mail
    peer: String,
    /// Longest time to wait
    #[arg(long, default_value = "1h", value_parser = netguard_daemon::config::parse_duration)]
    wait: Duration,
}

impl Trace {
    /// Returns this command if a command line has it.
    pub(crate) fn find(matches: &ArgMatches) -> Option<anyhow::Result<Self>> {
        let options = matches.subcommand_matches("suspects")?.subcommand_matches("trace")?;
        let is_given =
            |id: &clap::Id| options.value_source(id.as_str()) == Some(clap::parser::ValueSource::CommandLine);
        if options
            .ids()
            .filter(|id| is_given(id))
            .any(|id| ["host", "output", "preview"].contains(&id.as_str()))
        {
            return Some(Err(anyhow::anyhow!(
                "this command prints text about its own host: run it there, without --host, -o and --preview"
            )));
        }
        Some(Self::from_arg_matches(options).map_err(Into::into))
    }

    pub(crate) async fn run(self) -> anyhow::Result<()> {
        let description = next_caller(&self.peer, self.wait).await?;
        Ok(writeln!(stdout(), "{description}")?)
    }
}
