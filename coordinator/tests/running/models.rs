//! Models from samples to alerts. Days are counted in the samples, so a week takes seconds.

use crate::{
    agent::{Agent, HOST},
    cluster::Cluster,
    multiple_coordinators::{add_coordinator, owner_at},
};
use netguard_cluster::wall_clock::now;
use netguard_coordinator::app::Running;
use netguard_core::{
    evidence::{EvidenceRecord, Fact},
    subject::Subject,
};
use netguard_learn::{
    Batch, Digests, Sample, ScoredHour,
    made_up::{Behaviour, fleet},
};
use netguard_proto::v1::{
    self, admin_service_client::AdminServiceClient, preview_request::Change, sensor_message::Of as Message,
};
use netguard_testkit::{programs::program, waiting::until};
use std::{fs, ops::Range, process::Command, time::Duration};

const WHY: &str = "model 1: peers 340, usually 4";

/// Returns three days of hours, of which the last ended some days ago.
fn hours(days_ago: u32) -> Range<u32> {
    let end = u32::try_from(now().as_secs() / 3_600).unwrap() - 24 * days_ago;
    end - 72..end
}

fn frames(samples: &[Sample]) -> Vec<Vec<u8>> {
    let batch = |samples: &[Sample]| Batch { samples: samples.to_vec(), ..Batch::default() };
    samples.chunks(Batch::MAX_SAMPLES).map(|samples| batch(samples).to_bytes()).collect()
}

/// A sensor and an owner at one coordinator.
struct Scene {
    sensor: Agent,
    owner: AdminServiceClient,
    digests: Digests,
}

impl Scene {
    async fn at(cluster: &Cluster, node: &Running) -> Self {
        let mut sensor = Agent::join_at(cluster, node, "sensor", "web-1").await;
        sensor
            .receive(|it| matches!(it, v1::sensor_instruction::Of::Learning(it) if !it.key.is_empty()))
            .await;
        let digests = Digests::new(node.consensus.ledger().model_key().unwrap());
        Self { sensor, owner: owner_at(cluster, node).await, digests }
    }

    async fn sample(&self, samples: &[Sample]) {
        for batch in frames(samples) {
            self.sensor.send(Message::Samples(v1::Samples { batch })).await;
        }
    }

    async fn score(&self, version: u64, highest: &[(u64, u32)]) {
        let scored = |hour| ScoredHour { version, hour, addresses: 12, highest: highest.to_vec() };
        self.score_hours(hours(0).map(scored).collect()).await;
    }

    async fn score_hours(&self, hours: Vec<ScoredHour>) {
        let batch = Batch { hours, ..Batch::default() }.to_bytes();
        self.sensor.send(Message::Samples(v1::Samples { batch })).await;
    }

    async fn find(&mut self, hosts: Range<u8>) {
        let finding = |host| {
            let mut record = EvidenceRecord::new(Subject::Source([198, 18, 0, host].into()), now(), now());
            record.counters.add(Fact::UnusualHour, 1);
            record.add_destination(HOST.into());
            record.peer = WHY.into();
            record
        };
        self.sensor.report(hosts.map(finding).collect(), vec![]).await;
    }

    async fn until(
        &self,
        what: &str,
        holds: impl Fn(&v1::ListModelsResponse) -> bool,
    ) -> v1::ListModelsResponse {
        // Frequent calls would take the processor from the training.
        let mut pace = tokio::time::interval(Duration::from_millis(100));
        until(what, async || {
            pace.tick().await;
            let list = self.owner.clone().list_models(v1::ListModelsRequest {}).await.ok()?;
            Some(list.into_inner()).filter(&holds)
        })
        .await
    }

    /// Waits for the states of all versions, and returns the newest version.
    async fn states(&self, states: &[&str]) -> v1::ModelVersion {
        let holds = |list: &v1::ListModelsResponse| list.versions.iter().rev().map(|it| &it.state).eq(states);
        self.until(&format!("the versions are {states:?}"), holds).await.versions.remove(0)
    }

    async fn apply(&mut self, yaml: &str) {
        let request = v1::ApplyPolicyRequest { yaml: yaml.into(), ..Default::default() };
        self.owner.apply_policy(request).await.unwrap();
    }
}

async fn alert(cluster: &Cluster, kind: &str) -> String {
    until(kind, async || {
        let ledger = cluster.running.consensus.ledger();
        ledger.alerts().iter().find(|alert| alert.kind == kind).map(|alert| alert.summary.clone())
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn too_few_or_equal_windows_make_no_model() {
    let cluster = Cluster::start().await;
    let mut scene = Scene::at(&cluster, &cluster.running).await;
    let list = scene.owner.list_models(v1::ListModelsRequest {}).await.unwrap().into_inner();
    let refused = scene.owner.train_model(v1::TrainModelRequest { seed: None }).await.unwrap_err();
    assert!(list.next.contains("750 more windows and 72 more hours"), "{}", list.next);
    assert_eq!((&*list.state, refused.message()), ("learning", &*list.next));

    let mut samples = fleet(12, hours(0), 6);
    samples.iter_mut().for_each(|sample| sample.window = Behaviour::Upload.window(1));
    scene.sample(&samples).await;
    assert!(scene.states(&["refused"]).await.why.contains("alike"));
}

#[test]
fn offline_training_gives_the_same_bytes_for_the_same_samples_and_seed() {
    let dir = tempfile::tempdir().unwrap();
    let train = |frames: &[Vec<u8>], options: &[&str]| {
        fs::write(dir.path().join("a.samples"), frames.concat()).unwrap();
        let mut command = Command::new(program("coordinator"));
        command.current_dir(&dir).args(["train", "--samples", ".", "--seed", "7", "--out", "model"]);
        let output = command.args(options).output().unwrap();
        (
            String::from_utf8([output.stdout, output.stderr].concat()).unwrap(),
            fs::read(dir.path().join("model")).ok(),
        )
    };
    let mut frames = frames(&fleet(12, 0..15, 6));
    let (text, model) = train(&frames, &[]);
    assert!(model.is_none() && text.contains("57 more hours"), "{text}");
    let (text, model) = train(&frames, &["--short"]);
    assert!(model.is_some() && text.contains("autoencoder"), "{text}");

    fs::remove_file(dir.path().join("model")).unwrap();
    frames.reverse();
    frames.push(b"torn".to_vec());
    let (text, again) = train(&frames, &["--short"]);
    assert!(again == model && text.contains("Skipped some"), "{text}");
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_model_is_trained_tried_activated_limited_and_lost() {
        let cluster = Cluster::start().await;
        let mut scene = Scene::at(&cluster, &cluster.running).await;
        scene
            .owner
            .block(v1::BlockRequest { prefix: "203.0.113.7".into(), ..Default::default() })
            .await
            .unwrap();
        let (attacker, last_hour) = (scene.digests.address([203, 0, 113, 7].into()), hours(0).end - 1);
        scene.sample(&fleet(12, hours(3), 6)).await;
        scene.states(&["shadow"]).await;
        assert_eq!(cluster.running.pipeline.content().wanted_by("web-1").unwrap().contents.len(), 1);
        scene.find(9..10).await;

        // The hour of a blocked source does not raise the threshold.
        scene
            .score_hours(vec![ScoredHour {
                version: 1,
                hour: last_hour,
                addresses: 1,
                highest: vec![(attacker, 900_000)],
            }])
            .await;
        scene.score(1, &[(1, 50_000), (2, 40_000)]).await;
        let threshold = scene.states(&["ready"]).await.threshold.unwrap();
        assert_eq!((threshold.score, &*threshold.shown), (55_000, "at most 1 alarm in 3 host-days"));

        let activate = v1::ActivateModelRequest { version: 1 };
        for change in
            [Change::ActivateModel(activate), Change::TrainModel(v1::TrainModelRequest { seed: None })]
        {
            scene
                .owner
                .preview(v1::PreviewRequest { change: Some(change), after: Vec::new() })
                .await
                .unwrap();
        }
        scene
            .until("previews change nothing", |list| {
                list.state == "shadow" && list.versions.len() == 1 && !list.training
            })
            .await;
        scene.owner.activate_model(activate).await.unwrap();
        scene.apply("mode: enforce\nkinds: {model: {mode: enforce}}\nmodels: {false_alarms: 1.5}").await;
        scene
            .until("the threshold follows the budget", |list| {
                list.versions[0].threshold.as_ref().unwrap().score == 40_001
            })
            .await;

        scene.find(10..11).await;
        assert_eq!(alert(&cluster, "model").await, format!("198.18.0.10 is unusual for {WHY}"));
        let explained = scene
            .owner
            .explain(v1::ExplainRequest { what: "198.18.0.10".into(), brief: false })
            .await
            .unwrap()
            .into_inner();
        assert_eq!(explained.decisions, []);
        assert!(explained.notes.iter().any(|it| it.contains(WHY) && it.contains("20 supporting points")));

        scene.find(11..60).await;
        assert!(alert(&cluster, "model_withdrawn").await.contains("the fleet changed"));
        scene.states(&["shadow"]).await;

        fs::remove_dir_all(cluster.data_dir().join("content")).unwrap();
        let cluster = cluster.restart().await;
        scene.owner = cluster.owner().await;
        scene.until("without content nothing is in use", |list| list.state == "learning").await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn the_next_leader_finishes_a_training_on_drift_and_a_worse_version_is_refused() {
        let cluster = Cluster::start().await;
        let (second, _third) =
            (add_coordinator(&cluster, "second").await, add_coordinator(&cluster, "third").await);
        let mut scene = Scene::at(&cluster, &second.running).await;
        scene.apply("models: {activation: auto}").await;
        scene.sample(&fleet(12, hours(3), 6)).await;
        scene.states(&["shadow"]).await;
        scene.score(1, &[(1, 1)]).await;
        scene.states(&["active"]).await;

        let mut changed = fleet(12, hours(0), 1);
        (0..).zip(&mut changed).for_each(|(seed, sample)| sample.window = Behaviour::Upload.window(seed));
        scene.sample(&changed).await;
        scene.until("a training has begun", |list| list.training || list.versions.len() == 2).await;
        let _files = cluster.stop().await;
        let version = scene.states(&["active", "shadow"]).await;
        assert_eq!((version.parent, &*version.cause), (1, "drift"));

        scene.score(2, &[(1, 1_000_000_000)]).await;
        assert!(scene.states(&["active", "refused"]).await.why.contains("finds 0 %"));
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_model_that_cannot_be_stored_is_refused_and_the_status_says_so() {
        let cluster = Cluster::start().await;
        let scene = Scene::at(&cluster, &cluster.running).await;
        let content = cluster.data_dir().join("content");
        fs::remove_dir_all(&content).and_then(|()| fs::write(&content, "no directory")).unwrap();
        scene.sample(&fleet(12, hours(0), 6)).await;
        assert!(scene.states(&["refused"]).await.why.contains("cannot be stored"));
        let status = cluster.owner().await.get_status(v1::GetStatusRequest {}).await.unwrap();
        assert!(format!("{status:?}").contains("models.failing"));
    }
}
