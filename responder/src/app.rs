//! Assembles the responder: the only file that knows all its components.

use crate::{
    access::{Access, Kernel, LockOuts},
    backend::{
        AccessFirewall, Backend, Ebpf, Firewall, Firewalld, Iptables, Memory, Nftables, Persistent,
        Treatment, Ufw,
    },
    choice::{self, Choice},
    clock::now,
    config::{BackendKind, ResponderConfig},
    connections::{self, KnownPeersFile},
    credentials::Credentials,
    decoys::DecoySockets,
    emergency_stop::{EmergencyStop, Guarded},
    enforcer::Enforcer,
    forward_auth::{self, ForwardAuth, ForwardAuthConfig, ForwardAuthMetrics},
    host::Host,
    local,
    metrics::ResponderMetrics,
    nginx_check::NginxCheck,
    nginx_without_lua::NginxWithoutLua,
    service::{CommitConfirm, Inputs, Local, Service, Status, StoredServices, is_recoverable},
    subscription::{FromCluster, PUSH_QUEUE, ResumePoint, Subscription},
};
use anyhow::Context as _;
use netguard_client::{
    endpoints::Endpoints, enrolment::keep_renewed, known_coordinators::KnownCoordinators,
    leaving::leave_on_stop,
};
use netguard_core::known_peers::KnownPeers;
use netguard_daemon::{
    BoxFuture,
    drain::Drain,
    host::Files,
    identity::IdentityDir,
    metrics::{self, CertificateTimeLeft, DataDirectory},
    readiness::Readiness,
};
use std::net::SocketAddr;
use tokio::sync::{mpsc, watch};

/// A running responder.
#[derive(Debug)]
pub struct Running {
    /// Address of the listener for metrics and health checks.
    pub metrics: SocketAddr,
    /// Address of the listener for reverse proxies, if it is enabled.
    pub forward_auth: Option<SocketAddr>,
    pub ready: Readiness,
    pub status: watch::Receiver<Status>,
}

/// Starts the responder with the configured backend.
///
/// Errors: what is missing (identity, privilege, `nft`) or already in use (an address), with advice for the
/// operator.
pub fn run(mut config: ResponderConfig, drain: Drain) -> BoxFuture<'static, anyhow::Result<Running>> {
    Box::pin(async move {
        // Values of the configuration become part of rules, so they are checked first.
        config.check_rules()?;
        config.backend = select_backend(config.backend).await;
        // In `netguard run`, the decoy has the same user as the responder.
        if !config.beside_coordinator {
            config.decoys.remove_real_services(&Files::with_root("/"));
        }
        let firewall = create_backend(&config);
        let clean_up = crate::former_backend::remove_rules(config.backend, config.data_dir.clone());
        let running = run_with(firewall, config, drain.clone()).await?;
        let ready = running.ready.clone();
        // The former rules keep blocking until this backend has the decisions.
        drain.spawn_until_drain(async move {
            ready.ready().await;
            clean_up.await;
        });
        Ok(running)
    })
}

/// Puts the blocks that this host has stored back into its firewall, as a responder does at its start.
///
/// Errors: this host cannot enforce decisions.
pub fn restore_blocks(mut config: ResponderConfig) -> BoxFuture<'static, anyhow::Result<()>> {
    Box::pin(async move {
        config.check_rules()?;
        config.backend = select_backend(config.backend).await;
        let known_peers_file = KnownPeersFile::in_directory(&config.data_dir);
        let mut enforcer = create_enforcer(
            create_backend(&config),
            &config,
            &known_peers_file,
            &ResponderMetrics::default(),
        );
        enforcer.backend_mut().set_services(StoredServices::read(&config.data_dir).current());
        repair_firewall(&mut enforcer, &config).await
    })
}

fn treatment(config: &ResponderConfig) -> Treatment {
    let mut decoys = config.decoys.open();
    decoys.extend(crate::agent_ports::of_this_host(&config.coordinators));
    Treatment { decoys, ..config.blocked.clone() }
}

/// Creates the configured backend.
pub(crate) fn create_backend(config: &ResponderConfig) -> Firewall {
    let treatment = treatment(config);
    let state_dir = &config.data_dir;
    match config.backend {
        BackendKind::Auto | BackendKind::Nftables => {
            Firewall::StoredNftables(Box::new(Persistent::new(Nftables::new(treatment), state_dir)))
        }
        BackendKind::Iptables => {
            Firewall::StoredIptables(Box::new(Persistent::new(Iptables::new(treatment), state_dir)))
        }
        BackendKind::Firewalld => Firewall::Firewalld(Box::new(Firewalld::new(treatment, state_dir))),
        BackendKind::Ufw => Firewall::Ufw(Box::new(Ufw::new(treatment, state_dir))),
        BackendKind::Memory if config.forward_auth.is_some() => {
            Firewall::StoredMemory(Box::new(Persistent::new(Memory::default(), state_dir)))
        }
        BackendKind::Memory => Firewall::Memory(Box::default()),
    }
}

/// Returns the configured backend, or for `auto` the one that fits this host.
pub(crate) async fn select_backend(configured: BackendKind) -> BackendKind {
    if configured != BackendKind::Auto {
        return configured;
    }
    let Choice { kind, why } = choice::choose(&choice::detect().await);
    tracing::info!(backend = kind.name(), why, "selected the firewall");
    kind
}

/// Starts the responder with a backend of the caller's choice.
pub async fn run_with<B: Backend + 'static>(
    backend: B,
    config: ResponderConfig,
    drain: Drain,
) -> anyhow::Result<Running> {
    config.check_rules()?;
    let directory = config.data_dir.join("identity");
    let credentials = Credentials::read(&config)?;

    let mut shown = metrics::Metrics::new("netguard-responder", env!("CARGO_PKG_VERSION"));
    let responder_metrics = ResponderMetrics::default();
    responder_metrics.register(&mut shown.registry);
    let dropped = shown.dropped();
    // The listener starts before there are any decisions. Until then it lets every client pass, and says so
    // in its answers.
    let (forward_auth, proxy_listener) = match config.forward_auth.clone() {
        Some(settings) => {
            let (answers, address) = start_forward_auth(settings, &config, &mut shown, &drain).await?;
            (Some(answers), Some(address))
        }
        None => (None, None),
    };

    let backend_name = backend.name();
    let known_peers_file = KnownPeersFile::in_directory(&config.data_dir);
    let backend = Ebpf::new(backend, config.ebpf, treatment(&config), config.accept_bypass.clone());
    let mut enforcer = create_enforcer(backend, &config, &known_peers_file, &responder_metrics);
    if let Some(holder) = IdentityDir::at(&directory).holder() {
        enforcer.mirror.set_own_name(&holder.id);
    }
    let access = start_access(&config, backend_name, forward_auth.clone(), &drain);
    if let Some(forward_auth) = forward_auth.clone() {
        enforcer = enforcer.with_forward_auth(forward_auth);
    }
    let services = StoredServices::read(&config.data_dir);
    enforcer.backend_mut().set_services(services.current());
    repair_firewall(&mut enforcer, &config).await?;

    shown.registry.register_collector(DataDirectory::at(&config.data_dir));

    let ready = Readiness::new();
    let (to_enforcer, from_cluster) = mpsc::channel(PUSH_QUEUE);
    let (resume_sender, resume) = watch::channel(ResumePoint::default());
    let subscription = match credentials {
        Credentials::Usable { identity, endpoints } => {
            let identity = keep_renewed(*identity, &directory, Endpoints::clone(&endpoints), drain.token());
            drain.spawn(leave_on_stop(&endpoints, drain.token()));
            shown.registry.register_collector(CertificateTimeLeft::of([identity.clone()]));
            Some(Subscription {
                callers: Some(crate::callers::Link::start(&config, &drain)),
                challenge: config.forward_auth.as_ref().map(|it| it.challenge),
                endpoints: *endpoints,
                identity,
                backend: backend_name,
                resume,
                to_enforcer,
            })
        }
        Credentials::Unusable(why) => {
            tracing::error!("{why}");
            // The service ends when nothing can send to it any more.
            drain.spawn_until_drain(async move { to_enforcer.closed().await });
            None
        }
    };
    let known_coordinators = match &subscription {
        Some(subscription) => subscription.endpoints.known().clone(),
        None => KnownCoordinators::beside_identity(&directory),
    };
    let (to_service, calls) = mpsc::channel(1);
    drain.spawn_until_drain(local::serve(config.data_dir.clone(), to_service));
    let local = Local {
        calls: Some(calls),
        file: Some(config.data_dir.join(local::NOTES_FILE)),
        emergency_stop: Some(EmergencyStop::new(config.run_dir.clone(), config.data_dir.clone())),
        identity: subscription.as_ref().map(|subscription| subscription.identity.clone()),
        is_copy: !config.beside_coordinator && netguard_client::machine::is_copy(&directory),
    };
    let settings = CommitConfirm::from_config(&config).with_known_coordinators(known_coordinators.clone());
    let inputs = read_host(&config, known_coordinators, forward_auth, from_cluster, &drain).await;
    let management = inputs.host.borrow().management_peers.clone();
    let ebpf = crate::backend::Layer::inner_mut(enforcer.backend_mut());
    // A dry run has no rules that packets could bypass.
    if backend_name != BackendKind::Memory.name() && ebpf.start(management).await {
        repair_firewall(&mut enforcer, &config).await?;
    }
    let blocker = ready.block("first snapshot");
    let service = Service::new(enforcer, inputs, resume_sender, responder_metrics, dropped, blocker)
        .with_commit_confirm(settings)
        .with_local(local)
        .with_access(access, &config.data_dir)
        .with_cluster_time(!config.beside_coordinator)
        .with_stored_decisions(&config.data_dir)
        .with_services(services)
        .with_known_peers_file(known_peers_file);
    let status = service.status.subscribe();
    if let Some(subscription) = subscription {
        drain.spawn_until_drain(subscription.run());
    }
    drain.spawn(service.run(drain.clone()));
    let metrics = metrics::serve_until(config.metrics, shown.into_shared(), ready.clone(), drain.signal())
        .await
        .with_context(|| format!("metrics on {}", config.metrics))?;
    tracing::info!(backend = backend_name, %metrics, forward_auth = ?proxy_listener, "the responder is running");
    Ok(Running { metrics, forward_auth: proxy_listener, ready, status })
}

fn start_access(
    config: &ResponderConfig,
    backend: &str,
    forward_auth: Option<ForwardAuth>,
    drain: &Drain,
) -> Access {
    let kernel = AccessFirewall::beside(config.backend)
        .filter(|_| backend != BackendKind::Memory.name())
        .map(|firewall| {
            let (kernel, task) =
                Kernel::new(firewall, EmergencyStop::new(config.run_dir.clone(), config.data_dir.clone()));
            drain.spawn_until_drain(task);
            kernel
        });
    let open_ports = crate::agent_ports::of_this_host(&config.coordinators).map(|it| it.port).collect();
    Access::new(kernel, forward_auth, LockOuts::in_directory(&config.data_dir), open_ports)
}

/// Creates the enforcer, which obeys the emergency stop and protects the peers that this host knows.
fn create_enforcer<B: Backend>(
    backend: B,
    config: &ResponderConfig,
    known_peers_file: &KnownPeersFile,
    metrics: &ResponderMetrics,
) -> Enforcer<Guarded<B>> {
    let switch = EmergencyStop::new(config.run_dir.clone(), config.data_dir.clone());
    let mut enforcer = Enforcer::new(Guarded::new(backend, switch), metrics.clone());
    let mut known_peers = KnownPeers::with_min_connection_age(config.known_peer_after.0);
    known_peers.restore(now(), known_peers_file.load());
    enforcer.peer_protection.peers = known_peers;
    enforcer
}

/// Repairs our part of the firewall. It may hold blocks from before an address was added to `never_block`.
///
/// Errors: this host cannot enforce decisions, and will not be able to without an operator.
async fn repair_firewall<B: Backend>(
    enforcer: &mut Enforcer<B>,
    config: &ResponderConfig,
) -> anyhow::Result<()> {
    let repair = async {
        for what in enforcer.survey(now()).await? {
            tracing::info!(what, "repaired at start");
        }
        enforcer.release(&config.never_block, now()).await
    };
    match repair.await {
        Ok(()) => Ok(()),
        Err(error) if is_recoverable(&error) => {
            tracing::warn!(%error, "nothing is enforced yet");
            Ok(())
        }
        Err(error) => Err(error)
            .context("this host cannot enforce decisions; run `netguard responder preflight` for details"),
    }
}

/// Reads what must be protected on this host, and starts to follow its changes and connections. The list is
/// complete before anything is blocked.
async fn read_host(
    config: &ResponderConfig,
    known_coordinators: KnownCoordinators,
    forward_auth: Option<ForwardAuth>,
    from_cluster: mpsc::Receiver<FromCluster>,
    drain: &Drain,
) -> Inputs {
    let decoys = DecoySockets::new(&config.decoys.endpoints, &Files::with_root("/"));
    let ForwardAuthConfig { nginx_config, nginx_containers, .. } =
        config.forward_auth.clone().unwrap_or_default();
    let without_lua = forward_auth
        .clone()
        .map(|answers| NginxWithoutLua::new(config.run_dir.clone(), nginx_containers, answers));
    let nginx = NginxCheck::new(nginx_config, forward_auth.clone()).with_files(without_lua);
    // Without TLS, only proxies of this host can query.
    let is_local =
        config.forward_auth.as_ref().is_some_and(|it| it.tls.is_none() || it.listen.ip().is_loopback());
    if let Some(answers) = forward_auth.clone().filter(|_| is_local) {
        drain.spawn_until_drain(crate::forward_auth::visit_silent_sites(answers, decoys.clone()));
    }
    let mut host = Host::new(config.never_block.clone(), config.coordinators.clone())
        .with_known_coordinators(known_coordinators)
        .with_decoys(decoys.clone())
        .with_nginx(Some(nginx))
        .with_forward_auth(forward_auth)
        .with_management(config.management.clone());
    let (list, host_view) = watch::channel(host.read().await);
    drain.spawn_until_drain(host.watch(list));
    let (sampling, samples) = connections::start_sampling(decoys);
    drain.spawn_until_drain(sampling);
    Inputs { host: host_view, from_cluster, samples }
}

/// Starts the listener for reverse proxies. Returns it with its address.
async fn start_forward_auth(
    config: ForwardAuthConfig,
    responder: &ResponderConfig,
    shown: &mut metrics::Metrics,
    drain: &Drain,
) -> anyhow::Result<(ForwardAuth, SocketAddr)> {
    let (answers, counted) = (ForwardAuth::new(), ForwardAuthMetrics::default());
    counted.register(&answers, &mut shown.registry);
    let switch = EmergencyStop::new(responder.run_dir.clone(), responder.data_dir.clone());
    // Only TLS needs the authority, and reports it if that is missing.
    let ca = &std::fs::read_to_string(IdentityDir::at(responder.data_dir.join("identity")).ca())
        .unwrap_or_default();
    let dropped = shown.dropped();
    let config = ForwardAuthConfig {
        sensor_socket: netguard_core::screening::socket_name(&responder.data_dir),
        ..config
    };
    let address =
        forward_auth::listen(answers.clone(), config, ca, switch, counted, dropped, drain.clone()).await?;
    Ok((answers, address))
}
