//! The logs of a jail: how sensors have to read them, and how a pack recognises their lines.

use crate::{filter::Filter, installation::Installation, jail::Jail};
use anyhow::Result;
use netguard_rules::logs::{JailLogs, OWN_LOG};

/// Returns the beginnings of the programs that sensors know.
fn known_programs() -> Vec<&'static str> {
    let names = netguard_rules::logs::known_programs;
    names().filter(|name| !names().any(|other| other != *name && name.starts_with(other))).collect()
}

/// Files of syslog, with the programs in them whose lines sensors take from the journal instead, if there is one.
const SYSLOG_FILES: [(&[&str], &str); 5] = [
    (&["auth.log", "secure"], "sshd|vsftpd"),
    (&["mail.log", "maillog", "mail.warn", "mail.info", "mail.err"], "postfix|dovecot"),
    (&["syslog", "messages", "daemon.log"], "postfix|dovecot|haproxy|mysql|mariadb"),
    (&["haproxy.log"], "haproxy"),
    (&["user.log", "kern.log"], ""),
];

#[derive(Debug, Default)]
pub(crate) struct Sources {
    pub(crate) files: Vec<String>,
    pub(crate) units: Vec<String>,
    /// Whether all lines that name a program are known to have lost their header.
    pub(crate) has_only_headers: bool,
    /// The programs that `journalmatch` names.
    programs: Vec<String>,
}

impl Sources {
    pub(crate) fn read(
        from: &dyn Installation,
        jail: Jail<'_>,
        filter: &Filter,
        notes: &mut Vec<String>,
    ) -> Result<Self> {
        let mut sources = Self { has_only_headers: true, ..Self::default() };
        if filter.is_journal {
            for condition in filter.get("journalmatch")?.replace(['"', '\''], "").split_whitespace() {
                match condition.split_once('=') {
                    Some(("_SYSTEMD_UNIT", unit)) if unit.contains('.') => {
                        sources.units.push(unit.to_owned())
                    }
                    Some(("SYSLOG_IDENTIFIER" | "_COMM", name)) => sources.programs.push(name.to_owned()),
                    _ if condition == "+" => {}
                    _ => notes
                        .push(format!("`{condition}` of journalmatch: sensors select entries by their unit")),
                }
            }
            return Ok(sources);
        }
        for path in &jail.log_paths()? {
            if path.starts_with('/') && !path.starts_with("/dev/") && !path.contains(['?', '[', '#']) {
                sources.has_only_headers &=
                    program_of(path, &filter.name, &from.first_line(path.as_ref())) == "syslog";
                sources.files.push(path.to_owned());
            } else {
                notes.push(format!(
                    "logpath {path}: sensors need the absolute path of a file, with no wildcard but `*`"
                ));
            }
        }
        Ok(sources)
    }

    pub(crate) fn for_pack(&self) -> JailLogs {
        let units = self.units.iter().filter_map(|unit| unit.split(['.', '@']).next());
        let of_syslog =
            self.files.iter().filter_map(|path| syslog_programs(path)).flat_map(|names| names.split('|'));
        let mut names: Vec<&str> = of_syslog.collect();
        names.extend(units.chain(self.programs.iter().map(String::as_str)));
        names.extend(self.has_unknown_program().then_some("*"));
        JailLogs {
            files: self.files.clone(),
            syslog: self.has_only_headers,
            journal: names.into_iter().filter(|name| !name.is_empty()).map(str::to_owned).collect(),
        }
    }

    /// Whether only a unit is named, whose program may have any name. Parsers do not see the unit of a line.
    pub(crate) fn has_unknown_program(&self) -> bool {
        self.programs.is_empty()
            && self.units.iter().any(|unit| !known_programs().iter().any(|name| unit.starts_with(name)))
    }
}

fn syslog_programs(path: &str) -> Option<&'static str> {
    let name = path.strip_prefix("/var/log/")?;
    SYSLOG_FILES.iter().find(|(names, _)| names.contains(&name)).map(|(_, programs)| *programs)
}

/// Whether a log is at a place where sensors look for those of known programs.
pub(crate) fn is_usual(path: &str) -> bool {
    let Some(name) = path.strip_prefix("/var/log/") else { return false };
    let directory = name.split_once('/').map_or("", |(directory, _)| directory);
    ["nginx", "apache2", "httpd"].contains(&directory) && name.ends_with("log")
        || ["auth.log", "secure", "mail.log", "maillog", "mail.warn", "haproxy.log"].contains(&name)
}

/// Returns the `program` for `logs.files`. A known one is preferred, so that built-in detection reads the log too.
pub(crate) fn program_of(path: &str, filter: &str, first_line: &str) -> &'static str {
    const HEADER: &str = r"^(?:<\d+>1 |[A-Z][a-z]{2} [ 0-9]{2} [0-9:]{8} [^ :]+ [A-Za-z/][^ :]*: |[-0-9]{10}T[0-9:]{8}\.[0-9]{6}[-+][0-9:]{5} [a-z][^ ]* [^ :]+: )";
    const REQUEST: &str = r#"^(?:[^ ]+ ){3,4}\[[0-9]{2}/[^\]]+\] ""#;
    let is_like = |pattern| regex::Regex::new(pattern).is_ok_and(|pattern| pattern.is_match(first_line));
    let by_path = known_programs().into_iter().find(|name| path.contains(&format!("/{name}")));
    match by_path.or_else(|| known_programs().into_iter().find(|name| filter.starts_with(name))) {
        _ if syslog_programs(path).is_some() || is_like(HEADER) => "syslog",
        Some("sshd" | "postfix" | "haproxy") => "syslog",
        Some("apache" | "httpd") => "apache2",
        Some(known) => known,
        None if ["squid", "squirrelmail"].contains(&filter) => OWN_LOG,
        None if is_like(REQUEST) || first_line.is_empty() && path.contains("access") => "nginx",
        None => OWN_LOG,
    }
}
