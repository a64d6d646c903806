//! The readers of one log, to which several known programs may write.

use netguard_core::logs::Program;
use netguard_detect::logs::{AccessFormat, LogReader};

/// One reader for each program. A reader remembers whether the addresses in its program's lines can be trusted.
#[derive(Debug, Default)]
pub(super) struct LogReaders(Vec<LogReader>);

impl LogReaders {
    /// Returns the reader for a program. `format` is the format of access logs.
    pub(super) fn of(&mut self, program: Program, format: &AccessFormat) -> &mut LogReader {
        let known = self.0.iter().position(|reader| reader.program() == program);
        let at = known.unwrap_or_else(|| {
            self.0.push(LogReader::new(program, format.clone()));
            self.0.len() - 1
        });
        &mut self.0[at]
    }
}
