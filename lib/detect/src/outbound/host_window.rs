//! Counts what a monitored host does to many peers within ten minutes: scans, guesses and mail.

use super::peer_day::HOUR;
use crate::packet::FiveTuple;
use netguard_core::{
    net::is_public,
    sign::{Mark, Sign, SignKind},
    time::Timestamp,
};
use std::time::Duration;

const WINDOW: Duration = Duration::from_secs(600);
const DAY: Duration = Duration::from_secs(86_400);
/// Failed endpoints that are a scan unless the host tries them again: most of a /24.
pub(super) const MIN_SCANNED: u32 = 200;
/// Failed endpoints that are a scan at once.
pub(super) const CERTAINLY_SCANNED: u32 = 500;
/// Refusing endpoints, and refusals for each, that are guessing. A wrong password in Ansible is refused once at each.
const MIN_REFUSING: u32 = 10;
const MIN_REFUSALS_EACH: u32 = 3;
/// Refusals by public shells and desktops that are guessing, also at a single one. No application retries there.
const MIN_SHELL_REFUSALS: u32 = 100;
const SHELL_PORTS: [u16; 4] = [22, 23, 2222, 3389];
/// Mail servers that are a sign. A relay has a few addresses.
const MIN_MAIL_SERVERS: u32 = 30;

#[derive(Debug, Default)]
pub(super) struct Counts {
    pub(super) since: Timestamp,
    /// New endpoints that failed and were not tried again, and those that worked.
    pub(super) failed: u32,
    pub(super) worked: u32,
    /// The failed endpoints that share their port or address with one of the last ones. Those of peer-to-peer programs do not.
    pub(super) alike: u32,
    pub(super) refusing: u32,
    pub(super) refusals: u32,
    pub(super) shell_refusals: u32,
    pub(super) mail_servers: u32,
    pub(super) mail_failures: u32,
}

#[derive(Debug, Default)]
pub(super) struct HostWindow {
    watched_since: Timestamp,
    pub(super) counts: Counts,
    /// The ports and hashed addresses of the last failed endpoints.
    recent: [(u16, u16); 8],
    /// Whether the counts stay, because a possible scan is checked later.
    pub(super) is_waiting: bool,
    pub(super) hides_names: bool,
    pub(super) looks_up_mail_servers: bool,
    /// Whether it receives mail, or has sent some without a sign.
    pub(super) is_mail_server: bool,
    /// When a scan, guessing and mail were last reported.
    reported: [Option<Timestamp>; 3],
}

impl HostWindow {
    pub(super) fn new(at: Timestamp) -> Self {
        Self { watched_since: at, counts: Counts { since: at, ..Counts::default() }, ..Self::default() }
    }

    pub(super) fn advance(&mut self, at: Timestamp) {
        if at.since(self.counts.since) >= WINDOW && !self.is_waiting {
            let [.., mail_reported] = self.reported;
            self.is_mail_server |=
                self.counts.mail_servers > 0 && self.looks_up_mail_servers && mail_reported.is_none();
            self.counts = Counts { since: at, ..Counts::default() };
        }
    }

    pub(super) fn is_past_first_day(&self, at: Timestamp) -> bool {
        at.since(self.watched_since) >= DAY
    }

    pub(super) fn add_failed(&mut self, port: u16, address_hash: u16) {
        self.counts.failed += 1;
        self.counts.alike += u32::from(self.recent.iter().any(|it| it.0 == port || it.1 == address_hash));
        self.recent.rotate_right(1);
        self.recent[0] = (port, address_hash);
    }

    pub(super) fn scan(&mut self, example: &FiveTuple, at: Timestamp) -> Option<Sign> {
        let Counts { failed, worked, alike, .. } = self.counts;
        (failed >= MIN_SCANNED.max(worked) && alike >= failed / 4 * 3 && take_turn(&mut self.reported[0], at))
            .then(|| {
                let text =
                    format!("scanned {failed} or more addresses and ports, such as {}", endpoint(example));
                Sign::new(SignKind::Scan, "", &text, at, at)
            })
    }

    pub(super) fn add_refusals(&mut self, flow: &FiveTuple, count: u32, at: Timestamp) -> Option<Sign> {
        self.counts.refusals = self.counts.refusals.saturating_add(count);
        if SHELL_PORTS.contains(&flow.destination_port) && is_public(flow.destination) {
            self.counts.shell_refusals = self.counts.shell_refusals.saturating_add(count);
        }
        let Counts { refusing, refusals, shell_refusals, .. } = self.counts;
        let is_guessing = refusing >= MIN_REFUSING && refusals / MIN_REFUSALS_EACH >= refusing
            || shell_refusals >= MIN_SHELL_REFUSALS;
        (is_guessing && take_turn(&mut self.reported[1], at)).then(|| {
            let text = format!(
                "guessed passwords: {refusals} or more logins were refused, such as at {}",
                endpoint(flow)
            );
            Sign::new(SignKind::Guessing, "", &text, at, at)
        })
    }

    /// Returns the sign of mail from a host that sent none before. On the first day nobody knows that, so it takes a host
    /// that finds its servers without DNS, or that most of them turn away.
    pub(super) fn mail(&mut self, shows_names: bool, at: Timestamp) -> Option<Sign> {
        let Counts { mail_servers, mail_failures, .. } = self.counts;
        (mail_servers >= MIN_MAIL_SERVERS && !self.is_mail_server && take_turn(&mut self.reported[2], at))
            .then(|| {
                let text = format!("began to send mail, to {mail_servers} or more servers");
                let mut sign = Sign::new(SignKind::Mail, "", &text, at, at);
                let is_proper = if shows_names && !self.hides_names {
                    self.looks_up_mail_servers
                } else {
                    mail_failures < mail_servers / 2
                };
                self.is_mail_server = is_proper && !self.is_past_first_day(at);
                sign.set(Mark::Explained, self.is_mail_server);
                sign
            })
    }
}

/// Returns whether an hour has passed since the last report, and notes the new one.
pub(super) fn take_turn(reported: &mut Option<Timestamp>, at: Timestamp) -> bool {
    let is_due = reported.is_none_or(|last| at.since(last) >= HOUR);
    if is_due {
        *reported = Some(at);
    }
    is_due
}

fn endpoint(flow: &FiveTuple) -> std::net::SocketAddr {
    (flow.destination, flow.destination_port).into()
}
