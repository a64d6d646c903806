//! The commands about feeds and campaigns.

use crate::moment::parse_seconds;
use clap::{Args, Subcommand, value_parser};
use netguard_core::feed::{FeedAction, FeedFormat, Provider};
use netguard_proto::v1::FeedSettings;
use std::path::PathBuf;

#[derive(Debug, Clone, Subcommand)]
pub enum FeedCommand {
    /// List the feeds with their states
    List,
    /// List the feeds that need only their name, with their terms; needs no cluster
    #[command(alias = "catalog")]
    Catalogue,
    /// Add a feed of the catalogue, a URL or a file, or replace the file of a feed
    #[command(
        after_help = "Examples:\n  netguard feeds add spamhaus-drop\n  netguard feeds add partner https://partner.example/bad.txt --action block\n  netguard feeds add mine drop.txt"
    )]
    Add {
        /// The name of the feed, such as spamhaus-drop
        name: String,
        /// A URL, or a file to upload; - for standard input
        #[arg(value_name = "URL|FILE")]
        source: Option<String>,
        #[command(flatten)]
        options: FeedOptions,
    },
    /// Show a feed with its settings and refused entries
    Show(FeedName),
    /// Change the settings of a feed, its URL or its file
    Set {
        /// The name of the feed
        name: String,
        /// A new URL or file
        #[arg(value_name = "URL|FILE")]
        source: Option<String>,
        #[command(flatten)]
        options: FeedOptions,
    },
    /// Fetch a feed now
    Refresh {
        /// The name of the feed [default: all]
        name: Option<String>,
    },
    /// Use a disabled feed again
    Enable(FeedName),
    /// Stop fetching, matching and blocking by a feed, and keep its settings
    Disable(FeedName),
    /// Use the entries that are held, or resume blocks that were reverted
    Accept(FeedName),
    /// Remove a feed with its entries and blocks
    Remove(FeedName),
    /// Show how a file is read; changes nothing, and needs no cluster
    Test(FeedTest),
}

#[derive(Debug, Clone, Args)]
pub struct FeedName {
    /// The name of the feed
    pub name: String,
}

#[derive(Debug, Clone, Args)]
pub struct FeedTest {
    /// The list; - for standard input
    pub file: PathBuf,
    /// Read it as `feeds add` does with this action, such as list [default: alert]
    #[arg(long)]
    pub action: Option<FeedAction>,
    #[command(flatten)]
    pub reading: Reading,
}

/// How a list is read.
#[derive(Debug, Clone, Args)]
pub struct Reading {
    /// text, netset, csv, json, jsonl, iprep, zeek, stix, misp or otx [default: auto]
    #[arg(long)]
    pub format: Option<FeedFormat>,
    /// The column or field with the entries, by name or number; A,B for several, A..B for ranges, A/B for prefix lengths. As --path also a JSONPath, or a group of a list such as synthetics.prefixes_ipv4 [default: recognised]
    #[arg(long, alias = "path")]
    pub column: Option<String>,
    /// Take entries in private and test ranges too
    #[arg(long, num_args = 0..=1, require_equals = true, default_missing_value = "true", value_name = "BOOL")]
    pub allow_reserved: Option<bool>,
}

#[derive(Debug, Clone, Args)]
pub struct FeedOptions {
    /// url, taxii, opencti, misp, misp-feed or otx [default: recognised by the URL]
    #[arg(long)]
    provider: Option<Provider>,
    /// The name of a file in /etc/netguard/feeds on the coordinators, with a key or user:password; '' for none
    #[arg(long, value_name = "NAME")]
    secret: Option<String>,
    /// Interval of fetches [default: that of the catalogue, or 1h]
    #[arg(long, value_parser = parse_seconds, value_name = "DURATION")]
    every: Option<u64>,
    /// Confidence of entries that have none of their own, 0 to 100; alerts need 30 [default: that of the catalogue; 80 for MISP, STIX and OTX; or 50]
    #[arg(long, value_parser = value_parser!(u32).range(0..=100))]
    confidence: Option<u32>,
    /// Percentage of each confidence that counts [default: 100]
    #[arg(long, value_parser = value_parser!(u32).range(0..=100))]
    reliability: Option<u32>,
    /// alert, or block to also block its addresses, or block-both to also stop what your hosts send to them, in every mode of the policy: try it with --preview; or list, for a list that the policy names [default: alert]
    #[arg(long)]
    action: Option<FeedAction>,
    /// Age at which an entry has no confidence left; 0 for the default [default: 120 for MISP, STIX and OTX]
    #[arg(long, value_name = "DAYS")]
    lifetime_days: Option<u32>,
    /// A false positive: an address, network, name or URL that neither matches nor is blocked; may be repeated
    #[arg(long, value_name = "ENTRY")]
    except: Vec<String>,
    /// Remove an exception
    #[arg(long, value_name = "ENTRY")]
    unexcept: Vec<String>,
    /// Allow fetching it from an inside address
    #[arg(long, num_args = 0..=1, require_equals = true, default_missing_value = "true", value_name = "BOOL")]
    allow_private: Option<bool>,
    #[command(flatten)]
    reading: Reading,
}

#[derive(Debug, Clone, Subcommand)]
pub enum CampaignCommand {
    /// List the campaigns, the largest first
    List {
        /// Only decisions of this time before now, such as 7d [default: the whole history]
        #[arg(long, value_parser = parse_seconds, value_name = "DURATION")]
        since: Option<u64>,
    },
    /// Show a campaign with its traits and sources
    Show {
        /// Its id, as the list has it
        id: String,
    },
}

impl From<FeedOptions> for FeedSettings {
    fn from(options: FeedOptions) -> Self {
        Self {
            provider: options.provider.map(|provider| provider.to_string()),
            urls: Vec::new(),
            format: options.reading.format.map(|format| format.to_string()),
            every_seconds: options.every,
            confidence: options.confidence,
            reliability: options.reliability,
            action: options.action.map(|action| action.to_string()),
            secret: options.secret,
            allow_private: options.allow_private,
            allow_reserved: options.reading.allow_reserved,
            column: options.reading.column,
            lifetime_days: options.lifetime_days,
            except: options.except,
            unexcept: options.unexcept,
        }
    }
}
