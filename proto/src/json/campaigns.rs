//! Campaigns, techniques, and the matches of feeds.

use super::{Listing, Location, format_iso};
use crate::v1;
use schemars::JsonSchema;
use serde::Serialize;

shown! {
    /// A technique of MITRE ATT&CK. Name and tactic are empty for an id that this version does not know.
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Technique from wire: v1::Technique {
        pub id: String,
        pub name: String,
        pub tactic: String,
        /// In reports and campaigns: the number of decisions that have it.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub decisions: Option<u64> = (wire.decisions > 0).then_some(wire.decisions),
    }
}

shown! {
    /// One of our hosts has contacted something that a feed lists.
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct IntelMatch from wire: v1::IntelMatch {
        pub host: String,
        pub at: Option<String> = format_iso(wire.at),
        pub at_us: u64 = wire.at,
        pub reason: String,
        pub sensors: Vec<String>,
    }
}

/// Something that several sources of a campaign have in common. Its text comes from attackers.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct SharedTrait {
    pub kind: String,
    pub text: String,
    pub sources: u64,
}

shown! {
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct CampaignSource from wire: v1::CampaignSource {
        pub source: String,
        pub decisions: u64,
        pub last_at: Option<String> = format_iso(wire.last_at),
        pub last_at_us: u64 = wire.last_at,
        #[serde(flatten)]
        pub location: Option<Location> = wire.location.map(Into::into),
    }
}

/// Proven sources that act alike.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Campaign {
    pub id: String,
    pub first_at: Option<String>,
    pub first_at_us: u64,
    pub last_at: Option<String>,
    pub last_at_us: u64,
    pub decisions: u64,
    pub source_count: u64,
    /// At most 10 in a list, and 1,000 otherwise.
    pub sources: Vec<CampaignSource>,
    pub traits: Vec<SharedTrait>,
    pub kinds: Vec<String>,
    pub techniques: Vec<Technique>,
    /// `reported by FEED as NAME` with the confidence, or `unknown`.
    pub actor: String,
    pub reported_as: Vec<Listing>,
}

shown! {
    #[derive(Debug, Clone, Default, Serialize, JsonSchema)]
    pub struct Campaigns from wire: v1::ListCampaignsResponse {
        /// Those with the most sources first.
        pub campaigns: Vec<Campaign> = wire.campaigns.into_iter().map(Into::into).collect(),
        /// Their number before the list was cut.
        pub total: u64,
        pub notes: Vec<String>,
    }
}

impl Technique {
    #[must_use]
    pub fn of(id: &str) -> Self {
        v1::Technique::from(id).into()
    }

    /// Returns `T1110 Brute Force, Credential Access`, or only the id.
    #[must_use]
    pub fn title(&self) -> String {
        let Self { id, name, tactic, .. } = self;
        if name.is_empty() { id.clone() } else { format!("{id} {name}, {tactic}") }
    }

    /// Returns the address of MITRE's description.
    #[must_use]
    pub fn url(&self) -> String {
        format!("https://attack.mitre.org/techniques/{}/", self.id.replace('.', "/"))
    }
}

impl SharedTrait {
    /// Returns what the sources have in common. Names, paths and probes are stored only as digests, which say nothing to people.
    #[must_use]
    pub fn in_words(&self) -> String {
        let text = &self.text;
        match self.kind.as_str() {
            "users" => "the same list of account names".to_owned(),
            "paths" => "the same list of web paths".to_owned(),
            "probes" => "the same service probes".to_owned(),
            "ssh_banner" => format!("the SSH client {text}"),
            "ja4" => format!("the TLS fingerprint {text}"),
            kind => format!("{kind} {text}"),
        }
    }
}

impl Campaign {
    /// Returns its two most widely shared traits in one line.
    #[must_use]
    pub fn main_traits(&self) -> String {
        let mut traits: Vec<String> = Vec::new();
        for words in self.traits.iter().map(SharedTrait::in_words) {
            if traits.len() < 2 && !traits.contains(&words) {
                traits.push(words);
            }
        }
        traits.join("; ")
    }
}

impl From<v1::Campaign> for Campaign {
    fn from(campaign: v1::Campaign) -> Self {
        let reported_as: Vec<Listing> = campaign.reported_as.into_iter().map(Into::into).collect();
        let actors: Vec<String> = reported_as.iter().filter_map(Listing::attribution).collect();
        let shared = |v1::SharedTrait { kind, text, sources }| SharedTrait { kind, text, sources };
        Self {
            id: campaign.id,
            first_at: format_iso(campaign.first_at),
            first_at_us: campaign.first_at,
            last_at: format_iso(campaign.last_at),
            last_at_us: campaign.last_at,
            decisions: campaign.decisions,
            source_count: campaign.source_count,
            sources: campaign.sources.into_iter().map(Into::into).collect(),
            traits: campaign.traits.into_iter().map(shared).collect(),
            kinds: campaign.kinds,
            techniques: campaign.techniques.into_iter().map(Into::into).collect(),
            actor: if actors.is_empty() { "unknown".to_owned() } else { actors.join("; ") },
            reported_as,
        }
    }
}
