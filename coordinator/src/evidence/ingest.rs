//! `SensorService`: receives evidence from sensors and decoys.
//!
//! Invariants: a sensor can only report for its own id and networks; a batch is acknowledged after the judges of
//! all owners have accepted their sub-batches; an invalid record is dropped without the rest of its batch; no time
//! that is passed on lies in the future; the evidence that waits for each sensor is limited, and so is the time
//! spent on what it sends in excess.

mod clock;
mod conditions;
mod credits;
mod filter;
mod log_changes;
mod networks;
mod roles;
mod sequence;
mod service_addresses;
mod session;
mod throttle;

pub(crate) use clock::ClockOffset;

use crate::{
    caller::Caller,
    capture::CaptureHub,
    content::ContentHub,
    enforcement::agents::Agents,
    events::EventHub,
    evidence::{
        decoys::{DecoyHub, HoneytokenHub},
        flow_summaries::FlowSummaries,
        routing::{Ownership, Router},
        standing::StandingHub,
    },
    exposure::Exposure,
    pipeline_metrics::PipelineMetrics,
    samples::Samples,
};
use credits::Credits;
use netguard_cluster::raft::Consensus;
use netguard_core::rate::{Rate, TokenBucket};
use netguard_kubernetes::ClusterMap;
use netguard_proto::{
    ingest::{CREDITS_HEADER, SensorMessage, SensorService},
    v1,
};
use networks::AcceptedNetworks;
use session::{IngestState, MAX_BYTES};
use std::{
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};
use throttle::ExcessThrottle;
use tokio::sync::{mpsc, watch};
use tokio_stream::{StreamExt as _, wrappers::ReceiverStream};
use tokio_util::sync::CancellationToken;
use tonic::{Request, Response, Status, Streaming, codegen::BoxStream, metadata::MetadataValue};

/// The most instructions that wait between a session and the transport. A sensor that does not read them has to wait.
const MAX_QUEUED_INSTRUCTIONS: usize = 64;

/// The percentage of the history's size that the events of decoys may fill within its time, and one more at once. The
/// rest keeps decisions for their whole time.
const DECOY_PERCENT: u32 = 24;

/// `SensorService`, behind the authorisation layer.
#[derive(Debug, Clone)]
pub struct SensorIngest {
    shared: Arc<IngestState>,
}

impl SensorIngest {
    #[allow(clippy::too_many_arguments, reason = "each is a different component of the coordinator")]
    pub(crate) fn new(
        consensus: Consensus,
        router: Router,
        ownership: Ownership,
        agents: Agents,
        events: EventHub,
        summaries: FlowSummaries,
        content: ContentHub,
        decoys: Arc<DecoyHub>,
        honeytokens: Arc<HoneytokenHub>,
        standing: Arc<StandingHub>,
        capture: Arc<CaptureHub>,
        samples: Samples,
        (exposure, cluster_map): (watch::Receiver<Arc<Exposure>>, watch::Receiver<ClusterMap>),
        waiting_bytes: usize,
        metrics: PipelineMetrics,
        stop: CancellationToken,
    ) -> Self {
        let cluster = consensus.cluster();
        let (networks, pace) = (AcceptedNetworks::new(consensus.clone()), ExcessThrottle::default());
        let history_share = events.history().capacity().map(|(bytes, keep)| {
            let period = keep.max(Duration::from_secs(1)) / DECOY_PERCENT;
            Mutex::new(TokenBucket::full(Rate { burst: bytes / 100, period }, Instant::now()))
        });
        let shared = IngestState {
            consensus,
            cluster,
            router,
            ownership,
            agents,
            events,
            summaries,
            content,
            decoys,
            honeytokens,
            standing,
            capture,
            samples,
            exposure,
            cluster_map,
            history_share,
            networks,
            metrics,
            credits: Credits::new(waiting_bytes.max(MAX_BYTES)),
            throttle: pace,
            stop,
        };
        let shared = Arc::new(shared);
        let state = shared.clone();
        tokio::spawn(async move {
            state.stop.run_until_cancelled(state.credits.supply(|| state.sensors())).await
        });
        Self { shared }
    }
}

#[tonic::async_trait]
impl SensorService for SensorIngest {
    type StreamEvidenceStream = BoxStream<v1::SensorInstruction>;

    async fn stream_evidence(
        &self,
        request: Request<Streaming<SensorMessage>>,
    ) -> Result<Response<Self::StreamEvidenceStream>, Status> {
        let caller = Caller::of(&request)?;
        let (outbound, instructions) = mpsc::channel(MAX_QUEUED_INSTRUCTIONS);
        // The stream runs in a task of its own, so that the response headers are sent before the hello arrives.
        tokio::spawn(session::serve(self.shared.clone(), caller, request.into_inner(), outbound));
        let instructions: Self::StreamEvidenceStream =
            Box::pin(ReceiverStream::new(instructions).map(|boxed| *boxed));
        let mut response = Response::new(instructions);
        response.metadata_mut().insert(CREDITS_HEADER, MetadataValue::from_static("1"));
        Ok(response)
    }
}
