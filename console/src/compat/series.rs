//! Counters, and their series over time.

use super::{
    Answering, Fields,
    answers::{counters, respond, run},
};
use crate::operations::{Context, Failure};
use http::StatusCode;
use serde_json::{Value, json};

/// The names of series, and what they count: sessions at decoys, or a field of the report.
const SERIES: [(&str, &str); 7] = [
    ("opencanary_events", SESSIONS),
    ("netsentinel_events", SESSIONS),
    ("decoy_sessions", SESSIONS),
    ("decisions", "decisions"),
    ("threats", "attackers"),
    ("attackers", "attackers"),
    ("packets", "packets"),
];
const SESSIONS: &str = "sessions";
const STEPS: u32 = 24;

pub(super) fn metric(context: Context, fields: Fields) -> Answering {
    Box::pin(async move {
        let (counters, name) = (counters(context.clone()).await?, fields.get("metric").unwrap_or_default());
        let counted = SERIES.iter().find(|(known, _)| *known == name).map(|(_, counted)| *counted);
        if counted.is_none() && !counters.contains_key(name) {
            let names: std::collections::BTreeSet<_> =
                SERIES.iter().map(|(name, _)| *name).chain(counters.keys().map(String::as_str)).collect();
            return Err(Failure::new(
                StatusCode::NOT_FOUND,
                format!("there is no such counter: use one of {}", Vec::from_iter(names).join(", ")),
            ));
        }
        let hours =
            fields.get("hours").map_or(Some(24), |text| text.parse::<u32>().ok().filter(|hours| *hours > 0));
        let hours = hours.ok_or_else(|| Failure::at("hours", "it is not a whole number above 0"))?;
        let data = match counted {
            Some(counted) => series(&context, counted, hours).await?,
            None => Vec::new(),
        };
        let sum = json!(data.iter().filter_map(|point| point["value"].as_u64()).sum::<u64>());
        let value = counters.get(name).unwrap_or(&sum);
        respond(
            &context,
            &json!({ "metric": name, "value": value, "hours": hours, "count": data.len(), "data": data }),
        )
    })
}

async fn series(context: &Context, counted: &str, hours: u32) -> Result<Vec<Value>, Failure> {
    let (since, step) = (format!("{hours}h"), format!("{}h", hours.div_ceil(STEPS)));
    let report = run(context.clone(), "get_report", &[("since", &since), ("step", &step)]).await?;
    let mut points = Vec::new();
    for step in report["series"].as_array().into_iter().flatten() {
        let [since, until] = ["since", "until"].map(|end| (end, step[end].as_str().unwrap_or_default()));
        let value = match counted {
            SESSIONS => {
                run(context.clone(), "list_decoy_sessions", &[since, until, ("limit", "1")]).await?["total"]
                    .take()
            }
            field => step[field].clone(),
        };
        points.push(json!({ "time": step["since"], "value": value }));
    }
    Ok(points)
}
