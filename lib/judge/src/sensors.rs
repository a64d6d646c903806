//! Assigns short numbers to the sensors that reported recently. Subjects store the numbers, and the names are stored
//! once.

use super::BatchId;
use foldhash::quality::FixedState;
use hashbrown::HashMap;
use netguard_core::time::Timestamp;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, sync::Arc, time::Duration};

/// Number of epochs that are distinguished for each sensor. A sensor that restarts more often than this while
/// subjects remember it loses evidence.
const MAX_EPOCHS: usize = 1 << EPOCH_BITS;
const EPOCH_BITS: u32 = 8;
/// Extra time for which a silent sensor is remembered beyond the longest window: the time that it takes to age all
/// subjects, and the sub-window in which that window begins.
const EXTRA_RETENTION: Duration = Duration::from_secs(960);

/// One sensor in one epoch. Ordered by the sensors' numbers.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct SensorEpoch(u32);

impl SensorEpoch {
    pub(super) fn new(number: usize, epoch: usize) -> Self {
        let value = |value: usize| u32::try_from(value).unwrap_or(u32::MAX);
        Self(value(number) << EPOCH_BITS | value(epoch))
    }

    /// Returns the sensor's number, which is as small as possible.
    pub(super) fn sensor(self) -> usize {
        usize::try_from(self.0 >> EPOCH_BITS).unwrap_or(usize::MAX)
    }

    pub(super) fn epoch(self) -> usize {
        usize::try_from(self.0).unwrap_or(usize::MAX) % MAX_EPOCHS
    }
}

#[derive(Debug)]
struct Sensor {
    name: Arc<str>,
    epochs: Vec<u64>,
    /// Position for the next new epoch. Once all positions are in use, the oldest epoch is replaced.
    next_position: usize,
    last_report: Timestamp,
}

#[derive(Debug)]
pub(super) struct SensorRegistry {
    numbers: HashMap<Arc<str>, usize, FixedState>,
    /// The sensors by number. The number of a removed sensor is given to the next new one.
    known: Vec<Option<Sensor>>,
    free: BTreeSet<usize>,
}

impl SensorRegistry {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            numbers: HashMap::with_hasher(FixedState::with_seed(seed)),
            known: Vec::new(),
            free: BTreeSet::new(),
        }
    }

    pub(super) fn register(&mut self, name: &str, epoch: u64, now: Timestamp) -> SensorEpoch {
        let number = self.numbers.get(name).copied().unwrap_or_else(|| self.add(name, now));
        let Some(Some(sensor)) = self.known.get_mut(number) else { return SensorEpoch::new(number, 0) };
        sensor.last_report = sensor.last_report.max(now);
        let place = sensor.epochs.iter().position(|known| *known == epoch).unwrap_or_else(|| {
            let place = sensor.next_position;
            sensor.next_position = (place + 1) % MAX_EPOCHS;
            match sensor.epochs.get_mut(place) {
                Some(oldest) => *oldest = epoch,
                None => sensor.epochs.push(epoch),
            }
            place
        });
        SensorEpoch::new(number, place)
    }

    fn add(&mut self, name: &str, now: Timestamp) -> usize {
        let number = self.free.pop_first().unwrap_or_else(|| {
            self.known.push(None);
            self.known.len() - 1
        });
        let name: Arc<str> = name.into();
        self.numbers.insert(name.clone(), number);
        self.known[number] = Some(Sensor { name, epochs: Vec::new(), next_position: 0, last_report: now });
        number
    }

    pub(super) fn name(&self, number: usize) -> Option<&str> {
        self.known.get(number)?.as_ref().map(|sensor| &*sensor.name)
    }

    pub(super) fn name_and_epochs(&self, number: usize) -> Option<(&str, &[u64])> {
        self.known.get(number)?.as_ref().map(|sensor| (&*sensor.name, sensor.epochs.as_slice()))
    }

    pub(super) fn batch(&self, reporter: SensorEpoch, sequence: u64) -> Option<BatchId> {
        let sensor = self.known.get(reporter.sensor())?.as_ref()?;
        let epoch = *sensor.epochs.get(reporter.epoch())?;
        Some(BatchId { sensor: sensor.name.clone(), epoch, sequence })
    }

    /// Removes sensors that were silent for so long that no subject refers to them.
    pub(super) fn forget_silent(&mut self, now: Timestamp, longest: Duration) {
        let since = now.saturating_sub(longest).saturating_sub(EXTRA_RETENTION);
        for place in &mut self.known {
            if let Some(sensor) = place.take_if(|sensor| sensor.last_report < since) {
                self.free.extend(self.numbers.remove(&sensor.name));
            }
        }
    }

    pub(super) fn len(&self) -> usize {
        self.numbers.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_number_of_a_removed_sensor_is_used_again() {
        let at = |seconds: u64| Timestamp::from_secs(1_800_000_000 + seconds);
        let (mut sensors, hour) = (SensorRegistry::new(1), Duration::from_secs(3600));
        let a = sensors.register("a", 7, at(0));
        let b = sensors.register("b", 7, at(4_000));
        assert_eq!((a.sensor(), b.sensor()), (0, 1));
        assert_eq!(sensors.register("a", 7, at(0)), a);
        let restarted = sensors.register("a", 8, at(0));
        assert!(restarted != a && restarted.sensor() == a.sensor(), "another epoch of the same sensor");
        assert_eq!(sensors.batch(restarted, 3), Some(BatchId { sensor: "a".into(), epoch: 8, sequence: 3 }));
        sensors.forget_silent(at(4_100), hour);
        assert_eq!(sensors.len(), 2);
        sensors.forget_silent(at(4_600), hour);
        assert_eq!((sensors.len(), sensors.name(0), sensors.name(1)), (1, None, Some("b")));
        assert_eq!(sensors.register("c", 1, at(4_600)).sensor(), 0);
    }

    #[test]
    fn epochs_are_bounded() {
        let (mut sensors, now) = (SensorRegistry::new(1), Timestamp::from_secs(1));
        let epochs: Vec<_> = (0..1_000).map(|epoch| sensors.register("a", epoch, now)).collect();
        assert!(epochs.windows(2).all(|two| two[0] != two[1] && two[0].sensor() == two[1].sensor()));
        assert_eq!(sensors.register("a", 999, now), epochs[999]);
    }
}
