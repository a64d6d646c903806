//! The evidence pipeline: receives evidence, has it judged by the owners of its subjects, commits decisions by
//! consensus and pushes them to the responders. This module creates and connects its components.

use crate::{
    alerts,
    capture::CaptureHub,
    content::{ContentHub, ContentServer},
    enforcement::{
        agents::{Agents, query_peers, query_peers_within},
        push::PushService,
        rollouts,
    },
    events::{self, EventHub},
    evidence::{
        DecisionLookup,
        archive::{Archive, ArchiveConfig},
        decoys::{DecoyHub, HoneytokenHub},
        flow_summaries::{FlowQuery, FlowQueryResult, FlowSummaries},
        ingest::SensorIngest,
        judge_worker::JudgeHandle,
        pod_blocks,
        policy_preview::{self, PolicyPreview, PreviewRequest, Recording},
        preview_threads::PreviewError,
        routing::{Ownership, PeerLinks, Router, SensorCount},
        rule_packs::follow_packs,
        second_owner::SecondOwner,
        standing::StandingHub,
    },
    exposure::{self, Exposure},
    feeds::FeedSets,
    history::History,
    memory::MemoryLimit,
    pipeline_metrics::PipelineMetrics,
    samples::Samples,
};
use netguard_cluster::{peer_client::peer_client, raft::Consensus, wall_clock::now};
use netguard_core::{
    policy::Policy,
    rules::RuleSet,
    shard::{self, NodeId},
    subject::Subject,
};
use netguard_daemon::{budget::Budget, metrics::Metrics, ticks::Ticks};
use netguard_intel::Locations;
use netguard_kubernetes::ClusterMap;
use netguard_proto::{
    MAX_MESSAGE_BYTES, convert,
    ingest::SensorServiceServer,
    peer::{ExplainSubjectRequest, ExplainSubjectResponse},
    v1::{
        TestPolicyRequest, content_service_server::ContentServiceServer,
        decision_service_server::DecisionServiceServer, responder_service_server::ResponderServiceServer,
    },
};
use std::{path::Path, sync::Arc, time::Duration};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

/// How often the sensors of the cluster are counted.
const SENSOR_COUNT_INTERVAL: Duration = Duration::from_secs(1);
/// How long the owner of a subject may take to explain it.
const EXPLAIN_TIMEOUT: Duration = Duration::from_secs(2);

/// All components between a sensor's stream and a responder's. Clones share the same components.
#[derive(Debug, Clone)]
pub struct EvidencePipeline {
    pub(crate) consensus: Consensus,
    pub(crate) agents: Agents,
    pub(crate) events: EventHub,
    pub(crate) judge: JudgeHandle,
    ownership: Ownership,
    router: Router,
    pub(crate) second_owner: SecondOwner,
    pub(crate) sensor_count: SensorCount,
    pub(crate) summaries: FlowSummaries,
    pub(crate) content: ContentHub,
    feed_sets: FeedSets,
    /// Only the watches of the API server change it.
    pub(crate) cluster_map: watch::Sender<ClusterMap>,
    pub(crate) exposure: watch::Receiver<Arc<Exposure>>,
    pub(crate) decoys: Arc<DecoyHub>,
    honeytokens: Arc<HoneytokenHub>,
    standing: Arc<StandingHub>,
    pub(crate) capture: Arc<CaptureHub>,
    pub(crate) samples: Samples,
    pub(crate) metrics: PipelineMetrics,
    memory: MemoryLimit,
    pub(crate) budget: Budget,
    pub(crate) stop: CancellationToken,
}

impl EvidencePipeline {
    /// Starts the judge and all tasks. They end with `stop`.
    ///
    /// Errors: the judge's thread cannot be started, or a directory cannot be created.
    pub fn start(
        consensus: Consensus,
        (archive, data_dir): (ArchiveConfig, &Path),
        history: History,
        locations: Locations,
        (memory, budget): (MemoryLimit, Budget),
        metrics: &mut Metrics,
        stop: CancellationToken,
    ) -> anyhow::Result<Self> {
        let node = consensus.cluster().borrow().node_id;
        let metrics = PipelineMetrics::register(metrics);
        let cluster_map = watch::Sender::new(ClusterMap::default());
        let agents = Agents::new(node, metrics.clone()).with_history(history.clone());
        let events = events::start(consensus.clone(), history, locations, metrics.clone(), stop.clone());
        let sensor_count = SensorCount::default();
        let archive = Archive::start(archive, data_dir, metrics.clone())?;
        let content = ContentHub::start(consensus.clone(), agents.clone(), data_dir, &stop)?;
        let feed_sets = FeedSets::start(consensus.clone(), content.clone(), budget, &stop);
        let judge = JudgeHandle::start(
            consensus.clone(),
            memory.judge_bytes(),
            (sensor_count.clone(), feed_sets.clone(), cluster_map.subscribe()),
            archive,
            events.clone(),
            metrics.clone(),
            stop.clone(),
        )?;
        let ownership = Ownership::observe(&consensus, stop.clone());
        let second_owner =
            SecondOwner::new(consensus.clone(), ownership.clone(), judge.clone(), metrics.clone());
        tokio::spawn(stop.clone().run_until_cancelled_owned(second_owner.clone().run()));
        let trace_feedback = judge.trace_feedback().clone();
        let links = PeerLinks::new(
            consensus.clone(),
            sensor_count.clone(),
            metrics.clone(),
            trace_feedback,
            stop.clone(),
        );
        let router = Router::new(node, ownership.clone(), judge.clone(), links, metrics.clone());
        let summaries = FlowSummaries::new(metrics.clone()).with_max_bytes(memory.flow_bytes());
        let packs = follow_packs(consensus.clone(), content.clone(), judge.clone());
        tokio::spawn(stop.clone().run_until_cancelled_owned(packs));
        let decoys = DecoyHub::new(consensus.clone(), agents.clone(), summaries.clone(), feed_sets.clone());
        let pipeline = Self {
            exposure: exposure::start(cluster_map.subscribe(), &stop),
            decoys: Arc::new(decoys),
            honeytokens: HoneytokenHub::start(consensus.clone(), &stop),
            standing: StandingHub::start(consensus.clone(), agents.clone(), data_dir, &stop),
            capture: CaptureHub::start(consensus.clone(), &stop),
            samples: Samples::start(
                consensus.clone(),
                (data_dir, budget.sample_bytes()),
                agents.components().clone(),
                metrics.clone(),
                &stop,
            ),
            consensus,
            agents,
            events,
            judge,
            ownership,
            router,
            second_owner,
            sensor_count,
            summaries,
            content,
            feed_sets,
            cluster_map,
            memory,
            budget,
            metrics,
            stop,
        };
        tokio::spawn(pipeline.stop.clone().run_until_cancelled_owned(update_sensor_count(pipeline.clone())));
        let lifting = pod_blocks::lift_ended(pipeline.consensus.clone(), pipeline.cluster_map());
        tokio::spawn(pipeline.stop.clone().run_until_cancelled_owned(lifting));
        let rollout_task = rollouts::drive_rollouts(pipeline.consensus.clone(), pipeline.agents.clone());
        tokio::spawn(pipeline.stop.clone().run_until_cancelled_owned(rollout_task));
        tokio::spawn(
            pipeline
                .stop
                .clone()
                .run_until_cancelled_owned(rollouts::finish_reverts(pipeline.consensus.clone())),
        );
        let (consensus, agents) = (pipeline.consensus.clone(), pipeline.agents.clone());
        let alert_task = alerts::record(
            consensus,
            agents,
            pipeline.events.clone(),
            pipeline.content.clone(),
            pipeline.cluster_map(),
        );
        tokio::spawn(pipeline.stop.clone().run_until_cancelled_owned(alert_task));
        Ok(pipeline)
    }

    /// Returns the service for sensors, for the agents' listener.
    #[must_use]
    pub fn sensor_service(&self) -> SensorServiceServer<SensorIngest> {
        let ingest = SensorIngest::new(
            self.consensus.clone(),
            self.router.clone(),
            self.ownership.clone(),
            self.agents.clone(),
            self.events.clone(),
            self.summaries.clone(),
            self.content.clone(),
            self.decoys.clone(),
            self.honeytokens.clone(),
            self.standing.clone(),
            self.capture.clone(),
            self.samples.clone(),
            (self.exposure.clone(), self.cluster_map()),
            self.memory.waiting_evidence_bytes(),
            self.metrics.clone(),
            self.stop.clone(),
        );
        SensorServiceServer::new(ingest).max_decoding_message_size(MAX_MESSAGE_BYTES)
    }

    /// Returns the service for responders, for the agents' listener.
    #[must_use]
    pub fn responder_service(&self) -> ResponderServiceServer<PushService> {
        let push = PushService::new(
            self.consensus.clone(),
            self.agents.clone(),
            self.events.clone(),
            self.exposure.clone(),
            self.metrics.clone(),
            self.stop.clone(),
        );
        ResponderServiceServer::new(push).max_decoding_message_size(MAX_MESSAGE_BYTES)
    }

    /// Returns the service from which sensors fetch content, for the agents' listener.
    #[must_use]
    pub fn content_service(&self) -> ContentServiceServer<ContentServer> {
        ContentServiceServer::new(ContentServer(self.content.clone()))
    }

    /// Returns the service by which sensors find the source of a decision, for the agents' listener.
    #[must_use]
    pub fn decision_service(&self) -> DecisionServiceServer<DecisionLookup> {
        DecisionServiceServer::new(DecisionLookup(self.consensus.clone()))
    }

    #[must_use]
    pub fn content(&self) -> &ContentHub {
        &self.content
    }

    #[must_use]
    pub fn feed_sets(&self) -> &FeedSets {
        &self.feed_sets
    }

    /// Returns the map of the Kubernetes cluster, which is empty elsewhere. Clone its value instead of keeping it borrowed.
    #[must_use]
    pub fn cluster_map(&self) -> watch::Receiver<ClusterMap> {
        self.cluster_map.subscribe()
    }

    #[must_use]
    pub fn agents(&self) -> &Agents {
        &self.agents
    }

    #[must_use]
    pub fn events(&self) -> &EventHub {
        &self.events
    }

    #[must_use]
    pub fn metrics(&self) -> &PipelineMetrics {
        &self.metrics
    }

    /// Queries the flow summaries of all live coordinators. Returns the merged result, and the coordinators that
    /// did not respond.
    pub(crate) async fn query_flows(&self, query: FlowQuery) -> (FlowQueryResult, Vec<NodeId>) {
        let request = query.to_request(now());
        let responses = query_peers(&self.consensus, move |mut client| {
            let request = request.clone();
            async move { client.get_flows(request).await }
        });
        let local = self.summaries.clone().run_query_in_background(query.clone());
        let (local, responses) = tokio::join!(local, responses);
        let (mut results, mut silent) = (vec![local], Vec::new());
        for (node, response) in responses {
            match response.map(FlowQueryResult::try_from) {
                Some(Ok(response)) => results.push(response),
                Some(Err(error)) => {
                    tracing::warn!(node, %error, "cannot parse the flows of another coordinator");
                    silent.push(node);
                }
                None => silent.push(node),
            }
        }
        silent.sort_unstable();
        (query.merge(results), silent)
    }

    /// Previews what another policy would decide on the current state or the archived evidence of all coordinators.
    /// `yaml` is the policy as the other coordinators get it. The preview names those that did not respond.
    pub(crate) async fn preview_policy(
        &self,
        yaml: String,
        request: PreviewRequest,
    ) -> Result<PolicyPreview, PreviewError> {
        let since_seconds = request.period_seconds;
        let peer_request = TestPolicyRequest { yaml, since_seconds, recording: Vec::new() };
        let responses = query_peers_within(&self.consensus, request.time_limit(), move |mut client| {
            let request = peer_request.clone();
            async move { client.try_policy(request).await }
        });
        let local = policy_preview::preview_local_evidence(&self.judge, request);
        let (local, responses) = tokio::join!(local, responses);
        let mut preview = local?;
        for (node, remote) in responses {
            match remote {
                Some(remote) => preview.add(remote.into()),
                None => preview.silent.push(node),
            }
        }
        Ok(preview)
    }

    /// Previews what another policy would decide on a recording.
    pub(crate) async fn preview_policy_on(
        &self,
        policy: Policy,
        recording: Recording,
    ) -> Result<PolicyPreview, PreviewError> {
        policy_preview::preview_recording(&self.judge, policy, recording).await
    }

    /// Replaces the rules of all packs, by which this coordinator judges from now on.
    pub fn set_rules(&self, rules: RuleSet) {
        self.judge.set_rules(rules);
    }

    /// Returns the rules of all packs by which this coordinator judges.
    #[must_use]
    pub fn rules(&self) -> RuleSet {
        self.judge.rules()
    }

    /// Queries the owner of a subject for its judge's knowledge about the subject, and for the reason if there is
    /// no decision.
    pub async fn explain(&self, subject: Subject) -> ExplainSubjectResponse {
        let live = self.ownership.live();
        let own = self.consensus.cluster().borrow().node_id;
        let owner = shard::owner(&subject, &live).unwrap_or(own);
        if owner == own {
            return self.judge.explain(subject).await;
        }
        let no_response = || ExplainSubjectResponse {
            notes: vec![format!("coordinator {owner}, which judges {subject}, did not respond")],
            ..ExplainSubjectResponse::default()
        };
        let Some(mut client) = peer_client(&self.consensus, owner) else { return no_response() };
        let request = ExplainSubjectRequest { subject: Some(subject.clone().into()) };
        match tokio::time::timeout(EXPLAIN_TIMEOUT, client.explain_subject(request)).await {
            Ok(Ok(response)) => {
                let ExplainSubjectResponse { notes, scores, balances } = response.into_inner();
                let [notes, scores] = [notes, scores].map(|texts| {
                    texts.into_iter().filter_map(|note| convert::text("notes", note).ok()).collect()
                });
                ExplainSubjectResponse { notes, scores, balances }
            }
            _ => no_response(),
        }
    }
}

async fn update_sensor_count(pipeline: EvidencePipeline) {
    let mut ticks = Ticks::every(SENSOR_COUNT_INTERVAL);
    loop {
        ticks.tick().await;
        pipeline.sensor_count.record_own(pipeline.agents.query_sensor_count(&pipeline.consensus).await);
        pipeline
            .metrics
            .cluster_sensors
            .set(i64::try_from(pipeline.sensor_count.recent_maximum()).unwrap_or(i64::MAX));
    }
}

#[cfg(test)]
mod tests;
