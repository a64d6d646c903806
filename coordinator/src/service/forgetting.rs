//! Erases an address where that is possible, and lists where it remains.

use super::{
    Service,
    error::ServiceError,
    text::format_time,
    writer::{ChangeContext, Written},
};
use netguard_core::{
    net::{Prefix, canonical, parse_address},
    time::format_duration,
};
use netguard_ledger::{Command, MAX_AUDIT, MAX_AUDIT_BY_PEOPLE, Outcome};
use netguard_proto::v1;

impl Service {
    pub(crate) async fn forget(
        &self,
        by: ChangeContext,
        request: v1::ForgetRequest,
    ) -> Result<Written, ServiceError> {
        let address = parse_address(request.address.trim().trim_end_matches("/64"))
            .map(canonical)
            .map_err(|_| ServiceError::invalid("name one IP address, such as 203.0.113.7"))?;
        let erased = Prefix::containing(address, if address.is_ipv4() { 32 } else { 64 });
        let in_words = |_: &Outcome| {
            format!(
                "any reputation of {erased} is erased on all hosts, with its offences, ended decisions and kept log lines. It remains in:"
            )
        };
        let written =
            self.writer("forget", by).commit_and_describe(Command::Forget { address }, in_words).await?;
        Ok(Written { notes: self.remains(erased), ..written })
    }

    fn remains(&self, erased: Prefix) -> Vec<String> {
        let (ledger, kept) = (self.ledger(), &self.shared.retention);
        let until = ledger.decisions_overlapping(erased).map(|decision| decision.expires_at).max();
        let mut places =
            Vec::from_iter(until.map(|until| {
                format!("decisions in force, until {} or `netguard unblock`", format_time(until))
            }));
        places.extend(
            ledger
                .allowlist_entry(&erased)
                .map(|_| "the allowlist, until `netguard allowlist remove`".to_owned()),
        );
        let [events, evidence] = [kept.events, kept.evidence].map(|keep| format_duration(keep.as_secs()));
        places.extend([
            format!("events and reports, for up to {events} (`history.keep`)"),
            format!("stored evidence, for up to {evidence} (`evidence_archive.keep`)"),
            format!("the coordinators' backups, for {} days (`backups.keep`)", kept.backups.keep),
            format!(
                "the signed audit trail, for {MAX_AUDIT} further entries, or {MAX_AUDIT_BY_PEOPLE} of users"
            ),
            "flows, alerts, the Raft log and the list of erasures, until newer entries replace them"
                .to_owned(),
            "the logs of your hosts, and all that outputs and channels have sent".to_owned(),
        ]);
        places
    }
}
