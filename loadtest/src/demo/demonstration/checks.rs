//! Checks of the response to each attack. The demonstration fails if one of them fails.

use super::*;
use crate::console::visitor::Visitor;
use netguard_proto::v1;
use std::collections::BTreeSet;

impl Demonstration<'_> {
    /// Checks that hosts which were not attacked have the rule although they received no packet of the
    /// attacker.
    pub(super) fn check_untouched(&mut self, attack: &Attack, sender: Sender) -> anyhow::Result<()> {
        let Some(touched) = attack.only_host else { return Ok(()) };
        let mut seen = Vec::new();
        for (number, counters) in self.counters.iter().enumerate() {
            let packets = counters.packets_of(sender)?.arrived;
            if number != touched && packets > 0 {
                seen.push(format!("host-{} received {packets} packets", number + 1));
            }
        }
        if seen.is_empty() {
            self.print("The other hosts received no packet of the attacker.");
        } else {
            self.record_failure(format!(
                "{}: the other hosts should have received no packet of the attacker, but {}",
                attack.name,
                seen.join(", ")
            ));
        }
        Ok(())
    }

    /// Compares the outcome with what was expected. `packets_sent_again` is the number of packets in the attacker's
    /// second attempt.
    pub(super) fn check_outcome(
        &mut self,
        attack: &Attack,
        outcome: &AttackOutcome,
        response: &Response,
        packets_sent_again: u64,
    ) {
        let hosts = self.fleet.hosts.len();
        let Some(verb) = outcome.verb else {
            let expected: Vec<_> = attack.expected.iter().map(|verb| verb.name()).collect();
            return self.record_failure(format!(
                "{}: no decision, expected {}",
                attack.name,
                expected.join(" or ")
            ));
        };
        if !response
            .decision
            .as_ref()
            .is_some_and(|decision| decision.kinds.contains(&attack.kind.name().to_owned()))
        {
            self.record_failure(format!(
                "{}: decided for {}, expected {}",
                attack.name,
                outcome.kind,
                attack.kind.name()
            ));
        }
        if !self.enforce {
            return;
        }
        if outcome.hosts_enforced < hosts {
            let why: Vec<_> = response
                .effects
                .iter()
                .filter(|effect| !effect.effective)
                .map(|effect| format!("{}: {}", effect.responder, effect.why_not))
                .collect();
            self.record_failure(format!(
                "{}: in force on {} of {hosts} hosts ({})",
                attack.name,
                outcome.hosts_enforced,
                why.join(", ")
            ));
        }
        match verb {
            "block" if outcome.packets_after > 0 => {
                self.record_failure(format!(
                    "{}: {} packets got through the block",
                    attack.name, outcome.packets_after
                ));
            }
            "block" => self
                .print(&format!("It tries every host again: {packets_sent_again} packets sent, none let through.")),
            // A new connection that is let through accounts for two packets at most: a SYN and a reset.
            "throttle" if outcome.packets_after > FOLLOW_UP_PORTS / 2 => self.record_failure(format!(
                "{}: {} packets got through the throttle",
                attack.name, outcome.packets_after
            )),
            "throttle" => self.print(&format!(
                "It tries another host: {packets_sent_again} packets sent, {} let through.",
                outcome.packets_after
            )),
            _ => self.print(&format!(
                "The flood went on with {} SYNs. So far the server has answered {} with SYN cookies, which cost it no \
                 memory.",
                outcome.packets_after,
                self.syn_cookies(attack)
            )),
        }
    }

    /// Checks that the overview of the last hour counts the attackers, and has the flood in its chart. Returns their number if so.
    pub(super) async fn check_overview(&mut self, console: &Console) -> anyhow::Result<Option<u64>> {
        let visitor = Visitor::sign_in(console, &self.fleet.admin, "lab", "viewer").await?;
        let sources =
            ATTACKS.iter().filter(|attack| !attack.spoofed).filter_map(|attack| attack.namespace(self.world));
        let attackers = sources.map(Namespace::address).collect::<BTreeSet<_>>().len() as u64;
        match visitor.wait_for_overview("1h", attackers).await {
            Ok(page) if page.contains("<rect class=\"floods\"") => {
                self.print(&format!("The console's overview shows the {attackers} attackers and the flood."));
                return Ok(Some(attackers));
            }
            Ok(_) => self.record_failure("the chart of the overview lacks the flood".to_owned()),
            Err(error) => self.record_failure(format!("{error:#}")),
        }
        Ok(None)
    }

    /// Checks that only attackers with a proven address are blocked, and that no other source has a decision.
    pub(super) async fn check_sources(&mut self) -> anyhow::Result<()> {
        for decision in self.fleet.admin.decisions().await? {
            let Some(v1::target::Of::Source(prefix)) = decision.target.clone().and_then(|target| target.of)
            else {
                continue;
            };
            let prefix =
                netguard_core::net::Prefix::try_from(prefix).context("the cluster sent no prefix")?;
            let attack = ATTACKS.iter().filter(|attack| !attack.spoofed).find(|attack| {
                attack.namespace(self.world).is_some_and(|attacker| {
                    netguard_core::net::Prefix::host(attacker.address().into()) == prefix
                })
            });
            let blocked = decision.verb() == v1::Verb::Block;
            match attack {
                None => self.record_failure(format!(
                    "{prefix} did not attack, but has a decision: {}",
                    decision.reason
                )),
                // A throttle that precedes a block is correct; a block of an unproven address is not.
                Some(attack) if blocked && !attack.expected.contains(&Verb::Block) => self.record_failure(
                    format!("{}: {prefix} must not be blocked, but is: {}", attack.name, decision.reason),
                ),
                Some(_) => {}
            }
        }
        Ok(())
    }
}
