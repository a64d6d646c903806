//! A listener continues after its process ran out of file descriptors. This test has its own binary, since the
//! limit applies to the whole process.
#![allow(clippy::unwrap_used, reason = "in a test a panic is the report")]

use arc_swap::ArcSwap;
use netguard_client::testing::{Ca, SERVER_NAME};
use netguard_daemon::{metrics::DropCounters, server};
use std::{
    net::TcpStream,
    process::Command,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio_stream::StreamExt as _;

/// Longest time to wait for any condition.
const TIMEOUT: Duration = Duration::from_secs(180);

/// Sets the soft limit of open files of this process.
fn limit(files: usize) {
    let process = std::process::id().to_string();
    let status = Command::new("prlimit").args(["--pid", &process, &format!("--nofile={files}:")]).status();
    assert!(status.expect("install util-linux, which contains prlimit").success());
}

fn open_files() -> usize {
    std::fs::read_dir("/proc/self/fd").unwrap().count()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_listener_survives_running_out_of_file_descriptors() {
    let identity = Ca::new().server();
    let dropped = DropCounters::unregistered();
    let listener = server::bind("127.0.0.1:0".parse().unwrap())
        .await
        .unwrap()
        .with_drop_counters("agents", dropped.clone());
    let address = listener.local_addr().unwrap();
    // The kernel has accepted these connections, but the listener has not yet.
    let waiting: Vec<_> = (0..20).map(|_| TcpStream::connect(address).unwrap()).collect();
    limit(open_files());

    let config = server::server_config(&identity, &identity.ca_pem, true).unwrap();
    let mut connections = server::incoming(listener, Arc::new(ArcSwap::from_pointee(config)));
    let deadline = Instant::now() + TIMEOUT;
    while dropped.get("agents", "accept_error") < 2 {
        assert!(Instant::now() < deadline, "the listener did not reach the limit");
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    limit(1024);

    let address = address.to_string();
    let client =
        tokio::spawn(async move { netguard_daemon::client::connect(&identity, &address, SERVER_NAME).await });
    let connection = tokio::time::timeout(TIMEOUT, connections.next()).await.unwrap();
    let connection = connection.expect("the listener has ended").unwrap();
    assert!(connection.info().cert.is_some());
    drop((client, waiting));
}
