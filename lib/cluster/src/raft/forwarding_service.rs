//! A peers' service for clusters without the rest of a coordinator, in tests and simulations.

use super::Consensus;
use netguard_proto::peer::{self, cluster_service_server as service};
use std::pin::Pin;
use tokio_stream::Stream;
use tonic::{Request, Response, Status, Streaming};

/// Serves the requests that followers forward to the leader, and the history of events if there is one.
#[derive(Debug)]
pub struct ForwardingService {
    pub consensus: Consensus,
    pub events: Option<Box<dyn ReadHistory>>,
}

/// The parts of a history, as a peer reads them.
pub type HistoryParts = Pin<Box<dyn Stream<Item = Result<peer::HistoryPart, Status>> + Send>>;

/// A history of events that peers can read.
pub trait ReadHistory: std::fmt::Debug + Send + Sync {
    /// Returns the parts after the request's cursor.
    fn read(&self, request: peer::ReadHistoryRequest) -> Result<HistoryParts, Status>;
}

type EmptyStream<T> = tokio_stream::Empty<Result<T, Status>>;

impl service::ClusterService for ForwardingService {
    type ForwardEvidenceStream = EmptyStream<peer::ForwardAck>;
    type ReadHistoryStream = HistoryParts;
    type ReadContentStream = EmptyStream<netguard_proto::v1::ContentPart>;
    type FetchPacketsStream = EmptyStream<netguard_proto::v1::PacketsChunk>;
    type ReadSamplesStream = EmptyStream<netguard_proto::v1::Samples>;

    async fn propose(
        &self,
        request: Request<peer::ProposeRequest>,
    ) -> Result<Response<peer::ProposeResponse>, Status> {
        self.consensus.check_peer(request.extensions())?;
        self.consensus.handle_propose(request.into_inner()).await.map(Response::new)
    }

    async fn read_index(
        &self,
        request: Request<peer::ReadIndexRequest>,
    ) -> Result<Response<peer::ReadIndexResponse>, Status> {
        self.consensus.check_peer(request.extensions())?;
        self.consensus.handle_read_index(request.into_inner()).await.map(Response::new)
    }

    async fn change_membership(
        &self,
        request: Request<peer::ChangeMembershipRequest>,
    ) -> Result<Response<peer::ChangeMembershipResponse>, Status> {
        self.consensus.check_peer(request.extensions())?;
        self.consensus.handle_change_membership(request.into_inner()).await.map(Response::new)
    }

    async fn forward_evidence(
        &self,
        _: Request<Streaming<peer::ForwardedEvidence>>,
    ) -> Result<Response<Self::ForwardEvidenceStream>, Status> {
        Err(Status::unimplemented("not here"))
    }

    async fn get_local_state(
        &self,
        _: Request<peer::GetLocalStateRequest>,
    ) -> Result<Response<peer::LocalState>, Status> {
        Err(Status::unimplemented("not here"))
    }

    async fn read_copies(
        &self,
        _: Request<peer::ReadCopiesRequest>,
    ) -> Result<Response<peer::Copies>, Status> {
        Err(Status::unimplemented("not here"))
    }

    async fn explain_subject(
        &self,
        _: Request<peer::ExplainSubjectRequest>,
    ) -> Result<Response<peer::ExplainSubjectResponse>, Status> {
        Err(Status::unimplemented("not here"))
    }

    async fn try_policy(
        &self,
        _: Request<netguard_proto::v1::TestPolicyRequest>,
    ) -> Result<Response<netguard_proto::v1::TestPolicyResponse>, Status> {
        Err(Status::unimplemented("not here"))
    }

    async fn get_effects(
        &self,
        _: Request<peer::GetEffectsRequest>,
    ) -> Result<Response<peer::GetEffectsResponse>, Status> {
        Err(Status::unimplemented("not here"))
    }

    async fn get_stopped(
        &self,
        _: Request<peer::GetStoppedRequest>,
    ) -> Result<Response<peer::GetStoppedResponse>, Status> {
        Err(Status::unimplemented("not here"))
    }

    async fn get_failed_ports(
        &self,
        _: Request<peer::GetFailedPortsRequest>,
    ) -> Result<Response<peer::FailedPorts>, Status> {
        Err(Status::unimplemented("not here"))
    }

    async fn get_flows(
        &self,
        _: Request<netguard_proto::v1::ListFlowsRequest>,
    ) -> Result<Response<netguard_proto::v1::ListFlowsResponse>, Status> {
        Err(Status::unimplemented("not here"))
    }

    async fn read_history(
        &self,
        request: Request<peer::ReadHistoryRequest>,
    ) -> Result<Response<Self::ReadHistoryStream>, Status> {
        self.consensus.check_peer(request.extensions())?;
        let events = self.events.as_ref().ok_or_else(|| Status::unimplemented("not here"))?;
        events.read(request.into_inner()).map(Response::new)
    }

    async fn read_content(
        &self,
        _: Request<netguard_proto::v1::ReadContentRequest>,
    ) -> Result<Response<Self::ReadContentStream>, Status> {
        Err(Status::unimplemented("not here"))
    }

    async fn fetch_packets(
        &self,
        _: Request<netguard_proto::v1::SavePacketsRequest>,
    ) -> Result<Response<Self::FetchPacketsStream>, Status> {
        Err(Status::unimplemented("not here"))
    }

    async fn count_samples(
        &self,
        _: Request<peer::CountSamplesRequest>,
    ) -> Result<Response<peer::SampleCounts>, Status> {
        Err(Status::unimplemented("not here"))
    }

    async fn read_samples(
        &self,
        _: Request<peer::ReadSamplesRequest>,
    ) -> Result<Response<Self::ReadSamplesStream>, Status> {
        Err(Status::unimplemented("not here"))
    }

    async fn store_content(
        &self,
        _: Request<peer::StoreContentRequest>,
    ) -> Result<Response<peer::StoreContentResponse>, Status> {
        Err(Status::unimplemented("not here"))
    }
}
