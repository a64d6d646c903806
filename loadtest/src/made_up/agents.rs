//! The sensors and responders of the made-up hosts. They enrol and connect as real ones do, but see no packets and have no firewall.

use super::{
    attacks::Attack,
    decoys,
    places::{BASTION, DATABASES, DNS, HOSTS, WEB, conversation, host_address, host_name, traffic},
    site::DEADLINE,
};
use crate::{
    bench::sensor::now,
    fleet::{admin_client::AdminClient, coordinators::agents_address},
    world::{NETWORK, World, namespace::INTERFACE},
};
use anyhow::{Context, ensure};
use netguard_client::enrolment::enrol_client;
use netguard_core::{
    conversations::ConversationWindow,
    evidence::{EvidenceRecord, MonitoredAddresses},
    identity::Role,
    logs::{LogState, LogStatus},
};
use netguard_daemon::{client, drain::Drain, identity::JoinToken, metrics::DropCounters};
use netguard_evidence::{
    DecoyLink, Producer, SensorLink, UplinkMetrics, UplinkSettings, UplinkUpdate, WatchedInterfaces,
};
use netguard_learn::Batch;
use netguard_ledger::Change;
use netguard_proto::convert::{Delta, SnapshotPart};
use netguard_proto::{
    COORDINATOR_SERVER_NAME,
    v1::{self, responder_service_client::ResponderServiceClient},
};
use netguard_testkit::waiting::Wait;
use std::{net::IpAddr, time::Duration};
use tokio::{
    sync::{mpsc, oneshot, watch},
    time::timeout,
};
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::Channel;

/// The host whose sensor falls silent: db-2.
const SILENT: usize = DATABASES.start + 1;
const QUEUE: usize = 16;

/// The connected agents. Dropping it disconnects them.
pub(super) struct Agents {
    sensors: Vec<mpsc::Sender<UplinkUpdate>>,
    samples: Vec<mpsc::Sender<v1::sensor_message::Of>>,
    /// An uplink ends with its queue.
    _decoy: Option<mpsc::Sender<UplinkUpdate>>,
    all: Drain,
    silent: Drain,
}

impl Agents {
    pub(super) async fn connect(world: &World, admin: &AdminClient) -> anyhow::Result<Self> {
        let coordinator = world.coordinators.first().context("the world has no coordinators")?;
        let (server, route) = (agents_address(coordinator), coordinator.address().to_string());
        let mut agents = Self {
            sensors: Vec::new(),
            samples: Vec::new(),
            _decoy: None,
            all: Drain::new(),
            silent: Drain::new(),
        };
        for host in 0..HOSTS {
            // Each host connects from its own address, which the cluster shows, and by which it limits enrolments.
            let (name, address) = (host_name(host), host_address(host));
            world.control.add_address(address)?;
            world
                .control
                .run("ip", &["route", "replace", &route, "dev", INTERFACE, "src", &address.to_string()])?;
            let directory = |role: Role| world.scratch().join(format!("{name}-{}", role.name()));
            let enrol = async |role: Role| {
                let token: JoinToken = admin.token(role.name(), &name).await?.parse()?;
                enrol_client(&server, token.into(), role, None, &directory(role)).await
            };
            let (sensor, responder) = tokio::try_join!(enrol(Role::Sensor), enrol(Role::Responder))?;
            let sensor = Producer::new(sensor, &directory(Role::Sensor), vec![server.clone()])?;
            let drain = if host == SILENT { &agents.silent } else { &agents.all };
            let (samples, messages) = mpsc::channel(QUEUE);
            let link = SensorLink {
                is_node: watch::Sender::default(),
                standing: watch::Sender::default(),
                learning: watch::Sender::default(),
                paused_until: watch::Sender::default(),
                packet_requests: mpsc::channel(1).0,
                messages,
                settings: Default::default(),
                services: watch::Sender::default(),
            };
            agents.samples.push(samples);
            let updates = start_sensor(sensor, host, Some(link), None, drain).await?;
            agents.sensors.push(updates);
            if host == BASTION {
                let decoy =
                    Producer::new(enrol(Role::Decoy).await?, &directory(Role::Decoy), vec![server.clone()])?;
                let link = DecoyLink {
                    instruction: watch::channel(None).0,
                    report: watch::channel(decoys::report(now())).1,
                };
                agents._decoy = Some(start_sensor(decoy, host, None, Some(link), drain).await?);
            }
            let channel = client::connect(&responder, &server, COORDINATOR_SERVER_NAME).await?;
            agents.all.spawn_until_drain(respond(channel, host));
        }
        world.control.run("ip", &["route", "del", &route])?;
        Ok(agents)
    }

    /// Reports an attack as happening now, and waits until it was judged.
    pub(super) async fn report(&self, attack: &Attack) -> anyhow::Result<()> {
        let at = now();
        for (host, record) in attack.evidence(at) {
            let flows =
                attack.connections().filter(|(attacked, ..)| *attacked == host).map(|(_, port, flows)| {
                    let only = conversation(
                        (attack.source, host_address(host).into(), port),
                        (flows, 2_800),
                        (at, at),
                    );
                    ConversationWindow {
                        start: at,
                        end: at,
                        conversations: vec![only],
                        ..ConversationWindow::default()
                    }
                });
            let (receipt, judged) = oneshot::channel();
            let update = UplinkUpdate {
                at,
                records: vec![record],
                flows,
                receipt: Some(receipt),
                ..UplinkUpdate::default()
            };
            let sensor = self.sensors.get(host).context("no such host")?;
            sensor.send(update).await.ok().context("a sensor has ended")?;
            timeout(DEADLINE, judged)
                .await
                .context("evidence is not acknowledged")?
                .context("evidence was dropped")?;
        }
        Ok(())
    }

    pub(super) async fn report_record(&self, host: usize, record: EvidenceRecord) -> anyhow::Result<()> {
        let update = UplinkUpdate { at: now(), records: vec![record], ..UplinkUpdate::default() };
        self.sensors.get(host).context("no such host")?.send(update).await.ok().context("a sensor has ended")
    }

    pub(super) async fn send_batch(&self, host: usize, batch: Batch) -> anyhow::Result<()> {
        let samples = v1::sensor_message::Of::Samples(v1::Samples { batch: batch.to_bytes() });
        self.samples.get(host).context("no such host")?.send(samples).await.context("a sensor has ended")
    }

    /// Reports the ordinary traffic of this time before now.
    pub(super) async fn report_traffic(&self, length: Duration) {
        let at = now();
        for (host, sensor) in self.sensors.iter().enumerate() {
            let flows = Some(traffic(host, at.saturating_sub(length), at));
            // The silent sensor takes nothing.
            let _ = sensor.send(UplinkUpdate { at, flows, ..UplinkUpdate::default() }).await;
        }
    }

    /// Waits until the coordinator has the traffic of all hosts.
    pub(super) async fn wait_for_traffic(&self, admin: &AdminClient) -> anyhow::Result<()> {
        let request = v1::ListFlowsRequest {
            port: DNS.into(),
            since_seconds: 3_600,
            top: 100,
            ..v1::ListFlowsRequest::default()
        };
        let wait = Wait::at_most(DEADLINE);
        loop {
            let flows = admin.call("flows", |mut client| {
                let request = request.clone();
                async move { client.list_flows(request).await }
            });
            let hosts = flows.await?.conversations.len();
            if hosts >= self.sensors.len() {
                return Ok(());
            }
            ensure!(wait.pause().await, "the coordinator has the traffic of only {hosts} hosts");
        }
    }

    /// Disconnects one sensor, and waits until the coordinator misses it.
    pub(super) async fn silence_one(&self, admin: &AdminClient) -> anyhow::Result<()> {
        self.silent.start();
        let wait = Wait::at_most(DEADLINE);
        while admin.status().await?.sensors_connected as usize >= HOSTS {
            ensure!(wait.pause().await, "the coordinator does not miss the sensor of {}", host_name(SILENT));
        }
        Ok(())
    }
}

impl Drop for Agents {
    fn drop(&mut self) {
        self.all.start();
        self.silent.start();
    }
}

/// Starts the uplink of a sensor or a decoy, and returns its queue once it is connected.
async fn start_sensor(
    producer: Producer,
    host: usize,
    sensor: Option<SensorLink>,
    decoy: Option<DecoyLink>,
    drain: &Drain,
) -> anyhow::Result<mpsc::Sender<UplinkUpdate>> {
    let monitored = MonitoredAddresses {
        addresses: [IpAddr::from(host_address(host))].into(),
        networks: vec![NETWORK.parse()?],
    };
    let (_, watched) =
        watch::channel(WatchedInterfaces { interfaces: vec![INTERFACE.to_owned()], monitored });
    let logs = std::iter::once("journal").chain(WEB.contains(&host).then_some("/var/log/nginx/access.log"));
    let logs = logs.map(|log| LogStatus {
        state: LogState::Read,
        log: log.to_owned(),
        why: String::new(),
        remedy: String::new(),
    });
    let service = |name: &str, port| netguard_proto::v1::ServiceStatus {
        name: name.to_owned(),
        ports: vec![port],
        by_log: true,
        by_packets: port == 22,
        state: netguard_proto::v1::ServiceState::Protected.into(),
        ..Default::default()
    };
    let services =
        std::iter::once(service("sshd", 22)).chain(WEB.contains(&host).then(|| service("nginx", 443)));
    let report =
        netguard_proto::convert::LogReport { logs: logs.collect(), services: services.collect(), pods: None };
    let (_, logs) = watch::channel(report);
    let settings = UplinkSettings {
        sensor,
        retained_bytes: 1 << 20,
        metrics: UplinkMetrics::default(),
        dropped: DropCounters::unregistered(),
        content: None,
        logs: decoy.is_none().then_some(logs),
        honeytokens: None,
        decoy,
    };
    let (updates, received) = mpsc::channel(QUEUE);
    let mut connected = producer.start(received, watched, settings, drain).connected;
    let is_connected =
        timeout(DEADLINE, connected.wait_for(|is| *is)).await.is_ok_and(|waited| waited.is_ok());
    ensure!(is_connected, "the sensor of {} cannot connect", host_name(host));
    Ok(updates)
}

/// Follows the decisions, and reports each as enforced. Some of them stop packets on this host.
async fn respond(channel: Channel, host: usize) -> anyhow::Result<()> {
    let mut client = ResponderServiceClient::new(channel);
    let request = v1::SubscribeRequest {
        version: env!("CARGO_PKG_VERSION").to_owned(),
        backend: "nftables".to_owned(),
        reads: netguard_proto::PUSH_FORMAT,
        ..v1::SubscribeRequest::default()
    };
    let mut pushes = client.subscribe(request).await?.into_inner();
    let (reports, stream) = mpsc::channel(QUEUE);
    let follow = async move {
        let mut entries = 0;
        while let Some(push) = pushes.message().await? {
            let mut stopped = Vec::new();
            let revision = match push.of {
                Some(v1::push::Of::Snapshot(part)) => {
                    let part = SnapshotPart::try_from(part)?;
                    entries += part.entries.len() as u64;
                    part.revision
                }
                Some(v1::push::Of::Digest(digest)) => {
                    entries = digest.count;
                    digest.revision
                }
                Some(v1::push::Of::Delta(delta)) => {
                    let delta = Delta::try_from(delta)?;
                    for change in delta.changes {
                        let Change::Put(entry) = change else { continue };
                        entries += 1;
                        let id = entry.decision.0.to_be_bytes();
                        if (usize::from(id[0]) + host).is_multiple_of(16) {
                            let packets = 20 + u64::from(id[0]) * 3;
                            stopped.push(v1::Stopped {
                                decision_id: id.to_vec(),
                                packets,
                                bytes: packets * 60,
                            });
                        }
                    }
                    delta.revision
                }
                None => continue,
            };
            let at = now().as_micros();
            let report = v1::EnforcementReport {
                effective_revision: revision,
                effective_at: at,
                digest_revision: revision,
                digest_equal: true,
                entries,
                stopped,
                probe: Some(v1::Probe { probed_at: at, met: true, why: String::new() }),
                ..v1::EnforcementReport::default()
            };
            reports.send(report).await?;
        }
        anyhow::Ok(())
    };
    let (followed, reported) = tokio::join!(follow, client.report(ReceiverStream::new(stream)));
    reported?;
    followed
}
