//! `AdminService`: the operations of `crate::service` over gRPC. It only converts.
//!
//! Invariants: a caller who reaches a handler has the role for it (see [`crate::api::authorise`]); a write is
//! answered after it was applied, with its outcome or the reason of its refusal.
//!
//! The file is long because the methods of one service have to be in one block. `requests` and `responses` convert.

mod people;
mod preview;
mod requests;
mod responses;

use crate::{
    api::{
        relay::{RelayApi, write_refused},
        session::SessionApi,
    },
    caller::Caller,
    capture::Packets,
    evidence::{evidence_pipeline::EvidencePipeline, flow_summaries::FlowQuery},
    redaction::Redaction,
    service::{
        Service,
        error::ServiceError,
        freshness::Freshness,
        members::NewMember,
        people::PersonChange,
        text,
        tokens::{TokenOrder, parse_token_id},
    },
    sign_in::SignIn,
};
use netguard_cluster::{key_ring::KeyRing, node::Node, raft::Consensus, wall_clock::now};
use netguard_core::identity::Role;
use netguard_ledger::{RelayAction, people::TAXII_ROLE};
use netguard_proto::{LOCAL_READ_METADATA, STALE_METADATA, v1::*};
use requests::{split, split_upload};
use std::{pin::Pin, sync::Arc, time::Duration};
use tokio_stream::{Stream, StreamExt as _};
use tonic::{Request, Response, Status as GrpcStatus, Streaming};

/// The admin service, which is reached through the agents' listener.
#[derive(Debug, Clone)]
pub struct Admin {
    service: Service,
    ring: Arc<KeyRing>,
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
        Self { service: Service::new(consensus, node, Arc::clone(&ring), pipeline, retention), ring }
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

    /// Returns what the caller may see of secrets.
    fn redaction<T>(&self, request: &Request<T>) -> Redaction {
        Redaction::new(Caller::of(request).map_or(Role::AdminViewer, |caller| caller.role()), &self.ring)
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

    forward!(remove_host(RemoveHostRequest { name }) -> WriteResponse);
    forward!(rename_host(RenameHostRequest { name, to }) -> WriteResponse);
    forward!(replace_host(ReplaceHostRequest) -> CreateTokenResponse);
    forward!(label_host(LabelHostRequest) -> WriteResponse);
    forward!(remove_coordinator(RemoveCoordinatorRequest { id }) -> WriteResponse);
    forward!(upgrade_cluster(UpgradeClusterRequest {}) -> WriteResponse);
    forward!(remove_bouncer(RemoveBouncerRequest { name }) -> WriteResponse);
    forward!(prune_agents(PruneAgentsRequest { dry_run }) -> PruneAgentsResponse);
    forward!(train_model(TrainModelRequest { seed }) -> WriteResponse);
    forward!(activate_model(ActivateModelRequest { version }) -> WriteResponse);
    forward!(switch_models(SwitchModelsRequest { on }) -> WriteResponse);
    forward!(import_quality(ImportQualityRequest { figures }) -> WriteResponse);
    forward!(set_capture(SetCaptureRequest) -> WriteResponse);
    forward!(create_honeytoken(CreateHoneytokenRequest) -> CreateHoneytokenResponse);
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

    async fn get_status(&self, request: Request<GetStatusRequest>) -> RpcResult<Status> {
        let freshness = self.freshness(&request).await;
        let status = Status::from(self.service.status().await);
        read(freshness, Status { locations: Some(self.service.location_source()), ..status })
    }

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

    async fn get_report(&self, request: Request<GetReportRequest>) -> RpcResult<Report> {
        let freshness = self.freshness(&request).await;
        read(freshness, self.service.past_report(request.into_inner()).await?)
    }

    async fn watch(&self, request: Request<WatchRequest>) -> RpcResult<Self::WatchStream> {
        let redaction = self.redaction(&request);
        let events = self.service.watch(requests::watch_query(request.into_inner())?)?;
        let events = events.map(move |mut watched| {
            watched.event = redaction.event(watched.event);
            Ok(watched.to_wire())
        });
        Ok(Response::new(Box::pin(events)))
    }

    async fn test_policy(&self, request: Request<TestPolicyRequest>) -> RpcResult<TestPolicyResponse> {
        Ok(Response::new(self.service.test_policy(request.into_inner()).await?))
    }

    async fn list_agents(&self, request: Request<ListAgentsRequest>) -> RpcResult<ListAgentsResponse> {
        let freshness = self.freshness(&request).await;
        let ListAgentsRequest { role, hosts } = request.get_ref();
        let mut roles = requests::agent_roles(role)?.to_vec();
        let Some(query) = hosts else { return read(freshness, self.service.agents(&roles).await) };
        roles.extend((query.with_decoys && role.is_empty()).then_some(Role::Decoy));
        read(freshness, self.service.hosts(&roles, query).await?)
    }

    async fn revoke_agent(&self, request: Request<RevokeAgentRequest>) -> RpcResult<WriteResponse> {
        let (by, RevokeAgentRequest { role, id, reason }) = split(request)?;
        let (role, id) = (requests::role(&role)?, requests::agent_id(id)?);
        written(self.service.revoke_agent(by, role, id, reason).await)
    }

    async fn create_token(&self, request: Request<CreateTokenRequest>) -> RpcResult<CreateTokenResponse> {
        let (by, CreateTokenRequest { role, name, ttl_seconds, uses, ephemeral }) = split(request)?;
        let name = Some(name).filter(|name| !name.is_empty());
        let order = TokenOrder {
            role: requests::joining_role(&role)?,
            name,
            ttl_seconds,
            uses,
            ephemeral,
            replaces: None,
        };
        written(self.service.create_token(by, order).await)
    }

    async fn list_labels(&self, request: Request<ListLabelsRequest>) -> RpcResult<ListLabelsResponse> {
        read(self.freshness(&request).await, self.service.labels())
    }

    async fn list_tokens(&self, request: Request<ListTokensRequest>) -> RpcResult<ListTokensResponse> {
        let freshness = self.freshness(&request).await;
        let tokens = self.service.tokens().iter().map(Into::into).collect();
        read(freshness, ListTokensResponse { tokens })
    }

    async fn revoke_token(&self, request: Request<RevokeTokenRequest>) -> RpcResult<WriteResponse> {
        let (by, request) = split(request)?;
        written(self.service.revoke_token(by, parse_token_id(&request.id)?).await)
    }

    async fn add_coordinator(&self, request: Request<AddCoordinatorRequest>) -> RpcResult<WriteResponse> {
        let (by, AddCoordinatorRequest { id, peer_address, agent_address }) = split(request)?;
        let new = NewMember::parse(id, &peer_address, &agent_address)?;
        written(self.service.add_coordinator(by, new).await)
    }

    async fn replace_coordinator(
        &self,
        request: Request<ReplaceCoordinatorRequest>,
    ) -> RpcResult<WriteResponse> {
        let (by, request) = split(request)?;
        let new = NewMember::parse(request.id, &request.peer_address, &request.agent_address)?;
        written(self.service.replace_coordinator(by, request.replaced, new, request.force).await)
    }

    async fn add_bouncer(&self, request: Request<AddBouncerRequest>) -> RpcResult<AddBouncerResponse> {
        let (by, AddBouncerRequest { name, ports, key_sha256 }) = split(request)?;
        let key = self.service.add_bouncer(by, name.clone(), &ports, &key_sha256).await?;
        Ok(Response::new(AddBouncerResponse {
            name,
            key: key.map(|key| key.as_str().to_owned()).unwrap_or_default(),
        }))
    }

    async fn list_bouncers(&self, request: Request<ListBouncersRequest>) -> RpcResult<ListBouncersResponse> {
        let freshness = self.freshness(&request).await;
        let bouncers = self.service.bouncers().await.into_iter().map(Into::into).collect();
        read(freshness, ListBouncersResponse { bouncers })
    }

    async fn list_flows(&self, request: Request<ListFlowsRequest>) -> RpcResult<ListFlowsResponse> {
        let query = FlowQuery::parse(request.get_ref(), now())?;
        Ok(Response::new(self.service.flows(query).await.into()))
    }

    async fn save_snapshot(
        &self,
        request: Request<SaveSnapshotRequest>,
    ) -> RpcResult<Self::SaveSnapshotStream> {
        let (by, SaveSnapshotRequest { with_history }) = split(request)?;
        let parts = self.service.save_snapshot(by, with_history).await?;
        Ok(Response::new(Box::pin(parts.map(|part| part.map_err(Into::into)))))
    }

    async fn list_audit(&self, request: Request<ListAuditRequest>) -> RpcResult<ListAuditResponse> {
        let freshness = self.freshness(&request).await;
        let ListAuditRequest { after, limit, before, only } = request.into_inner();
        let page = match (only, before) {
            (Some(only), _) => self.service.search_audit(&only.try_into()?, after, before, limit),
            (None, Some(before)) => self.service.latest_audit(before, limit),
            (None, None) => self.service.audit(after, limit),
        };
        read(freshness, page)
    }

    async fn list_admins(&self, request: Request<ListAdminsRequest>) -> RpcResult<ListAdminsResponse> {
        let freshness = self.freshness(&request).await;
        read(freshness, self.service.admins())
    }

    async fn change_admins(&self, request: Request<ChangeAdminsRequest>) -> RpcResult<WriteResponse> {
        let (by, ChangeAdminsRequest { name, role, refuse_unknown }) = split(request)?;
        written(match refuse_unknown {
            Some(refuses) => self.service.refuse_unknown_admins(by, refuses).await,
            None => self.service.accept_admin(by, requests::role(&role)?, requests::agent_id(name)?).await,
        })
    }

    async fn get_authorities(&self, request: Request<GetAuthoritiesRequest>) -> RpcResult<Authorities> {
        let freshness = self.freshness(&request).await;
        read(freshness, self.service.authorities())
    }

    async fn rotate_authorities(
        &self,
        request: Request<RotateAuthoritiesRequest>,
    ) -> RpcResult<WriteResponse> {
        let (by, RotateAuthoritiesRequest { finish, force }) = split(request)?;
        written(match finish {
            true => self.service.withdraw_authorities(by, force).await,
            false => self.service.rotate_authorities(by, force).await,
        })
    }

    async fn get_audit_chain(&self, request: Request<GetAuditChainRequest>) -> RpcResult<AuditChain> {
        let freshness = self.freshness(&request).await;
        read(freshness, self.service.audit_chain(request.get_ref().after))
    }

    async fn accept_networks(&self, request: Request<AcceptNetworksRequest>) -> RpcResult<WriteResponse> {
        let (by, AcceptNetworksRequest { id, networks }) = split(request)?;
        let networks = networks.iter().map(|network| text::parse_prefix(network));
        let networks = networks.collect::<Result<_, _>>()?;
        written(self.service.accept_networks(by, requests::sensor_id(id)?, networks).await)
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

    async fn list_models(&self, request: Request<ListModelsRequest>) -> RpcResult<ListModelsResponse> {
        let freshness = self.freshness(&request).await;
        read(freshness, self.service.models().await?)
    }

    async fn get_quality(&self, request: Request<GetQualityRequest>) -> RpcResult<Quality> {
        let freshness = self.freshness(&request).await;
        read(freshness, self.service.quality(request.into_inner().days).await?)
    }

    async fn list_pauses(&self, request: Request<ListPausesRequest>) -> RpcResult<ListPausesResponse> {
        let freshness = self.freshness(&request).await;
        read(freshness, ListPausesResponse { pauses: self.service.pauses().await })
    }

    async fn save_packets(&self, request: Request<SavePacketsRequest>) -> RpcResult<Packets> {
        let (by, request) = split(request)?;
        self.service.save_packets(by, request).await.map(Response::new)
    }

    async fn list_decoys(&self, request: Request<ListDecoysRequest>) -> RpcResult<ListDecoysResponse> {
        let freshness = self.freshness(&request).await;
        read(freshness, ListDecoysResponse { decoys: self.service.decoys(request.into_inner().name).await? })
    }

    async fn set_decoy_port(&self, request: Request<SetDecoyPortRequest>) -> RpcResult<WriteResponse> {
        let (by, SetDecoyPortRequest { name, port }) = split(request)?;
        written(self.service.set_decoy_port(by, requests::agent_id(name)?, port.unwrap_or_default()).await)
    }

    async fn list_decoy_sessions(
        &self,
        request: Request<ListDecoySessionsRequest>,
    ) -> RpcResult<ListDecoySessionsResponse> {
        let freshness = self.freshness(&request).await;
        read(freshness, self.service.decoy_sessions(self.redaction(&request), request.into_inner()).await?)
    }

    async fn list_honeytokens(
        &self,
        request: Request<ListHoneytokensRequest>,
    ) -> RpcResult<ListHoneytokensResponse> {
        let freshness = self.freshness(&request).await;
        read(
            freshness,
            ListHoneytokensResponse { honeytokens: self.service.honeytokens(&self.redaction(&request)) },
        )
    }

    async fn revoke_honeytoken(&self, request: Request<RevokeHoneytokenRequest>) -> RpcResult<WriteResponse> {
        let (by, RevokeHoneytokenRequest { id }) = split(request)?;
        written(self.service.revoke_honeytoken(by, &id).await)
    }

    async fn list_shared_blocks(
        &self,
        request: Request<ListSharedBlocksRequest>,
    ) -> RpcResult<ListSharedBlocksResponse> {
        Ok(Response::new(self.service.list_shared_blocks(request.into_inner()).await?))
    }

    async fn list_outputs(&self, request: Request<ListOutputsRequest>) -> RpcResult<ListOutputsResponse> {
        let freshness = self.freshness(&request).await;
        read(freshness, self.service.outputs().await)
    }

    async fn list_refused_events(
        &self,
        request: Request<ListRefusedEventsRequest>,
    ) -> RpcResult<ListRefusedEventsResponse> {
        let freshness = self.freshness(&request).await;
        let refused = self.service.refused_events(&request.get_ref().output)?;
        let events = refused.into_iter().map(write_refused).collect();
        read(freshness, ListRefusedEventsResponse { events })
    }

    async fn test_output(&self, request: Request<ChangeOutputRequest>) -> RpcResult<WriteResponse> {
        let (by, ChangeOutputRequest { name, .. }) = split(request)?;
        written(self.service.request_of_output(by, name, RelayAction::TestOutput).await)
    }

    async fn retry_output(&self, request: Request<ChangeOutputRequest>) -> RpcResult<WriteResponse> {
        let (by, ChangeOutputRequest { name, forget, .. }) = split(request)?;
        let action = if forget { RelayAction::Forget } else { RelayAction::Retry };
        written(self.service.request_of_output(by, name, action).await)
    }

    async fn replay_output(&self, request: Request<ChangeOutputRequest>) -> RpcResult<WriteResponse> {
        let (by, ChangeOutputRequest { name, since_seconds, .. }) = split(request)?;
        let since = now().saturating_sub(Duration::from_secs(since_seconds));
        written(self.service.request_of_output(by, name, RelayAction::Replay { since }).await)
    }

    async fn list_people(&self, request: Request<ListPeopleRequest>) -> RpcResult<ListPeopleResponse> {
        let caller = Caller::of(&request)?;
        let freshness = self.freshness(&request).await;
        let name = Some(request.get_ref().name.as_str()).filter(|name| !name.is_empty());
        read(freshness, self.service.people(&caller, name)?)
    }

    async fn set_person(&self, request: Request<SetPersonRequest>) -> RpcResult<SetPersonResponse> {
        let (by, request) = split(request)?;
        written(self.service.change_person(by, PersonChange::try_from(request)?).await)
    }

    async fn remove_person(&self, request: Request<RemovePersonRequest>) -> RpcResult<WriteResponse> {
        let (by, RemovePersonRequest { name, .. }) = split(request)?;
        written(self.service.remove_person(by, name).await)
    }

    async fn end_sessions(&self, request: Request<EndSessionsRequest>) -> RpcResult<WriteResponse> {
        let (by, EndSessionsRequest { name, session, .. }) = split(request)?;
        let session = Some(session).filter(|session| !session.is_empty());
        written(self.service.end_sessions(by, name, session).await)
    }

    async fn create_api_token(
        &self,
        request: Request<CreateApiTokenRequest>,
    ) -> RpcResult<CreateApiTokenResponse> {
        let (by, CreateApiTokenRequest { name, person, role, ttl_seconds }) = split(request)?;
        let role = (role != TAXII_ROLE).then(|| people::token_role(&role)).transpose()?;
        written(self.service.create_api_token(by, name, person, role, ttl_seconds).await)
    }

    async fn list_api_tokens(
        &self,
        request: Request<ListApiTokensRequest>,
    ) -> RpcResult<ListApiTokensResponse> {
        let caller = Caller::of(&request)?;
        let freshness = self.freshness(&request).await;
        let ListApiTokensRequest { person, all } = request.into_inner();
        let tokens = self.service.api_tokens(&caller, person, all)?;
        let tokens = tokens.into_iter().map(people::write_api_token).collect();
        read(freshness, ListApiTokensResponse { tokens })
    }

    async fn revoke_api_token(&self, request: Request<RevokeApiTokenRequest>) -> RpcResult<WriteResponse> {
        let (by, RevokeApiTokenRequest { name, person, .. }) = split(request)?;
        written(self.service.revoke_api_token(by, name, person).await)
    }

    async fn preview(&self, request: Request<PreviewRequest>) -> RpcResult<PreviewResponse> {
        let freshness = self.freshness(&request).await;
        read(freshness, self.preview_change(request).await?)
    }

    async fn list_events(&self, request: Request<ListEventsRequest>) -> RpcResult<ListEventsResponse> {
        let found = self
            .service
            .past_events(self.redaction(&request), requests::event_query(request.into_inner())?)
            .await?;
        Ok(Response::new(responses::write_events(&found)))
    }
}
