//! A connection between two simulated machines.

use super::CLUSTER;
use netguard_core::{identity::Role, shard::NodeId};
use netguard_daemon::{
    identity::{PeerCert, SpiffeParts},
    server::PeerInfo,
};
use std::{
    io,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
    time::SystemTime,
};
use tokio::io::{AsyncRead, AsyncWrite, DuplexStream, ReadBuf};
use tonic::transport::server::Connected;

/// A connection from another machine, with the certificate of that machine.
#[derive(Debug)]
pub struct Connection {
    stream: DuplexStream,
    peer: PeerInfo,
}

impl Connection {
    pub(super) fn new(stream: DuplexStream, from: NodeId) -> Self {
        let role = Role::Coordinator.name();
        let uri = format!("spiffe://{CLUSTER}/{role}/{from}");
        let spiffe = SpiffeParts {
            uri: uri.clone(),
            cluster: CLUSTER.to_owned(),
            role: role.to_owned(),
            id: from.to_string(),
        };
        let certificate = PeerCert {
            uri,
            spiffe,
            not_before: SystemTime::UNIX_EPOCH,
            not_after: SystemTime::UNIX_EPOCH,
            serial: String::new(),
            fingerprint: [0; 32],
            public_key: Vec::new(),
            issuer: [0; 32],
            generation: 0,
            server_names: Vec::new(),
        };
        let remote = ([192, 0, 2, 1], 7444).into();
        Self { stream, peer: PeerInfo { remote, cert: Some(Arc::new(certificate)) } }
    }
}

impl Connected for Connection {
    type ConnectInfo = PeerInfo;

    fn connect_info(&self) -> PeerInfo {
        self.peer.clone()
    }
}

impl AsyncRead for Connection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl AsyncWrite for Connection {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
