//! The channels through which people are notified.

use crate::{convert, v1};
use schemars::JsonSchema;
use serde::Serialize;

/// A channel, and the alerts that it gets.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Channel {
    pub name: String,
    /// The lowest severity.
    pub severity: String,
    /// Only these kinds. Empty: all.
    pub kinds: Vec<String>,
    /// Only these hosts and groups of hosts. Empty: all.
    pub hosts: Vec<String>,
    /// Only alerts that nobody has acknowledged for this time.
    pub after_seconds: u64,
    /// Who added it in the console or by the API. `None`: it is in the settings of a relay.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub added_by: Option<String>,
    /// Why its latest test failed. `None`: it passed, or there was none lately.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failed_test: Option<String>,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Channels {
    /// In the order in which they take over from a channel that fails.
    pub channels: Vec<Channel>,
    /// The names of added channels that get no alerts yet, since no relay has taken them.
    pub waiting: Vec<String>,
}

impl From<v1::ListChannelsResponse> for Channels {
    fn from(listed: v1::ListChannelsResponse) -> Self {
        let names = listed.added.iter().map(|added| added.name.clone());
        let waiting =
            names.filter(|name| listed.channels.iter().all(|route| route.channel != *name)).collect();
        let channel = |route: v1::AlertRoute| Channel {
            added_by: listed.added.iter().find(|it| it.name == route.channel).map(|it| it.added_by.clone()),
            severity: convert::severity(route.severity())
                .map(|severity| severity.name().to_owned())
                .unwrap_or_default(),
            failed_test: listed.failed_tests.get(&route.channel).cloned(),
            name: route.channel,
            kinds: route.kinds,
            hosts: route.hosts,
            after_seconds: route.after / 1_000_000,
        };
        Self { channels: listed.channels.into_iter().map(channel).collect(), waiting }
    }
}
