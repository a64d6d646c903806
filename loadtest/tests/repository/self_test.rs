//! Tests the report of `run --test` that programs read.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use serde_json::{Value, json};
use std::{
    fs,
    os::unix::fs::symlink,
    path::Path,
    process::{Command, Stdio},
};

#[test]
fn every_daemon_reports_invalid_settings_as_json() {
    // This program contains all others, and runs the one whose name it is started with.
    let netguard = Path::new(env!("CARGO_BIN_EXE_netguard-lab")).with_file_name("netguard");
    assert!(netguard.is_file(), "build it first: cargo build -p netguard");
    let dir = tempfile::tempdir().unwrap();
    let config = dir.path().join("settings.yaml");
    fs::write(&config, "no_such_setting: 1\n").unwrap();
    for name in ["netguard", "netguard-coordinator", "netguard-responder", "netguard-sensor"] {
        let program = dir.path().join(name);
        symlink(&netguard, &program).unwrap();
        let output = Command::new(&program)
            .args(["run", "--test", "--output", "json", "--config"])
            .arg(&config)
            .stdin(Stdio::null())
            .output()
            .unwrap();
        let errors = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(1), "{name}: {errors}");
        let report: Value =
            serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{name}: {errors}"));
        let [finding] = report["findings"].as_array().unwrap().as_slice() else { panic!("{name}: {report}") };
        assert_eq!(
            (&finding["grade"], &finding["part"]),
            (&json!("fault"), &json!("configuration")),
            "{name}"
        );
        let text = finding["text"].as_str().unwrap();
        assert!(text.contains("settings.yaml:1: ") && text.contains("no_such_setting"), "{name}: {text}");
    }
}
