//! What an owner sets for a feed.

use serde::{Deserialize, Serialize};
use std::{fmt, str::FromStr};

/// Defines an enum whose variants have a name, and further names that are read too.
macro_rules! named {
    ($(#[$doc:meta])* $type:ident $what:literal { $($(#[$meta:meta])* $variant:ident = $name:literal $(| $alias:literal)*,)* }) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
        pub enum $type { $($(#[$meta])* $variant),* }

        impl $type {
            pub const NAMES: &[&str] = &[$($name),*];

            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $(Self::$variant => $name),* }
            }
        }

        impl fmt::Display for $type {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.pad(self.name())
            }
        }

        impl FromStr for $type {
            type Err = String;

            fn from_str(text: &str) -> Result<Self, String> {
                match text.to_ascii_lowercase().as_str() {
                    $($name $(| $alias)* => Ok(Self::$variant),)*
                    _ => Err(format!("{} is one of {}", $what, Self::NAMES.join(", "))),
                }
            }
        }
    };
}

named! {
    /// The format of a list.
    FeedFormat "the format" {
        /// It is recognised by its content.
        #[default]
        Auto = "auto",
        Text = "text" | "txt",
        Netset = "netset",
        Csv = "csv",
        Json = "json",
        JsonLines = "jsonl" | "json-lines" | "ndjson",
        Iprep = "iprep" | "suricata",
        Zeek = "zeek",
        /// A bundle of STIX 2.0 or 2.1, or an envelope of TAXII.
        Stix = "stix" | "stix2",
        /// Events, or the attributes that a search returns.
        Misp = "misp",
        /// A page of pulses.
        Otx = "otx",
    }
}

named! {
    /// How the entries of a feed arrive.
    Provider "the provider" {
        /// Each URL is a whole list.
        #[default]
        Url = "url",
        /// A person sends a file.
        Upload = "upload",
        /// A collection of TAXII 2.1 or 2.0.
        Taxii = "taxii" | "opencti",
        /// The API of a MISP server.
        Misp = "misp",
        /// A directory with `manifest.json` and a file for each event.
        MispFeed = "misp-feed",
        Otx = "otx",
    }
}

named! {
    /// What a listed address leads to.
    FeedAction "the action" {
        /// An alert if one of our hosts contacts it, and points that support other evidence against it.
        #[default]
        Alert = "alert",
        /// Also a block.
        Block = "block",
        /// Also a block of what our hosts send to it.
        BlockBoth = "block-both",
        /// Nothing by itself: the policy names it as a trusted list, or in an access rule.
        List = "list",
    }
}

impl FeedAction {
    #[must_use]
    pub const fn blocks(self) -> bool {
        matches!(self, Self::Block | Self::BlockBoth)
    }
}

/// The settings of a feed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeedSettings {
    pub provider: Provider,
    /// Empty for an upload. `{secret}` stands for the secret, which is then not sent in a header.
    pub urls: Vec<String>,
    pub format: FeedFormat,
    pub every_seconds: u64,
    /// 0 to 100: the confidence of entries that have none of their own. `None`: 50, or 80 for objects of MISP, STIX and OTX.
    pub confidence: Option<u8>,
    /// 0 to 100: the percentage of each confidence that counts.
    pub reliability: u8,
    pub action: FeedAction,
    /// The name of a file in the coordinators' directory for the secrets of feeds.
    pub secret: Option<String>,
    /// Whether it may be fetched from an inside address.
    pub allow_private: bool,
    /// Whether it may list private and test ranges.
    pub allow_reserved: bool,
    /// The columns or fields with the entries. `None`: they are recognised.
    pub column: Option<String>,
    /// The age at which an entry has no confidence left. `None`: by its kind.
    pub lifetime_days: Option<u16>,
    /// Addresses, networks, names and URLs that neither match nor are blocked.
    pub exceptions: Vec<String>,
}

impl Default for FeedSettings {
    fn default() -> Self {
        Self {
            provider: Provider::Url,
            urls: Vec::new(),
            format: FeedFormat::Auto,
            every_seconds: 3_600,
            confidence: None,
            reliability: 100,
            action: FeedAction::Alert,
            secret: None,
            allow_private: false,
            allow_reserved: false,
            column: None,
            lifetime_days: None,
            exceptions: Vec::new(),
        }
    }
}
