//! A channel for alerts that a person has added in the console or by the API.
//!
//! Invariant: unlike the setting `alerts`, it cannot name a file or a variable of a relay's host.

use crate::{event::Severity, identity::is_name};
use serde::{Deserialize, Serialize};
use std::fmt;

/// The longest address or secret in bytes. The address of a Teams workflow has about 300.
const MAX_TEXT: usize = 2_048;
const MAX_RECIPIENTS: usize = 20;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ChannelKind {
    #[default]
    Email,
    Slack,
    Teams,
    PagerDuty,
    Webhook,
}

impl ChannelKind {
    pub const ALL: [Self; 5] = [Self::Email, Self::Slack, Self::Teams, Self::PagerDuty, Self::Webhook];

    /// Returns its value of `to` in the setting `alerts`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Email => "email",
            Self::Slack => "slack",
            Self::Teams => "teams",
            Self::PagerDuty => "pagerduty",
            Self::Webhook => "webhook",
        }
    }

    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.name() == name)
    }
}

/// The settings of a channel. An empty text stands for none.
#[derive(Clone, Default, PartialEq, Eq, Serialize)]
pub struct AddedChannel {
    pub name: String,
    pub kind: ChannelKind,
    /// The mail server, or the web address. That of a chat is its credential.
    #[serde(skip)]
    pub address: String,
    /// The password of a mail server, the key of PagerDuty, or the token of a webhook.
    #[serde(skip)]
    pub secret: String,
    pub recipients: Vec<String>,
    pub from: String,
    pub user: String,
    /// Whether mail is sent without STARTTLS.
    pub without_tls: bool,
    /// The lowest severity. `None`: the default of the setting.
    pub severity: Option<Severity>,
}

/// A setting of a channel that cannot be used. It never repeats the value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BadChannel {
    pub what: &'static str,
    pub takes: &'static str,
}

fn require(holds: bool, what: &'static str, takes: &'static str) -> Result<(), BadChannel> {
    if holds { Ok(()) } else { Err(BadChannel { what, takes }) }
}

/// Returns whether a text is one mail address, also as `Name <address>`.
fn is_mailbox(text: &str) -> bool {
    let named = text.strip_suffix('>').and_then(|rest| rest.rsplit_once('<'));
    let address = named.map_or(text, |(_, address)| address);
    let is_part = |part: &str| !part.is_empty() && !part.contains(['@', '<', '>', '"', ',', ';', ' ']);
    address.split_once('@').is_some_and(|(user, domain)| is_part(user) && is_part(domain))
}

impl AddedChannel {
    /// Errors: the first setting that is missing or invalid.
    pub fn check(&self) -> Result<(), BadChannel> {
        require(
            is_name(&self.name) && !self.name.contains('.'),
            "the name of a channel",
            "1 to 63 of a-z, 0-9, '_' and '-', starting with a letter or digit",
        )?;
        let mut texts =
            [&self.address, &self.secret, &self.from, &self.user].into_iter().chain(&self.recipients);
        let is_line = |text: &String| text.len() <= MAX_TEXT && !text.contains(char::is_control);
        require(texts.all(is_line), "each setting of a channel", "one line of at most 2,048 bytes")?;
        if self.kind == ChannelKind::Email {
            return self.check_mail();
        }
        let is_for_mail =
            !self.recipients.is_empty() || !self.from.is_empty() || !self.user.is_empty() || self.without_tls;
        require(!is_for_mail, "this kind of channel", "no settings of mail")?;
        let is_pager = self.kind == ChannelKind::PagerDuty;
        let has_address = self.has_scheme(["https://", "http://"]) || (is_pager && self.address.is_empty());
        require(
            has_address,
            "the address of the channel",
            "a valid URL that begins with https:// or http://",
        )?;
        match self.kind {
            ChannelKind::PagerDuty => require(!self.secret.is_empty(), "PagerDuty", "an integration key"),
            ChannelKind::Slack | ChannelKind::Teams => {
                require(self.secret.is_empty(), "a chat", "only its address")
            }
            ChannelKind::Email | ChannelKind::Webhook => Ok(()),
        }
    }

    fn check_mail(&self) -> Result<(), BadChannel> {
        let is_server = self.has_scheme(["smtps://", "smtp://"]) && !self.address.contains('@');
        require(is_server, "the mail server", "smtps://HOST, or smtp://HOST:PORT with STARTTLS")?;
        let has_recipients = (1..=MAX_RECIPIENTS).contains(&self.recipients.len());
        require(
            has_recipients && self.recipients.iter().all(|it| is_mailbox(it)),
            "the list of recipients",
            "1 to 20 mail addresses",
        )?;
        require(self.from.is_empty() || is_mailbox(&self.from), "the sender", "a mail address")?;
        require(
            self.user.is_empty() == self.secret.is_empty(),
            "the login at a mail server",
            "a user and a password",
        )?;
        require(!self.without_tls || self.secret.is_empty(), "a mail server without TLS", "no password")
    }

    fn has_scheme(&self, schemes: [&str; 2]) -> bool {
        let rest = schemes.iter().find_map(|scheme| self.address.strip_prefix(scheme));
        let Some(rest) = rest.filter(|rest| !rest.contains(char::is_whitespace)) else { return false };
        let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
        // A password, or an IPv6 address, has colons too.
        let port = authority.rsplit(['@', ']']).next().and_then(|host| host.split_once(':'));
        !authority.is_empty() && port.is_none_or(|(_, port)| port.parse::<u16>().is_ok())
    }
}

impl fmt::Debug for AddedChannel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AddedChannel")
            .field("name", &self.name)
            .field("kind", &self.kind)
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_names_the_setting_and_no_output_has_a_credential() {
        let chat = AddedChannel {
            name: "chat".into(),
            kind: ChannelKind::Slack,
            address: "https://hooks.example/s3cr3t".into(),
            ..AddedChannel::default()
        };
        let mail = AddedChannel {
            name: "mail".into(),
            address: "smtps://mail.example".into(),
            recipients: vec!["ops@example.org".into()],
            user: "ops".into(),
            secret: "s3cr3t".into(),
            ..AddedChannel::default()
        };
        assert_eq!((chat.check(), mail.check()), (Ok(()), Ok(())));
        assert!(!format!("{chat:?} {mail:?}").contains("s3cr3t"));
        for (channel, what) in [
            (AddedChannel { name: "report.chat".into(), ..chat.clone() }, "the name of a channel"),
            (
                AddedChannel { address: "file:///etc/shadow".into(), ..chat.clone() },
                "the address of the channel",
            ),
            (
                AddedChannel { address: "https://a.example:99999/".into(), ..chat.clone() },
                "the address of the channel",
            ),
            (
                AddedChannel { recipients: vec!["a@example.org, b@example.org".into()], ..mail.clone() },
                "the list of recipients",
            ),
            (AddedChannel { kind: ChannelKind::PagerDuty, ..chat }, "PagerDuty"),
            (
                AddedChannel { address: "smtps://ops:s3cr3t@mail.example".into(), ..mail.clone() },
                "the mail server",
            ),
            (AddedChannel { recipients: vec!["ops".into()], ..mail.clone() }, "the list of recipients"),
            (AddedChannel { from: "a@b\r\nBcc: c@d".into(), ..mail.clone() }, "each setting of a channel"),
            (AddedChannel { without_tls: true, ..mail }, "a mail server without TLS"),
        ] {
            assert_eq!(channel.check().map_err(|bad| bad.what), Err(what));
        }
    }
}
