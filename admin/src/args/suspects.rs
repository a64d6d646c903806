//! The commands about hosts that may be compromised.

use clap::Subcommand;

#[derive(Debug, Subcommand)]
pub enum SuspectCommand {
    /// Mark a peer as expected, so that its signs do not count
    #[command(
        after_help = "Examples:\n  netguard-admin suspects expect 203.0.113.9:7000 --reason 'licence server'\n  netguard-admin suspects expect scan --host audit-1"
    )]
    Expect {
        /// IP address or DNS name, with or without a port, or a kind of sign such as scan or mail
        peer: String,
        /// Why, for other admins
        #[arg(long, default_value = "")]
        reason: String,
    },
    /// Let the signs of an expected peer count again
    #[command(after_help = "Example:\n  netguard-admin suspects unexpect 203.0.113.9:7000")]
    Unexpect {
        /// Peer as `suspects` lists it
        peer: String,
    },
}
