//! The cluster's decisions about sources.

use crate::fleet::admin_client::AdminClient;
use netguard_core::net::Prefix;
use netguard_proto::v1;
use std::net::Ipv4Addr;

/// Returns the source that a decision is about, or `None` if it is about a service.
pub(crate) fn source_of(decision: &v1::Decision) -> Option<Prefix> {
    match decision.target.clone()?.of? {
        v1::target::Of::Source(prefix) => Prefix::try_from(prefix).ok(),
        _ => None,
    }
}

/// Returns all decisions about sources, simulated ones included, each with its source.
pub(crate) async fn about_sources(admin: &AdminClient) -> anyhow::Result<Vec<(Prefix, v1::Decision)>> {
    let decisions = admin.decisions().await?;
    Ok(decisions.into_iter().filter_map(|decision| Some((source_of(&decision)?, decision))).collect())
}

/// Returns descriptions of decisions about other sources than the attackers.
pub(crate) fn about_others(decisions: &[(Prefix, v1::Decision)], attackers: &[Ipv4Addr]) -> Vec<String> {
    let is_attacker =
        |source: &Prefix| attackers.iter().any(|attacker| *source == Prefix::host((*attacker).into()));
    decisions
        .iter()
        .filter(|(source, _)| !is_attacker(source))
        .map(|(source, decision)| {
            format!("{source} attacked nobody, but there is a decision: {}", decision.reason)
        })
        .collect()
}
