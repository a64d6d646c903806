//! Forward authentication over HTTP, for nginx, Traefik, Caddy, Envoy's HTTP service, and other proxies that
//! evaluate the status.

use super::{
    Answer, ForwardAuth, ForwardAuthConfig, ForwardAuthMetrics, OnError, screening, websites::Querier,
};
use crate::clock::now;
use http::{HeaderName, HeaderValue, Method, Response, StatusCode, header, request::Parts};
use netguard_access::{Proxy, nginx::USUAL_FILE};
use netguard_challenge::Request as Visit;
use netguard_core::forward_auth::{ClientAddressError, client_behind};
use netguard_daemon::server::http::{Body, typed_response};
use std::{borrow::Cow, net::IpAddr, path::Path, sync::Arc, time::Instant};

const ANSWER: HeaderName = HeaderName::from_static("x-netguard-answer");
const DECISION: HeaderName = HeaderName::from_static("x-netguard-decision");
/// The body again, for nginx, which passes on only headers.
const PAGE: HeaderName = HeaderName::from_static("x-netguard-page");
const HOST: HeaderName = HeaderName::from_static("x-forwarded-host");
const WHY: HeaderName = HeaderName::from_static("x-netguard-why");

/// Path for nginx, which understands only 2xx, 401 and 403 and treats every other status as an error. On this
/// path, every refusal has the status 403.
const NGINX: &str = "/nginx";
/// Path of nginx's hook, which gets the same answers as other proxies.
const NGINX_LUA: &str = "/nginx-lua";

/// Answers requests of proxies, whatever protocol they use.
#[derive(Debug, Clone)]
pub(super) struct Responder {
    pub(super) forward_auth: ForwardAuth,
    pub(super) config: Arc<ForwardAuthConfig>,
    pub(super) metrics: ForwardAuthMetrics,
}

/// The address that follows those in the header.
#[derive(Debug, Clone, Copy)]
pub(super) enum LastHop {
    /// The proxy that queries.
    Querier(IpAddr),
    /// The peer of an Envoy that may query. It is the client if the header names none.
    ClientOfEnvoy(IpAddr),
}

impl Responder {
    /// Decides about a request that a proxy received, with the values of the header that names the client.
    pub(super) async fn decide<'a>(
        &self,
        last_hop: LastHop,
        values: impl DoubleEndedIterator<Item = &'a [u8]>,
        (visit, fetch_site): (&Visit<'_>, &str),
        querier: Querier,
    ) -> Answer {
        let began = Instant::now();
        let (web, now) = (self.forward_auth.web(), now());
        let (peer, own_proxy, unnamed) = match last_hop {
            LastHop::Querier(peer) => (peer, Some(peer.to_canonical()), None),
            LastHop::ClientOfEnvoy(peer) => (peer, None, Some(peer)),
        };
        // A front may name clients, but only through one of our own proxies.
        let is_proxy = |address| {
            self.config.trusts(address)
                || querier != Querier::Untrusted
                    && (own_proxy == Some(address) || web.access().fronts.contains(address))
        };
        let client = match client_behind(peer, values, is_proxy) {
            Err(ClientAddressError::Missing) => unnamed.ok_or(ClientAddressError::Missing),
            client => client,
        };
        let answer = match client {
            Ok(client) => {
                web.websites().record(visit, querier, now);
                let answer = web.decide(self.forward_auth.decide(client, now), client, visit, now);
                self.screen(answer, client, visit, fetch_site).await
            }
            Err(why) => Answer::Unreadable { why, passes: self.config.on_error == OnError::Pass },
        };
        self.metrics.answered(&answer, began.elapsed());
        answer
    }

    /// Refuses a probe that would pass. The sensor is queried in every mode, since it learns what foreign pages cause.
    async fn screen(&self, answer: Answer, client: IpAddr, visit: &Visit<'_>, fetch_site: &str) -> Answer {
        if matches!(answer, Answer::Pass | Answer::Slowed { .. })
            && !visit.target.is_empty()
            && let Some(query) = screening::query_about(client, visit, fetch_site)
            && screening::is_refused(&self.config.sensor_socket, &query).await
            && self.forward_auth.web().screens(client)
        {
            return Answer::Probe;
        }
        answer
    }

    pub(super) async fn answer_http(&self, request: &Parts, peer: IpAddr) -> Response<Body> {
        // Proxies always name a client, so no visitor can cause this.
        let is_own = self.config.trusts(peer) && !request.headers.contains_key(&self.config.header);
        if is_own && request.method == Method::DELETE && request.uri.path() == Proxy::CHECK_PATH {
            self.forward_auth.web().websites().forget();
            return response_for(&Answer::Pass, false);
        }
        let named = request.headers.get_all(&self.config.header);
        let values: Vec<&[u8]> = named.iter().map(HeaderValue::as_bytes).collect();
        let texts = [
            "x-forwarded-host",
            "x-forwarded-method",
            "x-forwarded-uri",
            "user-agent",
            "accept",
            "accept-language",
            "cookie",
            "sec-fetch-site",
        ]
        .map(|name| joined(request.headers.get_all(name).iter().map(HeaderValue::as_bytes)));
        let [host, method, target, agent, accept, languages, cookies, fetch_site] = &texts;
        let visit = Visit { host, method, target, agent, accept, languages, cookies };
        let is_auth_request = request.uri.path() == NGINX;
        let answer = self
            .decide(
                LastHop::Querier(peer),
                values.into_iter(),
                (&if self.config.may_query(peer) { visit } else { Visit::default() }, fetch_site),
                querier(&self.config, request.uri.path(), peer),
            )
            .await;
        if is_auth_request && self.config.may_query(peer) {
            self.forward_auth.record_nginx();
        }
        let mut response = response_for(&answer, is_auth_request);
        // Traefik removes this header before it queries, and takes it back from here for the site.
        if let Some(host) = request.headers.get(HOST).filter(|_| answer.passes() && !is_auth_request) {
            response.headers_mut().insert(HOST, host.clone());
        }
        response
    }
}

/// The lines with `auth_request` always need their files checked. The hook does not, so one in a container or on
/// another host has nothing to do with this host's files, unless the settings name them.
fn querier(config: &ForwardAuthConfig, path: &str, peer: IpAddr) -> Querier {
    let peer = peer.to_canonical();
    let is_on_this_host = peer.is_loopback() || peer == config.listen.ip();
    match path {
        _ if !config.may_query(peer) => Querier::Untrusted,
        NGINX => Querier::CheckedNginx,
        NGINX_LUA if is_on_this_host || config.nginx_config != Path::new(USUAL_FILE) => Querier::CheckedNginx,
        _ => Querier::Other,
    }
}

/// Joins the values of a header, as HTTP/2 requires for cookies.
pub(super) fn joined<'a>(values: impl Iterator<Item = &'a [u8]>) -> Cow<'a, str> {
    values.map(String::from_utf8_lossy).reduce(|all, next| all + "; " + next).unwrap_or_default()
}

fn response_for(answer: &Answer, is_auth_request: bool) -> Response<Body> {
    let status = if is_auth_request && !answer.passes() { 403 } else { answer.status() };
    let status = StatusCode::from_u16(status).unwrap_or(StatusCode::FORBIDDEN);
    // nginx reuses a connection only after an answer without a body.
    let (body, page) = if is_auth_request && !answer.passes() {
        (String::new(), Some((PAGE, answer.message().trim_end().to_owned())))
    } else {
        (answer.message(), None)
    };
    let mut response = typed_response(status, "text/plain; charset=utf-8", body);
    let headers = response.headers_mut();

    for (name, value) in answer_headers(answer).into_iter().chain(page) {
        // The values have no control characters, so this never fails.
        if let Ok(value) = HeaderValue::from_bytes(value.as_bytes()) {
            headers.insert(name, value);
        }
    }
    response
}

/// Returns the headers of an answer.
pub(super) fn answer_headers(answer: &Answer) -> Vec<(HeaderName, String)> {
    let mut headers =
        vec![(ANSWER, answer.name().to_owned()), (header::CACHE_CONTROL, "no-store".to_owned())];
    if let Answer::Challenged(challenge) = answer {
        headers.push((header::CONTENT_TYPE, "text/html; charset=utf-8".to_owned()));
        headers.extend(challenge.cookie().map(|cookie| (header::SET_COOKIE, cookie)));
    }
    headers.extend(answer.decision().map(|decision| (DECISION, decision.to_string())));
    headers.extend(answer.why().map(|why| (WHY, why.to_owned())));
    headers.extend(answer.retry_after().map(|seconds| (header::RETRY_AFTER, seconds.to_string())));
    headers
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hook_of_a_container_is_not_judged_by_the_files_of_the_host() {
        for (path, peer, file, expected) in [
            (NGINX_LUA, "::ffff:127.0.0.1", USUAL_FILE, Querier::CheckedNginx),
            (NGINX_LUA, "172.17.0.1", USUAL_FILE, Querier::CheckedNginx),
            (NGINX_LUA, "172.17.0.2", USUAL_FILE, Querier::Other),
            (NGINX_LUA, "172.17.0.2", "/srv/proxy/nginx.conf", Querier::CheckedNginx),
            (NGINX, "172.17.0.2", USUAL_FILE, Querier::CheckedNginx),
            ("/", "127.0.0.1", USUAL_FILE, Querier::Other),
        ] {
            let listen = "172.17.0.1:9446".parse().unwrap();
            let mut config = ForwardAuthConfig { listen, nginx_config: file.into(), ..Default::default() };
            config.trusted_proxies.push("172.17.0.0/16".parse().unwrap());
            assert_eq!(querier(&config, path, peer.parse().unwrap()), expected, "{path} {peer} {file}");
        }
    }
}
