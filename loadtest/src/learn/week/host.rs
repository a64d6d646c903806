//! A sensor that gets made-up windows in place of packets.

use anyhow::Context as _;
use netguard_coordinator::app::Running;
use netguard_core::{evidence::MonitoredAddresses, identity::Role, net::Prefix};
use netguard_daemon::{drain::Drain, metrics::DropCounters};
use netguard_evidence::{
    EvidenceQueue, Producer, SensorLink, UplinkMetrics, UplinkSettings, WatchedInterfaces, now,
};
use netguard_learn::{
    Digests, Random,
    made_up::{Behaviour, ordinary},
};
use netguard_proto::v1::{LearningInstruction, Samples, sensor_message::Of};
use netguard_sensor::{
    content::{LoadedContent, SensorContent},
    learning::{Models, Scorer},
};
use std::{net::IpAddr, path::Path, time::Duration};
use tokio::{
    sync::{mpsc, watch},
    time::timeout,
};

/// Longer than a training may take.
pub(super) const DEADLINE: Duration = Duration::from_secs(180);
/// The minutes of each hour in which a host is busy enough for a window.
const BUSY_MINUTES: u32 = 15;

pub(super) struct Host {
    pub(super) address: IpAddr,
    number: u8,
    instruction: watch::Receiver<LearningInstruction>,
    content: watch::Receiver<LoadedContent>,
    messages: mpsc::Sender<Of>,
    evidence: EvidenceQueue,
}

impl Host {
    pub(super) async fn start(
        number: u8,
        coordinator: &Running,
        directory: &Path,
        drain: &Drain,
    ) -> anyhow::Result<Self> {
        let (name, address) = (format!("host-{}", number + 1), IpAddr::from([10, 0, 0, number + 11]));
        let (identity, data_dir) =
            (coordinator.local_identity(Role::Sensor, &name).await?, directory.join(&name));
        identity.store(&data_dir.join("identity"))?;
        let (content, content_link) = SensorContent::open(&data_dir).await;
        let ((messages, outgoing), (learning, instruction)) =
            (mpsc::channel(1), watch::channel(LearningInstruction::default()));
        let (evidence, updates) = EvidenceQueue::new(DropCounters::unregistered());
        let settings = UplinkSettings {
            retained_bytes: 1 << 20,
            metrics: UplinkMetrics::default(),
            dropped: DropCounters::unregistered(),
            content: Some(content_link),
            logs: None,
            honeytokens: None,
            decoy: None,
            sensor: Some(SensorLink {
                is_node: watch::Sender::default(),
                standing: watch::Sender::default(),
                learning,
                paused_until: watch::Sender::default(),
                packet_requests: mpsc::channel(1).0,
                messages: outgoing,
                settings: Default::default(),
                services: watch::Sender::default(),
            }),
        };
        let monitored = MonitoredAddresses {
            addresses: [address].into(),
            networks: vec![Prefix::containing(address, 24)],
        };
        let (_, watched) = watch::channel(WatchedInterfaces { interfaces: Vec::new(), monitored });
        let producer =
            Producer::new(identity, &data_dir.join("identity"), vec![coordinator.agents.to_string()])?;
        let (endpoints, loaded) = (producer.endpoints().clone(), content.for_capture());
        let uplink = producer.start(updates, watched, settings, drain);
        drain.spawn_until_drain(content.follow(endpoints, uplink.identity));
        Ok(Self { address, number, instruction, content: loaded, messages, evidence })
    }

    pub(super) async fn wait_for_models(&mut self, are_loaded: fn(&Models) -> bool) -> anyhow::Result<()> {
        let loaded = self.content.wait_for(|content| are_loaded(&content.models));
        timeout(DEADLINE, loaded).await.context("a sensor did not get its model")??;
        Ok(())
    }

    /// Scores a Unix hour and sends its samples. Returns the number of findings.
    pub(super) async fn pass_hour(&mut self, hour: u32, planted: Option<Behaviour>) -> anyhow::Result<usize> {
        let instructed =
            timeout(DEADLINE, self.instruction.wait_for(|instruction| !instruction.key.is_empty()));
        let key = instructed.await.context("a sensor did not get its key")??.key.as_slice().try_into()?;
        let (mut scorer, mut findings) =
            (Scorer::for_fleet(self.content.borrow().models.clone(), Digests::new(key)), 0);
        for minute in hour * 60..hour * 60 + BUSY_MINUTES {
            let mut window = ordinary(self.number.into(), minute);
            if let Some(behaviour) = planted {
                window = behaviour.plant(&window, &mut Random(minute.into()));
            }
            if let Some(mut record) = scorer.score_window(minute, self.address, self.address, true, window) {
                // The judge follows the real clock.
                [record.start, record.end, record.first_packet, record.last_packet] = [now(); 4];
                self.evidence.send(vec![record]).await?;
                findings += 1;
            }
        }
        for batch in scorer.finish() {
            self.messages.send(Of::Samples(Samples { batch: batch.to_bytes() })).await?;
        }
        Ok(findings)
    }
}
