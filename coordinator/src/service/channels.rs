//! Adds, removes and tests the channels for alerts.

use super::{
    Service,
    alerts::has_host,
    error::ServiceError,
    writer::{ChangeContext, Written},
};
use crate::{caller::Caller, single_host};
use netguard_cluster::wall_clock::now;
use netguard_core::alert::AddedChannel;
use netguard_ledger::{Command, Ledger, Outcome, RelayAction};
use netguard_proto::v1::{self, FleetChannels, SetChannelRequest};
use std::time::Duration;
use tokio::time::timeout;

/// Time in which a relay takes the lease for a first channel. It reads the channels every 5 s.
const LEASE_WITHIN: Duration = Duration::from_secs(9);

impl Service {
    /// Returns the channels of the relay that sends, or that sent last, and the added ones.
    pub(crate) async fn list_channels(
        &self,
        _: &Caller,
        _: v1::ListChannelsRequest,
    ) -> Result<v1::ListChannelsResponse, ServiceError> {
        let ledger = self.ledger();
        let added = ledger.added_channels().map(|channel| v1::AddedChannel {
            name: channel.settings.name.clone(),
            to: channel.settings.kind.name().to_owned(),
            added_by: channel.added_by.clone(),
        });
        // A single host keeps the routes of its earlier settings.
        let routes = ledger.alert_routes().iter().filter(|_| self.may_have_relay());
        let failed = ledger.alert_routes().iter().filter_map(|route| {
            Some((route.channel.clone(), failed_test(&ledger, &route.channel)?.to_owned()))
        });
        Ok(v1::ListChannelsResponse {
            channels: routes.map(Into::into).collect(),
            added: added.collect(),
            failed_tests: failed.collect(),
        })
    }

    /// Returns the added channels with their credentials, for a relay.
    pub(crate) fn added_channels(&self) -> FleetChannels {
        let ledger = self.ledger();
        FleetChannels {
            added: ledger.added_channels().map(|channel| channel.settings.clone().into()).collect(),
            added_version: ledger.added_channels().map(|channel| channel.version).max().unwrap_or_default(),
            ..FleetChannels::default()
        }
    }

    pub(crate) async fn set_channel(
        &self,
        by: ChangeContext,
        request: SetChannelRequest,
    ) -> Result<Written, ServiceError> {
        let channel = AddedChannel::try_from(request)?;
        let name = channel.name.clone();
        if self.is_in_settings(&name) {
            let text = format!("the setting `alerts` has a channel {name} already: choose another name");
            return Err(ServiceError::precondition(text));
        }
        let describe = |outcome: &Outcome| match outcome {
            Outcome::Unchanged => format!("the channel {name} has these settings already"),
            _ => {
                format!("the channel {name} is stored: `netguard alerts test {name}` sends it a test message")
            }
        };
        self.writer("channel.set", by)
            .commit_and_describe(Command::ChannelSet(Box::new(channel)), describe)
            .await
    }

    pub(crate) async fn remove_channel(
        &self,
        by: ChangeContext,
        request: v1::RemoveChannelRequest,
    ) -> Result<Written, ServiceError> {
        let name = request.name.to_lowercase();
        let shown = super::text::escape_input(&name);
        if self.is_in_settings(&name) {
            let text = format!(
                "the channel {shown} is in the setting `alerts`: delete it there, and restart netguard"
            );
            return Err(ServiceError::precondition(text));
        }
        if self.ledger().added_channel(&name).is_none() {
            return Err(ServiceError::not_found(format!(
                "there is no channel {shown}: see `netguard alerts channels`"
            )));
        }
        let describe = |_: &Outcome| format!("the channel {shown} is removed");
        self.writer("channel.remove", by).commit_and_describe(Command::ChannelRemove { name }, describe).await
    }

    /// Makes the relay send a marked message to a channel, and returns the channel's answer.
    pub(crate) async fn test_channel(
        &self,
        by: ChangeContext,
        request: v1::TestChannelRequest,
    ) -> Result<Written, ServiceError> {
        let v1::TestChannelRequest { name } = request;
        if self.ledger().added_channel(&name).is_some() {
            let mut applied = self.shared.consensus.applied();
            let leased = async {
                while self.ledger().relay().lease(now()).is_none() && applied.changed().await.is_ok() {}
            };
            // Without a lease, the request is refused with its remedy.
            let _ = timeout(LEASE_WITHIN, leased).await;
        }
        let mut written = self.request_of_relay(by, name.clone(), RelayAction::TestChannel).await?;
        let ledger = self.ledger();
        let routes = ledger.alert_routes().iter().filter(|route| route.channel == name);
        for host in routes.flat_map(|route| &route.hosts) {
            if !has_host(&ledger, &single_host::resolve(&ledger, host.clone())) {
                let warning =
                    format!("; warning: no enrolled host or group has the name `{host}` in its `hosts`");
                written.outcome.push_str(&warning);
            }
        }
        Ok(written)
    }

    fn is_in_settings(&self, name: &str) -> bool {
        let ledger = self.ledger();
        self.may_have_relay()
            && ledger.added_channel(name).is_none()
            && ledger.alert_routes().iter().any(|route| route.channel == name)
    }

    fn may_have_relay(&self) -> bool {
        self.shared.pipeline.agents().components().may_have_relay()
    }
}

/// Returns why the latest test of a channel has failed, unless an alert has reached the channel since.
fn failed_test<'a>(ledger: &'a Ledger, channel: &str) -> Option<&'a str> {
    let answer = ledger.relay().latest_test(channel).filter(|answer| answer.has_failed)?;
    let messages = ledger.sent_messages().messages().filter(|(to, ..)| *to == channel);
    let mut deliveries = messages.filter_map(|(.., message)| message.delivery);
    deliveries.all(|delivery| delivery.at < answer.at).then_some(answer.text.as_str())
}
