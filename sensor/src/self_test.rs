//! `netguard-sensor run --test`: checks whether the sensor would run. Opens each interface briefly and changes nothing.

use crate::{
    capture::{InterfaceSelection, LiveError, LiveSource},
    config::SensorConfig,
};
use anyhow::Context as _;
use netguard_daemon::{identity::Identity, ownership, self_test::SelfTestReport};
use std::time::SystemTime;

/// The loopback interface: it always exists, and capturing on it needs the same privilege as on any other.
const LOOPBACK: &str = "lo";

/// Checks everything that `run` needs.
#[must_use]
pub fn run(config: &SensorConfig) -> SelfTestReport {
    let mut findings = SelfTestReport::default();
    let settings = config.check().map(|()| format!("{} coordinators", config.coordinators.len()));
    findings.add("configuration", settings);
    let identity = Identity::load(&config.data_dir.join("identity"))
        .context("this host is not enrolled: run `netguard sensor enroll --server HOST:7443`");
    findings.add_identity("identity", identity, SystemTime::now());
    findings.add(
        "data directory",
        ownership::check_access(&config.data_dir).map(|()| config.data_dir.display().to_string()),
    );
    check_interfaces(config, &mut findings);
    crate::logs::check_files(&config.logs, &mut findings);
    findings
}

/// Checks whether the selected interfaces can be captured from.
pub fn check_interfaces(config: &SensorConfig, findings: &mut SelfTestReport) {
    // A mistake in the list itself is reported as a fault of the configuration.
    let Ok(selection) = InterfaceSelection::new(&config.interfaces) else { return };
    let selection = selection.among(&pnet_datalink::interfaces());
    let open = |name: &str| LiveSource::open(name, &config.live(), &[], None).map(drop);
    for name in selection.names() {
        let opened = open(name).map(|()| "can be captured from".to_owned());
        findings.add(&format!("interface {name}"), opened.map_err(Into::into));
    }
    if !selection.has_patterns() {
        return;
    }
    let mut matched = 0;
    for interface in pnet_datalink::interfaces() {
        let named = selection.names().any(|name| name == interface.name);
        if named || !interface.is_up() || !selection.selects(&interface.name, interface.is_loopback()) {
            continue;
        }
        matched += 1;
        // The sensor runs without interfaces that only a pattern selects and that cannot be opened.
        let item = format!("interface {}", interface.name);
        match open(&interface.name) {
            Ok(()) => findings.add(&item, Ok("can be captured from".to_owned())),
            Err(error @ LiveError::NotPermitted { .. }) => findings.add(&item, Err(error.into())),
            Err(error) => findings.warn(&item, &error.to_string()),
        }
    }
    if matched == 0 {
        let patterns = config.interfaces.join(", ");
        findings.warn(
            "interfaces",
            &format!("no interface that is up matches {patterns}: the sensor waits for one"),
        );
        if let Err(error @ LiveError::NotPermitted { .. }) = open(LOOPBACK) {
            findings.add("capture", Err(error.into()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_faults_are_reported_together() {
        let data = tempfile::tempdir().unwrap();
        let config = SensorConfig {
            interfaces: vec!["no-such0".to_owned(), "nor-such*".to_owned()],
            data_dir: data.path().to_owned(),
            ..SensorConfig::default()
        };
        let findings = run(&config);
        let text = findings.text();
        for fault in ["configuration: no coordinator", "identity: this host is not enrolled", "no-such0"] {
            let line = text.lines().find(|line| line.contains(fault));
            assert!(line.is_some_and(|line| line.starts_with("FAULT")), "{fault}: {text}");
        }
        assert!(text.contains("warn   interfaces: no interface that is up matches"), "{text}");
        assert!(findings.result().is_err());
        assert_eq!(std::fs::read_dir(data.path()).unwrap().count(), 0, "nothing is changed");
    }
}
