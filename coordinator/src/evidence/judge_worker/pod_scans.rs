//! Names the pod of a scan in an alert and in a Kubernetes Event, and blocks it if its namespace allows that.
//!
//! Invariant: a sensor can have only the pods of its own node blocked.

use super::proposals::ProposalQueue;
use crate::{cluster_map::FIRST_VERSION, evidence::pod_blocks, pipeline_metrics::PipelineMetrics};
use netguard_cluster::{raft::Consensus, wall_clock::now};
use netguard_core::{
    decision::{Decision, Detection, Origin, Proof, Score, Target, Verb},
    evidence::EvidenceRecord,
    kind::Kind,
    net::Prefix,
    pod::PodName,
    policy::Mode,
    sign::{ALERT_POINTS, Sign},
    subject::{Subject, SubjectName},
    time::Timestamp,
    trace::TraceParent,
};
use netguard_daemon::telemetry::LateSpan;
use netguard_kubernetes::{ClusterMap, ENFORCE_LABEL, ObjectName, Pod, PodEvents, Workload};
use netguard_ledger::{Actor, Command, Ledger, Outcome, RequestId};
use std::{
    net::IpAddr,
    sync::{Arc, OnceLock},
    time::Duration,
};
use tokio::{
    runtime::Handle,
    sync::{Semaphore, watch},
    time::timeout,
};
use tokio_util::sync::CancellationToken;

/// The most scans in progress. A sensor reports each pod once a minute.
const MAX_IN_PROGRESS: usize = 256;
/// How long the kubelet may take to publish the address of a pod that scans from its start.
const PUBLISHED_WITHIN: Duration = Duration::from_secs(10);

/// A scan from a pod, as the sensor of its node has reported it.
#[derive(Debug)]
pub(super) struct ReportedScan {
    node: String,
    address: IpAddr,
    at: Timestamp,
    text: String,
    /// The name and uid of the pod, if the node's runtime has recorded them.
    recorded: Option<(PodName, String)>,
}

impl ReportedScan {
    pub(super) fn new(node: &str, address: IpAddr, record: &EvidenceRecord, sign: &Sign) -> Self {
        let recorded = PodName::parse(&record.peer).map(|name| (name, sign.name.clone()));
        Self { node: node.to_owned(), address, at: record.last_packet, text: sign.text.clone(), recorded }
    }

    /// Returns the pod that had the address on that node.
    fn owner(&self, map: &ClusterMap) -> Option<Arc<Pod>> {
        let pod = map.pod_at(self.address, self.at)?;
        (pod.node == self.node && self.recorded.as_ref().is_none_or(|(_, uid)| *uid == pod.uid))
            .then(|| pod.clone())
    }

    /// Returns the pod that the runtime names. One that ends within a second may never have an address in the map.
    fn recorded_pod(&self, map: &ClusterMap) -> Option<Pod> {
        let (PodName { namespace, name, .. }, uid) = self.recorded.as_ref()?;
        let unknown = Pod {
            name: ObjectName::new(namespace, name),
            uid: uid.clone(),
            workload: Workload { kind: "Pod".to_owned(), name: name.clone() },
            ..Pod::default()
        };
        match map.pod(&unknown.name).filter(|known| known.uid == *uid) {
            Some(known) => (known.node == self.node).then(|| Pod::clone(known)),
            None => Some(unknown),
        }
    }

    fn detection(&self, subject: Subject, reason: String) -> Command {
        Command::Detect(Box::new(Detection {
            subject,
            kinds: vec![Kind::Compromised],
            score: score(),
            sensors: vec![self.node.clone()],
            sources: vec![self.address],
            reason,
            first_packet_at: self.at,
            detected_at: now(),
            pack_techniques: Vec::new(),
        }))
    }

    /// Returns the blocks of a pod's addresses. Errors: why there are none.
    fn blocks(
        &self,
        pod: &Pod,
        map: &ClusterMap,
        ledger: &Ledger,
        trace: &TraceParent,
    ) -> Result<Vec<Decision>, String> {
        let now = now();
        if !map.is_enforced(&pod.name.namespace) {
            return Err(format!("its namespace does not have the label {ENFORCE_LABEL}=true"));
        }
        let Some(pod) = map.pod(&pod.name).filter(|it| it.uid == pod.uid && !it.is_terminating) else {
            return Err("it has ended".to_owned());
        };
        if ledger.version() < FIRST_VERSION {
            return Err("the cluster awaits its upgrade".to_owned());
        }
        let Some(rule) = ledger.policy().rule(Kind::PortScan).filter(|rule| rule.mode > Mode::Observe) else {
            return Err("the policy makes no decisions about port scans".to_owned());
        };
        let target = Target::Source(Prefix::host(self.address));
        let mut lifted = ledger.ended_decisions().filter(|it| it.why.is_lifted() && it.ended_at >= self.at);
        if lifted.any(|it| it.decision.target == target && pod_blocks::is_about(&it.decision, pod)) {
            return Err("it was unblocked after this scan".to_owned());
        }
        let block = |address: &IpAddr| Decision {
            id: pod_blocks::new_id(pod),
            verb: Verb::Block,
            target: Target::Source(Prefix::host(*address)),
            origin: Origin::Detector,
            kinds: vec![Kind::PortScan, Kind::Compromised],
            score: score(),
            proof: Proof::Handshake,
            sensors: vec![self.node.clone()],
            sample_flows: Vec::new(),
            reason: format!("the pod {} {}", pod.full_name(), self.text),
            created_at: now,
            expires_at: now.saturating_add(rule.ttl),
            revision: 0,
            trace: trace.clone(),
            simulated_because: None,
            first_packet_at: Some(self.at),
            threshold_at: Some(self.at),
            service: None,
            behaviour: None,
        };
        Ok(pod.addresses.iter().map(block).collect())
    }
}

fn score() -> Score {
    Score { total_milli: u64::from(ALERT_POINTS) * 1_000, parts: Vec::new() }
}

/// Deals with the scans of pods. Clones share their limit.
#[derive(Debug, Clone)]
pub(super) struct PodScans {
    consensus: Consensus,
    cluster_map: watch::Receiver<ClusterMap>,
    proposals: ProposalQueue,
    metrics: PipelineMetrics,
    /// Is set in a coordinator that runs in Kubernetes.
    events: Arc<OnceLock<PodEvents>>,
    in_progress: Arc<Semaphore>,
    runtime: Handle,
    stop: CancellationToken,
}

impl PodScans {
    pub(super) fn new(
        consensus: Consensus,
        (cluster_map, events): (watch::Receiver<ClusterMap>, Arc<OnceLock<PodEvents>>),
        proposals: ProposalQueue,
        metrics: PipelineMetrics,
        stop: CancellationToken,
    ) -> Self {
        let in_progress = Arc::new(Semaphore::new(MAX_IN_PROGRESS));
        Self {
            consensus,
            cluster_map,
            proposals,
            metrics,
            events,
            in_progress,
            runtime: Handle::current(),
            stop,
        }
    }

    /// Takes a scan, and the span in which it was judged. Never waits, because it is called on the judge's thread.
    pub(super) fn submit(&self, scan: ReportedScan, span: LateSpan) {
        let Ok(permit) = self.in_progress.clone().try_acquire_owned() else {
            return self.metrics.count_dropped("judging", "detections_full", 1);
        };
        let scans = self.clone();
        self.runtime.spawn(self.stop.clone().run_until_cancelled_owned(async move {
            scans.report(scan, span).await;
            drop(permit);
        }));
    }

    async fn report(&self, scan: ReportedScan, mut span: LateSpan) {
        let Some(pod) = self.find_pod(&scan).await else {
            let ReportedScan { node, address, text, .. } = &scan;
            let reason = format!(
                "{node} may be compromised: {text}, from its container at {address}, which is no known pod"
            );
            return self
                .detect(scan.detection(Subject::Host(SubjectName::from_stored(node.clone())), reason));
        };
        describe_in(&mut span, &pod);
        let trace = TraceParent::parse(&span.traceparent());
        drop(span);
        let blocked = self.block(&scan, &pod, &trace).await;
        let effect = match &blocked {
            Ok(()) => "it is blocked".to_owned(),
            Err(why) => format!("it is not blocked, since {why}"),
        };
        let (name, ReportedScan { node, address, text, .. }) = (pod.full_name(), &scan);
        let reason = format!("{name} may be compromised: {text}; this pod has {address} on {node}; {effect}");
        self.detect(scan.detection(name.subject(), reason));
        if let Some(events) = self.events.get()
            && let Err(error) =
                events.warn_of_scan(&pod, blocked.is_ok(), format!("The pod {text}; {effect}")).await
        {
            tracing::warn!(pod = %name, %error, "cannot write the Event of a pod that scans");
            self.metrics.count_dropped("judging", "kubernetes_event", 1);
        }
    }

    async fn find_pod(&self, scan: &ReportedScan) -> Option<Pod> {
        let mut map = self.cluster_map.clone();
        let recorded = scan.recorded_pod(&map.borrow());
        let published = async { scan.owner(&*map.wait_for(|map| scan.owner(map).is_some()).await.ok()?) };
        let owner = timeout(PUBLISHED_WITHIN, published).await.ok().flatten();
        owner.map(Arc::unwrap_or_clone).or(recorded)
    }

    fn detect(&self, detection: Command) {
        if !self.proposals.report(detection) {
            self.metrics.count_dropped("judging", "detections_full", 1);
        }
    }

    /// Errors: why the pod is not blocked.
    async fn block(&self, scan: &ReportedScan, pod: &Pod, trace: &TraceParent) -> Result<(), String> {
        let (map, ledger) = (self.cluster_map.borrow().clone(), self.consensus.ledger());
        let blocks = scan.blocks(pod, &map, &ledger, trace)?;
        if scan.owner(&map).is_none() {
            return Err("Kubernetes has not published its address".to_owned());
        }
        for block in blocks {
            // A merged decision keeps the id of the first, and an admin's block must not end with the pod.
            let live = ledger.decision_on(block.target, block.verb);
            if live.is_some_and(|live| !live.is_simulated() && !pod_blocks::is_block_of_pod(live)) {
                continue;
            }
            let (id, actor) = (RequestId(rand::random()), Actor::Judge(self.consensus.node_id()));
            let command = Command::Propose { decision: Box::new(block) };
            let applied = self.consensus.propose(id, actor, trace.clone(), command).await;
            let outcome =
                applied.map_err(|error| error.to_string())?.outcome.map_err(|refusal| refusal.to_string())?;
            let decided = match outcome {
                Outcome::Decisions(decisions) => decisions.into_iter().next(),
                _ => live.cloned(),
            };
            if let Some(cause) = decided.and_then(|decision| decision.simulated_because) {
                return Err(cause.to_string());
            }
        }
        Ok(())
    }
}

/// Adds the attributes of OpenTelemetry's semantic conventions.
fn describe_in(span: &mut LateSpan, pod: &Pod) {
    span.set("k8s.namespace.name", pod.name.namespace.clone());
    span.set("k8s.pod.name", pod.name.name.clone());
    span.set("k8s.pod.uid", pod.uid.clone());
    let workload = match pod.workload.kind.as_str() {
        "Deployment" => "k8s.deployment.name",
        "DaemonSet" => "k8s.daemonset.name",
        "StatefulSet" => "k8s.statefulset.name",
        "ReplicaSet" => "k8s.replicaset.name",
        "Job" => "k8s.job.name",
        "Pod" => return,
        _ => "netguard.workload.name",
    };
    span.set(workload, pod.workload.name.clone());
}

/// Puts the pod in the place of its address, if a detection is about an attack from one.
pub(super) fn name_attacking_pod(detection: &mut Detection, map: &ClusterMap) {
    if detection.kinds == [Kind::MemberAttack]
        && let Subject::Source(address) = detection.subject
        && let Some(pod) = map.pod_at(address, detection.detected_at)
    {
        detection.subject = pod.full_name().subject();
    }
}
