use super::*;
use crate::{clock::now, emergency_stop::EmergencyStop};
use netguard_core::{
    change::Entry,
    plan::{Desired, Scope},
    trace::TraceParent,
};
use netguard_daemon::{drain::Drain, metrics::DropCounters};
use netguard_proto::envoy::{
    Address, AttributeContext, CheckRequest, CheckResponse, SocketAddress,
    address::Address as Of,
    attribute_context::{HttpRequest, Peer, Request},
    authorization_client::AuthorizationClient,
    check_response::HttpResponse,
};
use std::{collections::BTreeSet, net::SocketAddr, time::Duration};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt, BufReader},
    net::TcpStream,
};

const BLOCKED: &str = "203.0.113.7";
const THROTTLED: &str = "198.51.100.9";

fn entry(element: Element) -> Entry {
    Entry {
        decision: DecisionId(0xab),
        verb: element.verb,
        target: element.target,
        expires_at: now().saturating_add(Duration::from_secs(3_600)),
        trace: TraceParent::default(),
        revision: 1,
        rollout: None,
    }
}

fn update(gate: &ForwardAuth, desired: &Desired, scope: Scope<'_>) {
    let layout = Layout::new(desired, now(), scope);
    gate.update(&layout, 2, |element| desired.entry(element).map(|entry| entry.decision));
}

fn desired() -> Desired {
    let mut desired = Desired::default();
    desired.insert(entry(Element::block(BLOCKED.parse().unwrap())));
    desired.insert(entry(Element::block("2001:db8:7::/48".parse().unwrap())));
    desired.insert(entry(Element::throttle(THROTTLED.parse().unwrap())));
    desired
}

/// A gate that listens on loopback and has the decisions of [`desired`].
struct Listener {
    gate: ForwardAuth,
    address: SocketAddr,
    metrics: ForwardAuthMetrics,
    drain: Drain,
    directory: tempfile::TempDir,
}

impl Listener {
    async fn open(change: impl FnOnce(&mut ForwardAuthConfig)) -> Self {
        let (gate, metrics, drain) = (ForwardAuth::new(), ForwardAuthMetrics::default(), Drain::new());
        let place = tempfile::tempdir().unwrap();
        let switch = EmergencyStop::new(place.path().to_owned(), place.path().to_owned());
        let mut config =
            ForwardAuthConfig { listen: "127.0.0.1:0".parse().unwrap(), ..ForwardAuthConfig::default() };
        change(&mut config);
        let (counted, dropped) = (metrics.clone(), DropCounters::unregistered());
        let address =
            listen(gate.clone(), config, "", switch, counted, dropped, drain.clone()).await.unwrap();
        update(&gate, &desired(), Scope::All);
        Self { gate, address, metrics, drain, directory: place }
    }

    async fn connect(&self) -> Client {
        Client(BufReader::new(TcpStream::connect(self.address).await.unwrap()))
    }

    /// Sends one request with these header lines on a new connection.
    async fn request(&self, path: &str, lines: &str) -> Response {
        self.connect().await.request("GET", path, lines).await
    }

    /// Sends a gRPC request as Envoy does.
    async fn check(&self, source: &str, forwarded: Option<&str>) -> Result<CheckResponse, tonic::Status> {
        let mut client = AuthorizationClient::connect(format!("http://{}", self.address)).await.unwrap();
        let mut http = HttpRequest::default();
        if let Some(value) = forwarded {
            http.headers.insert("x-forwarded-for".into(), value.into());
        }
        let address = Some(Of::SocketAddress(SocketAddress { address: source.into() }));
        let source = Some(Peer { address: Some(Address { address }) });
        let request = Some(Request { http: Some(http) });
        let attributes = Some(AttributeContext { source, request });
        client.check(CheckRequest { attributes }).await.map(tonic::Response::into_inner)
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        self.drain.start();
    }
}

struct Client(BufReader<TcpStream>);

#[derive(Debug)]
struct Response {
    status: u16,
    head: String,
    body: String,
}

impl Response {
    fn header(&self, name: &str) -> Option<&str> {
        self.head.lines().find_map(|line| {
            let (key, value) = line.split_once(": ")?;
            key.eq_ignore_ascii_case(name).then_some(value)
        })
    }
}

impl Client {
    async fn request(&mut self, method: &str, path: &str, lines: &str) -> Response {
        let request = format!("{method} {path} HTTP/1.1\r\nHost: gate\r\n{lines}\r\n");
        self.0.get_mut().write_all(request.as_bytes()).await.unwrap();
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            head.push(char::from(self.0.read_u8().await.unwrap()));
        }
        let status = head[9..12].parse().unwrap();
        let mut response = Response { status, head, body: String::new() };
        let length = response.header("content-length").map_or(0, |length| length.parse().unwrap());
        if method != "HEAD" {
            let mut body = vec![0; length];
            self.0.read_exact(&mut body).await.unwrap();
            response.body = String::from_utf8(body).unwrap();
        }
        response
    }
}

#[test]
fn every_client_passes_while_nothing_may_be_enforced() {
    let (gate, blocked) = (ForwardAuth::new(), BLOCKED.parse().unwrap());
    assert_eq!(gate.decide(blocked, now()), Answer::Open(OpenReason::NoSnapshot));
    update(&gate, &desired(), Scope::All);
    assert!(matches!(gate.decide(blocked, now()), Answer::Blocked { decision: DecisionId(0xab), .. }));
    gate.set_switched_off(true);
    assert_eq!(gate.decide(blocked, now()), Answer::Open(OpenReason::SwitchedOff));
    gate.set_switched_off(false);
    assert!(!gate.decide(blocked, now()).passes());
    update(&gate, &Desired::default(), Scope::All);
    assert_eq!(gate.decide(blocked, now()), Answer::Pass);
}

#[test]
fn a_gate_has_exactly_the_planned_decisions() {
    let (gate, mut desired) = (ForwardAuth::new(), desired());
    let put = |desired: &mut Desired, prefix: &str| {
        let element = Element::block(prefix.parse().unwrap());
        desired.insert(entry(element));
        element
    };
    // A prefix that overlaps the never-block list is left out completely, whatever form it has.
    put(&mut desired, "126.0.0.0/7");
    put(&mut desired, "64:ff9b::7f00:1");
    update(&gate, &desired, Scope::All);
    let passes = |address: &str| gate.decide(address.parse().unwrap(), now()).passes();
    for passing in ["127.0.0.1", "126.0.0.1", "64:ff9b::7f00:1", "::ffff:127.0.0.1", "2001:db8:8::1"] {
        assert!(passes(passing), "{passing}");
    }
    for refused in [BLOCKED, "::ffff:203.0.113.7", "2001:db8:7::1", "2001:db8:7:ffff:ffff:ffff:ffff:ffff"] {
        assert!(!passes(refused), "{refused}");
    }
    // A delta with a wider prefix removes the entries that it covers, and they return when it is removed.
    let wide = put(&mut desired, "203.0.113.0/24");
    update(&gate, &desired, Scope::Touched(&BTreeSet::from([wide])));
    assert!(!passes("203.0.113.200") && !passes(BLOCKED));
    desired.remove(wide.verb, wide.target);
    update(&gate, &desired, Scope::Touched(&BTreeSet::from([wide])));
    assert!(passes("203.0.113.200") && !passes(BLOCKED));
    // An expired entry has no effect, even if it was not removed yet.
    let later = now().saturating_add(Duration::from_secs(3_601));
    assert_eq!(gate.decide(BLOCKED.parse().unwrap(), later), Answer::Pass);
}

#[tokio::test]
async fn answers_have_a_status_and_headers_on_one_connection() {
    let listener = Listener::open(|_| {}).await;
    let mut proxy = listener.connect().await;
    for method in ["GET", "HEAD", "POST", "DELETE", "PROPFIND"] {
        let response = proxy
            .request(method, "/any/path?query", "X-Forwarded-For: 192.0.2.1\r\nContent-Length: 0\r\n")
            .await;
        assert_eq!((response.status, response.header("x-netguard-answer")), (200, Some("pass")), "{method}");
    }
    let response = proxy.request("GET", "/", &format!("X-Forwarded-For: 192.0.2.1, {BLOCKED}\r\n")).await;
    assert_eq!((response.status, response.header("x-netguard-answer")), (403, Some("block")));
    let id = "000000000000000000000000000000ab";
    assert_eq!(response.header("x-netguard-decision"), Some(id));
    assert_eq!(response.body, format!("blocked (decision {id})\n"));
    let left: u64 = response.header("retry-after").unwrap().parse().unwrap();
    assert!((3_500..=3_600).contains(&left), "{left}");
    assert_eq!(response.header("cache-control"), Some("no-store"));
    // The test's rate is two requests a minute.
    let throttled = format!("X-Forwarded-For: {THROTTLED}\r\n");
    for expected in [200, 200, 429] {
        let response = proxy.request("GET", "/", &throttled).await;
        assert_eq!((response.status, response.header("x-netguard-decision")), (expected, Some(id)));
    }
    // nginx does not understand the status 429.
    let response = proxy.request("GET", "/nginx", &throttled).await;
    assert_eq!((response.status, response.header("x-netguard-answer")), (403, Some("throttle")));
    assert!(response.header("retry-after").is_some());
    let mut shown = String::new();
    let mut registry = netguard_daemon::metrics::prometheus_client::registry::Registry::default();
    listener.metrics.register(&listener.gate, &mut registry);
    netguard_daemon::metrics::prometheus_client::encoding::text::encode(&mut shown, &registry).unwrap();
    for line in [
        "responder_gate_requests_total{answer=\"pass\"} 5",
        "responder_gate_requests_total{answer=\"block\"} 1",
        "responder_gate_requests_total{answer=\"throttle\"} 2",
        "responder_gate_answer_seconds_count 10",
        "responder_gate_entries 3",
        "responder_gate_open 0",
    ] {
        assert!(shown.contains(line), "{line} missing in {shown}");
    }
}

#[tokio::test]
async fn only_trusted_proxies_name_the_client() {
    let listener =
        Listener::open(|config| config.trusted_proxies = vec!["192.0.2.0/24".parse().unwrap()]).await;
    listener.gate.web().websites().set_policy([].iter(), now());
    // The peer 127.0.0.1 is no trusted proxy here, so it is the client, whatever its headers say.
    let response = listener.request("/", &format!("X-Forwarded-For: {BLOCKED}\r\n")).await;
    assert_eq!((response.status, response.header("x-netguard-answer")), (200, Some("pass")));
    assert_eq!(listener.check(BLOCKED, None).await.unwrap_err().code(), tonic::Code::PermissionDenied);
    let is_connected = |listener: &Listener| {
        listener.gate.web().websites().connections(now()).any(|(_, state)| state.queries())
    };
    assert!(!is_connected(&listener));

    let listener =
        Listener::open(|config| config.trusted_proxies.push("192.0.2.0/24".parse().unwrap())).await;
    listener.gate.web().websites().set_policy([].iter(), now());
    for (value, expected) in [
        (format!("{BLOCKED}, 192.0.2.5"), 403),
        (format!("{BLOCKED}\r\nX-Forwarded-For: 192.0.2.5"), 403),
        (format!("{BLOCKED}, 10.9.9.9"), 200),
        (format!("[::ffff:{BLOCKED}]:1234"), 403),
    ] {
        assert_eq!(
            listener.request("/", &format!("X-Forwarded-For: {value}\r\n")).await.status,
            expected,
            "{value}"
        );
    }
    assert!(is_connected(&listener));
}

#[tokio::test]
async fn in_a_network_that_may_query_only_fronts_name_another_client() {
    let listener = Listener::open(|config| {
        config.trusted_proxies = vec!["192.0.2.0/24".parse().unwrap()];
        config.queries_from = ["127.0.0.0/8", "10.200.0.0/16"].map(|it| it.parse().unwrap()).into();
    })
    .await;
    let (balancer, pod) = ("10.200.8.2", "10.200.1.7");
    let fronts = [balancer].map(|it| it.parse::<netguard_core::net::Prefix>().unwrap()).into_iter().collect();
    listener.gate.web().set(WebAccess { fronts, ..WebAccess::default() });

    for (last_hop, passes) in [(balancer, false), (pod, true)] {
        let by_http = listener.request("/", &format!("X-Forwarded-For: {BLOCKED}, {last_hop}\r\n")).await;
        let by_envoy = listener.check(last_hop, Some(BLOCKED)).await.unwrap().status.unwrap();
        assert_eq!((by_http.status == 200, by_envoy.code == 0), (passes, passes), "{last_hop}");
    }
}

#[tokio::test]
async fn the_configuration_decides_about_clients_without_an_address() {
    let unreadable = [
        ("", "no-client-address"),
        ("X-Forwarded-For: \r\n", "no-client-address"),
        ("X-Forwarded-For: unknown\r\n", "malformed-client-address"),
        ("X-Forwarded-For: 203.0.113.7, 010.0.0.1\r\n", "malformed-client-address"),
        ("X-Forwarded-For: \u{fe}\u{ff}\r\n", "malformed-client-address"),
    ];
    let (refusing, passing) =
        (Listener::open(|_| {}).await, Listener::open(|config| config.on_error = OnError::Pass).await);
    for (lines, why) in unreadable {
        let response = refusing.request("/", lines).await;
        assert_eq!((response.status, response.header("x-netguard-why")), (403, Some(why)), "{lines:?}");
        assert!(!response.body.is_empty());
        let response = passing.request("/", lines).await;
        assert_eq!((response.status, response.header("x-netguard-why")), (200, Some(why)), "{lines:?}");
    }
    let many = format!("X-Forwarded-For: {BLOCKED}{}\r\n", ",127.0.0.1".repeat(40));
    let response = refusing.request("/", &many).await;
    assert_eq!((response.status, response.header("x-netguard-why")), (403, Some("too-many-proxies")));
    // nginx can also use another header.
    let listener = Listener::open(|config| config.header = "X-Real-IP".parse().unwrap()).await;
    let response =
        listener.request("/", &format!("X-Forwarded-For: 192.0.2.1\r\nX-Real-IP: {BLOCKED}\r\n")).await;
    assert_eq!(response.status, 403);
}

#[tokio::test]
async fn a_gate_that_is_switched_off_lets_every_client_pass_and_says_why() {
    let listener = Listener::open(|_| {}).await;
    let blocked = format!("X-Forwarded-For: {BLOCKED}\r\n");
    assert_eq!(listener.request("/", &blocked).await.status, 403);
    std::fs::write(listener.directory.path().join("off"), "").unwrap();
    let deadline = tokio::time::Instant::now() + Duration::from_secs(60);
    loop {
        let response = listener.request("/", &blocked).await;
        if response.status == 200 {
            assert_eq!(response.header("x-netguard-why"), Some("switched-off"));
            break;
        }
        assert!(tokio::time::Instant::now() < deadline, "the emergency stop is not noticed");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    assert_eq!(listener.check(BLOCKED, None).await.unwrap().status.unwrap().code, 0);
}

#[tokio::test]
async fn envoy_is_answered_over_grpc_on_the_same_port() {
    let listener = Listener::open(|_| {}).await;
    let code = |response: &CheckResponse| response.status.as_ref().unwrap().code;
    let passed = listener.check("192.0.2.1", None).await.unwrap();
    assert_eq!(code(&passed), 0);
    assert!(matches!(passed.http_response, Some(HttpResponse::OkResponse(_))));
    // Envoy sends the client's address. A header only counts if the client is a trusted proxy.
    for (source, forwarded) in
        [(BLOCKED, None), (BLOCKED, Some("192.0.2.1")), ("127.0.0.1", Some(BLOCKED)), ("::1", Some(BLOCKED))]
    {
        let refused = listener.check(source, forwarded).await.unwrap();
        assert_eq!(code(&refused), 7, "{source} {forwarded:?}");
        let Some(HttpResponse::DeniedResponse(denied)) = refused.http_response else { panic!("{source}") };
        assert_eq!(denied.status.unwrap().code, 403);
        assert!(denied.body.starts_with("blocked (decision "));
        let headers: Vec<_> = denied.headers.into_iter().map(|option| option.header.unwrap()).collect();
        assert!(headers.iter().any(|header| header.key == "x-netguard-decision"), "{headers:?}");
    }
    assert_eq!(code(&listener.check("192.0.2.1", Some(BLOCKED)).await.unwrap()), 0);
    assert_eq!(code(&listener.check("127.0.0.1", None).await.unwrap()), 0);
    assert_eq!(code(&listener.check("127.0.0.1", Some("x")).await.unwrap()), 7);
    for expected in [0, 0, 8] {
        let answer = listener.check(THROTTLED, None).await.unwrap();
        assert_eq!(code(&answer), expected);
        if let Some(HttpResponse::DeniedResponse(denied)) = answer.http_response {
            assert_eq!(denied.status.unwrap().code, 429);
        }
    }
    assert_eq!(listener.check("no address", None).await.unwrap_err().code(), tonic::Code::InvalidArgument);
}

#[tokio::test]
async fn malformed_requests_are_refused_and_others_answered() {
    let listener = Listener::open(|_| {}).await;
    // An empty expectation means that the input is neither of the two protocols, so the connection is closed.
    for (sent, expected) in [
        ("GET http://gate/ HTTP/1.1\r\nHost: gate\r\n\r\n", "HTTP/1.1 400"),
        ("GET / HTTP/1.1\r\n\r\n", "HTTP/1.1 400"),
        ("GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n", "HTTP/1.1 400"),
        ("PRI * HTTP/1.1\r\n\r\n", ""),
        ("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\nnothing of the kind", ""),
        ("\u{16}\u{3}\u{1}", ""),
    ] {
        let mut stream = TcpStream::connect(listener.address).await.unwrap();
        stream.write_all(sent.as_bytes()).await.unwrap();
        let mut answer = Vec::new();
        if expected.is_empty() {
            stream.shutdown().await.unwrap();
            // A reset connection is accepted too.
            let _ = stream.read_to_end(&mut answer).await;
        } else {
            stream.read_buf(&mut answer).await.unwrap();
        }
        let answer = String::from_utf8_lossy(&answer);
        assert!(answer.starts_with(expected) && !answer.starts_with("HTTP/1.1 2"), "{sent:?}: {answer:?}");
    }
    assert_eq!(listener.request("/", &format!("X-Forwarded-For: {BLOCKED}\r\n")).await.status, 403);
}

/// Caddy and Traefik forward what a client sends, including a GET with a body, large cookies and many
/// headers.
#[tokio::test]
async fn unusual_requests_of_clients_are_answered() {
    let listener = Listener::open(|_| {}).await;
    let mut proxy = listener.connect().await;
    let chunked = "Transfer-Encoding: chunked\r\n\r\n5\r\n12345\r\n0\r\n";
    let large = format!("Content-Length: {}\r\n\r\n{}", 1 << 20, "x".repeat((1 << 20) - 2));
    let cookies = format!("Cookie: a={}\r\n", "a".repeat(8_000)).repeat(7);
    let many: String = (0..110).map(|n| format!("X-{n}: 1\r\n")).collect();
    // Each value ends with the line that ends the header or the body.
    for unusual in ["Content-Length: 7\r\n\r\n12345", chunked, &large, &cookies, &many] {
        for method in ["GET", "POST"] {
            for (client, status) in [("192.0.2.1", 200), (BLOCKED, 403)] {
                let response =
                    proxy.request(method, "/", &format!("X-Forwarded-For: {client}\r\n{unusual}")).await;
                assert_eq!(response.status, status, "{method} {}", &unusual[..20.min(unusual.len())]);
            }
        }
    }
}
