//! The owners of signs: which calls a responder watches, and which programs it has found.

use crate::{DAY, LISTED_FOR, Report, Suspect, Suspects};
use netguard_core::{
    decision::Detection,
    sign::{Owner, Sign, SignKind, Watch},
    time::Timestamp,
};
use serde::Serialize;
use std::{collections::BTreeSet, net::IpAddr, time::Duration};

/// The most callers of a host, and of one peer.
const MAX_CALLERS: usize = 48;
const MAX_OWNERS: usize = 6;
/// A responder reports a caller every five minutes. Earlier repetitions are not stored.
const MIN_REPEAT: Duration = Duration::from_secs(240);
/// A caller of many peers is the owner of a sign that follows within two of its reports.
const ACTIVE_FOR: Duration = Duration::from_secs(720);
/// A sensor reports such a sign once an hour, so a caller that first appears within this time has continued it.
const CONTINUED_WITHIN: Duration = Duration::from_secs(4_200);
/// Long enough for the next run of a nightly job.
const WATCHED_FOR: Duration = Duration::from_secs(2 * 86_400);

/// A local program that has made watched calls.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Caller {
    /// The named peer, or the watch of a sign with many peers.
    pub called: String,
    pub owner: Owner,
    pub first_at: Timestamp,
    pub last_at: Timestamp,
}

/// The findings of a responder.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct CallerReport {
    pub host: String,
    /// Each watch as text, with one of its callers.
    pub callers: Vec<(String, Owner)>,
    /// Why it cannot watch, or empty.
    pub problem: String,
}

fn called_in(sign: &Sign) -> String {
    Watch::of(sign).filter(Watch::has_many_peers).map_or_else(|| sign.named_peer(), |watch| watch.to_string())
}

impl Suspect {
    pub(crate) fn callers_of(&self, sign: &Sign) -> impl Iterator<Item = &Caller> {
        let called = called_in(sign);
        self.callers.iter().filter(move |caller| caller.called == called)
    }

    pub(crate) fn owners_of(&self, sign: &Sign) -> Vec<Owner> {
        let is_timely = |caller: &Caller| {
            sign.last_at.since(caller.last_at) <= ACTIVE_FOR && caller.first_at <= sign.last_at
        };
        // Each scan has a sign of its own, so a later caller does not inherit one whose owner is known.
        let is_closed = sign.kind == SignKind::Scan && self.callers_of(sign).any(is_timely);
        let continued_within = if is_closed { Duration::ZERO } else { CONTINUED_WITHIN };
        let was_active = |caller: &&Caller| {
            !sign.peer.is_empty()
                || sign.last_at.since(caller.last_at) <= ACTIVE_FOR
                    && caller.first_at.since(sign.last_at) <= continued_within
        };
        let mut owners: Vec<_> =
            self.callers_of(sign).filter(was_active).map(|it| it.owner.clone()).collect();
        // Sensor and responder can have different names for one unit, or none.
        if let Some(seen) = Owner::of_sensor(&sign.owner) {
            match owners.iter_mut().find(|it| it.user == seen.user) {
                Some(known) if known.unit.is_empty() => known.unit = seen.unit,
                Some(_) => {}
                None => owners.push(seen),
            }
        }
        owners
    }

    /// Whether a caller of the sign's peer was found twice, the last time today. A single call may be an admin's test.
    fn knows_caller(&self, sign: &Sign, now: Timestamp) -> bool {
        !sign.peer.is_empty()
            && self.callers_of(sign).any(|it| it.last_at > it.first_at && now.since(it.last_at) < DAY)
    }

    fn add_caller(&mut self, called: String, owner: &Owner, now: Timestamp) {
        // The unit of a short job can be gone before the responder reads its name.
        let is_same = |known: &Owner| {
            known.is_same(owner)
                || known.user == owner.user && (known.unit.is_empty() || owner.unit.is_empty())
        };
        if let Some(known) = self.callers.iter_mut().find(|it| it.called == called && is_same(&it.owner)) {
            if known.owner.unit.is_empty() {
                known.owner.unit.clone_from(&owner.unit);
            }
            let is_due = now.since(known.last_at) >= MIN_REPEAT;
            if is_due {
                known.last_at = now;
            }
            if !owner.program.is_empty() && (is_due || known.owner.program.is_empty()) {
                known.owner.program.clone_from(&owner.program);
            }
            return;
        }
        let is_crowded = self.callers.iter().filter(|it| it.called == called).count() >= MAX_OWNERS;
        if is_crowded || self.callers.len() >= MAX_CALLERS {
            let rivals = self.callers.iter().enumerate().filter(|(_, it)| !is_crowded || it.called == called);
            let idle = rivals.filter(|(_, it)| now.since(it.last_at) > ACTIVE_FOR);
            let Some((oldest, _)) = idle.min_by_key(|(_, it)| it.last_at) else { return };
            self.callers.remove(oldest);
        }
        self.callers.push(Caller { called, owner: owner.clone(), first_at: now, last_at: now });
    }
}

impl Suspects {
    /// Returns the calls whose owners the responder of a host has to find.
    #[must_use]
    pub fn watches(&self, host: &str, now: Timestamp) -> BTreeSet<Watch> {
        // A mark with an owner needs the owner before the sign, or the alert would open first.
        let marked =
            SignKind::ALL.iter().filter(|kind| self.expected_owners(host, kind.name()).next().is_some());
        let mut watches: BTreeSet<_> = marked.copied().filter_map(Watch::of_kind).collect();
        let Some(suspect) = self.hosts.get(host) else { return watches };
        let is_wanted = |sign: &&Sign| {
            let lacks_owner = now.since(sign.last_at) < WATCHED_FOR && !suspect.knows_caller(sign, now);
            !self.is_expected_of_all(host, suspect, sign)
                && (lacks_owner || !self.owners_expected_for(host, sign).is_empty())
        };
        watches.extend(suspect.signs.iter().filter(is_wanted).filter_map(Watch::of));
        watches
    }

    /// Returns a host with the callers of a report, unless they change nothing.
    #[must_use]
    pub fn with_callers(&self, report: &CallerReport, now: Timestamp) -> Option<Suspect> {
        let watches = self.watches(&report.host, now);
        let before = self.hosts.get(&report.host).cloned().unwrap_or_default();
        let mut suspect = before.clone();
        suspect.callers.retain(|caller| now.since(caller.last_at) < LISTED_FOR);
        for (text, owner) in &report.callers {
            let Some(watch) = Watch::parse(text).filter(|watch| watches.contains(watch)) else { continue };
            let sign = before.signs.iter().find(|sign| Watch::of(sign).as_ref() == Some(&watch));
            suspect.add_caller(sign.map_or_else(|| watch.to_string(), called_in), owner, now);
        }
        // A problem ends only with a new caller, so that a responder cannot cause writes without a limit.
        if suspect.callers_problem.is_empty() || suspect.callers != before.callers {
            suspect.callers_problem.clone_from(&report.problem);
        }
        (suspect != before && !watches.is_empty()).then_some(suspect)
    }

    /// Adds the findings of the responder at `address`. Returns a detection if people should learn of them.
    pub fn add_callers(
        &mut self,
        report: &CallerReport,
        address: IpAddr,
        now: Timestamp,
    ) -> Option<Detection> {
        let suspect = self.with_callers(report, now)?;
        let before = self.rank(&report.host, now);
        self.make_space(&report.host, now, Sign::points);
        self.hosts.insert_mut(report.host.clone(), suspect);
        let origin =
            Report { sensor: report.host.clone(), address, signs: Vec::new(), sensors: self.sensors };
        self.detect(&before, &origin, now)
    }
}
