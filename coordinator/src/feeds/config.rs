//! The setting `feeds`, and the feeds that it declares.

use super::{FAILING, commit, settings::merge};
use crate::enforcement::agents::Components;
use netguard_cluster::raft::{Consensus, ProposeError};
use netguard_daemon::{config::HumanDuration, ticks};
use netguard_feeds::{FetchSettings, Fetcher};
use netguard_ledger::FeedCommand;
use netguard_proto::{convert::Condition, v1};
use schemars::JsonSchema;
use serde::Deserialize;
use std::{path::PathBuf, time::Duration};

/// How often the feeds that cannot be added are reported. A condition that is not reported again ends after 15 s.
const REPORT_EVERY: Duration = Duration::from_secs(2);

/// How feeds are fetched.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct FeedsConfig {
    /// Feeds to add without `netguard feeds add`. One that leaves this list is removed. The leader's list counts.
    pub sources: Option<Vec<DeclaredFeed>>,
    /// The directory of the secrets that feeds name. The default is `/etc/netguard/feeds`.
    pub secrets: Option<PathBuf>,
    /// The URL of a proxy, which then has to refuse inside addresses itself. Proxies of the environment are ignored.
    pub proxy: Option<String>,
    /// Certificate authorities of the servers of feeds, in PEM.
    pub ca_file: Option<PathBuf>,
}

/// A feed, with the options of `netguard feeds add`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DeclaredFeed {
    /// Its name. That is enough for a feed of the catalogue.
    pub name: String,
    /// From where it is fetched.
    pub url: Option<String>,
    /// `url`, `taxii`, `opencti`, `misp`, `misp-feed` or `otx`. By default it is recognised by the URL.
    pub provider: Option<String>,
    /// The format of a list. By default it is recognised.
    pub format: Option<String>,
    /// The interval of fetches. The default is that of the catalogue, or 1h.
    pub every: Option<HumanDuration>,
    /// The confidence of entries that have none of their own, 0 to 100.
    pub confidence: Option<u32>,
    /// The percentage of each confidence that counts.
    pub reliability: Option<u32>,
    /// `alert`, or `block` to block its addresses too.
    pub action: Option<String>,
    /// The name of a file in `secrets`.
    pub secret: Option<String>,
    /// Whether it may be fetched from an inside address.
    pub allow_private: Option<bool>,
    /// Whether it may list private and test ranges.
    pub allow_reserved: Option<bool>,
    /// The columns or fields with the entries, if they are not recognised.
    pub column: Option<String>,
    /// The age in days at which an entry has no confidence left.
    pub lifetime_days: Option<u32>,
    /// Addresses, networks, names and URLs that neither match nor are blocked.
    #[serde(default)]
    pub except: Vec<String>,
}

impl From<DeclaredFeed> for v1::FeedSettings {
    fn from(feed: DeclaredFeed) -> Self {
        Self {
            provider: feed.provider,
            urls: feed.url.into_iter().collect(),
            format: feed.format,
            every_seconds: feed.every.map(|every| every.0.as_secs()),
            confidence: feed.confidence,
            reliability: feed.reliability,
            action: feed.action,
            secret: feed.secret,
            allow_private: feed.allow_private,
            allow_reserved: feed.allow_reserved,
            column: feed.column,
            lifetime_days: feed.lifetime_days,
            except: feed.except,
            unexcept: Vec::new(),
        }
    }
}

impl FeedsConfig {
    pub(super) fn fetcher(&self) -> Fetcher {
        let Self { secrets, proxy, ca_file, .. } = self.clone();
        Fetcher::new(FetchSettings {
            secrets: secrets.unwrap_or_else(|| FetchSettings::default().secrets),
            proxy,
            ca_file,
        })
    }

    /// Returns what is wrong with the declared feeds, as far as that is known without a cluster.
    pub fn mistakes(&self) -> impl Iterator<Item = String> {
        self.sources.iter().flatten().filter_map(|feed| {
            merge(&feed.name, None, feed.clone().into(), false)
                .err()
                .map(|why| format!("{}: {why}", feed.name))
        })
    }

    /// Gives the ledger the declared feeds, and reports those that it refuses. Never returns.
    pub(super) async fn declare(&self, consensus: &Consensus, components: &Components) {
        let Some(sources) = &self.sources else { return std::future::pending().await };
        // The version of the ledger that has got them. An older one refuses them all.
        let (mut declared_at, mut refused) = (None, Vec::new());
        loop {
            let version = Some(consensus.ledger()).filter(|it| !it.id().is_empty()).map(|it| it.version());
            if declared_at != version
                && let Ok(found) = declare_once(consensus, sources).await
            {
                (declared_at, refused) = (version, found);
            }
            components.report(FAILING, refused.clone());
            ticks::pause(REPORT_EVERY).await;
        }
    }
}

/// Returns the conditions of the feeds that are refused.
async fn declare_once(
    consensus: &Consensus,
    sources: &[DeclaredFeed],
) -> anyhow::Result<Vec<(String, Condition)>> {
    // A new leader may not have applied the whole log yet.
    consensus.ensure_linearizable().await?;
    let (ledger, mut refused) = (consensus.ledger(), Vec::new());
    for gone in ledger.feeds().filter(|feed| feed.declared && sources.iter().all(|it| it.name != feed.name)) {
        commit(consensus, FeedCommand::Remove { name: gone.name.clone() }).await??;
    }
    for source in sources {
        let name = source.name.clone();
        let why = match merge(&name, None, source.clone().into(), false) {
            Ok(settings) if ledger.feed(&name).is_some_and(|it| it.declared && it.settings == settings) => {
                continue;
            }
            Ok(settings) => {
                match commit(consensus, FeedCommand::Set { name, settings, declared: true, result: None })
                    .await
                {
                    Ok(Ok(_)) => continue,
                    Ok(Err(refusal)) => refusal.to_string(),
                    Err(error @ (ProposeError::NeedsUpgrade(_) | ProposeError::TooLarge { .. })) => {
                        error.to_string()
                    }
                    Err(error) => return Err(error.into()),
                }
            }
            Err(why) => why,
        };
        let what = format!("its entry in the setting `feeds.sources` is refused: {why}");
        refused.push((format!("feed {}", source.name), Condition { name: FAILING.to_owned(), what }));
    }
    Ok(refused)
}
