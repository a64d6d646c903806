//! `AdminService`: the operations of `crate::service` over gRPC.
//!
//! Invariants: a caller who reaches a handler has the role for it (see [`crate::api::authorise`]); a write is
//! answered after it was applied, with its outcome or the reason of its refusal.
//!
//! Only calls with a stream or with the rule `own_handler` have a handler here. The others are generated from `admin.proto`.

mod preview;
mod requests;

use crate::{
    api::{relay::RelayApi, session::SessionApi},
    caller::Caller,
    capture::Packets,
    evidence::evidence_pipeline::EvidencePipeline,
    service::{Service, error::ServiceError, freshness::Freshness},
    sign_in::SignIn,
};
use netguard_cluster::{key_ring::KeyRing, node::Node, raft::Consensus};
use netguard_daemon::telemetry::TraceUrl;
use netguard_proto::{LOCAL_READ_METADATA, STALE_METADATA, v1::*};
use requests::{split, split_upload};
use std::{pin::Pin, sync::Arc};
use tokio_stream::{Stream, StreamExt as _};
use tonic::{Request, Response, Status as GrpcStatus, Streaming};

/// The admin service, which is reached through the agents' listener.
#[derive(Debug, Clone)]
pub struct Admin {
    service: Service,
}

impl Admin {
    #[must_use]
    pub fn new(
        consensus: Consensus,
        node: Node,
        ring: Arc<KeyRing>,
        pipeline: EvidencePipeline,
        retention: crate::backups::Retention,
        trace_url: Option<TraceUrl>,
    ) -> Self {
        Self { service: Service::new(consensus, node, ring, pipeline, retention, trace_url) }
    }

    /// Returns the service with which consoles sign people in.
    pub(crate) fn session_api(&self, sign_in: SignIn) -> SessionApi {
        SessionApi::new(self.service.clone(), sign_in)
    }

    /// Returns the service for relays, which share the operations of admins.
    #[must_use]
    pub fn relay_api(&self) -> RelayApi {
        RelayApi::new(self.service.clone())
    }

    /// Trains models and records quality while this coordinator is the leader.
    pub(crate) async fn lead(self) {
        tokio::join!(self.service.clone().lead_models(), self.service.keep_quality());
    }

    /// Waits until reads are current, unless the client does not want that.
    async fn freshness<T>(&self, request: &Request<T>) -> Freshness {
        if request.metadata().contains_key(LOCAL_READ_METADATA) {
            return self.service.local_read();
        }
        self.service.confirm_read().await
    }
}

type RpcResult<T> = Result<Response<T>, GrpcStatus>;

/// Returns an answer, and says in its metadata if it may be outdated.
#[allow(clippy::result_large_err, reason = "tonic's own error type")]
fn read<T>(freshness: Freshness, answer: impl Into<T>) -> RpcResult<T> {
    let mut response = Response::new(answer.into());
    if let Freshness::Local(node) = freshness {
        response.metadata_mut().insert(STALE_METADATA, node.into());
    }
    Ok(response)
}

/// Returns the result of a change.
#[allow(clippy::result_large_err, reason = "tonic's own error type")]
fn written<T>(result: Result<impl Into<T>, ServiceError>) -> RpcResult<T> {
    Ok(Response::new(result?.into()))
}

/// Defines a handler that gives the caller and the request to the method of [`Service`] with the same name.
macro_rules! forward {
    (read $name:ident($request:ident) -> $response:ty) => {
        async fn $name(&self, request: Request<$request>) -> RpcResult<$response> {
            let caller = Caller::of(&request)?;
            let freshness = self.freshness(&request).await;
            read(freshness, self.service.$name(&caller, request.into_inner()).await?)
        }
    };
    (change $name:ident($request:ident) -> $response:ty) => {
        async fn $name(&self, request: Request<$request>) -> RpcResult<$response> {
            let (by, request) = split(request)?;
            written(self.service.$name(by, request).await)
        }
    };
}

impl admin_service_server::AdminService for Admin {
    type WatchStream = Pin<Box<dyn Stream<Item = Result<Event, GrpcStatus>> + Send>>;
    type SavePacketsStream = Packets;
    type ExportContentStream = crate::content::Parts;
    type SaveSnapshotStream = Pin<Box<dyn Stream<Item = Result<BackupPart, GrpcStatus>> + Send>>;

    netguard_proto::forwarded_calls!(forward);

    async fn list_decisions(
        &self,
        request: Request<ListDecisionsRequest>,
    ) -> RpcResult<ListDecisionsResponse> {
        let freshness = if request.get_ref().linearizable {
            self.service.require_current_read().await?
        } else {
            self.freshness(&request).await
        };
        read(freshness, self.service.list_decisions(request.into_inner()).await?)
    }

    async fn watch(&self, request: Request<WatchRequest>) -> RpcResult<Self::WatchStream> {
        let redaction = self.service.redaction(&Caller::of(&request)?);
        let events = self.service.watch(request.into_inner())?;
        let events = events.map(move |mut watched| {
            watched.event = redaction.event(watched.event);
            Ok(watched.to_wire())
        });
        Ok(Response::new(Box::pin(events)))
    }

    async fn test_policy(&self, request: Request<TestPolicyRequest>) -> RpcResult<TestPolicyResponse> {
        Ok(Response::new(self.service.test_policy(request.into_inner()).await?))
    }

    async fn list_flows(&self, request: Request<ListFlowsRequest>) -> RpcResult<ListFlowsResponse> {
        Ok(Response::new(self.service.list_flows(request.into_inner()).await?))
    }

    async fn save_snapshot(
        &self,
        request: Request<SaveSnapshotRequest>,
    ) -> RpcResult<Self::SaveSnapshotStream> {
        let (by, SaveSnapshotRequest { with_history }) = split(request)?;
        let parts = self.service.save_snapshot(by, with_history).await?;
        Ok(Response::new(Box::pin(parts.map(|part| part.map_err(Into::into)))))
    }

    async fn add_content(&self, request: Request<Streaming<AddContentRequest>>) -> RpcResult<WriteResponse> {
        let (by, parts) = split(request)?;
        let (new, data) = split_upload(parts).await?;
        written(self.service.add_content(Some(by), new, data).await)
    }

    async fn check_content(
        &self,
        request: Request<Streaming<AddContentRequest>>,
    ) -> RpcResult<WriteResponse> {
        let (new, data) = split_upload(request.into_inner()).await?;
        written(self.service.add_content(None, new, data).await)
    }

    async fn export_content(
        &self,
        request: Request<ReadContentRequest>,
    ) -> RpcResult<Self::ExportContentStream> {
        self.service.content().read(request.get_ref()).await.map(Response::new)
    }

    async fn upload_feed(&self, request: Request<Streaming<UploadFeedRequest>>) -> RpcResult<WriteResponse> {
        let (by, messages) = split(request)?;
        written(self.service.set_feed(by, requests::uploaded_feed(messages).await?).await)
    }

    async fn save_packets(&self, request: Request<SavePacketsRequest>) -> RpcResult<Packets> {
        let (by, request) = split(request)?;
        self.service.save_packets(by, request).await.map(Response::new)
    }

    async fn list_shared_blocks(
        &self,
        request: Request<ListSharedBlocksRequest>,
    ) -> RpcResult<ListSharedBlocksResponse> {
        Ok(Response::new(self.service.list_shared_blocks(request.into_inner()).await?))
    }

    async fn preview(&self, request: Request<PreviewRequest>) -> RpcResult<PreviewResponse> {
        let freshness = self.freshness(&request).await;
        read(freshness, self.preview_change(request).await?)
    }

    async fn list_events(&self, request: Request<ListEventsRequest>) -> RpcResult<ListEventsResponse> {
        let caller = Caller::of(&request)?;
        Ok(Response::new(self.service.list_events(&caller, request.into_inner()).await?))
    }
}
