//! Findings about accounts, named hosts and networks, on which no firewall can act.

use super::{
    Service,
    decisions::page_size,
    error::ServiceError,
    text::{self, given},
};
use crate::caller::Caller;
use netguard_core::subject::Subject;
use netguard_ledger::{Detection, Ledger, MAX_DETECTIONS};
use netguard_proto::v1;

/// Number of detections that are returned by default.
const DEFAULT_LIMIT: usize = 100;

impl Service {
    /// Returns the newest detections, newest first: those about a subject, or all.
    pub(crate) async fn list_detections(
        &self,
        _: &Caller,
        request: v1::ListDetectionsRequest,
    ) -> Result<v1::ListDetectionsResponse, ServiceError> {
        let subject = given(request.subject).map(|subject| text::parse_subject(&subject)).transpose()?;
        let found = newest(&self.ledger(), subject.as_ref(), request.limit);
        Ok(v1::ListDetectionsResponse { detections: found.iter().map(Into::into).collect() })
    }
}

fn newest(ledger: &Ledger, subject: Option<&Subject>, limit: u32) -> Vec<Detection> {
    let is_wanted = |detection: &&Detection| subject.is_none_or(|subject| detection.subject == *subject);
    let limit = page_size(limit, DEFAULT_LIMIT, MAX_DETECTIONS);
    ledger.detections().filter(is_wanted).take(limit).cloned().collect()
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use netguard_core::{decision::Score, time::Timestamp, trace::TraceParent};
    use netguard_ledger::{Actor, Command, Request, RequestId};

    /// Returns a ledger with a detection about each of these subjects.
    pub(in super::super) fn ledger_with_detections(subjects: &[&str]) -> Ledger {
        let mut ledger = Ledger::default();
        for (number, subject) in (1..).zip(subjects) {
            let detection = Detection {
                subject: subject.parse().unwrap(),
                kinds: vec!["acme/shared-password".parse().unwrap()],
                score: Score { total_milli: 80_000, parts: Vec::new() },
                sensors: vec!["web-1".to_owned()],
                sources: vec!["203.0.113.7".parse().unwrap()],
                reason: "3 logins from different addresses within 10 min".to_owned(),
                first_packet_at: Timestamp::from_secs(900),
                detected_at: Timestamp::default(),
                pack_techniques: Vec::new(),
            };
            let request = Request {
                id: RequestId(number.into()),
                at: Timestamp::from_secs(1_000),
                actor: Actor::Judge(1),
                trace: TraceParent::default(),
                command: Command::Detect(Box::new(detection)),
            };
            assert!(ledger.apply(number, &request).0.outcome.is_ok());
        }
        ledger
    }

    #[test]
    fn the_newest_detections_come_first_and_can_be_selected_by_subject() {
        let ledger = ledger_with_detections(&["account:alice", "host:web-1", "account:bob"]);
        let subjects = |subject: Option<&str>, limit| -> Vec<String> {
            let subject = subject.map(|subject| subject.parse().unwrap());
            newest(&ledger, subject.as_ref(), limit).iter().map(|found| found.subject.to_string()).collect()
        };
        assert_eq!(subjects(None, 0), ["account:bob", "host:web-1", "account:alice"]);
        assert_eq!(subjects(None, 1), ["account:bob"]);
        assert_eq!(subjects(Some("account:alice"), 0), ["account:alice"]);
    }
}
