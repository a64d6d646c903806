//! The signs that hosts are compromised, and what admins expect of hosts. Since version 6.

use crate::{Ledger, Outcome, Refusal, apply::Context};
use netguard_core::{identity::Role, kind::Kind, net::Prefix, policy::Mode};
use netguard_suspects::{Expected, MAX_EXPECTED, Report, Suspects};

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
        let Some(detection) = self.suspects.add(&host, report, context.now) else { return Outcome::Done };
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
        let peer = Expected::normalise(peer).map_err(|_| {
            bad(
                "the peer",
                "an IP address or a DNS name, with or without a port, or a kind of sign such as scan, mail or mining",
            )
        })?;
        let key = (host.to_owned(), peer);
        let Some(reason) = reason else {
            let was_expected = self.suspects.expected.remove_mut(&key);
            return was_expected.then_some(Outcome::Done).ok_or_else(|| {
                bad("the removal", "a peer that `netguard-admin suspects` lists as expected, and --host if it is so for one host")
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
        self.suspects.expected.insert_mut(
            key,
            Expected { reason: reason.to_owned(), by: context.actor.to_string(), at: context.now },
        );
        Ok(Outcome::Done)
    }
}
