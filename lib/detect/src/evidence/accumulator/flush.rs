//! Returns the collected evidence for the judge: urgent subjects at once, everything else with each regular flush.

use super::*;

impl Accumulator {
    /// Returns the records of all subjects that are urgent.
    pub fn flush_hot(&mut self, now: Timestamp) -> Vec<EvidenceRecord> {
        self.count_services();
        let mut records = Vec::new();
        for subject in std::mem::take(&mut self.hot) {
            let (record, host_record) = match subject {
                Subject::Source(address) => (
                    self.sources
                        .find(&address_to_number(address))
                        .and_then(|slot| self.sources.get_mut(slot))
                        .and_then(|source| source.take(&mut self.pool)),
                    None,
                ),
                // For TCP the service, its host or both may be urgent.
                Subject::Service(service) => (
                    self.services
                        .find(&service)
                        .filter(|state| state.is_hot())
                        .map(|state| state.take(service, now, &self.known_clients)),
                    self.hosts.take_hot(&service, now),
                ),
                // Packets are evidence about addresses and services only.
                Subject::Network(_) | Subject::Account(_) | Subject::Host(_) => (None, None),
            };
            records.extend(record.map(|record| self.stamp(record, now)));
            if let Some(record) = host_record {
                self.add_host_record(record, &mut records, now);
            }
        }
        records
    }

    /// Returns all evidence worth sending since the previous flush, only the most important records if there are too
    /// many.
    pub fn flush(&mut self, now: Timestamp) -> Vec<EvidenceRecord> {
        self.end_waiting(now);
        let mut records = self.flush_hot(now);
        let dirty = std::mem::take(&mut self.dirty);
        // About as many sources may have evidence at the next flush.
        self.dirty.reserve(dirty.len());
        let mut candidates = Vec::with_capacity(dirty.len());
        for address in dirty {
            let Some(slot) = self.sources.find(&address_to_number(address)) else { continue };
            let Some(source) = self.sources.get_mut(slot) else { continue };
            if !source.is_reportable && source.pending.is_some() {
                // Kept until the source has evidence that is worth sending.
                self.dirty.push(address);
                continue;
            }
            source.is_listed = false;
            if source.is_reportable {
                candidates.push((std::cmp::Reverse(source.priority()), address, slot));
            }
        }
        self.take_sources(candidates, &mut records, now);
        for (service, state) in self.services.iter_mut() {
            if state.is_due(now) {
                let record = state.take(service, now, &self.known_clients);
                records.push(stamped(record, self.window_start, now));
            }
        }
        let mut hosts = self.hosts.flush(now);
        hosts.extend(self.web_load.flush(now));
        for record in hosts {
            self.add_host_record(record, &mut records, now);
        }
        records.extend(self.loads.flush(now));
        self.forget(now);
        self.window_start = now;
        if records.len() > self.limits.max_records {
            records.sort_by(|a, b| priority(b).cmp(&priority(a)).then_with(|| a.subject.cmp(&b.subject)));
            self.counts.beyond_max_records += (records.len() - self.limits.max_records) as u64;
            records.truncate(self.limits.max_records);
        }
        records
    }

    /// Adds the records of sources. Only as many sources are processed as records can be sent.
    fn take_sources(
        &mut self,
        mut candidates: Vec<ReportCandidate>,
        records: &mut Vec<EvidenceRecord>,
        now: Timestamp,
    ) {
        let max = self.limits.max_records;
        if candidates.len() > max {
            let rank = |(interest, address, _): &ReportCandidate| (*interest, *address);
            candidates.select_nth_unstable_by_key(max, rank);
            for (.., slot) in candidates.drain(max..) {
                self.counts.beyond_max_records += 1;
                if let Some(source) = self.sources.get_mut(slot) {
                    source.discard_pending(&mut self.pool);
                }
            }
            candidates.sort_unstable_by_key(rank);
        }
        for (.., slot) in candidates {
            let record = self.sources.get_mut(slot).and_then(|source| source.take(&mut self.pool));
            records.extend(record.map(|record| self.stamp(record, now)));
        }
    }

    /// Adds the record of a host. If one of its services already has a record for the same subject, merges them,
    /// because a batch contains each subject only once.
    fn add_host_record(&mut self, record: EvidenceRecord, records: &mut Vec<EvidenceRecord>, now: Timestamp) {
        let mut record = self.stamp(record, now);
        if let Subject::Service(service) = &mut record.subject
            && let Some(link) = self.monitored.link_of(service.address)
        {
            service.address = link;
            record.touched.insert_address(link);
        }
        let known = match record.subject {
            Subject::Service(service) if self.services.find(&service).is_some() => {
                records.iter_mut().find(|known| known.subject == record.subject)
            }
            _ => None,
        };
        match known {
            Some(known) => known.merge(&record),
            None => records.push(record),
        }
    }

    fn stamp(&self, record: EvidenceRecord, now: Timestamp) -> EvidenceRecord {
        stamped(record, self.window_start, now)
    }

    /// Drops sources, services and hosts without a packet for as long as evidence is kept.
    fn forget(&mut self, now: Timestamp) {
        for lane in [lane::FRESH, lane::KNOWN] {
            while let Some(slot) = self.sources.oldest(lane) {
                let is_expired =
                    self.sources.get(slot).is_some_and(|s| now.since(s.last) >= self.limits.retention);
                if !is_expired {
                    break;
                }
                if let Some((address, source)) = self.sources.remove(slot) {
                    // Its working sessions were not reported yet, and a later failure must be reported with them.
                    let sessions =
                        source.pending.as_ref().map_or(0, |it| it.record.counters.get(Fact::PayloadSession));
                    if sessions > 0 {
                        self.known_clients.add(address_from_number(address), sessions, source.last);
                    }
                    recycle(&mut self.pool, source.pending);
                }
            }
        }
        self.forget_services(now);
        self.hosts.forget(now, self.limits.retention);
    }
}
