//! Counts what a monitored host does to many peers within ten minutes: scans, guesses and mail.

use super::{peer_day::HOUR, scans::Scan};
use crate::packet::FiveTuple;
use netguard_core::{
    net::is_public,
    sign::{Mark, Sign, SignKind},
    time::Timestamp,
};
use std::time::Duration;

const WINDOW: Duration = Duration::from_secs(600);
/// New endpoints that are listed.
const MANY_PEERS: u32 = 80;
/// Refusing endpoints, and refusals for each, that are guessing. A wrong password in Ansible is refused once at each.
const MIN_REFUSING: u32 = 10;
const MIN_REFUSALS_EACH: u32 = 3;
/// Refusals by public shells and desktops that are a sign, also at a single one, and the same for forms sent to login pages.
const MIN_ATTEMPTS: u32 = 100;
/// A tunnel with an outdated key is restarted at most once a second, so it takes longer for them.
const GUESSED_WITHIN: Duration = Duration::from_secs(100);
const SHELL_PORTS: [u16; 4] = [22, 23, 2222, 3389];
/// Mail servers that are a sign. A relay has a few addresses.
const MIN_MAIL_SERVERS: u32 = 30;

/// The last report of a sign, and whether it was the strong form.
#[derive(Debug, Default)]
pub(super) struct Turn(Option<(Timestamp, bool)>);

impl Turn {
    fn is_due(&self, is_strong: bool, at: Timestamp) -> bool {
        self.0.is_none_or(|(last, was_strong)| at.since(last) >= HOUR || is_strong && !was_strong)
    }

    /// Returns whether an hour has passed since the last report or the sign has become strong, and notes the new report.
    pub(super) fn take(&mut self, is_strong: bool, at: Timestamp) -> bool {
        let is_due = self.is_due(is_strong, at);
        if is_due {
            self.0 = Some((at, is_strong));
        }
        is_due
    }
}

#[derive(Debug, Default)]
pub(super) struct Counts {
    pub(super) since: Timestamp,
    /// New endpoints that failed, and public ones that worked.
    pub(super) failed: u32,
    pub(super) worked: u32,
    pub(super) scan: Scan,
    pub(super) refusing: u32,
    refusals: u32,
    shell_refusals: u32,
    shell_refusals_since: Option<Timestamp>,
    web_logins: u32,
    mail_servers: u32,
}

#[derive(Debug, Default)]
pub(super) struct HostWindow {
    pub(super) counts: Counts,
    /// Whether the counts stay, because a possible scan is checked later.
    pub(super) is_waiting: bool,
    pub(super) hides_names: bool,
    pub(super) shows_lookups: bool,
    /// Whether it receives mail.
    pub(super) is_mail_server: bool,
    peers_turn: Turn,
    guessing_turn: Turn,
    mail_turn: Turn,
}

impl HostWindow {
    pub(super) fn new(at: Timestamp) -> Self {
        Self { counts: Counts { since: at, ..Counts::default() }, ..Self::default() }
    }

    pub(super) fn advance(&mut self, at: Timestamp) {
        if at.since(self.counts.since) >= WINDOW && !self.is_waiting {
            self.counts = Counts { since: at, ..Counts::default() };
        }
    }

    pub(super) fn many_peers(&mut self, example: &FiveTuple, at: Timestamp) -> Option<Sign> {
        let Counts { failed, worked, .. } = self.counts;
        let all = failed + worked;
        (all >= MANY_PEERS && self.peers_turn.take(failed > worked, at)).then(|| {
            let text = format!(
                "called {all} or more new addresses and ports in ten minutes, such as {}",
                endpoint(example)
            );
            let mut sign = Sign::new(SignKind::ManyPeers, "", &text, at, at);
            sign.set(Mark::MostlyFailed, failed > worked);
            sign
        })
    }

    /// Returns the sign of a scan, and begins to count the next one, which may have another owner.
    pub(super) fn scan(&mut self, example: &FiveTuple, at: Timestamp) -> Option<Sign> {
        self.counts.scan.is_certain().then(|| {
            let text = format!(
                "scanned {} or more addresses and ports, such as {}",
                std::mem::take(&mut self.counts.scan).failed(),
                endpoint(example)
            );
            Sign::new(SignKind::Scan, "", &text, at, at)
        })
    }

    /// Counts refused logins. Programs with outdated passwords know their servers by name.
    pub(super) fn add_refusals(
        &mut self,
        flow: &FiveTuple,
        count: u32,
        is_named: bool,
        at: Timestamp,
    ) -> Option<Sign> {
        self.counts.refusals = self.counts.refusals.saturating_add(count);
        if SHELL_PORTS.contains(&flow.destination_port) && is_public(flow.destination) {
            self.counts.shell_refusals = self.counts.shell_refusals.saturating_add(count);
            self.counts.shell_refusals_since.get_or_insert(at);
        }
        let Counts { refusing, refusals, shell_refusals, shell_refusals_since, .. } = self.counts;
        let is_spread = refusing >= MIN_REFUSING && refusals / MIN_REFUSALS_EACH >= refusing;
        if !is_spread && shell_refusals < MIN_ATTEMPTS {
            return None;
        }
        let is_fast = shell_refusals_since
            .is_some_and(|since| at.since(since) < GUESSED_WITHIN * (shell_refusals / MIN_ATTEMPTS));
        let is_certain = !is_named && (is_spread || is_fast);
        self.guessing_turn.take(is_certain, at).then(|| {
            let deed = if is_certain { "guessed passwords" } else { "failed to log in" };
            let mut sign = guessing(&format!("{deed}: {refusals} or more logins were refused"), flow, at);
            sign.set(Mark::Doubtful, !is_certain);
            sign
        })
    }

    /// Counts a form that was sent to a login page. Whether the site has accepted it is not known.
    pub(super) fn add_web_login(&mut self, flow: &FiveTuple, at: Timestamp) -> Option<Sign> {
        self.counts.web_logins = self.counts.web_logins.saturating_add(1);
        (self.counts.web_logins >= MIN_ATTEMPTS && self.guessing_turn.take(false, at)).then(|| {
            let mut sign = guessing(&format!("sent {MIN_ATTEMPTS} or more forms to login pages"), flow, at);
            sign.set(Mark::Doubtful, true);
            sign
        })
    }

    pub(super) fn add_mail_server(&mut self, at: Timestamp) -> Option<Sign> {
        self.counts.mail_servers += 1;
        (self.counts.mail_servers >= MIN_MAIL_SERVERS && self.mail_turn.take(false, at)).then(|| {
            let text = format!("sent mail to {} or more servers in ten minutes", self.counts.mail_servers);
            let mut sign = Sign::new(SignKind::Mail, "", &text, at, at);
            sign.set(Mark::Explained, self.is_mail_server);
            sign
        })
    }
}

fn guessing(deed: &str, example: &FiveTuple, at: Timestamp) -> Sign {
    let text = format!("{deed}, such as at {}", endpoint(example));
    Sign { port: example.destination_port, ..Sign::new(SignKind::Guessing, "", &text, at, at) }
}

fn endpoint(flow: &FiveTuple) -> std::net::SocketAddr {
    (flow.destination, flow.destination_port).into()
}
