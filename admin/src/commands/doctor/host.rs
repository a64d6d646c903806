//! Checks kernel, firewall, interfaces and certificates of this host, by the programs of its roles, which alone know what
//! they need.

use super::{Findings, Grade};
use serde::Deserialize;
use std::{
    path::{Path, PathBuf},
    process::Stdio,
    time::Duration,
};
use tokio::{process::Command, time::timeout};

/// Longest wait for the self-test of a program, which usually takes a second or two.
const SELF_TEST_TIMEOUT: Duration = Duration::from_secs(20);
const STATE_DIR: &str = "/var/lib/netguard";
const SELF_TEST_PASSED: &str = "its self-test found no problem";

/// Where the roles of this host have their data.
#[derive(Deserialize)]
pub(super) struct Host {
    data_dir: PathBuf,
    /// The directory of a host without systemd.
    #[serde(skip)]
    named: Option<String>,
}

impl Host {
    pub(super) fn at(named: Option<&Path>) -> Self {
        let record =
            std::fs::read(named.unwrap_or(Path::new(STATE_DIR)).join("host.json")).unwrap_or_default();
        match serde_json::from_slice(&record) {
            Ok(host) => Self { named: named.map(|path| path.display().to_string()), ..host },
            Err(_) => Self { data_dir: STATE_DIR.into(), named: None },
        }
    }

    /// A directory that this user may not read looks as if it did not exist.
    fn has(&self, role: &str) -> bool {
        self.data_dir.join(role).join("identity").is_dir()
    }

    /// Returns whether this is a host of a fleet that has no coordinator.
    pub(super) fn is_only_protected(&self) -> bool {
        self.has("responder") && !self.has("coordinator")
    }

    /// Checks that the roles run and reach their fleet.
    pub(super) async fn check_status(&self, found: &mut Findings) {
        let mut arguments = vec!["--check"];
        arguments.extend(self.named.iter().flat_map(|directory| ["--data-dir", directory]));
        match run_program("netguard-status", &arguments).await {
            Ok(output) if output.status.success() => {
                found.ok("this host", "it is protected, and reaches its fleet")
            }
            Ok(output) => {
                let message = String::from_utf8_lossy(&output.stderr);
                found.add(
                    Grade::Fault,
                    "this host",
                    message.lines().next().unwrap_or_default().trim_start_matches("netguard: "),
                    "run `netguard status`",
                );
            }
            Err(_) => found.add(Grade::Warning, "this host", "its state is unknown", "run `netguard status`"),
        }
    }

    /// Runs the self-tests of the programs on this host. Roles that this host does not have are left out.
    pub(super) async fn check(&self, found: &mut Findings) {
        for role in ["coordinator", "sensor", "responder"].into_iter().filter(|role| self.has(role)) {
            let part = format!("this host's {role}");
            let config = self.named.as_ref().map(|directory| format!("--config={directory}/{role}.yaml"));
            match run_self_test(&format!("netguard-{role}"), config.as_deref()).await {
                Ok(report) => add_self_test(&part, report, found),
                Err(why) => found.add(Grade::Warning, &part, why, ""),
            }
        }
        check_firewall(&self.data_dir, found).await;
    }
}

/// Checks the firewall if a responder uses it. The program alone proves nothing: the package and the image have all.
async fn check_firewall(state_dir: &Path, found: &mut Findings) {
    let enrolled =
        ["responder", "standalone/responder"].map(|data| state_dir.join(data).join("identity").try_exists());
    if enrolled.iter().any(|exists| matches!(exists, Ok(true))) {
        if let Ok(output) = run_program("netguard-responder", &["preflight", "--output", "json"]).await {
            read_preflight(&output.stdout, found);
        }
    } else if enrolled.iter().any(Result::is_err) {
        let text = format!("not checked, because this user cannot read all of {}", state_dir.display());
        let remedy = "if this host has a responder, run this command as root";
        found.add(Grade::Notice, "this host's firewall", text, remedy);
    }
}

/// Runs a NetGuard program to its end.
async fn run_program(program: &str, arguments: &[&str]) -> Result<std::process::Output, String> {
    let own = program.strip_prefix("netguard-").and_then(crate::target::own_role);
    let mut command = own.map_or_else(|| Command::new(program), Command::from);
    command.args(arguments).stdin(Stdio::null()).kill_on_drop(true);
    let answer = timeout(SELF_TEST_TIMEOUT, command.output()).await;
    let answer =
        answer.map_err(|_| format!("{program} did not end within {} s", SELF_TEST_TIMEOUT.as_secs()))?;
    answer.map_err(|error| format!("{program} cannot be run: {error}"))
}

/// The result of `run --test`.
#[derive(Debug, Deserialize)]
struct SelfTestReport {
    findings: Vec<SelfTestFinding>,
}

#[derive(Debug, Deserialize)]
struct SelfTestFinding {
    grade: Grade,
    part: String,
    text: String,
}

async fn run_self_test(program: &str, config: Option<&str>) -> Result<SelfTestReport, String> {
    let output =
        run_program(program, &[&["run", "--test", "--output", "json"], config.as_slice()].concat()).await?;
    // A program that cannot read its settings prints no report.
    Ok(serde_json::from_slice(&output.stdout).unwrap_or_else(|_| {
        let text = String::from_utf8_lossy(&output.stderr).lines().collect::<Vec<_>>().join("; ");
        let part = "its self-test failed".to_owned();
        SelfTestReport { findings: vec![SelfTestFinding { grade: Grade::Fault, part, text }] }
    }))
}

/// Adds the problems that a program found in its self-test.
fn add_self_test(part: &str, report: SelfTestReport, found: &mut Findings) {
    let before = found.findings.len();
    for finding in report.findings.into_iter().filter(|finding| finding.grade != Grade::Ok) {
        found.add(finding.grade, part, format!("{}: {}", finding.part, finding.text), "");
    }
    if found.findings.len() == before {
        found.ok(part, SELF_TEST_PASSED);
    }
}

#[derive(Deserialize)]
struct Preflight {
    backend: String,
    notes: Vec<Note>,
}

#[derive(Deserialize)]
struct Note {
    #[serde(rename = "what")]
    subject: String,
    severity: String,
    text: String,
}

/// Adds the kernel features that are missing, and the rules of others that come before ours.
fn read_preflight(output: &[u8], found: &mut Findings) {
    let Ok(preflight) = serde_json::from_slice::<Preflight>(output) else { return };
    let before = found.findings.len();
    for note in preflight.notes {
        let grade = match note.severity.as_str() {
            "fine" => continue,
            "missing" => Grade::Fault,
            _ => Grade::Warning,
        };
        found.add(grade, &format!("this host's firewall, {}", note.subject), note.text, "");
    }
    if found.findings.len() == before {
        found.ok(
            "this host's firewall",
            format!("{} has all the features that it needs, and no packets bypass it", preflight.backend),
        );
    }
}

#[cfg(test)]
mod tests {
    use super::{super::tests::findings_of, *};
    use crate::output::View as _;

    #[tokio::test]
    async fn the_firewall_of_a_host_without_a_responder_is_no_fault() {
        let state = tempfile::tempdir().unwrap();
        for directory in ["coordinator/identity", "responder"] {
            std::fs::create_dir_all(state.path().join(directory)).unwrap();
        }
        let mut found = Findings::default();
        check_firewall(state.path(), &mut found).await;
        assert_eq!(found.findings, []);

        // Not even root can look below a file.
        std::fs::write(state.path().join("standalone"), "").unwrap();
        check_firewall(state.path(), &mut found).await;
        assert!(found.text(0).starts_with("note   this host's firewall: not checked"), "{found:?}");
    }

    #[test]
    fn results_of_the_self_tests_on_this_host_are_included() {
        let read = |result| findings_of(|found| add_self_test("this host's sensor", result, found));
        let self_test = |output: &str| read(serde_json::from_str(output).unwrap());
        let found = self_test(
            r#"{"findings":[{"grade":"ok","part":"node","text":"x"},{"grade":"warning","part":"identity","text":"late"},
                {"grade":"fault","part":"interface eth0","text":"down"}]}"#,
        );
        assert_eq!(
            found.text(0),
            "warn   this host's sensor: identity: late\nFAULT  this host's sensor: interface eth0: down"
        );
        let passed = self_test(r#"{"findings":[{"grade":"ok","part":"node","text":"x"}]}"#);
        assert_eq!(passed.text(0), "ok     this host's sensor: its self-test found no problem");
        let output = r#"{"backend":"nftables","why":"","can_enforce":true,"surroundings":{},
            "notes":[{"what":"a","severity":"fine","text":"b"},{"what":"c","severity":"partly","text":"d"}]}"#;
        assert_eq!(
            findings_of(|found| read_preflight(output.as_bytes(), found)).text(0),
            "warn   this host's firewall, c: d"
        );
    }
}
