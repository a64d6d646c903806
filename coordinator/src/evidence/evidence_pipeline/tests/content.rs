//! Content for sensors: its bytes on all coordinators, and its trial by canaries.

use super::{
    agents::{Sensor, identified},
    cluster::{Cluster, until},
};
use netguard_core::{
    content::{Bundle, ContentDigest, WEB_PATTERNS},
    identity::Role,
    kind::Kind,
    policy::{CanarySettings, Mode, Policy},
};
use netguard_daemon::blobs::BlobId;
use netguard_ledger::{Command, ContentCommand, ContentState};
use netguard_proto::v1::{
    self, content_service_client::ContentServiceClient, sensor_instruction, sensor_message,
};
use tokio::sync::mpsc;
use tonic::Code;

/// Stores a version on a majority, and adds it to the ledger.
async fn add(cluster: &Cluster, node: u64, bytes: impl AsRef<[u8]>) -> ContentDigest {
    let (bytes, content) = (bytes.as_ref(), cluster.nodes[&node].pipeline.content());
    let (digest, size) = (ContentDigest::of(bytes), bytes.len() as u64);
    content.store().insert(bytes).unwrap();
    content.replicate(digest, size).await.unwrap();
    let (name, content_type) = ("shop".into(), WEB_PATTERNS.into());
    let add = ContentCommand::Add { name, content_type, digest, size };
    cluster.commit(node, Command::Content(add)).await.outcome.unwrap();
    digest
}

/// Reads a version from a coordinator as a sensor does, from an offset on.
async fn read(cluster: &Cluster, node: u64, digest: ContentDigest, offset: u64) -> Result<Vec<u8>, Code> {
    let request = v1::ReadContentRequest { sha256: digest.0.to_vec(), offset, damaged: false };
    let mut client = ContentServiceClient::new(cluster.channel(node));
    let parts =
        client.read_content(identified(request, "sensor/s1")).await.map_err(|status| status.code())?;
    let (mut parts, mut bytes) = (parts.into_inner(), Vec::new());
    while let Some(part) = parts.message().await.map_err(|status| status.code())? {
        bytes.extend(part.data);
    }
    Ok(bytes)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_coordinator_gets_the_bytes_also_after_it_was_away_or_lost_them() {
    let cluster = Cluster::of_three().await;
    // Longer than one part.
    let first = "patterns ".repeat(60_000);
    let digest = add(&cluster, 1, &first).await;
    for node in [1, 2, 3] {
        // Two coordinators are enough for the command, so the third one may get both later.
        until("the bytes are here", async || {
            (read(&cluster, node, digest, 0).await.ok()? == first.as_bytes()).then_some(())
        })
        .await;
        assert_eq!(read(&cluster, node, digest, 500_000).await.unwrap(), &first.as_bytes()[500_000..]);
    }
    assert_eq!(read(&cluster, 1, ContentDigest::of(b"other"), 0).await, Err(Code::NotFound));

    cluster.links.isolate(3);
    let second = add(&cluster, 1, "the second version").await;
    assert_eq!(read(&cluster, 3, second, 0).await, Err(Code::NotFound));
    cluster.links.clear_faults();
    until("the second version arrives", async || {
        (read(&cluster, 3, second, 0).await.ok()? == b"the second version").then_some(())
    })
    .await;

    let file = cluster.data_dir(3).join("content").join(digest.to_string());
    let mut damaged = std::fs::read(&file).unwrap();
    damaged[400_000] ^= 1;
    std::fs::write(&file, damaged).unwrap();
    cluster.nodes[&3].pipeline.content().store().suspect(BlobId(digest.0));
    until("the damaged file is replaced", async || {
        (read(&cluster, 3, digest, 0).await.ok()? == first.as_bytes()).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_judges_know_the_rules_of_the_packs_in_use() {
    const PACK: &str = "
rules: [{ id: old, description: Requests to the old shop., threshold: 3, window_seconds: 60 }]
patterns: [{ name: old, kind: shop/old, path: { starts_with: /old/ } }]
";
    let cluster = Cluster::of_three().await;
    let mut bundle = Bundle::default();
    bundle.insert("shop.yaml", PACK.into()).unwrap();
    add(&cluster, 1, bundle.to_bytes()).await;
    let rule = Kind::from_name("shop/old");
    for node in [1, 2, 3] {
        until("the judge knows the rule", async || {
            cluster.nodes[&node].pipeline.rules().get(rule).map(|rule| assert_eq!(rule.threshold, 3))
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bytes_without_a_majority_are_not_safe() {
    let mut cluster = Cluster::with_quick_failover().await;
    cluster.kill(2).await;
    cluster.kill(3).await;
    let mut members = cluster.nodes[&1].consensus.cluster();
    members.wait_for(|members| members.live == [1]).await.unwrap();
    let content = cluster.nodes[&1].pipeline.content();
    content.store().insert(b"alone").unwrap();
    let error = content.replicate(ContentDigest::of(b"alone"), 5).await.unwrap_err();
    assert!(error.to_string().contains("only 1 of the 2"), "{error}");
}

impl Sensor {
    /// Waits until the sensor is to use this version, where 0 stands for none.
    async fn until_wanted(&mut self, version: u64) {
        loop {
            if let Some(sensor_instruction::Of::Content(wanted)) = self.next().await.unwrap()
                && wanted.contents.first().map_or(0, |content| content.version) == version
            {
                return;
            }
        }
    }

    async fn report_content(&self, version: u64, wanted: u64, problem: &str) {
        let (name, used_for) = ("shop".to_owned(), 3_600_000_000);
        let used = v1::UsedContent { name, version, used_for, wanted, problem: problem.into() };
        let of = Some(sensor_message::Of::Content(v1::ContentReport { contents: vec![used] }));
        self.sender.send(v1::SensorMessage { of }).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stream_ends_after_its_sensor_has_sent_everything() {
    let cluster = Cluster::of_three().await;
    let mut sensor = Sensor::connect(&cluster, 1, "s1").await;
    sensor.until_wanted(0).await;
    // Without its only sender, the sensor's half of the stream ends.
    sensor.sender = mpsc::channel(1).0;
    while sensor.next().await.unwrap().is_some() {}
}

/// Waits until the leader has chosen the canary of a version.
async fn canary_of(cluster: &Cluster, version: u64) -> usize {
    until("a canary is chosen", async || {
        let ledger = cluster.nodes[&1].consensus.ledger();
        let item = ledger.content("shop")?;
        let canary = item.canary().filter(|tried| tried.number == version).and(item.canaries.first())?;
        canary.strip_prefix('s')?.parse().ok()
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_version_is_given_to_all_sensors_after_its_canary_used_it_and_withdrawn_if_that_cannot() {
    let cluster = Cluster::of_three().await;
    let canary = CanarySettings { hold_seconds: 1, ..CanarySettings::default() };
    let policy = Box::new(Policy { mode: Mode::Enforce, canary, ..Policy::default() });
    cluster.commit(1, Command::PolicyApply { policy, base_version: 0 }).await.outcome.unwrap();
    let mut sensors = Vec::new();
    for n in 0..2 {
        let id = format!("s{n}");
        cluster.enrol_as(Role::Sensor, &id).await;
        let mut sensor = Sensor::connect(&cluster, n + 1, &id).await;
        sensor.until_wanted(0).await;
        sensors.push(sensor);
    }
    add(&cluster, 1, "one").await;
    let first = canary_of(&cluster, 1).await;
    sensors[first].until_wanted(1).await;
    sensors[first].report_content(1, 1, "").await;
    sensors[1 - first].until_wanted(1).await;

    add(&cluster, 2, "two").await;
    let second = canary_of(&cluster, 2).await;
    sensors[second].until_wanted(2).await;
    sensors[second].report_content(1, 2, "line 3: unknown kind").await;
    sensors[second].until_wanted(1).await;
    // The coordinator that sent the instruction has applied the command.
    let ledger = cluster.nodes[&(u64::try_from(second).unwrap() + 1)].consensus.ledger();
    let withdrawn = ledger.content("shop").unwrap().version(2).unwrap();
    let why = format!("s{second}: line 3: unknown kind");
    assert_eq!((withdrawn.state, &withdrawn.why), (ContentState::Withdrawn, &why));
}
