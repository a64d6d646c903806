//! Commands that manage the members of a cluster: coordinators, agents, admins, bouncers, and the tokens with which
//! hosts join.

use crate::moment::parse_seconds;
use clap::Subcommand;
use std::path::PathBuf;

#[derive(Debug, Subcommand)]
pub enum ClusterCommand {
    /// Show the members, the leader, and how much of the log each one has
    Status,
    /// Add a coordinator that has run `netguard-coordinator join`
    #[command(
        after_help = "Example, after `netguard coordinator join` printed the id 2:\n  netguard coordinators add 2 10.0.0.2:7444 10.0.0.2:7443"
    )]
    Add {
        /// The id that `netguard-coordinator join` printed
        id: u64,
        /// host:port on which it listens for other coordinators
        peer_address: String,
        /// host:port on which it listens for agents
        agent_address: String,
    },
    /// Replace a dead coordinator with one that has joined, in one step
    #[command(
        after_help = "Example, after coordinator 3 was lost and `netguard coordinator join` printed the id 4:\n  netguard coordinators replace 3 4 10.0.0.4:7444 10.0.0.4:7443\n\nThe old one stays a member until the new one has all data. Its id is never accepted again."
    )]
    Replace {
        /// Id of the dead coordinator, as `coordinators status` shows it
        dead_id: u64,
        /// The id that `netguard-coordinator join` printed
        new_id: u64,
        /// host:port on which the new one listens for other coordinators
        peer_address: String,
        /// host:port on which the new one listens for agents
        agent_address: String,
        /// Replace the old coordinator even if it still runs; it is excluded permanently
        #[arg(long)]
        force: bool,
    },
    /// Remove a coordinator from the fleet
    Remove {
        /// Its id, as `coordinators status` shows it
        id: u64,
    },
    /// Enable what a newer version adds, once all coordinators run that version
    #[command(
        after_help = "The cluster does this by itself when all coordinators have run the newer version for an hour, and no old responder is connected. Before that, each coordinator can go back to the older version; afterwards, none can."
    )]
    Upgrade {
        /// Only show the version in use, and the newest one that all coordinators support
        #[arg(long)]
        check: bool,
    },
}

#[derive(Debug, Subcommand)]
pub enum SnapshotCommand {
    /// The same as `backup`
    Save(BackupArgs),
}

#[derive(Debug, clap::Args)]
pub struct BackupArgs {
    /// Path of the backup, which only its owner can read; an existing file is replaced
    pub file: PathBuf,
    /// Encrypt the backup with the key in this file, such as the output of `openssl rand -hex 32`
    #[arg(long, value_name = "FILE")]
    pub key_file: Option<PathBuf>,
    /// Include the stored events, from which reports are made
    #[arg(long, visible_alias = "history")]
    pub with_history: bool,
}

#[derive(Debug, Subcommand)]
pub enum TokenCommand {
    /// Create a token, and print the command with which a host joins
    #[command(
        after_help = "Examples:\n  netguard token create\n  netguard token create --uses 50 --ttl 1d\n  netguard token create --role coordinator\n  netguard token create --role responder --name web-17 --ttl 10m"
    )]
    Create {
        /// Role of the new host; `host` is a sensor and a responder
        #[arg(long, default_value = "host", value_parser = ["host", "sensor", "responder", "decoy", "relay", "console", "coordinator"])]
        role: String,
        /// Number of hosts that can join with it [default: 1]
        #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
        uses: Option<u32>,
        /// For autoscaled hosts: they leave by themselves when they stop, or an hour after they were last seen
        #[arg(long)]
        ephemeral: bool,
        /// Id that the new host gets [default: its host name]
        #[arg(long, default_value = "")]
        name: String,
        /// How long the token can be used [default: 1h]
        #[arg(long, value_parser = parse_seconds, value_name = "DURATION")]
        ttl: Option<u64>,
    },
    /// List the tokens with their states
    List,
    /// Revoke a token, so that no host can join with it
    Revoke {
        /// Its id, as `token list` shows it
        id: String,
    },
}

#[derive(Debug, Clone, Subcommand)]
pub enum AgentCommand {
    /// List all (the default without a subcommand)
    List,
    /// Revoke one permanently: its certificate is rejected from now on
    Revoke {
        /// Its name, as `list` shows it
        id: String,
        /// Reason, for the record
        #[arg(long, default_value = "")]
        reason: String,
    },
}

#[derive(Debug, Subcommand)]
pub enum RegistryCommand {
    /// Remove agents whose last certificate expired more than 14 days ago
    #[command(
        after_help = "The cluster removes them by itself a week later. A host that comes back after that has to enrol again."
    )]
    Prune {
        /// Show which agents these are, and change nothing
        #[arg(long)]
        dry_run: bool,
    },
    /// Confirm the networks to which a sensor says it is connected
    #[command(
        after_help = "Examples:\n  netguard agents accept-networks web-1\n  netguard agents accept-networks web-1 172.16.0.0/12   # includes containers added there later"
    )]
    AcceptNetworks {
        /// Name of the sensor, as `sensors` shows it
        id: String,
        /// Only these networks, whether the sensor already names them or not [default: all that it names]
        networks: Vec<String>,
    },
}

#[derive(Debug, Subcommand)]
pub enum AdminCommand {
    /// List the admins with their certificates
    List,
    /// Accept the unknown certificates of an admin: older ones, which the cluster did not record
    Accept {
        /// Name in the certificate, as `admins list` shows it
        name: String,
        /// Role in the certificate
        #[arg(long, value_parser = ["admin:viewer", "admin:operator", "admin:owner"])]
        role: String,
    },
    /// Refuse certificates that no coordinator is known to have issued, such as those made with a stolen key
    RefuseUnknown {
        /// Accept them again, and only list them
        #[arg(long)]
        off: bool,
    },
    /// Revoke an admin permanently: the certificate is rejected from now on
    #[command(
        after_help = "Example:\n  netguard admins revoke alice --role admin:operator --reason 'notebook stolen'"
    )]
    Revoke {
        /// Name in the certificate, as the audit trail shows it
        id: String,
        /// Role in the certificate
        #[arg(long, value_parser = ["admin:viewer", "admin:operator", "admin:owner"])]
        role: String,
        /// Reason, for the record
        #[arg(long, default_value = "")]
        reason: String,
    },
}

#[derive(Debug, Subcommand)]
pub enum BouncerCommand {
    /// Create a bouncer and print its API key, which is shown only once
    #[command(after_help = "Example:\n  netguard bouncers add web-17")]
    Add {
        /// Name of the bouncer in `bouncers list` and in the audit trail
        name: String,
        /// Give it only the blocks that close these ports: all, web, mail, ssh, or a number [default: every block]
        #[arg(long, value_parser = clap::builder::NonEmptyStringValueParser::new())]
        ports: Option<String>,
    },
    /// List the bouncers, and when each one last connected
    List,
    /// Delete a bouncer: its API key is rejected from now on
    Delete {
        /// Its name, as `bouncers list` shows it
        name: String,
    },
}

#[derive(Debug, Clone, Subcommand)]
pub enum SupportCommand {
    /// Save the cluster's state and this host's versions, metrics, log and settings in one archive, without secrets
    Dump {
        /// Path of the archive [default: netguard-support-TIME.tar.gz in the current directory]
        #[arg(long, value_name = "FILE")]
        out: Option<PathBuf>,
    },
}
