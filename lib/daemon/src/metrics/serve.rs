//! Serves `/metrics`, `/healthz` and `/readyz` to everybody who can reach the port.
//!
//! Invariants: the listener has the same limits as every other one; however many clients read the metrics, they are
//! formatted at most once in [`FRESH`].

use super::{DropCounters, SharedMetrics, closed_ports};
use crate::{
    drain::Drain,
    readiness::Readiness,
    server::http::{self, Body, text_response, typed_response, with_connection_close},
};
use ::http::{HeaderValue, Method, Request, Response, StatusCode, header::ALLOW};
use bytes::Bytes;
use hyper::body::Incoming;
use prometheus_client::{encoding::text::encode, registry::Registry};
use std::{fmt, future::Future, io, net::SocketAddr, sync::Arc, time::Duration};
use tokio::{sync::Mutex, task::JoinHandle, time::Instant};

/// The stage under which refused connections are counted.
const STAGE: &str = "metrics_listener";
/// How long the formatted metrics are reused.
const FRESH: Duration = Duration::from_millis(100);
/// Pause between two attempts to open a port.
const RETRY_PAUSE: Duration = Duration::from_secs(2);
const OPENMETRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// Serves `/metrics`, `/healthz` and `/readyz` on `addr` until the process ends; returns the address bound.
///
/// Errors: the process cannot listen on the address.
pub async fn serve(addr: SocketAddr, metrics: SharedMetrics, ready: Readiness) -> io::Result<SocketAddr> {
    serve_until(addr, metrics, ready, std::future::pending()).await
}

/// Serves the paths of [`serve`] until `stop` completes; returns the address bound.
///
/// Errors: the process cannot listen on the address, unless it [waits for ports](super::wait_for_ports).
pub async fn serve_until(
    addr: SocketAddr,
    metrics: SharedMetrics,
    ready: Readiness,
    stop: impl Future<Output = ()> + Send + 'static,
) -> io::Result<SocketAddr> {
    let SharedMetrics { registry, dropped } = metrics;
    let listener = match bind(addr, dropped.clone()).await {
        Ok(listener) => Some(listener),
        Err(error) if closed_ports::add(addr, &error) => {
            tracing::warn!(%error, "there are no metrics and health checks until the port can be opened");
            None
        }
        Err(error) => return Err(error),
    };
    // A drain of its own: a process that stops does not wait for clients that are still reading.
    let drain = Drain::new();
    let stopping = drain.clone();
    tokio::spawn(async move {
        stop.await;
        stopping.start();
    });
    let Some(listener) = listener else {
        tokio::spawn(async move {
            if let Some(listener) =
                drain.token().run_until_cancelled_owned(bind_when_free(addr, dropped)).await
            {
                answer_until_drain(listener, registry, ready, drain);
            }
        });
        return Ok(addr);
    };
    let bound = listener.local_addr()?;
    answer_until_drain(listener, registry, ready, drain);
    Ok(bound)
}

async fn bind_when_free(addr: SocketAddr, dropped: DropCounters) -> http::HttpListener {
    loop {
        tokio::time::sleep(RETRY_PAUSE).await;
        if let Ok(listener) = bind(addr, dropped.clone()).await {
            closed_ports::remove(addr);
            return listener;
        }
    }
}

/// Serves the paths of [`serve`] while `work` runs. The port is free again when this returns the result.
///
/// Errors: the process cannot listen on the address.
pub async fn serve_during<T>(
    addr: SocketAddr,
    metrics: SharedMetrics,
    ready: Readiness,
    work: impl Future<Output = T>,
) -> io::Result<T> {
    let SharedMetrics { registry, dropped } = metrics;
    let (listener, drain) = (bind(addr, dropped).await?, Drain::new());
    let stop = drain.token().drop_guard();
    let answering = answer_until_drain(listener, registry, ready, drain);
    let result = work.await;
    drop(stop);
    // An error means that the task has panicked, which closes the port too.
    let _ = answering.await;
    Ok(result)
}

fn answer_until_drain(
    listener: http::HttpListener,
    registry: Arc<Registry>,
    ready: Readiness,
    drain: Drain,
) -> JoinHandle<()> {
    let page = Arc::new(MetricsEndpoint { registry, ready, formatted: Mutex::default() });
    tokio::spawn(listener.serve(
        move |request, _| {
            let page = page.clone();
            async move { page.answer(&request).await }
        },
        drain,
    ))
}

async fn bind(addr: SocketAddr, dropped: DropCounters) -> io::Result<http::HttpListener> {
    let listener = http::bind(addr, None, STAGE, dropped).await;
    listener.map_err(|error| io::Error::new(error.kind(), format!("metrics: {error}")))
}

struct MetricsEndpoint {
    registry: Arc<Registry>,
    ready: Readiness,
    formatted: Mutex<Option<(Instant, Bytes)>>,
}

impl MetricsEndpoint {
    async fn answer(&self, request: &Request<Incoming>) -> Response<Body> {
        let path = request.uri().path();
        if !matches!(path, "/metrics" | "/healthz" | "/readyz") {
            return with_connection_close(text_response(
                StatusCode::NOT_FOUND,
                "not found: use /metrics, /healthz or /readyz",
            ));
        }
        if !matches!(*request.method(), Method::GET | Method::HEAD) {
            let mut refused = with_connection_close(text_response(
                StatusCode::METHOD_NOT_ALLOWED,
                "only GET and HEAD are allowed",
            ));
            refused.headers_mut().insert(ALLOW, HeaderValue::from_static("GET, HEAD"));
            return refused;
        }
        match path {
            "/metrics" => match self.metrics().await {
                Ok(metrics) => typed_response(StatusCode::OK, OPENMETRICS, metrics),
                Err(fmt::Error) => {
                    text_response(StatusCode::INTERNAL_SERVER_ERROR, "the metrics cannot be formatted")
                }
            },
            "/healthz" => text_response(StatusCode::OK, "ok"),
            _ => {
                let waiting = self.ready.waiting_for();
                if waiting.is_empty() {
                    text_response(StatusCode::OK, "ready")
                } else {
                    let waiting = format!("waiting for: {}", waiting.join(", "));
                    text_response(StatusCode::SERVICE_UNAVAILABLE, &waiting)
                }
            }
        }
    }

    async fn metrics(&self) -> Result<Bytes, fmt::Error> {
        let mut written = self.formatted.lock().await;
        if let Some((at, text)) = &*written
            && at.elapsed() < FRESH
        {
            return Ok(text.clone());
        }
        let mut text = String::new();
        encode(&mut text, &self.registry)?;
        let text = Bytes::from(text);
        *written = Some((Instant::now(), text.clone()));
        Ok(text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::metrics::Metrics;
    use tokio::{
        io::{AsyncReadExt, AsyncWriteExt},
        net::{TcpListener, TcpSocket, TcpStream},
    };

    async fn response_to(mut stream: TcpStream, line: &str) -> String {
        let request = format!("{line} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).await.unwrap();
        answer
    }

    async fn get(addr: SocketAddr, path: &str) -> String {
        response_to(TcpStream::connect(addr).await.unwrap(), &format!("GET {path}")).await
    }

    #[tokio::test]
    async fn metrics_and_health_are_served() {
        let metrics = Metrics::new("sensor", "1.2.3");
        metrics.dropped().count_many("decode", "too_short", 3);
        let ready = Readiness::new();
        let blocker = ready.block("uplink");
        let addr = serve("127.0.0.1:0".parse().unwrap(), metrics.into_shared(), ready).await.unwrap();

        let text = get(addr, "/metrics").await;
        for line in [
            "content-type: application/openmetrics-text; version=1.0.0; charset=utf-8",
            "netguard_dropped_total{stage=\"decode\",reason=\"too_short\"} 3",
            "netguard_build_info{service=\"sensor\",version=\"1.2.3\"} 1",
            "netguard_process_resident_memory_bytes ",
            "# EOF",
        ] {
            assert!(text.contains(line), "{line} missing in {text}");
        }
        assert!(get(addr, "/healthz").await.starts_with("HTTP/1.1 200"));
        let waiting = get(addr, "/readyz").await;
        assert!(waiting.starts_with("HTTP/1.1 503") && waiting.contains("waiting for: uplink"), "{waiting}");
        drop(blocker);
        assert!(get(addr, "/readyz").await.starts_with("HTTP/1.1 200"));
        assert!(get(addr, "/").await.starts_with("HTTP/1.1 404"));
        let posted = response_to(TcpStream::connect(addr).await.unwrap(), "POST /metrics").await;
        assert!(posted.starts_with("HTTP/1.1 405"), "{posted}");
    }

    #[tokio::test]
    async fn the_port_is_free_again_after_the_work() {
        let addr = TcpListener::bind("127.0.0.9:0").await.unwrap().local_addr().unwrap();
        for _ in 0..2 {
            let metrics = Metrics::new("console", "1.2.3").into_shared();
            let answer = serve_during(addr, metrics, Readiness::new(), get(addr, "/readyz")).await.unwrap();
            assert!(answer.starts_with("HTTP/1.1 200"), "{answer}");
        }
    }

    #[tokio::test]
    async fn idle_connections_do_not_keep_other_clients_out_even_from_the_same_address() {
        let (metrics, ready) = (Metrics::new("sensor", "1.2.3"), Readiness::new());
        let dropped = metrics.dropped();
        let addr = serve("127.0.0.1:0".parse().unwrap(), metrics.into_shared(), ready).await.unwrap();
        let from = async |address: &str| {
            let socket = TcpSocket::new_v4().unwrap();
            socket.bind(address.parse().unwrap()).unwrap();
            socket.connect(addr).await.unwrap()
        };
        let mut held = Vec::new();
        for _ in 0..300 {
            held.push(from("127.0.0.2:0").await);
        }
        for address in ["127.0.0.2:0", "127.0.0.3:0"] {
            let answer = response_to(from(address).await, "GET /healthz").await;
            assert!(answer.starts_with("HTTP/1.1 200"), "{address}: {answer}");
        }
        assert!(dropped.get(STAGE, "address_unknown_full") >= 44);
    }
}
