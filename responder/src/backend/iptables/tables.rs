//! Runs the programs that read and write whole tables, for the iptables variant and the IP versions of this
//! host.

use super::{
    rules::{RulesetConfig, Table},
    saved_table::SavedTable,
    sets::Family,
};
use crate::backend::{BackendError, process::Program};
use std::{
    net::{Ipv6Addr, UdpSocket},
    path::Path,
    sync::OnceLock,
};

const PACKAGE: &str = "iptables";
/// `iptables-save` fails if a set is destroyed after it has read the rules. Access rules are replaced beside surveys, so they
/// hold this for writing while they destroy their former sets.
pub(super) static LISTED_SETS: tokio::sync::RwLock<()> = tokio::sync::RwLock::const_new(());

/// How long iptables waits for another program that holds `/run/xtables.lock`, in seconds. Decisions wait
/// too, and are tried again later.
const LOCK_WAIT_SECONDS: &str = "2";
/// Maximum number of attempts if other programs change the same rules at the same time.
const WRITE_ATTEMPTS: usize = 3;
/// Exists if the kernel supports IPv6, whatever addresses the host has.
const IPV6: &str = "/proc/sys/net/ipv6";

/// The kernel's packet filter that iptables writes to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Variant {
    /// `iptables-legacy`: x_tables.
    Legacy,
    /// `iptables-nft`: nf_tables, in tables of iptables.
    Nft,
}

impl Variant {
    pub(super) const ALL: [Self; 2] = [Self::Legacy, Self::Nft];

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Legacy => "iptables-legacy",
            Self::Nft => "iptables-nft",
        }
    }

    const fn save(self, family: Family) -> &'static str {
        match (self, family) {
            (Self::Legacy, Family::V4) => "iptables-legacy-save",
            (Self::Legacy, Family::V6) => "ip6tables-legacy-save",
            (Self::Nft, Family::V4) => "iptables-nft-save",
            (Self::Nft, Family::V6) => "ip6tables-nft-save",
        }
    }

    const fn restore(self, family: Family) -> &'static str {
        match (self, family) {
            (Self::Legacy, Family::V4) => "iptables-legacy-restore",
            (Self::Legacy, Family::V6) => "ip6tables-legacy-restore",
            (Self::Nft, Family::V4) => "iptables-nft-restore",
            (Self::Nft, Family::V6) => "ip6tables-nft-restore",
        }
    }
}

/// One table for one IP version.
#[derive(Debug)]
pub(super) struct Listing {
    pub family: Family,
    pub table: Table,
    pub saved: SavedTable,
}

/// The tables of one iptables variant.
#[derive(Debug, Clone, Copy)]
pub(super) struct Tables {
    pub variant: Variant,
}

impl Tables {
    /// Detects the variant that this host uses: the one with more rules of other programs. If both have the
    /// same number, the one that `iptables` runs.
    ///
    /// Errors: iptables is not installed.
    pub(super) async fn detect() -> Result<Self, BackendError> {
        let version = Program::new("iptables", PACKAGE).run(&["--version"], "").await?;
        let default = if String::from_utf8_lossy(&version).contains("nf_tables") {
            Variant::Nft
        } else {
            Variant::Legacy
        };
        let mut rules = [0, 0];
        for (count, variant) in rules.iter_mut().zip(Variant::ALL) {
            for family in Self::ip_versions() {
                // A variant that is not installed has no rules.
                if let Ok(listing) = (Self { variant }).listing(family, None).await {
                    *count += Table::ALL
                        .iter()
                        .map(|table| SavedTable::parse(&listing, *table).foreign_rules())
                        .sum::<usize>();
                }
            }
        }
        let [legacy, nft] = rules;
        let variant = match legacy.cmp(&nft) {
            std::cmp::Ordering::Greater => Variant::Legacy,
            std::cmp::Ordering::Less => Variant::Nft,
            std::cmp::Ordering::Equal => default,
        };
        tracing::info!(variant = variant.name(), legacy, nft, "detected the iptables variant of this host");
        Ok(Self { variant })
    }

    /// Returns the IP versions of this host.
    pub(super) fn ip_versions() -> impl Iterator<Item = Family> {
        let ipv6 = has_ipv6();
        Family::ALL.into_iter().filter(move |family| *family == Family::V4 || ipv6)
    }

    pub(super) async fn listing(self, family: Family, table: Option<Table>) -> Result<String, BackendError> {
        let save = Program::new(self.variant.save(family), PACKAGE);
        let mut arguments = vec!["-c"];
        if let Some(table) = table {
            arguments.extend(["-t", table.name()]);
        }
        let _sets_stay = LISTED_SETS.read().await;
        Ok(String::from_utf8_lossy(&save.run(&arguments, "").await?).into_owned())
    }

    /// Reads the tables that have our chains, or only one of them, for all IP versions.
    pub(super) async fn read_all(self, only: Option<Table>) -> Result<Vec<Listing>, BackendError> {
        let mut listings = Vec::new();
        for family in Self::ip_versions() {
            listings.extend(self.read(family, only).await?);
        }
        Ok(listings)
    }

    async fn read(self, family: Family, only: Option<Table>) -> Result<Vec<Listing>, BackendError> {
        let listing = self.listing(family, only).await?;
        Ok(Table::ALL
            .into_iter()
            .filter(|table| only.is_none_or(|only| only == *table))
            .map(|table| Listing { family, table, saved: SavedTable::parse(&listing, table) })
            .collect())
    }

    /// Repairs our chains, each table in one transaction.
    pub(super) async fn write_chains(self, config: &RulesetConfig) -> Result<(), BackendError> {
        self.write_scripts(|saved, table, family| saved.build_script(config, table, family)).await.map(|_| ())
    }

    /// Removes our chains and the jumps to them. Returns whether there were any.
    pub(super) async fn remove_chains(self) -> Result<bool, BackendError> {
        self.write_scripts(|saved, table, _| saved.removal_script(table)).await
    }

    /// Writes the script that `script` returns for each table. Returns whether there was anything to write.
    async fn write_scripts(
        self,
        script: impl Fn(&SavedTable, Table, Family) -> String,
    ) -> Result<bool, BackendError> {
        let mut written = false;
        for family in Self::ip_versions() {
            let mut attempt = 1;
            loop {
                let input: String = self
                    .read(family, None)
                    .await?
                    .iter()
                    .map(|listing| script(&listing.saved, listing.table, family))
                    .collect();
                if input.is_empty() {
                    break;
                }
                match self.restore(family, &input).await {
                    Ok(()) => {
                        written = true;
                        break;
                    }
                    Err(error @ BackendError::Refused { .. }) if attempt < WRITE_ATTEMPTS => {
                        tracing::warn!(
                            %error, attempt,
                            "rules were not written: trying again with the current rules"
                        );
                        attempt += 1;
                    }
                    Err(error) => return Err(error),
                }
            }
        }
        Ok(written)
    }

    pub(super) async fn restore(self, family: Family, text: &str) -> Result<(), BackendError> {
        let restore = Program::new(self.variant.restore(family), PACKAGE);
        restore.run(&["--noflush", "-w", LOCK_WAIT_SECONDS], text).await.map(|_| ())
    }
}

pub(super) fn has_ipv6() -> bool {
    // If `/proc` is hidden, a socket shows whether IPv6 is available.
    static HAS_IPV6_SOCKETS: OnceLock<bool> = OnceLock::new();
    Path::new(IPV6).exists()
        || *HAS_IPV6_SOCKETS.get_or_init(|| UdpSocket::bind((Ipv6Addr::UNSPECIFIED, 0)).is_ok())
}
