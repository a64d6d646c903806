//! Sample values that contain each variant of a format once, and no two equal fields.

use crate::stored::{
    format::{AsOf, Changed, Format},
    standard::Map,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    time::Duration,
};

/// A format with sample values in which every field and every variant of a version occurs.
pub(in crate::stored) trait Sample: Format<Domain: Clone> {
    fn samples(version: u16, numbers: &mut Numbers) -> Vec<Self::Domain>;
}

/// Returns different numbers, and records the names of the fields and variants that get them.
#[derive(Debug, Default)]
pub(in crate::stored) struct Numbers {
    last: u8,
    pub(super) names: Vec<&'static str>,
}

impl Numbers {
    pub(super) fn next(&mut self) -> u8 {
        self.last = self.last % 250 + 1;
        self.last
    }

    pub(in crate::stored) fn name(&mut self, names: &[&'static str]) {
        self.names.extend(names);
    }
}

macro_rules! numbers {
    ($($type:ty),*) => { $(
        impl Sample for $type {
            fn samples(_: u16, numbers: &mut Numbers) -> Vec<Self> {
                // Larger than a byte where possible, since the format includes how many bytes a number takes.
                vec![<$type>::from(numbers.next()).rotate_right(8)]
            }
        }
    )* };
}

numbers!(u8, u16, u32, u64, u128);

impl Sample for bool {
    fn samples(_: u16, _: &mut Numbers) -> Vec<Self> {
        vec![false, true]
    }
}

impl Sample for String {
    fn samples(_: u16, numbers: &mut Numbers) -> Vec<Self> {
        vec![format!("é{}", numbers.next())]
    }
}

impl<const N: usize> Sample for [u8; N]
where
    Self: Format<Domain = Self>,
{
    fn samples(_: u16, numbers: &mut Numbers) -> Vec<Self> {
        vec![std::array::from_fn(|_| numbers.next())]
    }
}

impl Sample for Duration {
    fn samples(_: u16, numbers: &mut Numbers) -> Vec<Self> {
        vec![Self::new(numbers.next().into(), numbers.next().into())]
    }
}

impl Sample for IpAddr {
    fn samples(_: u16, numbers: &mut Numbers) -> Vec<Self> {
        vec![[192, 0, 2, numbers.next()].into(), [0x2001, 0xdb8, 0, 0, 0, 0, 0, numbers.next().into()].into()]
    }
}

impl<S: Sample> Sample for Option<S> {
    fn samples(version: u16, numbers: &mut Numbers) -> Vec<Self::Domain> {
        S::samples(version, numbers).into_iter().map(Some).chain([None]).collect()
    }
}

impl<S: Sample> Sample for Vec<S> {
    fn samples(version: u16, numbers: &mut Numbers) -> Vec<Self::Domain> {
        vec![S::samples(version, numbers)]
    }
}

impl<S: Sample<Domain: Ord>> Sample for BTreeSet<S> {
    fn samples(version: u16, numbers: &mut Numbers) -> Vec<Self::Domain> {
        vec![S::samples(version, numbers).into_iter().collect()]
    }
}

impl<S: Sample> Sample for Box<S> {
    fn samples(version: u16, numbers: &mut Numbers) -> Vec<Self::Domain> {
        S::samples(version, numbers).into_iter().map(Box::new).collect()
    }
}

impl<A: Sample, B: Sample> Sample for (A, B) {
    fn samples(version: u16, numbers: &mut Numbers) -> Vec<Self::Domain> {
        let (first, second) = (A::samples(version, numbers), B::samples(version, numbers));
        let most = first.len().max(second.len());
        (0..most).map(|n| (first[n % first.len()].clone(), second[n % second.len()].clone())).collect()
    }
}

impl<T: Sample, E: Sample> Sample for Result<T, E> {
    fn samples(version: u16, numbers: &mut Numbers) -> Vec<Self::Domain> {
        let good: Vec<_> = T::samples(version, numbers).into_iter().map(Ok).collect();
        good.into_iter().chain(E::samples(version, numbers).into_iter().map(Err)).collect()
    }
}

impl<S: Sample> Sample for BTreeMap<String, S> {
    fn samples(version: u16, numbers: &mut Numbers) -> Vec<Self::Domain> {
        let samples = S::samples(version, numbers);
        vec![samples.into_iter().enumerate().map(|(n, value)| (format!("{n:02}"), value)).collect()]
    }
}

/// Returns one map for each value, since the sample keys may be equal.
impl<K: Sample<Domain: Ord>, V: Sample> Sample for Map<K, V> {
    fn samples(version: u16, numbers: &mut Numbers) -> Vec<Self::Domain> {
        let entries = <(K, V)>::samples(version, numbers);
        entries.into_iter().map(|entry| [entry].into_iter().collect()).collect()
    }
}

impl<const VERSION: u16, S: Sample> Sample for AsOf<VERSION, S> {
    fn samples(_: u16, numbers: &mut Numbers) -> Vec<Self::Domain> {
        S::samples(VERSION, numbers)
    }
}

impl<const VERSION: u16, Old: Sample, New: Sample<Domain = Old::Domain>> Sample
    for Changed<VERSION, Old, New>
{
    fn samples(version: u16, numbers: &mut Numbers) -> Vec<Self::Domain> {
        if version < VERSION { Old::samples(version, numbers) } else { New::samples(version, numbers) }
    }
}
