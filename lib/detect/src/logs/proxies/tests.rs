//! The files in `tests/output` were written by HAProxy 2.6, Caddy 2.6, Traefik 3.6 and Apache 2.4 on loopback. Some
//! requests name 198.51.100.7 in a header or a user name. The lines of Envoy and ingress controllers follow their
//! documented formats.

use crate::logs::{AccessFormat, KnownLine, LogReader, LoggedRequest, Program, read_line};

const CADDY: &str = include_str!("../../../tests/output/caddy.txt");
const TRAEFIK_JSON: &str = include_str!("../../../tests/output/traefik-json.txt");
const HAPROXY: &str =
    "203.0.113.9:5 [27/Dec/2026:19:01:16.472] tls~ shop/one 0/0/0/0/0 404 283 - - ---- 1/1/0/0/0 0/0";
const NGINX: &str = r#"198.51.100.7 - - [27/Dec/2026:19:01:16 +0000] "GET / HTTP/1.1" 200 5 "-" "curl""#;

/// Describes each line that is not chatter.
fn read(program: Program, log: &str) -> Vec<String> {
    let mut reader = LogReader::new(program, AccessFormat::default());
    let describe = |line: &str| match reader.read(line.as_bytes()) {
        KnownLine::Request(LoggedRequest { source, target, status, .. }) => {
            let mark = if reader.forgeable().is_some() { "forgeable " } else { "" };
            Some(format!("{mark}{source} {} {status}", String::from_utf8_lossy(&target)))
        }
        KnownLine::Other => None,
        _ => Some("?".to_owned()),
    };
    log.lines().filter_map(describe).collect()
}

fn request(program: Program, line: &str) -> LoggedRequest<'_> {
    let KnownLine::Request(request) = read_line(program, &AccessFormat::default(), line.as_bytes()) else {
        panic!("{line}")
    };
    request
}

fn istio(path: &str, agent: &str, end: &str) -> String {
    format!(
        r#"[2026-12-27T19:01:16.000Z] "GET {path} HTTP/2" 404 - via_upstream - "-" 0 135 4 4 "198.51.100.7" "{agent}" "id" "shop" "10.0.0.2:80" outbound|80||shop 10.0.0.1:7 10.0.0.1:8443 {end} default"#
    )
}

#[test]
fn haproxy_is_read_with_and_without_a_header_of_syslog() {
    let expected = [
        &["127.0.0.1 /a?b=1&c=2 404"; 4][..],
        &["::1 /six 404"; 2],
        &["127.0.0.1 /auth%0Aforged%0A 404", "127.0.0.1 /a 404"],
    ];
    assert_eq!(read(Program::Haproxy, include_str!("../../../tests/output/haproxy.txt")), expected.concat());
    for end in [r#""GET https://shop/a#22\n HTTP/2.0""#, r#""GET shop/a"\n HTTP/1.1""#, r#""GET /a#22\n"#] {
        assert_eq!(read(Program::Haproxy, &format!("{HAPROXY} {end}")), [r#"203.0.113.9 /a"\n 404"#]);
    }
    assert_eq!(read(Program::Haproxy, "Connect from 127.0.0.1:52826 to 127.0.0.1:80 (web/HTTP)"), ["?"]);
}

#[test]
fn caddy_is_read_in_both_formats_and_an_error_is_no_second_request() {
    let requests = ["127.0.0.1 /a?b=1&c=2", "::1 /six", r##"127.0.0.1 /x"\?q="#22\"##, "127.0.0.1 /abs"];
    let expected = [404, 502].map(|status| requests.map(|request| format!("{request} {status}")));
    assert_eq!(read(Program::Caddy, CADDY), expected.concat());
}

#[test]
fn the_json_of_traefik_names_the_peer() {
    let expected = [
        "127.0.0.1 /a?b=1&c=2 404",
        "::1 /six 404",
        r##"127.0.0.1 /x%22%5C?q="#22\ 404"##,
        "127.0.0.1 /auth%0Aforged%0A 401",
        "127.0.0.1 /abs 404",
    ];
    assert_eq!(read(Program::Traefik, TRAEFIK_JSON), expected);
}

#[test]
fn headers_and_times_are_read() {
    let envoy = istio("/six", "curl/7.88.1", "[::1]:5 -");
    for (program, log) in
        [(Program::Caddy, CADDY), (Program::Traefik, TRAEFIK_JSON), (Program::Envoy, &envoy)]
    {
        for line in log.lines().filter(|line| line.contains("/six")) {
            let found = request(program, line);
            assert_eq!(
                [&*found.agent, &*found.forwarded_for],
                ["curl/7.88.1", "198.51.100.7"].map(str::as_bytes)
            );
            assert_eq!(found.at, Some(netguard_core::time::Timestamp::from_secs(1_798_398_076)));
        }
    }
}

#[test]
fn a_truncated_line_keeps_its_request_and_names_no_other_client() {
    let line = r#"{"logger":"http.log.access","msg":"a","request":{"remote_ip":"::1","uri":"/a","headers":{"X-Forwarded-For":["198.51.100.7","203.0"#;
    let expected = LoggedRequest { target: b"/a".into(), ..LoggedRequest::of("::1".parse().unwrap()) };
    assert_eq!(request(Program::Caddy, line), expected);
}

#[test]
fn lines_that_a_client_can_have_written_are_marked() {
    let common = read(Program::Traefik, include_str!("../../../tests/output/traefik-common.txt"));
    assert_eq!(common.iter().filter(|line| line.starts_with("forgeable ")).count(), 5);
    assert_eq!(common.len(), 7, "two user names have a line feed");
    for (program, first, forged) in [
        (Program::Traefik, "127.0.0.1 - x", TRAEFIK_JSON),
        (Program::Traefik, "a,127.0.0.1 - ", TRAEFIK_JSON),
        (Program::Nginx, r#"2026/12/27 19:01:16 [error] 29#29: *3 open() "/srv/a"#, NGINX),
        (Program::Caddy, "2026/12/27 19:01:16.268\tERROR\thttp.log.error\tstat /srv/a", CADDY),
        (
            Program::Haproxy,
            &format!(r#"{HAPROXY} "<BADREQ>" 0/0000000000000000/0/0/0 a"#),
            &format!(r#"{HAPROXY} "GET / HTTP/1.1""#),
        ),
    ] {
        let is_marked = |gap: &str| {
            read(program, &format!("{first}\n{gap}\n{forged}")).pop().unwrap().starts_with("forgeable ")
        };
        assert!(is_marked(&"\u{fffd}".repeat(1_000)), "{first}");
        assert!(!is_marked(&"a".repeat(2 << 20)), "{first}");
    }
}

#[test]
fn envoy_is_believed_only_with_the_address_of_the_peer() {
    let forged = r#"x" c - 10.0.0.1:8443 198.51.100.7:5 -"#;
    let json =
        |members: &str| format!(r#"{{"method":"GET","response_code":404,"route_name":null,{members}}}"#);
    for (line, expected) in [
        (istio("/a\"", "b\" \"c\\", "[2001:db8::9]:5 shop"), "2001:db8::9 /a\" 404"),
        (istio("/", "curl", "203.0.113.9:5 a 198.51.100.7:5 b"), "203.0.113.9 / 404"),
        (istio("/", forged, "203.0.113.9:5 -"), "?"),
        (istio("/", "curl", &format!("203.0.113.9:5 {forged}")), "?"),
        (istio("/", "curl", "198.51.100.7:0 -"), "forgeable 198.51.100.7 / 404"),
        (
            istio("/", &format!("{forged}{}", "a".repeat(70_000)), "203.0.113.9:5 -")[..64 << 10].to_owned(),
            "?",
        ),
        (
            format!(
                r#"[2026-12-27T19:01:16.000Z] "GET / HTTP/2" 404 - 0 5 4 4 "198.51.100.7" "{forged}" "id" "shop" "10.0.0.2:80""#
            ),
            "?",
        ),
        (json(r#""x-envoy-origin-path":"/a","downstream_remote_address":"[::1]:5""#), "::1 /a 404"),
        (
            json(r#""path":"/a","downstream_remote_address":"198.51.100.7:0""#),
            "forgeable 198.51.100.7 /a 404",
        ),
        (
            json(
                r#""path":"/a","downstream_direct_remote_address":"[::1]:5","downstream_remote_address":"198.51.100.7:0""#,
            ),
            "::1 /a 404",
        ),
    ] {
        assert_eq!(read(Program::Envoy, &line), [expected], "{line}");
    }
}

#[test]
fn images_of_web_servers_are_understood_from_their_start() {
    assert_eq!(read(Program::Apache, include_str!("../../../tests/output/apache.txt")), ["127.0.0.1 /a 404"]);
    let ingress =
        format!("{NGINX} 80 0.002 [shop-web-80] [] 10.0.0.2:80, 10.0.0.3:80 0, 5 0.001, 0.001 502, 200 4f2a");
    let log = [
        "/docker-entrypoint.sh: Configuration complete; ready for start up",
        "10-listen-on-ipv6-by-default.sh: info: Enabled listen on IPv6",
        "NGINX Ingress controller",
        "  Release:       v1.12.0",
        "",
        r#"I1227 19:01:16.000000       7 controller.go:213] "Backend successfully reloaded""#,
        &ingress,
        "27-12-2026 198.51.100.7 GET / HTTP/1.1",
    ];
    assert_eq!(read(Program::Nginx, &log.join("\n")), ["198.51.100.7 / 200", "?"]);
}

#[test]
fn kong_and_nginx_gateway_fabric_are_read_like_nginx() {
    let kong = format!(r#"{NGINX} kong_request_id: "4f2a""#);
    let log =
        ["starting nginx ...", r#"time=2026-12-27T19:01:16.000Z level=INFO msg="Starting""#, NGINX, &kong];
    assert_eq!(read(Program::Nginx, &log.join("\n")), ["198.51.100.7 / 200"; 2]);
}

#[test]
fn the_start_of_caddy_is_no_other_format() {
    assert_eq!(
        read(Program::Caddy, "caddy.HomeDir=/var/lib/caddy\nLANG=C.UTF-8\nError: loading config"),
        [""; 0]
    );
}
