//! A change that a person can make: the same in the address of its preview, in the form that confirms it, and in its undo.

mod carry_out;
mod request;
mod words;

pub(crate) use carry_out::Done;

use crate::parts::link;
use netguard_daemon::config::parse_duration;
use serde::{Deserialize, Serialize};

/// What a change does.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Act {
    Block,
    Throttle,
    Unblock,
    /// Exempts a prefix from all blocks.
    Allow,
    /// Ends such an exemption.
    Disallow,
    Acknowledge,
    Resolve,
    Silence,
    Unsilence,
    /// Lets all hosts enforce what is limited to canaries.
    Promote,
    /// Takes back what is limited to canaries.
    Revert,
    ResetBreaker,
    AddPerson,
    /// Creates a new sign-in link.
    LinkPerson,
    SetRole,
    DisablePerson,
    EnablePerson,
    RemovePerson,
    SignOutPerson,
}

/// A change with its parameters. Those that it does not need are empty.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Change {
    pub(crate) act: Act,
    /// What it is about: an address or prefix, or the id or name of a decision, an alert, a rollout or a person.
    #[serde(default, alias = "prefix")]
    pub(crate) what: String,
    /// For how long, such as `4h`. Empty: as long as the cluster does by default.
    #[serde(default)]
    pub(crate) ttl: String,
    /// Why, for the audit trail.
    #[serde(default)]
    pub(crate) reason: String,
    /// The verdict about an alert, or the role of a person.
    #[serde(default, rename = "as")]
    pub(crate) choice: String,
    /// For a silence: alerts about this host, and about these attackers.
    #[serde(default)]
    pub(crate) host: String,
    #[serde(default)]
    pub(crate) source: String,
}

impl Change {
    pub(crate) fn new(act: Act, what: impl Into<String>) -> Self {
        let [ttl, reason, choice, host, source] = Default::default();
        Self { act, what: what.into(), ttl, reason, choice, host, source }
    }

    /// Returns the address of the page that says what the change would do.
    pub(crate) fn preview_link(&self) -> String {
        let Self { act, what, ttl, reason, choice, host, source } = self;
        let parameters: [(&str, &str); 7] = [
            ("act", act.name()),
            ("what", what),
            ("ttl", ttl),
            ("as", choice),
            ("host", host),
            ("source", source),
            ("reason", reason),
        ];
        link("/ui/preview", &parameters)
    }

    /// Returns the duration in seconds. 0: none is given.
    ///
    /// Errors: why the text is no duration.
    pub(crate) fn seconds(&self) -> Result<u64, String> {
        if self.ttl.is_empty() { Ok(0) } else { Ok(parse_duration(&self.ttl)?.as_secs()) }
    }
}

impl Act {
    /// Returns the name in addresses, as serde reads it.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Block => "block",
            Self::Throttle => "throttle",
            Self::Unblock => "unblock",
            Self::Allow => "allow",
            Self::Disallow => "disallow",
            Self::Acknowledge => "acknowledge",
            Self::Resolve => "resolve",
            Self::Silence => "silence",
            Self::Unsilence => "unsilence",
            Self::Promote => "promote",
            Self::Revert => "revert",
            Self::ResetBreaker => "reset-breaker",
            Self::AddPerson => "add-person",
            Self::LinkPerson => "link-person",
            Self::SetRole => "set-role",
            Self::DisablePerson => "disable-person",
            Self::EnablePerson => "enable-person",
            Self::RemovePerson => "remove-person",
            Self::SignOutPerson => "sign-out-person",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::extract::Query;

    #[test]
    fn a_change_is_read_from_the_address_of_its_preview() {
        let acts = [
            Act::Block,
            Act::Throttle,
            Act::Unblock,
            Act::Allow,
            Act::Disallow,
            Act::Acknowledge,
            Act::Resolve,
            Act::Silence,
            Act::Unsilence,
            Act::Promote,
            Act::Revert,
            Act::ResetBreaker,
            Act::AddPerson,
            Act::LinkPerson,
            Act::SetRole,
            Act::DisablePerson,
            Act::EnablePerson,
            Act::RemovePerson,
            Act::SignOutPerson,
        ];
        for act in acts {
            let change =
                Change { ttl: "4h".into(), choice: "a&b".into(), ..Change::new(act, "198.51.100.0/24") };
            let address = change.preview_link().parse().unwrap();
            assert_eq!(Query::<Change>::try_from_uri(&address).unwrap().0, change);
        }
        let short = "/ui/preview?act=block&prefix=192.0.2.9".parse().unwrap();
        assert_eq!(Query::<Change>::try_from_uri(&short).unwrap().0, Change::new(Act::Block, "192.0.2.9"));
    }
}
