//! Stores the log with redb.

use super::{
    StoreError,
    files::sync_dir,
    log_db::{Batch, LogDb},
    redb_file::RedbFile,
};
use redb::{Database, Durability, ReadableDatabase, ReadableTable, TableDefinition};
use std::{fs::File, ops::RangeInclusive, path::Path};

const LOG: TableDefinition<'_, u64, &[u8]> = TableDefinition::new("log");
const VALUES: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("values");
/// Size of redb's cache. Raft reads only the newest entries again, and the kernel caches the file too.
const CACHE_BYTES: usize = 2 << 20;

/// A log in redb: a copy-on-write tree in one file, with checksums. Writes are committed without durability. A sync
/// is an empty durable commit, which makes all commits before it durable.
#[derive(Debug)]
pub(super) struct RedbLog {
    db: Database,
}

impl RedbLog {
    pub(super) fn open(path: &Path) -> Result<Self, StoreError> {
        let failed = |why: String| StoreError::Open { path: path.to_owned(), why };
        let file = RedbFile::open(path, false).map_err(|error| failed(error.to_string()))?;
        let db = Database::builder()
            .set_cache_size(CACHE_BYTES)
            .create_with_backend(file)
            .map_err(|error| failed(error.to_string()))?;
        let opened = Self { db };
        opened.write(Batch::default()).map_err(|error| failed(error.to_string()))?;
        opened.sync().map_err(|error| failed(error.to_string()))?;
        File::open(path)
            .and_then(|file| file.sync_all())
            .and_then(|()| path.parent().map_or(Ok(()), sync_dir))
            .map_err(|error| failed(error.to_string()))?;
        Ok(opened)
    }

    /// Opens the log on a simulated disk, or in a file that outlasts a full disk.
    pub(super) fn with_backend(disk: impl redb::StorageBackend) -> Result<Self, StoreError> {
        let db = Database::builder()
            .set_cache_size(CACHE_BYTES)
            .create_with_backend(disk)
            .map_err(StoreError::read)?;
        let opened = Self { db };
        opened.write(Batch::default())?;
        opened.sync()?;
        Ok(opened)
    }
}

impl LogDb for RedbLog {
    fn read(&self, range: RangeInclusive<u64>) -> Result<Vec<(u64, Vec<u8>)>, StoreError> {
        let transaction = self.db.begin_read().map_err(StoreError::read)?;
        let log = transaction.open_table(LOG).map_err(StoreError::read)?;
        log.range(range)
            .map_err(StoreError::read)?
            .map(|entry| {
                let (index, value) = entry.map_err(StoreError::read)?;
                Ok((index.value(), value.value().to_vec()))
            })
            .collect()
    }

    fn read_up_to(&self, from: u64, limit: usize) -> Result<Vec<(u64, Vec<u8>)>, StoreError> {
        let transaction = self.db.begin_read().map_err(StoreError::read)?;
        let log = transaction.open_table(LOG).map_err(StoreError::read)?;
        let entries = log.range(from..).map_err(StoreError::read)?.take(limit);
        entries
            .map(|entry| entry.map_err(StoreError::read).map(|(i, v)| (i.value(), v.value().to_vec())))
            .collect()
    }

    fn last(&self) -> Result<Option<(u64, Vec<u8>)>, StoreError> {
        let transaction = self.db.begin_read().map_err(StoreError::read)?;
        let log = transaction.open_table(LOG).map_err(StoreError::read)?;
        let last = log.last().map_err(StoreError::read)?;
        Ok(last.map(|(index, value)| (index.value(), value.value().to_vec())))
    }

    fn value(&self, name: &str) -> Result<Option<Vec<u8>>, StoreError> {
        let transaction = self.db.begin_read().map_err(StoreError::read)?;
        let values = transaction.open_table(VALUES).map_err(StoreError::read)?;
        Ok(values.get(name).map_err(StoreError::read)?.map(|value| value.value().to_vec()))
    }

    fn values(&self) -> Result<Vec<(String, Vec<u8>)>, StoreError> {
        let transaction = self.db.begin_read().map_err(StoreError::read)?;
        let values = transaction.open_table(VALUES).map_err(StoreError::read)?;
        let all = values.iter().map_err(StoreError::read)?;
        all.map(|entry| {
            entry.map_err(StoreError::read).map(|(n, v)| (n.value().to_owned(), v.value().to_vec()))
        })
        .collect()
    }

    fn put_values(&self, values: &[(String, Vec<u8>)]) -> Result<(), StoreError> {
        let transaction = self.db.begin_write().map_err(StoreError::write)?;
        {
            let mut table = transaction.open_table(VALUES).map_err(StoreError::write)?;
            for (name, value) in values {
                table.insert(name.as_str(), value.as_slice()).map_err(StoreError::write)?;
            }
        }
        transaction.commit().map_err(StoreError::write)
    }

    fn write(&self, batch: Batch) -> Result<(), StoreError> {
        let mut transaction = self.db.begin_write().map_err(StoreError::write)?;
        transaction.set_durability(Durability::None).map_err(StoreError::write)?;
        {
            let mut values = transaction.open_table(VALUES).map_err(StoreError::write)?;
            for (name, value) in &batch.values {
                values.insert(name, value.as_slice()).map_err(StoreError::write)?;
            }
            let mut log = transaction.open_table(LOG).map_err(StoreError::write)?;
            if let Some(range) = batch.remove {
                log.retain_in(range, |_, _| false).map_err(StoreError::write)?;
            }
            for (index, value) in &batch.entries {
                log.insert(index, value.as_slice()).map_err(StoreError::write)?;
            }
        }
        transaction.commit().map_err(StoreError::write)
    }

    fn sync(&self) -> Result<(), StoreError> {
        let mut transaction = self.db.begin_write().map_err(StoreError::write)?;
        transaction.set_durability(Durability::Immediate).map_err(StoreError::write)?;
        transaction.commit().map_err(StoreError::write)
    }
}
