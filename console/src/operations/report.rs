//! What happened in a period.

use super::{Context, Failure};
use netguard_daemon::config::parse_duration;
use netguard_proto::{
    json::Report,
    report::{self, Past},
    v1::{GetReportRequest, Period, Selection},
};
use schemars::JsonSchema;
use serde::Deserialize;

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(super) struct ReportQuery {
    /// The beginning: a duration before now such as `7d`, a date, or a time of ISO 8601. By default a day before the end.
    since: String,
    /// The end, written like `since`. By default now.
    until: String,
    /// The length of the steps of `series`, such as `1h`. By default one that suits the period.
    step: String,
    /// The number of rows of each ranking, at most 1,000. 0: 10.
    top: u32,
    /// An address or prefix that the source overlaps.
    source: String,
    /// A detection, such as `port_scan`.
    kind: String,
    /// `guessing`, `scans`, `web`, `floods`, `other` or `manual`.
    category: String,
    /// The country of the source, such as `NL`.
    country: String,
    /// The number of the source's autonomous system.
    asn: Option<u32>,
    /// An attacked host.
    host: String,
    /// The attacked service, such as `ssh` or `tcp/8081`.
    service: String,
    /// Only simulated decisions, or only others.
    simulated: Option<bool>,
    /// Only the sources of the campaign with this id. The period is then 30 days by default.
    campaign: String,
}

pub(super) async fn get(context: Context, query: ReportQuery) -> Result<Report, Failure> {
    let ReportQuery {
        since,
        until,
        step,
        top,
        source,
        kind,
        category,
        country,
        asn,
        host,
        service,
        simulated,
        campaign,
    } = query;
    let since = if since.is_empty() && !campaign.is_empty() { "30d".to_owned() } else { since };
    let period = period(&context, &since, &until)?;
    let step_seconds = match step.as_str() {
        "" => report::default_step(&period, context.now().0),
        step => seconds(step).ok_or_else(|| Failure::at("step", "write a duration such as 1h or 1d"))?,
    };
    let (country, service, asn) =
        (country.to_ascii_uppercase(), service.to_ascii_lowercase(), asn.unwrap_or(0));
    let only = Selection { source, kind, category, country, asn, host, service, simulated };
    let request = GetReportRequest {
        period: Some(period),
        only: Some(only),
        step_seconds,
        top,
        with_previous: true,
        with_intel: true,
        campaign,
    };
    Ok(context.cluster().get_report(request).await?.into_inner().into())
}

/// Reads the fields `since` and `until`, each of which may be empty.
pub(super) fn period(context: &Context, since: &str, until: &str) -> Result<Period, Failure> {
    let read = |place: &str, text: &str| {
        let past = || seconds(text).map_or_else(|| Past::parse_time(text), |ago| Ok(Past::SecondsAgo(ago)));
        (!text.is_empty()).then(past).transpose().map_err(|why| Failure::at(place, why))
    };
    report::period(read("since", since)?, read("until", until)?, context.now().0)
        .map_err(|why| Failure::at("since", why))
}

/// Reads `since` and `until` of a list as microseconds. An empty one is 0, which is no limit.
pub(super) fn limits(context: &Context, since: &str, until: &str) -> Result<(u64, u64), Failure> {
    let period = period(context, since, until)?;
    if since.is_empty() || period.seconds == 0 {
        return Ok((period.since, period.until));
    }
    Ok((context.now().0.saturating_sub(period.seconds.saturating_mul(1_000_000)), period.until))
}

fn seconds(text: &str) -> Option<u64> {
    parse_duration(text).ok().map(|length| length.as_secs()).filter(|seconds| *seconds > 0)
}

#[cfg(test)]
mod tests {
    use crate::testing::{Browser, FakeCoordinator};
    use netguard_proto::v1;

    #[tokio::test]
    async fn a_program_reviews_a_week_and_learns_which_field_is_wrong() {
        let fake = FakeCoordinator::start().await;
        fake.answer("GetReport", |request: v1::GetReportRequest| {
            let requested =
                (request.period.unwrap().seconds, request.step_seconds, request.only.unwrap().country);
            assert_eq!(requested, (604_800, 86_400, "NL".to_owned()));
            let total = Some(v1::Tally { decisions: 15, ..v1::Tally::default() });
            Ok(v1::Report { total, ..v1::Report::default() })
        });
        fake.answer("ListDecisions", |request: v1::ListDecisionsRequest| {
            assert_eq!((request.order(), request.ascending), (v1::DecisionOrder::Packets, false));
            Ok(v1::ListDecisionsResponse { period: request.period, ..v1::ListDecisionsResponse::default() })
        });
        let program = Browser::open(&fake).await.into_program();
        for (path, status, part) in [
            ("report?since=7d&country=nl", 200, "\"decisions\":15"),
            ("decisions?since=7d&sort=-packets", 200, "\"more\":false"),
            ("decisions?since=2020-01-31&sort=-packets", 200, "\"more\":false"),
            ("report?until=soon", 400, "\"until\""),
            ("report?since=1d&until=2d", 400, "\"since\""),
            ("events?types=decisions", 400, "\"types\""),
        ] {
            let answer = program.get(&format!("/api/v1/{path}")).await;
            assert_eq!(answer.status, status, "{path}: {}", answer.body);
            assert!(answer.body.contains(part), "{path}: {}", answer.body);
        }
    }
}
