//! The commands about access rules and reverse proxies.

use clap::Subcommand;
use netguard_access::Proxy;

#[derive(Debug, Subcommand)]
pub enum AccessCommand {
    /// Use a new database of locations although it differs much from the last one
    #[command(after_help = "Example:\n  netguard-admin access accept country:DE")]
    Accept {
        /// The country or autonomous system that `status` names
        source: String,
    },
}

pub(super) fn parse_proxy(text: &str) -> Result<Proxy, String> {
    Proxy::ALL
        .into_iter()
        .find(|it| it.name().eq_ignore_ascii_case(text))
        .ok_or_else(|| format!("it is one of {}", Proxy::ALL.map(Proxy::name).join(", ")))
}
