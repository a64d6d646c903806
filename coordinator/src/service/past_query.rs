//! What reports and lists of the past have in common: the period, the selection, and notes about what is missing.

use super::{
    Service,
    error::ServiceError,
    selected::{parse_category, parse_country, parse_service},
    text::{self, given},
};
use crate::past::PastIntel;
use netguard_cluster::wall_clock::now;
use netguard_core::{kind::Kind, location::Location, plural::counted, time::Timestamp};
use netguard_proto::v1;
use netguard_report::{ImportedList, Index, Omission, Selection};
use std::{io, ops::Range, sync::Arc};

pub(super) const MICROS: u64 = 1_000_000;
/// How far the leader's clock, which gives decisions their times, may be ahead of this coordinator's.
const MAX_CLOCK_AHEAD: u64 = 60 * MICROS;
/// The most gaps that get a note each.
const MAX_NOTED_GAPS: usize = 3;
/// The note for a cluster that is younger than the period.
pub(super) const BEFORE_FIRST_EVENT: &str = "the period begins before the first recorded event";

/// The index at the time of a query.
#[derive(Debug, Clone, Copy)]
pub(super) struct PastView<'a> {
    pub(super) index: &'a Index,
    pub(super) intel: &'a PastIntel,
    /// Whether the history has events that the index does not have yet.
    is_behind: bool,
}

impl Service {
    /// Runs a query when the index has everything that was applied here, or when that takes too long.
    pub(super) async fn query_past<T: Send + 'static>(
        &self,
        query: impl FnOnce(PastView<'_>) -> Result<T, ServiceError> + Send + 'static,
    ) -> Result<T, ServiceError> {
        let is_behind = !self.shared.past.catch_up().await;
        // The semaphore is never closed. The thread has the permit, since it goes on if the caller gives up.
        let permit = Arc::clone(&self.shared.searches).acquire_owned().await.ok();
        let answer = self.shared.past.read(move |index, intel| {
            let _permit = permit;
            query(PastView { index, intel, is_behind })
        });
        answer.await.map_err(|error| ServiceError::internal(error.to_string()))?
    }
}

impl PastView<'_> {
    /// Returns both times of a period.
    pub(super) fn period(&self, period: &v1::Period) -> Result<Range<u64>, ServiceError> {
        let (now, last_at) = (now().as_micros(), self.index.coverage.last_at);
        let until = match period.until {
            0 if last_at < now + MAX_CLOCK_AHEAD => now.max(last_at) + 1,
            0 => now + 1,
            until => until,
        };
        let since = match (period.since, period.seconds) {
            (0, 0) => self.index.coverage.begins_at().unwrap_or(until).min(until - 1),
            (0, seconds) => until.saturating_sub(seconds.saturating_mul(MICROS)).max(1),
            (since, _) => since,
        };
        if since > now + MAX_CLOCK_AHEAD {
            return Err(ServiceError::invalid(format!(
                "the period begins in the future, at {}",
                time(since)
            )));
        }
        if since >= until {
            let (since, until) = (time(since), time(until));
            let text =
                format!("a period has to begin before it ends, and this one is from {since} to {until}");
            return Err(ServiceError::invalid(text));
        }
        Ok(since..until)
    }

    /// Returns whether all events of a period are counted.
    pub(super) fn covers(&self, period: &Range<u64>) -> bool {
        self.index.covers(period) && !self.has_not_reached(period)
    }

    fn has_not_reached(&self, period: &Range<u64>) -> bool {
        self.is_behind && self.index.coverage.last_at < period.end
    }

    /// Describes what an answer about a period lacks.
    pub(super) fn notes(&self, period: &Range<u64>) -> Vec<String> {
        let (mut notes, mut gaps) = (Vec::new(), Vec::new());
        if self.has_not_reached(period) {
            notes.push("the coordinator is still counting its history, so the newest events are missing: try again shortly".to_owned());
        }
        for omission in self.index.omissions(period) {
            match omission {
                Omission::Before(at) => {
                    notes.push(format!("the history begins at {}: earlier events are not stored", time(at)));
                }
                Omission::NoRoomBefore(at) => notes.push(format!(
                    "events before {} are not counted, because the coordinator has no disk space for them: free some, and restart it",
                    time(at)
                )),
                Omission::Gap(gap) => gaps.push(gap),
                Omission::Names => notes.push(
                    "there are too many different hosts, services or detections, so the newest ones count only in the totals".to_owned(),
                ),
            }
        }
        let is_younger = self.index.coverage.first_at.is_none_or(|first| period.start < first);
        if is_younger && notes.is_empty() {
            notes.push(BEFORE_FIRST_EVENT.to_owned());
        }
        let earlier = gaps.len().saturating_sub(MAX_NOTED_GAPS);
        notes.extend(gaps.iter().skip(earlier).map(|gap| {
            format!(
                "events between {} and {} are missing, so counts may be too low",
                time(gap.start),
                time(gap.end)
            )
        }));
        if earlier > 0 {
            notes.push(format!("the period has {} before these", counted(earlier, "more gap")));
        }
        notes
    }
}

pub(super) fn time(micros: u64) -> String {
    text::format_time(Timestamp::from_micros(micros))
}

pub(super) fn unreadable(error: &io::Error) -> ServiceError {
    ServiceError::internal(format!(
        "cannot read the index of the history ({error}): check the disk of the coordinator"
    ))
}

/// Errors: a value is not valid.
pub(super) fn selection(only: Option<v1::Selection>) -> Result<Selection, ServiceError> {
    let only = only.unwrap_or_default();
    if !only.kind.is_empty() && !Kind::is_name(&only.kind) {
        let kind = text::escape_input(&only.kind);
        return Err(ServiceError::invalid(format!("`{kind}` is not a detection, such as `port_scan`")));
    }
    Ok(Selection {
        source: given(only.source).map(|source| text::parse_prefix(&source)).transpose()?,
        kinds: given(only.kind).into_iter().collect(),
        hosts: given(only.host).into_iter().collect(),
        category: parse_category(&only.category)?,
        country: parse_country(&only.country)?,
        asn: (only.asn != 0).then_some(only.asn),
        service: parse_service(&only.service),
        without_simulated: only.simulated == Some(false),
        without_enforced: only.simulated == Some(true),
        ..Selection::default()
    })
}

pub(super) fn write_location(location: Location) -> Option<v1::Location> {
    (!location.is_empty()).then(|| location.into())
}

pub(super) fn write_lists(lists: Vec<ImportedList>) -> Vec<v1::ImportedList> {
    let lists = lists.into_iter();
    lists
        .map(|ImportedList { name, actor, at, decisions }| v1::ImportedList { name, actor, at, decisions })
        .collect()
}
