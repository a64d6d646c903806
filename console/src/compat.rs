//! The routes of older systems, at their own paths, so that programs written for them go on working.
//!
//! Most are operations of our API under other names. Answers have the JSON of this API, and beside it the fields that
//! the callers of these systems read.

mod answers;
mod fields;
mod lists;
mod series;
mod table;
#[cfg(test)]
mod tests;

use crate::{
    operations::{Answering, Context, Failure, Input, find},
    rest,
    state::Console,
};
use axum::{
    Router,
    extract::{Request, State},
    response::Response,
    routing::{MethodFilter, on},
};
use fields::{Fields, Rule};
use http::{Method, StatusCode};
use std::fmt;

/// The number of requests as which a whole list counts.
const LIST_COST: u32 = 10;

/// A route of an older system.
#[derive(Debug)]
pub struct OlderRoute {
    pub system: &'static str,
    pub method: &'static str,
    pub path: &'static str,
    answer: Answer,
}

/// What such a route answers with.
enum Answer {
    /// An operation of our API, and where its fields come from.
    Operation(&'static str, &'static [Rule]),
    /// The same with all its pages, and the names of its list: ours, and then theirs.
    List(&'static str, &'static [Rule], &'static [&'static str]),
    /// A stream of these types of events.
    Events(&'static str),
    /// An answer of its own, and what that is.
    Own(fn(Context, Fields) -> Answering, &'static str),
    /// Whether the console works, for which no token is needed.
    Health,
    /// The description of our API.
    Documentation,
    /// Why it does nothing.
    Refused(StatusCode, &'static str),
}

/// Says what the route answers with.
impl fmt::Display for OlderRoute {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.answer {
            Answer::Operation(name, _) => write!(f, "the operation `{name}`"),
            Answer::List(name, ..) => write!(f, "the operation `{name}`, without pages"),
            Answer::Events(types) => write!(f, "a stream of the events `{types}`"),
            Answer::Own(_, what) => f.write_str(what),
            Answer::Health => f.write_str("whether the cluster answers; needs no token"),
            Answer::Documentation => f.write_str("the OpenAPI document"),
            Answer::Refused(status, why) => write!(f, "{}: {why}", status.as_u16()),
        }
    }
}

impl fmt::Debug for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Answer").finish_non_exhaustive()
    }
}

/// Returns all routes of older systems.
#[must_use]
pub fn older_routes() -> &'static [OlderRoute] {
    table::ROUTES
}

/// Returns the routes, to which a request gets with its whole body.
pub(crate) fn routes() -> Router<Console> {
    let mut router: Router<Console> = Router::new();
    for route in older_routes() {
        let method = route.method.parse::<Method>().ok();
        let Some(method) = method.and_then(|method| MethodFilter::try_from(method).ok()) else { continue };
        let handler = move |State(console): State<Console>, request: Request| answer(route, console, request);
        router = router.route(route.path, on(method, handler));
    }
    router.method_not_allowed_fallback(rest::wrong_method)
}

async fn answer(route: &'static OlderRoute, console: Console, request: Request) -> Result<Response, Failure> {
    if let Answer::Health = route.answer {
        return answers::health(&console);
    }
    let (mut parts, body) = request.into_parts();
    let context = rest::context(&console, &parts)?;
    match route.answer {
        Answer::List(name, rules, names) if !fields::accepts(&parts, fields::OWN_TYPE) => {
            let fields = Fields::read(&mut parts, body).await?;
            let list = lists::all(&context, name, rules, names, &fields);
            answers::respond(&context, &rest::within_budget(&context, LIST_COST, list).await?)
        }
        Answer::Operation(name, rules) | Answer::List(name, rules, _) => {
            let fields = Fields::read(&mut parts, body).await?;
            let operation = find(name).ok_or_else(rest::not_found)?;
            let json =
                rest::carry_out(operation, context.clone(), Input::Address(fields.translate(rules))).await?;
            answers::respond(
                &context,
                &answers::with_their_fields(serde_json::from_slice(&json).unwrap_or_default()),
            )
        }
        Answer::Events(types) => {
            let input = Input::Address(vec![("types".to_owned(), types.to_owned())]);
            rest::follow(context, input, &parts.headers).await
        }
        Answer::Own(answer, _) => {
            let fields = Fields::read(&mut parts, body).await?;
            let request_id = rest::bind_id(&context.request_id, route.path, &fields.all());
            let context = Context { request_id, ..context };
            let payer = context.clone();
            rest::within_budget(&payer, 1, answer(context, fields)).await
        }
        Answer::Documentation => Ok(rest::show_document().await),
        Answer::Refused(status, why) => Err(Failure::new(status, why)),
        Answer::Health => answers::health(&console),
    }
}
