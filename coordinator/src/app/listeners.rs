//! The listeners for bouncers, for other coordinators, and for agents and admins, with the services of each.

use super::{Components, agent_load::AgentLoad};
use crate::{
    api::{
        admin::Admin,
        alerts::AlertApi,
        bouncers::{self, BouncerApi},
        enroll::{EnrolmentService, RefusalLog},
        health, reflection,
    },
    sign_in::SignIn,
};
use netguard_cluster::{
    kubernetes::{Reviewer, client},
    rotation::KeyReceiver,
};
use netguard_daemon::{
    client::Lane,
    drain::Drain,
    metrics::Metrics,
    readiness::Readiness,
    server::{self, Limits, TlsListener},
};
use netguard_kubernetes::login::Signer;
use netguard_proto::{
    MAX_MESSAGE_BYTES,
    methods::public_services,
    v1::{
        admin_service_server::AdminServiceServer, alert_service_server::AlertServiceServer,
        enroll_service_server::EnrollServiceServer, relay_service_server::RelayServiceServer,
        session_service_server::SessionServiceServer,
    },
};
use std::{net::SocketAddr, time::Duration};
use tokio::runtime::Handle;
use tonic::{service::Routes, transport::server::Router};

/// The largest message from a caller without a certificate: a token and two signing requests.
const MAX_ENROL_MESSAGE_BYTES: usize = 64 << 10;
/// The largest message of somebody who signs in: a password, or what the browser kept of a sign-in elsewhere.
const MAX_SIGN_IN_MESSAGE_BYTES: usize = 64 << 10;
/// Time without a message after which an agent of a large fleet gets a ping.
const QUIET_KEEPALIVE: Duration = Duration::from_secs(60);

impl Components<'_> {
    /// Serves decisions to bouncers, if that is configured. Returns the bound address.
    ///
    /// Errors: the address cannot be bound, or a certificate file cannot be read.
    pub(super) async fn serve_bouncers(&self, metrics: &mut Metrics) -> anyhow::Result<Option<SocketAddr>> {
        let Some(address) = self.config.bouncer_listen else { return Ok(None) };
        let (tls, own) = (self.config.bouncer_tls.as_ref(), &self.own.bouncers_tls);
        let listener = bouncers::listen(address, tls, own, self.ring, metrics, self.drain).await?;
        let bound = listener.local_addr()?;
        let last_requests = self.pipeline.agents().bouncers().clone();
        let (consensus, registry) = (self.consensus.clone(), self.access.registry.clone());
        let api = BouncerApi::new(consensus, registry, last_requests, metrics);
        self.drain.spawn(api.serve(listener, self.drain.clone()));
        tracing::info!(bouncers = %bound, "bouncers can read decisions");
        Ok(Some(bound))
    }

    /// Serves other coordinators. The connections of Raft stay on its threads.
    pub(super) fn serve_peers(&self, listener: TlsListener, raft: &Handle) {
        let on_raft_threads = raft.enter();
        let [of_raft, incoming] = server::incoming_apart(listener, self.own.peers_tls.clone(), Lane::Urgent);
        let router = self.access.server().add_service(self.consensus.raft_service());
        self.drain.spawn(serve(router, of_raft, self.drain.clone(), "peers"));
        drop(on_raft_threads);

        let keys = KeyReceiver { consensus: self.consensus.clone(), ring: self.ring.clone() };
        let router = self
            .access
            .server()
            .add_service(self.consensus.raft_service())
            .add_service(self.pipeline.cluster_service())
            .add_service(keys.into_service());
        self.drain.spawn(serve(router, incoming, self.drain.clone(), "peers"));
    }

    /// Serves agents, consoles and admins, and hosts that enrol.
    ///
    /// Errors: the settings of Kubernetes or of the OpenID Connect provider cannot be used.
    pub(super) async fn serve_agents(
        &self,
        listener: TlsListener,
        metrics: &Metrics,
        readiness: &Readiness,
    ) -> anyhow::Result<()> {
        let Self { config, consensus, node, ring, pipeline, access, drain, .. } = *self;
        let trace_url = config.telemetry.trace_url.clone();
        let admin = Admin::new(
            consensus.clone(),
            node.clone(),
            ring.clone(),
            pipeline.clone(),
            config.into(),
            trace_url,
        );
        drain.spawn_until_drain(admin.clone().lead());
        let sign_in = SignIn::new(consensus.clone(), config.sign_in.clone(), access.metrics.clone())?;
        drain.spawn_until_drain(sign_in.clone().record_refused());
        let enrolment = self.enrolment_service(metrics)?;
        let alerts = AlertApi::new(consensus.clone(), node.cluster.clone());
        let health = health::start(public_services(), readiness.clone(), drain).await;
        let routes = reflection::add_to(Routes::new(health), public_services())
            .add_service(pipeline.sensor_service())
            .add_service(pipeline.responder_service())
            .add_service(pipeline.content_service())
            .add_service(pipeline.decision_service())
            .add_service(
                RelayServiceServer::new(admin.relay_api()).max_decoding_message_size(MAX_MESSAGE_BYTES),
            )
            .add_service(AlertServiceServer::new(alerts).max_decoding_message_size(MAX_MESSAGE_BYTES))
            .add_service(
                SessionServiceServer::new(admin.session_api(sign_in))
                    .max_decoding_message_size(MAX_SIGN_IN_MESSAGE_BYTES),
            )
            .add_service(AdminServiceServer::new(admin).max_decoding_message_size(MAX_MESSAGE_BYTES))
            .add_service(
                EnrollServiceServer::new(enrolment).max_decoding_message_size(MAX_ENROL_MESSAGE_BYTES),
            );
        let listener = listener.with_limits(self.agent_limits());
        let [quiet, others] = server::incoming_apart(listener, self.own.agents_tls.clone(), Lane::Quiet);
        let mut with_few_pings = access.server().http2_keepalive_interval(Some(QUIET_KEEPALIVE));
        drain.spawn(serve(with_few_pings.add_routes(routes.clone()), quiet, drain.clone(), "agents"));
        drain.spawn(serve(access.server().add_routes(routes), others, drain.clone(), "agents"));
        let load = AgentLoad {
            consensus: consensus.clone(),
            sessions: access.sessions.clone(),
            components: pipeline.agents().components().clone(),
            dropped: metrics.dropped(),
        };
        drain.spawn_until_drain(load.run());
        Ok(())
    }

    fn agent_limits(&self) -> Limits {
        let (usual, per_address) = (Limits::default(), self.config.per_address.connections.get() as usize);
        Limits {
            max_connections: self.config.memory().connections(),
            max_per_address: per_address,
            max_unknown_per_address: usual.max_unknown_per_address
                * per_address.div_ceil(usual.max_per_address),
            ..usual
        }
    }

    fn enrolment_service(&self, metrics: &Metrics) -> anyhow::Result<EnrolmentService> {
        let (refusals, refusal_log) = RefusalLog::new(metrics.dropped());
        self.drain.spawn_until_drain(refusal_log.run(self.consensus.clone(), self.node.node_id));
        let (consensus, ring, node) = (self.consensus.clone(), self.ring.clone(), self.node.clone());
        let access_metrics = self.access.metrics.clone();
        let service =
            EnrolmentService::new(consensus, ring, node, refusals, self.drain.token(), move |outcome| {
                access_metrics.count_enrolment(outcome);
            });
        let service = match &self.config.kubernetes {
            Some(kubernetes) => {
                let client = client(kubernetes)?;
                let signer = Signer::new(client.clone(), &kubernetes.stateful_set);
                service.with_kubernetes(Reviewer::new(client, kubernetes), signer)
            }
            None => service,
        };
        Ok(service
            .with_attempts_per_address(self.config.per_address.enrolments.get())
            .with_agents(self.pipeline.agents().clone())
            .with_departures(self.departures()))
    }
}

async fn serve<L>(
    router: Router<L>,
    incoming: impl tokio_stream::Stream<Item = std::io::Result<server::TlsStream>> + Unpin,
    drain: Drain,
    listener: &'static str,
) where
    L: tower::Layer<tonic::service::Routes> + Clone,
    L::Service: tower::Service<
            http::Request<tonic::body::Body>,
            Response = http::Response<tonic::body::Body>,
            Error = std::convert::Infallible,
        > + Clone
        + Send
        + 'static,
    <L::Service as tower::Service<http::Request<tonic::body::Body>>>::Future: Send,
{
    if let Err(error) = router.serve_with_incoming_shutdown(incoming, drain.signal()).await {
        tracing::error!(listener, %error, "a listener failed: stopping");
        drain.start();
    }
}
