//! The files that are being written, one for each day.

use super::{
    bucket::Bucket,
    directory::{Directory, Draft},
    file::EventFile,
};
use crate::format::row::EventRow;
use anyhow::Context as _;
use std::{collections::BTreeMap, fs::File, sync::Arc};

/// The destination of files.
#[derive(Debug, Clone)]
pub(super) enum Place {
    Directory(Directory),
    Bucket(Arc<Bucket>),
}

/// A complete file that was not uploaded yet.
#[derive(Debug)]
pub(super) struct FinishedFile {
    /// The path below the destination.
    pub(super) path: String,
    pub(super) file: File,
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
    /// Missing if the file has no name yet, since it goes to a bucket.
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
                let first = match event.installation.as_deref() {
                    Some(installation) => format!("{installation}.{}", &*event.id),
                    None => event.id.to_string(),
                };
                let (file, draft) = match &self.place {
                    Place::Directory(directory) => {
                        let (file, draft) = directory.create(&day, &first)?;
                        (file, Some(draft))
                    }
                    Place::Bucket(_) => (
                        tempfile::tempfile().context("cannot write to the directory for temporary files")?,
                        None,
                    ),
                };
                let last = String::new();
                self.files.entry(day).or_insert(OpenFile { file: EventFile::new(file)?, first, last, draft })
            }
        };
        open.file.add(row).context("cannot write a Parquet file")?;
        open.last = event.id.to_string();
        if let Some(draft) = &mut open.draft {
            draft.add(&event.id);
        }
        Ok(())
    }

    /// Completes all files. Files in a directory are then in their place; the others are returned.
    pub(super) fn finish(&mut self) -> anyhow::Result<Vec<FinishedFile>> {
        let mut finished = Vec::new();
        while let Some((day, OpenFile { file, first, last, draft })) = self.files.pop_first() {
            let (file, rows) = file.finish().context("cannot write a Parquet file")?;
            let name = format!("{first}-{last}.parquet");
            match draft {
                Some(draft) => draft.publish(&file, &name, rows)?,
                None => finished.push(FinishedFile { path: format!("{day}/{name}"), file }),
            }
        }
        Ok(finished)
    }
}
