//! Keeps connections to other members open.

use super::{address_search::AddressSearch, types::PeerDialer};
use netguard_core::shard::NodeId;
use std::{
    collections::HashMap,
    sync::{Arc, Mutex, PoisonError},
};
use tonic::transport::Channel;

/// What a connection is used for. Raft's messages have their own, so that no stream of evidence delays a heartbeat.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum ChannelUse {
    Raft,
    Requests,
    /// Evidence that its owner does not read fills the window of the whole connection.
    Evidence,
}

/// The channels to other members, one for each use, created when they are first needed.
#[derive(Debug)]
pub(super) struct PeerChannels {
    dialer: Arc<dyn PeerDialer>,
    pub(super) search: AddressSearch,
    /// Bounded by the number of members.
    channels: Mutex<HashMap<(NodeId, ChannelUse), (String, Channel)>>,
}

impl PeerChannels {
    pub(super) fn new(dialer: Arc<dyn PeerDialer>) -> Self {
        Self { dialer, search: AddressSearch::default(), channels: Mutex::default() }
    }

    pub(super) fn channel(&self, node: NodeId, recorded: &str, lane: ChannelUse) -> anyhow::Result<Channel> {
        let address = &self.search.resolve(node, recorded);
        let mut channels = self.channels.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((known, channel)) = channels.get(&(node, lane))
            && known == address
        {
            return Ok(channel.clone());
        }
        let channel = match lane {
            ChannelUse::Raft => self.dialer.dial_for_raft(node, address)?,
            ChannelUse::Requests | ChannelUse::Evidence => self.dialer.dial(node, address)?,
        };
        channels.insert((node, lane), (address.to_owned(), channel.clone()));
        Ok(channel)
    }

    /// Opens a channel that is not kept.
    pub(super) fn dial(&self, node: NodeId, address: &str) -> anyhow::Result<Channel> {
        self.dialer.dial(node, address)
    }

    /// Drops all channels, because this node has a new identity. Calls in progress go on.
    pub(super) fn drop_all(&self) {
        self.channels.lock().unwrap_or_else(PoisonError::into_inner).clear();
    }

    /// Drops the channels to a member, so that the next call connects again: the old connection may hang or have an
    /// identity that has expired.
    pub(super) fn drop_channels(&self, node: NodeId) {
        let mut channels = self.channels.lock().unwrap_or_else(PoisonError::into_inner);
        channels.retain(|(known, _), _| *known != node);
    }
}
