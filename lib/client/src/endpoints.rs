//! The coordinators that a program can connect to.

use crate::{
    connection::{ClientError, Connector, Lane, connect_with, split_address},
    identity::Identity,
    known_coordinators::KnownCoordinators,
    pacing::{Pacing, SMALL_FLEET},
};
use netguard_proto::COORDINATOR_SERVER_NAME;
use rand::seq::SliceRandom as _;
use std::{net::IpAddr, path::Path};
use tokio::sync::{Semaphore, watch};
use tonic::transport::Channel;

/// Attempts to connect of one process. An agent makes one or two. A simulator of thousands of agents has one processor for
/// all of them, and would otherwise finish no handshake in time.
static ATTEMPTS: Semaphore = Semaphore::const_new(64);

/// The configured coordinators, and those that the cluster has sent since.
#[derive(Debug, Clone)]
pub struct Endpoints {
    /// `host:port`.
    configured: Vec<String>,
    known: KnownCoordinators,
    last: watch::Sender<Option<LastConnection>>,
    source: Option<IpAddr>,
    pub(crate) pacing: Pacing,
}

/// The connection that was opened last, with the serial number of the certificate that it presents.
#[derive(Debug, Clone)]
pub(crate) struct LastConnection {
    pub(crate) serial: String,
    pub(crate) channel: Channel,
}

impl Endpoints {
    /// Creates endpoints that are only the `configured` ones.
    ///
    /// Errors: there is none, or one is not of the form `host:port`.
    pub fn new(configured: Vec<String>) -> Result<Self, ClientError> {
        if configured.is_empty() {
            return Err(ClientError::NoAddress);
        }
        configured.iter().try_for_each(|address| split_address(address).map(|_| ()))?;
        Ok(Self {
            configured,
            known: KnownCoordinators::default(),
            last: watch::Sender::new(None),
            source: None,
            pacing: Pacing::default(),
        })
    }

    /// Adds the coordinators and the size of the fleet that are remembered beside the identity in `directory`.
    #[must_use]
    pub fn remembering(self, directory: &Path) -> Self {
        Self {
            known: KnownCoordinators::beside_identity(directory),
            pacing: Pacing::beside_identity(directory),
            ..self
        }
    }

    /// Sets the local address of its connections.
    #[must_use]
    pub fn with_source(self, source: IpAddr) -> Self {
        Self { source: Some(source), ..self }
    }

    /// Returns endpoints for connections that end after their calls. Others stay open to await a rotation.
    #[must_use]
    pub fn for_short_calls(&self) -> Self {
        Self { last: watch::Sender::new(None), pacing: Pacing::default(), ..self.clone() }
    }

    /// Returns the coordinators that the cluster has sent, to read or to replace them.
    #[must_use]
    pub fn known(&self) -> &KnownCoordinators {
        &self.known
    }

    /// Returns all addresses: the configured ones, then the others that the cluster has sent.
    #[must_use]
    pub fn addresses(&self) -> Vec<String> {
        let known = self.known.addresses().into_iter().filter(|address| !self.configured.contains(address));
        self.configured.iter().cloned().chain(known).collect()
    }

    /// Connects to the first coordinator that answers. It starts at a random one, so that a fleet spreads over them.
    ///
    /// Errors: that of the last attempt, if none answers.
    pub async fn connect(&self, identity: &Identity) -> Result<(String, Channel), ClientError> {
        self.connect_avoiding(identity, None).await
    }

    /// Connects to the first coordinator that answers, and tries `left` after the other configured ones: the
    /// coordinator that was lost, or that sent this agent away.
    ///
    /// Errors: that of the last attempt at a configured coordinator, if none answers.
    pub async fn connect_avoiding(
        &self,
        identity: &Identity,
        left: Option<&str>,
    ) -> Result<(String, Channel), ClientError> {
        self.pacing.set_connecting(true);
        self.pacing.wait().await;
        let connected = Box::pin(self.try_each(identity, left)).await;
        self.pacing.set_connecting(connected.is_err());
        connected.inspect_err(|_| self.pacing.pause())
    }

    pub(crate) async fn try_each(
        &self,
        identity: &Identity,
        left: Option<&str>,
    ) -> Result<(String, Channel), ClientError> {
        let _attempt = ATTEMPTS.acquire().await;
        let lane = if self.pacing.fleet_agents() > SMALL_FLEET { Lane::Quiet } else { Lane::of(identity) };
        let connector = Connector::mutual(identity, COORDINATOR_SERVER_NAME, lane)?.with_source(self.source);
        let mut last = ClientError::NoAddress;
        for address in in_random_order(&self.configured, left) {
            match self.open(&connector, identity, &address).await {
                Ok(channel) => return Ok((address, channel)),
                Err(error) => last = error,
            }
        }
        // Only one of the others, since agents may be unable to reach some of them. That must not delay the next
        // attempt at the configured ones by much.
        let others: Vec<_> = self.addresses().split_off(self.configured.len());
        if let Some(address) = in_random_order(&others, left).into_iter().next()
            && let Ok(channel) = self.open(&connector, identity, &address).await
        {
            tracing::info!(coordinator = %address, "no configured coordinator answers; connected to one that the cluster has sent");
            return Ok((address, channel));
        }
        Err(last)
    }

    /// Returns a receiver of the connections that any clone opens from now on.
    pub(crate) fn connections(&self) -> watch::Receiver<Option<LastConnection>> {
        self.last.subscribe()
    }

    async fn open(
        &self,
        connector: &Connector,
        identity: &Identity,
        address: &str,
    ) -> Result<Channel, ClientError> {
        let channel = connect_with(connector.clone(), address).await?;
        // Without a receiver, the connection is not kept.
        let _ = self
            .last
            .send(Some(LastConnection { serial: identity.serial.clone(), channel: channel.clone() }));
        Ok(channel)
    }
}

/// Returns the addresses in random order, and `left` last.
fn in_random_order(addresses: &[String], left: Option<&str>) -> Vec<String> {
    let mut addresses = addresses.to_vec();
    addresses.shuffle(&mut rand::rng());
    addresses.sort_by_key(|address| Some(address.as_str()) == left);
    addresses
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_coordinator_that_was_left_is_tried_last() {
        let addresses = ["a:1", "b:1", "c:1"].map(str::to_owned);
        for _ in 0..20 {
            assert_eq!(in_random_order(&addresses, Some("b:1")).last().map(String::as_str), Some("b:1"));
        }
        let mut all = in_random_order(&addresses, None);
        all.sort();
        assert_eq!(all, addresses);
    }

    #[test]
    fn the_agents_of_a_lost_coordinator_spread_evenly_over_the_others() {
        let addresses = ["a:1", "b:1", "c:1"].map(str::to_owned);
        let at_first = (0..10_000).filter(|_| in_random_order(&addresses, Some("b:1"))[0] == "a:1").count();
        assert!((4_500..5_500).contains(&at_first), "{at_first}");
    }

    #[test]
    fn sent_addresses_follow_the_configured_ones_and_replace_none() {
        let endpoints = Endpoints::new(vec!["z:1".into(), "a:1".into()]).unwrap();
        endpoints.known().remember(&["b:1".into(), "a:1".into()]);
        assert_eq!(endpoints.addresses(), ["z:1", "a:1", "b:1"]);
        assert!(matches!(Endpoints::new(Vec::new()), Err(ClientError::NoAddress)));
        assert!(matches!(Endpoints::new(vec!["a".into()]), Err(ClientError::Address { .. })));
    }
}
