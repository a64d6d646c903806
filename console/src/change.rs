//! A change that a person can make: the same in the address of its dialog, in the dialog's form, and in its undo.

mod access;
mod account;
mod action;
mod alerts;
mod capture;
mod carry_out;
mod channels;
mod enforcement;
mod feeds;
mod field;
mod honeytokens;
mod hosts;
mod known;
mod models;
mod people;
pub(crate) mod policy;
mod request;
mod sources;
mod suspects;

pub(crate) use action::{Action, Trial, Words};
pub(crate) use carry_out::Done;
pub(crate) use channels::send_test;
pub(crate) use field::{Control, Field, Wrong};
pub(crate) use known::Known;

use crate::{
    parts::{format_length, link},
    untrusted::text,
};
use maud::{Html, html};
use netguard_daemon::config::parse_duration;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Declares each act with its name in addresses, and its [`Action`].
macro_rules! acts {
    ($($(#[$comment:meta])* $act:ident $name:literal = $action:path,)*) => {
        /// What a change does.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
        pub(crate) enum Act {
            $($(#[$comment])* #[serde(rename = $name)] $act,)*
        }

        impl Act {
            #[cfg(test)]
            const ALL: &[Self] = &[$(Self::$act,)*];

            /// Returns the name in addresses, as serde reads it.
            pub(crate) const fn name(self) -> &'static str {
                match self {
                    $(Self::$act => $name,)*
                }
            }

            pub(crate) const fn action(self) -> &'static Action {
                match self {
                    $(Self::$act => &$action,)*
                }
            }
        }
    };
}

acts! {
    Block "block" = sources::BLOCK,
    Throttle "throttle" = sources::THROTTLE,
    /// Moves the end of a decision.
    Prolong "prolong" = sources::PROLONG,
    Unblock "unblock" = sources::UNBLOCK,
    /// Restores the state before a change of decisions or of the allowlist.
    Undo "undo" = sources::UNDO,
    /// Exempts a prefix from all blocks.
    Allow "allow" = sources::ALLOW,
    /// Ends such an exemption.
    Disallow "disallow" = sources::DISALLOW,
    /// Erases the standing of an address.
    Forget "forget" = sources::FORGET,
    Expect "expect" = suspects::EXPECT,
    Unexpect "unexpect" = suspects::UNEXPECT,
    SetMode "set-mode" = policy::MODE,
    SetStrictness "set-strictness" = policy::STRICTNESS,
    SetDurations "set-durations" = policy::DURATIONS,
    SetTrusted "set-trusted" = policy::TRUSTED,
    SetKind "set-kind" = policy::KIND,
    EditPolicy "edit-policy" = policy::EDIT,
    RestorePolicy "restore-policy" = policy::RESTORE,
    AddRule "add-rule" = access::ADD_RULE,
    SetRuleMode "set-rule-mode" = access::SET_RULE_MODE,
    RemoveRule "remove-rule" = access::REMOVE_RULE,
    LimitSite "limit-site" = access::LIMIT_SITE,
    RemoveSite "remove-site" = access::REMOVE_SITE,
    AcceptRanges "accept-ranges" = access::ACCEPT,
    Acknowledge "acknowledge" = alerts::ACKNOWLEDGE,
    Resolve "resolve" = alerts::RESOLVE,
    Silence "silence" = alerts::SILENCE,
    Unsilence "unsilence" = alerts::UNSILENCE,
    AddChannel "add-channel" = channels::ADD,
    RemoveChannel "remove-channel" = channels::REMOVE,
    /// Lets all hosts enforce what is limited to canaries.
    Promote "promote" = enforcement::PROMOTE,
    /// Takes back what is limited to canaries.
    Revert "revert" = enforcement::REVERT,
    AddFeed "add-feed" = feeds::ADD,
    SetFeed "set-feed" = feeds::SET,
    RefreshFeed "refresh-feed" = feeds::REFRESH,
    EnableFeed "enable-feed" = feeds::ENABLE,
    DisableFeed "disable-feed" = feeds::DISABLE,
    AcceptFeed "accept-feed" = feeds::ACCEPT,
    RemoveFeed "remove-feed" = feeds::REMOVE,
    CreateHoneytoken "create-honeytoken" = honeytokens::CREATE,
    RevokeHoneytoken "revoke-honeytoken" = honeytokens::REVOKE,
    TrainModel "train-model" = models::TRAIN,
    ActivateModel "activate-model" = models::ACTIVATE,
    ModelsOff "models-off" = models::OFF,
    ModelsOn "models-on" = models::ON,
    AddHost "add-host" = hosts::ADD,
    RemoveHost "remove-host" = hosts::REMOVE,
    RenameHost "rename-host" = hosts::RENAME,
    ReplaceHost "replace-host" = hosts::REPLACE,
    LabelHost "label-host" = hosts::LABEL,
    RevokeToken "revoke-token" = hosts::REVOKE_TOKEN,
    PauseCapture "pause-capture" = capture::PAUSE,
    ResumeCapture "resume-capture" = capture::RESUME,
    AddPerson "add-person" = people::ADD,
    /// Creates a new sign-in link.
    LinkPerson "link-person" = people::LINK,
    SetRole "set-role" = people::SET_ROLE,
    DisablePerson "disable-person" = people::DISABLE,
    EnablePerson "enable-person" = people::ENABLE,
    RemovePerson "remove-person" = people::REMOVE,
    SignOutPerson "sign-out-person" = people::SIGN_OUT,
    RemoveSecondFactor "remove-second-factor" = people::REMOVE_SECOND_FACTOR,
    CreateApiToken "create-api-token" = account::CREATE_TOKEN,
    RevokeApiToken "revoke-api-token" = account::REVOKE_TOKEN,
    /// Ends one of the person's own sessions, or all.
    EndSession "end-session" = account::END_SESSION,
}

/// A change with the values of its fields.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Change {
    pub(crate) act: Act,
    /// What it is about: an address or prefix, or the id or name of a decision, an alert, a rollout or a person.
    #[serde(default, alias = "prefix")]
    pub(crate) what: String,
    /// The other fields, by their names in [`Action::fields`].
    #[serde(flatten)]
    values: BTreeMap<String, String>,
}

impl Change {
    pub(crate) fn new(act: Act, what: impl Into<String>) -> Self {
        Self { act, what: what.into(), values: BTreeMap::new() }
    }

    /// Returns it with this value in a field.
    pub(crate) fn with(mut self, name: &str, value: impl Into<String>) -> Self {
        self.values.insert(name.to_owned(), value.into());
        self
    }

    /// Returns the value of a field, or an empty text.
    pub(crate) fn get(&self, name: &str) -> &str {
        if name == "what" { &self.what } else { self.values.get(name).map_or("", String::as_str) }
    }

    /// Returns it with exactly these fields, so that nothing takes effect that a form does not show.
    pub(crate) fn limited_to(&self, fields: &[Field]) -> Self {
        let value = |field: &Field| field.cleaned(self.values.get(field.name).unwrap_or(&field.initial));
        let others = fields.iter().filter(|field| field.name != "what");
        let values = others.map(|field| (field.name.to_owned(), value(field))).collect();
        Self { act: self.act, what: self.what.trim().to_owned(), values }
    }

    /// Returns the address of its dialog.
    pub(crate) fn preview_link(&self) -> String {
        let values = self.values.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let all: Vec<_> =
            [("act", self.act.name()), ("what", &self.what)].into_iter().chain(values).collect();
        link("/ui/preview", &all)
    }

    /// Returns it as an instruction, such as "Block 198.51.100.0/24 for 4 hours". `name` is what people call its subject.
    pub(crate) fn title(&self, name: &str) -> Html {
        let name = if name.is_empty() { self.what.as_str() } else { name };
        let lasting = parse_duration(self.get("ttl")).ok().filter(|length| !length.is_zero());
        html! {
            ((self.act.action().title)(text(name), self))
            @if let Some(length) = lasting { " for " (in_words(length)) }
        }
    }
}

/// Returns a duration in whole words if it has a single unit, such as "4 hours".
fn in_words(length: std::time::Duration) -> String {
    let short = format_length(length);
    let unit = [(" d", "day"), (" h", "hour"), (" min", "minute")].into_iter().find_map(|(suffix, unit)| {
        Some(crate::parts::counted(short.strip_suffix(suffix)?.parse::<u64>().ok()?, unit))
    });
    unit.unwrap_or(short)
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::extract::Query;

    #[test]
    fn a_change_is_an_instruction_that_people_read() {
        let title =
            |change: Change| change.title("").into_string().replace("<bdi>", "").replace("</bdi>", "");
        let block = || Change::new(Act::Block, "198.51.100.0/24");
        assert_eq!(
            title(block().with("ttl", "4h").with("as", "web")),
            "Block 198.51.100.0/24 at websites for 4 hours"
        );
        assert_eq!(title(block().with("ttl", "90m")), "Block 198.51.100.0/24 for 1 h 30 min");
        assert_eq!(title(Change::new(Act::SetRole, "alice").with("as", "admin:owner")), "Make alice owner");
    }

    #[test]
    fn a_value_without_a_field_has_no_effect() {
        for &act in Act::ALL {
            let change = Change::new(act, " x ").with("unseen", "1");
            let limited = change.limited_to(&change.fields(&Known::default()));
            assert_eq!((limited.what.as_str(), limited.get("unseen")), ("x", ""), "{act:?}");
        }
    }

    #[test]
    fn a_change_is_read_from_the_address_of_its_preview() {
        for &act in Act::ALL {
            let change = Change::new(act, "198.51.100.0/24").with("ttl", "4h").with("as", "a&b");
            let address = change.preview_link().parse().unwrap();
            assert_eq!(Query::<Change>::try_from_uri(&address).unwrap().0, change);
        }
        let short = "/ui/preview?act=block&prefix=192.0.2.9".parse().unwrap();
        assert_eq!(Query::<Change>::try_from_uri(&short).unwrap().0, Change::new(Act::Block, "192.0.2.9"));
    }
}
