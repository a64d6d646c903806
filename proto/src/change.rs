//! Changes that have a preview: a client sends each by its own call, and a preview gives it to that call's handler.

mod outcome;

use crate::{
    REQUEST_ID_METADATA,
    grpc::Call,
    methods::{MethodRules, named},
    v1::{
        self, admin_service_client::AdminServiceClient, admin_service_server::AdminService,
        preview_request::Change,
    },
};
use tonic::{
    Extensions, Request, Response, Status,
    metadata::{MetadataMap, MetadataValue},
};

/// What a request for a change may contain besides its metadata.
pub trait ChangeMetadata {
    /// Identifies the request, so that a repetition is not applied twice; empty if the client sent no id.
    fn request_id(&self) -> &[u8] {
        &[]
    }

    fn traceparent(&self) -> &str {
        ""
    }

    /// Returns whether a repetition is recognised by the id in the metadata. An answer with a new secret cannot be repeated.
    fn is_repeatable(&self) -> bool {
        true
    }
}

include!(concat!(env!("OUT_DIR"), "/change_metadata.rs"));

/// Adds an id to a request, so that it takes effect once, however often it is sent. An empty id stands for none.
pub fn with_id<T>(message: T, id: &[u8]) -> Request<T> {
    let mut request = Request::new(message);
    if !id.is_empty() {
        request.metadata_mut().insert_bin(REQUEST_ID_METADATA, MetadataValue::from_bytes(id));
    }
    request
}

/// Starts a handler in a stack frame of its own. Without optimisation, one frame would have room for all handlers.
fn boxed<'a, T, F>(start: impl FnOnce() -> F) -> Call<'a, T>
where
    F: Future<Output = Result<Response<T>, Status>> + Send + 'a,
{
    Box::pin(start())
}

/// Connects each change with the call that has the same name.
macro_rules! changes {
    (calls { $($change:ident $call:ident $answered:ident,)* } answers { $($answer:ident $response:ident,)* }) => {
        /// What the cluster answered to a change.
        #[derive(Debug)]
        pub enum Answer {
            $($answer(v1::$response),)*
        }

        impl Change {
            /// Returns the rules of the call by which the change is made.
            #[must_use]
            pub const fn rules(&self) -> &'static MethodRules {
                match self {
                    $(Self::$change(_) => &named::$change,)*
                }
            }

            /// Sends the change to the cluster. With the same `id`, it takes effect once, however often it is sent.
            pub fn send(self, mut client: AdminServiceClient, id: &[u8]) -> Call<'_, Answer> {
                Box::pin(async move {
                    Ok(match self {
                        $(Self::$change(message) => client.$call(with_id(message, id)).await?.map(Answer::$answered),)*
                    })
                })
            }

            /// Gives the change to the handler of its call, as a request with this metadata and these extensions.
            pub async fn hand_to(
                self,
                service: &impl AdminService,
                metadata: MetadataMap,
                extensions: Extensions,
            ) -> Result<Answer, Status> {
                Ok(match self {
                    $(Self::$change(message) => {
                        let request = Request::from_parts(metadata, extensions, message);
                        Answer::$answered(boxed(|| service.$call(request)).await?.into_inner())
                    })*
                })
            }
        }
    };
}

include!(concat!(env!("OUT_DIR"), "/change.rs"));

impl v1::FeedChange {
    /// Returns this change of the feed with a name.
    #[must_use]
    pub fn of(self, name: String) -> Change {
        Change::ChangeFeed(v1::ChangeFeedRequest { name, change: self.into() })
    }
}

impl Change {
    /// Returns whether the decisions in its answer are lifted, and not made.
    #[must_use]
    pub const fn lifts_decisions(&self) -> bool {
        matches!(self, Self::Unblock(_) | Self::AddAllowlist(_))
    }
}
