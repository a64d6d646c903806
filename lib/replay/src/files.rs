//! Merges the lines of all logs by their times.

use crate::{Replay, Summary};
use anyhow::{Context as _, ensure};
use netguard_core::time::Timestamp;
use netguard_detect::logs::AccessFormat;
use netguard_sensor::logs::{ConfiguredFormats, LogId, ReplaySensor, SavedLine, SavedLog};
use std::{
    cmp::Reverse,
    collections::{BTreeSet, BinaryHeap},
    fs, io, iter,
    panic::resume_unwind,
    path::{Path, PathBuf},
    sync::mpsc,
    thread,
};

/// Most files that are replayed, or searched for logs.
const MAX_FILES: usize = 10_000;
/// Lines that are passed to the judging thread at once, and the batches that wait for it: about a MiB of usual lines.
const BATCH_LINES: usize = 512;
const WAITING_BATCHES: usize = 4;

struct File {
    path: PathBuf,
    name: String,
    id: LogId,
    /// The log and its next line. A regular file is closed until its time has come, so that a year of them can be read.
    open: Option<(SavedLog, Option<SavedLine>)>,
}

/// What reading the files leads to, in the order of time.
pub(crate) enum Read {
    /// A line, with the place of its file in [`Files::logs`].
    Line(usize, SavedLine),
    Ended(usize, Box<SavedLog>),
    Skipped(PathBuf, anyhow::Error),
}

pub(crate) struct Files {
    program: Option<String>,
    /// The format of the option `--format`, which applies to all logs.
    format: Option<AccessFormat>,
    configured: ConfiguredFormats,
    files: Vec<File>,
    /// The time of each file's next line, and its place in `files`.
    queue: BinaryHeap<Reverse<(Timestamp, usize)>>,
}

/// Adds the files below a directory. Links to directories are not followed, since they can form a loop.
fn list(directory: &Path, found: &mut Vec<PathBuf>, summary: &mut Summary) {
    let entries = fs::read_dir(directory).map_err(|error| summary.skip(directory, &error.into()));
    for entry in entries.into_iter().flatten().flatten() {
        if found.len() > MAX_FILES {
            return;
        }
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            list(&entry.path(), found, summary);
        } else if entry.path().is_file() {
            found.push(entry.path());
        }
    }
}

impl Files {
    /// Reads the first line of each log. In directories, files without one are skipped, and so are empty files beside others.
    pub(crate) fn open(
        options: &Replay,
        format: Option<AccessFormat>,
        sensor: &mut ReplaySensor,
        summary: &mut Summary,
    ) -> anyhow::Result<Self> {
        let mut all = Self {
            program: options.program.clone(),
            format,
            configured: ConfiguredFormats::of_this_host(),
            files: Vec::new(),
            queue: BinaryHeap::new(),
        };
        let mut seen = BTreeSet::new();
        for named in &options.files {
            let mut paths = Vec::new();
            if named.is_dir() {
                list(named, &mut paths, summary);
            } else {
                paths.push(named.clone());
            }
            paths.sort();
            paths.retain(|path| seen.insert(path.canonicalize().unwrap_or_else(|_| path.clone())));
            ensure!(seen.len() <= MAX_FILES, "there are more than {MAX_FILES} files: name fewer");
            for path in paths {
                let name = path.display().to_string();
                let is_empty = || {
                    options.files.len() > 1 && path.metadata().is_ok_and(|it| it.is_file() && it.len() == 0)
                };
                let (log, first) = match all.begin(&path) {
                    Err(error) if named.is_dir() || is_empty() => {
                        summary.skip(&path, &error);
                        continue;
                    }
                    begun => begun.with_context(|| name.clone())?,
                };
                all.queue.extend(first.iter().map(|line| Reverse((line.at, all.files.len()))));
                let (id, open) =
                    (sensor.add_log(&name, all.format_of(&path)), (!path.is_file()).then_some((log, first)));
                all.files.push(File { path, name, id, open });
            }
        }
        ensure!(!all.files.is_empty(), "no log was found\n{}", summary.omissions().trim_end());
        Ok(all)
    }

    fn format_of(&self, path: &Path) -> AccessFormat {
        self.format.clone().unwrap_or_else(|| self.configured.of(path))
    }

    fn begin(&self, path: &Path) -> anyhow::Result<(SavedLog, Option<SavedLine>)> {
        let mut log = SavedLog::open(path, self.program.as_deref(), self.format_of(path))?;
        let first = log.next_line()?;
        Ok((log, first))
    }

    pub(crate) fn first_time(&self) -> Timestamp {
        self.queue.peek().map(|Reverse((at, _))| *at).unwrap_or_default()
    }

    /// Returns the name of each file, and its id in the sensor.
    pub(crate) fn logs(&self) -> Vec<(String, LogId)> {
        self.files.iter().map(|file| (file.name.clone(), file.id)).collect()
    }

    /// Reads and parses all lines on another thread, which ends soon after the iterator is dropped.
    pub(crate) fn read_ahead(mut self) -> io::Result<impl Iterator<Item = Read>> {
        let (sender, receiver) = mpsc::sync_channel(WAITING_BATCHES);
        let reader = thread::Builder::new().name("read".to_owned()).spawn(move || {
            while !self.queue.is_empty() {
                let mut batch = Vec::with_capacity(BATCH_LINES + 2);
                while batch.len() < BATCH_LINES
                    && let Some(Reverse((_, place))) = self.queue.pop()
                {
                    self.read(place, &mut batch);
                }
                if sender.send(batch).is_err() {
                    return;
                }
            }
        })?;
        let mut reader = Some(reader);
        // A summary of only the first lines must not pass for the whole one.
        let end =
            iter::from_fn(move || reader.take()?.join().map_or_else(|panic| resume_unwind(panic), |()| None));
        Ok(receiver.into_iter().flatten().chain(end))
    }

    /// Adds the next line of a file to a batch. The rest of a damaged file is skipped.
    fn read(&mut self, place: usize, batch: &mut Vec<Read>) {
        if let File { path, open: None, .. } = &self.files[place] {
            match self.begin(path) {
                Ok(open) => self.files[place].open = Some(open),
                Err(error) => batch.push(Read::Skipped(path.clone(), error)),
            }
        }
        let file = &mut self.files[place];
        let Some((log, next)) = &mut file.open else { return };
        batch.extend(next.take().map(|line| Read::Line(place, line)));
        *next = log.next_line().unwrap_or_else(|error| {
            let error = error.context(format!("only what follows line {}", log.lines));
            batch.push(Read::Skipped(file.path.clone(), error));
            None
        });
        match next {
            Some(line) => self.queue.push(Reverse((line.at, place))),
            None => batch.extend(file.open.take().map(|(log, _)| Read::Ended(place, log.into()))),
        }
    }
}
