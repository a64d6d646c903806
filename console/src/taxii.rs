//! A TAXII 2.1 server under `/taxii2/`, from which others read what the cluster blocks.
//!
//! Invariants: it changes and stores nothing; the cluster checks the token of every request; every failure is an error message of
//! TAXII.

mod filter;
#[cfg(test)]
mod tests;

use crate::{
    client::Client,
    credential::Credential,
    operations::{Context, Failure},
    rest::{json_response, within_budget},
    state::Console,
};
use axum::{
    Router,
    extract::State,
    response::{IntoResponse as _, Response},
    routing::any,
};
use filter::Filter;
use http::{
    HeaderValue, Method, StatusCode,
    header::{ACCEPT, CONTENT_TYPE, WWW_AUTHENTICATE},
    request::Parts,
};
use netguard_core::time::Timestamp;
use netguard_intel::stix::{IDENTITY, SharedBlock, TAXII_JSON, Tlp, UNCHANGED_SINCE, identity, stix_time};
use netguard_proto::v1::ListSharedBlocksRequest;
use serde_json::{Value, json};

const STIX_JSON: &str = "application/stix+json;version=2.1";
const CHALLENGE: &str = "Basic realm=\"NetGuard\", Bearer";
const NO_TOKEN: &str = "send an API token as the password, or as `Authorization: Bearer TOKEN`. Users create them on the page Account";

/// A view of the shared blocks.
struct Collection {
    id: &'static str,
    alias: &'static str,
    description: &'static str,
    /// The STIX type of what `object` makes.
    kind: &'static str,
    object: fn(&SharedBlock, Tlp) -> Value,
}

static COLLECTIONS: [Collection; 2] = [
    Collection {
        id: "1d7c4e0a-6b52-4f38-a9d1-0c83e5f7b264",
        alias: "decisions",
        description: "An indicator for each block. It is revoked if the block is removed.",
        kind: "indicator",
        object: SharedBlock::indicator,
    },
    Collection {
        id: "8e25b9f3-40ad-47c6-b37e-d6914a2c50f8",
        alias: "sightings",
        description: "A sighting for each indicator, and the identity that they refer to.",
        kind: "sighting",
        object: SharedBlock::sighting,
    },
];

/// An object, and when it was added.
type Added = (Timestamp, Value);

struct Page {
    objects: Vec<Added>,
    has_more: bool,
}

pub(crate) fn routes() -> Router<Console> {
    let paths = ["/taxii2", "/taxii2/", "/taxii2/{*rest}"];
    paths.into_iter().fold(Router::new(), |router, path| router.route(path, any(answer)))
}

async fn answer(State(console): State<Console>, request: Parts) -> Response {
    let client = request.extensions.get::<Client>().copied();
    let answer = match client.and_then(|client| Credential::from_bearer_or_password(&request.headers, client))
    {
        Some(credential) => {
            let context = Context::new(console, credential);
            within_budget(&context, 1, resource(&context, &request)).await
        }
        None => Err(Failure::new(StatusCode::UNAUTHORIZED, NO_TOKEN)),
    };
    let mut response = answer.unwrap_or_else(error_message);
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(TAXII_JSON));
    response
}

fn error_message(failure: Failure) -> Response {
    let Failure { status, detail, .. } = &failure;
    let body =
        json!({ "title": status.canonical_reason(), "description": detail, "http_status": status.as_str() });
    let mut response = failure.into_response().map(|_| body.to_string().into());
    if let Some(challenge) = response.headers_mut().get_mut(WWW_AUTHENTICATE) {
        *challenge = HeaderValue::from_static(CHALLENGE);
    }
    response
}

fn not_found(what: &str) -> Failure {
    Failure::new(StatusCode::NOT_FOUND, format!("there is no such {what}: see /taxii2/root/collections/"))
}

/// Returns whether a client accepts TAXII 2.1.
fn is_acceptable(request: &Parts) -> bool {
    let values = request.headers.get_all(ACCEPT).into_iter().filter_map(|value| value.to_str().ok());
    let mut ranges = values.flat_map(|value| value.split(',')).peekable();
    ranges.peek().is_none()
        || ranges.any(|range| {
            let range = range.replace([' ', '"'], "").to_ascii_lowercase();
            let mut words = range.split(';');
            matches!(words.next(), Some("*/*" | "application/*" | "application/taxii+json"))
                && words.all(|word| word.strip_prefix("version=").is_none_or(|version| version == "2.1"))
        })
}

async fn resource(context: &Context, request: &Parts) -> Result<Response, Failure> {
    if !is_acceptable(request) {
        return Err(Failure::new(StatusCode::NOT_ACCEPTABLE, format!("send `Accept: {TAXII_JSON}`")));
    }
    if !matches!(request.method, Method::GET | Method::HEAD) {
        return Err(Failure::new(StatusCode::FORBIDDEN, "the collections can only be read"));
    }
    let path: Vec<_> = request.uri.path().split_terminator('/').skip(2).collect();
    let body = match path.as_slice() {
        [] => {
            let root = format!("{}/taxii2/root/", context.console.public_url);
            json!({ "title": "NetGuard", "default": root, "api_roots": [root] })
        }
        // The length has to be positive, although no request has a body.
        ["root"] => json!({ "title": "NetGuard", "versions": [TAXII_JSON], "max_content_length": 1 }),
        ["root", "collections"] => json!({ "collections": COLLECTIONS.each_ref().map(Collection::describe) }),
        ["root", "collections", name] => Collection::named(name)?.describe(),
        ["root", "collections", name, rest @ ..] => {
            let filter = Filter::parse(request.uri.query().unwrap_or_default())?;
            return Collection::named(name)?.list(context, rest, filter).await;
        }
        _ => return Err(not_found("resource")),
    };
    // This lists nothing, and only checks the token.
    context.cluster().list_shared_blocks(ListSharedBlocksRequest::default()).await?;
    Ok(json_response(&context.console, body.to_string().into()))
}

impl Collection {
    fn named(name: &str) -> Result<&'static Self, Failure> {
        let found = COLLECTIONS.iter().find(|known| [known.id, known.alias].contains(&name));
        found.ok_or_else(|| not_found("collection"))
    }

    fn describe(&self) -> Value {
        json!({
            "id": self.id, "alias": self.alias, "title": self.alias, "description": self.description,
            "can_read": true, "can_write": false, "media_types": [STIX_JSON],
        })
    }

    /// Answers a request for a path below the collection.
    async fn list(&self, context: &Context, path: &[&str], mut filter: Filter) -> Result<Response, Failure> {
        let (field, entry): (_, fn(Added) -> Value) = match path {
            ["objects"] | ["objects", _] => ("objects", |(_, object)| object),
            ["objects", _, "versions"] => ("versions", |(_, mut object)| object["modified"].take()),
            ["manifest"] => ("objects", |(added, object)| {
                let (id, version) = (&object["id"], &object["modified"]);
                json!({ "id": id, "date_added": stix_time(added), "version": version, "media_type": STIX_JSON })
            }),
            _ => return Err(not_found("resource")),
        };
        if let Some(id) = path.get(1) {
            filter.ids = vec![(*id).to_owned()];
            let only_id = Filter { ids: filter.ids.clone(), ..Filter::parse("")? };
            if self.read(context, &only_id).await?.objects.is_empty() {
                return Err(not_found("object"));
            }
        }
        let Page { objects, has_more } = self.read(context, &filter).await?;
        let (Some(&(first, _)), Some(&(last, _))) = (objects.first(), objects.last()) else {
            // TAXII forbids empty lists.
            return Ok(json_response(&context.console, b"{}".into()));
        };
        let mut body = json!({ "more": has_more });
        body[field] = objects.into_iter().map(entry).collect();
        if has_more {
            body["next"] = last.as_micros().to_string().into();
        }
        let dates =
            [("x-taxii-date-added-first", stix_time(first)), ("x-taxii-date-added-last", stix_time(last))];
        Ok((dates, json_response(&context.console, body.to_string().into())).into_response())
    }

    async fn read(&self, context: &Context, filter: &Filter) -> Result<Page, Failure> {
        let found = context.cluster().list_shared_blocks(filter.request(self.kind)).await?.into_inner();
        let has_identity = self.kind == "sighting" && filter.selects("identity", IDENTITY, UNCHANGED_SINCE);
        let mut objects = Vec::from_iter(has_identity.then(|| (UNCHANGED_SINCE, identity())));
        for shared in found.blocks {
            let block = serde_json::from_str(&shared.json)
                .map_err(|_| Failure::internal("a block cannot be read: upgrade this console"))?;
            let object = (self.object)(&block, context.console.config.tlp);
            objects.push((Timestamp::from_micros(shared.added), object));
        }
        let has_more = found.has_more || objects.len() > filter.limit as usize;
        objects.truncate(filter.limit as usize);
        Ok(Page { objects, has_more })
    }
}
