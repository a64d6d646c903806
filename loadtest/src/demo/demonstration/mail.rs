//! The mails about the attacks to the person on duty.

use super::*;
use crate::fleet::relays::Relay;
use netguard_testkit::servers::mail::{MailServer, ReceivedMail};
use serde_json::json;

/// Time limit for a mail after the attacks. It usually arrives before they end.
const MAIL_DEADLINE: Duration = Duration::from_secs(60);

/// The mailbox of the person on duty, and the relay that writes to it.
pub(super) struct PersonOnDuty {
    mailbox: MailServer,
    relay: Relay,
}

impl PersonOnDuty {
    pub(super) async fn start(
        world: &World,
        fleet: &Fleet,
        binaries: &Binaries,
        log: &str,
    ) -> anyhow::Result<Self> {
        let mailbox = MailServer::start(|_| "250 ok").await;
        let channel = json!({
            "to": "email", "server": mailbox.url(), "starttls": false,
            "from": "NetGuard <netguard@example.org>", "recipients": ["on-duty@example.org"],
            // By default, channels do not get alerts about blocked attackers, since these need no action.
            "severity": "notice",
        });
        let settings = json!({ "alerts": [channel] });
        let relay =
            Relay::start(world, &world.control, binaries, &fleet.admin, "relay-1", settings, log).await?;
        Ok(Self { mailbox, relay })
    }

    /// Returns the first mail that names this attacker.
    fn mail_about(&self, attacker: &str) -> Option<ReceivedMail> {
        self.mailbox.mails().into_iter().find(|mail| mail.body().contains(attacker))
    }
}

impl Demonstration<'_> {
    /// Prints the mail about the first attack, and returns its subject.
    pub(super) async fn show_mail(&mut self) -> anyhow::Result<Option<String>> {
        let attacker = ATTACKS.first().and_then(|attack| attack.namespace(self.world));
        let attacker = attacker.context("the world has too few attackers")?.address().to_string();
        let deadline = Instant::now() + MAIL_DEADLINE;
        let mail = loop {
            self.on_duty.relay.check()?;
            let mail = self.on_duty.mail_about(&attacker);
            if mail.is_some() || Instant::now() >= deadline {
                break mail;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        };
        let count = self.on_duty.mailbox.mails().len();
        let Some((subject, text)) = mail.map(|mail| (mail.header("Subject"), mail.body())) else {
            self.record_failure(format!("none of {count} mails is about the attacker {attacker}"));
            return Ok(None);
        };
        println!();
        self.print(&format!("The person on duty got {count} mails. This one is about the first attack:"));
        println!("\n    Subject: {subject}\n");
        text.trim_end().lines().for_each(|line| println!("    {line}"));
        Ok(Some(subject))
    }
}
