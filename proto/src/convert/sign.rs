//! Signs that a host is compromised.

use super::{
    ConvertError, at_most,
    scalar::{known_time, short_text},
};
use crate::v1;
use netguard_core::{
    sign::{Sign, SignKind},
    time::format_rounded,
};
use std::time::Duration;

impl From<Sign> for v1::Sign {
    fn from(sign: Sign) -> Self {
        let Sign { first_at, last_at, kind, peer, port, name, text, marks, owner, hours, pauses_ms } = sign;
        let (kind, first_at, last_at) = (kind.name().to_owned(), first_at.as_micros(), last_at.as_micros());
        Self { kind, peer, port: port.into(), name, text, marks, owner, first_at, last_at, hours, pauses_ms }
    }
}

/// Returns `None` for a kind that only a newer version knows.
pub(super) fn read(wire: v1::Sign) -> Result<Option<Sign>, ConvertError> {
    let Some(kind) = SignKind::from_name(&wire.kind) else { return Ok(None) };
    at_most("sign.hours", wire.hours.len(), Sign::HOURS)?;
    at_most("sign.pauses_ms", wire.pauses_ms.len(), Sign::HOURS)?;
    Ok(Some(Sign {
        first_at: known_time("sign.first_at", wire.first_at)?,
        last_at: known_time("sign.last_at", wire.last_at)?,
        kind,
        peer: short_text("sign.peer", wire.peer, Sign::MAX_NAME)?,
        name: short_text("sign.name", wire.name, Sign::MAX_NAME)?,
        text: short_text("sign.text", wire.text, Sign::MAX_TEXT)?,
        port: wire.port.try_into().unwrap_or(0),
        marks: wire.marks,
        owner: short_text("sign.owner", wire.owner, Sign::MAX_NAME)?,
        hours: wire.hours,
        pauses_ms: wire.pauses_ms,
    }))
}

impl v1::WeighedSign {
    /// Describes its owner, its circumstances, and what the fleet knows about its peer.
    #[must_use]
    pub fn details(&self, now_us: u64) -> String {
        let age = format_rounded(Duration::from_micros(now_us.saturating_sub(self.first_at_us)));
        let hosts = match self.callers {
            0 => String::new(),
            1 => "only this host; ".to_owned(),
            callers => format!("{callers} hosts; "),
        };
        let day = if self.first_day { ", on the host's first day" } else { "" };
        let fleet = format!("{hosts}began {age} ago{day}");
        let all = [&self.owner].into_iter().chain(&self.circumstances).chain([&fleet]);
        all.map(String::as_str).filter(|text| !text.is_empty()).collect::<Vec<_>>().join("; ")
    }
}
