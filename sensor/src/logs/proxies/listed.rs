//! The entries of `logs.proxies`: prefixes, and files in which content networks publish theirs.

use crate::logs::{LineSink, LogFault, NewLog};
use netguard_core::net::Prefix;
use netguard_detect::logs::AccessFormat;
use serde::{Deserialize, Deserializer, de::Error as _};
use std::{
    fs::File,
    io::{self, Read as _},
    path::{Path, PathBuf},
};

/// Largest file of ranges: some 50,000 of them.
const MAX_FILE_BYTES: usize = 1 << 20;

/// An entry of `logs.proxies`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ListedProxy {
    Prefix(Prefix),
    /// A file with one address or prefix a line.
    File(PathBuf),
}

impl<'de> Deserialize<'de> for ListedProxy {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        if text.starts_with('/') {
            return Ok(Self::File(text.into()));
        }
        text.parse().map(Self::Prefix).map_err(D::Error::custom)
    }
}

/// Returns the prefixes of all entries. A faulty file is reported like a log that cannot be read, and its valid
/// lines still count.
pub(in crate::logs) fn read_listed(entries: &[ListedProxy], sink: &LineSink) -> Vec<Prefix> {
    let mut prefixes = Vec::new();
    for entry in entries {
        match entry {
            ListedProxy::Prefix(prefix) => prefixes.push(*prefix),
            ListedProxy::File(path) => {
                let Err(why) = add_file(path, &mut prefixes) else { continue };
                let name = path.display().to_string();
                tracing::warn!(file = %name, %why, "cannot read all ranges of proxies");
                let remedy = "`logs.proxies` names this file: write one address or prefix a line into it, let NetGuard's user read it, and restart NetGuard";
                let log = sink.register(NewLog { name: &name, program: "", format: AccessFormat::default() });
                log.set_fault(LogFault { why, remedy: remedy.to_owned() });
            }
        }
    }
    prefixes
}

/// Adds the valid entries of a file.
///
/// Errors: why it cannot be read, or its first fault.
pub(in crate::logs) fn add_file(path: &Path, prefixes: &mut Vec<Prefix>) -> Result<(), String> {
    add_lines(&read_file(path).map_err(|error| error.to_string())?, prefixes)
}

fn read_file(path: &Path) -> io::Result<String> {
    // Opening a pipe would block until a program writes to it.
    if !path.metadata()?.is_file() {
        return Err(io::Error::other("it is no regular file"));
    }
    let mut bytes = Vec::new();
    File::open(path)?.take(MAX_FILE_BYTES as u64 + 1).read_to_end(&mut bytes)?;
    if bytes.len() > MAX_FILE_BYTES {
        return Err(io::Error::other("it is larger than 1 MiB"));
    }
    if bytes.contains(&0) {
        return Err(io::Error::other("it is in UTF-16 or binary, and has to be in UTF-8"));
    }
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// Adds the valid lines of a file.
///
/// Errors: the first line that is not valid, or that the file has no entry.
fn add_lines(text: &str, prefixes: &mut Vec<Prefix>) -> Result<(), String> {
    let (before, mut fault) = (prefixes.len(), None);
    for (index, line) in text.trim_start_matches('\u{feff}').lines().enumerate() {
        let parts = line.split('\r').filter_map(|part| part.split('#').next());
        for entry in
            parts.flat_map(|part| part.split([',', ';', ' ', '\t', '"'])).filter(|entry| !entry.is_empty())
        {
            match entry.parse::<Prefix>() {
                Ok(prefix) => prefixes.push(prefix),
                Err(error) => drop(fault.get_or_insert_with(|| format!("line {}: {error}", index + 1))),
            }
        }
    }
    match fault {
        Some(fault) => Err(fault),
        None if prefixes.len() == before => Err("it has no address or prefix".to_owned()),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::logs::{LogMetrics, Logs};
    use netguard_daemon::metrics::DropCounters;

    #[test]
    fn a_faulty_file_is_reported_and_costs_only_its_faulty_lines() {
        let (directory, logs) = (tempfile::tempdir().unwrap(), Logs::default());
        let (sink, _lines) = LineSink::new(logs.clone(), LogMetrics::new(DropCounters::unregistered()));
        let file = |name: &str, text: &str| {
            std::fs::write(directory.path().join(name), text).unwrap();
            ListedProxy::File(directory.path().join(name))
        };
        let entries = [
            file("edges", "\u{feff}198.51.100.0/24\r\n\r\n# IPv6\r\n 2001:db8::/32 # all"),
            file("faulty", "192.0.2.10, 192.0.2.12\r192.0.2.13\n<html>\n"),
            file("large", &"192.0.2.11\n".repeat(100_000)),
            ListedProxy::File(directory.path().join("missing")),
        ];
        let listed: Vec<_> = read_listed(&entries, &sink).iter().map(Prefix::to_string).collect();
        assert_eq!(listed, ["198.51.100.0/24", "2001:db8::/32", "192.0.2.10", "192.0.2.12", "192.0.2.13"]);
        let faults: Vec<_> = logs.reports().into_iter().map(|report| report.fault.unwrap().why).collect();
        assert_eq!(faults.len(), 3);
        assert!(faults[0].starts_with("line 2: ") && faults[1] == "it is larger than 1 MiB", "{faults:?}");
    }
}
