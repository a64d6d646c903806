//! A log of the hub's own tests, with the settings and expectations in the same directory.

use anyhow::Context;
use netguard_core::{
    logs::Program,
    time::{CivilTime, Timestamp},
};
use netguard_detect::logs::{AccessFormat, LocalClock, SyslogMessage, read_line};
use netguard_rules::logs::LineInput;
use serde::Deserialize;
use std::{
    fs,
    path::{Path, PathBuf},
};

/// The type of logs whose lines contain the name of their program.
const SYSLOG: &str = "syslog";

/// A log, and how the hub's tests read it.
#[derive(Debug)]
pub(super) struct Sample {
    /// The name of its directory.
    pub(super) name: String,
    pub(super) log: PathBuf,
    /// The type that CrowdSec gives to its lines, such as `syslog` or `nginx`.
    pub(super) kind: String,
    /// The names of the parsers that read it.
    pub(super) parsers: Vec<String>,
    /// The expected fields, if the test has any.
    pub(super) assertions: Option<String>,
}

#[derive(Debug, Deserialize)]
struct Config {
    parsers: Vec<String>,
    log_file: String,
    log_type: String,
}

impl Sample {
    /// Reads the directories of all samples.
    pub(super) fn read_all(directory: &Path) -> anyhow::Result<Vec<Self>> {
        let entries = fs::read_dir(directory).with_context(|| {
            format!("there are no samples in {}: name their directory with --data", directory.display())
        })?;
        let mut paths = entries.map(|entry| Ok(entry?.path())).collect::<std::io::Result<Vec<_>>>()?;
        paths.sort();
        paths.iter().map(|path| Self::read(path)).collect()
    }

    fn read(directory: &Path) -> anyhow::Result<Self> {
        let config = directory.join("config.yaml");
        let text =
            fs::read_to_string(&config).with_context(|| format!("cannot read {}", config.display()))?;
        let config: Config = serde_norway::from_str(&text)
            .with_context(|| format!("{} is no sample of the hub", config.display()))?;
        Ok(Self {
            name: directory.file_name().unwrap_or_default().to_string_lossy().into_owned(),
            log: directory.join(config.log_file),
            kind: config.log_type,
            parsers: config.parsers,
            assertions: fs::read_to_string(directory.join("parser.assert")).ok(),
        })
    }

    /// Whether the source reads the header of syslog before the rules, so that the rules do not find its fields.
    pub(super) fn has_syslog_header(&self) -> bool {
        self.kind == SYSLOG
    }

    /// Passes each line to `on_line` as a sensor does.
    pub(super) fn for_each_line(&self, mut on_line: impl FnMut(&LineInput<'_>)) -> anyhow::Result<()> {
        let content = fs::read(&self.log).with_context(|| format!("cannot read {}", self.log.display()))?;
        let path = self.log.file_name().unwrap_or_default().to_string_lossy();
        let (clock, format) = (middle_of_year(), AccessFormat::default());
        for line in content.split(|byte| *byte == b'\n') {
            let line = line.strip_suffix(b"\r").unwrap_or(line);
            if line.is_empty() {
                continue;
            }
            let header = SyslogMessage::read(line, clock);
            let (text, at, program) = if self.has_syslog_header() {
                (header.text, header.at, String::from_utf8_lossy(header.program).into_owned())
            } else {
                (line, None, self.kind.clone())
            };
            let known =
                Program::from_name(program.as_bytes()).map(|program| read_line(program, &format, text));
            on_line(&LineInput {
                text,
                at: at.unwrap_or(clock.now),
                program: &program,
                log_path: &path,
                known: known.as_ref(),
            });
        }
        Ok(())
    }
}

/// Returns a clock in the middle of this year. All dates without a year are then in this year, as for CrowdSec.
fn middle_of_year() -> LocalClock {
    let today = time::OffsetDateTime::now_utc();
    let year = u16::try_from(today.year()).unwrap_or(0);
    let july = CivilTime { year, month: 7, day: 1, hour: 12, minute: 0, second: 0 };
    LocalClock { now: july.at_offset(0).unwrap_or_else(|| Timestamp::from_secs(0)), offset: 0 }
}
