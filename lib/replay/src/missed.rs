//! The sources that failed and were never blocked.

use netguard_core::standing::Standing;
use netguard_judge::Exemption;
use netguard_sensor::logs::Visit;
use std::{cmp::Reverse, collections::BTreeMap, fmt, net::IpAddr};

/// Most sources, at some 80 bytes each. At that number, the half with the fewest failures is forgotten.
const MAX_SOURCES: usize = 100_000;
const MAX_ROWS: usize = 10;
/// Failures from which a source is listed.
const LISTED_FROM: u64 = 3;

#[derive(Debug, Default)]
pub(crate) struct Missed {
    sources: BTreeMap<IpAddr, Source>,
    /// Attempts of CDNs and search engines.
    pub(crate) shared: u64,
}

#[derive(Debug, Default)]
struct Source {
    failures: u64,
    is_forgeable: bool,
    standing: Standing,
    exemption: Option<Exemption>,
}

impl Missed {
    pub(crate) fn add(&mut self, visit: &Visit, (standing, exemption): (Standing, Option<Exemption>)) {
        if self.sources.len() >= MAX_SOURCES {
            let mut failures: Vec<u64> = self.sources.values().map(|source| source.failures).collect();
            let median = *failures.select_nth_unstable(MAX_SOURCES / 2).1;
            self.sources.retain(|_, source| source.failures > median);
        }
        let source = self.sources.entry(visit.source).or_default();
        source.failures += 1;
        source.is_forgeable = visit.is_forgeable;
        source.standing = standing;
        source.exemption = exemption;
    }

    pub(crate) fn remove(&mut self, address: IpAddr) {
        self.sources.remove(&address);
    }
}

impl Source {
    fn reason(&self, address: IpAddr) -> &'static str {
        if address.is_loopback() {
            return "the host itself is never blocked; if it is a proxy, log the address of its client";
        }
        if self.is_forgeable {
            return "clients can forge lines in this format, so they prove nothing";
        }
        match self.exemption {
            Some(Exemption::Published) => return "it belongs to a CDN or a search engine",
            Some(Exemption::Inside) => return "it is an inside address that was served, and may be a proxy",
            Some(Exemption::Gateway) => return "most visitors come through it, so it may be a proxy",
            Some(Exemption::TrustedProxy | Exemption::DeclaredProxy) => return "it is a trusted proxy",
            Some(Exemption::Whitelisted) => return "it is in a whitelist of a rule pack",
            Some(Exemption::Host | Exemption::Pod) | None => {}
        }
        match self.standing {
            Standing::User | Standing::Shared => {
                "it has logged in, so it has a higher limit, and its old passwords are free"
            }
            Standing::Visitor => {
                "it is a known client, so it has a higher limit, and what a foreign page can cause is free"
            }
            Standing::Stranger => "it stayed below the limit",
        }
    }
}

impl fmt::Display for Missed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut rows: Vec<_> =
            self.sources.iter().filter(|(_, source)| source.failures >= LISTED_FROM).collect();
        rows.sort_by_key(|(_, source)| Reverse(source.failures));
        rows.truncate(MAX_ROWS);
        if let Some(width) =
            rows.iter().map(|(address, _)| address.to_string().len().max("SOURCE".len())).max()
        {
            writeln!(
                f,
                "\nThe busiest sources of failures that were not blocked:\n\n{:width$}  FAILURES  WHY NOT",
                "SOURCE"
            )?;
            for (address, source) in rows {
                writeln!(
                    f,
                    "{:width$}  {:8}  {}",
                    address.to_string(),
                    source.failures,
                    source.reason(*address)
                )?;
            }
        }
        if self.shared > 1 {
            writeln!(
                f,
                "\n{} further attempts came through a CDN or from a search engine. To block clients behind a CDN, see docs/reverse-proxies.md.",
                self.shared
            )?;
        }
        Ok(())
    }
}
