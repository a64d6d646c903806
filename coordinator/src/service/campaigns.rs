//! Lists campaigns, and adds them to reports together with techniques and matches.

use super::{
    Service,
    error::ServiceError,
    indicators::write_listing,
    past_query::{PastView, time, write_location},
    text,
};
use crate::caller::Caller;
use netguard_cluster::wall_clock::now;
use netguard_core::{event::EventTarget, feed::Listing, kind::Kind};
use netguard_intel::campaigns::{Activity, Campaign};
use netguard_proto::v1;
use netguard_report::CountQuery;
use std::{cmp::Reverse, collections::BTreeMap, ops::Range};

const MAX_CAMPAIGNS: usize = 100;
/// The sources that are shown of each campaign in a list, and of a single one.
const LISTED_SOURCES: usize = 10;
const SHOWN_SOURCES: usize = 1_000;
const MAX_ACTORS: usize = 10;

/// The campaigns that a request selects.
pub(super) struct FoundCampaigns {
    pub(super) campaigns: Vec<Campaign>,
    total: u64,
    /// Whether the request named one.
    pub(super) is_named: bool,
    note: Option<String>,
}

impl PastView<'_> {
    /// Returns the largest campaigns of a period, or the one with `id` unless that is empty.
    ///
    /// Errors: there is no such campaign.
    pub(super) fn campaigns(
        &self,
        period: &Range<u64>,
        id: &str,
        top: usize,
    ) -> Result<FoundCampaigns, ServiceError> {
        let (kept, id, is_named) = (&self.intel.campaigns, id.to_ascii_lowercase(), !id.is_empty());
        let (campaigns, total) = kept.find(period, is_named.then_some(&id), top);
        if is_named && total == 0 {
            let id = text::escape_input(&id);
            return Err(ServiceError::not_found(format!(
                "there is no campaign `{id}`: see `netguard campaigns list`"
            )));
        }
        let note = note_limit("decisions are grouped into campaigns", kept.dropped_until(), period);
        Ok(FoundCampaigns { campaigns, total, is_named, note })
    }

    /// Adds the newest matches to a report. They have a host, an address and a kind, so any other selection has none.
    pub(super) fn add_matches(
        &self,
        report: &mut v1::Report,
        CountQuery { period, only, top, .. }: &CountQuery,
    ) {
        let has_other =
            only.among.is_some() || only.country.is_some() || only.asn.is_some() || only.service.is_some();
        if has_other
            || only.category.is_some_and(|category| category != Kind::Intel.category())
            || only.kinds.iter().any(|kind| kind != Kind::Intel.name())
        {
            return;
        }
        let matches = self.intel.matches.iter().rev().filter(|(at, event)| {
            let overlaps =
                |source| matches!(event.target, EventTarget::Source(host) if host.overlaps(&source));
            period.contains(at)
                && only.source.is_none_or(overlaps)
                && only.hosts.iter().all(|host| event.sensors.contains(host))
        });
        report.matches_total = matches.clone().count() as u64;
        report.matches.extend(matches.take(*top).map(|(at, event)| v1::IntelMatch {
            host: event.target.to_string(),
            at: *at,
            reason: event.reason.clone(),
            sensors: event.sensors.clone(),
        }));
        report.notes.extend(note_limit("matches are counted", self.intel.matches_dropped_until, period));
    }
}

impl Service {
    /// Returns the campaigns with the most sources, or one by its id.
    ///
    /// Errors: there is no such campaign.
    pub(crate) async fn list_campaigns(
        &self,
        _: &Caller,
        request: v1::ListCampaignsRequest,
    ) -> Result<v1::ListCampaignsResponse, ServiceError> {
        let service = self.clone();
        self.query_past(move |past| {
            let period =
                past.period(&v1::Period { seconds: request.since_seconds, ..v1::Period::default() })?;
            let mut listed = service.write_campaigns(past.campaigns(&period, &request.id, MAX_CAMPAIGNS)?);
            listed.notes.extend(past.notes(&period));
            if listed.total == 0 {
                let needs = "a campaign needs decisions about two sources that completed connections, and tried the \
                             same ports, user names or paths";
                listed.notes.push(needs.to_owned());
            }
            Ok(listed)
        })
        .await
    }

    pub(super) fn write_campaigns(&self, found: FoundCampaigns) -> v1::ListCampaignsResponse {
        let shown = if found.is_named { SHOWN_SOURCES } else { LISTED_SOURCES };
        let campaigns = found.campaigns.into_iter().map(|it| self.write_campaign(it, shown)).collect();
        v1::ListCampaignsResponse { campaigns, total: found.total, notes: Vec::from_iter(found.note) }
    }

    fn write_campaign(&self, campaign: Campaign, shown: usize) -> v1::Campaign {
        let reported_as = self.actors_of(&campaign);
        let mut sources = Vec::from_iter(campaign.sources);
        sources.sort_by_key(|(_, activity)| Reverse(activity.decisions));
        let listed =
            sources.iter().take(shown).map(|&(source, Activity { decisions, first_at, last_at })| {
                let location = write_location(self.shared.locations.lookup_prefix(source));
                v1::CampaignSource { source: source.to_string(), decisions, first_at, last_at, location }
            });
        let traits = campaign.traits.into_iter();
        v1::Campaign {
            id: campaign.id,
            first_at: campaign.total.first_at,
            last_at: campaign.total.last_at,
            decisions: campaign.total.decisions,
            source_count: sources.len() as u64,
            sources: listed.collect(),
            traits: traits
                .map(|(it, sources)| v1::SharedTrait { kind: it.kind, text: it.text, sources })
                .collect(),
            kinds: Vec::from_iter(campaign.kinds),
            techniques: write_techniques(campaign.techniques),
            reported_as,
        }
    }

    /// Returns the best listing for each actor that a feed names for a source, the highest confidence first.
    fn actors_of(&self, campaign: &Campaign) -> Vec<v1::Listing> {
        let (sets, ledger, now) = (self.shared.pipeline.feed_sets().current(), self.ledger(), now());
        let listings = campaign.sources.keys().flat_map(|source| sets.search(&source.to_string(), now));
        let mut best: Vec<Listing> = Vec::new();
        for listing in listings.filter(|listing| listing.actor.is_some() && listing.confidence > 0) {
            best.retain(|known| known.actor != listing.actor || known.confidence >= listing.confidence);
            if best.iter().all(|known| known.actor != listing.actor) {
                best.insert(best.partition_point(|known| known.confidence >= listing.confidence), listing);
                best.truncate(MAX_ACTORS);
            }
        }
        best.into_iter().map(|listing| write_listing(&ledger, listing)).collect()
    }
}

/// Returns the techniques with the most decisions first.
pub(super) fn write_techniques(counts: BTreeMap<String, u64>) -> Vec<v1::Technique> {
    let named = counts.into_iter().map(|(id, decisions)| v1::Technique { decisions, ..id.as_str().into() });
    let mut techniques: Vec<_> = named.collect();
    techniques.sort_by_key(|technique| Reverse(technique.decisions));
    techniques
}

fn note_limit(what: &str, dropped_until: Option<u64>, period: &Range<u64>) -> Option<String> {
    dropped_until
        .filter(|at| *at >= period.start)
        .map(|at| format!("only the newest {what}: those after {}", time(at)))
}
