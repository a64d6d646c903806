//! Access rules in a chain of the table `mangle`, which comes after connection tracking and before DNAT.
//!
//! Each replacement fills sets with new names, so that the rules and all their addresses change in one step.

use super::{
    Iptables,
    ipset::SetOptions,
    netlink_error,
    prerequisites::{RELEASE_TIMEOUT, destroy_when_unused},
    rules::Table,
    saved_table::{SavedRule, parse_rule},
    sets::{Family, NewElement},
    tables::{LISTED_SETS, Tables},
};
use crate::backend::BackendError;
use netguard_access::PortRule;
use netguard_core::{plan::Element, policy::PortRange};
use std::time::Instant;

const CHAIN: &str = "NETGUARD-ACCESS";
pub(super) const SET_PREFIX: &str = "netguard-access";
/// With this timeout, ipset keeps an element for ever.
const NO_TIMEOUT: u32 = 0;

impl Iptables {
    pub(in crate::backend) async fn replace_access(
        &mut self,
        rules: &[PortRule],
    ) -> Result<(), BackendError> {
        let former = self.access_sets()?;
        if rules.is_empty() && former.is_empty() {
            return Ok(());
        }
        let written = self.write_access(rules).await;
        let unused = if written.is_ok() { former } else { self.access_sets()? };
        let _no_listing = LISTED_SETS.write().await;
        let deadline = Instant::now() + RELEASE_TIMEOUT;
        for name in unused {
            self.contents()?.ipset.empty(&name).map_err(netlink_error)?;
            // An empty set refuses nobody, and the next replacement removes it.
            let _ = destroy_when_unused(self.contents()?, &name, deadline).await;
        }
        written
    }

    fn access_sets(&mut self) -> Result<Vec<String>, BackendError> {
        Ok(self
            .contents()?
            .ipset
            .names()
            .map_err(netlink_error)?
            .into_iter()
            .filter(|name| name.starts_with(SET_PREFIX))
            .collect())
    }

    async fn write_access(&mut self, rules: &[PortRule]) -> Result<(), BackendError> {
        let (tables, generation) = (self.tables().await?, rand::random::<u32>());
        for family in Tables::ip_versions() {
            let mut script = format!("*mangle\n:{CHAIN} - [0:0]\n");
            for (number, rule) in rules.iter().enumerate() {
                let set = format!("{SET_PREFIX}{}-{number}-{generation:x}", family.digit());
                self.fill_access_set(&set, rule, family).await?;
                for PortRange { is_udp, first, last } in &rule.ports {
                    let opening = if *is_udp {
                        "udp -m conntrack --ctstate NEW"
                    } else {
                        "tcp --tcp-flags SYN,ACK SYN"
                    };
                    let (name, target) = (&rule.name, if rule.drops { "-j DROP" } else { "" });
                    script += &format!(
                        "-A {CHAIN} ! -i lo -p {opening} --dport {first}:{last} -m set --match-set {set} src -m addrtype --dst-type LOCAL -m comment --comment {name} {target}\n"
                    );
                }
            }
            script += &format!("-D PREROUTING -j {CHAIN}\n").repeat(read_chain(tables, family).await?.0);
            script += &if rules.is_empty() {
                format!("-X {CHAIN}\nCOMMIT\n")
            } else {
                format!("-I PREROUTING 1 -j {CHAIN}\nCOMMIT\n")
            };
            tables.restore(family, &script).await?;
        }
        Ok(())
    }

    async fn fill_access_set(
        &mut self,
        name: &str,
        rule: &PortRule,
        family: Family,
    ) -> Result<(), BackendError> {
        let prefixes = || rule.sources.prefixes().filter(move |it| Family::of(it.is_ipv4()) == family);
        let size = u32::try_from(prefixes().count()).unwrap_or(u32::MAX).max(1_024);
        let options = SetOptions {
            kind: "hash:net",
            family,
            timeout: NO_TIMEOUT,
            counters: false,
            max_elements: size,
            hash_size: size / 2,
            netmask: None,
        };
        self.contents()?.ipset.create(name, &options).map_err(netlink_error)?;
        for some in prefixes().collect::<Vec<_>>().chunks(1_024) {
            let elements: Vec<_> = some
                .iter()
                .map(|it| NewElement { element: Element::block(*it), timeout: NO_TIMEOUT, stopped: None })
                .collect();
            self.contents()?.ipset.add(name, &elements).map_err(netlink_error)?;
            // Decisions do not wait for a whole country.
            tokio::task::yield_now().await;
        }
        Ok(())
    }

    pub(in crate::backend) async fn read_access(
        &mut self,
        rules: &[PortRule],
    ) -> Result<Option<Vec<u64>>, BackendError> {
        let (tables, mut matched) = (self.tables().await?, vec![0; rules.len()]);
        for family in Tables::ip_versions() {
            let (1.., lines) = read_chain(tables, family).await? else { return Ok(None) };
            let mut rest = lines.as_slice();
            for (rule, sum) in rules.iter().zip(&mut matched) {
                let Some(own) = rest.split_off(..rule.ports.len()) else { return Ok(None) };
                *sum += own.iter().map(|line| line.packets).sum::<u64>();
                let Some(set) = own
                    .iter()
                    .flat_map(|line| line.text.split(' '))
                    .find(|word| word.starts_with(SET_PREFIX))
                else {
                    return Ok(None);
                };
                let is_filled = self
                    .contents()?
                    .ipset
                    .read_header(set)
                    .map_err(netlink_error)?
                    .is_some_and(|it| it.count > 0);
                if !is_filled && rule.sources.ranges().any(|(first, _)| Family::of(first.is_ipv4()) == family)
                {
                    return Ok(None);
                }
            }
        }
        Ok(Some(matched))
    }
}

/// Returns the number of jumps to the chain, and its rules.
async fn read_chain(tables: Tables, family: Family) -> Result<(usize, Vec<SavedRule>), BackendError> {
    let listing = tables.listing(family, Some(Table::Mangle)).await?;
    let rules = || listing.lines().filter_map(parse_rule);
    let jumps = rules().filter(|(chain, rule)| *chain == "PREROUTING" && rule.target == CHAIN).count();
    Ok((jumps, rules().filter(|(chain, _)| *chain == CHAIN).map(|(_, rule)| rule).collect()))
}
