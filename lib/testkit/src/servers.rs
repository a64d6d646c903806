//! Servers that stand in for the targets of alerts and outputs. A function of the test determines each answer.

pub mod mail;
pub mod proxies;
pub mod syslog;
pub mod valkey;
pub mod web;

use std::{io, net::SocketAddr, time::Duration};
use tokio::{
    net::{TcpListener, TcpStream},
    task::{JoinHandle, JoinSet},
};

/// Accepts connections until it is dropped, which closes them all.
#[derive(Debug)]
pub struct Listener {
    pub address: SocketAddr,
    task: JoinHandle<()>,
}

impl Listener {
    /// Listens in the network namespace of the calling thread. An error of `serve` ends only its connection.
    pub async fn start<F: Future<Output = io::Result<()>> + Send + 'static>(
        address: impl Into<SocketAddr>,
        serve: impl Fn(TcpStream) -> F + Send + 'static,
    ) -> io::Result<Self> {
        let listener = TcpListener::bind(address.into()).await?;
        let address = listener.local_addr()?;
        let task = tokio::spawn(async move {
            let mut connections = JoinSet::new();
            loop {
                match listener.accept().await {
                    Ok((stream, _)) => drop(connections.spawn(serve(stream))),
                    // Too few file descriptors are available for a moment.
                    Err(_) => tokio::time::sleep(Duration::from_millis(10)).await,
                }
                while connections.try_join_next().is_some() {}
            }
        });
        Ok(Self { address, task })
    }

    /// Returns its URL as a web server.
    #[must_use]
    pub fn url(&self) -> String {
        format!("http://{}", self.address)
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        self.task.abort();
    }
}
