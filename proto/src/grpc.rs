//! What the generated clients and servers of all services share.
//!
//! tonic's own generator makes each crate compile tonic again for each call that it sends or serves. Here, all calls
//! without a stream pass tonic as bytes, and a client hides the type of its connection. The wire format is the same.

mod client;
pub(crate) mod codec;
mod server;

pub use client::{AnyTransport, Transport};
pub(crate) use client::{Client, declare_client};
pub(crate) use server::{Answering, Incoming, Limits, declare_server};

use std::pin::Pin;
use tokio_stream::Stream;
use tonic::{Response, Status};

/// A call that has not been answered yet.
pub type Call<'a, T> = Pin<Box<dyn Future<Output = Result<Response<T>, Status>> + Send + 'a>>;

/// The messages that a client streams.
pub(crate) type Messages<T> = Pin<Box<dyn Stream<Item = T> + Send>>;
