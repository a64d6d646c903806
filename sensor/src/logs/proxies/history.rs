//! Reads earlier requests in an access log, so that proxies are recognised from the start.
//!
//! Only pieces of a large log are read, since a proxy has many clients in each.

use crate::logs::{Log, log_access, rotated_name::is_compressed, source::file::directories::rotated_paths};
use netguard_core::{
    logs::{KnownLine, LoggedRequest, Program},
    time::Timestamp,
};
use netguard_detect::logs::{ContainerLines, LogReader, Unwrapped};
use std::{
    io::{self, Read as _, Seek as _, SeekFrom},
    path::Path,
};

/// Length of a piece in bytes: a few hundred lines.
const PIECE_BYTES: u64 = 64 << 10;
/// Most pieces of each file. They are read within a tenth of a second.
const MAX_PIECES: u64 = 128;

/// Passes requests of the previous log file and of the current one to `add`. Parts that cannot be read are left
/// out.
pub(super) fn sample_requests(path: &Path, log: &Log, mut add: impl FnMut(&LoggedRequest<'_>, Timestamp)) {
    let previous = rotated_paths(path, Timestamp::default()).pop_if(|file| !is_compressed(file));
    for path in previous.into_iter().chain([path.to_owned()]) {
        let program = Program::from_name(log.program().as_bytes()).unwrap_or(Program::Nginx);
        let mut reader = LogReader::new(program, log.format().clone());
        let read = sample_file(&path, &mut |line| {
            let line = match ContainerLines::new(Some(program)).read(line) {
                Unwrapped::Line { text, .. } => text,
                Unwrapped::Partial | Unwrapped::Skipped(_) => line.into(),
            };
            if let KnownLine::Request(request) = reader.read(&line)
                && reader.forgeable().is_none()
                && let Some(at) = request.at
            {
                add(&request, at);
            }
        });
        if let Err(error) = read {
            tracing::debug!(file = %path.display(), %error, "cannot read earlier requests");
        }
    }
}

pub(in crate::logs) fn sample_file(path: &Path, add: &mut impl FnMut(&[u8])) -> io::Result<()> {
    // Opening a pipe would block until a program writes to it.
    if !log_access::metadata(path)?.is_file() {
        return Ok(());
    }
    let mut file = log_access::open(path)?;
    let length = file.metadata()?.len();
    let step = (length / MAX_PIECES).max(PIECE_BYTES);
    let mut piece = Vec::new();
    let mut start = 0;
    while start < length {
        piece.clear();
        file.seek(SeekFrom::Start(start))?;
        (&mut file).take(PIECE_BYTES).read_to_end(&mut piece)?;
        // The first and the last line of a piece are incomplete.
        let mut lines: Vec<_> = piece.split(|byte| *byte == b'\n').collect();
        lines.pop();
        lines.iter().skip(usize::from(start > 0)).for_each(|line| add(line));
        start += step;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_of_a_short_file_and_pieces_of_a_long_one_are_read() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("access.log");
        let count = |lines: usize| {
            let text: String = (0..lines).map(|number| format!("{number:099}\n")).collect();
            std::fs::write(&path, text).unwrap();
            let mut read = 0;
            let mut add = |line: &[u8]| {
                assert_eq!(line.len(), 99);
                read += 1;
            };
            sample_file(&path, &mut add).unwrap();
            read
        };
        assert_eq!(count(600), 600);
        let many = count(200_000);
        assert!((80_000..90_000).contains(&many), "{many}");
        assert!(sample_file(&directory.path().join("missing"), &mut |_| {}).is_err());
    }
}
