//! What the cluster has already, so that a repeated migration changes nothing.

use crate::{
    installation::parse_network,
    plan::{Plan, reason},
};
use netguard_core::policy::Policy;
use serde_json::Value;
use std::collections::BTreeMap;

/// A block that ends up to this number of seconds before a ban is not extended: imports round their durations.
const TOLERANCE_SECONDS: u64 = 5;

/// The JSON of `policy show`, `allowlist list` and `blocklist`. The default stands for a cluster that cannot be queried.
#[derive(Debug, Default)]
pub struct Cluster {
    pub policy: Value,
    pub allowlist: Value,
    pub blocklist: Value,
}

/// Returns the rows of a list, each with the network in one of its fields.
fn rows<'a>(list: &'a Value, field: &'a str) -> impl Iterator<Item = (ipnet::IpNet, &'a Value)> {
    list.as_array()
        .into_iter()
        .flatten()
        .filter_map(move |row| Some((parse_network(row[field].as_str()?)?, row)))
}

impl Cluster {
    pub(crate) fn max_ttl(&self) -> u64 {
        self.policy["policy"]["max_ttl_seconds"].as_u64().unwrap_or(Policy::default().max_ttl_seconds)
    }

    pub(crate) fn ladder(&self) -> Vec<u64> {
        let steps = serde_json::from_value(self.policy["policy"]["ttl_ladder_seconds"].clone());
        steps.unwrap_or(Policy::default().ttl_ladder_seconds)
    }

    pub(crate) fn seconds_of(&self, kind: &str, key: &str) -> Option<u64> {
        self.policy["policy"]["kinds"][kind][key].as_u64()
    }

    /// Removes the entries and bans that are in force, and the bans that the cluster would refuse.
    pub(crate) fn subtract_from(&self, plan: &mut Plan) {
        let entries = || rows(&self.allowlist["entries"], "prefix");
        for (network, _) in
            entries().filter(|(_, row)| row["expires_at_us"] == 0 && row["never_block"] == false)
        {
            plan.allowlist.remove(&network);
        }
        let listed = self.allowlist["entries"].as_array().map(Vec::as_slice).unwrap_or_default();
        plan.allowed_names
            .retain(|name| !listed.iter().any(|row| row["prefix"] == **name && row["expires_at_us"] == 0));
        let allowed: Vec<_> = entries().map(|(network, _)| network).chain(plan.allowlist.clone()).collect();
        let decisions = rows(&self.blocklist["decisions"], "target");
        let blocks: BTreeMap<_, _> = decisions
            .filter(|(_, row)| row["verb"] == "block" && row["simulated"] == false)
            .map(|(source, row)| ((source, row["ports"].as_str().map(str::to_owned)), row))
            .collect();
        // A source that several jails have banned keeps its longest ban.
        plan.bans.sort_by(|one, other| {
            (&one.source, &one.ports, other.ends_at).cmp(&(&other.source, &other.ports, one.ends_at))
        });
        plan.bans.dedup_by(|one, other| one.source == other.source && one.ports == other.ports);
        plan.bans.retain(|ban| {
            let source =
                parse_network(&ban.source).filter(|source| !allowed.iter().any(|it| it.contains(source)));
            let Some(source) = source else {
                let note = format!("the ban of {}: it is in the allowlist, or no IP address", ban.source);
                plan.not_taken.entry(ban.jail.clone()).or_default().push(note);
                return false;
            };
            blocks.get(&(source, ban.ports.clone())).is_none_or(|block| {
                let end = block["expires_at_us"].as_u64().unwrap_or_default() / 1_000_000;
                block["reason"] != reason(ban) && end + TOLERANCE_SECONDS < ban.ends_at
            })
        });
    }
}
