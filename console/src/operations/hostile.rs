//! Reads requests that anybody could send, for the fuzz target.

use super::{
    Input, alerts, decisions, events,
    input::{Limit, page_of},
    policy, preview, read_object, texts,
};
use netguard_proto::{
    convert::AgentStatus,
    hosts::{Row, select},
    v1::HostQuery,
};

/// Reads a body as the requests of several operations, each from JSON and from texts.
///
/// # Panics
///
/// If a page of a list has more entries than were requested.
pub fn read_all(body: &[u8]) {
    let Ok(fields) = read_object(body) else { return };
    let address = texts(&fields);
    for input in [Input::Json(fields), Input::Address(address.clone())] {
        // Whether a request is refused does not matter here.
        let _ = input.clone().parse::<decisions::Block>();
        let _ = input.clone().parse::<decisions::DecisionList>();
        let _ = input.clone().parse::<alerts::Resolve>();
        let _ = input.clone().parse::<policy::NewPolicy>();
        let _ = input.clone().parse::<preview::Attempt>();
        let _ = events::watch_request(input, "");
    }
    for (_, next) in address {
        if let Ok((page, _)) = page_of(vec![1, 2, 3], Limit(2), &next, u32::to_string) {
            assert!(page.len() <= 2);
        }
        let agents = ["a", "b", "c"].map(|id| AgentStatus { id: id.to_owned(), ..AgentStatus::default() });
        let query = HostQuery { page: next, limit: Some(2), ..HostQuery::default() };
        if let Ok((rows, _)) = select(agents.iter().map(|agent| Row::of(agent, 0)).collect(), &query) {
            assert!(rows.len() <= 2);
        }
    }
}
