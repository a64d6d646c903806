//! `ClusterService`: the requests of other coordinators. Only the peers' listener offers it.
//!
//! Invariant: every caller has a coordinator's certificate and is a member now.

use crate::{
    caller::Caller,
    capture::{CaptureHub, Packets},
    content::{ContentHub, Parts},
    enforcement::agents::Agents,
    events::EventHub,
    evidence::{
        decoys::DecoyHub,
        evidence_pipeline::EvidencePipeline,
        flow_summaries::{FlowQuery, FlowSummaries},
        ingest::ClockOffset,
        judge_worker::JudgeHandle,
        policy_preview::{self, PreviewRequest},
        routing::{SensorCount, SubBatch},
        second_owner::SecondOwner,
    },
    history::Cursor,
    pipeline_metrics::PipelineMetrics,
    samples::Samples,
    service::{error::ServiceError, policy_file::parse_policy},
};
use netguard_cluster::{admission, raft::Consensus, wall_clock::now};
use netguard_core::subject::Subject;
use netguard_proto::{
    MAX_MESSAGE_BYTES,
    convert::{self, Batch, ConvertError},
    peer::{
        self,
        cluster_service_server::{ClusterService, ClusterServiceServer},
    },
    v1,
};
use std::{pin::Pin, sync::Arc, time::Duration};
use tokio::sync::{mpsc, oneshot};
use tokio_stream::{Stream, StreamExt as _, wrappers::ReceiverStream};
use tokio_util::sync::CancellationToken;
use tonic::{Request, Response, Status, Streaming};

/// The most sub-batches or bundles of one peer that wait for the judge.
const MAX_PENDING_SUB_BATCHES: usize = 1_024;
/// How often a peer that waits for acknowledgements receives a message. It gives up after 3 s of silence.
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(1);
/// The pause before a sub-batch is offered again to a judge whose queue is full.
const JUDGE_RETRY_INTERVAL: Duration = Duration::from_millis(10);

/// `ClusterService`, behind the authorisation layer.
#[derive(Debug, Clone)]
pub struct ClusterServer {
    consensus: Consensus,
    judge: JudgeHandle,
    second_owner: SecondOwner,
    sensor_count: SensorCount,
    agents: Agents,
    events: EventHub,
    summaries: FlowSummaries,
    decoys: Arc<DecoyHub>,
    content: ContentHub,
    capture: Arc<CaptureHub>,
    samples: Samples,
    metrics: PipelineMetrics,
    stop: CancellationToken,
}

impl EvidencePipeline {
    /// Returns the service for other coordinators, which only the peers' listener may offer.
    #[must_use]
    pub fn cluster_service(&self) -> ClusterServiceServer<ClusterServer> {
        let server = ClusterServer {
            consensus: self.consensus.clone(),
            judge: self.judge.clone(),
            second_owner: self.second_owner.clone(),
            sensor_count: self.sensor_count.clone(),
            agents: self.agents.clone(),
            events: self.events.clone(),
            summaries: self.summaries.clone(),
            decoys: self.decoys.clone(),
            content: self.content.clone(),
            capture: self.capture.clone(),
            samples: self.samples.clone(),
            metrics: self.metrics.clone(),
            stop: self.stop.clone(),
        };
        ClusterServiceServer::new(server).max_decoding_message_size(MAX_MESSAGE_BYTES)
    }
}

impl ClusterServer {
    fn parse_sub_batch(&self, forwarded: &peer::ForwardedEvidence) -> Result<SubBatch, ConvertError> {
        self.sensor_count.record_from_peer(usize::try_from(forwarded.fleet).unwrap_or(usize::MAX));
        let sensor: Arc<str> = convert::name("forwarded.sensor_id", forwarded.sensor_id.clone())?.into();
        let mut batch = Batch::read(&forwarded.batch)?;
        if batch.refused > 0 {
            self.metrics.count_dropped("routing", "forwarded_record_malformed", batch.refused);
        }
        // The other coordinator converted the sensor's times to its own clock, which may be ahead of this one's.
        let at = now();
        batch.records.iter_mut().for_each(|record| ClockOffset::Within.correct_record(record, at));
        Ok(SubBatch {
            sensor,
            epoch: forwarded.epoch,
            sequence: batch.sequence,
            trace: batch.trace,
            records: batch.records,
        })
    }

    async fn pass_to_judge(&self, sub_batch: SubBatch) -> oneshot::Receiver<()> {
        let sub_batch = Arc::new(sub_batch);
        loop {
            if let Some(accepted) = self.judge.enqueue(sub_batch.clone()) {
                return accepted;
            }
            tokio::time::sleep(JUDGE_RETRY_INTERVAL).await;
        }
    }

    /// Passes one peer's sub-batches to the judge and acknowledges each message when it was judged. One that takes long
    /// does not delay the acknowledgements of the others.
    async fn receive_forwarded(
        &self,
        mut forwarded_batches: Streaming<peer::ForwardedEvidence>,
        acks: mpsc::Sender<Result<peer::ForwardAck, Status>>,
    ) {
        while let Ok(Some(message)) = forwarded_batches.message().await {
            let Ok(ack) = acks.clone().reserve_owned().await else { return };
            let is_bundle = message.bundle_number > 0;
            let (mut sequence, mut pending) = (is_bundle.then_some(message.bundle_number), Vec::new());
            for forwarded in if is_bundle { &message.bundle } else { std::slice::from_ref(&message) } {
                match self.parse_sub_batch(forwarded) {
                    Ok(sub_batch) => {
                        sequence.get_or_insert(sub_batch.sequence);
                        pending.push(self.pass_to_judge(sub_batch).await);
                    }
                    // A retry would fail in the same way and hold up everything behind it, so this is acknowledged
                    // as done.
                    Err(error) => {
                        tracing::warn!(%error, "cannot parse the evidence that another coordinator forwarded");
                        self.metrics.count_dropped("routing", "forwarded_malformed", 1);
                    }
                }
            }
            let Some(sequence) = sequence.or_else(|| Batch::sequence_of(&message.batch)) else { return };
            let peer::ForwardedEvidence { sensor_id, epoch, .. } = message;
            tokio::spawn(async move {
                // The last one is usually judged last, so that the task is woken once.
                for accepted in pending.into_iter().rev() {
                    if accepted.await.is_err() {
                        return;
                    }
                }
                ack.send(Ok(peer::ForwardAck { sensor_id, epoch, sequence, ..Default::default() }));
            });
        }
    }
}

/// Sends a peer empty acknowledgements while sub-batches of it wait, so that it does not give up.
async fn send_keepalives(acks: mpsc::Sender<Result<peer::ForwardAck, Status>>) {
    let mut ticks = tokio::time::interval(KEEPALIVE_INTERVAL);
    loop {
        ticks.tick().await;
        if acks.capacity() < acks.max_capacity() {
            // A full channel contains acknowledgements, which serve the same purpose.
            let _ = acks.try_send(Ok(peer::ForwardAck::default()));
        }
    }
}

impl ClusterService for ClusterServer {
    type ForwardEvidenceStream = ReceiverStream<Result<peer::ForwardAck, Status>>;
    type ReadContentStream = Parts;
    type FetchPacketsStream = Packets;
    type ReadSamplesStream = Pin<Box<dyn Stream<Item = Result<v1::Samples, Status>> + Send>>;
    type ReadHistoryStream = Pin<Box<dyn Stream<Item = Result<peer::HistoryPart, Status>> + Send>>;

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
        if let Ok(caller) = Caller::of(&request)
            && let Some(add) = admission::own_request(&self.consensus, &caller.spiffe, request.get_ref())
        {
            return admission::grant(&self.consensus, caller.spiffe, add).await.map(Response::new);
        }
        self.consensus.check_peer(request.extensions())?;
        self.consensus.handle_change_membership(request.into_inner()).await.map(Response::new)
    }

    async fn forward_evidence(
        &self,
        request: Request<Streaming<peer::ForwardedEvidence>>,
    ) -> Result<Response<Self::ForwardEvidenceStream>, Status> {
        self.consensus.check_peer(request.extensions())?;
        let (acks, responses) = mpsc::channel(MAX_PENDING_SUB_BATCHES);
        // The channel is empty. Coordinators of 0.5.0 send bundles only after this message.
        let _ = acks.try_send(Ok(peer::ForwardAck { takes_bundles: true, ..Default::default() }));
        let (server, stop) = (self.clone(), self.stop.clone());
        self.judge.trace_feedback().add_peer(&acks);
        tokio::spawn(async move {
            tokio::select! {
                () = server.receive_forwarded(request.into_inner(), acks.clone()) => {}
                () = send_keepalives(acks.clone()) => {}
                () = acks.closed() => {}
                () = stop.cancelled() => {}
            }
        });
        Ok(Response::new(ReceiverStream::new(responses)))
    }

    async fn get_local_state(
        &self,
        request: Request<peer::GetLocalStateRequest>,
    ) -> Result<Response<peer::LocalState>, Status> {
        self.consensus.check_peer(request.extensions())?;
        let state = self.agents.answer(request.get_ref());
        let agent_address = {
            let cluster = self.consensus.cluster();
            let view = cluster.borrow();
            view.addresses.get(&view.node_id).map(|(_, agents)| agents.clone()).unwrap_or_default()
        };
        let revision = self.consensus.ledger().revision();
        Ok(Response::new(peer::LocalState { revision, agent_address, ..state }))
    }

    async fn read_copies(
        &self,
        request: Request<peer::ReadCopiesRequest>,
    ) -> Result<Response<peer::Copies>, Status> {
        let caller = self.consensus.check_peer(request.extensions())?;
        self.second_owner.answer(caller, request.into_inner()).await.map(Response::new)
    }

    async fn explain_subject(
        &self,
        request: Request<peer::ExplainSubjectRequest>,
    ) -> Result<Response<peer::ExplainSubjectResponse>, Status> {
        self.consensus.check_peer(request.extensions())?;
        let subject = request.into_inner().subject.ok_or(ConvertError::Missing { field: "subject" })?;
        Ok(Response::new(self.judge.explain(Subject::try_from(subject)?).await))
    }

    async fn try_policy(
        &self,
        request: Request<v1::TestPolicyRequest>,
    ) -> Result<Response<v1::TestPolicyResponse>, Status> {
        self.consensus.check_peer(request.extensions())?;
        let v1::TestPolicyRequest { yaml, since_seconds, .. } = request.into_inner();
        let policy = self.consensus.ledger().complete_policy(parse_policy(&yaml)?);
        let request = PreviewRequest { policy, period_seconds: since_seconds };
        let preview = policy_preview::preview_local_evidence(&self.judge, request).await;
        Ok(Response::new(preview.map_err(ServiceError::from)?.into()))
    }

    async fn get_effects(
        &self,
        request: Request<peer::GetEffectsRequest>,
    ) -> Result<Response<peer::GetEffectsResponse>, Status> {
        self.consensus.check_peer(request.extensions())?;
        let decision = convert::decision_id("decision_id", &request.get_ref().decision_id)?;
        let ledger = self.consensus.ledger();
        let target = ledger.decision(decision).map(|decision| (decision.verb, decision.target));
        Ok(Response::new(self.agents.answer_effects(decision, target, request.get_ref())))
    }

    async fn get_stopped(
        &self,
        request: Request<peer::GetStoppedRequest>,
    ) -> Result<Response<peer::GetStoppedResponse>, Status> {
        self.consensus.check_peer(request.extensions())?;
        let peer::GetStoppedRequest { decision_ids, most } = request.into_inner();
        let decisions = decision_ids.iter().map(|id| convert::decision_id("decision_ids", id));
        let stopped = if most {
            self.agents.most_stopped()
        } else {
            self.agents.stopped(&decisions.collect::<Result<_, _>>()?)
        };
        Ok(Response::new(peer::GetStoppedResponse { stopped: stopped.into_iter().map(Into::into).collect() }))
    }

    async fn get_failed_ports(
        &self,
        request: Request<peer::GetFailedPortsRequest>,
    ) -> Result<Response<peer::FailedPorts>, Status> {
        self.consensus.check_peer(request.extensions())?;
        Ok(Response::new(self.decoys.failed_ports().await))
    }

    async fn get_flows(
        &self,
        request: Request<v1::ListFlowsRequest>,
    ) -> Result<Response<v1::ListFlowsResponse>, Status> {
        self.consensus.check_peer(request.extensions())?;
        let query = FlowQuery::parse(request.get_ref(), now())?;
        Ok(Response::new(self.summaries.clone().run_query_in_background(query).await.into()))
    }

    async fn read_history(
        &self,
        request: Request<peer::ReadHistoryRequest>,
    ) -> Result<Response<Self::ReadHistoryStream>, Status> {
        self.consensus.check_peer(request.extensions())?;
        let peer::ReadHistoryRequest { after, follow } = request.into_inner();
        let after = after.parse::<Cursor>().map_err(|error| Status::invalid_argument(error.to_string()))?;
        Ok(Response::new(Box::pin(self.events.read_history(after, follow).map(Ok))))
    }

    async fn read_content(
        &self,
        request: Request<v1::ReadContentRequest>,
    ) -> Result<Response<Parts>, Status> {
        self.consensus.check_peer(request.extensions())?;
        self.content.read(request.get_ref()).await.map(Response::new)
    }

    async fn fetch_packets(
        &self,
        request: Request<v1::SavePacketsRequest>,
    ) -> Result<Response<Packets>, Status> {
        self.consensus.check_peer(request.extensions())?;
        self.capture.fetch(request.into_inner()).await.map(Response::new)
    }

    async fn count_samples(
        &self,
        request: Request<peer::CountSamplesRequest>,
    ) -> Result<Response<peer::SampleCounts>, Status> {
        self.consensus.check_peer(request.extensions())?;
        Ok(Response::new(self.samples.own_counts()))
    }

    async fn read_samples(
        &self,
        request: Request<peer::ReadSamplesRequest>,
    ) -> Result<Response<Self::ReadSamplesStream>, Status> {
        self.consensus.check_peer(request.extensions())?;
        let batches = self.samples.read_own(request.into_inner());
        Ok(Response::new(Box::pin(batches.map(|batch| v1::Samples { batch: batch.to_bytes() }).map(Ok))))
    }

    async fn store_content(
        &self,
        request: Request<peer::StoreContentRequest>,
    ) -> Result<Response<peer::StoreContentResponse>, Status> {
        let caller = self.consensus.check_peer(request.extensions())?;
        let peer::StoreContentRequest { sha256, size } = request.into_inner();
        let digest = convert::content_digest("sha256", &sha256)?;
        let stored = self.content.fetch(digest, size, Some(caller)).await;
        stored.map_err(|error| Status::failed_precondition(format!("{error:#}")))?;
        Ok(Response::new(peer::StoreContentResponse {}))
    }
}
