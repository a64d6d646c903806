//! `report`: counts what happened in a period.

use super::request::parse_prefix;
use crate::{
    Failure,
    args::{ReportArgs, ReportFormat},
    cluster::{Cluster, Retry},
    moment,
    output::{Format, Output, View},
};
use netguard_proto::{
    json::Report,
    report::{self, Past, Style},
    v1::{GetReportRequest, Period, Selection},
};
use serde::Serialize;

/// A report with the form of its text.
#[derive(Debug, Serialize)]
struct StyledReport {
    #[serde(flatten)]
    report: Report,
    #[serde(skip)]
    title: String,
    #[serde(skip)]
    style: Style,
}

impl View for StyledReport {
    fn text(&self, _: u64) -> String {
        report::render(&self.report, &self.title, self.style)
    }
}

pub(super) async fn show(
    args: ReportArgs,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let style = match (args.format, output.format) {
        (ReportFormat::Text, _) => Style::Terminal,
        (ReportFormat::Markdown, Format::Table) => Style::Markdown,
        (ReportFormat::Markdown, _) => return Err(Failure::usage("choose either --format markdown or -o")),
    };
    args.only.source.as_deref().map(parse_prefix).transpose()?;
    let (period, only) = (period(args.since, args.until, cluster).await?, Selection::from(args.only));
    let title = title(&only);
    let request = GetReportRequest {
        step_seconds: args.step.unwrap_or_else(|| report::default_step(&period, output.now())),
        period: Some(period),
        only: Some(only),
        top: args.top,
        with_previous: true,
    };
    let counted =
        cluster.call(Retry::Safe, async |mut client| client.get_report(request.clone()).await).await?;
    let shown = StyledReport { report: counted.into(), title, style };
    output.show(&shown)?;
    if !shown.report.cut.is_empty() {
        output.remark("some rankings are cut: raise --top to see more of them");
    }
    Ok(())
}

/// Returns a period by the cluster's clock.
///
/// Errors: it would end before it begins, or no coordinator answers.
pub(super) async fn period(
    since: Option<Past>,
    until: Option<Past>,
    cluster: &mut Cluster,
) -> Result<Period, Failure> {
    report::period(since, until, moment::cluster_now(cluster).await?).map_err(Failure::usage)
}

/// Returns a title that names what is selected, since the text may be passed on.
fn title(only: &Selection) -> String {
    let asn = if only.asn == 0 { String::new() } else { format!("AS{}", only.asn) };
    let state = only.simulated.map_or("", |is_simulated| if is_simulated { "simulated" } else { "enforced" });
    let texts = [&only.source, &only.kind, &only.category, &only.country, &asn, &only.host, &only.service];
    let words: Vec<&str> =
        texts.into_iter().map(String::as_str).chain([state]).filter(|word| !word.is_empty()).collect();
    if words.is_empty() {
        "NetGuard report".to_owned()
    } else {
        format!("NetGuard report (only {})", words.join(", "))
    }
}
