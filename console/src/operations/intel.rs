//! Feeds, their entries, and campaigns.

use super::{
    Context, Failure,
    input::{Limit, Page},
};
use netguard_proto::{
    json::{Campaign, Campaigns, Feed, Feeds, Indicators},
    v1::{self, FeedChange, preview_request::Change},
};
use schemars::JsonSchema;
use serde::Deserialize;

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct AllFeeds {}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct OneFeed {
    /// The name of the feed.
    name: String,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Enabling {
    /// The name of the feed.
    name: String,
    /// False disables it instead.
    enabled: Option<bool>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct FeedSettings {
    /// The name of the feed. That is enough for one of the catalogue.
    name: String,
    /// From where it is fetched.
    url: Option<String>,
    /// The text of a list, instead of a URL.
    content: Option<String>,
    /// `url`, `taxii`, `opencti`, `misp`, `misp-feed` or `otx`. By default it is recognised by the URL.
    provider: Option<String>,
    /// `auto`, `text`, `netset`, `csv`, `json`, `jsonl`, `iprep`, `zeek`, `stix`, `misp` or `otx`.
    format: Option<String>,
    /// The interval of fetches.
    every_seconds: Option<u64>,
    /// The confidence of entries that have none of their own, 0 to 100.
    confidence: Option<u32>,
    /// The percentage of each confidence that counts.
    reliability: Option<u32>,
    /// `alert`, or `block` to block its addresses too.
    action: Option<String>,
    /// The name of a secret on the coordinators. Empty: none.
    secret: Option<String>,
    /// Whether it may be fetched from an inside address.
    allow_private: Option<bool>,
    /// Whether it may list private and test ranges.
    allow_reserved: Option<bool>,
    /// The columns or fields with the entries, if they are not recognised.
    column: Option<String>,
    /// The age in days at which an entry has no confidence left.
    lifetime_days: Option<u32>,
    /// Addresses, networks, names and URLs that neither match nor are blocked.
    #[serde(default)]
    except: Vec<String>,
    /// Exceptions to remove.
    #[serde(default)]
    unexcept: Vec<String>,
}

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(super) struct IndicatorList {
    /// Only the entries of this feed.
    feed: String,
    /// Only those that match this address, name, URL or JA4 fingerprint.
    what: String,
    /// Without `what`: only those of the type `address`, `name`, `url` or `ja4`.
    #[serde(rename = "type")]
    entry_type: String,
    limit: Limit,
    /// `next` of the previous page.
    next: String,
}

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(super) struct CampaignList {
    /// Only decisions of this number of seconds before now. 0: the whole history.
    since_seconds: u64,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct OneCampaign {
    /// The id of the campaign.
    id: String,
}

pub(super) async fn list_feeds(context: Context, _: AllFeeds) -> Result<Feeds, Failure> {
    Ok(context.cluster().list_feeds(v1::ListFeedsRequest::default()).await?.into_inner().into())
}

pub(super) async fn get_feed(context: Context, OneFeed { name }: OneFeed) -> Result<Feed, Failure> {
    let mut found = context.cluster().list_feeds(v1::ListFeedsRequest { name }).await?.into_inner();
    found
        .feeds
        .pop()
        .map(Feed::from)
        .ok_or_else(|| Failure::new(http::StatusCode::NOT_FOUND, "there is no such feed"))
}

pub(super) fn add_feed(_: &Context, feed: FeedSettings) -> Change {
    set(feed, true)
}

pub(super) fn change_feed(_: &Context, feed: FeedSettings) -> Change {
    set(feed, false)
}

fn set(feed: FeedSettings, add: bool) -> Change {
    let settings = v1::FeedSettings {
        urls: feed.url.into_iter().collect(),
        provider: feed.provider,
        format: feed.format,
        every_seconds: feed.every_seconds,
        confidence: feed.confidence,
        reliability: feed.reliability,
        action: feed.action,
        secret: feed.secret,
        allow_private: feed.allow_private,
        allow_reserved: feed.allow_reserved,
        column: feed.column,
        lifetime_days: feed.lifetime_days,
        except: feed.except,
        unexcept: feed.unexcept,
    };
    let file = feed.content.map(String::into_bytes);
    Change::SetFeed(v1::SetFeedRequest {
        name: feed.name,
        add,
        settings: Some(settings),
        file,
        complete: false,
    })
}

pub(super) fn refresh_feeds(_: &Context, _: AllFeeds) -> Change {
    FeedChange::Refresh.of(String::new())
}

pub(super) fn refresh_feed(_: &Context, feed: OneFeed) -> Change {
    FeedChange::Refresh.of(feed.name)
}

pub(super) fn enable_feed(_: &Context, Enabling { name, enabled }: Enabling) -> Change {
    if enabled == Some(false) { FeedChange::Disable.of(name) } else { FeedChange::Enable.of(name) }
}

pub(super) fn disable_feed(_: &Context, feed: OneFeed) -> Change {
    FeedChange::Disable.of(feed.name)
}

pub(super) fn accept_feed(_: &Context, feed: OneFeed) -> Change {
    FeedChange::Accept.of(feed.name)
}

pub(super) fn remove_feed(_: &Context, feed: OneFeed) -> Change {
    FeedChange::Remove.of(feed.name)
}

pub(super) async fn list_indicators(
    context: Context,
    query: IndicatorList,
) -> Result<Page<Indicators>, Failure> {
    let IndicatorList { feed, what, entry_type, limit: Limit(limit), next } = query;
    let offset = if next.is_empty() { Ok(0) } else { next.parse::<u64>() };
    let offset = offset.map_err(|_| Failure::at("next", "it is not `next` of an answer with this list"))?;
    let request = v1::ListIndicatorsRequest { feed, what, limit, offset, entry_type };
    let list = Indicators::from(context.cluster().list_indicators(request).await?.into_inner());
    let end = offset.saturating_add(limit.into());
    Ok(Page { next: (end < list.total).then(|| end.to_string()), list })
}

pub(super) async fn list_campaigns(context: Context, query: CampaignList) -> Result<Campaigns, Failure> {
    let request = v1::ListCampaignsRequest { since_seconds: query.since_seconds, id: String::new() };
    Ok(context.cluster().list_campaigns(request).await?.into_inner().into())
}

pub(super) async fn get_campaign(
    context: Context,
    OneCampaign { id }: OneCampaign,
) -> Result<Campaign, Failure> {
    let mut found = context
        .cluster()
        .list_campaigns(v1::ListCampaignsRequest { since_seconds: 0, id })
        .await?
        .into_inner();
    found
        .campaigns
        .pop()
        .map(Campaign::from)
        .ok_or_else(|| Failure::new(http::StatusCode::NOT_FOUND, "there is no such campaign"))
}
