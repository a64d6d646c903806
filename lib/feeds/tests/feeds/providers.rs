//! MISP and OTX, as mocks. They follow MISP's `MispAttribute::restSearch`, and OTX's client `OTXv2.py` with the failures that its
//! issues 55 and 82 report.

use crate::{
    Feed,
    server::{Server, answer, ok},
};
use netguard_core::feed::Provider;
use serde_json::{Value, json};
use std::sync::{Arc, Mutex};

fn attribute(id: &str, name: &str) -> Value {
    json!({"uuid": id, "type": "domain", "value": name, "to_ids": true, "deleted": false, "timestamp": "1799990000"})
}

#[test]
fn changed_and_withdrawn_attributes_of_misp_leave_the_set() {
    let page = |attributes: &[Value]| ok(json!({"response": {"Attribute": attributes}}));
    let mut all = ["a", "b", "c", "d"].map(|id| attribute(id, &format!("{id}.example")));
    let (first, second) = (page(&all[..2]), page(&all[2..]));
    (all[0]["deleted"], all[1]["to_ids"], all[2]["value"]) = (json!(true), json!(false), json!("e.example"));
    let server = Server::answering([first, second, page(&[]), page(&all[..3]), page(&[])]);
    let mut feed = Feed::new(server.url("/?tags=tlp:clear")).with_secret("s3cr3t");
    feed.settings.provider = Provider::Misp;
    assert_eq!(feed.fetch().len(), 4);
    assert_eq!(feed.fetch(), ["d.example", "e.example"]);
    let request = server.requests().remove(4);
    assert_eq!((&*request.path, &*request.headers["authorization"]), ("/attributes/restSearch", "s3cr3t"));
    let search = json!({"returnFormat": "json", "limit": 5000, "page": 2, "includeEventTags": true,
        "tags": "tlp:clear", "published": true, "enforceWarninglist": true, "publish_timestamp": "1799996400", "deleted": [0, 1]});
    assert_eq!(request.body, search);
}

#[test]
fn a_directory_of_misp_is_read_again_only_where_its_manifest_has_changed() {
    let event =
        |id, time: u64, name| json!({"uuid": id, "timestamp": time, "Attribute": [attribute("x", name)]});
    let events =
        json!({"a": event("a", 1_799_000_000, "a.example"), "b": event("b", 1_799_000_000, "b.example")});
    let events = Arc::new(Mutex::new(events));
    let served = Arc::clone(&events);
    let server =
        Server::start(move |request| match request.path["/feed/".len()..].trim_end_matches(".json") {
            "manifest" => ok(served.lock().unwrap()),
            "lost" => answer(404, &[], ""),
            id => ok(json!({"Event": served.lock().unwrap()[id]})),
        });
    let mut feed = Feed::new(server.url("/feed/manifest.json"));
    for requests in [3, 1] {
        assert_eq!(feed.fetch(), ["a.example", "b.example"]);
        assert_eq!(server.requests().len(), requests);
    }
    *events.lock().unwrap() = json!({"a": event("a", 1_799_000_001, "edited.example"),
        "c": event("c", 1_700_000_000, "late.example"), "lost": {"timestamp": "1"}});
    assert_eq!(feed.fetch(), ["edited.example", "late.example"]);
    *events.lock().unwrap() = json!({"../a": {"timestamp": 1}});
    feed.fails_with("by UUID");
}

#[test]
fn a_pulse_of_otx_replaces_its_earlier_version() {
    let page = |id, name, next: Option<&str>| {
        let indicators = json!([{"type": "hostname", "indicator": name, "is_active": 1}]);
        ok(
            json!({"results": [{"id": id, "modified": "2027-01-15T07:00:00.123000", "indicators": indicators}], "next": next}),
        )
    };
    let first = || page("1", "a.example", Some("?page=2"));
    let server = Server::answering([
        first(),
        page("2", "b.example", None),
        page("1", "c.example", None),
        first(),
        first(),
    ]);
    let mut feed = Feed::new(server.url("/api/v1/pulses/subscribed")).with_secret("s3cr3t");
    assert_eq!(feed.fetch(), ["a.example", "b.example"]);
    assert_eq!(feed.fetch(), ["b.example", "c.example"]);
    let requests = server.requests();
    assert_eq!((&*requests[1].query["page"], &*requests[1].headers["x-otx-api-key"]), ("2", "s3cr3t"));
    assert_eq!(requests[2].query["modified_since"], "2027-01-15T07:00:00.000000");
    feed.fails_with("stopped at page 2");
}

#[test]
fn otx_gets_the_given_path_and_limit_and_a_failed_page_is_requested_again() {
    let mut count = 0;
    let server = Server::start(move |request| {
        count += 1;
        let page: u32 = request.query.get("page").map_or(1, |page| page.parse().unwrap());
        let pulse = json!({"id": page, "indicators": [{"type": "hostname", "indicator": format!("p{page}.example")}]});
        match count {
            2 => answer(504, &[], "<html>Gateway Time-out</html>"),
            4 => answer(429, &["retry-after: 0"], ""),
            6 => String::new(),
            _ => ok(json!({"results": [pulse], "next": (page < 5).then(|| format!("?page={}", page + 1))})),
        }
    });
    assert_eq!(
        Feed::new(server.url("/api/v1/pulses/activity?limit=5")).with_secret("s3cr3t").fetch().len(),
        5
    );
    let requests = server.requests();
    assert_eq!(
        (requests.len(), &*requests[0].path, &*requests[0].query["limit"]),
        (8, "/api/v1/pulses/activity", "5")
    );
    assert_eq!(requests[0].query["modified_since"], "2026-09-17T08:00:00.000000");
}

#[test]
fn drafts_and_known_false_positives_of_misp_are_only_taken_on_request() {
    let server = Server::start(|request| {
        let (has_drafts, has_warned) =
            (request.body["published"] != true, request.body["enforceWarninglist"] != true);
        let all = [("bad.example", true), ("draft.example", has_drafts), ("warned.example", has_warned)];
        let found = all.iter().filter(|it| it.1 && request.body["page"] == 1).map(|it| attribute(it.0, it.0));
        ok(json!({"response": {"Attribute": found.collect::<Vec<_>>()}}))
    });
    let fetch = |query| {
        Feed::new(server.url(&format!("/attributes/restSearch{query}"))).with_secret("s3cr3t").fetch()
    };
    assert_eq!(fetch(""), ["bad.example"]);
    assert_eq!(fetch("?published=any&enforceWarninglist=false").len(), 3);
}
