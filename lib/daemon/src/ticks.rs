//! Lets the periodic jobs of a program run at the same moments, so that a quiet host wakes up once for all of them.

use std::{sync::OnceLock, time::Duration};
use tokio::time::{Instant, Sleep, sleep_until};

/// A pause ends at a multiple of the longest of these that fits into it.
const STEPS: [Duration; 2] = [Duration::from_secs(1), Duration::from_millis(250)];

/// tokio sorts later timers into slots of this length, and wakes up twice for one that is not at the start of its slot.
const TIMER_SLOT: Duration = Duration::from_millis(64);

/// Only programs set it. Simulations have clocks of their own, and must not depend on when they were started.
static ORIGIN: OnceLock<Instant> = OnceLock::new();

/// Aligns all later pauses of this process. Call it right before the runtime is built.
pub(crate) fn align() {
    ORIGIN.get_or_init(Instant::now);
}

/// Returns the shared moment that is nearest to the end of `pause`. They differ by less than 0.6 s.
#[must_use]
pub fn after(pause: Duration) -> Instant {
    let now = Instant::now();
    ORIGIN.get().map_or(now + pause, |origin| *origin + aligned_end(now - *origin, pause))
}

/// Sleeps until [`after`] the pause.
pub fn pause(pause: Duration) -> Sleep {
    sleep_until(after(pause))
}

fn aligned_end(start: Duration, pause: Duration) -> Duration {
    let Some(step) = STEPS.into_iter().find(|step| *step <= pause) else { return start + pause };
    round_down(round_down(start + pause + step / 2, step), TIMER_SLOT)
}

fn round_down(time: Duration, step: Duration) -> Duration {
    time.saturating_sub(Duration::from_nanos(u64::try_from(time.as_nanos() % step.as_nanos()).unwrap_or(0)))
}

/// A timer that is due at once, and then [`after`] each period. Missed ticks are not made up for.
#[derive(Debug)]
pub struct Ticks {
    period: Duration,
    due: Instant,
}

impl Ticks {
    #[must_use]
    pub fn every(period: Duration) -> Self {
        Self { period, due: Instant::now() }
    }

    /// Waits for the next tick. No tick is lost if the future is dropped.
    pub async fn tick(&mut self) {
        sleep_until(self.due).await;
        self.reset_after(self.period);
    }

    /// Moves the next tick.
    pub fn reset_after(&mut self, pause: Duration) {
        self.due = after(pause);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn jobs_that_start_at_any_time_share_their_wake_ups_and_keep_their_rates() {
        let mut wake_ups = BTreeSet::new();
        for (start, period) in [(13, 250), (170, 500), (420, 1_000), (333, 1_000), (77, 2_000)] {
            let mut now = Duration::from_millis(start);
            for _ in 0..10_000 / period {
                now = aligned_end(now + Duration::from_millis(3), Duration::from_millis(period));
                wake_ups.insert(now);
            }
            assert_eq!(now.as_secs_f64().round(), 10.0);
        }
        assert_eq!(wake_ups.len(), 41);
    }

    #[test]
    fn short_pauses_are_exact() {
        assert_eq!(aligned_end(Duration::from_millis(7), Duration::from_millis(20)).as_millis(), 27);
    }
}
