//! `netguard-lab authorities`: replaces the certificate authorities again and again, and measures how long an admin, the agents and a
//! bouncer are without an answer.

mod clients;
mod pauses;

use crate::{
    figures,
    fleet::{Binaries, CommonArgs, Fleet, Telemetry, admin_program::AdminProgram},
    world::{in_world, tools},
};
use anyhow::{Context, ensure};
use clap::Args;
use clients::{BOUNCER_PORT, Clients};
use humantime::format_duration;
use pauses::{Figures, Pauses};
use serde_json::{Value, json};
use std::{
    path::PathBuf,
    process::ExitCode,
    time::{Duration, Instant},
};

/// Options of `netguard-lab authorities`.
#[derive(Debug, Clone, Args)]
pub struct AuthoritiesArgs {
    /// The number of rotations.
    #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..))]
    pub rotations: u32,
    /// The lifetime of the certificates of agents and admins.
    #[arg(long, default_value = "10s", value_parser = humantime::parse_duration)]
    pub lifetime: Duration,
    /// Write the figures to the section that is marked for them in this file, such as docs/benchmarks.md.
    #[arg(long)]
    pub write: Option<PathBuf>,
    #[command(flatten)]
    pub common: CommonArgs,
}

/// Time limit of one rotation, in addition to the wait for renewals.
const ROTATION_DEADLINE: Duration = Duration::from_secs(120);

/// Measures and prints the results. The exit code is a failure if a client had no answer for longer than a second.
pub async fn run(args: &AuthoritiesArgs) -> anyhow::Result<ExitCode> {
    tools::require(&[tools::WORLD, tools::CURL].concat(), false)?;
    let binaries = Binaries::find(args.common.bin_dir.as_deref())?;
    let lifetime = format_duration(args.lifetime).to_string();
    let figures = in_world(async |world| {
        let settings =
            json!({ "longest_certificate": lifetime, "bouncer_listen": format!("0.0.0.0:{BOUNCER_PORT}") });
        let telemetry = Telemetry::with_log_filter(&args.common.log);
        let mut fleet =
            Fleet::start_with_coordinator_settings(world, &binaries, &telemetry, &settings).await?;
        fleet.admin.enforce_without_limits().await?;
        let admin = AdminProgram::new(world, &binaries)?;
        let mut clients = Clients::new(world, &admin)?;

        println!("two lifetimes without a rotation");
        let (mut before, began) = (Pauses::default(), Instant::now());
        while began.elapsed() < args.lifetime * 2 {
            clients.follow_block(&mut before).await?;
        }
        let mut during = Pauses::default();
        // The first pause counts from these answers.
        clients.follow_block(&mut during).await?;
        for number in 1..=args.rotations {
            let began = Instant::now();
            rotate(&admin, &mut clients, &mut during, began + args.lifetime + ROTATION_DEADLINE).await?;
            fleet.check()?;
            println!("rotation {number} took {:.1} s", began.elapsed().as_secs_f64());
        }
        Ok(Figures::new(args.rotations, before, during))
    })
    .await?;
    let table = figures.table();
    println!("\n{table}");
    if let Some(path) = &args.write {
        let command =
            format!("netguard-lab authorities --rotations {} --lifetime {lifetime}", args.rotations);
        figures::write_section(path, "authorities", &command, &table)?;
    }
    figures::finish(&figures, &figures.failures(), args.common.json)
}

/// Replaces the authorities as docs/reference/security.md says for a cluster with bouncers, and follows a block between the steps.
async fn rotate(
    admin: &AdminProgram,
    clients: &mut Clients<'_>,
    pauses: &mut Pauses,
    deadline: Instant,
) -> anyhow::Result<()> {
    let old = trusted_certificates(&admin.run(&["ca", "status"])?)?.to_owned();
    admin.run(&["ca", "rotate"])?;
    loop {
        clients.follow_block(pauses).await?;
        let status = admin.run(&["ca", "status"])?;
        let rotation = status.get("rotation").unwrap_or(&Value::Null);
        // A coordinator removes the old authority a moment after the ledger has ended the rotation.
        if rotation.is_null() && !trusted_certificates(&status)?.contains(old.trim()) {
            return Ok(());
        }
        ensure!(
            Instant::now() < deadline,
            "the old authority was not withdrawn in time; the rotation is {rotation}"
        );
        let is = |field, value: Value| rotation.get(field) == Some(&value);
        if is("step", json!("renew")) && is("waiting_coordinators", json!([])) && is("unrenewed", json!(0)) {
            clients.let_bouncer_trust(trusted_certificates(&status)?)?;
            admin.run(&["ca", "rotate", "--finish"])?;
        }
    }
}

/// Returns the certificates that `netguard-admin ca show` prints, from what `ca status` printed.
fn trusted_certificates(status: &Value) -> anyhow::Result<&str> {
    status.get("ca").and_then(Value::as_str).context("`ca status` printed no certificates")
}
