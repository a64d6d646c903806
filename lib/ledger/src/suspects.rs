//! The signs that hosts are compromised, and what admins expect of hosts. Since version 6.

use crate::{Ledger, Outcome, Refusal, context::Context};
use netguard_core::{
    alert::{Alert, AlertId, Concern, Verdict},
    decision::Detection,
    identity::Role,
    kind::Kind,
    net::Prefix,
    policy::Mode,
    time::Timestamp,
};
use netguard_suspects::{CallerReport, Expected, MAX_EXPECTED, Report, Suspects};

/// Returns the host of an alert that says that it may be compromised.
fn compromised_host(alert: &Alert) -> Option<&str> {
    match &alert.concern {
        Concern::Host(host) if alert.kind == Kind::Compromised.name() => Some(host),
        _ => None,
    }
}

impl Ledger {
    #[must_use]
    pub const fn suspects(&self) -> &Suspects {
        &self.suspects
    }

    /// Whether signs are collected.
    #[must_use]
    pub fn collects_signs(&self) -> bool {
        self.version() >= 6
            && self.policy().rule(Kind::Compromised).is_some_and(|rule| rule.mode != Mode::Off)
    }

    pub(super) fn add_signs(&mut self, context: &Context<'_>, report: &Report) -> Outcome {
        let is_own = self.hosts_within(Prefix::host(report.address)).any(|(_, host)| host == report.sensor);
        let host = if is_own { report.sensor.clone() } else { report.address.to_string() };
        let enrolled_at =
            self.agent(Role::Sensor, &report.sensor).map(|it| it.enrolled_at).unwrap_or_default();
        let detection = if self.version() >= 7 {
            self.suspects.add(&host, report, enrolled_at, context.now)
        } else {
            self.suspects.add_in_version_6(&host, report, context.now)
        };
        self.report_compromise(context, detection)
    }

    pub(super) fn add_callers(&mut self, context: &Context<'_>, report: &CallerReport) -> Outcome {
        let address = self.agent(Role::Sensor, &report.host).and_then(|it| Some(it.place.as_ref()?.from));
        let detection = address.and_then(|address| self.suspects.add_callers(report, address, context.now));
        self.report_compromise(context, detection)
    }

    /// Iterates over the open alerts about hosts that may be compromised, each with its host.
    pub fn compromise_alerts(&self, now: Timestamp) -> impl Iterator<Item = (AlertId, &str)> {
        let open = self.alerts().iter().filter(move |alert| alert.is_open(now));
        open.filter_map(|alert| Some((alert.id, compromised_host(alert)?)))
    }

    /// Makes the reasons of an alert expected, which a person has found harmless.
    pub(super) fn excuse_signs(&mut self, context: &Context<'_>, id: AlertId) {
        let Some(host) = self.alerts.alerts.get(id).and_then(compromised_host) else { return };
        let reason = format!("alert {id} was resolved");
        self.suspects.excuse(host, &Expected { reason, by: context.actor.to_string(), at: context.now });
    }

    /// Resolves the alerts of the hosts from which a mark has taken the last reason.
    fn end_expected_alerts(&mut self, context: &Context<'_>, before: &Suspects) {
        let is_cleared = |host: &str| {
            let after = self.suspects.rank(host, context.now);
            !after.may_be_compromised() && after != before.rank(host, context.now)
        };
        let cleared: Vec<_> = self
            .compromise_alerts(context.now)
            .filter(|(_, host)| is_cleared(host))
            .map(|(id, _)| id)
            .collect();
        for id in cleared {
            let resolved =
                self.alerts.alerts.resolve(id, &context.actor.to_string(), Verdict::Harmless, context.now);
            self.alerts.changes += u64::from(resolved.is_ok());
        }
    }

    fn report_compromise(&mut self, context: &Context<'_>, detection: Option<Detection>) -> Outcome {
        let Some(detection) = detection else { return Outcome::Done };
        self.detect(context, &detection);
        Outcome::Detected(Box::new(detection))
    }

    pub(super) fn expect_peer(
        &mut self,
        context: &Context<'_>,
        host: &str,
        peer: &str,
        reason: Option<&str>,
    ) -> Result<Outcome, Refusal> {
        let bad =
            |what: &str, takes: &str| Refusal::BadValue { what: what.to_owned(), takes: takes.to_owned() };
        let normalise =
            if self.version() >= 7 { Expected::normalise } else { Expected::normalise_in_version_6 };
        let peer = normalise(peer).map_err(|_| {
            bad(
                "the peer",
                "an IP address or a DNS name, with or without a port, or a kind of sign such as scan, mail or mining",
            )
        })?;
        let key = (host.to_owned(), peer);
        let Some(reason) = reason else {
            let before = self.suspects.clone();
            let was_expected = self.suspects.expected.remove_mut(&key);
            if was_expected && self.version() >= 7 {
                let changes = self.suspects.reopened(&before, context.now);
                self.alerts.record(&changes, context.now);
                self.alerts.changes += 1;
            }
            return was_expected.then_some(Outcome::Done).ok_or_else(|| {
                let owner = if self.version() >= 7 { ", and --owner if it is so for one owner" } else { "" };
                bad("the removal", &format!("a peer that `netguard-admin suspects` lists as expected, and --host if it is so for one host{owner}"))
            });
        };
        context.check_text("the reason", reason)?;
        let is_address = host.parse().is_ok_and(|it: std::net::IpAddr| it.to_string() == host);
        if !host.is_empty() && !is_address && self.agent(Role::Sensor, host).is_none() {
            return Err(bad(
                "the host",
                "a name from `netguard-admin hosts`, or the IP address of a host without a sensor",
            ));
        }
        if self.suspects.expected.size() >= MAX_EXPECTED && !self.suspects.expected.contains_key(&key) {
            return Err(Refusal::Full {
                what: "the list of expected peers".to_owned(),
                limit: MAX_EXPECTED as u64,
            });
        }
        let before = self.suspects.clone();
        self.suspects.expected.insert_mut(
            key,
            Expected { reason: reason.to_owned(), by: context.actor.to_string(), at: context.now },
        );
        if self.version() >= 7 {
            self.end_expected_alerts(context, &before);
        }
        Ok(Outcome::Done)
    }
}
