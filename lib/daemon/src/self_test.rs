//! The report of `run --test`, which lists everything that is wrong in one run.

use crate::{identity::Identity, remark, renewal::describe_expiry, say};
use clap::ValueEnum;
use serde::Serialize;
use std::{fmt::Write as _, time::SystemTime};

/// The options with which `run` checks a daemon instead of running it.
#[derive(Debug, Clone, Copy, clap::Args)]
pub struct SelfTestOptions {
    /// Check whether the daemon would run here, report every problem and exit; changes nothing
    #[arg(short = 't', long)]
    test: bool,
    /// Output format of --test
    #[arg(short, long, value_enum, default_value_t = ReportFormat::Table, requires = "test")]
    output: ReportFormat,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum ReportFormat {
    Table,
    Json,
}

impl SelfTestOptions {
    /// Returns whether the daemon is only to be checked.
    #[must_use]
    pub const fn is_requested(self) -> bool {
        self.test
    }

    /// Prints the report. `tested` is an error if the settings cannot be read, so that nothing else could be checked.
    ///
    /// Errors: a fault would keep the daemon from running.
    pub fn print(self, tested: anyhow::Result<SelfTestReport>) -> anyhow::Result<()> {
        match self.output {
            ReportFormat::Table => {
                let report = tested?;
                remark!("{}", report.text().trim_end());
                report.result()
            }
            ReportFormat::Json => {
                let report = tested.unwrap_or_else(|error| {
                    let mut report = SelfTestReport::default();
                    report.add("configuration", Err(error));
                    report
                });
                say!("{}", serde_json::to_string_pretty(&report)?);
                report.result()
            }
        }
    }
}

/// How severe the result of a check is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Grade {
    Ok,
    /// A problem that would not keep the daemon from running.
    Warning,
    /// A problem that would keep the daemon from running.
    Fault,
}

/// The result of one check.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Finding {
    pub grade: Grade,
    /// The part of the daemon or host that was checked.
    pub part: String,
    pub text: String,
}

/// The results of all checks, in order.
#[derive(Debug, Default, Serialize)]
pub struct SelfTestReport {
    findings: Vec<Finding>,
}

impl SelfTestReport {
    /// Adds the result of a check. An error is a fault that would keep the daemon from running.
    pub fn add(&mut self, part: &str, found: anyhow::Result<String>) {
        match found {
            Ok(text) => self.add_finding(Grade::Ok, part, text),
            Err(error) => self.add_finding(Grade::Fault, part, format!("{error:#}")),
        }
    }

    /// Adds a problem that would not keep the daemon from running.
    pub fn warn(&mut self, part: &str, text: &str) {
        self.add_finding(Grade::Warning, part, text.to_owned());
    }

    fn add_finding(&mut self, grade: Grade, part: &str, text: String) {
        self.findings.push(Finding { grade, part: part.to_owned(), text });
    }

    /// Adds an identity, and whether it is valid now. An expired one is only a warning: on a host that started without
    /// a clock, it becomes valid once the clock is set.
    pub fn add_identity(&mut self, part: &str, found: anyhow::Result<Identity>, now: SystemTime) {
        let identity = match found {
            Ok(identity) => identity,
            Err(error) => return self.add(part, Err(error)),
        };
        let uri = &identity.spiffe.uri;
        if identity.is_expired(now) {
            self.warn(part, &format!("{uri}: {}", describe_expiry(&identity, now)));
        } else if identity.not_before > now {
            self.warn(part, &format!("{uri} is not valid yet: check this host's clock"));
        } else {
            let left = identity.not_after.duration_since(now).unwrap_or_default();
            self.add(part, Ok(format!("{uri}, valid for another {} h", left.as_secs() / 3_600)));
        }
    }

    #[must_use]
    pub fn findings(&self) -> &[Finding] {
        &self.findings
    }

    /// Returns all results as people see them, one per line.
    #[must_use]
    pub fn text(&self) -> String {
        let mut lines = String::new();
        for Finding { grade, part, text } in &self.findings {
            let grade = match grade {
                Grade::Ok => "ok   ",
                Grade::Warning => "warn ",
                Grade::Fault => "FAULT",
            };
            // Writing to a string cannot fail.
            let _ = writeln!(lines, "{grade}  {part}: {text}");
        }
        lines
    }

    /// Errors: a fault would keep the daemon from running.
    pub fn result(&self) -> anyhow::Result<()> {
        match self.findings.iter().filter(|finding| finding.grade == Grade::Fault).count() {
            0 => Ok(()),
            1 => anyhow::bail!("the daemon would not run: see the line marked FAULT"),
            faults => anyhow::bail!("the daemon would not run: see the {faults} lines marked FAULT"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_client::testing::Ca;
    use serde_json::json;
    use std::time::Duration;

    #[test]
    fn only_problems_that_keep_the_daemon_from_running_are_faults() {
        let identity = Ca::new().agent("web-1");
        let (soon, late) = (SystemTime::now(), identity.not_after + Duration::from_secs(1));
        let mut findings = SelfTestReport::default();
        findings.add_identity("identity", Ok(identity.clone()), soon);
        findings.add_identity("identity", Ok(identity.clone()), late);
        findings.add_identity("identity", Ok(identity), SystemTime::UNIX_EPOCH);
        assert!(findings.result().is_ok(), "{}", findings.text());
        let grades: Vec<_> = findings.findings().iter().map(|finding| finding.grade).collect();
        assert_eq!(grades, [Grade::Ok, Grade::Warning, Grade::Warning]);
        findings.add("configuration", Err(anyhow::anyhow!("x.yaml:3: no").context("unfit")));
        assert!(findings.text().ends_with("FAULT  configuration: unfit: x.yaml:3: no\n"));
        assert!(findings.result().is_err());
        let json = serde_json::to_value(&findings).unwrap();
        let fault = json!({ "grade": "fault", "part": "configuration", "text": "unfit: x.yaml:3: no" });
        assert_eq!(json["findings"][3], fault);
    }
}
