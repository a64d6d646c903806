//! The formats of numbers, texts and containers. They are those of postcard, and the same in all versions.

use super::format::{Format, Writer, next};
use rpds::RedBlackTreeMapSync;
use serde::de::SeqAccess;
use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    time::Duration,
};

/// The most memory that is reserved for a list before its items are read, since its length may be damaged. serde
/// has the same limit.
const MAX_RESERVED_BYTES: usize = 1 << 20;

/// One of the ledger's large maps.
pub(super) type Map<K, V> = RedBlackTreeMapSync<K, V>;

macro_rules! stored_as_it_is {
    ($($type:ty),*) => { $(
        impl Format for $type {
            type Domain = Self;

            fn write<W: Writer>(value: &Self, _: u16, writer: &mut W) -> Result<(), W::Error> {
                writer.put(value)
            }

            fn read<'de, R: SeqAccess<'de>>(_: u16, reader: &mut R) -> Result<Self, R::Error> {
                next(reader)
            }
        }
    )* };
}

stored_as_it_is!(bool, u8, u16, u32, u64, u128, String, Duration, IpAddr, [u8; 16], [u8; 20], [u8; 32]);

impl<F: Format> Format for Option<F> {
    type Domain = Option<F::Domain>;

    fn write<W: Writer>(option: &Self::Domain, version: u16, writer: &mut W) -> Result<(), W::Error> {
        let Some(value) = option else { return writer.put(&None::<()>) };
        writer.put(&Some(()))?;
        F::write(value, version, writer)
    }

    fn read<'de, R: SeqAccess<'de>>(version: u16, reader: &mut R) -> Result<Self::Domain, R::Error> {
        let tag: Option<()> = next(reader)?;
        tag.map(|()| F::read(version, reader)).transpose()
    }
}

impl<T: Format, E: Format> Format for Result<T, E> {
    type Domain = Result<T::Domain, E::Domain>;

    fn write<W: Writer>(result: &Self::Domain, version: u16, writer: &mut W) -> Result<(), W::Error> {
        let tag: Result<(), ()> = if result.is_ok() { Ok(()) } else { Err(()) };
        writer.put(&tag)?;
        match result {
            Ok(value) => T::write(value, version, writer),
            Err(error) => E::write(error, version, writer),
        }
    }

    fn read<'de, R: SeqAccess<'de>>(version: u16, reader: &mut R) -> Result<Self::Domain, R::Error> {
        let tag: Result<(), ()> = next(reader)?;
        match tag {
            Ok(()) => T::read(version, reader).map(Ok),
            Err(()) => E::read(version, reader).map(Err),
        }
    }
}

impl<F: Format> Format for Box<F> {
    type Domain = Box<F::Domain>;

    fn write<W: Writer>(value: &Self::Domain, version: u16, writer: &mut W) -> Result<(), W::Error> {
        F::write(value, version, writer)
    }

    fn read<'de, R: SeqAccess<'de>>(version: u16, reader: &mut R) -> Result<Self::Domain, R::Error> {
        F::read(version, reader).map(Box::new)
    }
}

impl<A: Format, B: Format> Format for (A, B) {
    type Domain = (A::Domain, B::Domain);

    fn write<W: Writer>(
        (first, second): &Self::Domain,
        version: u16,
        writer: &mut W,
    ) -> Result<(), W::Error> {
        A::write(first, version, writer)?;
        B::write(second, version, writer)
    }

    fn read<'de, R: SeqAccess<'de>>(version: u16, reader: &mut R) -> Result<Self::Domain, R::Error> {
        Ok((A::read(version, reader)?, B::read(version, reader)?))
    }
}

impl<F: Format> Format for Vec<F> {
    type Domain = Vec<F::Domain>;

    fn write<W: Writer>(items: &Self::Domain, version: u16, writer: &mut W) -> Result<(), W::Error> {
        writer.put(&items.len())?;
        items.iter().try_for_each(|item| F::write(item, version, writer))
    }

    fn read<'de, R: SeqAccess<'de>>(version: u16, reader: &mut R) -> Result<Self::Domain, R::Error> {
        let len: usize = next(reader)?;
        let most_reserved = MAX_RESERVED_BYTES / size_of::<F::Domain>().max(1);
        let mut items = Vec::with_capacity(len.min(most_reserved));
        for _ in 0..len {
            items.push(F::read(version, reader)?);
        }
        Ok(items)
    }
}

/// The order of the items is part of the format.
impl<F: Format<Domain: Ord>> Format for BTreeSet<F> {
    type Domain = BTreeSet<F::Domain>;

    fn write<W: Writer>(items: &Self::Domain, version: u16, writer: &mut W) -> Result<(), W::Error> {
        writer.put(&items.len())?;
        items.iter().try_for_each(|item| F::write(item, version, writer))
    }

    fn read<'de, R: SeqAccess<'de>>(version: u16, reader: &mut R) -> Result<Self::Domain, R::Error> {
        Vec::<F>::read(version, reader).map(BTreeSet::from_iter)
    }
}

impl<V: Format> Format for BTreeMap<String, V> {
    type Domain = BTreeMap<String, V::Domain>;

    fn write<W: Writer>(map: &Self::Domain, version: u16, writer: &mut W) -> Result<(), W::Error> {
        writer.put(&map.len())?;
        for (key, value) in map {
            writer.put(key)?;
            V::write(value, version, writer)?;
        }
        Ok(())
    }

    fn read<'de, R: SeqAccess<'de>>(version: u16, reader: &mut R) -> Result<Self::Domain, R::Error> {
        Vec::<(String, V)>::read(version, reader).map(BTreeMap::from_iter)
    }
}

impl<K: Format<Domain: Ord>, V: Format> Format for Map<K, V> {
    type Domain = Map<K::Domain, V::Domain>;

    fn write<W: Writer>(map: &Self::Domain, version: u16, writer: &mut W) -> Result<(), W::Error> {
        writer.put(&map.size())?;
        for (key, value) in map {
            K::write(key, version, writer)?;
            V::write(value, version, writer)?;
        }
        Ok(())
    }

    fn read<'de, R: SeqAccess<'de>>(version: u16, reader: &mut R) -> Result<Self::Domain, R::Error> {
        let len: usize = next(reader)?;
        // Each entry is inserted as it is read, so that the ledger is never in memory twice.
        let mut map = Map::new_sync();
        for _ in 0..len {
            let (key, value) = <(K, V)>::read(version, reader)?;
            map.insert_mut(key, value);
        }
        Ok(map)
    }
}
