//! Joins the rotated logs in a directory of Zeek.

use crate::capture::{CaptureInput, open_input};
use std::{
    fs,
    io::{self, Read},
    path::{Path, PathBuf},
};

/// The logs of one kind as one text.
#[derive(Debug, Default)]
pub struct JoinedLogs {
    current: Option<CaptureInput>,
    /// The newest first.
    further: Vec<PathBuf>,
}

fn entries(directory: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path())
}

fn name_of(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().to_ascii_lowercase()
}

impl JoinedLogs {
    pub(super) fn of(input: CaptureInput) -> Self {
        Self { current: Some(input), further: Vec::new() }
    }

    /// Finds logs such as `conn.log` and `conn.00:00:00-01:00:00.log.gz`, also in the directories of days and in `current`.
    pub(super) fn find(directory: &Path, kind: &str) -> Option<Self> {
        let is_dated = |name: &str| name.starts_with(|first: char| first.is_ascii_digit());
        let days = entries(directory).filter(|path| name_of(path) == "current" || is_dated(&name_of(path)));
        let is_wanted = |rest: &str| rest.starts_with('.') || rest.get(1..).is_some_and(is_dated);
        let all = days.flat_map(|day| entries(&day)).chain(entries(directory));
        let mut further: Vec<_> = all
            .filter(|path| path.is_file() && name_of(path).strip_prefix(kind).is_some_and(is_wanted))
            .collect();
        further.sort_by(|one, other| other.cmp(one));
        // A log that is being compressed exists twice.
        further.dedup_by(|plain, packed| {
            let is_copy =
                packed.with_extension("") == *plain && packed.extension().is_some_and(|it| it == "gz");
            if is_copy {
                std::mem::swap(plain, packed);
            }
            is_copy
        });
        (!further.is_empty()).then_some(Self { current: None, further })
    }
}

impl Read for JoinedLogs {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.current.as_mut().map_or(Ok(0), |input| input.read(buffer))?;
        let Some(next) = self.further.pop_if(|_| length == 0) else { return Ok(length) };
        let next = open_input(&next).map_err(|error| io::Error::other(format!("{error:#}")))?;
        // The last line of a file may have no end.
        if self.current.replace(next).is_some() { b"\n".as_slice().read(buffer) } else { self.read(buffer) }
    }
}
