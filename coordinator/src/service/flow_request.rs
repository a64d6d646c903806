//! Flow queries as messages, from admins and between coordinators.

use crate::evidence::flow_summaries::FlowQuery;
use crate::service::{error::ServiceError, text};
use netguard_core::{identity::is_name, net::Prefix, time::Timestamp};
use netguard_proto::v1::ListFlowsRequest;

/// Number of rows shown: by default, and at most.
const DEFAULT_ROWS: u32 = 20;
const MAX_ROWS: u32 = 1_000;
/// The default period, in seconds before now.
const DEFAULT_PERIOD_SECONDS: u64 = 3_600;

impl FlowQuery {
    /// Parses a query from an admin, or from another coordinator on an admin's behalf.
    ///
    /// Errors: the field that is invalid, in words for the operator.
    pub(crate) fn parse(request: &ListFlowsRequest, now: Timestamp) -> Result<Self, ServiceError> {
        let prefix = |given: &str| (!given.is_empty()).then(|| text::parse_prefix(given)).transpose();
        if !request.sensor.is_empty() && !is_name(&request.sensor) {
            return Err(ServiceError::invalid(format!(
                "`{}` is not a valid sensor id",
                text::escape_input(&request.sensor)
            )));
        }
        let port = u16::try_from(request.port).map_err(|_| {
            ServiceError::invalid(format!("port {} is out of range: ports are 1 to 65535", request.port))
        })?;
        if request.top > MAX_ROWS {
            return Err(ServiceError::invalid(format!("at most {MAX_ROWS} rows can be requested at once")));
        }
        let seconds = if request.since_seconds == 0 { DEFAULT_PERIOD_SECONDS } else { request.since_seconds };
        let since = now.as_micros().saturating_sub(seconds.saturating_mul(1_000_000));
        let either = request.either.clone().map(Prefix::try_from).transpose();
        Ok(Self {
            source: prefix(&request.source)?,
            destination: prefix(&request.destination)?,
            either: either.map_err(|error| ServiceError::invalid(error.to_string()))?,
            port: (port > 0).then_some(port),
            sensor: (!request.sensor.is_empty()).then(|| request.sensor.clone()),
            since: Timestamp::from_micros(since),
            top: usize::try_from(if request.top == 0 { DEFAULT_ROWS } else { request.top })
                .unwrap_or(usize::MAX),
            by_flows: request.by_flows,
        })
    }

    /// Returns the request with which another coordinator runs the same query. `now` must not be before the query
    /// was made.
    pub(crate) fn to_request(&self, now: Timestamp) -> ListFlowsRequest {
        let text = |prefix: Option<Prefix>| prefix.map_or_else(String::new, |prefix| prefix.to_string());
        ListFlowsRequest {
            source: text(self.source),
            destination: text(self.destination),
            either: self.either.map(Into::into),
            port: self.port.map_or(0, u32::from),
            sensor: self.sensor.clone().unwrap_or_default(),
            since_seconds: now.since(self.since).as_secs(),
            top: u32::try_from(self.top).unwrap_or(MAX_ROWS),
            by_flows: self.by_flows,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_coordinator_gets_the_same_query() {
        let now = Timestamp::from_secs(1_800_000_000);
        let request = ListFlowsRequest {
            source: "203.0.113.7".into(),
            destination: "10.0.0.0/8".into(),
            either: Some("10.0.0.5".parse::<Prefix>().unwrap().into()),
            port: 22,
            sensor: "web-1".into(),
            since_seconds: 900,
            top: 5,
            by_flows: true,
        };
        let query = FlowQuery::parse(&request, now).unwrap();
        assert_eq!(query.to_request(now), request);
        let later = now.saturating_add(std::time::Duration::from_millis(900));
        assert_eq!(query.to_request(later), request);
        let defaults = FlowQuery::parse(&ListFlowsRequest::default(), now).unwrap().to_request(now);
        assert_eq!((defaults.since_seconds, defaults.top), (DEFAULT_PERIOD_SECONDS, DEFAULT_ROWS));
    }
}
