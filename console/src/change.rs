//! A change that a person can make: the same in the address of its preview, in the form that confirms it, and in its undo.

mod access;
mod action;
mod alerts;
mod capture;
mod carry_out;
mod enforcement;
mod feeds;
mod honeytokens;
mod hosts;
mod models;
mod people;
mod request;
mod sources;
mod suspects;
mod words;

pub(crate) use action::{Action, Trial, Words};
pub(crate) use carry_out::Done;
pub(crate) use feeds::FeedForm;

use crate::parts::link;
use netguard_daemon::config::parse_duration;
use serde::{Deserialize, Serialize};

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
    Unblock "unblock" = sources::UNBLOCK,
    /// Exempts a prefix from all blocks.
    Allow "allow" = sources::ALLOW,
    /// Ends such an exemption.
    Disallow "disallow" = sources::DISALLOW,
    /// Erases the standing of an address.
    Forget "forget" = sources::FORGET,
    Expect "expect" = suspects::EXPECT,
    Unexpect "unexpect" = suspects::UNEXPECT,
    AcceptRanges "accept-ranges" = access::ACCEPT,
    Acknowledge "acknowledge" = alerts::ACKNOWLEDGE,
    Resolve "resolve" = alerts::RESOLVE,
    Silence "silence" = alerts::SILENCE,
    Unsilence "unsilence" = alerts::UNSILENCE,
    RemoveChannel "remove-channel" = alerts::REMOVE_CHANNEL,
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
    /// The verdict about an alert, the role of a person, or the kind and format of a honeytoken.
    #[serde(default, rename = "as")]
    pub(crate) choice: String,
    /// For a silence: alerts about this host, and about these attackers. For a honeytoken, `host` is the URL of its decoy.
    #[serde(default)]
    pub(crate) host: String,
    #[serde(default)]
    pub(crate) source: String,
    /// For a resolved alert: its ATT&CK technique. Only forms have it.
    #[serde(default)]
    pub(crate) technique: String,
    /// For a feed: its settings. Only forms have them, and no links.
    #[serde(flatten)]
    pub(crate) feed: Box<FeedForm>,
}

impl Change {
    pub(crate) fn new(act: Act, what: impl Into<String>) -> Self {
        let [ttl, reason, choice, host, source, technique] = Default::default();
        Self { act, what: what.into(), ttl, reason, choice, host, source, technique, feed: Box::default() }
    }

    /// Returns the address of the page that says what the change would do.
    pub(crate) fn preview_link(&self) -> String {
        let Self { act, what, ttl, reason, choice, host, source, .. } = self;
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

#[cfg(test)]
mod tests {
    use super::*;
    use axum::extract::Query;

    #[test]
    fn a_change_is_read_from_the_address_of_its_preview() {
        for &act in Act::ALL {
            let change =
                Change { ttl: "4h".into(), choice: "a&b".into(), ..Change::new(act, "198.51.100.0/24") };
            let address = change.preview_link().parse().unwrap();
            assert_eq!(Query::<Change>::try_from_uri(&address).unwrap().0, change);
        }
        let short = "/ui/preview?act=block&prefix=192.0.2.9".parse().unwrap();
        assert_eq!(Query::<Change>::try_from_uri(&short).unwrap().0, Change::new(Act::Block, "192.0.2.9"));
    }
}
