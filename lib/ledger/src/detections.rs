//! Detections about accounts, named hosts and wide networks. No firewall can act on these, so they are reported and
//! listed, and never become decisions.

use super::{Ledger, Outcome, context::Context};
use netguard_core::{
    decision::{Detection, MAX_DETECTION_SOURCES, MAX_KINDS, MAX_SENSORS},
    escape::beginning,
    kind::Kind,
};
use rpds::RedBlackTreeMapSync;

/// Maximum number of detections that are kept to be listed and explained.
pub const MAX_DETECTIONS: usize = 1_000;
/// Longest reason in bytes, as for decisions.
const MAX_REASON: usize = 1024;

/// The latest detections by number, one for each subject and strongest kind.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Detections {
    pub(crate) latest: RedBlackTreeMapSync<u64, Detection>,
    pub(crate) made_so_far: u64,
}

impl Ledger {
    pub(super) fn detect(&mut self, context: &Context<'_>, detected: &Detection) -> Outcome {
        if self.version() >= 5
            && detected.kinds.contains(&Kind::Model)
            && let Some(outcome) = self.withhold_finding(detected, context.now)
        {
            return outcome;
        }
        let mut detection = detected.clone();
        detection.kinds.truncate(MAX_KINDS);
        detection.score.parts.truncate(MAX_KINDS);
        detection.sensors.truncate(MAX_SENSORS);
        detection.sources.truncate(MAX_DETECTION_SOURCES);
        detection.reason = beginning(&detection.reason, MAX_REASON).to_owned();
        detection.detected_at = context.now;
        let Detections { latest, made_so_far } = &mut self.detections;
        let is_same = |known: &Detection| {
            known.subject == detection.subject && known.kinds.first() == detection.kinds.first()
        };
        let replaced = latest.iter().find(|(_, known)| is_same(known)).map(|(number, _)| *number);
        let oldest = latest.first().map(|(number, _)| *number).filter(|_| latest.size() >= MAX_DETECTIONS);
        if let Some(number) = replaced.or(oldest) {
            latest.remove_mut(&number);
        }
        *made_so_far += 1;
        latest.insert_mut(*made_so_far, detection);
        Outcome::Done
    }

    /// Iterates over the latest detections about what no firewall can act on, newest first.
    pub fn detections(&self) -> impl Iterator<Item = &Detection> {
        self.detections.latest.values().rev()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Actor, Command, Request, RequestId};
    use netguard_core::{
        decision::Score,
        kind::Kind,
        subject::{Subject, SubjectName},
        time::Timestamp,
        trace::TraceParent,
    };

    fn detection(account: u64) -> Detection {
        Detection {
            subject: Subject::Account(SubjectName::new(&account.to_string()).unwrap()),
            kinds: vec![Kind::BruteForce],
            score: Score::default(),
            sensors: Vec::new(),
            sources: Vec::new(),
            reason: String::new(),
            first_packet_at: Timestamp::default(),
            detected_at: Timestamp::default(),
            pack_techniques: Vec::new(),
        }
    }

    #[test]
    fn the_newest_thousand_detections_are_kept_and_each_only_once() {
        let (mut ledger, last) = (Ledger::default(), MAX_DETECTIONS as u64);
        // The first one is forgotten for the last one, and the eighth is reported again.
        for (index, account) in (1..).zip((0..=last).chain([7])) {
            let request = Request {
                id: RequestId(u128::from(index)),
                at: Timestamp::from_secs(index),
                actor: Actor::Judge(1),
                trace: TraceParent::default(),
                command: Command::Detect(Box::new(detection(account))),
            };
            assert_eq!(ledger.apply(index, &request).0.outcome, Ok(Outcome::Done));
        }
        let kept: Vec<_> = ledger.detections().map(|detection| detection.subject.to_string()).collect();
        assert_eq!(
            (kept.len(), kept[0].as_str(), kept[1].clone()),
            (1_000, "account:7", format!("account:{last}"))
        );
        assert!(!kept.contains(&"account:0".to_owned()));
        assert_eq!(kept.iter().filter(|subject| *subject == "account:7").count(), 1);
    }
}
