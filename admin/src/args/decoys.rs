//! The options of the commands for decoys and honeytokens.

use super::past::parse_past;
use clap::{Args, Subcommand, builder::PossibleValuesParser, value_parser};
use netguard_core::{decoy::PROTOCOLS, honeytoken::HoneytokenKind};
use netguard_proto::report::Past;
use std::path::PathBuf;

#[derive(Debug, Subcommand)]
pub enum DecoyCommand {
    /// Show all decoys, and what clients did there in the last week (the default without a subcommand)
    List,
    /// Show the same for one decoy
    Show {
        /// Its name, as `list` shows it
        name: String,
    },
    /// List sessions, the newest first, or show what was typed in one
    Sessions {
        /// Id of the session to show
        id: Option<String>,
        #[command(flatten)]
        only: SessionArgs,
    },
    /// Rank users, passwords, commands, clients, URLs and files, and compare adaptive with static content
    Top(SessionArgs),
    /// Open one of a decoy's spare ports, and keep it open
    #[command(after_help = "Example:\n  netguard decoys open dmz-1 telnet 2323")]
    Open(PortArgs),
    /// Close one of a decoy's spare ports, and keep it closed also while it is attacked
    Close(PortArgs),
    /// Revoke a decoy permanently: its certificate is rejected from now on
    Revoke {
        /// Its name, as `list` shows it
        name: String,
        /// Reason, for the record
        #[arg(long, default_value = "")]
        reason: String,
    },
}

#[derive(Debug, Args)]
pub struct SessionArgs {
    /// Only sessions from this address or prefix
    #[arg(long, value_name = "ADDRESS")]
    pub source: Option<String>,
    /// Only sessions at this decoy
    #[arg(long, value_name = "NAME")]
    pub decoy: Option<String>,
    /// Only those since then: a duration such as 7d, a date, or a time (UTC without a zone) [default: the whole history]
    #[arg(long, value_parser = parse_past, value_name = "WHEN")]
    pub since: Option<Past>,
    /// With --since: only those before then
    #[arg(long, value_parser = parse_past, value_name = "WHEN", requires = "since")]
    pub until: Option<Past>,
    /// Maximum number of rows of each list
    #[arg(long, default_value_t = 20, value_parser = value_parser!(u32).range(1..=500))]
    pub limit: u32,
}

#[derive(Debug, Args)]
pub struct PortArgs {
    /// Name of the decoy
    pub name: String,
    /// Protocol of the port
    #[arg(value_parser = PROTOCOLS)]
    pub protocol: String,
    /// One of the decoy's `spare_ports`
    #[arg(value_parser = value_parser!(u16).range(1..))]
    pub port: u16,
}

#[derive(Debug, Subcommand)]
pub enum HoneytokenCommand {
    /// Create a honeytoken, which is shown only once
    #[command(
        after_help = "Examples:\n  netguard honeytoken create --kind login --place web-3:/root/.netrc\n  netguard honeytoken create --kind document --place share:/finance --out salaries.docx"
    )]
    Create {
        /// Kind of secret
        #[arg(long, value_parser = PossibleValuesParser::new(HoneytokenKind::ALL.map(HoneytokenKind::name)))]
        kind: String,
        /// Where you will put it; an alert names this place
        #[arg(long)]
        place: String,
        /// Form of the file, such as html for a link or pdf for a document
        #[arg(long)]
        format: Option<String>,
        /// URL of a web decoy, as a thief would reach it [default: that of an open one]
        #[arg(long, value_name = "URL")]
        endpoint: Option<String>,
        /// Write it to this new file, which only you can read; a document needs this
        #[arg(long, value_name = "FILE")]
        out: Option<PathBuf>,
    },
    /// List the honeytokens with place, age and last use (the default without a subcommand)
    List,
    /// Revoke a honeytoken: its use raises no alert from now on
    Revoke {
        /// Its id, as `list` shows it
        id: String,
    },
}
