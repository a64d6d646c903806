use super::{
    Acknowledgement, Alert, AlertChange, AlertEnd, AlertId, AlertNews, Concern, Resolution, Sighting,
    Verdict,
    change::{later_end, merge_names},
};
use crate::time::Timestamp;
use rpds::RedBlackTreeMapSync;

/// Maximum number of stored alerts, open and ended ones together.
pub const MAX_ALERTS: usize = 10_000;

/// All alerts of a cluster. A clone takes constant time.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Alerts {
    pub by_id: RedBlackTreeMapSync<AlertId, Alert>,
    pub made_so_far: u64,
    /// The latest alert about each problem. It is computed again after a restore.
    pub latest: RedBlackTreeMapSync<(String, Concern), AlertId>,
}

/// The alert does not exist, or has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NotOpen;

impl Alerts {
    /// Iterates over the alerts, oldest first.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &Alert> {
        self.by_id.values()
    }

    #[must_use]
    pub fn get(&self, id: AlertId) -> Option<&Alert> {
        self.by_id.get(&id)
    }

    /// Returns the latest alert about a problem.
    #[must_use]
    pub fn about(&self, kind: &str, concern: &Concern) -> Option<&Alert> {
        self.get(*self.latest.get(&(kind.to_owned(), concern.clone()))?)
    }

    /// Applies a change. Returns the alert that was removed because there are too many.
    pub fn record(&mut self, change: &AlertChange, now: Timestamp) -> Option<AlertId> {
        let known = self.about(&change.kind, &change.concern).cloned();
        let open = known.clone().filter(|alert| alert.is_open(now));
        match (&change.news, open) {
            (AlertNews::Over, Some(alert)) => self.put(Alert {
                ended: Some(AlertEnd { at: now, resolved: None }),
                version: alert.version + 1,
                ..alert
            }),
            (AlertNews::Over, None) => {}
            (AlertNews::Seen(seen), Some(alert)) => self.put(merged(alert, seen)),
            // A person resolved this problem, but it still exists.
            (AlertNews::Seen(seen), None)
                if known.as_ref().is_some_and(|alert| is_known_since(alert, seen)) => {}
            (AlertNews::Seen(seen), None) => return self.add(change, seen, now),
        }
        None
    }

    fn add(&mut self, change: &AlertChange, seen: &Sighting, now: Timestamp) -> Option<AlertId> {
        let removed = if self.by_id.size() >= MAX_ALERTS { self.remove_least_important(now) } else { None };
        self.made_so_far += 1;
        let id = AlertId(self.made_so_far);
        self.put(Alert {
            id,
            kind: change.kind.clone(),
            concern: change.concern.clone(),
            severity: seen.severity,
            summary: seen.summary.clone(),
            sources: seen.sources,
            named_sources: seen.named_sources.clone(),
            first_at: seen.first_at,
            last_at: seen.last_at,
            basis: seen.basis,
            ends_at: seen.ends_at,
            version: 1,
            audible_version: u64::from(!seen.is_silenced),
            acknowledged: None,
            ended: None,
        });
        self.latest.insert_mut((change.kind.clone(), change.concern.clone()), id);
        removed
    }

    fn put(&mut self, alert: Alert) {
        self.by_id.insert_mut(alert.id, alert);
    }

    /// Removes an ended alert if there is one, otherwise the oldest one with the lowest severity.
    fn remove_least_important(&mut self, now: Timestamp) -> Option<AlertId> {
        let rank = |alert: &&Alert| (alert.is_open(now), alert.severity, alert.last_at, alert.id);
        let removed = self.iter().min_by_key(rank)?;
        let (id, key) = (removed.id, (removed.kind.clone(), removed.concern.clone()));
        self.by_id.remove_mut(&id);
        if self.latest.get(&key) == Some(&id) {
            self.latest.remove_mut(&key);
        }
        Some(id)
    }

    fn open(&self, id: AlertId, now: Timestamp) -> Result<Alert, NotOpen> {
        self.get(id).filter(|alert| alert.is_open(now)).cloned().ok_or(NotOpen)
    }

    /// Records that a person handles an alert, until a time or until it ends. If the alert is still open at that time,
    /// it counts as changed, so that its channels get it again.
    pub fn acknowledge(
        &mut self,
        id: AlertId,
        by: &str,
        until: Option<Timestamp>,
        now: Timestamp,
    ) -> Result<(), NotOpen> {
        let alert = self.open(id, now)?;
        let acknowledged = Acknowledgement { by: by.to_owned(), at: now, until, severity: alert.severity };
        let (version, audible_version) = match until {
            Some(_) => (alert.version + 1, alert.version + 1),
            None => (alert.version, alert.audible_version),
        };
        self.put(Alert { acknowledged: Some(acknowledged), version, audible_version, ..alert });
        Ok(())
    }

    /// Ends an alert on request of a person.
    pub fn resolve(
        &mut self,
        id: AlertId,
        by: &str,
        verdict: Verdict,
        now: Timestamp,
    ) -> Result<(), NotOpen> {
        let alert = self.open(id, now)?;
        let resolved = Some(Resolution { by: by.to_owned(), verdict });
        let ended = Some(AlertEnd { at: now, resolved });
        self.put(Alert { ended, version: alert.version + 1, ..alert });
        Ok(())
    }

    /// Changes every alert, for example after the clock was set.
    pub fn update_all(&mut self, change: impl Fn(&mut Alert)) {
        let ids: Vec<AlertId> = self.by_id.keys().copied().collect();
        for id in ids {
            if let Some(alert) = self.by_id.get_mut(&id) {
                change(alert);
            }
        }
    }

    /// Computes the fields that are not stored.
    pub fn index(&mut self) {
        let keys = self.by_id.values().map(|alert| ((alert.kind.clone(), alert.concern.clone()), alert.id));
        // Later alerts replace earlier ones.
        self.latest = keys.collect();
    }
}

impl FromIterator<Alert> for Alerts {
    fn from_iter<Items: IntoIterator<Item = Alert>>(items: Items) -> Self {
        let by_id: RedBlackTreeMapSync<_, _> = items.into_iter().map(|alert| (alert.id, alert)).collect();
        let made_so_far = by_id.last().map_or(0, |(id, _)| id.0);
        let mut alerts = Self { by_id, made_so_far, latest: RedBlackTreeMapSync::new_sync() };
        alerts.index();
        alerts
    }
}

/// Returns whether a person resolved the alert after the beginning of the problem that is seen now.
pub(super) fn is_known_since(alert: &Alert, seen: &Sighting) -> bool {
    let end = alert.ended.as_ref().filter(|end| end.resolved.is_some());
    end.is_some_and(|end| seen.first_at <= end.at)
}

/// Returns the alert with the new sighting. It has a new version only if people should be notified of the change.
fn merged(mut alert: Alert, seen: &Sighting) -> Alert {
    let is_worse = seen.severity > alert.severity;
    let has_other_text = seen.sources == 0 && seen.summary != alert.summary;
    if is_worse || seen.new_sources > 0 || has_other_text {
        alert.version += 1;
        if !seen.is_silenced {
            alert.audible_version = alert.version;
        }
    }
    alert.severity = alert.severity.max(seen.severity);
    alert.sources = alert.sources.saturating_add(seen.new_sources);
    merge_names(&mut alert.named_sources, &seen.named_sources);
    alert.summary.clone_from(&seen.summary);
    alert.last_at = alert.last_at.max(seen.last_at);
    alert.ends_at = later_end(alert.ends_at, seen.ends_at);
    alert.basis = seen.basis;
    alert
}
