//! Assembles the console: the only file that knows all its components.

use crate::{
    assistant::Assistant,
    budget::Budgets,
    cluster::Cluster,
    config::ConsoleConfig,
    live::Changes,
    metrics::ConsoleMetrics,
    routes::router,
    server::{self, STAGE},
    state::Console,
    tls,
};
use anyhow::Context as _;
use netguard_client::{endpoints::Endpoints, enrolment::keep_renewed};
use netguard_daemon::{
    BoxFuture,
    drain::Drain,
    identity::Identity,
    metrics::{self, CertificateTimeLeft},
    readiness::Readiness,
    server::http,
};
use std::{
    net::{SocketAddr, TcpListener},
    sync::Arc,
};

/// A running console.
#[derive(Debug)]
pub struct Running {
    /// Address of the listener for people and programs.
    pub address: SocketAddr,
    /// The address that people open. Empty if it is not known.
    pub url: String,
    /// Address of the listener for metrics and health checks.
    pub metrics: SocketAddr,
    pub ready: Readiness,
}

/// Starts the console. It uses `socket` if another program has opened its port already.
///
/// Errors: what is missing or already in use, with advice for the operator.
pub fn run(
    config: ConsoleConfig,
    socket: Option<TcpListener>,
    drain: Drain,
) -> BoxFuture<'static, anyhow::Result<Running>> {
    Box::pin(async move {
        config.check()?;
        let directory = config.data_dir.join("identity");
        let endpoints = Endpoints::new(config.coordinators.clone())?.remembering(&directory);
        let identity = Identity::load(&directory)
            .context("this host is not enrolled: run `netguard console enroll --server HOST:7443`")?;
        let identity = keep_renewed(identity, &directory, endpoints.clone(), drain.token());

        let mut shown = metrics::Metrics::new("netguard-console", env!("CARGO_PKG_VERSION"));
        let console_metrics = ConsoleMetrics::default();
        console_metrics.register(&mut shown.registry);
        shown.registry.register_collector(CertificateTimeLeft::of([identity.clone()]));
        let dropped = shown.dropped();

        let listen = socket.as_ref().map_or(Ok(config.listen), TcpListener::local_addr)?;
        let tls = tls::listener_config(&config, listen, &drain)?;
        let scheme = if tls.is_some() { "https" } else { "http" };
        let listener = match socket {
            Some(socket) => http::serve_socket(socket, tls, STAGE, dropped.clone())?,
            None => http::bind(listen, tls, STAGE, dropped.clone()).await?,
        };
        let address = listener.local_addr()?;
        let url = match &config.public_url {
            Some(url) => url.trim_end_matches('/').to_owned(),
            None if address.ip().is_unspecified() => String::new(),
            None => format!("{scheme}://{address}"),
        };

        let assistant = config.assistant.as_ref().map(Assistant::new).transpose()?;
        let (ready, metrics_address) = (Readiness::new(), config.metrics);
        let console = Console {
            cluster: Cluster::new(endpoints, identity),
            config: Arc::new(config),
            public_url: url.as_str().into(),
            changes: Changes::new(console_metrics.live_pages.clone()),
            metrics: console_metrics,
            budgets: Budgets::default(),
            stop: drain.token(),
        };
        let following = console.changes.clone().follow(
            console.cluster.clone(),
            console.public_url.clone(),
            ready.block("coordinator"),
        );
        drain.spawn_until_drain(following);
        let routes = router(console.clone(), assistant);
        drain.spawn(server::serve(listener, (console, routes), dropped, drain.clone()));
        let metrics =
            metrics::serve_until(metrics_address, shown.into_shared(), ready.clone(), drain.signal())
                .await
                .with_context(|| format!("metrics on {metrics_address}"))?;
        tracing::info!(%address, %metrics, "the console is running");
        Ok(Running { address, url, metrics, ready })
    })
}
