//! A file that is rotated by size and age, by the sensor itself or by logrotate.
//!
//! Invariants: every line in the file is complete, even after the disk was full; the configured path always leads to
//! the newest lines, since a rotation renames the old file; a full disk costs nothing but lines, which are counted.

use super::{Framing, LineSink, WriteOutcome};
use std::{
    fs::{File, OpenOptions, Permissions},
    io::{self, Write as _},
    os::unix::fs::{MetadataExt as _, PermissionsExt as _},
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

/// Size of the buffer, in which lines wait for the next flush: some hundred lines with one write.
const BUFFER: usize = 256 << 10;
/// How often to check whether another program moved the file.
const CHECK_EVERY: Duration = Duration::from_secs(1);
/// The pause after a file could not be rotated, for example because its directory is not writable.
const RETRY_ROTATION: Duration = Duration::from_secs(60);
/// Only the owner and a group may read records, since they show all communication of the hosts.
const MODE: u32 = 0o640;

/// When a file is rotated, and how many rotated files are kept.
#[derive(Debug, Clone, Default)]
pub struct Rotation {
    pub size: Option<u64>,
    pub every: Option<Duration>,
    pub keep: u32,
}

/// Writes lines to a file, and rotates it.
#[derive(Debug)]
pub struct FileSink {
    path: PathBuf,
    rotation: Rotation,
    framing: Box<dyn Framing>,
    current: Option<OpenFile>,
    buffer: Vec<u8>,
    buffered_lines: u64,
    outcome: WriteOutcome,
    checked: Instant,
    /// The next attempt to rotate, after a failure.
    retry_rotation_at: Option<Instant>,
    /// Whether a file of an earlier run has to be rotated before the first line.
    needs_new_file: bool,
}

#[derive(Debug)]
struct OpenFile {
    file: File,
    /// Device and inode, to check whether the path still leads to this file.
    identity: (u64, u64),
    length: u64,
    since: Instant,
    /// Whether the file ends in an incomplete line that could not be removed.
    has_partial_line: bool,
    /// Length of the header. A file with nothing else is not rotated.
    header_length: u64,
}

impl FileSink {
    /// Opens or creates the file.
    ///
    /// Errors: the directory is missing, permission is denied, or there is no space for the header.
    pub fn open(path: &Path, rotation: Rotation, framing: Box<dyn Framing>) -> io::Result<Self> {
        let mut sink = Self::unopened(path, rotation, framing);
        sink.open_file()?;
        Ok(sink)
    }

    /// As [`Self::open`], but an error is that of the first flush, and the file is opened as soon as that is possible.
    #[must_use]
    pub fn open_or_retry(path: &Path, rotation: Rotation, framing: Box<dyn Framing>) -> Self {
        let mut sink = Self::unopened(path, rotation, framing);
        sink.reopen();
        sink
    }

    fn unopened(path: &Path, rotation: Rotation, framing: Box<dyn Framing>) -> Self {
        Self {
            path: path.to_owned(),
            rotation,
            needs_new_file: !framing.may_append(),
            framing,
            current: None,
            buffer: Vec::with_capacity(BUFFER),
            buffered_lines: 0,
            outcome: WriteOutcome::default(),
            checked: Instant::now(),
            retry_rotation_at: None,
        }
    }

    fn open_file(&mut self) -> io::Result<&mut OpenFile> {
        if self.needs_new_file && std::fs::metadata(&self.path).is_ok_and(|file| file.len() > 0) {
            self.rename_files()?;
        }
        let mut file = OpenOptions::new().append(true).create(true).open(&self.path)?;
        let metadata = file.metadata()?;
        if !metadata.is_file() {
            return Err(io::Error::new(io::ErrorKind::InvalidInput, "it is no regular file"));
        }
        let mut length = metadata.len();
        let mut header_length = 0;
        if length == 0 {
            file.set_permissions(Permissions::from_mode(MODE))?;
            let lines = self.framing.head();
            file.write_all(&lines).inspect_err(|_| {
                let _ = file.set_len(0);
            })?;
            header_length = lines.len() as u64;
            length = header_length;
        }
        self.needs_new_file = false;
        let identity = (metadata.dev(), metadata.ino());
        Ok(self.current.insert(OpenFile {
            file,
            identity,
            length,
            since: Instant::now(),
            has_partial_line: false,
            header_length,
        }))
    }

    /// Writes the buffered lines.
    fn write_out(&mut self) {
        if self.buffer.is_empty() {
            return;
        }
        let lines = std::mem::take(&mut self.buffered_lines);
        let written = match self.current.is_some() {
            true => Ok(()),
            false => self.open_file().map(|_| ()),
        };
        let written = written.and_then(|()| match &mut self.current {
            Some(open) => open.append(&self.buffer),
            None => Err(io::ErrorKind::NotFound.into()),
        });
        match written {
            Ok(()) => self.outcome.written += lines,
            Err(error) => {
                // The lines are lost rather than kept, since the disk may stay full.
                self.outcome.lost += lines;
                self.outcome.error = Some(error);
            }
        }
        self.buffer.clear();
        // An unusually long line may have enlarged the buffer.
        self.buffer.shrink_to(BUFFER);
    }

    fn is_full(&self, more: usize) -> bool {
        let Some(open) = &self.current else { return false };
        let coming = open.length + self.buffer.len() as u64;
        self.rotation.size.is_some_and(|size| coming > open.header_length && coming + more as u64 > size)
    }

    fn is_old(&self) -> bool {
        let Some(open) = &self.current else { return false };
        let has_lines = open.length > open.header_length || !self.buffer.is_empty();
        has_lines && self.rotation.every.is_some_and(|every| open.since.elapsed() >= every)
    }

    fn rotate(&mut self) {
        if self.retry_rotation_at.is_some_and(|at| Instant::now() < at) {
            return;
        }
        self.write_out();
        // If there is no file, another program has moved it.
        if let Err(error) = self.rename_files()
            && error.kind() != io::ErrorKind::NotFound
        {
            tracing::warn!(
                path = %self.path.display(), %error,
                "cannot rotate the file of records: it keeps growing, and the next attempt is in a minute"
            );
            self.retry_rotation_at = Some(Instant::now() + RETRY_ROTATION);
            return;
        }
        self.finish_current();
        if let Err(error) = self.open_file() {
            self.outcome.error = Some(error);
        }
    }

    /// Writes the end of the open file, and syncs it to disk. This happens once a file, not once a line.
    fn finish_current(&mut self) {
        if let Some(mut open) = self.current.take() {
            let _ = open.append(&self.framing.tail());
            let _ = open.file.sync_all();
        }
    }

    fn rotated_path(&self, number: u32) -> PathBuf {
        let mut name = self.path.clone().into_os_string();
        name.push(format!(".{number}"));
        name.into()
    }

    /// Renames `x.1` to `x.2` and so on, and `x` to `x.1`. Replaces the oldest file.
    fn rename_files(&self) -> io::Result<()> {
        let keep = self.rotation.keep;
        if keep == 0 {
            return std::fs::remove_file(&self.path);
        }
        let existing = (1..=keep).take_while(|number| self.rotated_path(*number).exists()).count();
        for number in (1..=u32::try_from(existing).unwrap_or(keep)).rev().filter(|number| *number < keep) {
            std::fs::rename(self.rotated_path(number), self.rotated_path(number + 1))?;
        }
        std::fs::rename(&self.path, self.rotated_path(1))
    }

    /// Whether another program renamed or removed the file, as logrotate does.
    fn is_moved(&self) -> bool {
        let Some(open) = &self.current else { return true };
        std::fs::metadata(&self.path).map_or(true, |found| (found.dev(), found.ino()) != open.identity)
    }
}

impl OpenFile {
    /// Appends lines: all of them or none.
    fn append(&mut self, lines: &[u8]) -> io::Result<()> {
        if self.has_partial_line {
            self.file.set_len(self.length)?;
            self.has_partial_line = false;
        }
        let mut rest = lines;
        while !rest.is_empty() {
            match self.file.write(rest) {
                Ok(0) => return self.undo_append(lines, rest.len(), io::ErrorKind::WriteZero.into()),
                Ok(count) => rest = rest.get(count..).unwrap_or_default(),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return self.undo_append(lines, rest.len(), error),
            }
        }
        self.length += lines.len() as u64;
        Ok(())
    }

    /// Removes an incomplete append from the file, whose lines all count as lost.
    fn undo_append(&mut self, lines: &[u8], rest: usize, error: io::Error) -> io::Result<()> {
        if rest < lines.len() {
            self.has_partial_line = self.file.set_len(self.length).is_err();
        }
        Err(error)
    }
}

impl LineSink for FileSink {
    fn write_line(&mut self, line: &[u8]) {
        if self.is_full(line.len()) {
            self.rotate();
        }
        if self.buffer.len() + line.len() > BUFFER {
            self.write_out();
        }
        self.buffer.extend_from_slice(line);
        self.buffered_lines += 1;
    }

    fn flush(&mut self) -> WriteOutcome {
        self.write_out();
        std::mem::take(&mut self.outcome)
    }

    fn tick(&mut self) {
        if self.checked.elapsed() >= CHECK_EVERY {
            self.checked = Instant::now();
            if self.is_moved() {
                self.reopen();
            }
        }
        if self.is_old() {
            self.rotate();
        }
    }

    fn reopen(&mut self) {
        self.retry_rotation_at = None;
        self.write_out();
        self.finish_current();
        if let Err(error) = self.open_file() {
            self.outcome.error = Some(error);
        }
    }

    fn close(&mut self) -> WriteOutcome {
        self.write_out();
        self.finish_current();
        std::mem::take(&mut self.outcome)
    }
}
