//! `AdminService`: the operations of `crate::service` over gRPC. It only converts.
//!
//! Invariants: a caller who reaches a handler has the role for it (see [`crate::api::authorise`]); a write is
//! answered after it was applied, with its outcome or the reason of its refusal.
//!
//! The file is long because the methods of one service have to be in one block. `requests` and `responses` convert.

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
    ) -> Self {
        Self { service: Service::new(consensus, node, ring, pipeline, retention) }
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

/// Defines the handler of a change that needs no conversion. It calls the method of [`Service`] with the same name, with
/// the caller and either the listed fields or the whole request.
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
    ($name:ident($request:ident { $($field:ident),* }) -> $response:ty) => {
        async fn $name(&self, request: Request<$request>) -> RpcResult<$response> {
            let (by, $request { $($field),* }) = split(request)?;
            written(self.service.$name(by, $($field),*).await)
        }
    };
    ($name:ident($request:ident) -> $response:ty) => {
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

    forward!(read list_alerts(ListAlertsRequest) -> ListAlertsResponse);
    forward!(change acknowledge_alert(AcknowledgeAlertRequest) -> WriteResponse);
    forward!(change resolve_alert(ResolveAlertRequest) -> WriteResponse);
    forward!(change silence_alerts(SilenceAlertsRequest) -> WriteResponse);
    forward!(read list_silences(ListSilencesRequest) -> ListSilencesResponse);
    forward!(change end_silence(EndSilenceRequest) -> WriteResponse);
    forward!(read list_channels(ListChannelsRequest) -> ListChannelsResponse);
    forward!(change set_channel(SetChannelRequest) -> WriteResponse);
    forward!(change remove_channel(RemoveChannelRequest) -> WriteResponse);
    forward!(change test_channel(TestChannelRequest) -> WriteResponse);
    forward!(change block(BlockRequest) -> WriteResponse);
    forward!(change unblock(UnblockRequest) -> WriteResponse);
    forward!(change import(ImportRequest) -> ImportResponse);
    forward!(read explain(ExplainRequest) -> Explanation);
    forward!(change forget(ForgetRequest) -> WriteResponse);
    forward!(read list_detections(ListDetectionsRequest) -> ListDetectionsResponse);
    forward!(read list_rollouts(ListRolloutsRequest) -> ListRolloutsResponse);
    forward!(change promote_rollout(EndRolloutRequest) -> WriteResponse);
    forward!(change revert_rollout(EndRolloutRequest) -> WriteResponse);
    forward!(change add_allowlist(AllowlistEntry) -> WriteResponse);
    forward!(change remove_allowlist(RemoveAllowlistRequest) -> WriteResponse);
    forward!(read check_allowlist(CheckAllowlistRequest) -> CheckAllowlistResponse);
    forward!(read list_allowlist(ListAllowlistRequest) -> ListAllowlistResponse);
    forward!(change import_allowlist(ImportAllowlistRequest) -> ImportAllowlistResponse);
    forward!(read get_policy(GetPolicyRequest) -> PolicyDocument);
    forward!(change apply_policy(ApplyPolicyRequest) -> WriteResponse);
    forward!(read get_access(GetAccessRequest) -> AccessOverview);
    forward!(change accept_ranges(AcceptRangesRequest) -> WriteResponse);
    forward!(read list_suspects(ListSuspectsRequest) -> Suspects);
    forward!(change expect_peer(ExpectPeerRequest) -> WriteResponse);
    forward!(read list_contents(ListContentsRequest) -> ListContentsResponse);
    forward!(change promote_content(ChangeContentRequest) -> WriteResponse);
    forward!(change roll_back_content(ChangeContentRequest) -> WriteResponse);
    forward!(change remove_content(ChangeContentRequest) -> WriteResponse);
    forward!(change set_feed(SetFeedRequest) -> WriteResponse);
    forward!(change change_feed(ChangeFeedRequest) -> WriteResponse);
    forward!(read list_feeds(ListFeedsRequest) -> ListFeedsResponse);
    forward!(read list_indicators(ListIndicatorsRequest) -> ListIndicatorsResponse);
    forward!(read list_campaigns(ListCampaignsRequest) -> ListCampaignsResponse);
    forward!(read list_agents(ListAgentsRequest) -> ListAgentsResponse);
    forward!(change revoke_agent(RevokeAgentRequest) -> WriteResponse);
    forward!(change prune_agents(PruneAgentsRequest) -> PruneAgentsResponse);
    forward!(change accept_networks(AcceptNetworksRequest) -> WriteResponse);
    forward!(change create_token(CreateTokenRequest) -> CreateTokenResponse);
    forward!(read list_tokens(ListTokensRequest) -> ListTokensResponse);
    forward!(change revoke_token(RevokeTokenRequest) -> WriteResponse);
    forward!(change remove_host(RemoveHostRequest) -> WriteResponse);
    forward!(change rename_host(RenameHostRequest) -> WriteResponse);
    forward!(change replace_host(ReplaceHostRequest) -> CreateTokenResponse);
    forward!(change label_host(LabelHostRequest) -> WriteResponse);
    forward!(read list_labels(ListLabelsRequest) -> ListLabelsResponse);
    forward!(change add_coordinator(AddCoordinatorRequest) -> WriteResponse);
    forward!(change replace_coordinator(ReplaceCoordinatorRequest) -> WriteResponse);
    forward!(change remove_coordinator(RemoveCoordinatorRequest) -> WriteResponse);
    forward!(change upgrade_cluster(UpgradeClusterRequest) -> WriteResponse);
    forward!(read list_admins(ListAdminsRequest) -> ListAdminsResponse);
    forward!(change change_admins(ChangeAdminsRequest) -> WriteResponse);
    forward!(read get_authorities(GetAuthoritiesRequest) -> Authorities);
    forward!(change rotate_authorities(RotateAuthoritiesRequest) -> WriteResponse);
    forward!(change add_bouncer(AddBouncerRequest) -> AddBouncerResponse);
    forward!(read list_bouncers(ListBouncersRequest) -> ListBouncersResponse);
    forward!(change remove_bouncer(RemoveBouncerRequest) -> WriteResponse);
    forward!(read list_decoys(ListDecoysRequest) -> ListDecoysResponse);
    forward!(change set_decoy_port(SetDecoyPortRequest) -> WriteResponse);
    forward!(read list_decoy_sessions(ListDecoySessionsRequest) -> ListDecoySessionsResponse);
    forward!(change create_honeytoken(CreateHoneytokenRequest) -> CreateHoneytokenResponse);
    forward!(read list_honeytokens(ListHoneytokensRequest) -> ListHoneytokensResponse);
    forward!(change revoke_honeytoken(RevokeHoneytokenRequest) -> WriteResponse);
    forward!(read list_models(ListModelsRequest) -> ListModelsResponse);
    forward!(change train_model(TrainModelRequest) -> WriteResponse);
    forward!(change activate_model(ActivateModelRequest) -> WriteResponse);
    forward!(change switch_models(SwitchModelsRequest) -> WriteResponse);
    forward!(read get_quality(GetQualityRequest) -> Quality);
    forward!(change import_quality(ImportQualityRequest) -> WriteResponse);
    forward!(change set_capture(SetCaptureRequest) -> WriteResponse);
    forward!(read list_pauses(ListPausesRequest) -> ListPausesResponse);
    forward!(change create_api_token(CreateApiTokenRequest) -> CreateApiTokenResponse);
    forward!(read list_api_tokens(ListApiTokensRequest) -> ListApiTokensResponse);
    forward!(change revoke_api_token(RevokeApiTokenRequest) -> WriteResponse);
    forward!(read list_people(ListPeopleRequest) -> ListPeopleResponse);
    forward!(change set_person(SetPersonRequest) -> SetPersonResponse);
    forward!(change remove_person(RemovePersonRequest) -> WriteResponse);
    forward!(change end_sessions(EndSessionsRequest) -> WriteResponse);
    forward!(read get_status(GetStatusRequest) -> Status);
    forward!(read list_audit(ListAuditRequest) -> ListAuditResponse);
    forward!(read get_audit_chain(GetAuditChainRequest) -> AuditChain);
    forward!(read get_report(GetReportRequest) -> Report);
    forward!(read list_outputs(ListOutputsRequest) -> ListOutputsResponse);
    forward!(read list_refused_events(ListRefusedEventsRequest) -> ListRefusedEventsResponse);
    forward!(change test_output(ChangeOutputRequest) -> WriteResponse);
    forward!(change retry_output(ChangeOutputRequest) -> WriteResponse);
    forward!(change replay_output(ChangeOutputRequest) -> WriteResponse);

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
