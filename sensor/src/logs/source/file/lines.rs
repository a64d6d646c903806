//! Turns the texts in a file into lines: finds out when and by which program each was written, and who could have
//! written it.

use super::{open_file::OpenFile, splitter::SplitLines};
use crate::logs::{
    containers::Unwrapper,
    line::{Author, Line, MAX_LINE_BYTES, is_expected_header, line_text},
    local_clock::local_clock,
    registry::{Log, LogFault},
    symbol::Symbol,
};
use bytes::Bytes;
use netguard_applications::catalogue;
use netguard_core::logs::{LogState, Program};
use netguard_detect::logs::{LocalClock, SyslogMessage, error_log_time, is_wrapped};
use std::{collections::HashMap, sync::Arc};

/// Most names of programs that are stored. A host has fewer, unless a user invents some.
const MAX_PROGRAMS: usize = 1_024;

/// Makes the lines of one log.
#[derive(Debug)]
pub(super) struct LineFactory {
    log: Arc<Log>,
    has_headers: bool,
    /// Set if a container runtime writes the log.
    unwrapper: Option<Unwrapper>,
    programs: HashMap<Vec<u8>, Symbol>,
}

impl LineFactory {
    pub(super) fn new(log: Arc<Log>) -> Self {
        let is_access_log =
            matches!(Program::from_name(log.program().as_bytes()), Some(Program::Nginx | Program::Apache));
        Self { log, has_headers: !is_access_log, unwrapper: None, programs: HashMap::new() }
    }

    /// Finds out from the first file that is read whether a container runtime writes the log.
    pub(super) fn begin(&mut self, file: &OpenFile) {
        let first = file.first_line();
        if self.log.container().map_or_else(|| !is_wrapped(line_text(&first)), |it| it.is_in_volume) {
            return;
        }
        let Unwrapper { records, program } =
            self.unwrapper.insert(Unwrapper::new(self.log.program(), line_text(&first)));
        if program.is_empty() {
            let why = "a container runtime writes it, and the program inside is not known".to_owned();
            let remedy = "name that `program` under `logs.files`, such as nginx".to_owned();
            self.log.set_notice(LogState::NotUnderstood, LogFault { why, remedy });
        }
        // The earlier records show whether the next one begins a line.
        let (skipped, is_all) = file.skipped();
        if !is_all {
            records.on_gap();
        }
        for record in skipped.split_inclusive(|byte| *byte == b'\n').skip(usize::from(!is_all)) {
            records.read(record.strip_suffix(b"\n").unwrap_or_default());
        }
    }

    /// Creates lines from texts. `is_protected` says that only the service could write to the file.
    pub(super) fn lines(&mut self, split: SplitLines, is_protected: bool) -> Vec<Line> {
        let clock = local_clock();
        let mut lines: Vec<Line> =
            split.lines.into_iter().filter_map(|text| self.line(text, clock, is_protected)).collect();
        if split.begins_write && self.unwrapper.is_none() {
            match &**self.log.program() {
                "traefik" => mark_own_sources(&mut lines),
                program if catalogue().of_program(program).is_some() => {
                    lines.iter_mut().take(1).for_each(|first| first.has_own_source = true);
                }
                _ => {}
            }
        }
        lines
    }

    fn line(&mut self, text: Bytes, clock: LocalClock, is_protected: bool) -> Option<Line> {
        let line = Line {
            text,
            at: clock.now,
            read_at: clock.now,
            log: self.log.id(),
            program: self.log.program().clone(),
            author: if is_protected { Author::Service } else { Author::Anybody },
            process: None,
            has_own_source: false,
        };
        match &mut self.unwrapper {
            Some(unwrapper) => unwrapper.line(line, &self.log),
            None => Some(self.read_header(line, clock)),
        }
    }

    fn read_header(&mut self, mut line: Line, clock: LocalClock) -> Line {
        line.text.truncate(MAX_LINE_BYTES);
        if !self.has_headers {
            // Requests contain a time with its zone, which their reader parses. In error logs the time has no zone.
            let at = error_log_time(&line.text, clock.offset).unwrap_or(line.at);
            return Line { at, ..line };
        }
        let SyslogMessage { at: Some(at), program, process, text, .. } =
            SyslogMessage::read(&line.text, clock)
        else {
            return line;
        };
        let is_named = !line.program.is_empty();
        if is_named && !is_expected_header(program, line.program.as_bytes()) {
            return line;
        }
        // Every user can write to syslog under the name of any program. A container is judged as a whole.
        let author = if self.log.container().is_some() { line.author.clone() } else { Author::Anybody };
        Line { text: line.text.slice_ref(text), at, program: self.symbol(program), process, author, ..line }
    }

    fn symbol(&mut self, program: &[u8]) -> Symbol {
        if let Some(known) = self.programs.get(program) {
            return known.clone();
        }
        if self.programs.len() >= MAX_PROGRAMS {
            self.programs.clear();
        }
        let symbol = Symbol::from(String::from_utf8_lossy(program));
        self.programs.insert(program.to_owned(), symbol.clone());
        symbol
    }
}

/// Marks the lines at the beginning of a write that begin with the same source.
///
/// Traefik writes each request at once, beginning with the client's address. Lines that the client adds follow in the
/// same write. So up to the first line with another source, it can only have accused itself.
fn mark_own_sources(lines: &mut [Line]) {
    let Some(first) = lines.first().map(|line| line.text.clone()) else { return };
    let Some(source) = memchr::memchr(b' ', &first).and_then(|end| first.get(..=end)) else { return };
    for line in lines.iter_mut().take_while(|line| line.text.starts_with(source)) {
        line.has_own_source = true;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::logs::{
        metrics::LogMetrics,
        registry::{Logs, NewLog},
    };
    use netguard_daemon::metrics::DropCounters;
    use netguard_detect::logs::AccessFormat;

    fn line_of(program: &str, text: &'static str) -> Line {
        let metrics = LogMetrics::new(DropCounters::unregistered());
        let log = NewLog { name: "/a.log", program, format: AccessFormat::default() };
        let mut factory = LineFactory::new(Logs::default().register(log, &metrics));
        factory.lines(SplitLines { lines: vec![text.into()], ..SplitLines::default() }, true).remove(0)
    }

    #[test]
    fn only_the_first_source_of_a_write_by_traefik_is_its_own() {
        use super::super::{Directories, LogReader, Positions, Reading, Start};
        use std::{io::Write as _, time::Instant};
        let mut file = tempfile::NamedTempFile::new().unwrap();
        let new = NewLog { name: "/a.log", program: "traefik", format: AccessFormat::default() };
        let log = Logs::default().register(new, &LogMetrics::new(DropCounters::unregistered()));
        let mut reader = LogReader::new(file.path().into(), log, Positions::in_memory(), Start::End, true);
        reader.check(&mut Directories::default(), Instant::now());
        let mut own_sources = |text: &str| {
            file.write_all(text.as_bytes()).unwrap();
            let mut marks = Vec::new();
            loop {
                match reader.read(&mut [0; 8_192], Instant::now()) {
                    Reading::Batch(batch) => marks.extend(batch.lines.iter().map(|line| line.has_own_source)),
                    Reading::More => {}
                    Reading::AtEnd => return marks,
                }
            }
        };
        assert_eq!(own_sources("::1 - a\n"), [false], "the file may be the rest of a longer one");
        assert_eq!(own_sources(&format!("{:4087}\n", "::1 - a")), [true]);
        assert_eq!(own_sources("::2 - a\n"), [false], "the write may have continued in the next block");
        assert_eq!(own_sources("::1 - a\n::1 - b\n::12 - c\n::1 - d\n"), [true, true, false, false]);
        let long = own_sources(&format!("::1 - a\n{}", "::2 - b\n".repeat(3_000)));
        assert_eq!(long.iter().rposition(|is_own| *is_own), Some(0));
    }

    #[test]
    fn the_header_of_syslog_names_the_program_and_the_time() {
        let line = line_of("", "2026-12-24T10:43:17Z web-1 sshd[12]: Connection closed");
        assert_eq!(
            (&line.text[..], &*line.program, line.process),
            (&b"Connection closed"[..], "sshd", Some(12))
        );
        assert_eq!((line.at.as_secs(), line.author), (1_798_108_997, Author::Anybody));
    }

    #[test]
    fn a_line_of_an_error_log_has_the_time_at_which_it_was_written() {
        let line = line_of("nginx", "2026/12/24 10:43:17 [error] 28#0: *7 user \"x\": password mismatch");
        let written = 1_798_108_997_i64 - i64::from(local_clock().offset);
        assert_eq!(i64::try_from(line.at.as_secs()), Ok(written));
    }

    #[test]
    fn lines_of_other_programs_are_left_as_they_are() {
        for (program, text) in [
            ("nginx", "2026-12-24T10:43:17Z web-1 nginx: x"),
            ("shop", "2026-12-24T10:43:17Z web-1 sshd[12]: x"),
            ("", "Error: no time"),
        ] {
            let line = line_of(program, text);
            assert_eq!((&line.text[..], &*line.program), (text.as_bytes(), program));
            assert_eq!((line.at, line.author), (line.read_at, Author::Service));
        }
    }
}
