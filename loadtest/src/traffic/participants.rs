//! Records which addresses participated in which scenarios, so that a false alarm can name its cause.

use netguard_core::decision::Target;
use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
};

type Scenarios = BTreeSet<&'static str>;

/// The scenarios of each address, separately for clients and servers.
#[derive(Debug, Default)]
pub(crate) struct Participants {
    by_client: BTreeMap<IpAddr, Scenarios>,
    by_server: BTreeMap<IpAddr, Scenarios>,
}

impl Participants {
    pub(crate) fn record(&mut self, scenario: &'static str, client: IpAddr, server: IpAddr) {
        self.by_client.entry(client).or_default().insert(scenario);
        self.by_server.entry(server).or_default().insert(scenario);
    }

    /// Returns the scenarios in which the target of a decision participated.
    pub(crate) fn scenarios_of(&self, target: &Target) -> Vec<&'static str> {
        let scenarios: Scenarios = match target {
            Target::Source(prefix) | Target::SourceAt(_, prefix) => {
                let matching = self.by_client.iter().filter(|(address, _)| prefix.contains(**address));
                matching.flat_map(|(_, scenarios)| scenarios).copied().collect()
            }
            target => target
                .service()
                .and_then(|service| self.by_server.get(&service.address).cloned())
                .unwrap_or_default(),
        };
        scenarios.into_iter().collect()
    }
}
