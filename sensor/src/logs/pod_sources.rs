//! What the sources in the log of a pod have been, which shows whether its attackers can be blocked.

use super::Witness;
use netguard_core::time::Timestamp;
use netguard_proto::convert::MAX_CLIENT_PORTS;
use std::{collections::BTreeSet, net::IpAddr, time::Duration};

/// Time within which the packets of a request are processed after its line.
const PACKETS_WITHIN: Duration = Duration::from_secs(1);

/// The times are those of the latest lines.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct PodSources {
    /// A request or a login.
    pub(super) request_at: Option<Timestamp>,
    /// Any other line, such as one in an unknown format, or about a failed handshake.
    pub(super) message_at: Option<Timestamp>,
    /// A source that may be a node, a balancer or a pod.
    pub(super) inside_at: Option<Timestamp>,
    /// A listed proxy that names no client, and a client that one names.
    pub(super) proxy_at: Option<Timestamp>,
    pub(super) proxied_at: Option<Timestamp>,
    /// A source that the server may have logged in the place of a listed proxy, until [`Self::settle`] decides.
    pub(super) replaced: Option<(IpAddr, Timestamp)>,
    /// The ports of this host through which the named clients have connected.
    pub(super) client_ports: BTreeSet<u16>,
    /// The remedy if a client can have chosen the source of the latest request.
    pub(super) forgeable: Option<&'static str>,
}

impl PodSources {
    /// Counts the replaced source as a client of a proxy once packets have had time to show that it came directly.
    pub(super) fn settle(&mut self, witness: &Witness, now: Timestamp) {
        if let Some((source, at)) = self.replaced.take_if(|(_, at)| now.since(*at) >= PACKETS_WITHIN)
            && !witness.may_be_direct(source, now)
        {
            self.proxied_at = self.proxied_at.max(Some(at));
        }
    }

    pub(super) fn add_client(&mut self, port: u16) {
        if self.client_ports.len() < MAX_CLIENT_PORTS {
            self.client_ports.insert(port);
        }
    }
}
