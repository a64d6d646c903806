//! Queries over flow summaries.

use super::{FlowSummaries, StoredWindow};
use netguard_core::{
    conversations::ConversationTotals,
    net::{Prefix, Protocol},
    time::Timestamp,
};
use netguard_proto::{
    convert::{self, ConvertError, FlowEntry},
    v1,
};
use std::{cmp::Reverse, collections::HashMap, net::IpAddr, sync::Arc};

/// Selects flows and orders them.
#[derive(Debug, Clone, Default)]
pub struct FlowQuery {
    pub source: Option<Prefix>,
    pub destination: Option<Prefix>,
    /// Contains the source or the destination.
    pub either: Option<Prefix>,
    pub port: Option<u16>,
    pub sensor: Option<String>,
    pub since: Timestamp,
    pub top: usize,
    pub by_flows: bool,
}

/// The result of a query.
#[derive(Debug, Default)]
pub struct FlowQueryResult {
    /// The largest conversations, each with its sensor.
    pub rows: Vec<(Arc<str>, FlowEntry)>,
    /// The sum of the matching conversations that are not in `rows`.
    pub rest: ConversationTotals,
    /// The sum of the conversations that sensors did not list individually.
    pub other: ConversationTotals,
    /// The start of the oldest stored window, whether it matches or not.
    pub oldest: Option<Timestamp>,
}

#[derive(PartialEq, Eq, Hash)]
struct ConversationKey {
    sensor: Arc<str>,
    source: IpAddr,
    destination: IpAddr,
    port: u16,
    protocol: Protocol,
    service: String,
}

impl FlowQuery {
    fn includes_window(&self, kept: &StoredWindow) -> bool {
        kept.window.end >= self.since && self.sensor.as_ref().is_none_or(|sensor| **sensor == *kept.sensor)
    }

    fn matches(&self, entry: &FlowEntry) -> bool {
        self.source.is_none_or(|prefix| prefix.contains(entry.source))
            && self.destination.is_none_or(|prefix| prefix.contains(entry.destination))
            && self
                .either
                .is_none_or(|prefix| prefix.contains(entry.source) || prefix.contains(entry.destination))
            && self.port.is_none_or(|port| entry.port == port)
    }

    /// Merges several results, such as those of a sensor that moved from one coordinator to another.
    #[must_use]
    pub fn merge(&self, results: impl IntoIterator<Item = FlowQueryResult>) -> FlowQueryResult {
        let mut joined = FlowQueryResult::default();
        let mut rows: HashMap<ConversationKey, ConversationTotals> = HashMap::new();
        for result in results {
            joined.rest.add(&result.rest);
            joined.other.add(&result.other);
            joined.oldest = [joined.oldest, result.oldest].into_iter().flatten().min();
            for (sensor, entry) in result.rows {
                let (key, totals) = split_entry(sensor, entry);
                rows.entry(key).or_default().add(&totals);
            }
        }
        self.fill_rows(rows, &mut joined);
        joined
    }

    fn fill_rows(&self, rows: HashMap<ConversationKey, ConversationTotals>, result: &mut FlowQueryResult) {
        let mut rows: Vec<_> = rows.into_iter().collect();
        let size = |totals: &ConversationTotals| match self.by_flows {
            true => (totals.flows, totals.bytes()),
            false => (totals.bytes(), totals.flows),
        };
        rows.sort_unstable_by(|(a, of_a), (b, of_b)| {
            let name = |key: &ConversationKey| {
                (key.sensor.clone(), key.source, key.destination, key.port, key.protocol)
            };
            Reverse(size(of_a)).cmp(&Reverse(size(of_b))).then_with(|| name(a).cmp(&name(b)))
        });
        for (_, totals) in rows.drain(self.top.min(rows.len())..) {
            result.rest.add(&totals);
        }
        result.rows = rows
            .into_iter()
            .map(|(key, totals)| {
                let ConversationKey { sensor, source, destination, port, protocol, service } = key;
                (sensor, FlowEntry { source, destination, port, protocol, service, totals })
            })
            .collect();
    }
}

fn split_entry(sensor: Arc<str>, entry: FlowEntry) -> (ConversationKey, ConversationTotals) {
    let FlowEntry { source, destination, port, protocol, service, totals } = entry;
    (ConversationKey { sensor, source, destination, port, protocol, service }, totals)
}

impl FlowSummaries {
    /// Runs a query on the stored windows. This can take long, so it must not run on a thread that serves requests.
    #[must_use]
    pub fn run_query(&self, query: &FlowQuery) -> FlowQueryResult {
        let windows = self.windows();
        let mut result = FlowQueryResult {
            oldest: windows.iter().map(|kept| kept.window.start).min(),
            ..FlowQueryResult::default()
        };
        let mut rows: HashMap<ConversationKey, ConversationTotals> = HashMap::new();
        for kept in windows.iter().filter(|kept| query.includes_window(kept)) {
            result.other.add(&kept.window.other);
            for entry in kept.window.entries.iter().filter(|entry| query.matches(entry)) {
                let (key, totals) = split_entry(kept.sensor.clone(), entry.clone());
                rows.entry(key).or_default().add(&totals);
            }
        }
        query.fill_rows(rows, &mut result);
        result
    }
}

impl FlowSummaries {
    /// Runs a query on a thread of its own.
    pub async fn run_query_in_background(self, query: FlowQuery) -> FlowQueryResult {
        let result = tokio::task::spawn_blocking(move || self.run_query(&query)).await;
        // This only fails if the whole process stops.
        result.unwrap_or_default()
    }
}

impl From<FlowQueryResult> for v1::ListFlowsResponse {
    fn from(result: FlowQueryResult) -> Self {
        let rows = result.rows.into_iter().map(|(sensor, entry)| v1::SensorConversation {
            sensor: sensor.to_string(),
            conversation: Some(entry.into()),
        });
        Self {
            conversations: rows.collect(),
            rest: Some((&result.rest).into()),
            other: Some((&result.other).into()),
            since: convert::wire_time(result.oldest),
            silent: Vec::new(),
        }
    }
}

impl TryFrom<v1::ListFlowsResponse> for FlowQueryResult {
    type Error = ConvertError;

    fn try_from(wire: v1::ListFlowsResponse) -> Result<Self, ConvertError> {
        let rows = wire
            .conversations
            .into_iter()
            .map(|row| convert::sensor_conversation(row).map(|(sensor, entry)| (Arc::from(sensor), entry)));
        Ok(Self {
            rows: rows.collect::<Result<_, _>>()?,
            rest: convert::flow_totals(wire.rest)?,
            other: convert::flow_totals(wire.other)?,
            oldest: convert::optional_time("since", wire.since)?,
        })
    }
}
