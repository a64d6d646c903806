//! Counts the decisions and the stopped packets of a period.

use super::{
    Service,
    campaigns::write_techniques,
    decisions::page_size,
    error::ServiceError,
    past_query::{MICROS, PastView, selection, unreadable, write_lists, write_location},
};
use crate::caller::Caller;
use netguard_proto::v1;
use netguard_report::{CountQuery, Ranked, Ranking, Report, Selection, Step, Tally};

/// The rows of a ranking: by default, and at most.
const DEFAULT_TOP: usize = 10;
const MAX_TOP: usize = 1_000;
const MAX_STEPS: usize = 1_000;

impl Service {
    pub(crate) async fn get_report(
        &self,
        _: &Caller,
        request: v1::GetReportRequest,
    ) -> Result<v1::Report, ServiceError> {
        self.past_report(request).await
    }

    /// Returns the report of a period.
    ///
    /// Errors: the request is not valid, or the index cannot be read.
    pub(crate) async fn past_report(
        &self,
        request: v1::GetReportRequest,
    ) -> Result<v1::Report, ServiceError> {
        let v1::GetReportRequest { period, only, step_seconds, top, with_previous, with_intel, campaign } =
            request;
        if top as usize > MAX_TOP {
            return Err(ServiceError::invalid(format!("a ranking has at most {MAX_TOP} rows")));
        }
        let service = self.clone();
        let (mut only, top) = (selection(only)?, page_size(top, DEFAULT_TOP, MAX_TOP));
        let report = self.query_past(move |past| {
            let period = past.period(&period.unwrap_or_default())?;
            let previous_since = period.start.checked_sub(period.end - period.start);
            let previous_since =
                previous_since.filter(|since| with_previous && past.covers(&(*since..period.start)));
            let found = (with_intel || !campaign.is_empty()).then(|| past.campaigns(&period, &campaign, top));
            let (found, is_selection) = (found.transpose()?, only != Selection::default());
            let named =
                found.as_ref().filter(|found| found.is_named).and_then(|found| found.campaigns.first());
            only.among = named.map(|campaign| campaign.sources.keys().copied().collect());
            let allowed = service.ledger().allowlist().map(|entry| entry.prefix).collect();
            let step = step_seconds.saturating_mul(MICROS);
            let query = CountQuery { period, previous_since, step, top, only, allowed };
            if query.steps().nth(MAX_STEPS).is_some() {
                return Err(ServiceError::invalid(format!(
                    "a report has at most {MAX_STEPS} steps: choose longer steps, or a shorter period"
                )));
            }
            let mut counted = past.index.count(&query).map_err(|error| unreadable(&error))?;
            let techniques = std::mem::take(&mut counted.techniques);
            let mut report = write_report(past, &query, counted);
            if let Some(found) = found {
                let listed = service.write_campaigns(found);
                (report.campaigns, report.campaigns_total) = (listed.campaigns, listed.total);
                report.notes.extend(listed.notes);
                if is_selection && listed.total > 0 {
                    report.notes.push(
                        "campaigns are shown with all their decisions, not only the selected ones".to_owned(),
                    );
                }
                report.techniques = write_techniques(techniques);
                past.add_matches(&mut report, &query);
            }
            Ok(report)
        });
        let report = report.await?;
        Ok(v1::Report { locations: Some(self.location_source()), ..report })
    }
}

fn write_report(past: PastView<'_>, query: &CountQuery, report: Report) -> v1::Report {
    let series = report.series.into_iter().map(|Step { period, total, by_category }| v1::Step {
        since: period.start,
        until: period.end,
        total: Some(write_tally(total)),
        by_category: by_category
            .into_iter()
            .map(|(it, tally)| (it.name().to_owned(), write_tally(tally)))
            .collect(),
        is_incomplete: !past.covers(&period),
    });
    v1::Report {
        since: query.period.start,
        until: query.period.end,
        total: Some(write_tally(report.total)),
        previous: report.previous.map(write_tally),
        series: series.collect(),
        categories: Some(write_ranking(report.categories)),
        kinds: Some(write_ranking(report.kinds)),
        sources: Some(write_ranking(report.sources)),
        likely_mistakes: Some(write_ranking(report.likely_mistakes)),
        countries: Some(write_ranking(report.countries)),
        networks: Some(write_ranking(report.networks)),
        hosts: Some(write_ranking(report.hosts)),
        services: Some(write_ranking(report.services)),
        imported: report.imported,
        imported_packets: report.imported_packets,
        imports: write_lists(report.imports),
        notes: past.notes(&query.period),
        ..v1::Report::default()
    }
}

fn write_tally(tally: Tally) -> v1::Tally {
    let Tally { decisions, attackers, packets, simulated, shields } = tally;
    v1::Tally { decisions, attackers, packets, simulated, shields }
}

fn write_ranking(ranking: Ranking) -> v1::Ranking {
    let rows = ranking.rows.into_iter().map(|Ranked { key, tally, location, service }| v1::Ranked {
        key,
        tally: Some(write_tally(tally)),
        location: write_location(location),
        service,
    });
    v1::Ranking { rows: rows.collect(), total: ranking.total }
}
