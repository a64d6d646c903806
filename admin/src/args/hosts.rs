//! The changes of hosts, and the filters and pages of `hosts`, `sensors` and `responders`.

use clap::Args;
use netguard_proto::hosts::STATES;

#[derive(Debug, Default, Args)]
#[command(next_help_heading = "Options of the list")]
pub struct HostArgs {
    /// Only those whose name, address or version contains this text
    #[arg(long, global = true, value_name = "TEXT")]
    pub search: Option<String>,
    /// Only those in this state
    #[arg(long, global = true, value_parser = STATES)]
    pub state: Option<String>,
    /// Only those with this problem, such as clock.off or log, or that cannot use the content with this name
    #[arg(long, global = true, value_name = "NAME")]
    pub problem: Option<String>,
    /// Only those that run this version
    #[arg(long = "version", global = true, value_name = "VERSION")]
    pub agent_version: Option<String>,
    /// Only those that are connected to this coordinator
    #[arg(long, global = true, value_name = "ID", value_parser = clap::value_parser!(u64).range(1..))]
    pub connected_to: Option<u64>,
    /// Only those with a log whose name contains this text
    #[arg(long, global = true, value_name = "TEXT")]
    pub log: Option<String>,
    /// Only those on which this service listens, such as sshd
    #[arg(long, global = true, value_name = "NAME")]
    pub service: Option<String>,
    /// The order [default: by name if all fit on a page, otherwise exceptions first]
    #[arg(long, global = true, value_parser = ["name", "state", "version"])]
    pub sort: Option<String>,
    /// Maximum number to show; 0 for all [default: 100 in a table, all in JSON and YAML]
    #[arg(long, global = true)]
    pub limit: Option<u32>,
    /// Continue a list that was cut, where its last line says
    #[arg(long, global = true)]
    pub page: Option<String>,
}

#[derive(Debug, clap::Subcommand)]
pub enum HostCommand {
    /// Remove a host with all its programs; its name is free at once
    Remove {
        /// Name of the host
        name: String,
    },
    /// Give a host another name, without visiting it
    Rename {
        /// Name of the host
        name: String,
        /// Its new name
        to: String,
    },
    /// Print the command with which a reinstalled machine gets the name, labels and history of a host
    Replace {
        /// Name of the host
        name: String,
        /// How long the token can be used [default: 1h]
        #[arg(long, value_parser = super::parse_seconds, value_name = "DURATION")]
        ttl: Option<u64>,
        #[arg(long, hide = true)]
        agents_only: bool,
    },
    /// Set or remove labels, by which groups of the policy select hosts
    Label {
        /// Name of the host
        name: String,
        /// KEY=VALUE sets a label, and KEY- removes it
        #[arg(required_unless_present = "coordinator", value_parser = netguard_proto::hosts::parse_label)]
        labels: Vec<(String, String)>,
        #[arg(long, hide = true, conflicts_with = "labels")]
        coordinator: Option<u64>,
    },
}
