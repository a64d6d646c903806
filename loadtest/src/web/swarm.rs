//! A scraper that sends each request from another address, and solves no challenge.

use crate::world::{World, benchmark_address, namespace::Namespace};
use serde::Serialize;
use std::{
    io,
    net::{Ipv4Addr, SocketAddr},
    time::Duration,
};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpSocket, TcpStream},
    task::{JoinHandle, JoinSet},
    time::{Instant, interval, timeout},
};

pub(crate) const BROWSER: &str = "User-Agent: Mozilla/5.0\r\nAccept: text/html\r\n";
const TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub(crate) struct SwarmFigures {
    pub(crate) addresses: u32,
    pub(crate) seconds: u64,
    pub(crate) served: u64,
    pub(crate) refused: u64,
}

impl SwarmFigures {
    /// Whether all requests were answered, and at most twice a site's rate was served.
    pub(crate) fn is_held_to(self, per_second: u32) -> bool {
        self.served + self.refused == u64::from(self.addresses)
            && self.served <= 2 * u64::from(per_second) * self.seconds
    }
}

/// Sends requests from a thread of its own, with each of the `disguises` in turn as headers.
pub(crate) fn start(
    world: &World,
    from: &Namespace,
    to: SocketAddr,
    (per_second, seconds): (u32, u32),
    disguises: &'static [&str],
) -> anyhow::Result<JoinHandle<anyhow::Result<SwarmFigures>>> {
    world.route_to("198.18.0.0/15", from)?;
    let (from, addresses) = (from.clone(), per_second * seconds);
    let scrape = async move {
        let (began, mut pace, mut requests) =
            (Instant::now(), interval(Duration::from_secs(1) / per_second), JoinSet::new());
        for (number, headers) in (1..=addresses).zip(disguises.iter().cycle()) {
            pace.tick().await;
            requests.spawn(async move {
                get(TcpSocket::new_v4().ok()?, benchmark_address(number), to, "/", headers)
                    .await
                    .ok()?
                    .get(9..12)?
                    .parse::<u16>()
                    .ok()
            });
        }
        let statuses = requests.join_all().await;
        let [served, refused] =
            [200, 429].map(|status| statuses.iter().filter(|it| **it == Some(status)).count() as u64);
        SwarmFigures { addresses, seconds: began.elapsed().as_secs().max(seconds.into()), served, refused }
    };
    Ok(tokio::task::spawn_blocking(move || {
        from.within(|| {
            Ok(tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(scrape))
        })?
    }))
}

pub(crate) async fn connect(
    socket: TcpSocket,
    from: Ipv4Addr,
    to: SocketAddr,
    limit: Duration,
) -> io::Result<TcpStream> {
    socket.bind((from, 0).into())?;
    timeout(limit, socket.connect(to)).await?
}

/// Returns the whole answer of the website `shop.example`.
pub(crate) async fn get(
    socket: TcpSocket,
    from: Ipv4Addr,
    to: SocketAddr,
    target: &str,
    headers: &str,
) -> io::Result<String> {
    let (mut stream, mut answer) = (connect(socket, from, to, TIMEOUT).await?, String::new());
    stream
        .write_all(
            format!("GET {target} HTTP/1.1\r\nHost: shop.example\r\nConnection: close\r\n{headers}\r\n")
                .as_bytes(),
        )
        .await?;
    timeout(TIMEOUT, stream.read_to_string(&mut answer)).await??;
    Ok(answer)
}
