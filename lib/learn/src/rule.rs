//! The simple rule: a monitored host is unusual if one measure is over twice as high as in any hour that was learnt.

use crate::{
    ALARM_MINUTES, Measure, Sample, Vector, Window,
    fixed::DOUBLING,
    measures::{DAY_MEASURES, Day, amount},
};
use serde::{Deserialize, Serialize};
use std::{array::from_fn, collections::BTreeMap};

/// Lower limits would make a quiet host unusual for its first update: 15 peers, 127 calls, 15 failures and 3 hours.
const LOWEST_DAY: Day = [4 * 256, 7 * 256, 4 * 256, 2 * 256];

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Rule {
    minute: Option<Vector>,
    day: Option<Day>,
    /// The score from which that of an unusual window grows.
    base: u32,
}

fn minute_of(window: &Window) -> Option<Vector> {
    window.is_monitored().then_some(window.vector)
}

/// Returns the highest values that an address reached in as many windows of an hour as an alarm takes, or in all of fewer.
fn highest<const N: usize>(samples: &[Sample], values: fn(&Window) -> Option<[u16; N]>) -> Option<[u16; N]> {
    let mut hours = BTreeMap::<_, Vec<_>>::new();
    for sample in samples {
        hours.entry((sample.address, sample.hour())).or_default().extend(values(&sample.window));
    }
    let lasting = hours.into_values().filter(|windows| !windows.is_empty()).map(|mut windows| {
        let place = windows.len().saturating_sub(ALARM_MINUTES);
        from_fn(|measure| windows.select_nth_unstable_by_key(place, |it| it[measure]).1[measure])
    });
    lasting.reduce(higher)
}

fn higher<const N: usize>(one: [u16; N], other: [u16; N]) -> [u16; N] {
    from_fn(|measure| one[measure].max(other[measure]))
}

/// Returns by how much a measure is farthest above twice its limit, and its position.
fn excess<const N: usize>((values, limits): ([u16; N], [u16; N])) -> Option<(u32, usize)> {
    let above =
        |measure: usize| u32::from(values[measure].saturating_sub(limits[measure])).saturating_sub(DOUBLING);
    (0..N).map(|measure| (above(measure), measure)).max().filter(|(above, _)| *above > 0)
}

impl Rule {
    pub(crate) fn new(samples: &[Sample], base: u32) -> Self {
        let day = highest(samples, |window| window.day).map(|day| higher(day, LOWEST_DAY));
        Self { minute: highest(samples, minute_of), day, base }
    }

    /// Returns 0 for a window within the limits.
    pub(crate) fn score(&self, window: &Window) -> u32 {
        let farthest = minute_of(window)
            .zip(self.minute)
            .and_then(excess)
            .max(window.day.zip(self.day).and_then(excess));
        farthest.map_or(0, |(above, _)| self.base.saturating_add(above))
    }

    pub(crate) fn explain(&self, window: &Window) -> String {
        let of_day = window.day.zip(self.day).and_then(|(day, limits)| {
            let (_, at) = excess((day, limits))?;
            Some(format!("{} {}, usually up to {}", DAY_MEASURES[at], amount(day[at]), amount(limits[at])))
        });
        let of_minute = minute_of(window).zip(self.minute).and_then(|(vector, limits)| {
            let measure = Measure::ALL[excess((vector, limits))?.1];
            Some(format!(
                "{} {}, usually up to {}",
                measure.name(),
                measure.show(&vector),
                measure.show(&limits)
            ))
        });
        Vec::from_iter(of_day.into_iter().chain(of_minute)).join("; ")
    }
}
