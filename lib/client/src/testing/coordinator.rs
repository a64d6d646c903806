//! A coordinator on loopback whose answers a test makes.

use super::Ca;
use crate::identity::peer_identity_from_cert;
use netguard_proto::{
    convert::AgentStatus,
    hosts::{self, Row},
    v1,
};
use prost::{
    Message,
    bytes::{Buf as _, BufMut as _, Bytes},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    convert::Infallible,
    fmt,
    net::SocketAddr,
    sync::{Arc, Mutex, MutexGuard},
};
use tokio::{sync::mpsc, task::AbortHandle};
use tokio_stream::{Stream, StreamExt as _, wrappers::ReceiverStream};
use tonic::{
    Request, Response, Status, Streaming,
    body::Body,
    codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder},
    codegen::{BoxStream, http},
    metadata::{MetadataMap, MetadataValue},
    server::Grpc,
    transport::{Certificate, Identity, Server, ServerTlsConfig, server::TcpIncoming},
};
use tower::service_fn;

/// Number of messages that a test can send in an [`OpenCall`] before it has to wait for the client.
const ANSWERS_QUEUE: usize = 16;

/// Returns the messages of an answer for the caller's id and the first message of a request.
type Handler = Box<dyn FnMut(&str, Bytes) -> Result<BoxStream<Bytes>, Status> + Send>;
/// Passes a call to the test, and returns the messages with which the test answers.
type Acceptor = Box<dyn Fn(Streaming<Bytes>) -> Result<BoxStream<Bytes>, Status> + Send>;

/// A call whose messages a test reads and sends one by one. It ends when `answers` is dropped.
pub struct OpenCall<Req, Res> {
    pub requests: BoxStream<Req>,
    pub answers: mpsc::Sender<Result<Res, Status>>,
}

impl<Req, Res> fmt::Debug for OpenCall<Req, Res> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OpenCall").finish_non_exhaustive()
    }
}

#[derive(Default)]
struct State {
    handlers: BTreeMap<String, Handler>,
    acceptors: BTreeMap<String, Acceptor>,
    /// The metadata and the messages of each call that arrived, by its name.
    calls: BTreeMap<String, Vec<Request<Vec<Bytes>>>>,
    /// Calls whose stream stays open after its messages.
    held: BTreeSet<String>,
    /// The metadata of all answers.
    metadata: MetadataMap,
}

/// A coordinator that answers the calls of any service by their names. Calls without an answer are unimplemented.
pub struct FakeCoordinator {
    pub address: SocketAddr,
    state: Arc<Mutex<State>>,
    listening: AbortHandle,
}

impl fmt::Debug for FakeCoordinator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("FakeCoordinator").field("address", &self.address).finish_non_exhaustive()
    }
}

impl FakeCoordinator {
    /// Starts it in the current runtime, with mutual TLS if there is an authority.
    pub fn start(ca: Option<&Ca>) -> Self {
        let mut server = Server::builder();
        if let Some(ca) = ca {
            let own = ca.server();
            let tls = ServerTlsConfig::new()
                .identity(Identity::from_pem(own.cert_chain_pem + &ca.pem, own.key_pem))
                .client_ca_root(Certificate::from_pem(&ca.pem))
                // A program that enrols has no certificate yet.
                .client_auth_optional(true);
            server = server.tls_config(tls).unwrap();
        }
        let incoming = TcpIncoming::bind(([127, 0, 0, 1], 0).into()).unwrap().with_nodelay(Some(true));
        let address = incoming.local_addr().unwrap();
        let state = Arc::<Mutex<State>>::default();
        let shared = state.clone();
        let service = service_fn(move |request: http::Request<Body>| {
            let (state, call) = (shared.clone(), request.uri().path().rsplit('/').next().unwrap().to_owned());
            let handler = service_fn(move |request| respond(state.clone(), call.clone(), request));
            async move { Ok::<_, Infallible>(Grpc::new(Encoded).streaming(handler, request).await) }
        });
        let listening = tokio::spawn(server.serve_with_incoming(service, incoming)).abort_handle();
        Self { address, state, listening }
    }

    /// Closes the port. Calls in progress continue.
    pub fn stop(&self) {
        self.listening.abort();
    }

    /// Sets the answer to all further calls with this name. `()` stands for any request, and for an empty answer.
    pub fn answer<Req: Message + Default, Res: Message>(
        &self,
        call: &str,
        mut answer: impl FnMut(Req) -> Result<Res, Status> + Send + 'static,
    ) {
        self.stream(call, move |request| Ok(vec![Ok(answer(request)?)]));
    }

    /// Answers `ListAgents` with the requested page of all agents that `list` returns.
    pub fn answer_agents(
        &self,
        mut list: impl FnMut(v1::ListAgentsRequest) -> Result<v1::ListAgentsResponse, Status> + Send + 'static,
    ) {
        self.answer("ListAgents", move |request: v1::ListAgentsRequest| {
            let query = request.hosts.clone();
            let all = list(request)?;
            let Some(query) = query.filter(|_| all.page.is_none()) else { return Ok(all) };
            let agents: Vec<AgentStatus> = all.agents.into_iter().map(Into::into).collect();
            let rows = agents.iter().map(|agent| Row::of(agent, all.revision)).collect();
            let (rows, page) = hosts::select(rows, &query)?;
            let agents = rows.iter().map(|row| row.live.clone().into()).collect();
            Ok(v1::ListAgentsResponse { agents, revision: all.revision, page: Some(page) })
        });
    }

    /// Sets the messages of the stream that answers all further calls with this name.
    pub fn stream<Req: Message + Default, Res: Message>(
        &self,
        call: &str,
        mut answer: impl FnMut(Req) -> Result<Vec<Result<Res, Status>>, Status> + Send + 'static,
    ) {
        self.set_handler(call, move |_, request| {
            let messages: Vec<_> = answer(decode(request))?.into_iter().map(encode).collect();
            Ok(Box::pin(tokio_stream::iter(messages)))
        });
    }

    /// As [`Self::answer`], but `answer` also gets the id in the caller's certificate.
    pub fn answer_caller<Req: Message + Default, Res: Message>(
        &self,
        call: &str,
        mut answer: impl FnMut(&str, Req) -> Result<Res, Status> + Send + 'static,
    ) {
        self.set_handler(call, move |caller, request| {
            let message = answer(caller, decode(request))?;
            Ok(Box::pin(tokio_stream::once(encode(Ok(message)))))
        });
    }

    /// As [`Self::answer_caller`], for a stream whose messages are made over time.
    pub fn stream_to_caller<Req, Res, S>(
        &self,
        call: &str,
        mut answer: impl FnMut(&str, Req) -> Result<S, Status> + Send + 'static,
    ) where
        Req: Message + Default,
        Res: Message + 'static,
        S: Stream<Item = Result<Res, Status>> + Send + 'static,
    {
        self.set_handler(call, move |caller, request| {
            Ok(Box::pin(answer(caller, decode(request))?.map(encode)))
        });
    }

    /// Passes all further calls with this name to the test as soon as they begin. They are not recorded.
    pub fn accept<Req, Res>(&self, call: &str) -> mpsc::UnboundedReceiver<OpenCall<Req, Res>>
    where
        Req: Message + Default + 'static,
        Res: Message + 'static,
    {
        let (calls, accepted) = mpsc::unbounded_channel();
        let acceptor: Acceptor = Box::new(move |requests| {
            let requests: BoxStream<Req> = Box::pin(requests.map(|request| request.map(decode)));
            let (answers, messages) = mpsc::channel(ANSWERS_QUEUE);
            calls
                .send(OpenCall { requests, answers })
                .map_err(|_| Status::unavailable("the test has ended"))?;
            Ok(Box::pin(ReceiverStream::new(messages).map(encode)))
        });
        self.state().acceptors.insert(call.to_owned(), acceptor);
        accepted
    }

    /// From now on, the streams of this call stay open after their messages.
    pub fn hold(&self, call: &str) {
        self.state().held.insert(call.to_owned());
    }

    /// From now on, all answers have this metadata.
    pub fn add_metadata(&self, name: &'static str, value: &'static str) {
        self.state().metadata.insert(name, MetadataValue::from_static(value));
    }

    /// Returns the number of calls with this name.
    pub fn calls(&self, call: &str) -> usize {
        self.state().calls.get(call).map_or(0, Vec::len)
    }

    /// Returns the names of all calls that arrived.
    pub fn called(&self) -> Vec<String> {
        self.state().calls.keys().cloned().collect()
    }

    /// Returns the messages of all calls with this name.
    pub fn requests<Req: Message + Default>(&self, call: &str) -> Vec<Req> {
        let state = self.state();
        let messages = state.calls.get(call).into_iter().flatten().flat_map(Request::get_ref);
        messages.map(|message| decode(message.clone())).collect()
    }

    /// Returns metadata of the last call with this name, or an empty text.
    pub fn metadata(&self, call: &str, name: &str) -> String {
        let state = self.state();
        let last = state.calls.get(call).and_then(|calls| calls.last());
        // As a header, so that binary metadata is found too, in base64.
        let value = last.and_then(|request| request.metadata().as_ref().get(name));
        value.map_or("", |value| value.to_str().unwrap()).to_owned()
    }

    fn set_handler(
        &self,
        call: &str,
        handler: impl FnMut(&str, Bytes) -> Result<BoxStream<Bytes>, Status> + Send + 'static,
    ) {
        self.state().handlers.insert(call.to_owned(), Box::new(handler));
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }
}

fn decode<Req: Message + Default>(request: Bytes) -> Req {
    Req::decode(request).unwrap()
}

fn encode<Res: Message>(message: Result<Res, Status>) -> Result<Bytes, Status> {
    Ok(message?.encode_to_vec().into())
}

/// Returns the id in the caller's certificate, if it has one.
fn caller<T>(request: &Request<T>) -> Option<String> {
    let certificates = request.peer_certs()?;
    Some(peer_identity_from_cert(certificates.first()?).ok()?.spiffe.id)
}

/// Passes a call to the test, or records it when all of its messages have arrived and answers it.
async fn respond(
    state: Arc<Mutex<State>>,
    call: String,
    request: Request<Streaming<Bytes>>,
) -> Result<Response<BoxStream<Bytes>>, Status> {
    let caller = caller(&request).unwrap_or_default();
    let (metadata, extensions, messages) = request.into_parts();
    if let Some(acceptor) = state.lock().unwrap().acceptors.get(&call) {
        return acceptor(messages).map(Response::new);
    }
    let messages: Vec<Bytes> = messages.collect::<Result<_, _>>().await?;
    let first = messages.first().cloned().unwrap_or_default();
    let mut state = state.lock().unwrap();
    state.calls.entry(call.clone()).or_default().push(Request::from_parts(metadata, extensions, messages));
    let handler = state.handlers.get_mut(&call).ok_or_else(|| Status::unimplemented(""));
    let answer = handler.and_then(|handler| handler(&caller, first)).map_err(|mut refusal| {
        refusal.metadata_mut().as_mut().extend(state.metadata.clone().into_headers());
        refusal
    });
    let mut stream = answer?;
    if state.held.contains(&call) {
        stream = Box::pin(stream.chain(tokio_stream::pending()));
    }
    Ok(Response::from_parts(state.metadata.clone(), stream, Default::default()))
}

/// The codec that leaves messages encoded.
struct Encoded;

impl Codec for Encoded {
    type Encode = Bytes;
    type Decode = Bytes;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self
    }

    fn decoder(&mut self) -> Self {
        Self
    }
}

impl Encoder for Encoded {
    type Item = Bytes;
    type Error = Status;

    fn encode(&mut self, message: Bytes, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        buffer.put(message);
        Ok(())
    }
}

impl Decoder for Encoded {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        Ok(Some(buffer.copy_to_bytes(buffer.remaining())))
    }
}
