//! The gRPC services of a simulated machine for requests from the network.

use super::{CLUSTER, network::Network};
use bytes::Bytes;
use http::{Request, Response, request::Parts};
use http_body_util::{BodyExt as _, Full, StreamBody};
use netguard_core::{identity::Role, shard::NodeId};
use netguard_daemon::{
    identity::{PeerCert, SpiffeParts},
    server::PeerInfo,
};
use netguard_proto::peer::{PingRequest, RaftMessage};
use prost::Message as _;
use std::{
    convert::Infallible,
    future::{Future, pending},
    io,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
    time::{Duration, SystemTime},
};
use tokio::{
    io::{AsyncRead, AsyncWrite, DuplexStream, ReadBuf},
    sync::mpsc,
    time::sleep,
};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{body::Body, service::Routes, transport::server::Connected};
use tower::Service;

/// Size of the header of a gRPC message: a flag for compression, and the length.
const MESSAGE_HEADER_BYTES: usize = 5;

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

/// Receives the requests to one machine, and delays, loses or repeats them.
#[derive(Debug, Clone)]
pub struct Gateway {
    pub node: NodeId,
    pub routes: Routes,
    pub network: Network,
}

impl Service<Request<Body>> for Gateway {
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = Pin<Box<dyn Future<Output = Result<Response<Body>, Infallible>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        Box::pin(self.clone().receive(request))
    }
}

impl Gateway {
    /// Answers a request. If the request or its answer is lost, the caller waits until its own time limit.
    async fn receive(self, request: Request<Body>) -> Result<Response<Body>, Infallible> {
        let peer = request.extensions().get::<PeerInfo>().and_then(|peer| peer.cert.clone());
        let from: NodeId = peer.and_then(|peer| peer.spiffe.id.parse().ok()).unwrap_or_default();
        let (parts, body) = request.into_parts();
        let Ok(body) = body.collect().await else { return pending().await };
        let body = body.to_bytes();
        let path = parts.uri.path().to_owned();
        if path.ends_with("/ReadHistory") {
            let request = Request::from_parts(parts, Body::new(Full::new(body)));
            return Ok(self.open_stream(from, request).await);
        }
        // A message arrives even if its sender no longer waits for the answer.
        let mut answers = Vec::new();
        for delay in self.network.deliveries(from, self.node, &path, body.len()) {
            answers.push(tokio::spawn(self.clone().deliver(parts.clone(), body.clone(), delay)));
        }
        let Some(first) = answers.into_iter().next() else { return pending().await };
        let Ok(answer) = first.await else { return pending().await };
        let arrivals = self.network.deliveries(self.node, from, &path, 0);
        let Some(delay) = arrivals.into_iter().next() else { return pending().await };
        sleep(delay).await;
        Ok(answer)
    }

    /// Answers a request for a stream.
    async fn open_stream(mut self, from: NodeId, request: Request<Body>) -> Response<Body> {
        self.network.transmit(from, self.node).await;
        let Ok(answer) = self.routes.call(request).await;
        answer.map(|parts| transmit_stream(self.network, self.node, from, parts))
    }

    async fn deliver(mut self, parts: Parts, body: Bytes, delay: Duration) -> Response<Body> {
        sleep(delay).await;
        let receiver = receiver_of(parts.uri.path(), &body).filter(|to| *to != 0 && *to != self.node);
        let request = Request::from_parts(parts, Body::new(Full::new(body)));
        let Ok(answer) = self.routes.call(request).await;
        // An error without a message has its gRPC status in the headers. Other answers have it in the trailers.
        if let Some(to) = receiver
            && !answer.headers().contains_key("grpc-status")
        {
            self.network.record_wrong_answer(to, self.node);
        }
        answer
    }
}

/// Returns the parts of a stream as they arrive at `to`.
fn transmit_stream(network: Network, from: NodeId, to: NodeId, mut parts: Body) -> Body {
    let (sender, arriving) = mpsc::channel(1);
    tokio::spawn(async move {
        loop {
            let part = tokio::select! {
                part = parts.frame() => part,
                () = sender.closed() => return,
            };
            let Some(part) = part else { return };
            network.transmit(from, to).await;
            if sender.send(part).await.is_err() {
                return;
            }
        }
    });
    Body::new(StreamBody::new(ReceiverStream::new(arriving)))
}

/// Returns the node to which a Raft message is addressed.
fn receiver_of(path: &str, body: &[u8]) -> Option<NodeId> {
    let message = body.get(MESSAGE_HEADER_BYTES..)?;
    match path.rsplit('/').next()? {
        "Ping" => PingRequest::decode(message).ok().map(|ping| ping.to),
        "AppendEntries" | "Vote" | "InstallSnapshot" => {
            RaftMessage::decode(message).ok().map(|message| message.to)
        }
        _ => None,
    }
}
