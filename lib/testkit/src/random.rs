//! Pseudorandom numbers that depend on the seed alone, on every machine and in every version.

use std::time::Duration;

/// SplitMix64 (Steele, Lea, Flood: "Fast Splittable Pseudorandom Number Generators", 2014).
#[derive(Debug, Clone)]
pub struct SeededRandom(u64);

impl SeededRandom {
    pub fn new(seed: u64) -> Self {
        Self(seed)
    }

    pub fn number(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        mix(self.0)
    }

    pub fn word(&mut self) -> u32 {
        u32::try_from(self.number() >> 32).unwrap_or(0)
    }

    pub fn byte(&mut self) -> u8 {
        self.number().to_le_bytes()[0]
    }

    /// Returns a number from 0 up to, but not including, 1.
    pub fn fraction(&mut self) -> f64 {
        f64::from(self.word()) / 2f64.powi(32)
    }

    pub fn number_below(&mut self, bound: u64) -> u64 {
        self.number() % bound.max(1)
    }

    /// Returns a number below `bound`, or 0 if `bound` is 0. The bias of the remainder is negligible for
    /// bounds this small.
    pub fn below(&mut self, bound: usize) -> usize {
        usize::try_from(self.number_below(bound as u64)).unwrap_or(0)
    }

    /// Returns one of the choices, with a probability in proportion to its weight. Returns `None` if all
    /// weights are 0.
    pub fn weighted<T: Copy>(&mut self, choices: &[(usize, T)]) -> Option<T> {
        let mut remaining = self.below(choices.iter().map(|(weight, _)| weight).sum());
        for (weight, choice) in choices {
            if remaining < *weight {
                return Some(*choice);
            }
            remaining -= weight;
        }
        None
    }

    /// Returns a duration in whole milliseconds, at least `from` and less than `to`.
    pub fn duration(&mut self, from: Duration, to: Duration) -> Duration {
        let span = to.saturating_sub(from).as_millis();
        let milliseconds = self.below(usize::try_from(span).unwrap_or(usize::MAX));
        from + Duration::from_millis(u64::try_from(milliseconds).unwrap_or(0))
    }
}

pub fn mix(number: u64) -> u64 {
    let number = (number ^ (number >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let number = (number ^ (number >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    number ^ (number >> 31)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_same_seed_always_gives_the_same_numbers() {
        // The reference implementation's first numbers for this seed (Vigna, splitmix64.c).
        let mut random = SeededRandom::new(1_234_567);
        let numbers = [random.number(), random.number(), random.number()];
        assert_eq!(
            numbers,
            [6_457_827_717_110_365_317, 3_203_168_211_198_807_973, 9_817_491_932_198_370_423]
        );
        assert_eq!(SeededRandom::new(9).below(0), 0);
        assert_eq!(random.weighted::<u8>(&[]), None);
        assert_eq!(random.weighted(&[(0, 'a'), (3, 'b')]), Some('b'));
        let pause = random.duration(Duration::from_millis(5), Duration::from_millis(6));
        assert_eq!(pause, Duration::from_millis(5));
    }
}
