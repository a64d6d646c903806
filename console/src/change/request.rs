//! The request by which a change is made. Its preview gets the same one.

use super::{Act, Change, Field, Known, Wrong, action::Input};
use crate::parts::Moment;
use netguard_core::{
    identity::{NAME_FORM, is_name},
    net::{Prefix, PrefixError},
};
use netguard_daemon::config::parse_duration;
use netguard_proto::v1::{SetPersonRequest, preview_request::Change as Request};
use std::str::FromStr;

/// The longest reason that the ledger stores, in bytes.
const MAX_REASON_BYTES: usize = 512;

impl Change {
    pub(crate) fn fields(&self, known: &Known) -> Vec<Field> {
        (self.act.action().fields)(self, known)
    }

    /// Returns the request for the cluster. Durations count from `now`.
    pub(crate) fn request(&self, known: &Known, now: Moment) -> Result<Request, Wrong> {
        if let Some(empty) =
            self.fields(known).iter().find(|it| it.is_required && self.get(it.name).is_empty())
        {
            return Err(Wrong::at(empty.name, "this is needed"));
        }
        let (what, reason) = (self.what.clone(), self.get("reason").to_owned());
        if reason.len() > MAX_REASON_BYTES || reason.contains(char::is_control) {
            return Err(Wrong::at("reason", format!("write one line of at most {MAX_REASON_BYTES} bytes")));
        }
        let seconds = self.seconds("ttl")?.unwrap_or(0);
        (self.act.action().request)(Input { change: self, known, what, reason, seconds, now })
    }

    /// Returns the change that a request makes, for the undo that the cluster offers. `None`: no dialog has it.
    pub(crate) fn from_request(request: Request) -> Option<Self> {
        Some(match request {
            // Its subject is the log index of the change, which is not known before that is made.
            Request::Undo(_) => Self::new(Act::Undo, ""),
            Request::ApplyPolicy(undo) => {
                Self::new(Act::RestorePolicy, undo.base_version.saturating_sub(1).to_string())
                    .with("base", undo.base_version.to_string())
            }
            Request::RemovePerson(request) => Self::new(Act::RemovePerson, request.name),
            Request::SetPerson(SetPersonRequest { name, role, disabled, .. }) => match disabled {
                Some(true) => Self::new(Act::DisablePerson, name),
                Some(false) => Self::new(Act::EnablePerson, name),
                None => Self::new(Act::SetRole, name).with("as", role),
            },
            _ => return None,
        })
    }

    /// Returns the value of a field, unless it is empty.
    pub(super) fn given(&self, field: &str) -> Option<String> {
        Some(self.get(field).to_owned()).filter(|value| !value.is_empty())
    }

    /// Returns the words of a field, which spaces, commas or semicolons separate.
    pub(super) fn list(&self, field: &str) -> impl Iterator<Item = &str> {
        self.get(field).split([',', ';', ' ', '\n']).filter(|word| !word.is_empty())
    }

    pub(super) fn seconds(&self, field: &'static str) -> Result<Option<u64>, Wrong> {
        self.given(field).map(|text| seconds_of(field, &text)).transpose()
    }

    pub(super) fn whole<N: FromStr>(&self, field: &'static str) -> Result<Option<N>, Wrong> {
        let number = self.given(field).map(|text| text.parse());
        number.transpose().map_err(|_| Wrong::at(field, "write a whole number"))
    }

    /// Returns the number of an alert, a silence, a rollout or a version.
    pub(super) fn number(&self) -> Result<u64, Wrong> {
        self.what.parse().map_err(|_| Wrong::at("what", format!("`{}` is not a number", self.what)))
    }

    /// Returns a field that is empty, an address or a network.
    pub(super) fn prefix(&self, field: &'static str) -> Result<String, Wrong> {
        let wrong = |why| match why {
            PrefixError::Address => Wrong::at(field, "this is no IP address or network such as 192.0.2.0/24"),
            why => Wrong::at(field, why.to_string()),
        };
        self.given(field).map(|text| text.parse::<Prefix>()).transpose().map_err(wrong)?;
        Ok(self.get(field).to_owned())
    }

    /// Returns a field with a new name.
    pub(super) fn name(&self, field: &'static str) -> Result<String, Wrong> {
        self.given(field)
            .filter(|name| is_name(name))
            .ok_or_else(|| Wrong::at(field, format!("a name has {NAME_FORM}")))
    }
}

pub(super) fn seconds_of(field: &'static str, text: &str) -> Result<u64, Wrong> {
    let wrong = |_| Wrong::at(field, format!("`{text}` is no duration such as 30m, 4h or 7d"));
    parse_duration(text).map(|length| length.as_secs()).map_err(wrong)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wrong_input_names_its_field() {
        let block = |what| Change::new(Act::Block, what);
        for (change, field) in [
            (block(""), "what"),
            (block("192.0.2.300"), "what"),
            (block("192.0.2.3").with("ttl", "soon"), "ttl"),
            (block("192.0.2.3").with("reason", "x".repeat(513)), "reason"),
            (Change::new(Act::Resolve, "7"), "as"),
            (Change::new(Act::RenameHost, "web-1").with("to", "Web 2"), "to"),
            (Change::new(Act::Silence, "").with("ttl", "1h").with("source", "a"), "source"),
            (Change::new(Act::AddHost, "").with("uses", "many"), "uses"),
        ] {
            assert_eq!(change.request(&Known::default(), Moment(1)).unwrap_err().field, field, "{change:?}");
        }
    }
}
