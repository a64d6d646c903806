//! The channels for alerts that people have added, with their credentials. Since version 7.

use super::{Ledger, Outcome, Refusal, context::Context};
use netguard_core::alert::{AddedChannel, BadChannel, MAX_CHANNELS};
use rpds::RedBlackTreeMapSync;

/// The added channels by their names.
pub(crate) type Channels = RedBlackTreeMapSync<String, StoredChannel>;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredChannel {
    pub settings: AddedChannel,
    pub added_by: String,
    /// The log index of its last change, by which a relay shows that it has these settings.
    pub version: u64,
}

impl Ledger {
    pub fn added_channels(&self) -> impl Iterator<Item = &StoredChannel> {
        self.channels.values()
    }

    #[must_use]
    pub fn added_channel(&self, name: &str) -> Option<&StoredChannel> {
        self.channels.get(name)
    }

    pub(super) fn set_channel(
        &mut self,
        context: &Context<'_>,
        settings: &AddedChannel,
    ) -> Result<Outcome, Refusal> {
        let bad =
            |BadChannel { what, takes }| Refusal::BadValue { what: what.to_owned(), takes: takes.to_owned() };
        settings.check().map_err(bad)?;
        let in_files = self.alerts.routes.iter().filter(|route| !self.channels.contains_key(&route.channel));
        match self.channels.get(&settings.name) {
            Some(known) if known.settings == *settings => return Ok(Outcome::Unchanged),
            None if in_files.count() + self.channels.size() >= MAX_CHANNELS => {
                return Err(Refusal::Full {
                    what: "the list of channels".to_owned(),
                    limit: MAX_CHANNELS as u64,
                });
            }
            _ => {}
        }
        let stored = StoredChannel {
            settings: settings.clone(),
            added_by: context.actor.to_string(),
            version: self.log_index,
        };
        self.channels.insert_mut(settings.name.clone(), stored);
        Ok(Outcome::Done)
    }

    /// Also deletes its route and its messages, from which `status` would conclude that a relay is missing.
    pub(super) fn remove_channel(&mut self, name: &str) -> Outcome {
        if !self.channels.remove_mut(name) {
            return Outcome::Unchanged;
        }
        self.alerts.routes.retain(|route| route.channel != name);
        self.alerts.sent.forget_channel(name);
        self.alerts.changes += 1;
        Outcome::Done
    }
}
