//! Says what another operation would do, without doing it.

use super::{Context, Failure, Input, find, operations};
use netguard_proto::{change::with_id, json::Preview, v1::PreviewRequest};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value};

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Attempt {
    /// The name of an operation that changes something, such as `block`.
    operation: String,
    /// All fields of its request, also those in its path.
    #[serde(default)]
    request: Map<String, Value>,
}

pub(super) async fn preview(context: Context, attempt: Attempt) -> Result<Preview, Failure> {
    let Attempt { operation, request } = attempt;
    let change = find(&operation).and_then(|operation| operation.change(&context, Input::Json(request)));
    let Some(change) = change else {
        let changes = operations().iter().filter(|operation| operation.is_change());
        let names: Vec<&str> = changes.map(|operation| operation.row.name).collect();
        return Err(Failure::at("operation", format!("use one of {}", names.join(", "))));
    };
    let change = change.map_err(|failure| match failure.place.as_str() {
        "" => Failure { place: "request".to_owned(), ..failure },
        place => Failure { place: format!("request.{place}"), ..failure },
    })?;
    let request = with_id(PreviewRequest { change: Some(change), after: Vec::new() }, &context.request_id);
    Ok(context.cluster().preview(request).await?.into_inner().into())
}
