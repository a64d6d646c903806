//! The table of routes, by system.

use super::{
    Answer::{self, Documentation, Events, Health, List, Operation, Own, Refused},
    OlderRoute, answers,
    fields::Rule::{Acknowledged, Always, Hours, Limit, Named},
    lists, series,
};
use http::StatusCode;

const SENTINEL: &str = "NetSentinel";
const AGENT: &str = "Network Security Agent";
const PROJECT: &str = "Cybersecurity Project";

const SUSPICIOUS: &str = "warning,detection";

const fn get(system: &'static str, path: &'static str, answer: Answer) -> OlderRoute {
    OlderRoute { system, method: "GET", path, answer }
}

const fn post(system: &'static str, path: &'static str, answer: Answer) -> OlderRoute {
    OlderRoute { system, method: "POST", path, answer }
}

pub(super) static ROUTES: &[OlderRoute] = &[
    get(SENTINEL, "/health", Health),
    get(SENTINEL, "/metrics", Own(answers::metrics, "counters of the cluster for Prometheus")),
    get(SENTINEL, "/threats", Own(lists::threats, "decisions, the highest score first")),
    get(SENTINEL, "/threats/{ip}", Operation("explain", &[Named("ip", "what")])),
    get(SENTINEL, "/firewall/status", Own(answers::responders, "responders")),
    get(
        SENTINEL,
        "/firewall/blocked",
        Own(lists::blocked, "the blocks, and all their addresses in `blocked_ips`"),
    ),
    get(SENTINEL, "/firewall/check/{ip}", Own(answers::check, "whether an address is blocked, and why")),
    post(
        SENTINEL,
        "/firewall/block/{ip}",
        Operation("block", &[Named("ip", "prefix"), Named("reason", "reason")]),
    ),
    post(
        SENTINEL,
        "/firewall/unblock/{ip}",
        Operation("unblock", &[Named("ip", "prefix"), Named("reason", "reason")]),
    ),
    get(SENTINEL, "/packet/status", Own(answers::sensors, "sensors")),
    get(
        SENTINEL,
        "/packet/flows",
        Operation(
            "list_flows",
            &[
                Named("src_ip", "source"),
                Named("dst_ip", "destination"),
                Named("dst_port", "port"),
                Hours,
                Limit("limit"),
            ],
        ),
    ),
    get(
        SENTINEL,
        "/packet/anomalies",
        List(
            "list_events",
            &[Always("types", SUSPICIOUS), Named("src_ip", "search"), Limit("limit")],
            &["events", "anomalies"],
        ),
    ),
    post(
        SENTINEL,
        "/packet/start",
        Own(
            answers::start_capture,
            "ends the pause of `sensor` or of all, which needs an owner; without a pause, 200 if sensors capture, otherwise 409",
        ),
    ),
    post(
        SENTINEL,
        "/packet/stop",
        Own(answers::stop_capture, "pauses `sensor` or all, for an hour or `for_seconds`; needs an owner"),
    ),
    get(SENTINEL, "/threat-intel/status", Operation("list_feeds", &[])),
    get(
        SENTINEL,
        "/threat-intel/indicators",
        List("list_indicators", &[Named("type", "type"), Limit("limit")], &["indicators"]),
    ),
    get(SENTINEL, "/threat-intel/check/{indicator}", Operation("explain", &[Named("indicator", "what")])),
    get(SENTINEL, "/threat-intel/feeds", Operation("list_feeds", &[])),
    post(
        SENTINEL,
        "/threat-intel/feeds/{feed}/enable",
        Operation("enable_feed", &[Named("feed", "name"), Named("enabled", "enabled")]),
    ),
    post(SENTINEL, "/threat-intel/update", Operation("refresh_feeds", &[])),
    get(SENTINEL, "/db/status", Own(answers::history, "how far back events and flows are stored")),
    get(
        SENTINEL,
        "/db/search/events",
        List(
            "list_events",
            &[Named("type", "types"), Named("src_ip", "search"), Hours, Limit("size")],
            &["events"],
        ),
    ),
    get(
        SENTINEL,
        "/db/events/recent",
        List("list_events", &[Named("type", "types"), Hours, Limit("limit")], &["events"]),
    ),
    get(
        SENTINEL,
        "/db/anomalies/recent",
        List("list_events", &[Always("types", SUSPICIOUS), Hours, Limit("limit")], &["events", "anomalies"]),
    ),
    get(
        SENTINEL,
        "/db/metrics/{metric}",
        Own(series::metric, "a counter, or a series over `hours` in `data`"),
    ),
    get(
        SENTINEL,
        "/alerts",
        List("list_alerts", &[Acknowledged, Named("severity", "severity"), Limit("limit")], &["alerts"]),
    ),
    get(
        SENTINEL,
        "/alerts/",
        List("list_alerts", &[Acknowledged, Named("severity", "severity"), Limit("limit")], &["alerts"]),
    ),
    get(SENTINEL, "/alerts/status", Own(answers::alerting, "the numbers of alerts and channels")),
    get(SENTINEL, "/alerts/rules", Own(answers::rules, "which channel gets which alerts")),
    get(SENTINEL, "/alerts/templates", Own(answers::templates, "the kinds of alerts, with their wording")),
    post(SENTINEL, "/alerts/{id}/acknowledge", Operation("acknowledge_alert", &[Named("id", "id")])),
    post(
        SENTINEL,
        "/alerts/{id}/resolve",
        Operation("resolve_alert", &[Named("id", "id"), Always("verdict", "real")]),
    ),
    post(
        SENTINEL,
        "/alerts/test",
        Own(
            answers::test_channel,
            "a test message to the `channel` in the body, or to those for its `severity`",
        ),
    ),
    get(SENTINEL, "/ml/model-info", Operation("list_models", &[])),
    post(SENTINEL, "/ml/train", Operation("train_model", &[Named("seed", "seed")])),
    get(AGENT, "/status", Operation("get_status", &[])),
    get(
        AGENT,
        "/api/v1/metrics",
        Own(
            answers::metrics_as_accepted,
            "counters of the cluster in JSON, or with `Accept: text/plain` for Prometheus",
        ),
    ),
    get(
        AGENT,
        "/api/v1/stats",
        Own(answers::stats, "the status, with the report of the last day in `last_day`"),
    ),
    get(
        AGENT,
        "/api/v1/blocklist",
        Own(lists::blocked, "the blocks, and all their addresses in `blocked_ips`"),
    ),
    post(
        AGENT,
        "/api/v1/blocklist",
        Operation("block", &[Named("ip", "prefix"), Named("reason", "reason"), Named("ttl", "ttl_seconds")]),
    ),
    OlderRoute {
        system: AGENT,
        method: "DELETE",
        path: "/api/v1/blocklist",
        answer: Operation("unblock", &[Named("ip", "prefix"), Named("reason", "reason")]),
    },
    post(
        AGENT,
        "/api/v1/config",
        Own(answers::apply_policy, "changes the settings of the policy that the body has"),
    ),
    post(PROJECT, "/api/auth/signup", Refused(StatusCode::FORBIDDEN, "owners add users, on the page Users")),
    get(PROJECT, "/api/docs/swagger/", Documentation),
    get(PROJECT, "/api/live/threats/", Events("decision,warning,detection")),
    get(PROJECT, "/api/live/alerts/", Events("warning,detection,condition,not_effective")),
    get(PROJECT, "/api/live/anomalies/", Events(SUSPICIOUS)),
    get(PROJECT, "/api/live/decoys/", Events("decoy_session,decoy_port,honeytoken")),
];
