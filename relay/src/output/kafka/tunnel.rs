//! Encrypts the connections of the Kafka library, which cannot check a pinned certificate itself.
//!
//! The library connects to a SOCKS 5 proxy on loopback (RFC 1928 and 1929), which opens TLS to the broker.
//!
//! Invariant: only this process knows the proxy's password, so no other one can use the client's certificate.

use crate::{
    output::Outcome,
    socks::read_request,
    stream::{AWAY_PAUSE, Connector, outcome_of_error},
};
use rustls::ClientConfig;
use std::{
    io,
    net::{Ipv4Addr, SocketAddr},
    time::Duration,
};
use tokio::{
    io::{AsyncWriteExt as _, copy_bidirectional},
    net::{TcpListener, TcpStream},
    sync::watch,
    task::JoinSet,
    time::{sleep, timeout},
};
use tokio_util::task::AbortOnDropHandle;
use uuid::Uuid;

/// Maximum number of connections. The library needs one for each broker.
const MAX_CONNECTIONS: usize = 256;
/// Time limit for a client to name its password and the broker.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

const CONNECTED: [u8; 10] = [5, 0, 0, 1, 0, 0, 0, 0, 0, 0];

/// A proxy that runs until it is dropped.
pub(super) struct Tunnel {
    pub(super) address: SocketAddr,
    pub(super) password: String,
    failure: watch::Receiver<Option<Outcome>>,
    _task: AbortOnDropHandle<()>,
}

impl Tunnel {
    pub(super) async fn start(tls: ClientConfig) -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let (address, password) = (listener.local_addr()?, Uuid::new_v4().to_string());
        let (failures, failure) = watch::channel(None);
        let proxy = Proxy { tls, password: password.clone(), failures };
        Ok(Self {
            address,
            password,
            failure,
            _task: AbortOnDropHandle::new(tokio::spawn(proxy.run(listener))),
        })
    }

    /// Returns why the last connection to a broker failed. The library only sees that it was closed.
    pub(super) fn failure(&self) -> Option<Outcome> {
        self.failure.borrow().clone()
    }
}

#[derive(Clone)]
struct Proxy {
    tls: ClientConfig,
    password: String,
    failures: watch::Sender<Option<Outcome>>,
}

impl Proxy {
    async fn run(self, listener: TcpListener) {
        let mut connections = JoinSet::new();
        loop {
            tokio::select! {
                accepted = listener.accept(), if connections.len() < MAX_CONNECTIONS => match accepted {
                    Ok((client, _)) => drop(connections.spawn(self.clone().serve(client))),
                    Err(_) => sleep(AWAY_PAUSE).await,
                },
                Some(_) = connections.join_next() => {}
            }
        }
    }

    async fn serve(self, mut client: TcpStream) -> anyhow::Result<()> {
        client.set_nodelay(true)?;
        let (host, port) = timeout(REQUEST_TIMEOUT, read_request(&mut client, &self.password)).await??;
        let failure = match Connector::new(&host, port, Some(self.tls))?.connect().await {
            Ok(mut broker) => {
                client.write_all(&CONNECTED).await?;
                let Err(error) = copy_bidirectional(&mut client, &mut broker).await else { return Ok(()) };
                // With TLS 1.3, a broker refuses a client only after the handshake.
                match outcome_of_error(&error) {
                    refusal @ Outcome::Pause(_) => refusal,
                    _ => return Ok(()),
                }
            }
            Err(error) => outcome_of_error(&error),
        };
        self.failures.send_replace(Some(failure.map_text(|why| format!("{host}:{port}: {why}"))));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        testing::{Response, Server, server_tls, write_secret},
        tls::TlsConfig,
    };
    use netguard_client::testing::Ca;
    use netguard_testkit::requirements::has_programs;
    use tokio::process::Command;

    #[tokio::test]
    async fn only_a_client_with_the_password_reaches_a_server_with_the_right_certificate() {
        if !has_programs(&["curl"]) {
            return;
        }
        let (directory, ca) = (tempfile::tempdir().unwrap(), Ca::new());
        let server =
            Server::start_with(Some(server_tls(&ca, "localhost")), |_| Some(Response::status(200))).await;
        let tls = TlsConfig {
            ca_file: Some(write_secret(directory.path(), "ca", &ca.pem)),
            ..TlsConfig::default()
        };
        let tunnel = Tunnel::start(tls.load().unwrap()).await.unwrap();
        let reaches = async |password: &str, host: &str| {
            let proxy = format!("socks5h://relay:{password}@{}", tunnel.address);
            let url = format!("http://{host}:{}/", server.address.port());
            let arguments = ["-q", "--silent", "--noproxy", "", "--proxy", &proxy, &url];
            Command::new("curl").args(arguments).status().await.unwrap().success()
        };
        assert!(reaches(&tunnel.password, "localhost").await);
        assert!(!reaches("wrong", "localhost").await);
        assert!(!reaches(&tunnel.password, "127.0.0.1").await);
        assert!(matches!(tunnel.failure(), Some(Outcome::Pause(why)) if why.contains("not for the name")));
        assert_eq!(server.received().len(), 1);
    }
}
