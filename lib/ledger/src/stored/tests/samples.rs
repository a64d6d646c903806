//! Sample values that contain each variant of a format once, and no two equal fields.

use crate::stored::{
    ByPrefix, Map, Stored,
    v3::{self, Prefix},
    v4::{Kind, SubjectName},
};
use netguard_core::{kind, subject};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    time::Duration,
};

/// A type with sample values in which every field and every variant occurs.
pub(in crate::stored) trait Sample: Clone {
    fn samples(numbers: &mut Numbers) -> Vec<Self>;
}

/// Returns different numbers, and records the names of the fields and variants that get them.
#[derive(Debug, Default)]
pub(in crate::stored) struct Numbers {
    last: u8,
    pub(super) names: Vec<&'static str>,
}

impl Numbers {
    fn next(&mut self) -> u8 {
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
            fn samples(numbers: &mut Numbers) -> Vec<Self> {
                // Larger than a byte where possible, since the format includes how many bytes a number takes.
                vec![<$type>::from(numbers.next()).rotate_right(8)]
            }
        }
    )* };
}

numbers!(u8, u16, u32, u64, u128);

impl Sample for bool {
    fn samples(_: &mut Numbers) -> Vec<Self> {
        vec![false, true]
    }
}

impl Sample for String {
    fn samples(numbers: &mut Numbers) -> Vec<Self> {
        vec![format!("é{}", numbers.next())]
    }
}

impl<const N: usize> Sample for [u8; N] {
    fn samples(numbers: &mut Numbers) -> Vec<Self> {
        vec![std::array::from_fn(|_| numbers.next())]
    }
}

impl Sample for Duration {
    fn samples(numbers: &mut Numbers) -> Vec<Self> {
        vec![Self::new(numbers.next().into(), numbers.next().into())]
    }
}

impl Sample for IpAddr {
    fn samples(numbers: &mut Numbers) -> Vec<Self> {
        vec![[192, 0, 2, numbers.next()].into(), [0x2001, 0xdb8, 0, 0, 0, 0, 0, numbers.next().into()].into()]
    }
}

impl Sample for Prefix {
    fn samples(numbers: &mut Numbers) -> Vec<Self> {
        let prefix = |text: String| Self::store(&text.parse().unwrap()).unwrap();
        vec![
            prefix(format!("192.0.{}.0/24", numbers.next())),
            prefix(format!("2001:db8::{}", numbers.next())),
        ]
    }
}

/// The built-in kinds of the first version, and a rule of a pack. All are stored by name, so further kinds do not
/// change the format.
impl Sample for Kind {
    fn samples(numbers: &mut Numbers) -> Vec<Self> {
        let rule = kind::Kind::from_name(&format!("acme/rule-{}", numbers.next()));
        let first = kind::Kind::BUILT_IN.iter().filter(|kind| v3::Kind::store(kind).is_ok());
        first.chain([&rule]).map(|kind| Self::store(kind).unwrap()).collect()
    }
}

impl Sample for SubjectName {
    fn samples(numbers: &mut Numbers) -> Vec<Self> {
        let name = subject::SubjectName::new(&format!("é{}", numbers.next())).unwrap();
        vec![Self::store(&name).unwrap()]
    }
}

impl<S: Sample> Sample for Option<S> {
    fn samples(numbers: &mut Numbers) -> Vec<Self> {
        S::samples(numbers).into_iter().map(Some).chain([None]).collect()
    }
}

impl<S: Sample> Sample for Vec<S> {
    fn samples(numbers: &mut Numbers) -> Vec<Self> {
        vec![S::samples(numbers)]
    }
}

impl<S: Sample + Ord> Sample for BTreeSet<S> {
    fn samples(numbers: &mut Numbers) -> Vec<Self> {
        vec![S::samples(numbers).into_iter().collect()]
    }
}

impl<S: Sample> Sample for Box<S> {
    fn samples(numbers: &mut Numbers) -> Vec<Self> {
        S::samples(numbers).into_iter().map(Self::new).collect()
    }
}

impl<A: Sample, B: Sample> Sample for (A, B) {
    fn samples(numbers: &mut Numbers) -> Vec<Self> {
        let (first, second) = (A::samples(numbers), B::samples(numbers));
        let most = first.len().max(second.len());
        (0..most).map(|n| (first[n % first.len()].clone(), second[n % second.len()].clone())).collect()
    }
}

impl<T: Sample, E: Sample> Sample for Result<T, E> {
    fn samples(numbers: &mut Numbers) -> Vec<Self> {
        let good: Vec<_> = T::samples(numbers).into_iter().map(Ok).collect();
        good.into_iter().chain(E::samples(numbers).into_iter().map(Err)).collect()
    }
}

impl<S: Sample> Sample for BTreeMap<String, S> {
    fn samples(numbers: &mut Numbers) -> Vec<Self> {
        let samples = S::samples(numbers);
        vec![samples.into_iter().enumerate().map(|(n, value)| (format!("{n:02}"), value)).collect()]
    }
}

/// Returns one map for each value, since the sample keys may be equal.
impl<K, V> Sample for Map<K, V>
where
    K: Stored<Domain: Ord + Clone> + Sample,
    V: Stored<Domain: Clone> + Sample,
{
    fn samples(numbers: &mut Numbers) -> Vec<Self> {
        let entries = <(K, V)>::samples(numbers);
        let map = |(key, value): (K, V)| [(key.restore(), value.restore())].into_iter().collect();
        entries.into_iter().map(|entry| Stored::store(&map(entry)).unwrap()).collect()
    }
}

impl<V: Stored<Domain: Clone> + Sample> Sample for ByPrefix<V> {
    fn samples(numbers: &mut Numbers) -> Vec<Self> {
        let maps = Map::<Prefix, V>::samples(numbers).into_iter();
        maps.map(|map| Self::store(&map.restore().into()).unwrap()).collect()
    }
}

impl Sample for v3::TrustedPrefix {
    fn samples(numbers: &mut Numbers) -> Vec<Self> {
        Prefix::samples(numbers).into_iter().map(Self).collect()
    }
}

impl Sample for crate::stored::v6::AddressSet {
    fn samples(numbers: &mut Numbers) -> Vec<Self> {
        vec![Self::store(&Prefix::samples(numbers).restore().into_iter().collect()).unwrap()]
    }
}
