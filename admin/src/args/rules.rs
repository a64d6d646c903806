//! Commands that manage the policy and what limits automatic decisions: allowlist and rollouts.

use super::ModeName;
use crate::{lists::ListFormat, moment::parse_seconds};
use clap::Subcommand;
use std::path::PathBuf;

#[derive(Debug, Subcommand)]
pub enum PolicyCommand {
    /// Print the policy in the form that `policy apply` reads
    Show {
        /// Version to print; 0 is the current one
        #[arg(long, default_value_t = 0)]
        version: u64,
    },
    /// Replace the policy, or change only its mode
    #[command(
        after_help = "Examples:\n  netguard policy apply --mode enforce\n  netguard policy show > policy.yaml; $EDITOR policy.yaml; netguard policy apply policy.yaml"
    )]
    Apply {
        /// Policy in YAML; `-` for standard input
        #[arg(required_unless_present = "mode")]
        file: Option<PathBuf>,
        /// Whether automatic decisions are enforced or only simulated
        #[arg(long, value_enum)]
        mode: Option<ModeName>,
        /// Check the policy without applying it
        #[arg(long)]
        dry_run: bool,
        /// Apply it only if this is the current version
        #[arg(long, value_name = "VERSION", default_value_t = 0)]
        base: u64,
    },
    /// Change single settings
    #[command(
        after_help = "Examples:\n  netguard policy set mode=enforce\n  netguard policy set kinds.port_scan.threshold=30 kinds.port_scan.mode=simulate"
    )]
    Set {
        /// Settings to change, as setting=value
        #[arg(required = true)]
        settings: Vec<String>,
        /// Check the result without applying it
        #[arg(long)]
        dry_run: bool,
    },
    /// Show what applying a file would change
    Diff {
        /// Policy in YAML; `-` for standard input
        file: PathBuf,
    },
    /// Show which decisions another policy would and would not make, without applying it
    #[command(
        after_help = "Examples:\n  netguard policy test policy.yaml\n  netguard policy test --set kinds.port_scan.threshold=30 --since 24h\n  netguard policy test policy.yaml --capture incident.pcap\n\nWithout --since, the policy is tested on the evidence that coordinators have in memory. They archive evidence for a day (evidence_archive in their configuration). A capture is read by netguard-sensor on this host."
    )]
    Test {
        /// Policy in YAML; `-` for standard input [default: the current policy]
        #[arg(required_unless_present_any = ["settings", "since"])]
        file: Option<PathBuf>,
        /// Setting to change in the file, or in the current policy if there is no file
        #[arg(long = "set", value_name = "SETTING=VALUE")]
        settings: Vec<String>,
        /// Evaluate all evidence that arrived within this time
        #[arg(long, value_parser = parse_seconds, value_name = "DURATION", conflicts_with = "capture")]
        since: Option<u64>,
        /// Evaluate a pcap or pcapng file instead of the cluster's evidence; `-` for standard input
        #[arg(long, value_name = "FILE")]
        capture: Option<PathBuf>,
        /// Your own addresses or networks in the traffic, separated by commas [default: all]
        #[arg(long, value_name = "PREFIX", value_delimiter = ',', requires = "capture")]
        own: Vec<netguard_core::net::Prefix>,
        /// Program of the sensor, for --capture
        #[arg(
            long,
            env = "NETGUARD_SENSOR_PROGRAM",
            default_value = "netguard-sensor",
            value_name = "PROGRAM"
        )]
        sensor: PathBuf,
    },
    /// List the stored versions, who applied them and what they changed
    History,
    /// Apply an earlier version again
    Rollback {
        /// Version to apply, as `policy history` shows it [default: the previous one]
        version: Option<u64>,
    },
}

#[derive(Debug, Subcommand)]
pub enum AllowlistCommand {
    /// Exempt an address, prefix or DNS name from blocking, and unblock it now
    #[command(
        after_help = "Examples:\n  netguard allowlist add 198.51.100.0/24 --reason 'office' --ttl 30d\n  netguard allowlist add --from allowlist.json   # saved with `-o json allowlist list`"
    )]
    Add {
        /// Address, prefix, or a DNS name whose addresses are followed
        #[arg(required_unless_present = "from", conflicts_with = "from")]
        prefix: Vec<String>,
        /// Add every entry of this list; `-` for standard input
        #[arg(long, value_name = "FILE")]
        from: Option<PathBuf>,
        /// Format of the list
        #[arg(long, value_enum, default_value = "auto", requires = "from")]
        format: ListFormat,
        /// The column or field with the entries, by name or number; A,B for several, A..B for ranges, A/B for prefix lengths [default: recognised]
        #[arg(long, alias = "path", requires = "from")]
        column: Option<String>,
        /// Reason, for the record
        #[arg(long, default_value = "")]
        reason: String,
        /// Remove the entry after this time [default: never]
        #[arg(long, value_parser = parse_seconds, value_name = "DURATION")]
        ttl: Option<u64>,
        /// Add it even if it exempts a large share of all addresses
        #[arg(long)]
        wide: bool,
    },
    /// Remove an entry, so that it can be blocked again
    Remove {
        /// Its prefix or name, as `allowlist list` shows it
        prefix: String,
    },
    /// List the operators' entries, and those that NetGuard adds by itself
    List,
    /// Check whether an address or prefix could be blocked
    Check {
        /// Address or prefix
        prefix: String,
    },
}

#[derive(Debug, Subcommand)]
pub enum RolloutCommand {
    /// List rollouts that are in progress or ended recently (the default without a subcommand)
    List,
    /// Follow a rollout until it ends; the exit code is 1 if it is reverted
    Wait {
        /// Its id, as `rollouts list` shows it
        id: u64,
    },
    /// Enforce the decisions of a rollout on all hosts now
    #[command(after_help = "Example:\n  netguard rollouts promote 7 --reason 'checked by hand'")]
    Promote {
        /// Its id, as `rollouts list` shows it
        id: u64,
        /// Reason, for the record
        #[arg(long, default_value = "")]
        reason: String,
    },
    /// Remove all decisions of a rollout
    Revert {
        /// Its id, as `rollouts list` shows it
        id: u64,
        /// Reason, for the record
        #[arg(long, default_value = "")]
        reason: String,
    },
}
