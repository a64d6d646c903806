//! Gives received calls to their handlers.

use super::{
    Call,
    codec::{Encoded, SmallBuffers, decode},
};
use prost::{Message, bytes::Bytes};
use std::{
    convert::Infallible,
    sync::Arc,
    task::{Context, Poll},
};
use tokio_stream::Stream;
use tonic::{
    Request, Response, Status, Streaming,
    body::Body,
    codec::Codec,
    codegen::{BoxFuture, http},
    server::Grpc,
};
use tower::Service;

/// The future of the HTTP response to a call.
pub(crate) type Answering = BoxFuture<http::Response<Body>, Infallible>;

/// A method of the service `T`.
type Handler<T, Received, Sent> = for<'a> fn(&'a T, Request<Received>) -> Call<'a, Sent>;

/// A handler together with its service.
struct BoundHandler<Received, Sent>(Box<dyn Fn(Request<Received>) -> Call<'static, Sent> + Send>);

impl<Received, Sent> Service<Request<Received>> for BoundHandler<Received, Sent> {
    type Response = Response<Sent>;
    type Error = Status;
    type Future = Call<'static, Sent>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Status>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Received>) -> Self::Future {
        self.0(request)
    }
}

/// The most bytes of one message. `None` stands for tonic's default.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Limits {
    pub(crate) received: Option<usize>,
    pub(crate) sent: Option<usize>,
}

/// A call whose messages have not been read yet.
pub(crate) struct Incoming {
    pub(crate) request: http::Request<Body>,
    pub(crate) limits: Limits,
}

impl Incoming {
    pub(crate) fn path(&self) -> &str {
        self.request.uri().path()
    }

    /// Answers a call that this version does not have.
    pub(crate) fn unimplemented() -> Answering {
        Box::pin(async { Ok(Status::unimplemented("").into_http()) })
    }

    fn grpc<C: Codec>(&self, codec: C) -> Grpc<C> {
        let mut grpc = Grpc::new(codec);
        if let Some(limit) = self.limits.received {
            grpc = grpc.max_decoding_message_size(limit);
        }
        if let Some(limit) = self.limits.sent {
            grpc = grpc.max_encoding_message_size(limit);
        }
        grpc
    }

    fn exchange(self, handler: BoundHandler<Bytes, Vec<u8>>) -> Answering {
        let mut grpc = self.grpc(Encoded);
        Box::pin(async move { Ok(grpc.unary(handler, self.request).await) })
    }

    pub(crate) fn unary<T, Received, Sent>(
        self,
        service: Arc<T>,
        handler: Handler<T, Received, Sent>,
    ) -> Answering
    where
        T: Send + Sync + 'static,
        Received: Message + Default + 'static,
        Sent: Message + 'static,
    {
        self.exchange(BoundHandler(Box::new(move |request| {
            let service = Arc::clone(&service);
            Box::pin(async move {
                let (metadata, extensions, bytes) = request.into_parts();
                let request = Request::from_parts(metadata, extensions, decode(bytes)?);
                Ok(handler(&service, request).await?.map(|message| message.encode_to_vec()))
            })
        })))
    }

    pub(crate) fn server_streaming<T, Received, Sent, S>(
        self,
        service: Arc<T>,
        handler: Handler<T, Received, S>,
    ) -> Answering
    where
        T: Send + Sync + 'static,
        Received: Message + Default + 'static,
        Sent: Message + 'static,
        S: Stream<Item = Result<Sent, Status>> + Send + 'static,
    {
        let mut grpc = self.grpc(SmallBuffers::<Sent, Received>::default());
        Box::pin(async move { Ok(grpc.server_streaming(bind(service, handler), self.request).await) })
    }

    pub(crate) fn client_streaming<T, Received, Sent>(
        self,
        service: Arc<T>,
        handler: Handler<T, Streaming<Received>, Sent>,
    ) -> Answering
    where
        T: Send + Sync + 'static,
        Received: Message + Default + 'static,
        Sent: Message + 'static,
    {
        let mut grpc = self.grpc(SmallBuffers::<Sent, Received>::default());
        Box::pin(async move { Ok(grpc.client_streaming(bind(service, handler), self.request).await) })
    }

    pub(crate) fn streaming<T, Received, Sent, S>(
        self,
        service: Arc<T>,
        handler: Handler<T, Streaming<Received>, S>,
    ) -> Answering
    where
        T: Send + Sync + 'static,
        Received: Message + Default + 'static,
        Sent: Message + 'static,
        S: Stream<Item = Result<Sent, Status>> + Send + 'static,
    {
        let mut grpc = self.grpc(SmallBuffers::<Sent, Received>::default());
        Box::pin(async move { Ok(grpc.streaming(bind(service, handler), self.request).await) })
    }
}

fn bind<T, Received, Sent>(
    service: Arc<T>,
    handler: Handler<T, Received, Sent>,
) -> BoundHandler<Received, Sent>
where
    T: Send + Sync + 'static,
    Received: Send + 'static,
    Sent: 'static,
{
    BoundHandler(Box::new(move |request| {
        let service = Arc::clone(&service);
        Box::pin(async move { handler(&service, request).await })
    }))
}

/// Declares the server of a service. Its module has `SERVICE_NAME` and the function `route`.
macro_rules! declare_server {
    ($name:ident for $service:ident) => {
        #[derive(Debug)]
        pub struct $name<T> {
            service: std::sync::Arc<T>,
            limits: $crate::grpc::Limits,
        }

        impl<T> $name<T> {
            pub fn new(service: T) -> Self {
                Self { service: std::sync::Arc::new(service), limits: Default::default() }
            }

            /// Limits the bytes of a received message, by default to 4 MiB.
            #[must_use]
            pub fn max_decoding_message_size(mut self, limit: usize) -> Self {
                self.limits.received = Some(limit);
                self
            }

            /// Limits the bytes of a sent message.
            #[must_use]
            pub fn max_encoding_message_size(mut self, limit: usize) -> Self {
                self.limits.sent = Some(limit);
                self
            }
        }

        impl<T> Clone for $name<T> {
            fn clone(&self) -> Self {
                Self { service: self.service.clone(), limits: self.limits }
            }
        }

        impl<T> tonic::server::NamedService for $name<T> {
            const NAME: &'static str = SERVICE_NAME;
        }

        impl<T: $service> tower::Service<tonic::codegen::http::Request<tonic::body::Body>> for $name<T> {
            type Response = tonic::codegen::http::Response<tonic::body::Body>;
            type Error = std::convert::Infallible;
            type Future = $crate::grpc::Answering;

            fn poll_ready(
                &mut self,
                _: &mut std::task::Context<'_>,
            ) -> std::task::Poll<Result<(), Self::Error>> {
                std::task::Poll::Ready(Ok(()))
            }

            fn call(&mut self, request: tonic::codegen::http::Request<tonic::body::Body>) -> Self::Future {
                route(self.service.clone(), $crate::grpc::Incoming { request, limits: self.limits })
            }
        }
    };
}
pub(crate) use declare_server;
