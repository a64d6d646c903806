//! Runs the lab's program, and finds the programs of NetGuard beside it.

#![allow(
    unreachable_pub,
    dead_code,
    missing_debug_implementations,
    clippy::unwrap_used,
    clippy::print_stdout,
    reason = "shared by several tests"
)]

use netguard_lab::{
    fleet::{Binaries, Fleet, Telemetry},
    world::World,
};
use netguard_testkit::waiting;
use serde_json::{Value, json};
use std::{
    path::Path,
    process::{Command, ExitStatus, Stdio},
    time::Duration,
};

const PROGRAM: &str = env!("CARGO_BIN_EXE_netguard-lab");
/// Time limit for a condition, on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(240);

/// Returns the programs in the directory of the lab.
pub fn binaries() -> anyhow::Result<Binaries> {
    Binaries::find(Path::new(PROGRAM).parent())
}

/// Returns the setting `raft` with which a leader stays on a busy machine. Tests of fail-over keep the default.
pub fn steady_raft() -> Value {
    json!({ "heartbeat": "1s", "election": "5s" })
}

/// Starts a fleet with [`steady_raft`].
pub async fn steady_fleet(world: &World, binaries: &Binaries, log: &str) -> anyhow::Result<Fleet> {
    let settings = json!({ "raft": steady_raft() });
    Fleet::start_with_coordinator_settings(world, binaries, &Telemetry::with_log_filter(log), &settings).await
}

/// A command of the lab that has ended.
pub struct Finished {
    pub status: ExitStatus,
    pub stdout: String,
    /// The JSON in the last line of the output.
    pub figures: Value,
}

/// Runs a command of the lab with `--json`, in the directory of the workspace, where the tools of other makers are installed.
pub fn run(arguments: &[&str]) -> Finished {
    let output = Command::new(PROGRAM)
        .args(arguments)
        .arg("--json")
        .current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/.."))
        .stdin(Stdio::null())
        .stderr(Stdio::inherit())
        .output()
        .unwrap();
    let stdout = String::from_utf8(output.stdout).unwrap();
    println!("{stdout}");
    let last_line = stdout.lines().last().expect("the lab has printed nothing");
    let figures = serde_json::from_str(last_line).expect("the last line is JSON");
    Finished { status: output.status, stdout, figures }
}

/// Waits until `poll` returns a value. `condition` completes the sentence "waiting until …".
pub async fn wait_until<T>(
    condition: &str,
    mut poll: impl AsyncFnMut() -> anyhow::Result<Option<T>>,
) -> anyhow::Result<T> {
    let found = waiting::poll(TIMEOUT, async || poll().await.transpose()).await;
    found.unwrap_or_else(|| anyhow::bail!("gave up after {TIMEOUT:?} waiting until {condition}"))
}
