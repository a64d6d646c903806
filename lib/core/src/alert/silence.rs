use super::{Alert, Concern};
use crate::{net::Prefix, time::Timestamp};
use rpds::RedBlackTreeMapSync;
use serde::{Deserialize, Serialize};
use std::{fmt, time::Duration};

/// Most silences at the same time.
pub const MAX_SILENCES: usize = 1_000;
/// The longest silence.
pub const MAX_SILENCE: Duration = Duration::from_secs(30 * 86_400);

/// The number of a silence.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct SilenceId(pub u64);

impl fmt::Display for SilenceId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Selects the alerts that match all given fields.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SilenceMatch {
    pub kind: Option<String>,
    /// All attackers are within this prefix.
    pub source: Option<Prefix>,
    /// A host, or a group of hosts.
    pub host: Option<String>,
}

/// Selects alerts that are recorded, but of which people are not notified.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Silence {
    pub id: SilenceId,
    pub matches: SilenceMatch,
    pub reason: String,
    pub by: String,
    pub at: Timestamp,
    pub until: Timestamp,
}

/// All silences of a cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Silences {
    pub by_id: RedBlackTreeMapSync<SilenceId, Silence>,
    pub made_so_far: u64,
}

impl SilenceMatch {
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.kind.is_none() && self.source.is_none() && self.host.is_none()
    }

    fn selects(&self, kind: &str, concern: &Concern) -> bool {
        self.kind.as_ref().is_none_or(|own| own == kind)
            && self.host.as_ref().is_none_or(|own| concern.is_within(own))
    }
}

impl fmt::Display for SilenceMatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = self.kind.as_ref().map(|kind| format!("kind {kind}"));
        let source = self.source.map(|source| format!("source {source}"));
        let host = self.host.as_ref().map(|host| format!("host {host}"));
        let given: Vec<String> = [kind, source, host].into_iter().flatten().collect();
        f.write_str(&given.join(", "))
    }
}

impl Silences {
    /// Iterates over the current silences, oldest first.
    pub fn current(&self, now: Timestamp) -> impl Iterator<Item = &Silence> {
        self.by_id.values().filter(move |silence| now < silence.until)
    }

    /// Returns the silence that hides an alert now, if there is one. A silence for some sources hides only their
    /// part, see `hides_sources`.
    #[must_use]
    pub fn hiding(&self, alert: &Alert, now: Timestamp) -> Option<&Silence> {
        self.current(now).find(|silence| {
            silence.matches.source.is_none() && silence.matches.selects(&alert.kind, &alert.concern)
        })
    }

    /// Returns whether a silence hides the actions of these attackers.
    pub(super) fn hides_sources(
        &self,
        kind: &str,
        concern: &Concern,
        sources: &[Prefix],
        now: Timestamp,
    ) -> bool {
        !sources.is_empty()
            && self.current(now).any(|silence| {
                let within = |wide: Prefix| sources.iter().all(|source| is_part_of(source, &wide));
                silence.matches.source.is_some_and(within) && silence.matches.selects(kind, concern)
            })
    }

    /// Adds a silence. Returns `None` if there are [`MAX_SILENCES`].
    pub fn add(
        &mut self,
        matches: SilenceMatch,
        reason: &str,
        by: &str,
        now: Timestamp,
        until: Timestamp,
    ) -> Option<SilenceId> {
        let over: Vec<SilenceId> =
            self.by_id.values().filter(|silence| silence.until <= now).map(|silence| silence.id).collect();
        for id in over {
            self.by_id.remove_mut(&id);
        }
        if self.by_id.size() >= MAX_SILENCES {
            return None;
        }
        self.made_so_far += 1;
        let id = SilenceId(self.made_so_far);
        let silence = Silence { id, matches, reason: reason.to_owned(), by: by.to_owned(), at: now, until };
        self.by_id.insert_mut(id, silence);
        Some(id)
    }

    /// Ends a silence. Returns whether there was one.
    pub fn remove(&mut self, id: SilenceId, now: Timestamp) -> bool {
        let is_current = self.by_id.get(&id).is_some_and(|silence| now < silence.until);
        self.by_id.remove_mut(&id) && is_current
    }

    /// Changes every silence, for example after the clock was set.
    pub fn update_all(&mut self, change: impl Fn(&mut Silence)) {
        let ids: Vec<SilenceId> = self.by_id.keys().copied().collect();
        for id in ids {
            if let Some(silence) = self.by_id.get_mut(&id) {
                change(silence);
            }
        }
    }
}

impl FromIterator<Silence> for Silences {
    fn from_iter<Items: IntoIterator<Item = Silence>>(items: Items) -> Self {
        let by_id: RedBlackTreeMapSync<_, _> =
            items.into_iter().map(|silence| (silence.id, silence)).collect();
        let made_so_far = by_id.last().map_or(0, |(id, _)| id.0);
        Self { by_id, made_so_far }
    }
}

fn is_part_of(part: &Prefix, whole: &Prefix) -> bool {
    whole.prefix_len() <= part.prefix_len() && whole.contains(part.address())
}
