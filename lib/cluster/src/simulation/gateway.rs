//! The gRPC services of a simulated machine for requests from the network.

use super::network::Network;
use bytes::Bytes;
use http::{Request, Response, request::Parts};
use http_body_util::{BodyExt as _, Full, StreamBody};
use netguard_core::shard::NodeId;
use netguard_daemon::server::PeerInfo;
use netguard_proto::peer::{PingRequest, RaftMessage};
use prost::Message as _;
use std::{
    convert::Infallible,
    future::{Future, pending},
    pin::Pin,
    task::{Context, Poll},
    time::Duration,
};
use tokio::{sync::mpsc, time::sleep};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{body::Body, service::Routes};
use tower::Service;

/// Size of the header of a gRPC message: a flag for compression, and the length.
const MESSAGE_HEADER_BYTES: usize = 5;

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
