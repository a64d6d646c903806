//! Implements `netguard-responder run --test`, which checks whether the responder can run. Changes nothing.

use crate::credentials::Credentials;
use crate::{
    config::{BackendKind, ResponderConfig},
    preflight::{self, Severity},
};
use netguard_daemon::{ownership, self_test::SelfTestReport};
use std::time::SystemTime;

/// Checks everything that `run` needs.
pub async fn run(config: &ResponderConfig) -> SelfTestReport {
    let mut findings = SelfTestReport::default();
    let credentials = Credentials::read(config);
    let settings = if credentials.is_ok() { config.check_rules() } else { config.check() };
    let settings = settings.map(|()| format!("{} coordinators", config.coordinators.len()));
    findings.add("configuration", settings);
    if config.remove_after_disconnect.is_some() {
        let warning =
            "`remove_after_disconnect` has no effect any more, since blocks last to their end: delete it";
        findings.warn("configuration", warning);
    }
    match credentials {
        Ok(Credentials::Usable { identity, .. }) => {
            findings.add_identity("identity", Ok(*identity), SystemTime::now())
        }
        Ok(Credentials::Unusable(why)) => findings.warn("identity", &why),
        Err(error) => findings.add("identity", Err(error)),
    }
    findings.add(
        "data directory",
        ownership::check_access(&config.data_dir).map(|()| config.data_dir.display().to_string()),
    );
    firewall(config.backend, &mut findings).await;
    findings
}

/// Checks whether the configured firewall, or the one that this host uses, can be written.
pub async fn firewall(configured: BackendKind, findings: &mut SelfTestReport) {
    let needs = preflight::check_requirements(Some(configured)).await;
    findings.add("firewall", Ok(format!("{}: {}", needs.chosen.kind.name(), needs.chosen.why)));
    for note in needs.notes {
        match note.severity {
            Severity::Fine => {}
            Severity::Partly => findings.warn(&note.what, &note.text),
            Severity::Missing => findings.add(&note.what, Err(anyhow::anyhow!(note.text))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn all_missing_requirements_are_reported_together() {
        let data = tempfile::tempdir().unwrap();
        let config = ResponderConfig {
            backend: BackendKind::Memory,
            data_dir: data.path().to_owned(),
            ..ResponderConfig::default()
        };
        let findings = run(&config).await;
        let text = findings.text();
        for fault in ["configuration: no coordinator", "identity: this host is not enrolled"] {
            let line = text.lines().find(|line| line.contains(fault));
            assert!(line.is_some_and(|line| line.starts_with("FAULT")), "{fault}: {text}");
        }
        assert!(text.contains("ok     firewall: memory"), "{text}");
        assert!(findings.result().is_err());
        assert_eq!(std::fs::read_dir(data.path()).unwrap().count(), 0, "the data directory was changed");
    }
}
