//! Lists the flows that sensors reported to several coordinators.

use super::{
    agents::Sensor,
    cluster::{Cluster, until},
};
use crate::evidence::flow_summaries::FlowQuery;
use netguard_cluster::wall_clock::now;
use netguard_core::{conversations::ConversationTotals, net::Protocol};
use netguard_proto::{
    convert::FlowEntry,
    v1::{self, sensor_instruction, sensor_message},
};
use std::time::Duration;

fn conversation(source: [u8; 4], destination: [u8; 4], bytes: u64) -> v1::Conversation {
    FlowEntry {
        source: source.into(),
        destination: destination.into(),
        port: 443,
        protocol: Protocol::TCP,
        service: "ssl".into(),
        totals: ConversationTotals {
            flows: 1,
            packets_to_server: 1,
            bytes_to_server: bytes,
            first: now(),
            last: now(),
            ..ConversationTotals::default()
        },
    }
    .into()
}

fn window(conversations: Vec<v1::Conversation>) -> v1::FlowWindow {
    let at = now().as_micros();
    v1::FlowWindow { start: at - 1_000_000, end: at, conversations, other: None }
}

impl Sensor {
    /// Returns how many bytes the sensor may send per second. This is the first instruction of a stream.
    async fn flow_budget(&mut self) -> u32 {
        match self.next().await.unwrap() {
            Some(sensor_instruction::Of::FlowBudget(budget)) => budget.bytes_per_second,
            other => panic!("{other:?}"),
        }
    }

    async fn send_flows(&self, window: v1::FlowWindow) {
        let of = Some(sensor_message::Of::Flows(window));
        self.sender.send(v1::SensorMessage { of }).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn any_coordinator_lists_the_flows_of_all_coordinators() {
    let cluster = Cluster::of_three().await;
    let mut one = Sensor::connect(&cluster, 1, "s1").await;
    let mut two = Sensor::connect(&cluster, 2, "s2").await;
    assert_eq!((one.flow_budget().await, two.flow_budget().await), (4_096, 4_096));
    let own = [10, 0, 0, 1];
    one.send_flows(window(vec![
        conversation([192, 0, 2, 1], own, 100),
        conversation(own, [192, 0, 2, 9], 50),
        // Neither address is in the sensor's networks, so this conversation is dropped.
        conversation([192, 0, 2, 1], [192, 0, 2, 2], 9_999),
    ]))
    .await;
    two.send_flows(window(vec![conversation([192, 0, 2, 1], own, 70)])).await;

    let since = now().saturating_sub(Duration::from_secs(3_600));
    let query = FlowQuery { top: 10, since, ..FlowQuery::default() };
    let rows_at = async |node: u64| {
        let (result, silent) = cluster.nodes[&node].pipeline.query_flows(query.clone()).await;
        assert!(silent.is_empty());
        let rows = result.rows.iter();
        rows.map(|(sensor, entry)| (sensor.to_string(), entry.totals.bytes())).collect::<Vec<_>>()
    };
    until("all windows have arrived", async || (rows_at(3).await.len() == 3).then_some(())).await;
    let wanted = [("s1".to_owned(), 100), ("s2".to_owned(), 70), ("s1".to_owned(), 50)];
    for node in [1, 2, 3] {
        assert_eq!(rows_at(node).await, wanted);
    }
    assert_eq!(cluster.nodes[&1].pipeline.metrics().dropped("flows", "not_on_sensors_networks"), 1);

    // A malformed window, and one that is far beyond the limit, are dropped, but the stream continues.
    one.send_flows(v1::FlowWindow::default()).await;
    let many = (0..200_u8).flat_map(|a| (0..60).map(move |b| conversation([192, 0, a, b], own, 1)));
    one.send_flows(window(many.collect())).await;
    let sent = one.send(vec![]).await;
    one.until_acknowledged(sent).await;
    let metrics = cluster.nodes[&1].pipeline.metrics();
    assert_eq!(
        (metrics.dropped("flows", "window_malformed"), metrics.dropped("flows", "over_budget")),
        (1, 1)
    );
    assert_eq!(rows_at(1).await, wanted);
}
