//! Tests the limits of the agents' listener: its connections, and floods of HTTP/2 frames on one of them.

use crate::{
    cluster::{Cluster, TIMEOUT, connect},
    raw_http2::tls,
};
use netguard_coordinator::testing::{local_config, start};
use netguard_daemon::{
    client::{self, ClientError},
    drain::Drain,
};
use netguard_proto::{
    COORDINATOR_SERVER_NAME,
    v1::{GetStatusRequest, admin_service_client::AdminServiceClient},
};
use netguard_testkit::waiting::until;
use std::time::Duration;
use tokio::{
    io::{self, AsyncWriteExt as _},
    time::timeout,
};

/// The preface of HTTP/2, with empty settings.
const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0";

fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    [&[0, 0, payload.len().try_into().unwrap(), kind, flags][..], &stream.to_be_bytes(), payload].concat()
}

#[tokio::test]
async fn a_full_coordinator_refuses_agents_and_reports_that_to_an_admin() {
    let cluster = Cluster::start().await;
    let (sensor, owner) = (cluster.enrol("sensor", "web-1").await, cluster.owner.clone());
    let (mut config, drain) = (local_config(&cluster.data_dir()), Drain::new());
    let _directory = cluster.stop().await;
    config.per_address.connections = 64.try_into().unwrap();
    let running = start(&config, &drain).await.unwrap();
    let (address, mut open) = (running.agents.to_string(), Vec::new());
    until("the status shows that agents are refused", async || {
        loop {
            match client::connect(&sensor, &address, COORDINATOR_SERVER_NAME).await {
                Ok(channel) => open.push(channel),
                Err(ClientError::Unreachable { was_closed: true, .. }) => break,
                Err(_) => return None,
            }
            assert!(open.len() < 1_000, "there is no limit");
        }
        let mut admin = AdminServiceClient::new(connect(&owner, &address).await);
        let status = admin.get_status(GetStatusRequest {}).await.ok()?;
        format!("{status:?}").contains("per_address.connections allows no more").then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_flood_of_streams_that_are_reset_ends_its_connection() {
    let cluster = Cluster::start().await;
    let sensor = cluster.enrol("sensor", "web-1").await;
    // The client resets `POST https /`, or makes the server reset a request without a method.
    let by_client =
        |stream| [frame(1, 4, stream, b"\x83\x87\x84"), frame(3, 0, stream, &[0, 0, 0, 8])].concat();
    let by_server = |stream| frame(1, 5, stream, b"\x87\x84");
    for reset in [by_client as fn(u32) -> Vec<u8>, by_server] {
        let (mut answers, mut requests) =
            io::split(tls(&sensor, cluster.running.agents, COORDINATOR_SERVER_NAME).await);
        let flood: Vec<u8> = (0..2_000).flat_map(|number| reset(2 * number + 1)).collect();
        let _ = requests.write_all(&[PREFACE, &flood, &frame(6, 0, 0, b"the last")].concat()).await;
        let mut received = Vec::new();
        let _ = timeout(TIMEOUT, io::copy(&mut answers, &mut received)).await.unwrap();
        assert!(
            !received.windows(8).any(|bytes| bytes == b"the last"),
            "the ping after the flood was answered"
        );
    }
    cluster.owner().await.get_status(GetStatusRequest {}).await.unwrap();
}

#[tokio::test]
async fn pings_are_not_read_while_their_answers_are_not() {
    let cluster = Cluster::start().await;
    let sensor = cluster.enrol("sensor", "web-1").await;
    let mut connection = tls(&sensor, cluster.running.agents, COORDINATOR_SERVER_NAME).await;
    connection.write_all(PREFACE).await.unwrap();
    let (pings, mut sent) = (frame(6, 0, 0, &[0; 8]).repeat(1_000), 0);
    while let Ok(Ok(())) = timeout(Duration::from_secs(1), connection.write_all(&pings)).await {
        sent += pings.len();
        assert!(sent < 128 << 20, "more than the buffers of both sockets hold");
    }
    cluster.owner().await.get_status(GetStatusRequest {}).await.unwrap();
}
