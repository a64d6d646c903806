//! The interface of the libraries that store the log.

use super::StoreError;
use std::{fmt::Debug, ops::RangeInclusive};

/// An ordered log and a few named values, in one of the libraries. Writes are atomic. They are visible when they
/// return, and durable after the next [`LogDb::sync`].
pub(super) trait LogDb: Debug + Send + Sync + 'static {
    fn read(&self, range: RangeInclusive<u64>) -> Result<Vec<(u64, Vec<u8>)>, StoreError>;
    /// Returns at most `limit` entries, beginning with an index.
    fn read_up_to(&self, from: u64, limit: usize) -> Result<Vec<(u64, Vec<u8>)>, StoreError>;
    fn last(&self) -> Result<Option<(u64, Vec<u8>)>, StoreError>;
    fn value(&self, name: &str) -> Result<Option<Vec<u8>>, StoreError>;
    /// Returns all named values, sorted by name.
    fn values(&self) -> Result<Vec<(String, Vec<u8>)>, StoreError>;
    fn put_values(&self, values: &[(String, Vec<u8>)]) -> Result<(), StoreError>;
    /// Writes the named values first, then removes entries, then adds entries.
    fn write(&self, batch: Batch) -> Result<(), StoreError>;
    /// Makes everything durable that was written before.
    fn sync(&self) -> Result<(), StoreError>;
}

/// The changes of one write.
#[derive(Debug, Default)]
pub struct Batch {
    pub(crate) values: Vec<(&'static str, Vec<u8>)>,
    pub(crate) remove: Option<RangeInclusive<u64>>,
    pub(crate) entries: Vec<(u64, Vec<u8>)>,
}
