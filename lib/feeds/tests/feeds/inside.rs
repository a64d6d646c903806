//! The guard against inside addresses. Each test has a namespace without a route out, and a server at each address that it names.

use crate::{
    Feed,
    server::{Server, answer, ok},
};
use netguard_testkit::{
    network::{Network, inside, ip},
    requirements::has_root,
};
use serde_json::json;
use std::{env, process::Command};

/// Runs a test with the inside server, and with the outside one, which leads to the URL in the parameter `to`.
fn in_namespace(test: impl FnOnce(&Server, &Server) + Send) {
    if !has_root() {
        return;
    }
    let mut network = Network::default();
    let host = network.add_host("feeds");
    ip(&host, "address add 10.9.0.1/32 dev lo\naddress add 203.0.113.9/32 dev lo");
    inside(&host, || {
        let private = Server::at("10.9.0.1:80", None, |_| ok(json!({"results": []})));
        let public =
            Server::at("203.0.113.9:80", None, |request| match (&*request.path, request.query.get("to")) {
                ("/api/v1/pulses/subscribed", to) => ok(json!({"results": [], "next": to})),
                (_, Some(to)) => answer(302, &[&format!("location: {to}")], ""),
                _ => ok("bad.example"),
            });
        test(&private, &public);
    });
}

fn feed(url: &str) -> Feed {
    let mut feed = Feed::new(url.to_owned());
    let [private, public] = ["10.9.0.1", "203.0.113.9"].map(|address| address.parse().unwrap());
    let hosts = [
        ("inside.test", vec![private]),
        ("outside.test", vec![public]),
        ("both.test", vec![private, public]),
    ];
    feed.hosts = hosts.map(|(name, addresses)| (name.to_owned(), addresses)).into();
    feed.settings.allow_private = false;
    feed
}

#[test]
fn an_inside_server_gets_no_connection_unless_the_feed_allows_it() {
    in_namespace(|private, _| {
        for host in ["10.9.0.1", "inside.test", "[::ffff:10.9.0.1]", "0x0a090001"] {
            for way in ["", "http://outside.test/?to=", "http://outside.test/api/v1/pulses/subscribed?to="] {
                let mut feed = feed(&format!("{way}http://{host}/"));
                feed.fails_with(
                    "is an inside address: if the server is yours, give the feed --allow-private",
                );
                assert_eq!(private.requests().len(), 0, "{way}{host}");
                feed.settings.allow_private = true;
                feed.fetch();
                assert_eq!(private.requests().len(), 1, "{way}{host}");
            }
        }
    });
}

#[test]
fn a_name_with_both_kinds_of_addresses_reaches_only_the_outside() {
    in_namespace(|private, _| {
        assert_eq!(feed("http://both.test/").fetch(), ["bad.example"]);
        assert_eq!(private.requests().len(), 0);
    });
}

#[test]
fn three_redirects_are_followed_and_the_secret_stays_with_its_origin() {
    in_namespace(|_, public| {
        feed("http://outside.test/?to=/?to=http://203.0.113.9/?to=/").with_secret("s3cr3t").fetch();
        let sent: Vec<_> =
            public.requests().iter().map(|request| request.headers.contains_key("authorization")).collect();
        assert_eq!(sent, [true, true, false, false]);
        feed("http://outside.test/?to=/?to=/?to=/?to=/").fails_with("redirects more than 3 times");
    });
}

#[test]
fn only_the_proxy_of_the_settings_is_used() {
    in_namespace(|proxy, public| {
        let mut feed = feed("http://outside.test/");
        feed.coordinator.proxy = Some("http://inside.test".into());
        feed.fetch();
        assert_eq!((proxy.requests().len(), public.requests().len()), (1, 0));

        let mut other_test = Command::new(env::current_exe().unwrap());
        other_test.arg("inside::a_name_with_both").env("HTTP_PROXY", "http://10.9.0.1");
        let output = other_test.env_remove("NO_PROXY").env_remove("no_proxy").output().unwrap();
        assert!(String::from_utf8_lossy(&output.stdout).contains(" 1 passed"), "{output:?}");
    });
}
