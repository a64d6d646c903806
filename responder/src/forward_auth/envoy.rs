//! Envoy's external authorization over gRPC.

use super::{
    Answer,
    forward::{LastHop, Responder, answer_headers, joined},
    websites::Querier,
};
use netguard_proto::{
    convert::AuthorizationCheck,
    envoy::{
        CheckRequest, CheckResponse, DeniedHttpResponse, HeaderValue, HeaderValueOption, HttpStatus,
        OkHttpResponse, RpcStatus, authorization_server::Authorization, check_response::HttpResponse,
    },
};
use std::net::{IpAddr, Ipv4Addr};
use tonic::{Code, Request, Response, Status};

/// Path of the gRPC method that Envoy calls.
pub(super) const PATH: &str = "/envoy.service.auth.v3.Authorization/Check";

/// The address of the caller, stored in the request's extensions.
#[derive(Debug, Clone, Copy)]
pub(super) struct Caller(pub(super) IpAddr);

#[tonic::async_trait]
impl Authorization for Responder {
    async fn check(&self, request: Request<CheckRequest>) -> Result<Response<CheckResponse>, Status> {
        let caller = request.extensions().get::<Caller>().copied();
        // Other callers must not learn about clients.
        if !caller.is_some_and(|Caller(peer)| self.config.may_query(peer)) {
            return Err(Status::permission_denied(
                "only the proxies in forward_auth.trusted_proxies or queries_from may call this method",
            ));
        }
        let check = AuthorizationCheck::try_from(request.into_inner())?;
        // Without a source address, the client is on Envoy's own host.
        let source = check.source.unwrap_or(IpAddr::V4(Ipv4Addr::LOCALHOST));
        // Envoy sends the address of its own client. That is the client if no header of a trusted proxy names
        // another one.
        let named = check.header(self.config.header.as_str());
        let [agent, accept, languages, cookies, fetch_site] =
            &["user-agent", "accept", "accept-language", "cookie", "sec-fetch-site"]
                .map(|name| joined(check.header(name)));
        let visit = netguard_challenge::Request {
            host: &check.host,
            method: &check.method,
            target: &check.target,
            agent,
            accept,
            languages,
            cookies,
        };
        let answer =
            self.decide(LastHop::ClientOfEnvoy(source), named, (&visit, fetch_site), Querier::Other).await;
        Ok(Response::new(response_for(&answer)))
    }
}

fn response_for(answer: &Answer) -> CheckResponse {
    if answer.passes() {
        let status = Some(RpcStatus { code: Code::Ok.into(), message: String::new() });
        return CheckResponse { status, http_response: Some(HttpResponse::OkResponse(OkHttpResponse {})) };
    }
    let code = if matches!(answer, Answer::Throttled { .. } | Answer::Challenged(_) | Answer::Busy) {
        Code::ResourceExhausted
    } else {
        Code::PermissionDenied
    };
    let header = |(name, value): (http::HeaderName, String)| HeaderValueOption {
        header: Some(HeaderValue { key: name.as_str().to_owned(), value, raw_value: Vec::new() }),
    };
    let denied = DeniedHttpResponse {
        status: Some(HttpStatus { code: answer.status().into() }),
        headers: answer_headers(answer).into_iter().map(header).collect(),
        body: answer.message(),
    };
    CheckResponse {
        status: Some(RpcStatus { code: code.into(), message: answer.name().to_owned() }),
        http_response: Some(HttpResponse::DeniedResponse(denied)),
    }
}
