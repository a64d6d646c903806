//! Ordinary traffic at fixed rates, each request on a new connection.

use super::{load::BROWSER, server::Server, usage::Usage};
use crate::{
    cpu_time::cpu_time_of_this_thread,
    figures::Quartiles,
    world::{World, benchmark_address},
};
use anyhow::{Context as _, ensure};
use serde::Serialize;
use socket2::{Domain, Socket, Type};
use std::{
    io::{Read as _, Write as _},
    net::{Ipv4Addr, SocketAddr},
    time::{Duration, Instant},
};

pub(super) const REQUESTS_PER_SECOND: u32 = 200;
const ROUND_SECONDS: u32 = 2;
/// The half of the benchmarks' addresses that has no blocks.
const VISITORS: (&str, u32) = ("198.19.0.0/16", 1 << 16);

#[derive(Debug, Clone, Copy, Serialize)]
pub(super) struct UnderRequests {
    pub(super) wake_ups_per_second: f64,
    /// Of the protection, of nginx and of the client, on whose threads the kernel applies rules and captures.
    pub(super) further_micros_per_request: Quartiles,
}

#[derive(Debug, Clone, Copy, Serialize)]
pub(super) struct WithVisitors {
    pub(super) syncs_per_hour: f64,
    pub(super) written_mb_per_day: f64,
}

/// Returns the figures of each server but the first, which is unprotected.
pub(super) fn requests(world: &World, servers: &[Server], rounds: u32) -> anyhow::Result<Vec<UnderRequests>> {
    let all = (0..rounds)
        .map(|_| servers.iter().map(|server| round(world, server)).collect::<anyhow::Result<Vec<_>>>());
    let all = all.collect::<anyhow::Result<Vec<_>>>()?;
    let of_server = |index: usize| {
        let micros: Vec<f64> = all.iter().map(|round| round[index].0 - round[0].0).collect();
        let wake_ups: Vec<f64> = all.iter().map(|round| round[index].1).collect();
        Some(UnderRequests {
            wake_ups_per_second: Quartiles::of(&wake_ups)?.median,
            further_micros_per_request: Quartiles::of(&micros)?,
        })
    };
    (1..servers.len()).map(of_server).collect::<Option<_>>().context("there was no round")
}

/// Returns the microseconds for a request, and the protection's wake-ups a second.
fn round(world: &World, server: &Server) -> anyhow::Result<(f64, f64)> {
    let count = REQUESTS_PER_SECOND * ROUND_SECONDS;
    let daemons = Usage::of(&server.daemons)?;
    let services = Usage::of(&server.services)?;
    let client = world.innocent.address();
    let address = server.address();
    let of_client = world.innocent.within(|| {
        at_rate(REQUESTS_PER_SECOND, count, |_| request(client, address)).map(|()| cpu_time_of_this_thread())
    })??;
    let after = Usage::of(&server.daemons)?;
    let used = of_client
        + after.cpu.saturating_sub(daemons.cpu)
        + Usage::of(&server.services)?.cpu.saturating_sub(services.cpu);
    Ok((used.as_secs_f64() * 1e6 / f64::from(count), after.since(&daemons).wake_ups_per_second))
}

/// Sends one new visitor a second to each of these protected servers.
pub(super) async fn visitors(
    world: &World,
    servers: &[Server],
    seconds: u32,
) -> anyhow::Result<Vec<WithVisitors>> {
    let (network, first) = VISITORS;
    world.route_to(network, &world.innocent)?;
    let mut before = Vec::new();
    for server in servers {
        before.push((Usage::of(&server.daemons)?, server.trace("visitors").await?));
    }
    let addresses: Vec<Ipv4Addr> = servers.iter().map(Server::address).collect();
    let visit =
        |number| addresses.iter().try_for_each(|to| request(benchmark_address(first + 1 + number), *to));
    world.innocent.within(|| at_rate(1, seconds, visit))??;
    let hours = f64::from(seconds) / 3_600.0;
    let mut figures = Vec::new();
    for (server, (usage, trace)) in servers.iter().zip(before) {
        let written = Usage::of(&server.daemons)?.written_bytes - usage.written_bytes;
        let syncs = trace.finish().of(&["fsync", "fdatasync"]);
        figures.push(WithVisitors {
            syncs_per_hour: syncs / hours,
            written_mb_per_day: written as f64 / 1e6 / hours * 24.0,
        });
    }
    Ok(figures)
}

fn at_rate(per_second: u32, count: u32, send: impl Fn(u32) -> anyhow::Result<()>) -> anyhow::Result<()> {
    let began = Instant::now();
    for number in 0..count {
        send(number)?;
        #[expect(clippy::disallowed_methods, reason = "the pause makes the rate")]
        std::thread::sleep(
            (Duration::from_secs(1) * (number + 1) / per_second).saturating_sub(began.elapsed()),
        );
    }
    Ok(())
}

fn request(client: Ipv4Addr, server: Ipv4Addr) -> anyhow::Result<()> {
    const TIMEOUT: Duration = Duration::from_secs(10);
    let mut socket = Socket::new(Domain::IPV4, Type::STREAM, None)?;
    socket.bind(&SocketAddr::from((client, 0)).into())?;
    socket.set_read_timeout(Some(TIMEOUT))?;
    socket
        .connect_timeout(&SocketAddr::from((server, 80)).into(), TIMEOUT)
        .with_context(|| format!("{client} cannot connect to {server}"))?;
    socket.write_all(
        format!("GET / HTTP/1.1\r\nHost: shop.example\r\n{BROWSER}\r\nConnection: close\r\n\r\n").as_bytes(),
    )?;
    let mut answer = String::new();
    socket.read_to_string(&mut answer)?;
    ensure!(answer.starts_with("HTTP/1.1 200"), "{server} answered {answer}");
    Ok(())
}
