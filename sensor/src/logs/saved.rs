//! Reads a log that was written earlier: finds the program, the time and the client of each line.

use super::{
    MAX_LINE_BYTES, Symbol,
    applications::{install_default, program_of_option},
    commands::explain::{other_form, read_limited_line},
    line::line_text,
    local_clock,
    readers::LogReaders,
    services::SERVICES,
};
use crate::capture::file::input::unpacked;
use anyhow::{Context as _, bail};
use bytes::Bytes;
use netguard_applications::{Application, catalogue};
use netguard_core::{
    logs::{KnownLine, Login, LoginMethod, Program},
    net::canonical,
    time::Timestamp,
};
use netguard_detect::{
    lanes::LaneTable,
    logs::{
        AccessFormat, ContainerLines, LocalClock, SyslogMessage, Unwrapped, error_log_time, is_wrapped,
        service_log_time, writers_of,
    },
    standing::is_page_part,
};
use std::{
    fmt,
    fs::File,
    io::{self, BufRead as _, BufReader, Read},
    net::IpAddr,
    os::unix::fs::MetadataExt as _,
    path::Path,
    time::Duration,
};

/// A date without a year is the nearest one to this time before the file's last change, and so within the year before it.
const HALF_YEAR: Duration = Duration::from_secs(181 * 86_400);
/// Lines are written a little out of order. A longer step back is a clock that was set, or an older file that was appended.
const MAX_DISORDER: Duration = Duration::from_secs(1_800);
/// Such a step counts as a pause of its length, up to this one, so that its two sides are no burst.
const MAX_PAUSE: Duration = Duration::from_secs(86_400);
/// A log that begins with this number of steps back has the newest line first.
const REVERSED_FROM: u64 = 4;
/// Most SSH connections that are distinguished, and the time after which a process has another one.
const MAX_CONNECTIONS: usize = 1_024;
const LOGIN_TIME: Duration = Duration::from_secs(150);

/// A line of a known program.
#[derive(Debug, Clone)]
pub struct SavedLine {
    /// Counted from 1.
    pub number: u64,
    /// Never before that of an earlier line.
    pub at: Timestamp,
    /// The time that the line names.
    pub written_at: Timestamp,
    pub visit: Option<Visit>,
    pub program: Symbol,
    pub(super) process: Option<u32>,
    pub(super) text: Bytes,
}

/// The request or login in a line.
#[derive(Debug, Clone, Copy)]
pub struct Visit {
    pub source: IpAddr,
    /// The usual port of the service.
    pub port: u16,
    pub outcome: Outcome,
    /// False for further lines about one SSH connection.
    pub is_new: bool,
    /// Whether a client can have written the whole line, so that it leads to no block.
    pub is_forgeable: bool,
    pub(super) client_port: Option<u16>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    /// An accepted login, or a request that only a browser sends.
    Success,
    RefusedLogin,
    /// A request that was answered with 4xx.
    FailedRequest,
    Request,
}

/// An open log, which may be compressed.
pub struct SavedLog {
    input: BufReader<Box<dyn Read + Send>>,
    buffer: Vec<u8>,
    parser: Parser,
    /// The lines so far, and those in no known form among them.
    pub lines: u64,
    pub unreadable: u64,
    pub first_unreadable: Option<u64>,
}

impl fmt::Debug for SavedLog {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SavedLog").field("lines", &self.lines).finish_non_exhaustive()
    }
}

struct Parser {
    /// The program of the lines without a header of syslog.
    program: Option<Symbol>,
    format: AccessFormat,
    readers: LogReaders,
    containers: ContainerLines,
    clock: LocalClock,
    /// The time of the last line, and what is added to those of all since the log went back in time.
    last: Option<Timestamp>,
    shift: Duration,
    connections: LaneTable<(IpAddr, u32), Timestamp, 1>,
    lacks_times: bool,
    /// The remedy, if clients can have written lines.
    forgeable: Option<&'static str>,
    /// `None` after the first step forward.
    steps_back: Option<u64>,
}

/// Why a line is not judged.
enum Skipped {
    Irrelevant,
    Unreadable,
}

impl SavedLog {
    /// Opens a file, or standard input for `-`.
    ///
    /// Errors: it cannot be read, or the program is unknown.
    pub fn open(path: &Path, program: Option<&str>, format: AccessFormat) -> anyhow::Result<Self> {
        install_default();
        let program = program.map(program_of_option).transpose()?;
        // The rules of an application without a log of its own apply to an access log.
        let program =
            program.as_deref().filter(|name| catalogue().named(name).is_none_or(Application::logs_refusals));
        if let Some(name) = program.filter(|name| !is_known(name.as_bytes())) {
            let mut known: Vec<_> =
                SERVICES.iter().filter(|it| it.reader.is_some()).map(|it| it.name).collect();
            known.extend(catalogue().all().filter(|it| it.logs_refusals()).map(|it| it.name.as_str()));
            bail!("the program {name} is unknown: choose one of {}", known.join(", "));
        }
        let mut clock = local_clock();
        let source: Box<dyn Read + Send> = if path == Path::new("-") {
            Box::new(io::stdin())
        } else {
            let file = File::open(path).context("it cannot be opened")?;
            // Archives may reset the time to 1970.
            let changed = u64::try_from(file.metadata()?.mtime()).ok().filter(|it| *it > 1 << 30);
            clock.now = changed.map_or(clock.now, Timestamp::from_secs);
            Box::new(file)
        };
        clock.now = clock.now.saturating_sub(HALF_YEAR);
        let mut input = BufReader::with_capacity(32 << 10, unpacked(source, path)?);
        if let Some((form, program)) = other_form(input.fill_buf()?) {
            bail!("it is {form}: convert it first with `{program}`");
        }
        let parser = Parser {
            program: program.map(Into::into),
            format,
            readers: LogReaders::default(),
            containers: ContainerLines::new(None),
            clock,
            last: None,
            shift: Duration::ZERO,
            connections: LaneTable::new(rand::random()),
            lacks_times: false,
            forgeable: None,
            steps_back: Some(0),
        };
        Ok(Self { input, buffer: Vec::new(), parser, lines: 0, unreadable: 0, first_unreadable: None })
    }

    /// Returns the remedy if clients can have written lines so far.
    #[must_use]
    pub const fn forgeable(&self) -> Option<&'static str> {
        self.parser.forgeable
    }

    /// Returns the next line of a known program, or `None` at the end.
    ///
    /// Errors: reading has failed, or the log has ended without any such line.
    pub fn next_line(&mut self) -> anyhow::Result<Option<SavedLine>> {
        while read_limited_line(&mut self.input, &mut self.buffer)? {
            self.lines += 1;
            if self.lines == 1 && self.buffer.iter().filter(|byte| **byte == b'\r').nth(2).is_some() {
                bail!("its lines end with CR alone: convert it first with `mac2unix`");
            }
            match self.parser.read(line_text(&self.buffer), self.lines) {
                Ok(_) if self.parser.steps_back >= Some(REVERSED_FROM) => {
                    bail!("its newest line is first: reverse it with `tac`")
                }
                Ok(line) => return Ok(Some(line)),
                Err(Skipped::Irrelevant) => {}
                Err(Skipped::Unreadable) => {
                    self.unreadable += 1;
                    self.first_unreadable.get_or_insert(self.lines);
                }
            }
        }
        match self.parser.last {
            Some(_) => Ok(None),
            None if self.lines == 0 => bail!("it is empty"),
            None if self.parser.lacks_times => {
                bail!(
                    "its lines have no times in a known form, such as `Mar  2 08:00:05` or `2026-03-02T08:00:05Z`, and thresholds count by time: give `journalctl` the option `-o short-iso`"
                )
            }
            None => bail!(
                "no line is from a known server for SSH, web, mail or FTP: name the server or application with --program, and the format of an access log with --format. Captures and the conn.log of Zeek are read only from named files"
            ),
        }
    }
}

/// Whether a built-in reader or the catalogue knows the lines of a program.
fn is_known(program: &[u8]) -> bool {
    Program::from_name(program).is_some() || application_of(program).is_some()
}

fn application_of(program: &[u8]) -> Option<&'static Application> {
    catalogue().of_program(str::from_utf8(program).ok()?).filter(|application| application.logs_refusals())
}

/// Whether a line names a known program as syslog does.
fn has_tag(line: &[u8]) -> bool {
    let tags = line.split(|byte| *byte == b' ').filter(|word| word.ends_with(b"]:"));
    tags.filter_map(|tag| tag.split(|byte| *byte == b'[').next())
        .any(|name| Program::from_name(name).is_some())
}

/// Returns a line without the `web-1  | ` that `docker compose logs` puts before it.
fn without_compose_prefix(line: &[u8]) -> &[u8] {
    let is_name = |byte: &&u8| byte.is_ascii_alphanumeric() || b"-_.".contains(byte);
    let rest = line.get(line.iter().take_while(is_name).count()..).unwrap_or_default();
    rest.strip_prefix(b" ").and_then(|rest| rest.trim_ascii_start().strip_prefix(b"| ")).unwrap_or(line)
}

impl Parser {
    fn read(&mut self, line: &[u8], number: u64) -> Result<SavedLine, Skipped> {
        let line = without_compose_prefix(line);
        if line.trim_ascii().is_empty() {
            return Err(Skipped::Irrelevant);
        }
        if !is_wrapped(line) {
            return self.parse(line.get(..MAX_LINE_BYTES).unwrap_or(line), None, number);
        }
        let Unwrapped::Line { at, text, .. } = self.containers.read(line) else {
            return Err(Skipped::Irrelevant);
        };
        self.parse(line_text(&text), Some(at), number)
    }

    fn parse(
        &mut self,
        line: &[u8],
        wrapped_at: Option<Timestamp>,
        number: u64,
    ) -> Result<SavedLine, Skipped> {
        let header = SyslogMessage::read(line, self.clock);
        let application = self.program.as_ref().map(|name| name.as_bytes());
        let application =
            application.filter(|name| Program::from_name(name).is_none()).and_then(application_of);
        // The time and the first words of an application's line may look like a header.
        let is_own_line = application.is_some_and(|it| it.log.read(line).is_some());
        let (name, text, process): (Symbol, _, _) =
            if header.at.is_some() && is_known(header.program) && !is_own_line {
                (String::from_utf8_lossy(header.program).into(), header.text, header.process)
            } else if !header.host.is_empty() && !header.program.is_empty() && !is_own_line {
                return Err(Skipped::Irrelevant);
            } else {
                self.lacks_times |= self.last.is_none() && has_tag(line);
                (self.recognise(line).ok_or(Skipped::Unreadable)?, line, None)
            };
        let login;
        let mut forgeable = None;
        let (known, login_time) = if let Some(program) = Program::from_name(name.as_bytes()) {
            let reader = self.readers.of(program, &self.format);
            let known = reader.read(text);
            forgeable = reader.forgeable();
            self.forgeable = self.forgeable.or(forgeable);
            (known, None)
        } else {
            let application = application_of(name.as_bytes()).ok_or(Skipped::Unreadable)?;
            login = application.log.read(text).ok_or(Skipped::Irrelevant)?;
            (
                application.known_line(&login),
                login.time.and_then(|it| it.at(self.clock.now, self.clock.offset)),
            )
        };
        let own_time = match &known {
            KnownLine::NotUnderstood => return Err(Skipped::Unreadable),
            KnownLine::Request(request) => request.at,
            _ => None,
        };
        let in_text =
            || service_log_time(line, self.clock).or_else(|| error_log_time(line, self.clock.offset));
        let Some(at) = own_time.or(wrapped_at).or(login_time).or(header.at).or_else(in_text) else {
            self.lacks_times |= known != KnownLine::Other;
            return Err(Skipped::Unreadable);
        };
        let (written_at, at) = (at, self.advance(at));
        let visit = match &known {
            KnownLine::Request(request) => Some(Visit {
                source: canonical(request.source),
                port: 443,
                outcome: if is_page_part(request) {
                    Outcome::Success
                } else if (400..499).contains(&request.status) {
                    Outcome::FailedRequest
                } else {
                    Outcome::Request
                },
                is_new: true,
                is_forgeable: forgeable.is_some(),
                client_port: request.port,
            }),
            KnownLine::AcceptedLogin(login) => self.visit(login, Outcome::Success, process, at),
            KnownLine::RefusedLogin(login) => self.visit(login, Outcome::RefusedLogin, process, at),
            KnownLine::Other if header.at.is_none() => return Err(Skipped::Irrelevant),
            KnownLine::Other | KnownLine::NotUnderstood => None,
        };
        Ok(SavedLine {
            number,
            at,
            written_at,
            visit,
            program: name,
            process,
            text: Bytes::copy_from_slice(text),
        })
    }

    /// Returns the program of the file: the first one that finds a request or a login in a line.
    fn recognise(&mut self, line: &[u8]) -> Option<Symbol> {
        if self.program.is_none() {
            self.program = writers_of(line, &self.format).next().map(|service| service.name.into());
        }
        self.program.clone()
    }

    fn advance(&mut self, written_at: Timestamp) -> Timestamp {
        let (at, last) = (written_at.saturating_add(self.shift), self.last.unwrap_or_default());
        if last.since(at) > MAX_DISORDER {
            self.shift = self.shift.saturating_add(last.since(at) + last.since(at).min(MAX_PAUSE));
        }
        if self.last.is_some() && written_at != self.clock.now {
            self.steps_back = self.steps_back.filter(|_| written_at < self.clock.now).map(|it| it + 1);
        }
        self.clock.now = written_at;
        *self.last.insert(written_at.saturating_add(self.shift).max(last))
    }

    fn visit(
        &mut self,
        login: &Login<'_>,
        outcome: Outcome,
        process: Option<u32>,
        at: Timestamp,
    ) -> Option<Visit> {
        let source = canonical(login.source);
        let (port, is_new) = match login.method {
            LoginMethod::Account(service) => (*service.ports().first()?, true),
            LoginMethod::Http => (443, true),
            LoginMethod::Application(application) => {
                (application.ports.first().copied().unwrap_or(443), true)
            }
            _ => {
                let connection = (source, process.or(login.port.map(u32::from)).unwrap_or_default());
                let last = self.connections.renew(connection, MAX_CONNECTIONS, Timestamp::default)?;
                (22, at.since(std::mem::replace(last, at)) > LOGIN_TIME)
            }
        };
        Some(Visit { source, port, outcome, is_new, is_forgeable: false, client_port: login.port })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const REFUSAL: &str = "host sshd[7]: Failed password for invalid user a from 203.0.113.7 port 4000 ssh2";

    fn first_source(line: &str) -> anyhow::Result<String> {
        let file = tempfile::NamedTempFile::new()?;
        std::fs::write(file.path(), line)?;
        let line = SavedLog::open(file.path(), None, AccessFormat::default())?.next_line()?;
        Ok(line.unwrap().visit.unwrap().source.to_string())
    }

    #[test]
    fn the_output_of_docker_compose_is_read() {
        let request = r#"203.0.113.7 - - [17/May/2015:10:05:03 +0000] "GET / HTTP/1.1" 200 5"#;
        for line in [format!("web-1  | {request}"), format!("ssh-1 | Dec 30 09:00:00 {REFUSAL}")] {
            assert_eq!(first_source(&line).unwrap(), "203.0.113.7", "{line}");
        }
    }

    #[test]
    fn times_in_another_language_get_the_option_that_avoids_them() {
        for time in ["Dez 30 09:00:00", "janv. 03 09:00:00", "янв 03 09:00:00", "Wed 2026-12-30 09:00:00 CET"]
        {
            let refusal = first_source(&format!("{time} {REFUSAL}")).unwrap_err().to_string();
            assert!(refusal.contains("-o short-iso"), "{time}: {refusal}");
        }
    }
}
