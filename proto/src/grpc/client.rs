//! Sends calls over any connection.

use super::{
    Call, Messages,
    codec::{Encoded, SmallBuffers, decode},
};
use prost::{Message, bytes::Bytes};
use std::task::{Context, Poll};
use tonic::{
    Request, Response, Status, Streaming,
    body::Body,
    client::Grpc,
    codegen::{
        Body as HttpBody, BoxFuture, StdError,
        http::{self, uri::PathAndQuery},
    },
};
use tower::{Service, ServiceExt as _, util::BoxCloneSyncService};

/// A connection whose type is hidden.
#[derive(Debug, Clone)]
pub struct AnyTransport(BoxCloneSyncService<http::Request<Body>, http::Response<Body>, StdError>);

// With an alias instead of this type, the compiler cannot prove that the futures of calls are `Send`.
impl Service<http::Request<Body>> for AnyTransport {
    type Response = http::Response<Body>;
    type Error = StdError;
    type Future = BoxFuture<Self::Response, StdError>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), StdError>> {
        self.0.poll_ready(context)
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        self.0.call(request)
    }
}

/// A connection that carries calls, such as tonic's `Channel`.
pub trait Transport {
    /// Hides the type of the connection.
    fn erase(self) -> AnyTransport;
}

impl<T, B> Transport for T
where
    T: Service<http::Request<Body>, Response = http::Response<B>> + Clone + Send + Sync + 'static,
    T::Error: Into<StdError>,
    T::Future: Send + 'static,
    B: HttpBody<Data = Bytes, Error: Into<StdError>> + Send + 'static,
{
    fn erase(self) -> AnyTransport {
        let service = self.map_response(|response| response.map(Body::new)).map_err(Into::into);
        AnyTransport(BoxCloneSyncService::new(service))
    }
}

/// The client of any service.
#[derive(Debug, Clone)]
pub(crate) struct Client(pub(crate) Grpc<AnyTransport>);

impl Client {
    async fn ready(&mut self) -> Result<(), Status> {
        self.0.ready().await.map_err(|error| Status::unknown(format!("Service was not ready: {error}")))
    }

    fn exchange(&mut self, path: &'static str, request: Request<Vec<u8>>) -> Call<'_, Bytes> {
        Box::pin(async move {
            self.ready().await?;
            self.0.unary(request, PathAndQuery::from_static(path), Encoded).await
        })
    }

    pub(crate) async fn unary<Sent: Message, Received: Message + Default>(
        &mut self,
        path: &'static str,
        request: Request<Sent>,
    ) -> Result<Response<Received>, Status> {
        let request = request.map(|message| message.encode_to_vec());
        let (metadata, bytes, extensions) = self.exchange(path, request).await?.into_parts();
        Ok(Response::from_parts(metadata, decode(bytes)?, extensions))
    }

    pub(crate) async fn server_streaming<Sent: Message + 'static, Received: Message + Default + 'static>(
        &mut self,
        path: &'static str,
        request: Request<Sent>,
    ) -> Result<Response<Streaming<Received>>, Status> {
        self.ready().await?;
        self.0.server_streaming(request, PathAndQuery::from_static(path), SmallBuffers::default()).await
    }

    pub(crate) async fn client_streaming<Sent: Message + 'static, Received: Message + Default + 'static>(
        &mut self,
        path: &'static str,
        request: Request<Messages<Sent>>,
    ) -> Result<Response<Received>, Status> {
        self.ready().await?;
        self.0.client_streaming(request, PathAndQuery::from_static(path), SmallBuffers::default()).await
    }

    pub(crate) async fn streaming<Sent: Message + 'static, Received: Message + Default + 'static>(
        &mut self,
        path: &'static str,
        request: Request<Messages<Sent>>,
    ) -> Result<Response<Streaming<Received>>, Status> {
        self.ready().await?;
        self.0.streaming(request, PathAndQuery::from_static(path), SmallBuffers::default()).await
    }
}

/// Declares the client of a service, without its calls.
macro_rules! declare_client {
    ($name:ident) => {
        #[derive(Debug, Clone)]
        pub struct $name($crate::grpc::Client);

        impl $name {
            pub fn new(transport: impl $crate::grpc::Transport) -> Self {
                Self($crate::grpc::Client(tonic::client::Grpc::new(transport.erase())))
            }

            /// Limits the bytes of a received message, by default to 4 MiB.
            #[must_use]
            pub fn max_decoding_message_size(self, limit: usize) -> Self {
                Self($crate::grpc::Client(self.0.0.max_decoding_message_size(limit)))
            }

            /// Limits the bytes of a sent message.
            #[must_use]
            pub fn max_encoding_message_size(self, limit: usize) -> Self {
                Self($crate::grpc::Client(self.0.0.max_encoding_message_size(limit)))
            }
        }
    };
}
pub(crate) use declare_client;
