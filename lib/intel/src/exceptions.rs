//! Addresses, names and URLs that a list must not accuse.

use crate::{Indicator, value};
use netguard_core::net::{Prefix, PrefixLengths};
use std::collections::BTreeSet;

/// Each stands for what is in or below it, like an entry.
#[derive(Debug, Clone, Default)]
pub struct Exceptions {
    all: BTreeSet<Indicator>,
    lengths: PrefixLengths,
}

impl Exceptions {
    pub(crate) fn len(&self) -> usize {
        self.all.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Indicator> {
        self.all.iter()
    }

    /// Returns whether all of an indicator is excepted.
    pub(crate) fn covers(&self, indicator: &Indicator) -> bool {
        let has = |wider| self.all.contains(&wider);
        match indicator {
            _ if self.is_empty() => false,
            _ if self.all.contains(indicator) => true,
            Indicator::Network(network) => {
                self.lengths.wider_prefixes(*network).map(Indicator::Network).any(has)
            }
            Indicator::Name(name) => {
                value::parents(name).any(|parent| has(Indicator::Name(parent.to_owned())))
            }
            Indicator::Url(url) => {
                url.split_once('?').is_some_and(|(path, _)| has(Indicator::Url(path.to_owned())))
                    || value::host_of(indicator).is_some_and(|host| self.covers(&host))
            }
            Indicator::Ja4(_) => false,
        }
    }

    /// Returns a network without the exceptions in it. As in a firewall, a wider exception does not affect it.
    pub(crate) fn cut(&self, network: Prefix) -> Vec<Prefix> {
        let inside = Indicator::Network(network)..=Indicator::Network(Prefix::host(network.last_address()));
        network.without(&self.all.range(inside).filter_map(Indicator::network).collect::<Vec<_>>())
    }
}

impl PartialEq for Exceptions {
    fn eq(&self, other: &Self) -> bool {
        self.all == other.all
    }
}

impl Extend<Indicator> for Exceptions {
    fn extend<T: IntoIterator<Item = Indicator>>(&mut self, indicators: T) {
        for indicator in indicators {
            indicator.network().iter().for_each(|network| self.lengths.add(network));
            self.all.insert(indicator);
        }
    }
}

impl FromIterator<Indicator> for Exceptions {
    fn from_iter<T: IntoIterator<Item = Indicator>>(indicators: T) -> Self {
        let mut all = Self::default();
        all.extend(indicators);
        all
    }
}
