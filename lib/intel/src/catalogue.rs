//! The feeds that are known by their names. Nothing of them is shipped, and nothing is fetched until one is added.

use netguard_core::feed::{FeedSettings, Provider};

/// A feed that needs no URL.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize)]
pub struct KnownFeed {
    pub name: &'static str,
    pub lists: &'static str,
    /// The publisher, and the terms of use.
    pub credit: &'static str,
    pub urls: &'static [&'static str],
    #[serde(skip)]
    pub provider: Provider,
    pub every_hours: u64,
    pub confidence: u8,
}

pub const CATALOGUE: &[KnownFeed] = &[
    KnownFeed {
        name: "spamhaus-drop",
        lists: "networks that criminals have hijacked or leased",
        credit: "The Spamhaus Project; free with credit",
        urls: &["https://www.spamhaus.org/drop/drop_v4.json", "https://www.spamhaus.org/drop/drop_v6.json"],
        provider: Provider::Url,
        every_hours: 12,
        confidence: 90,
    },
    KnownFeed {
        name: "threatfox",
        lists: "servers that control botnets or deliver malware",
        credit: "abuse.ch; needs a free key, and companies may have to pay",
        urls: &["https://threatfox-api.abuse.ch/v2/files/exports/{secret}/full.csv.zip"],
        provider: Provider::Url,
        every_hours: 6,
        confidence: 75,
    },
    KnownFeed {
        name: "feodo",
        lists: "servers of botnets that were taken down; dormant, so use threatfox",
        credit: "abuse.ch; CC0",
        urls: &["https://feodotracker.abuse.ch/downloads/ipblocklist_recommended.txt"],
        provider: Provider::Url,
        every_hours: 1,
        confidence: 90,
    },
    KnownFeed {
        name: "urlhaus",
        lists: "URLs that distribute malware",
        credit: "abuse.ch; needs a free key, and companies may have to pay",
        urls: &["https://urlhaus-api.abuse.ch/v2/files/exports/{secret}/recent.csv"],
        provider: Provider::Url,
        every_hours: 1,
        confidence: 80,
    },
    KnownFeed {
        name: "circl-osint",
        lists: "indicators from published analyses",
        credit: "CIRCL; TLP:CLEAR",
        urls: &["https://www.circl.lu/doc/misp/feed-osint/"],
        provider: Provider::MispFeed,
        every_hours: 24,
        confidence: 60,
    },
    KnownFeed {
        name: "ipsum",
        lists: "addresses on at least three public lists",
        credit: "IPsum; Unlicense",
        urls: &["https://raw.githubusercontent.com/stamparm/ipsum/master/levels/3.txt"],
        provider: Provider::Url,
        every_hours: 24,
        confidence: 45,
    },
    KnownFeed {
        name: "blocklist-de",
        lists: "addresses that attacked servers in the last two days",
        credit: "blocklist.de; a free service without a stated licence",
        urls: &["https://lists.blocklist.de/lists/all.txt"],
        provider: Provider::Url,
        every_hours: 1,
        confidence: 40,
    },
    KnownFeed {
        name: "tor-exits",
        lists: "exit nodes of Tor, as a label only",
        credit: "The Tor Project; CC0",
        urls: &["https://check.torproject.org/torbulkexitlist"],
        provider: Provider::Url,
        every_hours: 6,
        confidence: 0,
    },
];

impl KnownFeed {
    #[must_use]
    pub fn named(name: &str) -> Option<&'static Self> {
        CATALOGUE.iter().find(|feed| feed.name == name)
    }

    /// Returns whether it needs a key, which is then the secret with the name of the feed.
    #[must_use]
    pub fn needs_secret(&self) -> bool {
        self.urls.iter().any(|url| url.contains("{secret}"))
    }

    #[must_use]
    pub fn settings(&self) -> FeedSettings {
        FeedSettings {
            provider: self.provider,
            urls: self.urls.iter().map(|url| (*url).to_owned()).collect(),
            every_seconds: self.every_hours * 3_600,
            confidence: Some(self.confidence),
            secret: self.needs_secret().then(|| self.name.to_owned()),
            ..FeedSettings::default()
        }
    }
}
