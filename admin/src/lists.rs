//! The formats of lists on the command line, and their writer. `netguard_intel` reads them.

mod disjoint;
mod row;
mod write;

pub use netguard_intel::lists::{Entry, FOREVER, List, MAX_ENTRIES, MAX_REJECTED, Purpose};
pub use row::Row;
pub use write::write;

use clap::ValueEnum;
use netguard_core::{feed::FeedFormat, time::Timestamp};
use netguard_intel::{
    UnreadableList,
    lists::{Syntax, durations::parse_duration},
};

/// Maximum size of an input in bytes.
pub const MAX_INPUT: usize = netguard_intel::MAX_FEED_BYTES;

/// The format of a list.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum ListFormat {
    /// Detect the format
    Auto,
    /// One address, prefix or range per line; `#` and `;` begin comments
    Text,
    /// A table with a header that names the column `address`, and optionally `duration` and `reason`
    Csv,
    /// Addresses, or objects that contain one, in an array or one per line
    Json,
    /// A `FireHOL` netset or ipset file
    Netset,
    /// The output of `ipset save` or `ipset list`
    Ipset,
    /// The output of `nft list set`, with or without `-j`
    Nft,
    /// The output of `cscli decisions list -o json`
    Crowdsec,
}

/// Reads a list of sources to block. Its end times are compared with `now`, in microseconds since the Unix epoch.
pub fn read(format: ListFormat, input: &[u8], now: u64) -> Result<List, UnreadableList> {
    read_for(Purpose::Block, format, None, input, now)
}

pub(crate) fn read_for(
    purpose: Purpose,
    format: ListFormat,
    column: Option<String>,
    input: &[u8],
    now: u64,
) -> Result<List, UnreadableList> {
    let syntax = match format {
        ListFormat::Auto => Syntax::Feed(FeedFormat::Auto),
        ListFormat::Text | ListFormat::Netset => Syntax::Feed(FeedFormat::Text),
        ListFormat::Csv => Syntax::Feed(FeedFormat::Csv),
        ListFormat::Crowdsec if purpose == Purpose::Allow => return Err(UnreadableList::NotAnAllowlist),
        ListFormat::Json | ListFormat::Crowdsec => Syntax::Feed(FeedFormat::Json),
        ListFormat::Ipset => Syntax::Ipset,
        ListFormat::Nft => Syntax::Nft,
    };
    netguard_intel::lists::read(input, syntax, column, purpose, Timestamp::from_micros(now))
}

/// Parses the value of `--duration`: a duration, or a word for [`FOREVER`].
pub(crate) fn parse_ttl(text: &str) -> Result<u64, String> {
    parse_duration(text, 1)
        .filter(|ttl| *ttl == FOREVER)
        .map_or_else(|| crate::moment::parse_seconds(text), Ok)
}

#[cfg(test)]
mod tests;
