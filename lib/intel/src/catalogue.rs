//! The feeds that are known by their names. Nothing of them is shipped, and nothing is fetched until one is added.

use netguard_core::feed::{FeedAction, FeedSettings, Provider};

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
    #[serde(skip)]
    pub action: FeedAction,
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
        action: FeedAction::Alert,
    },
    KnownFeed {
        name: "threatfox",
        lists: "servers that control botnets or deliver malware",
        credit: "abuse.ch; needs a free key, and companies may have to pay",
        urls: &["https://threatfox-api.abuse.ch/v2/files/exports/{secret}/full.csv.zip"],
        provider: Provider::Url,
        every_hours: 6,
        confidence: 75,
        action: FeedAction::Alert,
    },
    KnownFeed {
        name: "feodo",
        lists: "servers of botnets that were taken down; dormant, so use threatfox",
        credit: "abuse.ch; CC0",
        urls: &["https://feodotracker.abuse.ch/downloads/ipblocklist_recommended.txt"],
        provider: Provider::Url,
        every_hours: 1,
        confidence: 90,
        action: FeedAction::Alert,
    },
    KnownFeed {
        name: "urlhaus",
        lists: "URLs that distribute malware",
        credit: "abuse.ch; needs a free key, and companies may have to pay",
        urls: &["https://urlhaus-api.abuse.ch/v2/files/exports/{secret}/recent.csv"],
        provider: Provider::Url,
        every_hours: 1,
        confidence: 80,
        action: FeedAction::Alert,
    },
    KnownFeed {
        name: "circl-osint",
        lists: "indicators from published analyses",
        credit: "CIRCL; TLP:CLEAR",
        urls: &["https://www.circl.lu/doc/misp/feed-osint/"],
        provider: Provider::MispFeed,
        every_hours: 24,
        confidence: 60,
        action: FeedAction::Alert,
    },
    KnownFeed {
        name: "ipsum",
        lists: "addresses on at least three public lists",
        credit: "IPsum; Unlicense",
        urls: &["https://raw.githubusercontent.com/stamparm/ipsum/master/levels/3.txt"],
        provider: Provider::Url,
        every_hours: 24,
        confidence: 45,
        action: FeedAction::Alert,
    },
    KnownFeed {
        name: "blocklist-de",
        lists: "addresses that attacked servers in the last two days",
        credit: "blocklist.de; a free service without a stated licence",
        urls: &["https://lists.blocklist.de/lists/all.txt"],
        provider: Provider::Url,
        every_hours: 1,
        confidence: 40,
        action: FeedAction::Alert,
    },
    KnownFeed {
        name: "tor-exits",
        lists: "exit nodes of Tor, as a label only",
        credit: "The Tor Project; CC0",
        urls: &["https://check.torproject.org/torbulkexitlist"],
        provider: Provider::Url,
        every_hours: 6,
        confidence: 0,
        action: FeedAction::Alert,
    },
    KnownFeed::list(
        "cloudflare",
        "the edges of the CDN Cloudflare",
        "Cloudflare",
        &["https://www.cloudflare.com/ips-v4", "https://www.cloudflare.com/ips-v6"],
    ),
    KnownFeed::list(
        "fastly",
        "the edges of the CDN Fastly",
        "Fastly",
        &["https://api.fastly.com/public-ip-list"],
    ),
    KnownFeed::list(
        "googlebot",
        "the crawlers of Google",
        "Google",
        &["https://developers.google.com/static/search/apis/ipranges/googlebot.json"],
    ),
    KnownFeed::list(
        "bingbot",
        "the crawlers of Bing",
        "Microsoft",
        &["https://www.bing.com/toolbox/bingbot.json"],
    ),
    KnownFeed::list(
        "applebot",
        "the crawlers of Apple",
        "Apple",
        &["https://search.developer.apple.com/applebot.json"],
    ),
    KnownFeed::list(
        "uptimerobot",
        "the monitors of UptimeRobot",
        "UptimeRobot",
        &["https://uptimerobot.com/inc/files/ips/IPv4andIPv6.txt"],
    ),
    KnownFeed::list(
        "pingdom",
        "the monitors of Pingdom",
        "SolarWinds",
        &["https://my.pingdom.com/probes/ipv4", "https://my.pingdom.com/probes/ipv6"],
    ),
];

impl KnownFeed {
    const fn list(
        name: &'static str,
        lists: &'static str,
        credit: &'static str,
        urls: &'static [&'static str],
    ) -> Self {
        Self {
            name,
            lists,
            credit,
            urls,
            provider: Provider::Url,
            every_hours: 24,
            confidence: 0,
            action: FeedAction::List,
        }
    }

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
            action: self.action,
            urls: self.urls.iter().map(|url| (*url).to_owned()).collect(),
            every_seconds: self.every_hours * 3_600,
            confidence: Some(self.confidence),
            secret: self.needs_secret().then(|| self.name.to_owned()),
            ..FeedSettings::default()
        }
    }
}
