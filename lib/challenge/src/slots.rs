//! A table of a fixed size for what is known about clients and passes.

/// They take up to 1.5 MiB once one is used.
const SLOTS: usize = 1 << 16;

/// Values by a hash. A key that meets another one in its slot replaces it.
#[derive(Debug, Default)]
pub(crate) struct Slots<T>(Vec<(u64, T)>);

impl<T: Copy + Default> Slots<T> {
    pub(crate) fn get(&self, hash: u64) -> Option<T> {
        self.0.get(index(hash)).filter(|(owner, _)| *owner == hash).map(|(_, value)| *value)
    }

    /// Returns the value in the slot, also if it is that of another key. Two keys then cannot reset each other's rate.
    pub(crate) fn get_shared(&self, hash: u64) -> T {
        self.0.get(index(hash)).map(|(_, value)| *value).unwrap_or_default()
    }

    pub(crate) fn set(&mut self, hash: u64, value: T) {
        self.0.resize(SLOTS, Default::default());
        if let Some(slot) = self.0.get_mut(index(hash)) {
            *slot = (hash, value);
        }
    }
}

#[expect(clippy::cast_possible_truncation, reason = "only the lowest bits are used")]
const fn index(hash: u64) -> usize {
    hash as usize % SLOTS
}
