//! How much an entry counts, by its feed and its age.

use crate::{Day, Exceptions, Indicator, Label, set::Kind};
use netguard_core::feed::{FeedAction, FeedSettings};

const DEFAULT_CONFIDENCE: u8 = 50;
/// The values of MISP's decaying model for network detection, for the objects of MISP, STIX and OTX.
const OBJECT_CONFIDENCE: u8 = 80;
pub const OBJECT_LIFETIME_DAYS: u16 = 120;

/// What applies to all entries of a feed.
#[derive(Debug, Clone, PartialEq)]
pub struct Rating {
    /// That of entries without their own.
    pub confidence: Option<u8>,
    /// In percent.
    pub reliability: u8,
    /// The day from which undated entries decay. `None`: they do not.
    pub undated_seen: Option<Day>,
    pub lifetime_days: Option<u16>,
    /// What an owner has excepted.
    pub exceptions: Exceptions,
}

impl Default for Rating {
    fn default() -> Self {
        Self::of(&FeedSettings::default())
    }
}

impl Rating {
    #[must_use]
    pub fn of(settings: &FeedSettings) -> Self {
        Self {
            confidence: settings.confidence,
            // A list accuses nobody.
            reliability: if settings.action == FeedAction::List { 0 } else { settings.reliability },
            undated_seen: None,
            lifetime_days: settings.lifetime_days,
            exceptions: settings.exceptions.iter().filter_map(|text| Indicator::parse(text)).collect(),
        }
    }

    /// Returns `base · (1 − √(age / lifetime))`, the polynomial decay of MISP, or `None` for an expired entry.
    /// An entry with an end of validity does not decay, unless the feed has a lifetime.
    #[expect(clippy::cast_possible_truncation, reason = "it is between 0 and 100")]
    pub(crate) fn confidence(&self, kind: Kind, label: &Label, today: Day) -> Option<u8> {
        let (usual, lifetime_days) = match kind {
            _ if label.reference.is_some() => (OBJECT_CONFIDENCE, OBJECT_LIFETIME_DAYS),
            Kind::Network => (DEFAULT_CONFIDENCE, 30),
            Kind::Name | Kind::Ja4 => (DEFAULT_CONFIDENCE, 60),
            Kind::Url => (DEFAULT_CONFIDENCE, 7),
        };
        let lifetime_days = f64::from(self.lifetime_days.unwrap_or(lifetime_days).max(1));
        let decays = label.valid_until.is_none() || self.lifetime_days.is_some();
        let age = label
            .last_seen
            .or(self.undated_seen)
            .filter(|_| decays)
            .map_or(0, |seen| today.0.saturating_sub(seen.0));
        let left = (1.0 - (f64::from(age) / lifetime_days).sqrt()).max(0.0);
        let stated = label.confidence.or(self.confidence).unwrap_or(usual).min(100);
        let base = f64::from(stated) * f64::from(self.reliability.min(100)) / 100.0;
        label.valid_until.is_none_or(|last| today <= last).then_some((base * left).round() as u8)
    }
}
