//! Addresses and failures of targets that do not use HTTP: TCP, with TLS if the address requires it.

pub(crate) use netguard_daemon::stream::{Connection, Connector};

use crate::{
    output::Outcome,
    tls::{TlsConfig, certificate_problem},
};
use anyhow::Context as _;
use reqwest::Url;
use std::{io, time::Duration};

/// Pause before the next attempt at a server that accepts no connection.
pub(crate) const AWAY_PAUSE: Duration = Duration::from_secs(1);

/// The schemes of a protocol, without and with TLS, and their ports.
pub(crate) type Schemes = &'static [(&'static str, u16, bool)];

/// Returns the connector for an address, and the parsed address, which may contain further settings.
///
/// Errors: the address has another scheme, no host or a credential, or a file in the TLS settings cannot be
/// used.
pub(crate) fn connector_for(
    address: &str,
    schemes: Schemes,
    tls: &TlsConfig,
) -> anyhow::Result<(Connector, Url)> {
    anyhow::ensure!(!address.is_empty(), "`url` is missing");
    let url = Url::parse(address).context("`url` is not a URL")?;
    let known = schemes.iter().find(|(scheme, ..)| *scheme == url.scheme());
    let names: Vec<_> = schemes.iter().map(|(scheme, ..)| format!("{scheme}://")).collect();
    let (_, port, has_tls) =
        *known.with_context(|| format!("`url` has to start with {}", names.join(" or ")))?;
    anyhow::ensure!(
        url.username().is_empty() && url.password().is_none(),
        "`url` contains a credential: use the settings `user` and `password_file`"
    );
    let host = url.host_str().unwrap_or_default();
    anyhow::ensure!(!host.is_empty(), "`url` has no host");
    let tls = if has_tls { Some(tls.load()?) } else { None };
    Ok((Connector::new(host, url.port().unwrap_or(port), tls)?, url))
}

/// Returns the outcome for the events that were to be sent over a failed connection.
pub(crate) fn outcome_of_error(error: &io::Error) -> Outcome {
    match certificate_problem(error) {
        Some(problem) => Outcome::Pause(problem),
        None => Outcome::Retry { after: Some(AWAY_PAUSE), why: format!("the connection failed: {error}") },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SCHEMES: Schemes = &[("tcp", 514, false), ("tls", 6514, true)];

    fn connector(address: &str) -> anyhow::Result<Connector> {
        connector_for(address, SCHEMES, &TlsConfig::default()).map(|(connector, _)| connector)
    }

    #[test]
    fn an_address_has_a_scheme_a_host_and_perhaps_a_port() {
        for (address, host, port, has_tls) in [
            ("tcp://log.example", "log.example", 514, false),
            ("tls://log.example", "log.example", 6514, true),
            ("tls://[2001:db8::1]:10514", "2001:db8::1", 10_514, true),
        ] {
            assert_eq!(
                format!("{:?}", connector(address).unwrap()),
                format!("Connector {{ host: {host:?}, port: {port}, tls: {has_tls}, .. }}")
            );
        }
        for (address, expected) in [
            ("", "missing"),
            ("log.example:514", "tcp:// or tls://"),
            ("udp://log.example", "tcp:// or tls://"),
            ("tcp://a:pa55word@log.example", "password_file"),
            ("tcp://", "no host"),
        ] {
            let error = format!("{:#}", connector(address).err().unwrap());
            assert!(error.contains(expected) && !error.contains("pa55word"), "{address}: {error}");
        }
    }
}
