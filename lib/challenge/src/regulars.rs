//! Remembers the clients that were served in three different minutes, with less than a day between them.

use netguard_core::time::Timestamp;

/// They take 8 MiB once all are used. A further client replaces one that is no regular.
const SLOTS: usize = 1 << 20;
const MINUTES: u16 = 3;
const DAY_IN_MINUTES: u16 = 1_440;

/// For each slot: more bits of the client's hash, its last minute, and its number of minutes.
#[derive(Debug, Default)]
pub(crate) struct Regulars(Vec<(u32, u16, u16)>);

#[expect(clippy::cast_possible_truncation, reason = "only some bits of hashes and times are kept")]
fn locate(hash: u64, now: Timestamp) -> (usize, u32, u16) {
    (hash as usize % SLOTS, (hash >> 32) as u32, (now.as_secs() / 60) as u16)
}

impl Regulars {
    pub(crate) fn contains(&self, hash: u64, now: Timestamp) -> bool {
        let (place, tag, minute) = locate(hash, now);
        self.0.get(place).is_some_and(|&(own, last, count)| {
            own == tag && count >= MINUTES && minute.wrapping_sub(last) <= DAY_IN_MINUTES
        })
    }

    pub(crate) fn served(&mut self, hash: u64, now: Timestamp) {
        if self.0.is_empty() {
            self.0 = vec![(0, 0, 0); SLOTS];
        }
        let (place, tag, minute) = locate(hash, now);
        let Some(slot) = self.0.get_mut(place) else { return };
        let (own, last, count) = *slot;
        let is_recent = minute.wrapping_sub(last) <= DAY_IN_MINUTES;
        if is_recent && own == tag {
            *slot = (tag, minute, count.saturating_add((last != minute).into()));
        } else if !is_recent || count < MINUTES {
            *slot = (tag, minute, 1);
        }
    }
}
