//! Converts domain types to their stored forms and back.

use serde::{Serialize, de::DeserializeOwned};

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
    "{0} needs a newer version of the cluster: `netguard coordinators upgrade` raises it when all coordinators run a newer program"
)]
pub struct NeedsUpgrade(pub &'static str);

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
