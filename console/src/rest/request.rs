//! Reads a request of a program: its token, its headers and its fields.

use crate::{
    client::Client,
    credential::Credential,
    operations::{Context, Failure, Input, Operation, read_object},
    state::Console,
};
use axum::{
    body::{Body, to_bytes},
    extract::{FromRequestParts as _, RawPathParams, rejection::RawPathParamsRejection},
};
use http::{HeaderMap, HeaderName, StatusCode, Uri, header::IF_MATCH, request::Parts};
use ring::digest::{SHA256, digest};
use serde_json::json;
use std::collections::BTreeMap;

const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");
/// Longest key, in bytes.
const MAX_KEY: usize = 255;
/// Bytes of the id that the cluster takes.
const ID_BYTES: usize = 16;
const NO_TOKEN: &str =
    "send an API token as `Authorization: Bearer TOKEN`. Users create them on the page Account";

/// Reads the token and the other headers of a request.
///
/// Errors: it has no token, or a header is wrong.
pub(crate) fn context(console: &Console, parts: &Parts) -> Result<Context, Failure> {
    let client = parts.extensions.get::<Client>().copied();
    let credential = client.and_then(|client| Credential::from_bearer(&parts.headers, client));
    let credential = credential.ok_or_else(|| Failure::new(StatusCode::UNAUTHORIZED, NO_TOKEN))?;
    let (request_id, base_version) = (key_digest(&parts.headers)?, base_version(&parts.headers)?);
    Ok(Context { request_id, base_version, ..Context::new(console.clone(), credential) })
}

/// Returns the digest of the request's idempotency key, or nothing if it has none. The cluster distinguishes the keys of different people.
fn key_digest(headers: &HeaderMap) -> Result<Vec<u8>, Failure> {
    let Some(key) = headers.get(IDEMPOTENCY_KEY) else { return Ok(Vec::new()) };
    if !(1..=MAX_KEY).contains(&key.len()) {
        return Err(Failure::at("Idempotency-Key", format!("it has 1 to {MAX_KEY} bytes")));
    }
    Ok(to_id(key.as_bytes()))
}

/// Binds the id of a request to its operation and fields. Otherwise the cluster would take another change with the same key for a
/// repetition, and report success without making it.
pub(crate) fn bind_id(key_digest: &[u8], operation: &str, input: &Input) -> Vec<u8> {
    if key_digest.is_empty() {
        return Vec::new();
    }
    let fields: BTreeMap<&str, String> = match input {
        Input::Address(fields) => fields.iter().map(|(name, value)| (name.as_str(), value.clone())).collect(),
        Input::Json(fields) => {
            fields.iter().map(|(name, value)| (name.as_str(), value.to_string())).collect()
        }
    };
    to_id(json!([key_digest, operation, fields]).to_string().as_bytes())
}

fn to_id(bytes: &[u8]) -> Vec<u8> {
    digest(&SHA256, bytes).as_ref().iter().copied().take(ID_BYTES).collect()
}

/// Returns the version of the policy that a request replaces. 0: any.
fn base_version(headers: &HeaderMap) -> Result<u64, Failure> {
    let Some(tag) = headers.get(IF_MATCH) else { return Ok(0) };
    if tag == "*" {
        return Ok(0);
    }
    // Proxies that compress an answer mark its tag as weak.
    let tag = tag.to_str().ok().map(|tag| tag.trim_start_matches("W/"));
    let version = tag.and_then(|tag| tag.strip_prefix('"')?.strip_suffix('"')?.parse().ok());
    version.ok_or_else(|| Failure::at("If-Match", "it has to be the `ETag` of the policy, such as \"12\""))
}

/// Returns the fields in the path of a request.
pub(crate) async fn path_fields(parts: &mut Parts) -> Result<Vec<(String, String)>, Failure> {
    match RawPathParams::from_request_parts(parts, &()).await {
        // An unset variable in a script must not select the default of a field.
        Ok(fields) if fields.iter().any(|(_, value)| value.trim().is_empty()) => {
            Err(Failure::at("path", "one of its names is empty"))
        }
        Ok(fields) => Ok(fields.iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect()),
        Err(RawPathParamsRejection::InvalidUtf8InPathParam(_)) => {
            Err(Failure::at("path", "it is not UTF-8 text"))
        }
        Err(_) => Ok(Vec::new()),
    }
}

/// Returns the fields in the query of an address.
pub(crate) fn query_fields(uri: &Uri) -> Vec<(String, String)> {
    form_urlencoded::parse(uri.query().unwrap_or_default().as_bytes()).into_owned().collect()
}

/// Returns all fields of a request.
///
/// Errors: the body is no object, or a field is where the operation does not take it.
pub(super) async fn input(
    operation: &Operation,
    path: Vec<(String, String)>,
    uri: &Uri,
    body: Body,
) -> Result<Input, Failure> {
    let query = query_fields(uri);
    // The body was read within its limit before, so it is in memory.
    let body = to_bytes(body, usize::MAX).await.unwrap_or_default();
    if !operation.takes_body() {
        if !body.is_empty() {
            return Err(Failure::at("body", "this operation takes its fields from the address"));
        }
        return Ok(Input::Address(path.into_iter().chain(query).collect()));
    }
    if let Some((name, _)) = query.into_iter().next() {
        return Err(Failure::at(name, "this operation takes its fields from the body, not from the address"));
    }
    let mut fields = read_object(&body)?;
    for (name, value) in path {
        if fields.insert(name.clone(), value.into()).is_some() {
            return Err(Failure::at(name, "it is in the path already"));
        }
    }
    Ok(Input::Json(fields))
}
