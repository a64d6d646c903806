//! Counts the engine's instructions with callgrind. Unlike times, they do not depend on the machine's load.

use super::{measure::Engine, recording::Recording};
use anyhow::{Context as _, ensure};
use netguard_sensor::pipeline::PipelineSettings;
use std::process::Command;

/// Runs in the process that callgrind watches.
pub(super) fn run_passes(recording: &Recording, settings: PipelineSettings, passes: u8) {
    let mut engine = Engine::new(settings);
    for _ in 0..passes {
        engine.expire_flows();
        engine.process_again(recording);
    }
}

/// Returns the instructions of a second pass over the packets that `arguments` select. The first one fills the tables.
pub(super) fn of_one_pass(arguments: &[String]) -> anyhow::Result<u64> {
    let count = |passes: &str| -> anyhow::Result<u64> {
        let profile = tempfile::NamedTempFile::new()?;
        let output = Command::new("valgrind")
            .args(["--tool=callgrind", &format!("--callgrind-out-file={}", profile.path().display())])
            .arg(std::env::current_exe()?)
            .args(["bench", "engine", "--only-passes", passes])
            .args(arguments)
            .output()
            .context("cannot start valgrind: install the package valgrind")?;
        let printed = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "valgrind failed: {printed}");
        let collected = printed.lines().find_map(|line| line.split_once("Collected : ")?.1.parse().ok());
        collected.with_context(|| format!("valgrind printed no count: {printed}"))
    };
    Ok(count("2")?.saturating_sub(count("1")?))
}
