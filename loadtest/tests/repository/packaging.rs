//! Checks the files that are packaged for hosts without containers. `make package-test` installs the
//! packages.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use netguard::config::StandaloneConfig;
use netguard_console::config::ConsoleConfig;
use netguard_coordinator::config::Config;
use netguard_daemon::config;
use netguard_decoy::config::DecoyConfig;
use netguard_relay::config::RelayConfig;
use netguard_responder::config::ResponderConfig;
use netguard_sensor::config::SensorConfig;
use netguard_testkit::requirements::has_programs;
use serde::de::DeserializeOwned;
use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

/// The highest exposure level that `systemd-analyze security` may report for each unit, in tenths. The level
/// rises with what a compromised unit could do to its host.
const MAX_EXPOSURE: [(&str, u32); 9] = [
    ("netguard-coordinator", 16),
    ("netguard-relay", 16),
    ("netguard-decoy", 16),
    ("netguard-console", 16),
    ("netguard-sensor", 16),
    ("netguard-responder", 23),
    // Four tenths are for the capabilities of a decoy, which the program gives up if it has none.
    ("netguard", 27),
    ("netguard-sets", 16),
    ("netguard-log-access", 16),
];

fn packaging() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../packaging")
}

/// Parses a configuration file twice: as it is installed, and with all commented-out settings enabled. A `#`
/// that is followed by exactly one space starts a comment, any other `#` a setting.
fn parse_with_and_without_optional_settings<T: DeserializeOwned>(name: &str) -> [T; 2] {
    let path = packaging().join("etc").join(name);
    // A host knows its coordinators once it has joined.
    let text = fs::read_to_string(&path).unwrap().replace("#coordinators:\n#", "coordinators:\n");
    // A file needs one setting.
    let text = text + "sandbox: on\n";
    let uncommented: String = text
        .lines()
        .map(|line| match line.strip_prefix('#') {
            Some(setting) if !setting.starts_with(' ') || setting.starts_with("  ") => format!("{setting}\n"),
            _ => format!("{line}\n"),
        })
        .collect();
    assert_ne!(uncommented, text, "{name} has no commented-out setting");
    [text, uncommented]
        .map(|text| config::parse(&path, &text).unwrap_or_else(|error| panic!("{error}\n{text}")))
}

#[test]
fn configuration_files_are_valid_with_and_without_their_optional_settings() {
    for config in parse_with_and_without_optional_settings::<SensorConfig>("sensor.yaml") {
        config.check().unwrap();
    }
    for config in parse_with_and_without_optional_settings::<ResponderConfig>("responder.yaml") {
        config.check().unwrap();
    }
    for config in parse_with_and_without_optional_settings::<DecoyConfig>("decoy.yaml") {
        config.check().unwrap();
    }
    let [installed, _]: [Config; 2] = parse_with_and_without_optional_settings("coordinator.yaml");
    assert!(installed.listen.health.ip().is_loopback() && installed.bouncer_listen.is_none());
    let [installed, _]: [RelayConfig; 2] = parse_with_and_without_optional_settings("relay.yaml");
    installed.check().unwrap();
    assert!(
        installed.outputs.is_empty() && installed.alerts.is_empty(),
        "a new installation must send nothing"
    );
    let [installed, _]: [ConsoleConfig; 2] = parse_with_and_without_optional_settings("console.yaml");
    installed.check().unwrap();
    assert!(installed.listen.ip().is_loopback(), "a new installation must serve this host only");
    let [installed, _]: [StandaloneConfig; 2] = parse_with_and_without_optional_settings("netguard.yaml");
    assert!(
        !installed.enforce && installed.backend.is_none(),
        "it must not block, nor hide the files of roles"
    );
}

/// A disk may be full for hours. Nobody should have to start the services of all hosts by hand afterwards.
#[test]
fn services_are_started_again_however_often_they_have_failed() {
    let started_on_demand = ["netguard-sets", "netguard-log-access"];
    for (name, _) in MAX_EXPOSURE.iter().filter(|(name, _)| !started_on_demand.contains(name)) {
        let unit = fs::read_to_string(packaging().join(format!("systemd/{name}.service"))).unwrap();
        for setting in ["StartLimitIntervalSec=0", "Restart=always"] {
            assert!(unit.lines().any(|line| line == setting), "{name}: {setting}");
        }
    }
}

#[test]
fn systemd_accepts_the_units_and_reports_a_low_exposure() {
    let directory = tempfile::tempdir().unwrap();
    let mut units = Vec::new();
    for (name, _) in MAX_EXPOSURE {
        let unit = fs::read_to_string(packaging().join(format!("systemd/{name}.service"))).unwrap();
        let (program, start_commands) = match name {
            "netguard-sets" => {
                ("netguard-responder", "ExecStart=/usr/bin/netguard-responder restore-sets\n".to_owned())
            }
            "netguard-log-access" => {
                ("netguard-sensor", "ExecStart=/usr/bin/netguard-sensor logs serve\n".to_owned())
            }
            role => {
                (role, format!("ExecStartPre=/usr/bin/{role} run --test\nExecStart=/usr/bin/{role} run\n"))
            }
        };
        assert!(unit.contains(&start_commands), "{name}");
        let path = directory.path().join(format!("{name}.service"));
        // The programs may not be installed on this machine.
        fs::write(&path, unit.replace(&format!("/usr/bin/{program} "), "/bin/true ")).unwrap();
        units.push(path);
    }
    let analyze = |arguments: &[&str], units: &[PathBuf]| {
        Command::new("systemd-analyze").args(arguments).args(units).env("SYSTEMD_PAGER", "").output()
    };
    if !has_programs(&["systemd-analyze"]) {
        return;
    }
    let verified = analyze(&["verify", "--man=no"], &units).unwrap();
    let output = String::from_utf8_lossy(&verified.stderr);
    assert!(verified.status.success() && !output.contains("netguard"), "{output}");
    for ((name, max_level), unit) in MAX_EXPOSURE.iter().zip(&units) {
        let threshold = format!("--threshold={max_level}");
        let analysis =
            analyze(&["security", "--offline=yes", &threshold], std::slice::from_ref(unit)).unwrap();
        let output = String::from_utf8_lossy(&analysis.stdout);
        assert!(analysis.status.success(), "{name}: {}", output.lines().last().unwrap_or_default());
    }
}

/// systemd 245 takes a line without a known name for an empty one, which resets the set. Docker 20.10 refuses to start.
#[test]
fn no_start_depends_on_a_system_that_knows_cap_bpf() {
    for (unit, _) in MAX_EXPOSURE {
        let text = fs::read_to_string(packaging().join(format!("systemd/{unit}.service"))).unwrap();
        assert!(!text.lines().any(|line| line.ends_with("=CAP_BPF")), "{unit}");
    }
    let compose = fs::read_to_string(packaging().join("../compose.yaml")).unwrap();
    let added = compose.lines().find(|line| line.contains("cap_add: [")).unwrap();
    assert!(!added.contains("BPF"), "{added}");
}
