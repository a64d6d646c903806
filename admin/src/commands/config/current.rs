//! Reads from the cluster all that the file can declare, and exports it.

use super::file::{Allowed, Bouncer, Feed, FleetFile, Pack, Person};
use crate::{
    Failure,
    cluster::{Cluster, Retry},
    commands::{allowlist, policy},
    output::Output,
    refused_by,
};
use netguard_core::{
    content::{Bundle, LOG_RULES, WEB_PATTERNS},
    net::Prefix,
    policy::Labels,
    time::format_duration,
};
use netguard_proto::v1;
use std::collections::BTreeMap;

/// The entries by name, without those that something else manages: a provider, a coordinator's settings, or their own end.
pub(super) struct Current {
    pub(super) policy: v1::PolicyDocument,
    /// The reason of each prefix.
    pub(super) allowlist: BTreeMap<String, String>,
    pub(super) feeds: BTreeMap<String, v1::Feed>,
    /// The type and the digest of the newest version in use.
    pub(super) packs: BTreeMap<String, (String, Vec<u8>)>,
    pub(super) people: BTreeMap<String, v1::Person>,
    pub(super) bouncers: BTreeMap<String, v1::Bouncer>,
    pub(super) labels: BTreeMap<String, Labels>,
}

impl Current {
    pub(super) async fn read(cluster: &mut Cluster) -> Result<Self, Failure> {
        let labels = cluster
            .call(Retry::Safe, async |mut client| client.list_labels(v1::ListLabelsRequest {}).await)
            .await?
            .hosts;
        let feeds = cluster
            .call(Retry::Safe, async |mut client| client.list_feeds(v1::ListFeedsRequest::default()).await)
            .await?
            .feeds;
        let contents = cluster
            .call(Retry::Safe, async |mut client| {
                client.list_contents(v1::ListContentsRequest::default()).await
            })
            .await?
            .contents;
        let people = cluster
            .call(Retry::Safe, async |mut client| client.list_people(v1::ListPeopleRequest::default()).await)
            .await?
            .people;
        let bouncers = cluster
            .call(Retry::Safe, async |mut client| client.list_bouncers(v1::ListBouncersRequest {}).await)
            .await?
            .bouncers;
        let allowed = allowlist::fetch(cluster)
            .await?
            .entries
            .into_iter()
            .filter(|it| !it.never_block && it.expires_at_us == 0);
        let packs = contents
            .into_iter()
            .filter(|it| [LOG_RULES, WEB_PATTERNS].contains(&it.content_type.as_str()))
            .filter_map(|pack| {
                let used =
                    pack.versions.into_iter().rfind(|it| matches!(it.state.as_str(), "canary" | "active"))?;
                Some((pack.name, (pack.content_type, used.sha256)))
            });
        Ok(Self {
            policy: policy::get(0, cluster).await?,
            allowlist: allowed.map(|it| (it.prefix, it.reason)).collect(),
            feeds: feeds.into_iter().filter(|it| !it.declared).map(|it| (it.name.clone(), it)).collect(),
            packs: packs.collect(),
            people: people
                .into_iter()
                .filter(|it| it.issuer.is_empty())
                .map(|it| (it.name.clone(), it))
                .collect(),
            bouncers: bouncers.into_iter().map(|it| (it.name.clone(), it)).collect(),
            labels: labels.into_iter().map(|it| (it.name, it.labels.into_iter().collect())).collect(),
        })
    }

    pub(super) async fn export(
        self,
        cluster: &mut Cluster,
        output: &mut Output<'_>,
    ) -> Result<FleetFile, Failure> {
        let mut packs = Vec::new();
        for (name, (content_type, sha256)) in self.packs {
            let files = texts_of(sha256, cluster).await?.unwrap_or_default();
            if files.is_empty() {
                output.remark(&format!(
                    "the pack {name} is not UTF-8 text: for another fleet, add its `source`"
                ));
            }
            packs.push(Pack { name, r#type: Some(content_type), source: None, files });
        }
        let feeds: Vec<Feed> =
            self.feeds.into_values().map(|feed| Feed::from(feed).without_defaults()).collect();
        for feed in feeds.iter().filter(|feed| feed.url.is_empty()) {
            output.remark(&format!("the feed {} is an upload, or its URL may contain a key: for another fleet, add `file`, `url` or `url_file`", feed.name));
        }
        let allowed = |(prefix, reason): (String, String)| Allowed {
            wide: prefix.parse::<Prefix>().is_ok_and(|it| it.prefix_len() < 8),
            prefix,
            reason,
        };
        let person = |it: v1::Person| Person {
            name: it.name,
            role: it.role.replace("admin:", ""),
            disabled: it.disabled,
        };
        let bouncer = |it: v1::Bouncer| Bouncer { name: it.name, ports: it.ports, ..Bouncer::default() };
        Ok(FleetFile {
            policy: Some(
                netguard_client::policy::read("the cluster's policy", &self.policy.yaml)
                    .map_err(Failure::Usage)?,
            ),
            allowlist: Some(self.allowlist.into_iter().map(allowed).collect()),
            feeds: Some(feeds),
            packs: Some(packs),
            people: Some(self.people.into_values().map(person).collect()),
            bouncers: Some(self.bouncers.into_values().map(bouncer).collect()),
            labels: Some(self.labels),
        })
    }
}

async fn texts_of(
    sha256: Vec<u8>,
    cluster: &mut Cluster,
) -> Result<Option<BTreeMap<String, String>>, Failure> {
    let (request, mut bytes) = (v1::ReadContentRequest { sha256, ..Default::default() }, Vec::new());
    let mut parts =
        cluster.call(Retry::Safe, async |mut client| client.export_content(request.clone()).await).await?;
    while let Some(part) = parts.message().await.map_err(|status| refused_by("the coordinator", &status))? {
        bytes.extend(part.data);
    }
    let bundle = Bundle::parse(&bytes).map_err(|error| Failure::Refused(error.to_string()))?;
    Ok(bundle
        .files()
        .map(|(path, content)| Some((path.to_owned(), str::from_utf8(content).ok()?.to_owned())))
        .collect())
}

impl From<v1::Feed> for Feed {
    fn from(feed: v1::Feed) -> Self {
        let settings = feed.settings.unwrap_or_default();
        // Only feeds of the catalogue have a credit. Any part of another URL can be a key.
        let is_secret = feed.credit.is_empty();
        Self {
            name: feed.name,
            disabled: feed.state == "disabled",
            allow_private: settings.allow_private(),
            allow_reserved: settings.allow_reserved(),
            column: settings.column,
            lifetime_days: settings.lifetime_days,
            except: settings.except,
            url: if is_secret { Vec::new() } else { settings.urls },
            url_file: None,
            file: None,
            secret: settings.secret.filter(|name| !name.is_empty()),
            provider: settings.provider,
            format: settings.format,
            every: settings.every_seconds.map(format_duration),
            confidence: settings.confidence,
            reliability: settings.reliability,
            action: settings.action,
        }
    }
}
