//! A file of samples for each hour of the last 28 days. Each hour has its own room, so that a flood replaces nothing older.

use netguard_cluster::wall_clock::now;
use netguard_daemon::ownership::create_private_dir;
use netguard_learn::{Batch, read_frames};
use netguard_proto::peer::SampleCounts;
use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, Read as _, Write as _},
    ops::RangeInclusive,
    path::{Path, PathBuf},
};

const KEPT_HOURS: u32 = 28 * 24;
/// 256 MiB for all files.
const FILE_BYTES: u64 = (256 << 20) / (KEPT_HOURS as u64 + 2);
/// Windows or scored hours in a frame. A full file thus has little room left.
const FRAME_ITEMS: usize = 128;

#[derive(Debug)]
pub(super) struct Files {
    directory: PathBuf,
    by_hour: BTreeMap<u32, Contents>,
    file_bytes: u64,
}

#[derive(Debug, Default)]
struct Contents {
    windows: u64,
    /// By the version of the model.
    scored_hours: BTreeMap<u64, u64>,
}

impl Contents {
    fn count(&mut self, batch: &Batch) {
        self.windows += batch.samples.len() as u64;
        batch.hours.iter().for_each(|hour| *self.scored_hours.entry(hour.version).or_default() += 1);
    }
}

impl Files {
    /// Lowers the size of all files together.
    pub(super) fn within(self, max_bytes: u64) -> Self {
        Self { file_bytes: FILE_BYTES.min(max_bytes / (u64::from(KEPT_HOURS) + 2)), ..self }
    }

    /// Counts what can be read. The directory is created with the first samples.
    pub(super) fn open(directory: &Path) -> Self {
        let names = fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.file_name());
        let mut by_hour = BTreeMap::<u32, Contents>::new();
        for hour in names.filter_map(|name| name.to_str()?.strip_suffix(".samples")?.parse().ok()) {
            by_hour.entry(hour).or_default().count(&read(directory, hour));
        }
        Self { file_bytes: FILE_BYTES, directory: directory.to_owned(), by_hour }
    }

    pub(super) fn counts(&self) -> SampleCounts {
        let mut counts = SampleCounts::default();
        for (hour, contents) in &self.by_hour {
            counts.windows.extend((contents.windows > 0).then_some((*hour, contents.windows)));
            contents
                .scored_hours
                .iter()
                .for_each(|(version, count)| *counts.scored_hours.entry(*version).or_default() += count);
        }
        counts
    }

    /// Deletes the files that are too old. A clock that was set back deletes nothing.
    pub(super) fn expire(&mut self, now: u32) {
        while self.by_hour.first_key_value().is_some_and(|(oldest, _)| oldest < kept_hours(now).start()) {
            self.delete_oldest();
        }
    }

    fn delete_oldest(&mut self) {
        if let Some((hour, _)) = self.by_hour.pop_first()
            && let Err(error) = fs::remove_file(path(&self.directory, hour))
        {
            tracing::warn!(%error, hour, "cannot delete old samples");
        }
    }

    /// Appends samples to the files of their hours, and reports the others as `dropped`. On a full disk, it makes room for the
    /// ledger instead.
    pub(super) fn add(
        &mut self,
        batch: Batch,
        now: u32,
        is_disk_full: bool,
        mut dropped: impl FnMut(&'static str, u64),
    ) -> io::Result<()> {
        let items = |batch: &Batch| (batch.samples.len() + batch.hours.len()) as u64;
        if is_disk_full {
            self.delete_oldest();
            dropped("not_written", items(&batch));
            return Err(io::ErrorKind::StorageFull.into());
        }
        let mut by_hour = BTreeMap::<u32, Batch>::new();
        batch
            .samples
            .into_iter()
            .for_each(|sample| by_hour.entry(sample.hour()).or_default().samples.push(sample));
        batch.hours.into_iter().for_each(|scored| by_hour.entry(scored.hour).or_default().hours.push(scored));
        let mut result = Ok(());
        for (hour, batch) in by_hour {
            if !kept_hours(now).contains(&hour) {
                dropped("wrong_time", items(&batch));
                continue;
            }
            for frame in split(&batch) {
                match self.append(hour, &frame) {
                    Ok(true) => {}
                    Ok(false) => dropped("hour_full", items(&frame)),
                    Err(error) => {
                        dropped("not_written", items(&frame));
                        result = Err(error);
                    }
                }
            }
        }
        result
    }

    /// Returns whether there was room.
    fn append(&mut self, hour: u32, batch: &Batch) -> io::Result<bool> {
        create_private_dir(&self.directory)?;
        let mut file = File::options().append(true).create(true).open(path(&self.directory, hour))?;
        let (contents, bytes) = (self.by_hour.entry(hour).or_default(), batch.to_bytes());
        // Windows leave the rest to scored hours, which arrive last: those of about 500 sensors.
        let room = if batch.samples.is_empty() { self.file_bytes } else { self.file_bytes * 3 / 4 };
        let fits = file.metadata()?.len() + bytes.len() as u64 <= room;
        if fits {
            file.write_all(&bytes)?;
            contents.count(batch);
        }
        Ok(fits)
    }
}

pub(super) fn current_hour() -> u32 {
    (now().as_secs() / 3_600).try_into().unwrap_or(u32::MAX)
}

/// Includes the next hour, since the clock of a sensor may be ahead.
pub(super) const fn kept_hours(now: u32) -> RangeInclusive<u32> {
    now.saturating_sub(KEPT_HOURS)..=now.saturating_add(1)
}

fn path(directory: &Path, hour: u32) -> PathBuf {
    directory.join(format!("{hour}.samples"))
}

/// Returns all that is undamaged in the file of an hour.
pub(super) fn read(directory: &Path, hour: u32) -> Batch {
    let (mut bytes, mut all) = (Vec::new(), Batch::default());
    let read =
        File::open(path(directory, hour)).and_then(|file| file.take(FILE_BYTES).read_to_end(&mut bytes));
    if let Some(error) = read.err().filter(|error| error.kind() != io::ErrorKind::NotFound) {
        tracing::debug!(%error, hour, "cannot read samples");
    }
    for batch in read_frames(&bytes).flatten() {
        all.samples.extend(batch.samples);
        all.hours.extend(batch.hours);
    }
    all
}

/// Returns batches that each fit into a frame.
pub(super) fn split(batch: &Batch) -> Vec<Batch> {
    let samples = batch
        .samples
        .chunks(FRAME_ITEMS)
        .map(|samples| Batch { samples: samples.to_vec(), ..Batch::default() });
    let hours =
        batch.hours.chunks(FRAME_ITEMS).map(|hours| Batch { hours: hours.to_vec(), ..Batch::default() });
    samples.chain(hours).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_learn::{Sample, ScoredHour};

    const NOW: u32 = 500_000;

    fn batch(hour: u32, windows: usize) -> Batch {
        let samples = vec![Sample { minute: hour * 60, ..Sample::default() }; windows];
        Batch {
            samples,
            hours: vec![ScoredHour { version: 1, hour, ..ScoredHour::default() }],
            windows_seen: 0,
        }
    }

    #[test]
    fn a_flood_fills_only_its_hour_and_wrong_times_are_counted() {
        let directory = tempfile::tempdir().unwrap();
        let (mut files, mut dropped) = (Files::open(directory.path()), BTreeMap::<_, u64>::new());
        for batch in [batch(NOW - 1, 5), batch(NOW, 20_000), batch(NOW + 2, 1), batch(7, 1)] {
            files
                .add(batch, NOW, false, |reason, count| *dropped.entry(reason).or_default() += count)
                .unwrap();
        }
        let counts = files.counts();
        assert_eq!(dropped, [("hour_full", 20_000 - counts.windows[&NOW]), ("wrong_time", 4)].into());
        assert_eq!((counts.windows[&(NOW - 1)], counts.scored_hours[&1]), (5, 2));
        assert!(fs::metadata(path(directory.path(), NOW)).unwrap().len() <= FILE_BYTES);
        assert_eq!(Files::open(directory.path()).counts(), counts);
    }

    #[test]
    fn a_torn_write_costs_only_its_frame_and_old_files_yield() {
        let directory = tempfile::tempdir().unwrap();
        fs::write(path(directory.path(), NOW), &batch(NOW, 9).to_bytes()[..100]).unwrap();
        let mut files = Files::open(directory.path());
        (NOW - 2..=NOW).for_each(|hour| files.add(batch(hour, 3), NOW, false, |_, _| ()).unwrap());
        assert_eq!(read(directory.path(), NOW), batch(NOW, 3));

        files.expire(7);
        files.expire(NOW - 1 + KEPT_HOURS);
        assert!(files.add(batch(NOW, 3), NOW, true, |_, _| ()).is_err());
        assert_eq!(Files::open(directory.path()).counts().windows, [(NOW, 3)].into());
    }
}
