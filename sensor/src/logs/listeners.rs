//! Starts the configured listeners for logs.

use super::{
    config::{LogTlsConfig, LogsConfig},
    listen::SyslogTransport,
    registry::{LogFault, NewLog},
    source::{
        LineSink,
        forward::{self, SharedKey},
        network::Tls,
        syslog,
    },
};
use anyhow::Context as _;
use netguard_daemon::{drain::Drain, server::CertificateFiles};
use netguard_detect::logs::AccessFormat;
use std::{
    fs,
    io::{self, ErrorKind},
    net::SocketAddr,
    path::Path,
};

/// Starts the listeners, which run until `drain` begins, and returns their addresses. A listener that cannot be
/// started is logged and reported as a log that cannot be read.
pub(super) fn start(config: &LogsConfig, sink: &LineSink, drain: &Drain) -> Vec<SocketAddr> {
    let tls = config.tls.as_ref().map(|files| watch_certificate(files, drain)).transpose();
    let tls = tls.map_err(|error| format!("{error:#}"));
    // An error in the certificate affects only the listeners that use TLS.
    let tls_if = |needs_tls: bool| -> anyhow::Result<Option<Tls>> {
        if needs_tls { tls.clone().map_err(anyhow::Error::msg) } else { Ok(None) }
    };
    let mut addresses = Vec::new();
    for on in &config.syslog {
        let started = tls_if(on.transport == SyslogTransport::Tls)
            .and_then(|tls| Ok(syslog::listen(*on, tls, sink, drain)?));
        addresses.extend(or_fault(started, &format!("syslog {on}"), on.address.port(), sink));
    }
    if let Some(on) = config.forward {
        let started = tls_if(on.is_tls).and_then(|tls| {
            let key = config.forward_key.as_deref().map(read_key).transpose()?;
            Ok(forward::listen(on, tls, key, sink, drain)?)
        });
        addresses.extend(or_fault(started, &format!("forward {on}"), on.address.port(), sink));
    }
    addresses
}

fn watch_certificate(files: &LogTlsConfig, drain: &Drain) -> anyhow::Result<Tls> {
    let LogTlsConfig { certificate, key, clients_ca } = files;
    let clients_ca_pem = fs::read_to_string(clients_ca)
        .with_context(|| format!("logs.tls: cannot read {}", clients_ca.display()))?;
    let files = CertificateFiles {
        setting: "logs.tls",
        certificate: certificate.clone(),
        key: key.clone(),
        clients_ca: clients_ca_pem.into(),
    };
    files.watch_for_hosts(drain)
}

fn read_key(path: &Path) -> anyhow::Result<SharedKey> {
    let wrong = || format!("logs.forward_key: cannot use {}", path.display());
    SharedKey::from_file(&fs::read(path).with_context(wrong)?).with_context(wrong)
}

/// Logs and reports a listener that could not be started on this port.
fn or_fault(
    started: anyhow::Result<SocketAddr>,
    name: &str,
    port: u16,
    sink: &LineSink,
) -> Option<SocketAddr> {
    let error = match started {
        Ok(address) => {
            tracing::info!(listener = name, %address, "receives logs");
            return Some(address);
        }
        Err(error) => error,
    };
    let kind = error.downcast_ref::<io::Error>().map(io::Error::kind);
    let remedy = match kind {
        Some(ErrorKind::PermissionDenied) if (1..1_024).contains(&port) => {
            "use a port from 1024 on, such as 5514: the service may not open lower ones"
        }
        Some(ErrorKind::AddrInUse) => {
            "use another port, or stop the program that listens there (`ss -lptun`); then restart the sensor"
        }
        _ => "check `logs` in the configuration, and restart the sensor",
    };
    let why = format!("{error:#}");
    tracing::error!(listener = name, why, remedy, "logs cannot be received");
    let log = sink.register(NewLog { name, program: "", format: AccessFormat::default() });
    log.set_fault(LogFault { why, remedy: remedy.to_owned() });
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::logs::{LogMetrics, Logs};
    use netguard_daemon::metrics::DropCounters;

    #[tokio::test]
    async fn a_listener_that_cannot_start_is_reported_with_advice_and_the_others_run() {
        let (logs, drain) = (Logs::default(), Drain::new());
        let (sink, _lines) = LineSink::new(logs.clone(), LogMetrics::new(DropCounters::unregistered()));
        let other = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let taken = format!("tcp://{}", other.local_addr().unwrap());
        let config = LogsConfig {
            syslog: vec![taken.parse().unwrap(), "udp://127.0.0.1:0".parse().unwrap()],
            ..LogsConfig::off()
        };
        assert_eq!(start(&config, &sink, &drain).len(), 1);
        let fault = logs.reports().into_iter().find_map(|report| report.fault).unwrap();
        assert!(fault.remedy.starts_with("use another port"), "{fault:?}");
        drain.start();
    }
}
