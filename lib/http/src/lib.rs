//! Builds the HTTP clients of all programs.

use reqwest::{ClientBuilder, Url, redirect};
use std::{net::IpAddr, time::Duration};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(15);

/// Returns a builder of clients that follow no redirect, so that no secret reaches another host. `timeout` is that of a
/// whole request.
pub fn builder(
    program: &str,
    tls: rustls::ClientConfig,
    timeout: Duration,
    uses_system_proxy: bool,
) -> ClientBuilder {
    let builder = ClientBuilder::new()
        .user_agent(format!("{program}/{}", env!("CARGO_PKG_VERSION")))
        .tls_backend_preconfigured(tls)
        .http1_only()
        .redirect(redirect::Policy::none())
        .referer(false)
        .connect_timeout(CONNECT_TIMEOUT)
        .timeout(timeout);
    if uses_system_proxy { builder } else { builder.no_proxy() }
}

/// Returns whether a URL is on this host, to which no proxy leads.
#[must_use]
pub fn is_loopback(url: &Url) -> bool {
    let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}
