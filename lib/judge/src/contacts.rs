//! Reports the contacts of our hosts with what feeds list. They are in no score, so no policy makes a decision of them.

use super::{RecordContext, Warning};
use netguard_core::{decision::Score, kind::Kind, policy::Rule, time::Timestamp};
use std::{collections::BTreeMap, net::IpAddr, time::Duration};

/// How long a contact is remembered: a little less than the hour after which a sensor reports it again.
const KEPT_FOR: Duration = Duration::from_secs(3_500);
/// Number of contacts that are reported for a host in that time. Each is an entry of the replicated log, and its alert
/// is open after the first.
const MAX_CONTACTS: usize = 16;
/// Number of hosts whose contacts are remembered: some hundred bytes each, and at most 9 KiB.
const MAX_HOSTS: usize = 10_240;

/// Returns the address or name in a contact, which sensors write as `ACTION PEER: LISTING`.
pub(super) fn peer_in(contact: &str) -> &str {
    contact.split(": ").next().and_then(|start| start.rsplit(' ').next()).unwrap_or_default()
}

/// The recent contacts of each host, the oldest first.
#[derive(Debug, Default)]
pub(super) struct Contacts(BTreeMap<IpAddr, Vec<(Timestamp, String)>>);

impl Contacts {
    /// Returns a detection for each new contact in a record, and adds those beyond the limits to `dropped`.
    pub(super) fn add(
        &mut self,
        host: IpAddr,
        case: &RecordContext<'_>,
        rule: &Rule,
        dropped: &mut u64,
    ) -> Vec<Warning> {
        let (mut detections, RecordContext { arrival, record, .. }) = (Vec::new(), case);
        if self.0.len() >= MAX_HOSTS && !self.0.contains_key(&host) {
            // At worst, the contacts of that host are reported again.
            self.0.pop_first();
        }
        let known = self.0.entry(host).or_default();
        known.retain(|(at, _)| arrival.now.since(*at) < KEPT_FOR);
        for contact in &record.contacts {
            if known.iter().any(|(_, known)| known == contact) {
                continue;
            }
            if known.len() >= MAX_CONTACTS {
                *dropped += 1;
                continue;
            }
            known.push((arrival.now, contact.clone()));
            let recent = known.iter().filter(|(at, _)| arrival.now.since(*at) <= rule.window).count();
            if recent as u64 >= rule.threshold.min(MAX_CONTACTS as u64) {
                detections.push(Warning {
                    subject: record.subject.clone(),
                    kinds: vec![Kind::Intel],
                    score: Score { total_milli: u64::from(rule.weight) * 1000, parts: Vec::new() },
                    sensors: vec![arrival.sensor.to_owned()],
                    sources: Vec::new(),
                    reason: contact.clone(),
                    trace: arrival.trace.clone(),
                    first_packet_at: record.first_packet,
                    pack_techniques: Vec::new(),
                });
            }
        }
        detections
    }

    /// Iterates over the recent contacts of a host with their ages, the newest first.
    pub(super) fn of(&self, host: IpAddr, now: Timestamp) -> impl Iterator<Item = (Duration, &str)> {
        let known = self.0.get(&host).into_iter().flatten().rev();
        known.map(move |(at, contact)| (now.since(*at), contact.as_str())).filter(|(ago, _)| *ago < KEPT_FOR)
    }

    /// Forgets the hosts without a recent contact.
    pub(super) fn age(&mut self, now: Timestamp) {
        self.0.retain(|_, known| known.last().is_some_and(|(at, _)| now.since(*at) < KEPT_FOR));
    }
}
