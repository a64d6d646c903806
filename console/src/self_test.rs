//! Implements `netguard-console run --test`, which checks the settings and the identity, and starts nothing.

use crate::{config::ConsoleConfig, tls};
use anyhow::Context as _;
use netguard_daemon::{drain::Drain, identity::Identity, ownership, self_test::SelfTestReport};
use std::time::SystemTime;

/// Checks the settings and the certificate as the start of a console does. It has to be called in a runtime.
///
/// Errors: why the console would not start.
pub fn check_start(config: &ConsoleConfig) -> anyhow::Result<()> {
    config.check()?;
    let drain = Drain::new();
    let encrypted = tls::listener_config(config, config.listen, &drain);
    drain.start();
    encrypted.map(drop)
}

/// Checks the assistant, if there is one. The console runs without it.
///
/// Errors: its address is invalid, or its key cannot be read.
pub fn check_assistant(config: &ConsoleConfig) -> anyhow::Result<()> {
    config.assistant.as_ref().map_or(Ok(()), |assistant| assistant.test().map(drop))
}

/// Checks everything that `run` needs. It has to be called in a runtime.
#[must_use]
pub fn run(config: &ConsoleConfig) -> SelfTestReport {
    let mut findings = SelfTestReport::default();
    findings.add("configuration", config.check().map(|()| format!("listens on {}", config.listen)));
    let drain = Drain::new();
    let encrypted = tls::listener_config(config, config.listen, &drain);
    drain.start();
    let protocol =
        encrypted.map(|tls| tls.map_or("HTTP, since only this host can connect", |_| "HTTPS").to_owned());
    findings.add("listener", protocol);
    let identity = Identity::load(&config.data_dir.join("identity"))
        .context("this host is not enrolled: run `netguard console enroll --server HOST:7443`");
    findings.add_identity("identity", identity, SystemTime::now());
    if let Some(assistant) = &config.assistant {
        match assistant.test() {
            Ok(text) => findings.add("assistant", Ok(text)),
            Err(error) => findings.warn("assistant", &format!("{error:#}")),
        }
    }
    findings.add(
        "data directory",
        ownership::check_access(&config.data_dir).map(|()| config.data_dir.display().to_string()),
    );
    findings
}
