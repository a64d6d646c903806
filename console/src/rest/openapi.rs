//! Describes the API as an OpenAPI 3.1 document, from the table of operations.

use crate::{
    compression::Unchanging,
    operations::{BASE, Field, Operation, PROBLEM_JSON, Place, capture::PCAPNG, operations},
};
use axum::response::{IntoResponse as _, Response};
use http::{HeaderValue, header::CONTENT_TYPE};
use schemars::{SchemaGenerator, generate::SchemaSettings};
use serde_json::{Map, Value, json};
use std::sync::LazyLock;

const ABOUT: &str = "Everything that the pages of the console show and do. Send an API token as `Authorization: Bearer TOKEN`. Its role \
    decides what the cluster allows. A token may make 600 requests a minute.";

/// Answers `GET /api/v1/openapi.json`. It is the same for everybody, and needs no token.
pub(crate) async fn show() -> Response {
    static DOCUMENT: LazyLock<String> = LazyLock::new(|| document().to_string());
    let mut response = DOCUMENT.as_str().into_response();
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response.extensions_mut().insert(Unchanging("openapi.json"));
    response
}

/// Returns the document.
#[must_use]
pub fn document() -> Value {
    let settings = SchemaSettings::draft2020_12().for_serialize().with(|settings| {
        settings.definitions_path = "/components/schemas".into();
        settings.meta_schema = None;
    });
    let mut generator = SchemaGenerator::new(settings);
    let mut paths = Map::new();
    for operation in operations() {
        let methods = paths.entry(format!("{BASE}{}", operation.row.path)).or_insert_with(|| json!({}));
        let method = operation.row.method.as_str().to_lowercase();
        methods[method.as_str()] = describe(operation, &mut generator);
    }
    let mut schemas = generator.take_definitions(true);
    schemas.insert("Problem".to_owned(), problem());
    let failed = json!({
        "description": "The request failed. Nothing was changed, unless `detail` says that this is not known.",
        "content": { PROBLEM_JSON: { "schema": { "$ref": "#/components/schemas/Problem" } } },
    });
    json!({
        "openapi": "3.1.0",
        "info": { "title": "NetGuard", "version": "1", "description": ABOUT },
        "security": [{ "token": [] }],
        "paths": paths,
        "components": {
            "schemas": schemas,
            "responses": { "Problem": failed },
            "securitySchemes": { "token": { "type": "http", "scheme": "bearer" } },
        },
    })
}

/// Returns the schema of a failure (RFC 9457).
fn problem() -> Value {
    json!({
        "type": "object",
        "required": ["type", "title", "status", "detail"],
        "properties": {
            "type": { "type": "string" },
            "title": { "type": "string" },
            "status": { "type": "integer" },
            "detail": { "type": "string", "description": "What happened, and what to check." },
            "place": { "type": "string", "description": "The field, header or position in the request that is wrong." },
        },
    })
}

fn describe(operation: &Operation, generator: &mut SchemaGenerator) -> Value {
    let (body, others): (Vec<Field>, Vec<Field>) =
        operation.fields().into_iter().partition(|field| field.place == Place::Body);
    let mut parameters: Vec<Value> = others.into_iter().map(parameter).collect();
    if operation.is_change() {
        let why = "Makes the request take effect once, however often it is sent.";
        parameters.push(header("Idempotency-Key", why));
    }
    if operation.row.name == "apply_policy" {
        parameters.push(header("If-Match", "The `ETag` of the policy that you changed."));
    }
    let mut content = Map::new();
    if operation.download.is_some() {
        content.insert(PCAPNG.to_owned(), json!({}));
    } else {
        content
            .insert("application/json".to_owned(), json!({ "schema": operation.answer_schema(generator) }));
    }
    if operation.streams {
        content.insert("text/event-stream".to_owned(), json!({ "schema": { "type": "string" } }));
    }
    let mut responses = json!({
        "200": { "description": "Done.", "content": content },
        "default": { "$ref": "#/components/responses/Problem" },
    });
    if operation.is_versioned {
        responses["304"] = json!({ "description": "You have this version, according to `If-None-Match`." });
    }
    let mut described = json!({
        "operationId": operation.row.name,
        "summary": operation.row.summary,
        "description": format!("Needs the role {}.", operation.row.role.name().trim_start_matches("admin:")),
        "parameters": parameters,
        "responses": responses,
    });
    if !body.is_empty() {
        described["requestBody"] = request_body(body);
    }
    described
}

fn parameter(field: Field) -> Value {
    let place = if field.place == Place::Path { "path" } else { "query" };
    json!({
        "name": field.name,
        "in": place,
        "required": field.is_required,
        "description": field.description,
        "schema": field.schema,
    })
}

fn header(name: &str, description: &str) -> Value {
    json!({ "name": name, "in": "header", "description": description, "schema": { "type": "string" } })
}

fn request_body(fields: Vec<Field>) -> Value {
    let required: Vec<String> =
        fields.iter().filter(|field| field.is_required).map(|field| field.name.clone()).collect();
    let properties: Map<String, Value> = fields
        .into_iter()
        .map(|Field { name, description, mut schema, .. }| {
            schema["description"] = description.into();
            (name, schema)
        })
        .collect();
    let is_required = !required.is_empty();
    let schema = json!({
        "type": "object",
        "required": required,
        "properties": properties,
        "additionalProperties": false,
    });
    json!({ "required": is_required, "content": { "application/json": { "schema": schema } } })
}
