//! Determines which lines a rule is about.

use serde::Deserialize;

/// The YAML form of `logsource:`.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub(super) struct LogSourceEntry {
    category: Option<String>,
    product: Option<String>,
    service: Option<String>,
}

/// The origin of a line, as far as rules distinguish it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LineKind {
    /// A request in the log of a web server.
    Request,
    /// A record of Linux's audit system.
    Audit,
    Other,
    /// Several audit records about a program that was started.
    ProcessStart,
    /// Several audit records about a file that was created.
    FileCreation,
}

impl LineKind {
    pub(super) const ALL: [Self; 5] =
        [Self::Request, Self::Audit, Self::Other, Self::ProcessStart, Self::FileCreation];
}

/// The lines that a rule is about.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum LogSource {
    /// Requests in access logs.
    Requests,
    /// Records of the audit system.
    Audit,
    /// All other lines.
    Syslog,
    /// All lines but requests.
    Linux,
    /// Programs that were started, as audit records show them.
    ProcessStarts,
    /// Files that were created, as audit records show them.
    FileCreations,
    /// Lines of a program with one of these names.
    Programs(Vec<String>),
}

/// Services that several programs provide, or whose program has another name.
const PROGRAMS: [(&str, &[&str]); 5] = [
    ("sshd", &["sshd", "sshd-session", "sshd-auth"]),
    ("apache", &["apache", "apache2", "httpd"]),
    ("cron", &["cron", "crond", "crontab", "anacron"]),
    ("clamav", &["clamav", "clamd", "clamscan", "clamonacc", "freshclam"]),
    ("guacamole", &["guacamole", "guacd"]),
];
/// Names that stand for all lines of syslog.
const SYSLOG: [&str; 6] = ["syslog", "auth", "authpriv", "messages", "secure", "journald"];

impl LogSourceEntry {
    /// Returns the lines that the rule is about.
    ///
    /// Errors: the sensor reads no such log.
    pub(super) fn resolve(&self) -> Result<LogSource, String> {
        let lower = |name: &Option<String>| name.as_deref().unwrap_or_default().to_ascii_lowercase();
        let (category, product, service) =
            (lower(&self.category), lower(&self.product), lower(&self.service));
        if category == "webserver" {
            return Ok(LogSource::Requests);
        }
        match (category.as_str(), product.as_str()) {
            ("process_creation", "linux" | "") => return Ok(LogSource::ProcessStarts),
            ("file_event", "linux" | "") => return Ok(LogSource::FileCreations),
            _ => {}
        }
        let is_here = matches!(product.as_str(), "" | "linux" | "apache" | "nginx");
        if !category.is_empty() || !is_here || (product.is_empty() && service.is_empty()) {
            let named = [("category", &category), ("product", &product), ("service", &service)];
            let named = named.iter().filter(|(_, name)| !name.is_empty());
            let named: Vec<String> = named.map(|(key, name)| format!("{key}: {name}")).collect();
            let what = if named.is_empty() { "that names nothing".to_owned() } else { named.join(", ") };
            return Err(format!(
                "no log of this host has the events of a log source {what}: rules can be about the categories webserver, \
                 process_creation and file_event, and about services of Linux such as sshd, syslog and auditd"
            ));
        }
        Ok(match service.as_str() {
            "" if product == "linux" => LogSource::Linux,
            "" => LogSource::programs(&product),
            "auditd" => LogSource::Audit,
            service if SYSLOG.contains(&service) => LogSource::Syslog,
            service => LogSource::programs(service),
        })
    }
}

impl LogSource {
    fn programs(service: &str) -> Self {
        let known = PROGRAMS.iter().find(|(name, _)| *name == service);
        let names = known.map_or_else(|| vec![service], |(_, programs)| programs.to_vec());
        Self::Programs(names.into_iter().map(str::to_owned).collect())
    }

    /// Whether the lines include some of this kind.
    pub(super) fn includes(&self, kind: LineKind) -> bool {
        match self {
            Self::Requests => kind == LineKind::Request,
            Self::Audit => kind == LineKind::Audit,
            Self::Syslog => kind == LineKind::Other,
            Self::Linux => matches!(kind, LineKind::Audit | LineKind::Other),
            Self::ProcessStarts => kind == LineKind::ProcessStart,
            Self::FileCreations => kind == LineKind::FileCreation,
            Self::Programs(_) => {
                kind == LineKind::Other || (kind == LineKind::Request && self.has_requests())
            }
        }
    }

    /// Whether the lines include requests in access logs.
    pub(super) fn has_requests(&self) -> bool {
        match self {
            Self::Requests => true,
            Self::Programs(names) => names.iter().any(|name| matches!(name.as_str(), "nginx" | "apache")),
            Self::Audit | Self::Syslog | Self::Linux | Self::ProcessStarts | Self::FileCreations => false,
        }
    }

    /// Whether the lines include those of a program. Their kind has to be checked with [`Self::includes`].
    pub(super) fn includes_program(&self, program: &str) -> bool {
        let Self::Programs(names) = self else { return true };
        // Postfix uses names such as `postfix/smtpd`.
        let program = program.split('/').next().unwrap_or_default();
        names.iter().any(|name| program.eq_ignore_ascii_case(name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn source(yaml: &str) -> Result<LogSource, String> {
        serde_norway::from_str::<LogSourceEntry>(yaml).unwrap().resolve()
    }

    #[test]
    fn services_of_linux_and_web_servers_have_logs() {
        for (yaml, expected) in [
            ("{category: webserver}", LogSource::Requests),
            ("{product: linux, service: auditd}", LogSource::Audit),
            ("{product: linux, service: auth}", LogSource::Syslog),
            ("{product: linux, definition: any text}", LogSource::Linux),
            ("{category: process_creation, product: linux}", LogSource::ProcessStarts),
            ("{service: nginx}", LogSource::Programs(vec!["nginx".to_owned()])),
        ] {
            assert_eq!(source(yaml), Ok(expected), "{yaml}");
        }
        let ssh = source("{product: linux, service: sshd}").unwrap();
        assert!(ssh.includes_program("sshd-session") && !ssh.includes_program("sudo"));
        assert!(source("{service: postfix}").unwrap().includes_program("postfix/smtpd"));
    }

    #[test]
    fn events_that_no_log_has_are_refused_by_name() {
        for yaml in
            ["{category: process_creation, product: windows}", "{product: windows, service: system}", "{}"]
        {
            let error = source(yaml).unwrap_err();
            assert!(error.contains("categories webserver"), "{error}");
        }
        assert!(source("{category: proxy}").unwrap_err().contains("log source category: proxy"));
    }
}
