//! Requests of admins → domain types.

use crate::{
    caller::Caller,
    events::StreamStart,
    history::Cursor,
    service::{
        allowlist::AllowRequest,
        blocking::{Block, UnblockTarget},
        decisions::{DecisionQuery, parse_search},
        error::ServiceError,
        import::{BlocklistImport, EntryDuration, ListEntry},
        past_events::EventQuery,
        selected::parse_order,
        text::{self, escape_input, parse_prefix},
        tokens::TokenRole,
        watch::WatchQuery,
        writer::ChangeContext,
    },
};
use bytes::Bytes;
use netguard_cluster::wall_clock::now;
use netguard_core::{
    content::WantedContent,
    decision::{DecisionId, Ports, Verb},
    identity::{Role, is_name},
    kind::Kind,
    net::Prefix,
    time::Timestamp,
};
use netguard_daemon::telemetry::TRACEPARENT;
use netguard_intel::MAX_FEED_BYTES;
use netguard_ledger::MAX_UNBLOCK;
use netguard_proto::{
    REQUEST_ID_METADATA,
    change::ChangeMetadata,
    convert,
    v1::{self, add_content_request::Of},
};
use std::time::Duration;
use tokio_stream::{Stream, StreamExt as _};
use tonic::{Request, Status, Streaming, metadata::MetadataValue};

/// Splits an upload of content into its header and its bytes.
pub(super) async fn split_upload(
    mut parts: Streaming<v1::AddContentRequest>,
) -> Result<(WantedContent, impl Stream<Item = Result<Bytes, ServiceError>> + Send + Unpin), Status> {
    let Some(Of::Header(header)) = parts.message().await?.and_then(|first| first.of) else {
        return Err(Status::invalid_argument("the first message must be the header"));
    };
    let v1::ContentHeader { name, content_type, sha256, size } = header;
    let new: WantedContent = v1::WantedContent { name, content_type, version: 0, sha256, size }.try_into()?;
    let data = parts.map(|part| match part.map(|part| part.of) {
        Ok(Some(Of::Data(data))) => Ok(Bytes::from(data)),
        Ok(_) => Err(ServiceError::invalid("only data follows the header")),
        Err(status) => {
            Err(ServiceError::invalid(format!("the upload was interrupted: {}", status.message())))
        }
    });
    Ok((new, data))
}

/// Receives the file of a feed, and returns the request with it.
pub(super) async fn uploaded_feed(
    mut messages: Streaming<v1::UploadFeedRequest>,
) -> Result<v1::SetFeedRequest, Status> {
    use v1::upload_feed_request::Of;
    let Some(Of::Header(header)) = messages.message().await?.and_then(|first| first.of) else {
        return Err(Status::invalid_argument("the first message must be the header"));
    };
    let mut file = Vec::new();
    loop {
        match messages.message().await?.and_then(|message| message.of) {
            Some(Of::Data(data)) if data.is_empty() => {
                return Ok(v1::SetFeedRequest { file: Some(file), ..header });
            }
            Some(Of::Data(data)) if file.len() + data.len() <= MAX_FEED_BYTES => file.extend(data),
            Some(Of::Data(_)) => {
                return Err(Status::invalid_argument(format!(
                    "a file has at most {} MiB",
                    MAX_FEED_BYTES >> 20
                )));
            }
            _ => return Err(Status::invalid_argument("the upload was interrupted: it ends with empty data")),
        }
    }
}

/// Splits a request for a change into its content, and its caller, request id and trace.
#[allow(clippy::result_large_err, reason = "tonic's own error type")]
pub(super) fn split<T: ChangeMetadata>(request: Request<T>) -> Result<(ChangeContext, T), Status> {
    let caller = Caller::of(&request)?;
    let from_metadata = request.metadata().get(TRACEPARENT).and_then(|value| value.to_str().ok());
    let traceparent = match request.get_ref().traceparent() {
        "" => from_metadata.unwrap_or_default().to_owned(),
        field => field.to_owned(),
    };
    let in_metadata = request.metadata().get_bin(REQUEST_ID_METADATA);
    let in_metadata = in_metadata.filter(|_| request.get_ref().is_repeatable()).map(MetadataValue::to_bytes);
    let in_metadata = in_metadata
        .transpose()
        .map_err(|_| Status::invalid_argument(format!("`{REQUEST_ID_METADATA}` is not in base64")))?;
    let request = request.into_inner();
    let request_id = match convert::request_id("request_id", request.request_id())? {
        None => convert::request_id(REQUEST_ID_METADATA, &in_metadata.unwrap_or_default())?,
        given => given,
    };
    Ok((ChangeContext { caller, request_id, traceparent }, request))
}

/// Returns a duration, or `None` for 0, which stands for the default.
pub(super) fn seconds(seconds: u64) -> Option<u64> {
    (seconds > 0).then_some(seconds)
}

/// Converts the verb of a block, which is [`Verb::Block`] unless the client names one.
fn block_verb(verb: i32) -> Result<Verb, ServiceError> {
    if verb == 0 { Ok(Verb::Block) } else { Ok(convert::verb(verb)?) }
}

fn parse_ports(text: &str) -> Result<Option<Ports>, ServiceError> {
    let ports = (!text.is_empty()).then(|| text.parse::<Ports>());
    ports.transpose().map_err(|error| ServiceError::invalid(error.to_string()))
}

impl TryFrom<v1::BlockRequest> for Block {
    type Error = ServiceError;

    fn try_from(request: v1::BlockRequest) -> Result<Self, ServiceError> {
        Ok(Self {
            ports: parse_ports(&request.ports)?,
            prefix: parse_prefix(&request.prefix)?,
            verb: block_verb(request.verb)?,
            ttl_seconds: seconds(request.ttl_seconds),
            reason: request.reason,
            canary: request.canary,
        })
    }
}

/// Returns what to unblock: `what`, and the decisions with the ids in `also`.
pub(super) fn unblock_target(
    what: &str,
    imported_for: Option<String>,
    also: &[String],
) -> Result<UnblockTarget, ServiceError> {
    if !also.is_empty() {
        if imported_for.is_some() || also.len() >= MAX_UNBLOCK {
            return Err(ServiceError::invalid(format!(
                "`also` takes fewer than {MAX_UNBLOCK} ids, and no imported_for beside it"
            )));
        }
        let parse_id = |text: &str| {
            let invalid = |_| ServiceError::invalid(format!("`{}` is no decision id", escape_input(text)));
            text.parse::<DecisionId>().map_err(invalid)
        };
        let others = also.iter().map(|id| parse_id(id)).collect::<Result<_, _>>()?;
        return Ok(UnblockTarget::Decisions(parse_id(what)?, others));
    }
    match (what.parse::<DecisionId>(), imported_for) {
        (Ok(id), Some(imported_for)) => Ok(UnblockTarget::ImportedClaim(id, imported_for)),
        (Ok(id), None) => Ok(UnblockTarget::Decision(id)),
        (Err(_), imported_for) => {
            let prefix = parse_prefix(what)?;
            if imported_for.is_some() {
                return Err(ServiceError::invalid("imported_for needs a decision id in `what`"));
            }
            Ok(UnblockTarget::Sources(prefix))
        }
    }
}

impl TryFrom<v1::ListDecisionsRequest> for DecisionQuery {
    type Error = ServiceError;

    fn try_from(request: v1::ListDecisionsRequest) -> Result<Self, ServiceError> {
        let after = match request.page.as_str() {
            "" => None,
            page => Some(page.parse().map_err(|_| text::not_a_page(page))?),
        };
        let given = |text: String| Some(text).filter(|text| !text.is_empty());
        let order = parse_order(&request);
        Ok(Self {
            overlapping: request.overlapping.map(Prefix::try_from).transpose()?,
            verb: (request.verb != 0).then(|| convert::verb(request.verb)).transpose()?,
            origin: (request.origin != 0).then(|| convert::origin(request.origin)).transpose()?,
            without_simulated: request.without_simulated,
            kind: given(request.kind),
            sensor: given(request.sensor),
            search: parse_search(&request.search)?,
            limit: request.limit,
            after,
            newest: request.newest,
            with_total: request.with_total,
            only: request.only.unwrap_or_default().try_into()?,
            order,
            ascending: request.ascending,
            group_lists: request.group_lists,
            by_source: request.by_source,
            ..Self::default()
        })
    }
}

impl From<v1::AllowlistEntry> for AllowRequest {
    fn from(entry: v1::AllowlistEntry) -> Self {
        let v1::AllowlistEntry { prefix, reason, expires_at, never_block, .. } = entry;
        Self { prefix, reason, expires_at, never_block }
    }
}

impl TryFrom<v1::ImportRequest> for BlocklistImport {
    type Error = ServiceError;

    fn try_from(request: v1::ImportRequest) -> Result<Self, ServiceError> {
        let kind = match request.kind.as_str() {
            "" => None,
            name => Some(name.parse::<Kind>().map_err(|_| {
                ServiceError::invalid(format!(
                    "`{}` is not a detection kind; docs/reference/detection.md lists them",
                    escape_input(name)
                ))
            })?),
        };
        Ok(Self {
            verb: block_verb(request.verb)?,
            ports: parse_ports(&request.ports)?,
            kind,
            ttl_seconds: seconds(request.ttl_seconds),
            reason: request.reason,
            dry_run: request.dry_run,
            list_entries: usize::try_from(request.list_entries).unwrap_or(usize::MAX),
            entries: request.entries.into_iter().map(ListEntry::from).collect(),
        })
    }
}

impl From<v1::ImportEntry> for ListEntry {
    fn from(entry: v1::ImportEntry) -> Self {
        let duration = match entry.ttl_seconds {
            _ if entry.longest => EntryDuration::Longest,
            0 => EntryDuration::OfRequest,
            seconds => EntryDuration::Seconds(seconds),
        };
        Self { prefix: entry.prefix, duration, reason: entry.reason }
    }
}

/// Reads which events a client wants. A cursor takes precedence over a period.
pub(super) fn watch_query(request: v1::WatchRequest) -> Result<WatchQuery, ServiceError> {
    let v1::WatchRequest { after, types, since_seconds, until_now } = request;
    let start = match (after.as_str(), since_seconds) {
        ("", 0) => StreamStart::Now,
        ("", seconds) => StreamStart::Since(now().saturating_sub(Duration::from_secs(seconds))),
        (text, _) => {
            let cursor = text.parse::<Cursor>();
            StreamStart::After(cursor.map_err(|error| ServiceError::invalid(error.to_string()))?)
        }
    };
    Ok(WatchQuery { start, until_now, types })
}

/// Reads which past events a client wants.
pub(super) fn event_query(request: v1::ListEventsRequest) -> Result<EventQuery, ServiceError> {
    let severity = netguard_proto::convert::severity(request.severity());
    let v1::ListEventsRequest { types, search, since_seconds, limit, page, until, .. } = request;
    let before = match page.as_str() {
        "" => None,
        page => Some(page.parse::<Cursor>().map_err(|_| text::not_a_page(page))?),
    };
    let since = (since_seconds > 0).then(|| now().saturating_sub(Duration::from_secs(since_seconds)));
    let until = (until > 0).then_some(Timestamp::from_micros(until));
    Ok(EventQuery { types, search, since, until, severity, limit, before })
}

/// Returns the roles of the agents to list; an empty name stands for sensors and responders.
pub(super) fn agent_roles(name: &str) -> Result<&'static [Role], ServiceError> {
    match name {
        "" => Ok(&[Role::Sensor, Role::Responder]),
        "sensor" => Ok(&[Role::Sensor]),
        "responder" => Ok(&[Role::Responder]),
        "decoy" => Ok(&[Role::Decoy]),
        "relay" => Ok(&[Role::Relay]),
        "console" => Ok(&[Role::Console]),
        other => Err(ServiceError::invalid(format!(
            "`{}` is not an agent role: name `sensor`, `responder`, `decoy`, `relay` or `console`, or nothing for the first two",
            escape_input(other)
        ))),
    }
}

pub(super) fn role(name: &str) -> Result<Role, ServiceError> {
    name.parse::<Role>().map_err(|error| ServiceError::invalid(format!("`{}`: {error}", escape_input(name))))
}

/// Parses the role of an agent that is to join. The ledger decides which roles can.
pub(super) fn joining_role(name: &str) -> Result<TokenRole, ServiceError> {
    if name == netguard_ledger::Token::HOST {
        return Ok(TokenRole::Host);
    }
    name.parse().map(TokenRole::Only).map_err(|_| {
        ServiceError::invalid(format!(
            "`{}` cannot join with a token: host, sensor, responder, decoy, relay, console or coordinator can",
            escape_input(name)
        ))
    })
}

pub(super) fn agent_id(id: String) -> Result<String, ServiceError> {
    name_of("agent", id)
}

pub(super) fn sensor_id(id: String) -> Result<String, ServiceError> {
    name_of("sensor", id)
}

fn name_of(agent: &str, id: String) -> Result<String, ServiceError> {
    if is_name(&id) {
        return Ok(id);
    }
    Err(ServiceError::invalid(format!("`{}` is not a valid {agent} id", escape_input(&id))))
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_proto::error::ErrorKind;

    #[test]
    fn bad_filters_of_decisions_are_refused() {
        for bad in [
            v1::ListDecisionsRequest { page: "x".into(), ..Default::default() },
            v1::ListDecisionsRequest { search: "x".repeat(1_000), ..Default::default() },
            v1::ListDecisionsRequest { verb: 99, ..Default::default() },
            v1::ListDecisionsRequest {
                overlapping: Some(v1::Prefix { address: vec![1, 2, 3], length: 8 }),
                ..Default::default()
            },
        ] {
            assert_eq!(DecisionQuery::try_from(bad).unwrap_err().kind(), ErrorKind::Invalid);
        }
    }

    #[test]
    fn only_a_decision_can_lose_an_imported_claim() {
        let id = format!("{:032x}", 7);
        let reason = || Some("daily list".to_owned());
        assert!(matches!(unblock_target(&id, reason(), &[]), Ok(UnblockTarget::ImportedClaim(..))));
        assert!(matches!(unblock_target(&id, None, &[]), Ok(UnblockTarget::Decision(_))));
        assert!(matches!(unblock_target("192.0.2.1", None, &[]), Ok(UnblockTarget::Sources(_))));
        assert!(unblock_target("192.0.2.1", reason(), &[]).is_err());
    }

    #[test]
    fn only_ids_can_be_lifted_together() {
        let id = format!("{:032x}", 7);
        let also = std::slice::from_ref(&id);
        assert!(
            matches!(unblock_target(&id, None, also), Ok(UnblockTarget::Decisions(_, others)) if others.len() == 1)
        );
        assert!(unblock_target("192.0.2.1", None, also).is_err());
        assert!(unblock_target(&id, None, &["192.0.2.1".to_owned()]).is_err());
        assert!(unblock_target(&id, Some("daily list".to_owned()), also).is_err());
        assert!(unblock_target(&id, None, &vec![id.clone(); MAX_UNBLOCK]).is_err());
    }
}
