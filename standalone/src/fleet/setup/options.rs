//! The options that `init` and `join` share.

use crate::fleet::{
    address,
    format::Format,
    host::{Host, Place},
    mail::Mail,
};
use anyhow::Context as _;
use clap::{Args, FromArgMatches as _};
use netguard_cluster::node::HostPort;
use netguard_coordinator::single_host::LOCAL;
use netguard_core::identity::{Role, is_name};
use netguard_daemon::config::parse_duration;
use std::{net::SocketAddr, time::Duration};

#[derive(Debug, Args)]
pub(in crate::fleet) struct SetupOptions {
    /// Name of this host in the fleet [default: its host name, without the domain]
    #[arg(long, value_parser = parse_name)]
    pub(in crate::fleet) name: Option<String>,
    /// Name or address at which other hosts reach this coordinator; coordinators use the next port [default: its own address, port 7443]
    #[arg(long, value_name = "HOST[:PORT]", value_parser = address::parse)]
    pub(in crate::fleet) address: Option<HostPort>,
    /// Interface to watch; can be given several times [default: as in netguard.yaml, or else those with an address]
    #[arg(long = "interface", value_name = "NAME")]
    pub(super) interfaces: Vec<String>,
    /// Serve the web console of a coordinator there, such as 0.0.0.0:7445 for other machines [default: 127.0.0.1:7445]
    #[arg(long, value_name = "ADDR:PORT")]
    pub(super) listen_console: Option<SocketAddr>,
    #[command(flatten)]
    pub(in crate::fleet) place: Place,
    /// Keep running, start the programs again that end, and stop them at a signal: for the command of a container
    #[arg(long)]
    pub(super) foreground: bool,
    /// How long to wait for each program
    #[arg(long, value_name = "DURATION", value_parser = parse_duration, default_value = "1m")]
    pub(super) wait: Duration,
    /// Output format
    #[arg(short, long, value_enum, default_value = "table")]
    pub(super) output: Format,
    #[command(flatten)]
    pub(super) mail: Mail,
}

impl SetupOptions {
    pub(in crate::fleet) fn defaults() -> anyhow::Result<Self> {
        let command = Self::augment_args(clap::Command::new("join")).mut_args(|option| option.env(None));
        Ok(Self::from_arg_matches(&command.try_get_matches_from(["join"])?)?)
    }

    pub(in crate::fleet) fn need_coordinator(&self) -> bool {
        self.address.is_some() || self.listen_console.is_some() || !self.mail.recipients.is_empty()
    }

    /// Returns the name that the host has in its fleet, or is to get.
    pub(super) fn name_of(&self, host: &Host) -> anyhow::Result<String> {
        let known = match host.name() {
            known if host.is_alone() || host.has_former_identity(Role::Sensor) => self.name.clone().or(known),
            known => known,
        };
        known
            .or_else(|| self.new_name(host))
            .or_else(|| host.is_alone().then(|| LOCAL.to_owned()))
            .context("this machine has no name that distinguishes it from others: give it one with --name")
    }

    /// Returns the name that a host without an identity gets.
    pub(in crate::fleet) fn new_name(&self, host: &Host) -> Option<String> {
        let setting = host.record.sources.load().ok().and_then(|settings| settings.host_name);
        self.name
            .clone()
            .or(setting)
            .or_else(netguard_client::machine::host_name)
            .filter(|name| name != LOCAL)
    }
}

fn parse_name(text: &str) -> Result<String, &'static str> {
    let name = text.to_ascii_lowercase();
    if is_name(&name) {
        Ok(name)
    } else {
        Err("use 1 to 63 of a-z, 0-9, '.', '_', '-', starting with a letter or digit")
    }
}
