//! Channels for alerts that people add.

use super::ConvertError;
use crate::v1;
use netguard_core::alert::{AddedChannel, ChannelKind};

impl TryFrom<v1::SetChannelRequest> for AddedChannel {
    type Error = ConvertError;

    fn try_from(wire: v1::SetChannelRequest) -> Result<Self, ConvertError> {
        let kind = ChannelKind::named(&wire.to);
        let kind = kind.ok_or(ConvertError::UnknownName {
            field: "to",
            takes: "email, slack, teams, pagerduty or webhook",
        })?;
        let severity =
            Some(wire.severity).filter(|name| !name.is_empty()).map(|name| name.parse()).transpose();
        // Pasted text often has a space or a line break at an end.
        let trimmed = |text: &str| text.trim().to_owned();
        let name = trimmed(&wire.name).to_lowercase();
        Ok(Self {
            name: if name.is_empty() { kind.name().to_owned() } else { name },
            kind,
            address: trimmed(&wire.address),
            secret: trimmed(&wire.secret),
            recipients: wire.recipients.iter().map(|it| trimmed(it)).filter(|it| !it.is_empty()).collect(),
            from: trimmed(&wire.from),
            user: trimmed(&wire.user),
            without_tls: wire.without_tls,
            severity: severity.map_err(|_| ConvertError::UnknownName {
                field: "severity",
                takes: "informational, notice, warning, error or critical",
            })?,
        })
    }
}

impl From<AddedChannel> for v1::SetChannelRequest {
    fn from(channel: AddedChannel) -> Self {
        let AddedChannel { name, kind, address, secret, recipients, from, user, without_tls, severity } =
            channel;
        let severity = severity.map(|it| it.name().to_owned()).unwrap_or_default();
        Self {
            name,
            to: kind.name().to_owned(),
            address,
            secret,
            recipients,
            from,
            user,
            without_tls,
            severity,
        }
    }
}
