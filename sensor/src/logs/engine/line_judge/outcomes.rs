//! Notices in logs that attackers are not stopped.

use super::LineJudge;
use crate::{
    capture::bridge_or_bond,
    interfaces::default_selection,
    logs::{
        Author, LogFault,
        engine::{finding::Finding, line_time::LineTime},
    },
};
use netguard_core::{logs::LogState, subject::Subject, time::Timestamp};
use std::time::Duration;

/// Number of findings without packets from which the interfaces are checked: as many as lead to a block.
const UNSEEN_FROM: u8 = 6;
/// Bouncers poll every 10 seconds, or some every minute. An answer of a proxy rests on what it knew that long before.
const PROXY_LAG: Duration = Duration::from_secs(60);
/// Stands for all ports of websites.
const WEB_PORT: u16 = 443;

/// Whether a status is one that proxies give only to clients that they let pass.
pub(super) const fn is_answer(status: u16) -> bool {
    matches!(status, 200..=299 | 304 | 401 | 404)
}

impl LineJudge {
    /// Lets the coordinator check whether an attacker whose packets this host does not see should have been refused.
    pub(super) fn note_answer_behind_proxy(&mut self, finding: &Finding) {
        if let (LineTime::At(at), true) =
            (finding.at, finding.is_answered && !self.witness.proxies().is_accepted())
            && let Some(own) = self.services.own_address(finding.source())
        {
            let record = self.collected.record(&Subject::Source(finding.source()), at);
            record.add_destination(own);
            record.add_answer(WEB_PORT, PROXY_LAG + record.end.since(at));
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
