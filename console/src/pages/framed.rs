//! Shows a problem with a page inside the usual frame, so that the menu and the search stay at hand.

use crate::{
    parts::{Place, page},
    problem::Problem,
    session::Visitor,
    state::Console,
};
use axum::{
    extract::{FromRequestParts as _, Request, State},
    middleware::Next,
    response::{IntoResponse as _, Response},
};
use maud::html;

pub(super) async fn problems(State(console): State<Console>, request: Request, next: Next) -> Response {
    let (mut parts, body) = request.into_parts();
    let response = next.run(Request::from_parts(parts.clone(), body)).await;
    let problem = response.extensions().get::<Problem>().cloned();
    let Some(problem @ (Problem::Refused(_) | Problem::Forbidden(_) | Problem::NotFound)) = problem else {
        return response;
    };
    let Ok(visitor) = Visitor::from_request_parts(&mut parts, &console).await else { return response };
    let main = html! { h1 { (problem.title()) } section { p.problem.capital role="alert" { (problem.explanation()) } } };
    (problem.status(), page(&visitor, Place::at(parts.uri.path()), problem.title(), "", &main))
        .into_response()
}
