//! Notices in logs that attackers are not stopped.

use super::{Line, LineJudge, LoggedRequest, Origin};
use crate::{
    capture::bridge_or_bond,
    interfaces::default_selection,
    logs::{
        Author, LogFault,
        engine::{finding::Finding, line_time::LineTime},
    },
};
use netguard_core::{evidence::EvidenceRecord, logs::LogState, time::Timestamp};

/// Number of findings without packets from which the interfaces are checked: as many as lead to a block.
const UNSEEN_FROM: u8 = 6;

/// Whether a status is one that proxies give only to clients that they let pass.
const fn is_answer(status: u16) -> bool {
    matches!(status, 200..=299 | 304 | 401 | 404)
}

impl LineJudge {
    /// Lets the coordinator check whether a blocked client whose packets this host does not see should have been refused.
    pub(super) fn note_answer_behind_proxy(
        &mut self,
        request: &LoggedRequest<'_>,
        (line, origin): (&Line, Origin),
        at: LineTime,
    ) {
        if line.author == Author::Service
            && is_answer(request.status)
            && self.witness.blocked.contains(request.source)
            && !self.witness.proxies().is_accepted()
            && (origin == Origin::Proxy
                || origin == Origin::Named && !self.witness.has_connected(request.source, line.read_at))
            && let Some(record) = self.record_about(request.source)
        {
            record.add_answer(EvidenceRecord::THROUGH_PROXY, record.end.since(at.timestamp()));
        }
    }

    /// Reports a log whose attackers may come through an interface that is not watched.
    pub(super) fn check_interfaces(&mut self, finding: &Finding, now: Timestamp) {
        let is_local =
            matches!(finding.author, Author::Service | Author::Anybody) && finding.log.container().is_none();
        if !is_local
            || !self.has_packets
            || finding.source().is_unspecified()
            || self.proxies.is_connected(finding.source(), now)
        {
            return;
        }
        self.unseen_sources = (self.unseen_sources + 1) % UNSEEN_FROM;
        if self.unseen_sources > 0 {
            return;
        }
        let watched = self.watched.borrow().interfaces.clone();
        let is_watched =
            |name: &String| watched.iter().any(|it| it == name || bridge_or_bond(it).as_ref() == Some(name));
        if let Some(name) = default_selection().into_iter().find(|name| !is_watched(name)) {
            let why = format!(
                "its attackers cannot be blocked, since none of their packets are seen, and {name} is not watched"
            );
            let remedy = format!("add {name} to `interfaces`, or set `interfaces: [auto]`");
            finding.log.set_notice(LogState::NotUnderstood, LogFault { why, remedy });
        }
    }
}
