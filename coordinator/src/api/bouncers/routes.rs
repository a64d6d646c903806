//! Handles each request of a bouncer.

use super::{
    ApiKey, BouncerApi, decision::CrowdsecDecision, decision_stream::DecisionStream,
    positions::ServedResponse, query::BouncerQuery,
};
use crate::{
    api::authorise::{PresentedCertificate, check_access},
    caller::CertificateDetails,
};
use http::{
    HeaderName, HeaderValue, Method, Request, Response, StatusCode,
    header::{ALLOW, CONTENT_TYPE, USER_AGENT},
};
use http_body_util::Empty;
use hyper::body::Incoming;
use netguard_cluster::wall_clock;
use netguard_core::{
    decision::Decision,
    identity::{Role, SpiffeId},
    time::Timestamp,
};
use netguard_daemon::{
    identity::PeerCert,
    server::http::{
        Body, Peer, read_body, single_header, streamed_body, typed_response, with_connection_close,
    },
};
use netguard_ledger::Ledger;
use std::time::{Duration, SystemTime};

const API_KEY: HeaderName = HeaderName::from_static("x-api-key");
const JSON: &str = "application/json; charset=utf-8";
/// A certificate that may call this RPC may also read decisions here.
const LIST_DECISIONS: &str = "/netguard.v1.AdminService/ListDecisions";
/// The largest usage report of a bouncer, in bytes; typical ones have a few kilobytes.
const MAX_USAGE_REPORT_BYTES: usize = 1 << 20;
/// The most decisions in a response to a query. The stream has no such limit.
const MAX_LISTED_DECISIONS: usize = 10_000;
/// How much longer than its decision a client may enforce a source: it counts the duration from the time when it
/// reads it.
const EXPIRY_TOLERANCE: Duration = Duration::from_secs(5);
/// The response of the stream if nothing has changed for the client.
const UNCHANGED: &str = r#"{"new":[],"deleted":[]}"#;

/// Marks a response that was given without contact to a majority.
#[derive(Debug, Clone, Copy)]
struct NoMajority;

impl BouncerApi {
    pub(super) async fn handle(&self, request: Request<Incoming>, peer: Peer) -> Response<Body> {
        let response = self.route(request, &peer).await.unwrap_or_else(|refused| refused);
        self.count_request(match response.status() {
            _ if response.extensions().get::<NoMajority>().is_some() => "no_leader",
            StatusCode::OK | StatusCode::CREATED => "ok",
            StatusCode::FORBIDDEN => "forbidden",
            StatusCode::NOT_FOUND | StatusCode::METHOD_NOT_ALLOWED => "unknown",
            StatusCode::SERVICE_UNAVAILABLE => "no_leader",
            _ => "bad",
        });
        response
    }

    async fn route(&self, request: Request<Incoming>, peer: &Peer) -> Result<Response<Body>, Response<Body>> {
        let is_head = request.method() == Method::HEAD;
        let is_read = is_head || request.method() == Method::GET;
        match request.uri().path() {
            "/health" if is_read => {
                Ok(without_body_if_head(typed_response(StatusCode::OK, JSON, "{\"status\":\"up\"}"), is_head))
            }
            "/v1/decisions" if is_read => {
                let reader = self.authenticate(&request, peer).await?;
                Ok(without_body_if_head(
                    self.decisions(&self.for_reader(read_query(&request)?, &reader)),
                    is_head,
                ))
            }
            "/v1/decisions/stream" if is_read => {
                let reader = self.authenticate(&request, peer).await?;
                let query = self.for_reader(read_query(&request)?, &reader);
                // A HEAD request only checks that the server responds: the client has not received any changes.
                if is_head {
                    return Ok(without_body_if_head(typed_response(StatusCode::OK, JSON, ""), true));
                }
                Ok(self.stream(query, reader, peer).await)
            }
            "/v1/usage-metrics" if request.method() == Method::POST => {
                self.authenticate(&request, peer).await?;
                // The report contains nothing that is needed here: `reader` has already recorded the bouncer's
                // activity.
                read_body(request, MAX_USAGE_REPORT_BYTES).await?;
                Ok(typed_response(StatusCode::CREATED, JSON, ""))
            }
            "/v1/decisions" | "/v1/decisions/stream" | "/v1/usage-metrics" | "/health" => {
                let mut refused = error_response(StatusCode::METHOD_NOT_ALLOWED, "method not allowed");
                refused.headers_mut().insert(ALLOW, HeaderValue::from_static("GET, HEAD, POST"));
                Err(refused)
            }
            "/v1/watchers" | "/v1/watchers/login" | "/v1/watchers/self" | "/v1/alerts" | "/v1/heartbeat"
            | "/v1/signals" => Err(error_response(
                StatusCode::FORBIDDEN,
                "this is an API for bouncers: machines cannot log in here, and NetGuard's own sensors report by gRPC",
            )),
            _ => Err(error_response(StatusCode::NOT_FOUND, "page not found")),
        }
    }

    /// Returns the name of the bouncer with this key, or the identity in the certificate. Clients with a certificate
    /// may also send the key's header, empty or with an old key from their configuration.
    async fn authenticate(&self, request: &Request<Incoming>, peer: &Peer) -> Result<String, Response<Body>> {
        let key = single_header(request.headers(), &API_KEY)
            .map_err(|why| error_response(StatusCode::BAD_REQUEST, why))?;
        // A key that was added recently may not be known here yet.
        if !self.has_caught_up().await {
            return Err(error_response(
                StatusCode::SERVICE_UNAVAILABLE,
                "this coordinator has not reached a majority since it started: try again, or use another coordinator",
            ));
        }
        let ledger = self.consensus.ledger();
        let of_key =
            key.filter(|key| (ApiKey::LEN / 2..=2 * ApiKey::LEN).contains(&key.len())).and_then(|key| {
                let bouncer = ledger.bouncer_with_key(&ApiKey::sha256_of(key.as_bytes()))?;
                Some(bouncer.name.clone())
            });
        let name = of_key.or_else(|| self.name_from_certificate(peer.cert.as_deref()?));
        let Some(name) = name else {
            return Err(error_response(StatusCode::FORBIDDEN, "access forbidden"));
        };
        let version = request.headers().get(USER_AGENT).and_then(|agent| agent.to_str().ok());
        self.sightings.record(&name, peer.remote.ip(), version.unwrap_or_default());
        Ok(name)
    }

    /// Returns the name behind a certificate of this cluster: that of a registered bouncer, or the identity of another
    /// caller who may list decisions.
    fn name_from_certificate(&self, cert: &PeerCert) -> Option<String> {
        let (identity, now) = (cert.uri.parse::<SpiffeId>().ok()?, wall_clock::now());
        let since_epoch = |at: SystemTime| Some(at.duration_since(SystemTime::UNIX_EPOCH).ok()?.as_secs());
        let (begin, end) = (since_epoch(cert.not_before)?, since_epoch(cert.not_after)?);
        let (begin, end) = (Timestamp::from_secs(begin), Timestamp::from_secs(end));
        let details = CertificateDetails {
            sha256: cert.fingerprint,
            issuer: cert.issuer,
            expires_at: end,
            address: None,
            generation: 0,
            is_renamed: false,
            is_server: false,
        };
        if identity.role == Role::Bouncer {
            let is_valid = identity.cluster == self.registry.cluster() && begin <= now && now < end;
            let is_registered =
                self.registry.enrolment_status(Role::Bouncer, &identity.id).may_act(Role::Bouncer);
            let is_accepted = self.registry.accepts_certificate(&identity, &details);
            return (is_valid && is_registered && is_accepted).then_some(identity.id);
        }
        let presented =
            PresentedCertificate { certificate: Some((cert.uri.clone(), end)), valid_from: begin, details };
        let admitted = check_access(LIST_DECISIONS, &presented, None, self.registry.as_ref(), now).ok()??;
        Some(admitted.identity.to_string())
    }

    fn for_reader(&self, mut query: BouncerQuery, reader: &str) -> BouncerQuery {
        query.scope = self.consensus.ledger().bouncer(reader).map(|it| it.scope).unwrap_or_default();
        query
    }

    fn decisions(&self, query: &BouncerQuery) -> Response<Body> {
        let ledger = self.consensus.ledger();
        let decisions = matching_decisions(&ledger, query, wall_clock::now());
        let text =
            if decisions.is_empty() { Ok("null".to_owned()) } else { serde_json::to_string(&decisions) };
        // Texts and numbers can always be serialised.
        typed_response(StatusCode::OK, JSON, text.unwrap_or_default())
    }

    async fn stream(&self, query: BouncerQuery, reader: String, peer: &Peer) -> Response<Body> {
        // Clients switch between coordinators. A response older than their last one from another coordinator would
        // restore sources that ended since, and their removal would not be sent again. An error would make some clients
        // refuse every visitor, and make others stop permanently.
        if !self.catch_up().await && !query.startup {
            let mut unchanged = typed_response(StatusCode::OK, JSON, UNCHANGED);
            unchanged.extensions_mut().insert(NoMajority);
            return unchanged;
        }
        let (ledger, now) = (self.consensus.ledger(), wall_clock::now());
        self.earlier_ends.update(&self.consensus, &ledger, now);
        let served = ServedResponse { revision: ledger.revision(), at: now };
        let listing = match self.positions.advance((reader, peer.remote.ip()), served, query.startup) {
            Some(since) => {
                let expired =
                    self.earlier_ends.expired_between(since.at.saturating_sub(EXPIRY_TOLERANCE), now);
                DecisionStream::since(&self.consensus, ledger, query, now, since.revision, expired)
            }
            None => DecisionStream::everything(ledger, query, now),
        };
        let mut response = Response::new(streamed_body(listing));
        response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(JSON));
        response
    }
}

/// Returns the matching decisions in force. If the query has an address, the narrowest prefix comes first.
fn matching_decisions(ledger: &Ledger, query: &BouncerQuery, now: Timestamp) -> Vec<CrowdsecDecision> {
    let Some(verb) = query.verb() else { return Vec::new() };
    let limit = query.limit.map_or(MAX_LISTED_DECISIONS, |limit| limit.min(MAX_LISTED_DECISIONS));
    let encode = |decision: &Decision| CrowdsecDecision::selected(ledger, query, decision, now);
    match query.covered_address() {
        Some(address) => {
            ledger.decisions_covering(address, verb).flat_map(encode).skip(query.offset).take(limit).collect()
        }
        None => ledger.decisions().flat_map(encode).skip(query.offset).take(limit).collect(),
    }
}

#[allow(clippy::result_large_err, reason = "the error is the answer")]
fn read_query(request: &Request<Incoming>) -> Result<BouncerQuery, Response<Body>> {
    BouncerQuery::parse(request.uri().query().unwrap_or_default())
        .map_err(|why| error_response(StatusCode::BAD_REQUEST, why))
}

/// Returns an error in the format of the local API.
fn error_response(status: StatusCode, why: &str) -> Response<Body> {
    let text = serde_json::json!({ "message": why }).to_string();
    let response = typed_response(status, JSON, text);
    if status == StatusCode::FORBIDDEN { response } else { with_connection_close(response) }
}

/// Removes the body from the response to a `HEAD` request.
fn without_body_if_head(response: Response<Body>, is_head: bool) -> Response<Body> {
    if is_head { response.map(|_| streamed_body(Empty::new())) } else { response }
}
