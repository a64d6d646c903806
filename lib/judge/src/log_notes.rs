//! What logs say about a subject, kept so that explanations and reasons can name them. It takes no part in any score.

use netguard_core::{
    evidence::{EvidenceRecord, LogSummary},
    plural::counted,
    time::Timestamp,
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, fmt::Write as _, net::IpAddr};

/// Number of notes about a subject. An attack on the whole fleet is named by the logs of some hosts.
const MAX_NOTES: usize = 8;
/// Number of logs that the reason of a decision names.
const MAX_NAMED: usize = 2;

/// The lines of one host's log about a subject.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct LogNote {
    pub(super) sensor: Box<str>,
    pub(super) summary: LogSummary,
    /// When the last of them arrived.
    pub(super) at: Timestamp,
}

/// The notes about one subject, with the latest one last. They are encoded, since many subjects have some that nobody
/// ever reads, and the texts of a note would take an allocation each.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct LogNotes(Vec<u8>);

impl LogNotes {
    pub(super) const NONE: Self = Self(Vec::new());

    /// Decodes all notes.
    pub(super) fn read(&self) -> Vec<LogNote> {
        postcard::from_bytes(&self.0).unwrap_or_default()
    }

    fn write(&mut self, notes: &[LogNote]) {
        // Notes can always be encoded.
        self.0 = if notes.is_empty() { Vec::new() } else { postcard::to_vec(notes).unwrap_or_default() };
        self.0.shrink_to_fit();
    }

    pub(super) fn add(&mut self, sensor: &str, record: &EvidenceRecord, now: Timestamp) {
        let mut notes = self.read();
        for summary in &record.logs {
            let is_same = |note: &LogNote| {
                *note.sensor == *sensor
                    && note.summary.log == summary.log
                    && note.summary.rule == summary.rule
            };
            let known = notes.iter().position(is_same).map(|at| notes.remove(at));
            let note = match known {
                Some(mut note) => {
                    note.summary.merge(summary);
                    LogNote { at: now, ..note }
                }
                None => LogNote { sensor: sensor.into(), summary: summary.clone(), at: now },
            };
            if notes.len() >= MAX_NOTES {
                notes.remove(0);
            }
            notes.push(note);
        }
        self.write(&notes);
    }

    /// Removes notes from before `since`.
    pub(super) fn age(&mut self, since: Timestamp) {
        let mut notes = self.read();
        let count = notes.len();
        notes.retain(|note| note.at >= since);
        if notes.len() < count {
            self.write(&notes);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the approximate memory beyond the value itself.
    pub(super) fn weight(&self) -> usize {
        self.0.capacity()
    }

    /// Returns the pods and containers that wrote the logs, each once.
    pub(super) fn workloads(&self) -> Vec<String> {
        let all: BTreeSet<String> =
            self.read().into_iter().map(|note| note.summary.workload.into()).collect();
        all.into_iter().filter(|workload| !workload.is_empty()).collect()
    }

    /// Returns the addresses of the pods that served the subject, and when, the latest one first.
    pub(super) fn served_by(&self) -> Vec<(IpAddr, Timestamp)> {
        self.read().iter().rev().filter_map(|note| Some((note.summary.served_by?, note.at))).collect()
    }

    /// Names the accounts in the samples, by which people search decisions. Names with unusual characters are left out.
    pub(super) fn accounts(&self) -> String {
        let notes = self.read();
        let fields = notes.iter().flat_map(|note| &note.summary.samples).flat_map(|sample| sample.split(' '));
        let is_plain = |name: &&str| {
            (1..=40).contains(&name.len())
                && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-@+".contains(&byte))
        };
        let names: std::collections::BTreeSet<&str> =
            fields.filter_map(|field| field.strip_prefix("user=")).filter(is_plain).collect();
        names.into_iter().take(LogSummary::MAX_SAMPLES).flat_map(|name| [", account:", name]).collect()
    }

    /// Returns the end of a reason, such as `; in journal of web-1`. Empty if no log says anything.
    pub(super) fn sources(&self) -> String {
        let (notes, mut text) = (self.read(), String::new());
        let mut last_named = None;
        for LogNote { sensor, summary, .. } in notes.iter().rev().take(MAX_NAMED) {
            let LogSummary { log, rule, lines, workload, .. } = summary;
            let lines = counted(*lines, "line");
            let named = Some((sensor, log));
            if last_named == named {
                // Continues within the parentheses of the same log.
                text.pop();
                let _ = write!(text, ", {rule}: {lines})");
                continue;
            }
            let before = if last_named.is_none() { "; see" } else { "," };
            let place =
                if workload.is_empty() { format!("{log} of") } else { format!("the log of {workload} on") };
            let _ = write!(text, "{before} {place} {sensor} ({rule}: {lines})");
            last_named = named;
        }
        let others = notes.len().saturating_sub(MAX_NAMED);
        if others > 0 {
            let _ = write!(text, " and {others} more");
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::subject::Subject;

    const AT: Timestamp = Timestamp::from_secs(1_800_000_000);

    fn record(log: &str, lines: u64) -> EvidenceRecord {
        let mut record = EvidenceRecord::new(Subject::Source("192.0.2.1".parse().unwrap()), AT, AT);
        record.add_log(LogSummary {
            log: log.into(),
            workload: Box::default(),
            served_by: None,
            rule: "refused_login".into(),
            lines,
            last: AT,
            samples: Vec::new(),
        });
        record
    }

    #[test]
    fn a_reason_names_the_last_logs_with_their_lines() {
        let mut notes = LogNotes::default();
        assert_eq!(notes.sources(), "");
        notes.add("web-1", &record("journal", 1), AT);
        assert_eq!(notes.sources(), "; see journal of web-1 (refused_login: 1 line)");
        notes.add("web-1", &record("journal", 2), AT);
        notes.add("web-2", &record("/var/log/auth.log", 4), AT);
        notes.add("web-3", &record("journal", 1), AT);
        assert_eq!(
            notes.sources(),
            "; see journal of web-3 (refused_login: 1 line), /var/log/auth.log of web-2 (refused_login: 4 lines) and 1 more"
        );
        assert_eq!(notes.read().first().map(|note| note.summary.lines), Some(3));
    }

    #[test]
    fn the_logs_of_pods_are_named_by_their_workload() {
        let mut notes = LogNotes::default();
        notes.add("node-1", &record("journal", 1), AT);
        for node in ["node-1", "node-2"] {
            let mut of_pod = record("/var/log/pods/shop_web-0_1/nginx/0.log", 3);
            of_pod.logs[0].workload = "shop/web".into();
            notes.add(node, &of_pod, AT);
        }
        assert_eq!(notes.workloads(), ["shop/web"]);
        assert!(notes.sources().starts_with("; see the log of shop/web on node-2 (refused_login: 3 lines)"));
    }

    #[test]
    fn a_log_in_which_two_rules_found_lines_is_named_once() {
        let (mut notes, mut other) = (LogNotes::default(), record("journal", 2));
        other.logs.iter_mut().for_each(|summary| summary.rule = "acme/ssh-bf".into());
        notes.add("web-1", &record("journal", 1), AT);
        notes.add("web-1", &other, AT);
        assert_eq!(notes.sources(), "; see journal of web-1 (acme/ssh-bf: 2 lines, refused_login: 1 line)");
    }

    #[test]
    fn notes_are_bounded_and_expire() {
        let mut notes = LogNotes::default();
        for host in 0..100 {
            notes.add(&format!("web-{host}"), &record("journal", 1), AT);
        }
        assert_eq!(notes.read().len(), MAX_NOTES);
        notes.age(Timestamp::from_secs(AT.as_secs() + 1));
        assert!(notes.is_empty());
    }
}
