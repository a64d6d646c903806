//! Gives the library's clients for gRPC and HTTP the TLS that NetGuard uses for all foreign servers.

use crate::{
    telemetry::destination::{Destination, Protocol},
    tls::TlsConfig,
};
use anyhow::{Context as _, anyhow};
use http::Uri;
use hyper_util::rt::TokioIo;
use opentelemetry_otlp::{SpanExporter, WithExportConfig as _, WithHttpConfig as _, WithTonicConfig as _};
use opentelemetry_sdk::{
    Resource,
    error::OTelSdkError,
    trace::{SpanData, SpanExporter as _},
};
use rustls::ClientConfig;
use rustls_pki_types::ServerName;
use std::{
    io,
    sync::{Arc, OnceLock},
};
use tokio::{net::TcpStream, runtime::Handle};
use tokio_rustls::TlsConnector;
use tonic::transport::{Channel, Endpoint};
use tower::{BoxError, util::MapErrLayer};

/// Why a connection failed. The library's error for HTTP leaves that out.
type ConnectError = Arc<OnceLock<String>>;

/// A client of a collector, which is used until an export fails.
#[derive(Debug)]
pub(super) struct Client {
    exporter: SpanExporter,
    connect_error: ConnectError,
}

impl Client {
    /// Reads the certificates. Call it outside of the runtime, since the client for HTTP blocks.
    ///
    /// Errors: a file cannot be used.
    pub(super) fn new(
        service: &str,
        destination: &Destination,
        resource: &Resource,
        runtime: &Handle,
    ) -> anyhow::Result<Self> {
        let connect_error = ConnectError::default();
        let mut exporter = match destination.protocol {
            Protocol::Grpc => {
                let _inside = runtime.enter();
                let builder = SpanExporter::builder().with_tonic().with_channel(channel(destination)?);
                builder.with_timeout(destination.timeout).build()?
            }
            Protocol::Http => SpanExporter::builder()
                .with_http()
                .with_http_client(http_client(service, destination, connect_error.clone())?)
                .with_protocol(opentelemetry_otlp::Protocol::HttpBinary)
                .with_endpoint(destination.endpoint.to_string())
                .with_timeout(destination.timeout)
                .build()?,
        };
        exporter.set_resource(resource);
        Ok(Self { exporter, connect_error })
    }

    pub(super) async fn send(&self, batch: Vec<SpanData>) -> anyhow::Result<()> {
        let problem = match self.exporter.export(batch).await {
            Ok(()) => return Ok(()),
            Err(OTelSdkError::InternalFailure(problem)) => problem,
            Err(other) => other.to_string(),
        };
        Err(match self.connect_error.get() {
            Some(cause) => anyhow!("{problem} (a connection failed: {cause})"),
            None => anyhow!(problem),
        })
    }
}

fn tls(destination: &Destination) -> anyhow::Result<ClientConfig> {
    if !destination.uses_tls() {
        return TlsConfig::default().load();
    }
    destination
        .tls
        .load()
        .context("check OTEL_EXPORTER_OTLP_CERTIFICATE, _CLIENT_CERTIFICATE and _CLIENT_KEY")
}

fn channel(destination: &Destination) -> anyhow::Result<Channel> {
    let address = destination.address();
    // With the scheme `https`, tonic would add its own TLS.
    let endpoint = Endpoint::from_shared(format!("http://{address}"))?
        .timeout(destination.timeout)
        .connect_timeout(destination.timeout);
    if !destination.uses_tls() {
        return Ok(endpoint.connect_lazy());
    }
    let origin: Uri = format!("https://{address}").parse()?;
    let name = ServerName::try_from(destination.host().trim_matches(['[', ']']).to_owned())?;
    let mut tls = tls(destination)?;
    tls.alpn_protocols = vec![b"h2".to_vec()];
    let connector = TlsConnector::from(Arc::new(tls));
    let connect = tower::service_fn(move |_: Uri| {
        let (address, name, connector) = (address.clone(), name.clone(), connector.clone());
        async move {
            let stream = TcpStream::connect(address).await?;
            io::Result::Ok(TokioIo::new(connector.connect(name, stream).await?))
        }
    });
    Ok(endpoint.origin(origin).connect_with_connector_lazy(connect))
}

fn http_client(
    service: &str,
    destination: &Destination,
    connect_error: ConnectError,
) -> anyhow::Result<reqwest::blocking::Client> {
    let uses_proxy = !netguard_http::is_loopback(&destination.endpoint.to_string().parse()?);
    let keep_error = MapErrLayer::new(move |error: BoxError| {
        let causes: Vec<_> = anyhow::Chain::new(&*error).map(ToString::to_string).collect();
        connect_error.get_or_init(|| causes.join(": "));
        error
    });
    let builder = netguard_http::builder(service, tls(destination)?, destination.timeout, uses_proxy);
    let builder = reqwest::blocking::ClientBuilder::from(builder.connector_layer(keep_error));
    Ok(builder.timeout(destination.timeout).build()?)
}
