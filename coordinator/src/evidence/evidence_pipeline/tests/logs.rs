//! What sensors report about the logs of their hosts.

use super::{
    agents::Sensor,
    cluster::{Cluster, until},
    watching::next_of,
};
use netguard_core::{
    identity::Role,
    logs::{LogState, LogStatus},
};
use netguard_proto::{
    convert::LogReport,
    v1::{self, sensor_message},
};

fn status(log: &str, state: LogState, why: &str) -> LogStatus {
    LogStatus { state, log: log.to_owned(), why: why.to_owned(), remedy: String::new() }
}

impl Sensor {
    async fn report_logs(&self, logs: Vec<LogStatus>) {
        let of = Some(sensor_message::Of::Logs(LogReport { logs, ..LogReport::default() }.into()));
        self.sender.send(v1::SensorMessage { of }).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_coordinator_knows_the_logs_of_a_host_and_an_event_says_when_one_cannot_be_read() {
    let cluster = Cluster::of_three().await;
    let mut events = cluster.nodes[&2].pipeline.events().subscribe(None);
    let sensor = Sensor::connect(&cluster, 2, "web-1").await;
    let journal = status("journal", LogState::Read, "");
    let closed = status("/var/log/httpd/access_log", LogState::Unreadable, "permission denied");
    sensor.report_logs(vec![closed.clone(), journal.clone()]).await;

    let (_, event) = next_of(&mut events, "log_source").await;
    assert_eq!(event["netguard"]["log"], closed.log.as_str());
    assert_eq!(event["netguard"]["state"], "unreadable");
    let node = &cluster.nodes[&1];
    let key = (Role::Sensor.name().to_owned(), "web-1".to_owned());
    let logs = until("another coordinator knows the logs", async || {
        let fleet = node.pipeline.agents().query_agents(&node.consensus).await;
        fleet.agents.get(&key).map(|agent| agent.logs.clone()).filter(|logs| !logs.is_empty())
    })
    .await;
    assert_eq!(logs, [closed, journal.clone()]);

    sensor.report_logs(vec![journal]).await;
    let (_, event) = next_of(&mut events, "log_source").await;
    assert_eq!(event["netguard"]["state"], "gone");
}
