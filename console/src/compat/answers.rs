//! Answers that are no operation of our API, but made of what the cluster returns.

use super::{
    Answering, Fields,
    fields::{LEVELS, their_level},
};
use crate::{
    cluster::Outage,
    operations::{Context, Failure, Input, find, is_blocked},
    rest::{json_response, not_found},
    state::Console,
};
use axum::response::{IntoResponse as _, Response};
use http::{HeaderValue, StatusCode, header::CONTENT_TYPE};
use netguard_client::policy;
use netguard_core::{
    alert::Problem,
    kind::{Kind, kind_title},
    policy::first_row,
};
use netguard_proto::{
    change::with_id,
    json::{Channels, Event, Responders, Sensors, WriteResult, format_iso},
    v1::{
        self, GetPolicyRequest, ListAgentsRequest, ListChannelsRequest, ListEventsRequest, ListFlowsRequest,
        TestChannelRequest, WatchRequest,
    },
};
use serde::Serialize;
use serde_json::{Map, Value, json};
use std::fmt::Write as _;

/// Longer ago than the first event of any cluster.
const EVER_SECONDS: u64 = 100 * 366 * 86_400;
/// The format of Prometheus, version 0.0.4.
const PROMETHEUS: &str = "text/plain; version=0.0.4";

pub(super) fn respond(context: &Context, answer: &impl Serialize) -> Result<Response, Failure> {
    let json = serde_json::to_vec(answer).map_err(|error| Failure::internal(error.to_string()))?;
    Ok(json_response(&context.console, json))
}

/// Says whether the cluster answers.
pub(super) fn health(console: &Console) -> Result<Response, Failure> {
    let why = match console.cluster.outage() {
        None => return Ok(axum::Json(json!({ "status": "up" })).into_response()),
        Some(Outage::Unreachable { .. }) => "no coordinator can be reached",
        Some(Outage::NoLeader { .. }) => "the cluster has no leader",
    };
    Err(Failure::new(StatusCode::SERVICE_UNAVAILABLE, why))
}

/// Returns the answer of an operation.
pub(super) async fn run(
    context: Context,
    operation: &str,
    fields: &[(&str, &str)],
) -> Result<Value, Failure> {
    let operation = find(operation).ok_or_else(not_found)?;
    let fields = fields.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    let json = operation.run(context, Input::Address(fields)).await?;
    serde_json::from_slice(&json).map_err(|error| Failure::internal(error.to_string()))
}

/// Returns the numbers in the state of the cluster, by name.
pub(super) async fn counters(context: Context) -> Result<Map<String, Value>, Failure> {
    let Value::Object(status) = run(context, "get_status", &[]).await? else { return Ok(Map::new()) };
    Ok(status.into_iter().filter(|(_, value)| value.is_number()).collect())
}

pub(super) fn metrics(context: Context, _: Fields) -> Answering {
    Box::pin(async move {
        let mut text = String::new();
        for (name, value) in counters(context).await? {
            // Writing to a text does not fail.
            let _ = writeln!(text, "# TYPE netguard_cluster_{name} gauge\nnetguard_cluster_{name} {value}");
        }
        let mut response = text.into_response();
        response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(PROMETHEUS));
        Ok(response)
    })
}

pub(super) fn metrics_as_accepted(context: Context, fields: Fields) -> Answering {
    if fields.wants_text {
        return metrics(context, fields);
    }
    Box::pin(async move { respond(&context, &counters(context.clone()).await?) })
}

/// Adds the fields that the callers of older systems read to the answer of an operation.
pub(super) fn with_their_fields(mut answer: Value) -> Value {
    if let Some(outcome) = answer.get("outcome").cloned() {
        (answer["message"], answer["success"]) = (outcome, true.into());
    }
    if let Some(flows) = answer["conversations"].as_array().cloned() {
        (answer["count"], answer["flows"]) = (flows.len().into(), flows.into());
    }
    answer
}

pub(super) fn alerting(context: Context, _: Fields) -> Answering {
    Box::pin(async move {
        let mut answer = run(context.clone(), "list_alerts", &[("limit", "1")]).await?;
        let rules =
            context.cluster().list_channels(ListChannelsRequest {}).await?.into_inner().channels.len();
        answer["statistics"] = json!({ "total_alerts": answer["count"], "active_alerts": answer["count"], "rules_count": rules });
        answer["alerting_enabled"] = (rules > 0).into();
        respond(&context, &answer)
    })
}

pub(super) fn check(context: Context, fields: Fields) -> Answering {
    Box::pin(async move {
        let ip = fields.get("ip").unwrap_or_default();
        let mut explained = run(context.clone(), "explain", &[("what", ip)]).await?;
        explained["blocked"] = is_blocked(&explained).into();
        respond(&context, &explained)
    })
}

pub(super) fn responders(context: Context, _: Fields) -> Answering {
    Box::pin(async move {
        let request = ListAgentsRequest { role: "responder".to_owned(), hosts: None };
        let found = context.cluster().list_agents(request).await?.into_inner();
        let mut answer = json!(Responders::from(found));
        answer["backend"] = answer["responders"][0]["backend"].clone();
        let blocks = [("verb", "block"), ("enforced", "true"), ("limit", "1")];
        answer["blocked_ips_count"] = run(context.clone(), "list_decisions", &blocks).await?["total"].take();
        respond(&context, &answer)
    })
}

async fn list_sensors(context: &Context) -> Result<Sensors, Failure> {
    let request = ListAgentsRequest { role: "sensor".to_owned(), hosts: None };
    Ok(context.cluster().list_agents(request).await?.into_inner().into())
}

pub(super) fn sensors(context: Context, _: Fields) -> Answering {
    Box::pin(async move {
        let sensors = list_sensors(&context).await?;
        respond(&context, &sensors)
    })
}

/// Returns the sensor that a request names, or an empty text for all.
fn named_sensor(fields: &Fields) -> Result<String, Failure> {
    if fields.has("sensor") && fields.get("sensor").is_none() {
        return Err(Failure::at("sensor", "name one sensor, or leave this field out for all"));
    }
    Ok(fields.get("sensor").unwrap_or_default().to_owned())
}

pub(super) fn stop_capture(context: Context, fields: Fields) -> Answering {
    Box::pin(async move {
        let seconds = fields.get("for_seconds").map_or(Ok(0), str::parse);
        let seconds = seconds.map_err(|_| Failure::at("for_seconds", "it is not a number"))?;
        let reason = fields.get("reason").unwrap_or_default().to_owned();
        let request = v1::SetCaptureRequest { sensor: named_sensor(&fields)?, paused: true, seconds, reason };
        let written = context.cluster().set_capture(with_id(request, &context.request_id)).await?;
        respond(&context, &WriteResult::from(written.into_inner()))
    })
}

/// Sensors capture by themselves, so that only the end of a pause is a change.
pub(super) fn start_capture(context: Context, fields: Fields) -> Answering {
    Box::pin(async move {
        let pauses = context.cluster().list_pauses(v1::ListPausesRequest {}).await?.into_inner().pauses;
        if !pauses.is_empty() {
            let request = v1::SetCaptureRequest { sensor: named_sensor(&fields)?, ..Default::default() };
            context.cluster().set_capture(with_id(request, &context.request_id)).await?;
        }
        let sensors = list_sensors(&context).await?.sensors;
        let connected = sensors.iter().filter(|sensor| sensor.agent.connected).count();
        if connected == 0 && pauses.is_empty() {
            let why = "no sensor is connected: start netguard-sensor on the host";
            return Err(Failure::new(StatusCode::CONFLICT, why));
        }
        respond(&context, &json!({ "status": "capturing", "sensors": connected }))
    })
}

pub(super) fn history(context: Context, _: Fields) -> Answering {
    Box::pin(async move {
        let mut cluster = context.cluster();
        let newest = cluster.list_events(ListEventsRequest { limit: 1, ..ListEventsRequest::default() });
        let newest = newest.await?.into_inner().events;
        let all = WatchRequest { since_seconds: EVER_SECONDS, until_now: true, ..WatchRequest::default() };
        let oldest = cluster.watch(all).await?.into_inner().message().await?;
        let flows = cluster.list_flows(ListFlowsRequest { top: 1, ..ListFlowsRequest::default() });
        let flows_since = format_iso(flows.await?.into_inner().since);
        let time =
            |event: Option<&v1::Event>| event.and_then(|event| Event::from(event).0.remove("timestamp"));
        let (oldest, newest) = (time(oldest.as_ref()), time(newest.first()));
        respond(
            &context,
            &json!({ "oldest_event": oldest, "newest_event": newest, "flows_since": flows_since }),
        )
    })
}

pub(super) fn stats(context: Context, _: Fields) -> Answering {
    Box::pin(async move {
        let mut stats = run(context.clone(), "get_status", &[]).await?;
        // A report can fail by itself, and the status is still of use.
        stats["last_day"] = run(context.clone(), "get_report", &[]).await.unwrap_or_default();
        respond(&context, &stats)
    })
}

pub(super) fn rules(context: Context, _: Fields) -> Answering {
    Box::pin(async move {
        let listed = context.cluster().list_channels(ListChannelsRequest {}).await?.into_inner();
        let rules = Channels::from(listed).channels;
        respond(&context, &json!({ "count": rules.len(), "rules": rules }))
    })
}

pub(super) fn templates(context: Context, _: Fields) -> Answering {
    Box::pin(async move {
        // Only the cluster can check the token.
        context.cluster().list_channels(ListChannelsRequest {}).await?;
        let attacks = Kind::BUILT_IN.iter().filter_map(|kind| first_row(*kind)).map(|row| {
            let (name, description) = (row.kind.name(), row.description);
            json!({ "name": name, "type": "attack", "title": kind_title(name), "description": description, "remedy": null })
        });
        let problems = Problem::ALL.iter().map(|Problem { kind, meaning, remedy }| {
            json!({ "name": kind, "type": "problem", "title": kind, "description": meaning, "remedy": remedy })
        });
        let templates: Vec<Value> = attacks.chain(problems).collect();
        respond(&context, &json!({ "count": templates.len(), "templates": templates }))
    })
}

pub(super) fn test_channel(context: Context, fields: Fields) -> Answering {
    Box::pin(async move {
        let names = match fields.get("channel") {
            Some(name) => vec![name.to_owned()],
            None => channels_for(&context, their_level(fields.get("severity").unwrap_or("medium"))?).await?,
        };
        let (mut outcomes, mut last) = (Vec::new(), v1::WriteResponse::default());
        for name in names {
            last = context.cluster().test_channel(TestChannelRequest { name }).await?.into_inner();
            outcomes.push(last.outcome.clone());
        }
        respond(
            &context,
            &with_their_fields(json!(WriteResult { outcome: outcomes.join("; "), ..last.into() })),
        )
    })
}

/// Returns the channels that get the alerts of a level, or else those that come closest.
async fn channels_for(context: &Context, level: &str) -> Result<Vec<String>, Failure> {
    let all =
        Channels::from(context.cluster().list_channels(ListChannelsRequest {}).await?.into_inner()).channels;
    let rank = |level: &str| LEVELS.iter().rposition(|(ours, theirs)| [*ours, *theirs].contains(&level));
    let lowest = all.iter().map(|channel| rank(&channel.severity)).min();
    let lowest = lowest.ok_or_else(|| {
        Failure::new(StatusCode::CONFLICT, "no channel is set up: add one to the setting `alerts`")
    })?;
    Ok(all.into_iter().filter(|it| rank(&it.severity) <= rank(level).max(lowest)).map(|it| it.name).collect())
}

/// Changes the settings in the body, and keeps the others. Scripts also call this route without a body, to reload.
pub(super) fn apply_policy(context: Context, fields: Fields) -> Answering {
    Box::pin(async move {
        let current = context.cluster().get_policy(GetPolicyRequest::default()).await?.into_inner();
        let dry_run = fields.body.is_empty();
        let policy = merge(&current.yaml, fields.body)
            .map_err(|error| Failure::new(StatusCode::BAD_REQUEST, error.to_string()))?;
        let input = Map::from_iter([("policy".to_owned(), policy), ("dry_run".to_owned(), dry_run.into())]);
        let base_version = if context.base_version == 0 { current.version } else { context.base_version };
        let operation = find("apply_policy").ok_or_else(not_found)?;
        let json = operation.run(Context { base_version, ..context.clone() }, Input::Json(input)).await?;
        Ok(json_response(&context.console, json))
    })
}

fn merge(current: &str, body: Map<String, Value>) -> anyhow::Result<Value> {
    let mut settings = policy::settings_of(serde_json::from_value(Value::Object(body))?);
    let current = policy::parse("the cluster's policy", current)?;
    let mut lists = policy::settings_of(current.clone());
    lists.retain(|(_, value)| value.is_sequence());
    // `[]` empties the one list that it names, but no section.
    settings.retain(|(path, value)| {
        !policy::is_empty(value) || value.is_sequence() && lists.iter().any(|(list, _)| list == path)
    });
    let merged = policy::with_settings(current, &settings)?;
    Ok(serde_json::to_value(policy::parse("the policy", &merged)?)?)
}
