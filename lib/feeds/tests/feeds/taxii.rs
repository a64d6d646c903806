//! TAXII 2.1 and 2.0, and OpenCTI, as mocks. `netguard-lab intel` reads a real server.

use crate::{
    Feed,
    server::{Request, Server, answer, ok},
};
use serde_json::{Value, json};

const COLLECTION: &str = "/root/collections/1/";

fn indicator(id: usize) -> Value {
    json!({"type": "indicator", "id": format!("indicator--{id}"), "modified": "2027-01-15T00:00:00Z",
        "pattern": format!("[domain-name:value = 'n{id}.example']")})
}

/// Answers with 100 of 240 objects, of which 60 each were added at the same time.
fn envelope(request: &Request, has_next: bool) -> String {
    let added = |id| format!("2027-01-15T07:0{}:00.000000Z", id / 60);
    let first = request.query.get("next").map_or(0, |next| next.parse().unwrap());
    let ids: Vec<_> =
        (first..240).filter(|id| Some(&added(*id)) > request.query.get("added_after")).take(100).collect();
    let (last, objects) = (ids[ids.len() - 1], ids.into_iter().map(indicator).collect::<Value>());
    let body =
        json!({"more": last < 239, "next": has_next.then(|| (last + 1).to_string()), "objects": objects});
    answer(200, &[&format!("x-taxii-date-added-last: {}", added(last))], body)
}

#[test]
fn no_object_is_lost_or_doubled_by_next_by_dates_or_when_next_expires() {
    for (has_next, expires) in [(true, false), (false, false), (true, true)] {
        let server = Server::start(move |request| match expires && request.query.contains_key("next") {
            true => answer(400, &[], ""),
            false => envelope(request, has_next),
        });
        let mut feed = Feed::new(server.url(COLLECTION));
        assert_eq!([feed.fetch().len(), feed.fetch().len()], [240, 240]);
        assert_eq!(server.requests().pop().unwrap().query["added_after"], "2027-01-15T07:02:59.000000Z");
    }
}

#[test]
fn a_revoked_object_takes_only_its_own_entries_with_it() {
    let page = |objects: &[Value]| {
        answer(200, &["x-taxii-date-added-last: 2027-01-15T07:00:00Z"], json!({"objects": objects}))
    };
    let mut all = [0, 1, 2, 3].map(indicator);
    all[3]["pattern"] = all[0]["pattern"].clone();
    let first = page(&all);
    (all[0]["revoked"], all[1]["revoked"], all[2]["pattern"]) =
        (json!(true), json!(true), indicator(9)["pattern"].take());
    let server = Server::answering([
        first,
        answer(500, &["retry-after: 3600"], ""),
        page(&all[..3]),
        ok("{}"),
        ok(""),
    ]);
    let mut feed = Feed::new(server.url(COLLECTION));
    assert_eq!(feed.fetch(), ["n0.example", "n0.example", "n1.example", "n2.example"]);
    feed.fails_with("500");
    for _ in 0..3 {
        assert_eq!(feed.fetch(), ["n0.example", "n9.example"]);
    }
}

#[test]
fn opencti_is_read_from_its_discovery_or_its_root() {
    let server = Server::start(|request| match &*request.path {
        _ if request.headers["authorization"] != "Bearer s3cr3t" => answer(401, &[], ""),
        "/taxii2/" => ok(json!({"api_roots": ["/taxii2/root/"]})),
        "/taxii2/root/collections/" => {
            ok(json!({"collections": [{"id": "1", "can_read": true}, {"id": "2", "can_read": false}]}))
        }
        "/taxii2/root/collections/1/objects/" => envelope(request, true),
        _ => answer(404, &[], ""),
    });
    for path in ["/taxii2", "/taxii2/root", "/taxii2/root/collections/1/objects"] {
        assert_eq!(Feed::new(server.url(path)).with_secret("s3cr3t").fetch().len(), 240, "{path}");
    }
}

#[test]
fn a_server_of_version_2_0_is_read_by_ranges() {
    let server = Server::start(|request| {
        if request.headers["accept"] != "application/vnd.oasis.stix+json; version=2.0" {
            return answer(406, &[], "");
        }
        let first: usize = request.headers["range"].split([' ', '-']).nth(1).unwrap().parse().unwrap();
        let last = (first + 99).min(239);
        let bundle = json!({"type": "bundle", "spec_version": "2.0", "objects": (first..=last).map(indicator).collect::<Value>()});
        answer(206, &[&format!("content-range: items {first}-{last}/240")], bundle)
    });
    assert_eq!(Feed::new(server.url(COLLECTION)).fetch().len(), 240);
}

#[test]
fn paging_without_an_end_stops_and_names_the_page() {
    for (step, words) in [
        (None, "page 1: the server announces more"),
        (Some(0), "page 2: the server repeats"),
        (Some(1), "page 201: "),
    ] {
        let mut page = 0;
        let server = Server::start(move |_| {
            page += 1;
            ok(
                json!({"more": true, "next": step.map(|step| format!("{}", page * step)), "objects": [indicator(0)]}),
            )
        });
        Feed::new(server.url(COLLECTION)).fails_with(words);
    }
}

#[test]
fn a_date_in_the_future_is_no_cursor() {
    let server = Server::start(|_| {
        answer(200, &["x-taxii-date-added-last: 2099-01-01T00:00:00Z"], json!({"objects": [indicator(0)]}))
    });
    let mut feed = Feed::new(server.url(COLLECTION));
    assert_eq!(feed.fetch(), ["n0.example"]);
    assert_eq!(feed.last.unwrap().cursor, "");
}
