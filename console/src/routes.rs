//! Finds the handler of a request.

use crate::{
    assistant::{self, Assistant},
    compat, mcp, pages, rest,
    state::Console,
    taxii,
};
use axum::{Router, response::Redirect, routing::get};

/// Returns all routes. Pages are below `/ui/`, so that they clash with no route of an API.
pub(crate) fn router(console: Console, assistant: Option<Assistant>) -> Router {
    Router::new()
        .route("/", get(|| async { Redirect::to("/ui/") }))
        .route("/ui", get(|| async { Redirect::to("/ui/") }))
        .merge(pages::routes(console.clone()))
        .merge(rest::routes())
        .merge(compat::routes())
        .merge(assistant.map(assistant::routes).unwrap_or_default())
        .merge(mcp::routes())
        .merge(taxii::routes())
        .fallback(pages::not_found)
        .with_state(console)
}
