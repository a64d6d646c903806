//! The commands about hosts that may be compromised.

use clap::Subcommand;

#[derive(Debug, Subcommand)]
pub enum SuspectCommand {
    /// Mark a peer as expected, which takes its entries from the list and ends their alert
    #[command(
        after_help = "Examples:\n  netguard suspects expect 203.0.113.9:7000 --reason 'licence server'\n  netguard suspects expect scan --host audit-1 --owner crawler.service\n  netguard suspects expect first-day --host web-2"
    )]
    Expect {
        /// IP address or DNS name, with or without a port; a type of indicator such as scan or mail; or first-day for the present entries of a host's first day
        peer: String,
        /// Only for this user, systemd unit or container:NAME
        #[arg(long, value_parser = clap::builder::NonEmptyStringValueParser::new())]
        owner: Option<String>,
        /// Why, for other admins
        #[arg(long, default_value = "")]
        reason: String,
    },
    /// Let the indicators of an expected peer count again
    #[command(after_help = "Example:\n  netguard suspects unexpect 203.0.113.9:7000")]
    Unexpect {
        /// Peer as `suspects` lists it
        peer: String,
        /// Only for this user, systemd unit or container:NAME
        #[arg(long, value_parser = clap::builder::NonEmptyStringValueParser::new())]
        owner: Option<String>,
    },
}
