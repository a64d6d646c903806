//! A decoy in a fleet: the time from a password to the rule on every host, and a port that follows attacks.

use crate::{
    figures::{Percentiles, milliseconds},
    fleet::{
        Binaries, Fleet,
        admin_client::request_id,
        admin_program::AdminProgram,
        decoys::{NAME, connect, listeners, route_strangers, stranger},
    },
    subjects::{Measured, Options},
    world::{World, in_world, tap::now},
};
use anyhow::Context as _;
use netguard_core::time::Timestamp;
use netguard_proto::v1;
use serde_json::{Value, json};
use std::{
    io::{self, BufRead as _, BufReader, Read as _, Write as _},
    net::{Ipv4Addr, TcpStream},
    time::{Duration, Instant},
};

/// Runs `work` with a fleet whose decoy has these settings.
fn with_decoy(
    decoys: Value,
    work: impl AsyncFnOnce(&World, &Fleet, &Binaries) -> anyhow::Result<Measured>,
) -> anyhow::Result<Measured> {
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(in_world(async |world| {
        let binaries = Binaries::find(None)?;
        let fleet = Fleet::start(world, &binaries, "warn").await?;
        fleet.admin.enforce_without_limits().await?;
        let _decoy = fleet.start_decoy(world, &binaries, decoys).await?;
        work(world, &fleet, &binaries).await
    }))
}

pub(super) fn latency(options: &Options) -> anyhow::Result<Measured> {
    let rounds = if options.quick { 6 } else { 300 };
    with_decoy(json!(["ftp"]), async |world, fleet, _| {
        let (attacker, host) = route_strangers(world)?;
        let (mut by_decoy, mut by_admin, mut proven) = (Vec::new(), Vec::new(), 0);
        let until_last = |start: Timestamp, hosts: &[v1::HostEffect]| {
            let last =
                hosts.iter().map(|host| host.effective_at).max().context("the block is only simulated")?;
            anyhow::Ok(milliseconds(start, Timestamp::from_micros(last)))
        };
        for round in 0..rounds {
            let (source, named) = (stranger(round * 128 + 1), stranger(round * 128 + 65));
            let mut client = attacker.within(|| name_a_user(source, host.address()))??;
            // Every second client is slow enough to be throttled first.
            if round % 2 == 1 {
                fleet
                    .admin
                    .wait_until_effective(&source.to_string(), fleet.hosts.len(), Duration::from_secs(60))
                    .await?;
            }
            let start = now();
            client.write_all(b"PASS 123456\r\n")?;
            let (decision, hosts) = fleet.wait_for_block(source).await?;
            proven +=
                u32::from(decision.origin() == v1::Origin::Decoy && decision.proof() == v1::Proof::Decoy);
            by_decoy.push(until_last(start, &hosts)?);

            let request = v1::BlockRequest {
                prefix: named.to_string(),
                ttl_seconds: 3_600,
                verb: v1::Verb::Block.into(),
                request_id: request_id(),
                ..v1::BlockRequest::default()
            };
            let start = now();
            fleet.admin.block(&request).await?;
            by_admin.push(until_last(start, &fleet.wait_for_block(named).await?.1)?);
        }
        let (decoy, admin) =
            Percentiles::of(&by_decoy).zip(Percentiles::of(&by_admin)).context("nothing was measured")?;
        Ok(Measured {
            rows: vec![[
                format!("first password → rule on all {} hosts, {rounds} sources", fleet.hosts.len()),
                format!(
                    "p99 {:.0} ms; median {:.0} ms, {:.2} × that of an admin's block",
                    decoy.p99,
                    decoy.p50,
                    decoy.p50 / admin.p50
                ),
                "p99 ≤ 50 ms".to_owned(),
            ]],
            figures: json!({ "sources": rounds, "blocked_with_proof": proven, "password_ms": decoy, "admin_ms": admin }),
            ok: proven == rounds,
        })
    })
}

/// Returns a connection on which an FTP server waits for the password.
fn name_a_user(source: Ipv4Addr, decoy: Ipv4Addr) -> io::Result<TcpStream> {
    let mut client = connect((source, 0), (decoy, 21))?;
    client.write_all(b"USER root\r\n")?;
    BufReader::new(&client).lines().nth(1).transpose()?;
    Ok(client)
}

pub(super) fn adapt(_: &Options) -> anyhow::Result<Measured> {
    with_decoy(json!({ "listen": ["ftp"], "spare_ports": [2323, 8888] }), async |world, _, binaries| {
        let ((attacker, host), admin) = (route_strangers(world)?, AdminProgram::new(world, binaries)?);
        let (probed, start) =
            (world.hosts.last().context("the world has no hosts")?.address(), Instant::now());
        // Port 2222 is not spare, and only one client with a wrong setting tries 8888.
        for (source, port) in (1..=10).flat_map(|source| [(source, 2323), (source, 2222), (11, 8888)]) {
            attacker
                .within(|| connect((stranger(source << 8 | 1), 0), (probed, port)).err())?
                .context("the port is open")?;
        }
        let ports = |shown: &Value| -> Vec<Value> {
            listeners(shown).iter().map(|listener| listener["port"].clone()).collect()
        };
        let opened =
            admin.wait_for(&["decoys"], |shown| Some(ports(shown)).filter(|ports| ports.len() > 1)).await?;
        let seconds = start.elapsed().as_secs_f64();
        let mut greeting = [0; 3];
        attacker
            .within(|| connect((stranger(20), 0), (host.address(), 2323))?.read_exact(&mut greeting))??;

        admin.run(&["decoys", "close", NAME, "telnet", "2323"])?;
        admin.wait_for(&["decoys"], |shown| (ports(shown) == [21]).then_some(())).await?;
        let is_closed = !host.listens(2323);
        Ok(Measured {
            rows: vec![[
                "ten sources probe port 2323 of another host".to_owned(),
                format!("Telnet listens there after {seconds:.0} s"),
                "one round".to_owned(),
            ]],
            figures: json!({ "ports": opened, "seconds": seconds, "closed_on_request": is_closed }),
            ok: opened == [21, 2323] && greeting == [0xff, 0xfd, 0x01] && is_closed,
        })
    })
}
