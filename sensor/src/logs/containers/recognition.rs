//! Recognises the program that writes a file of a container by its lines.

use super::{
    Container,
    programs::{program_of_line, program_of_record},
};
use crate::logs::source::file::splitter::{Framing, LineSplitter};
use netguard_core::time::Timestamp;
use netguard_detect::logs::{ContainerLines, MAX_RECORD_BYTES, Unwrapped};
use std::{
    fs::File,
    os::unix::fs::{FileExt as _, OpenOptionsExt as _},
    path::Path,
    time::{Duration, Instant},
};

/// A client may be able to add lines to the message of any program. They are written at once with its beginning, so a
/// line after this pause is the program's own.
const PAUSE: Duration = Duration::from_millis(20);
/// Number of lines after which a file is probably no log of a server, and is only sampled at the following interval.
const MANY_LINES: usize = 2_000;
const SAMPLE_EVERY: Duration = Duration::from_secs(60);

/// What the lines of a file have shown so far.
#[derive(Debug, Default)]
pub(super) struct Recognition {
    by_client: Option<&'static str>,
    by_first_line: Option<&'static str>,
    sampled_to: u64,
    sampled_lines: usize,
    sampled_at: Option<Instant>,
    written_at: Timestamp,
}

impl Recognition {
    /// Samples the new lines of a file, and returns its program. The name in `container` is only a hint.
    pub(super) fn program(&mut self, path: &Path, container: &Container) -> Option<String> {
        let is_idle =
            self.sampled_lines > MANY_LINES && self.sampled_at.is_some_and(|at| at.elapsed() < SAMPLE_EVERY);
        let needs_first_line = self.sampled_lines == 0 && container.program.is_none();
        if self.by_client.is_none() && !is_idle && (needs_first_line || container.is_open()) {
            self.sample(path, container);
        }
        let hint = container.program.as_deref().or(self.by_first_line).filter(|_| !container.is_in_volume);
        self.by_client.or(hint).map(Into::into)
    }

    fn sample(&mut self, path: &Path, container: &Container) -> Option<()> {
        let length = path.metadata().ok().filter(|it| it.is_file() && it.len() != self.sampled_to)?.len();
        let start = if length < self.sampled_to { 0 } else { self.sampled_to };
        let file = File::options().read(true).custom_flags(libc::O_NONBLOCK).open(path).ok()?;
        let mut bytes = vec![0; MAX_RECORD_BYTES];
        let read = file.read_at(&mut bytes, start).ok()?;
        if start == 0 {
            self.sampled_lines = 0;
        }
        self.sampled_to = length;
        self.sampled_at = Some(Instant::now());
        let mut records = ContainerLines::new(None);
        for line in LineSplitter::new(Framing::of(path)).split(bytes.get(..read)?).lines {
            self.sampled_lines += 1;
            if self.sampled_lines == 1 {
                self.by_first_line = program_of_record(&line);
            }
            if self.by_client.is_some() || !container.is_open() {
                break;
            }
            let hint = container.program.as_deref().or(self.by_first_line);
            let service = match records.read(&line) {
                _ if container.is_in_volume => {
                    // Such a file has no times of writing. An access log has only requests.
                    program_of_line(&line, hint).filter(|it| !it.is_web() || self.sampled_lines == 1)
                }
                Unwrapped::Line { at, text, .. } => {
                    let pause = at.since(std::mem::replace(&mut self.written_at, at));
                    program_of_line(text.trim_ascii_end(), hint).filter(|_| pause >= PAUSE)
                }
                Unwrapped::Partial | Unwrapped::Skipped(_) => None,
            };
            self.by_client = service.map(|service| service.name);
        }
        Some(())
    }
}
