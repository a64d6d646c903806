//! Lists the addresses of countries and autonomous systems.

use super::{Locations, NO_DATABASE, database::is_country};
use netguard_core::{net::AddressSet, policy::Source};
use std::{collections::BTreeMap, sync::PoisonError};

/// Most sources whose addresses are kept besides the requested ones. All countries together take about 30 MiB.
const MAX_KNOWN: usize = 64;

/// The results for one version of the files.
#[derive(Debug, Default)]
pub(super) struct KnownRanges {
    version: String,
    ranges: BTreeMap<Source, AddressSet>,
}

impl Locations {
    /// Returns the addresses of these sources and of [`Source::Located`]. A new one takes about a second.
    ///
    /// Errors: a database is missing or damaged, in words.
    pub fn ranges(&self, sources: &[Source]) -> Result<BTreeMap<Source, AddressSet>, String> {
        // A request that is repeated after its timeout waits here for the result of the first.
        let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        let version = self.version();
        if known.version != version || known.ranges.len() > sources.len() + MAX_KNOWN {
            *known = KnownRanges { version, ranges: BTreeMap::new() };
        }
        let wanted = || sources.iter().chain([&Source::Located]);
        if !wanted().all(|source| known.ranges.contains_key(source)) {
            known.ranges.extend(self.read_ranges(sources)?);
        }
        Ok(wanted().filter_map(|source| Some((source.clone(), known.ranges.get(source)?.clone()))).collect())
    }

    fn read_ranges(&self, sources: &[Source]) -> Result<BTreeMap<Source, AddressSet>, String> {
        let files = self.files();
        self.source().fault.or(files.is_empty().then(|| NO_DATABASE.to_owned())).map_or(Ok(()), Err)?;
        let mut found: BTreeMap<_, _> =
            sources.iter().map(|it| (it.clone(), AddressSet::default())).collect();
        let (mut with_country, mut with_system) = (AddressSet::default(), AddressSet::default());
        for (file, database) in files.iter().filter_map(|file| Some((file, file.database.as_ref().ok()?))) {
            let (mut countries, mut systems, mut own) =
                (Vec::new(), Vec::new(), vec![Vec::new(); found.len()]);
            let walked = database.walk(&mut |range, country, asn| {
                if is_country(country) {
                    append(&mut countries, range);
                }
                if asn > 0 {
                    append(&mut systems, range);
                }
                for (source, ranges) in found.keys().zip(&mut own) {
                    if matches!(source, Source::Country(code) if code == country && is_country(code))
                        || asn > 0 && *source == Source::As(asn)
                    {
                        append(ranges, range);
                    }
                }
            });
            walked.map_err(|fault| format!("{} {fault}", file.path.display()))?;
            // As in a lookup, the first file that knows an address decides.
            for ((source, set), ranges) in found.iter_mut().zip(own) {
                let decided = if matches!(source, Source::As(_)) { &with_system } else { &with_country };
                *set = set
                    .union(&AddressSet::from_numbers(ranges).without(decided).without(&database.reserved()));
            }
            with_country =
                with_country.union(&AddressSet::from_numbers(countries).without(&database.reserved()));
            with_system = with_system.union(&AddressSet::from_numbers(systems).without(&database.reserved()));
        }
        found.insert(Source::Located, if with_country.is_empty() { with_system } else { with_country });
        Ok(found)
    }

    /// Returns a text that changes whenever a file does.
    #[must_use]
    pub fn version(&self) -> String {
        format!(
            "{:?}",
            self.files().iter().map(|file| (file.version, file.database.is_ok())).collect::<Vec<_>>()
        )
    }
}

fn append(ranges: &mut Vec<(u128, u128)>, (first, last): (u128, u128)) {
    match ranges.last_mut() {
        Some(before) if before.1.checked_add(1) == Some(first) => before.1 = last,
        _ => ranges.push((first, last)),
    }
}
