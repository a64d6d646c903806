//! Converts domain types to their stored forms and back.

use super::v3::Prefix;
use netguard_core::net::PrefixMap;
use rpds::RedBlackTreeMapSync;
use serde::{
    Deserialize, Deserializer, Serialize, Serializer,
    de::{DeserializeOwned, MapAccess, Visitor},
    ser::{Error as _, SerializeMap as _},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    marker::PhantomData,
    net::IpAddr,
    time::Duration,
};

/// The form in which one version stores a type.
pub trait Stored: Sized + Serialize + DeserializeOwned {
    /// The type that the program works with.
    type Domain;

    /// Converts a value to its stored form.
    ///
    /// Errors: this version cannot represent the value.
    fn store(domain: &Self::Domain) -> Result<Self, NeedsUpgrade>;

    /// Converts the stored form back.
    fn restore(self) -> Self::Domain;
}

/// A value that a cluster of an older version cannot store.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "{0} needs a newer version of the cluster: `netguard-admin coordinators upgrade` raises it when all coordinators run a newer program"
)]
pub struct NeedsUpgrade(pub &'static str);

macro_rules! stored_as_it_is {
    ($($type:ty),*) => { $(
        impl Stored for $type {
            type Domain = Self;

            fn store(domain: &Self) -> Result<Self, NeedsUpgrade> {
                Ok(domain.clone())
            }

            fn restore(self) -> Self {
                self
            }
        }
    )* };
}

stored_as_it_is!(bool, u8, u16, u32, u64, u128, String, Duration, IpAddr, [u8; 16], [u8; 20], [u8; 32]);

impl<S: Stored> Stored for Option<S> {
    type Domain = Option<S::Domain>;

    fn store(domain: &Self::Domain) -> Result<Self, NeedsUpgrade> {
        domain.as_ref().map(S::store).transpose()
    }

    fn restore(self) -> Self::Domain {
        self.map(S::restore)
    }
}

impl<S: Stored> Stored for Vec<S> {
    type Domain = Vec<S::Domain>;

    fn store(domain: &Self::Domain) -> Result<Self, NeedsUpgrade> {
        domain.iter().map(S::store).collect()
    }

    fn restore(self) -> Self::Domain {
        self.into_iter().map(S::restore).collect()
    }
}

impl<S: Stored> Stored for Box<S> {
    type Domain = Box<S::Domain>;

    fn store(domain: &Self::Domain) -> Result<Self, NeedsUpgrade> {
        S::store(domain).map(Self::new)
    }

    fn restore(self) -> Self::Domain {
        Box::new((*self).restore())
    }
}

impl<A: Stored, B: Stored> Stored for (A, B) {
    type Domain = (A::Domain, B::Domain);

    fn store((a, b): &Self::Domain) -> Result<Self, NeedsUpgrade> {
        Ok((A::store(a)?, B::store(b)?))
    }

    fn restore(self) -> Self::Domain {
        (self.0.restore(), self.1.restore())
    }
}

impl<T: Stored, E: Stored> Stored for Result<T, E> {
    type Domain = Result<T::Domain, E::Domain>;

    fn store(domain: &Self::Domain) -> Result<Self, NeedsUpgrade> {
        match domain {
            Ok(value) => T::store(value).map(Ok),
            Err(error) => E::store(error).map(Err),
        }
    }

    fn restore(self) -> Self::Domain {
        self.map(T::restore).map_err(E::restore)
    }
}

impl<S: Stored<Domain: Ord> + Ord> Stored for BTreeSet<S> {
    type Domain = BTreeSet<S::Domain>;

    fn store(domain: &Self::Domain) -> Result<Self, NeedsUpgrade> {
        domain.iter().map(S::store).collect()
    }

    fn restore(self) -> Self::Domain {
        self.into_iter().map(S::restore).collect()
    }
}

impl<S: Stored> Stored for BTreeMap<String, S> {
    type Domain = BTreeMap<String, S::Domain>;

    fn store(domain: &Self::Domain) -> Result<Self, NeedsUpgrade> {
        domain.iter().map(|(key, value)| Ok((key.clone(), S::store(value)?))).collect()
    }

    fn restore(self) -> Self::Domain {
        self.into_iter().map(|(key, value)| (key, value.restore())).collect()
    }
}

/// One of the ledger's large maps. Its entries are converted one at a time while it is written or read, so
/// that the ledger is never in memory twice.
pub struct Map<K: Stored<Domain: Ord>, V: Stored>(RedBlackTreeMapSync<K::Domain, V::Domain>);

impl<K: Stored<Domain: Ord + Clone>, V: Stored<Domain: Clone>> Stored for Map<K, V> {
    type Domain = RedBlackTreeMapSync<K::Domain, V::Domain>;

    fn store(domain: &Self::Domain) -> Result<Self, NeedsUpgrade> {
        Ok(Self(domain.clone()))
    }

    fn restore(self) -> Self::Domain {
        self.0
    }
}

impl<K: Stored<Domain: Ord>, V: Stored> Clone for Map<K, V> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<K: Stored<Domain: Ord>, V: Stored> fmt::Debug for Map<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} entries", self.0.size())
    }
}

impl<K: Stored<Domain: Ord>, V: Stored> Serialize for Map<K, V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(Some(self.0.size()))?;
        for (key, value) in &self.0 {
            let key = K::store(key).map_err(S::Error::custom)?;
            map.serialize_entry(&key, &V::store(value).map_err(S::Error::custom)?)?;
        }
        map.end()
    }
}

impl<'de, K: Stored<Domain: Ord>, V: Stored> Deserialize<'de> for Map<K, V> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Entries<K, V>(PhantomData<(K, V)>);

        impl<'de, K: Stored<Domain: Ord>, V: Stored> Visitor<'de> for Entries<K, V> {
            type Value = Map<K, V>;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a map")
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
                let mut entries = RedBlackTreeMapSync::new_sync();
                while let Some((key, value)) = map.next_entry::<K, V>()? {
                    entries.insert_mut(key.restore(), value.restore());
                }
                Ok(Map(entries))
            }
        }

        deserializer.deserialize_map(Entries(PhantomData))
    }
}

/// A [`Map`] whose entries are looked up by the prefixes that they overlap.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(bound = "")]
pub struct ByPrefix<V: Stored>(Map<Prefix, V>);

impl<V: Stored<Domain: Clone>> Stored for ByPrefix<V> {
    type Domain = PrefixMap<V::Domain>;

    fn store(domain: &Self::Domain) -> Result<Self, NeedsUpgrade> {
        Ok(Self(Map(domain.as_map().clone())))
    }

    fn restore(self) -> Self::Domain {
        self.0.0.into()
    }
}
