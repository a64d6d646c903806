//! Divides among the sensors the evidence that this coordinator manages. Credit is counted in encoded bytes.
//!
//! Invariants: sensors that wait for credit take turns, with equal amounts; less is given while evidence waits for the
//! judges, while other tasks wait for the processor, and while agents connect, since their hosts get no decisions until then.

use netguard_daemon::ticks;
use std::{sync::Arc, time::Duration};
use tokio::sync::Semaphore;

/// Up to this number of sensors, their windows alone keep the queues short.
const SMALL_FLEET: usize = 100;
/// The factor by which a typical record grows when it is decoded.
const DECODED_FACTOR: usize = 8;
/// The credit of a sensor that has nothing on its way: about ten to two thousand records.
const MIN_WINDOW: usize = 2 << 10;
const MAX_WINDOW: usize = 256 << 10;
const TICK: Duration = Duration::from_millis(20);
/// If a tick is later than this, the tasks that push decisions are too.
const MAX_LAG: Duration = Duration::from_millis(25);
/// The least credit for a tick, so that proof always arrives: about 5,000 records a second.
const MIN_SUPPLY: usize = 16 << 10;

#[derive(Debug)]
pub(super) struct Credits {
    /// The memory for evidence that waits for the judges, and the bytes of it that are free.
    max_bytes: usize,
    pub(super) memory: Arc<Semaphore>,
    /// The credit that is left of this tick.
    supply: Semaphore,
}

pub(super) const fn is_small_fleet(sensors: usize) -> bool {
    sensors <= SMALL_FLEET
}

/// Returns how long sensors gather evidence. A message costs as much as ten records, and this allows about 1,000 a second.
pub(super) fn gather_ms(sensors: usize) -> u32 {
    u32::try_from(sensors.saturating_sub(SMALL_FLEET)).unwrap_or(u32::MAX)
}

impl Credits {
    pub(super) fn new(max_bytes: usize) -> Self {
        Self { max_bytes, memory: Arc::new(Semaphore::new(max_bytes)), supply: Semaphore::new(0) }
    }

    /// Returns one sensor's share of the memory, as credit.
    pub(super) fn window(&self, sensors: usize) -> u64 {
        (self.max_bytes / DECODED_FACTOR / sensors.max(1)).clamp(MIN_WINDOW, MAX_WINDOW) as u64
    }

    /// Waits until a sensor may be given `credit`.
    pub(super) async fn take(&self, mut credit: u64, sensors: usize) {
        while credit > 0 && !is_small_fleet(sensors) {
            // A sensor's last batch may exceed its window.
            let turn = credit.min(2 * self.window(sensors));
            if let Ok(permits) = self.supply.acquire_many(u32::try_from(turn).unwrap_or(u32::MAX)).await {
                permits.forget();
            }
            credit -= turn;
        }
    }

    /// Renews the supply at each tick.
    pub(super) async fn supply(&self, sensors: impl Fn() -> usize) {
        let mut supply = self.max_bytes;
        loop {
            let due = ticks::after(if is_small_fleet(sensors()) { 50 * TICK } else { TICK });
            let connected = sensors();
            tokio::time::sleep_until(due).await;
            // A task that a timer wakes may pass those that wait.
            tokio::task::yield_now().await;
            supply = self.next_supply(supply, due.elapsed() > MAX_LAG || sensors() > connected);
            self.supply.forget_permits(usize::MAX);
            self.supply.add_permits(supply);
        }
    }

    /// Lets waiting evidence approach a quarter of its memory within four ticks. The rest is for the credit that sensors hold.
    fn next_supply(&self, supply: usize, is_busy: bool) -> usize {
        let waiting = self.max_bytes - self.memory.available_permits();
        let by_judges = (self.max_bytes / 4).saturating_sub(waiting) / DECODED_FACTOR / 4;
        let by_processor = if is_busy { supply / 4 * 3 } else { supply + supply / 16 };
        by_judges.min(by_processor).max(MIN_SUPPLY)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_supply_follows_the_judges_and_the_processor() {
        let credits = Credits::new(128 << 20);
        let settled = |from, is_busy| (0..100).fold(from, |supply, _| credits.next_supply(supply, is_busy));
        assert_eq!(settled(MIN_SUPPLY, false), 1 << 20);
        assert_eq!(settled(1 << 20, true), MIN_SUPPLY);
        let _waiting = credits.memory.try_acquire_many(24 << 20).unwrap();
        assert_eq!(settled(1 << 20, false), 256 << 10);
    }

    #[tokio::test(start_paused = true)]
    async fn a_greedy_sensor_delays_another_by_one_turn_and_a_small_fleet_never_waits() {
        let (credits, began) = (Credits::new(1 << 20), tokio::time::Instant::now());
        credits.take(u64::MAX, SMALL_FLEET).await;
        tokio::select! {
            biased;
            () = credits.take(u64::MAX, 1_000) => panic!("the supply is limited"),
            () = credits.take(credits.window(1_000), 1_000) => {}
            () = credits.supply(|| 1_000) => {}
        }
        assert!((TICK..2 * TICK).contains(&began.elapsed()));
    }
}
