//! Commands about the problems of which people are notified.

use crate::moment::parse_seconds;
use clap::{Args, Subcommand, ValueEnum, builder::NonEmptyStringValueParser};

#[derive(Debug, Subcommand)]
pub enum AlertCommand {
    /// List open alerts (the default without a subcommand)
    List {
        /// Also those that are over
        #[arg(long)]
        all: bool,
        /// Number of alerts to show, the most severe first
        #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..=2000))]
        limit: u32,
        /// Only those with an attacker that overlaps this address or prefix
        #[arg(long, value_name = "PREFIX")]
        source: Option<String>,
    },
    /// Show an alert, and which channels were notified of it
    Show {
        /// Its id, as `alerts list` shows it
        #[arg(value_parser = clap::value_parser!(u64).range(1..))]
        id: u64,
    },
    /// Record that you take care of an alert: nobody is notified of it again unless it becomes worse
    #[command(after_help = "Example:\n  netguard alerts acknowledge 7 --for 4h")]
    #[command(visible_alias = "ack")]
    Acknowledge {
        /// Its id, as `alerts list` shows it
        id: u64,
        /// Notify again after this time if it is still open [default: never]
        #[arg(long = "for", value_parser = parse_seconds, value_name = "DURATION")]
        period: Option<u64>,
    },
    /// End an alert
    #[command(
        after_help = "Examples:\n  netguard alerts resolve 7 --as harmless\n  netguard alerts resolve 7 --as real --technique T1110"
    )]
    Resolve {
        /// Its id, as `alerts list` shows it
        id: u64,
        /// What it turned out to be
        #[arg(long = "as", value_enum, value_name = "VERDICT", required_unless_present = "technique")]
        verdict: Option<VerdictName>,
        /// The ATT&CK technique of a real attack, such as T1110. `quality` counts whether NetGuard had named it
        #[arg(long, value_name = "ID", value_parser = NonEmptyStringValueParser::new())]
        technique: Option<String>,
    },
    /// Notify nobody of some alerts for a time; they are still recorded
    #[command(
        after_help = "Examples:\n  netguard alerts silence --host web-1 --for 2h --reason 'new disk'\n  netguard alerts silence --kind port_scan --source 198.51.100.0/24 --for 3d --reason 'penetration test'"
    )]
    Silence(SilenceArgs),
    /// List the silences that are in force
    Silences,
    /// End a silence: open alerts are sent within 5 minutes
    Unsilence {
        /// Its id, as `alerts silences` shows it
        id: u64,
    },
    /// List the channels through which users are notified
    Channels,
    /// Remove a channel that was added in the web console or by the API
    RemoveChannel {
        /// Its name, as `alerts channels` shows it
        name: String,
    },
    /// Send a marked message to a channel, and show the answer
    Test {
        /// Its name, as `alerts channels` shows it
        name: String,
        /// Send the report of the last day or week instead
        #[arg(long)]
        report: bool,
    },
}

/// Selects the alerts that match every option given.
// An option with an empty value, as of a variable that is not set, would select more alerts than were meant.
#[derive(Debug, Clone, Args)]
pub struct SilenceArgs {
    /// Only this detection or problem, such as port_scan or agent_gone
    #[arg(long, required_unless_present_any = ["source", "host"], value_parser = NonEmptyStringValueParser::new())]
    pub kind: Option<String>,
    /// Only attacks from this address or prefix
    #[arg(long, value_name = "ADDRESS", value_parser = NonEmptyStringValueParser::new())]
    pub source: Option<String>,
    /// Only what concerns this host, or hosts of this group
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    pub host: Option<String>,
    /// How long, at most 30d
    #[arg(long = "for", value_parser = parse_seconds, value_name = "DURATION")]
    pub period: u64,
    /// Reason, for the record
    #[arg(long)]
    pub reason: String,
}

/// What an alert turned out to be.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum VerdictName {
    /// A real problem
    Real,
    /// Nothing of the kind has happened
    FalseAlarm,
    /// It has happened, and is no problem
    Harmless,
}
