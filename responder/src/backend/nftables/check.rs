//! Checks for `netguard-responder preflight` whether nftables can enforce decisions on this host, and whether
//! it does.

use super::{Nftables, kernel, ruleset::RulesetConfig};
use crate::backend::BackendError;
use std::collections::BTreeSet;

/// The result of one check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Finding {
    pub name: &'static str,
    /// The state found, or what is wrong and how to fix it.
    pub state: Result<String, String>,
    /// Whether nothing can be enforced if this check fails.
    pub is_essential: bool,
}

/// Checks everything that the nftables backend needs, without changing anything.
pub async fn check(nftables: &mut Nftables) -> Vec<Finding> {
    let mut findings = Vec::new();
    let mut add =
        |what, essential, state| findings.push(Finding { name: what, is_essential: essential, state });

    let version = nftables.nft.version().await;
    let present = version.is_ok();
    add(
        "nft",
        true,
        version
            .map(|text| String::from_utf8_lossy(&text).trim().to_owned())
            .map_err(|error| error.to_string()),
    );
    add(
        "privileges",
        true,
        match kernel::has_net_admin() {
            Ok(true) => Ok("CAP_NET_ADMIN".to_owned()),
            Ok(false) => Err(BackendError::NotPermitted.to_string()),
            Err(error) => Err(format!("unknown ({error}): mount /proc")),
        },
    );
    if present {
        let config = RulesetConfig { idle_sets: BTreeSet::new(), ..RulesetConfig::default() };
        let takes = nftables.nft.check(&config.script()).await;
        add(
            "kernel",
            true,
            takes
                .map(|()| "accepts our rules and sets with timeouts".to_owned())
                .map_err(|error| error.to_string()),
        );
        let synproxy = nftables.has_synproxy().await;
        add(
            "synproxy",
            false,
            synproxy.map(|()| "available, for shielded services behind this host".to_owned()),
        );
        add("table inet netguard", false, table_state(nftables));
    }
    add(
        "SYN cookies",
        false,
        kernel::syn_cookies().map(|on| {
            let state = if on { "on" } else { "off: switched on with the first flood filter" };
            format!("{state}, for shielded services of this host")
        }),
    );
    findings
}

fn table_state(nftables: &mut Nftables) -> Result<String, String> {
    if nftables.is_switched_off().map_err(|error| error.to_string())? {
        return Err(BackendError::SwitchedOff.to_string());
    }
    let Some(listing) = nftables.list().map_err(|error| error.to_string())? else {
        return Ok("not created yet: `netguard responder run` creates it".to_owned());
    };
    let config = RulesetConfig {
        throttle_per_minute: listing.throttle_per_minute().unwrap_or(20),
        synproxy: listing.has_chain(&super::UNTRACK_OUTPUT),
        forwards: kernel::forwards(),
        on_demand_sets: listing.on_demand_sets(),
        flood_sets: listing.flood_sets(),
        sharded: listing.sharded_sets(),
        idle_sets: listing.idle_sets(),
        treatment: listing.treatment(),
        ..nftables.config.clone()
    };
    let faults = listing.faults(&config);
    if faults.is_empty() {
        let counters = listing.counters();
        Ok(format!(
            "complete, with all hooks (packets: {} blocked, {} over the rate, {} to shielded services)",
            counters.blocked, counters.throttled, counters.shielded
        ))
    } else {
        Err(format!("{}: a running responder repairs it", faults.join("; ")))
    }
}
