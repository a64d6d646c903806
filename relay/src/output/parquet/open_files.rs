//! The files that are being written, one for each day.

use super::{
    bucket::Bucket,
    directory::{Directory, Draft},
    file::EventFile,
    finished_file::{FinishedFile, hash},
    hdfs::Hdfs,
};
use crate::format::row::EventRow;
use anyhow::Context as _;
use std::{collections::BTreeMap, sync::Arc};

/// The destination of files.
#[derive(Debug, Clone)]
pub(super) enum Place {
    Directory(Directory),
    Bucket(Arc<Bucket>),
    Hdfs(Arc<Hdfs>),
}

/// All open files by day.
pub(super) struct OpenFiles {
    place: Place,
    files: BTreeMap<String, OpenFile>,
}

struct OpenFile {
    file: EventFile,
    first: String,
    last: String,
    /// What precedes the ids in its name.
    installation: String,
    /// For HDFS, the hashes of all ids.
    events: Vec<u64>,
    /// Missing if the file has no name yet, since it is uploaded.
    draft: Option<Draft>,
}

impl std::fmt::Debug for OpenFiles {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("OpenFiles").field("place", &self.place).finish_non_exhaustive()
    }
}

impl OpenFiles {
    pub(super) fn new(place: Place) -> Self {
        Self { place, files: BTreeMap::new() }
    }

    /// Returns the number of days with an open file.
    pub(super) fn days(&self) -> usize {
        self.files.len()
    }

    /// Returns the size of the largest file in bytes.
    pub(super) fn largest(&self) -> u64 {
        self.files.values().map(|open| open.file.size()).max().unwrap_or_default()
    }

    /// Adds an event. `event` is the same as `row`.
    pub(super) fn add(&mut self, row: &[u8], event: &EventRow<'_>) -> anyhow::Result<()> {
        let day = format!("events/date={}", event.date());
        let open = match self.files.get_mut(&day) {
            Some(open) => open,
            None => {
                // Installations that share a destination must not replace each other's files.
                let installation =
                    event.installation.as_deref().map(|id| format!("{id}.")).unwrap_or_default();
                let first = format!("{installation}{}", &*event.id);
                let (file, draft) = match &self.place {
                    Place::Directory(directory) => {
                        let (file, draft) = directory.create(&day, &first)?;
                        (file, Some(draft))
                    }
                    Place::Bucket(_) | Place::Hdfs(_) => (
                        tempfile::tempfile().context("cannot write to the directory for temporary files")?,
                        None,
                    ),
                };
                let last = String::new();
                self.files.entry(day).or_insert(OpenFile {
                    file: EventFile::new(file)?,
                    first,
                    last,
                    installation,
                    events: Vec::new(),
                    draft,
                })
            }
        };
        open.file.add(row).context("cannot write a Parquet file")?;
        open.last = event.id.to_string();
        open.events.extend(matches!(self.place, Place::Hdfs(_)).then(|| hash(&event.id)));
        if let Some(draft) = &mut open.draft {
            draft.add(&event.id);
        }
        Ok(())
    }

    /// Completes all files. Files in a directory are then in their place; the others are returned.
    pub(super) fn finish(&mut self) -> anyhow::Result<Vec<FinishedFile>> {
        let mut finished = Vec::new();
        while let Some((day, OpenFile { file, first, last, installation, mut events, draft })) =
            self.files.pop_first()
        {
            let (file, rows) = file.finish().context("cannot write a Parquet file")?;
            let name = format!("{first}-{last}.parquet");
            events.sort_unstable();
            match draft {
                Some(draft) => draft.publish(&file, &name, rows)?,
                None => finished.push(FinishedFile {
                    path: format!("{day}/{name}"),
                    file,
                    first,
                    installation,
                    events,
                }),
            }
        }
        Ok(finished)
    }
}
