//! The commands about people, and their descriptions for the audit trail.

use crate::people::{CodeProof, SecondFactor, SecretHash};
use netguard_core::{
    escape::beginning,
    identity::Role,
    time::{Timestamp, format_duration},
};
use serde::Serialize;
use std::{fmt, net::IpAddr};

/// Longest description of a command, in bytes: that of refused sign-ins under 20 names.
const MAX_SUBJECT: usize = 2_560;

/// A command about people.
#[derive(Clone, PartialEq, Eq, Serialize)]
pub enum PeopleCommand {
    Add {
        name: String,
        role: Role,
        link: Option<NewLink>,
    },
    /// Changes the given fields. Disabling a person ends all their sessions.
    Change {
        name: String,
        role: Option<Role>,
        is_disabled: Option<bool>,
        link: Option<NewLink>,
    },
    /// Removes a person with their sessions and API tokens.
    Remove {
        name: String,
    },
    /// Begins a session.
    SignIn {
        by: SignInProof,
        session: NewSession,
    },
    /// Changes the password, and ends all sessions except the one with the secret `keep`. `previous` is the hash of the
    /// old password, which the coordinator has checked.
    SetPassword {
        name: String,
        previous: Option<String>,
        password_hash: String,
        keep: SecretHash,
    },
    /// Ends all sessions of a person, or the one with this id.
    EndSessions {
        name: String,
        session: Option<String>,
    },
    /// Records when sessions and API tokens were last used.
    RecordUse {
        uses: Vec<SecretUse>,
    },
    CreateApiToken {
        name: String,
        person: String,
        role: Role,
        secret: SecretHash,
        ttl_seconds: u64,
    },
    /// Creates an API token that only reads TAXII. Since version 6.
    CreateTaxiiToken {
        name: String,
        person: String,
        secret: SecretHash,
        ttl_seconds: u64,
    },
    RevokeApiToken {
        name: String,
        person: String,
    },
    /// Records the URL of the console.
    SetConsoleUrl {
        url: String,
    },
    /// Records attempts to sign in that were refused, for the audit trail.
    NotSignedIn {
        refused: Vec<RefusedSignIn>,
    },
    /// Begins a session of a person who has a second factor.
    SignInWithCode {
        by: SignInProof,
        code: CodeProof,
        session: NewSession,
    },
    /// Turns a second factor on, and ends all sessions except the one with the secret `keep`.
    AddSecondFactor {
        name: String,
        factor: SecondFactor,
        keep: SecretHash,
    },
    /// Replaces all recovery codes.
    RenewRecoveryCodes {
        name: String,
        code: CodeProof,
        recovery_codes: Vec<SecretHash>,
    },
    /// Turns a second factor off. People need a code for their own, and owners none for that of another person.
    RemoveSecondFactor {
        name: String,
        code: Option<CodeProof>,
    },
}

/// The method by which a person signed in. The coordinator has checked it.
#[derive(Clone, PartialEq, Eq, Serialize)]
pub enum SignInProof {
    /// By the password with this hash.
    Password { name: String, password_hash: String },
    /// By a link, which becomes invalid. The person may also have chosen a password.
    Link { name: String, secret: SecretHash, password_hash: Option<String> },
    /// By an OpenID Connect provider. `name` is the person's name there. The person is added at the first sign-in.
    Oidc { issuer: String, subject: String, name: String, role: Role },
}

/// A session to begin.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct NewSession {
    pub secret: SecretHash,
    pub address: Option<IpAddr>,
    /// The secret that will identify the browser, unless it has one already.
    pub browser: Option<SecretHash>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct NewLink {
    pub secret: SecretHash,
    pub ttl_seconds: u64,
}

/// The last use of a session or API token.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct SecretUse {
    pub secret: SecretHash,
    pub at: Timestamp,
}

/// Refused attempts to sign in under the same name from the same address.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct RefusedSignIn {
    /// Empty if the name is invalid, or if the attempt was made with a link or an account at a provider.
    pub name: String,
    pub address: Option<IpAddr>,
    pub attempts: u64,
}

impl fmt::Display for RefusedSignIn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.attempts)?;
        if !self.name.is_empty() {
            write!(f, " as {}", self.name)?;
        }
        match self.address {
            Some(address) => write!(f, " from {address}"),
            None => Ok(()),
        }
    }
}

/// Without hashes of passwords, so that no log contains them.
impl fmt::Debug for PeopleCommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.action(), self.subject())
    }
}

impl fmt::Debug for SignInProof {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// Describes it for the audit trail.
impl fmt::Display for SignInProof {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Password { name, .. } => write!(f, "{name} by password"),
            Self::Link { name, .. } => write!(f, "{name} by link"),
            Self::Oidc { name, issuer, .. } => write!(f, "{name} by {issuer}"),
        }
    }
}

impl PeopleCommand {
    /// Returns whether the audit trail records the command: all but the use of sessions.
    #[must_use]
    pub const fn is_audited(&self) -> bool {
        !matches!(self, Self::RecordUse { .. })
    }

    /// Returns the name of the action in the audit trail.
    #[must_use]
    pub const fn action(&self) -> &'static str {
        match self {
            Self::Add { .. } => "person.add",
            Self::Change { .. } => "person.change",
            Self::Remove { .. } => "person.remove",
            Self::SignIn { .. } | Self::SignInWithCode { .. } => "session.begin",
            Self::AddSecondFactor { .. } => "second_factor.add",
            Self::RenewRecoveryCodes { .. } => "second_factor.renew",
            Self::RemoveSecondFactor { .. } => "second_factor.remove",
            Self::SetPassword { .. } => "person.password",
            Self::EndSessions { .. } => "session.end",
            Self::RecordUse { .. } => "session.use",
            Self::CreateApiToken { .. } | Self::CreateTaxiiToken { .. } => "api_token.create",
            Self::RevokeApiToken { .. } => "api_token.revoke",
            Self::SetConsoleUrl { .. } => "console.address",
            Self::NotSignedIn { .. } => "session.refused",
        }
    }

    /// Describes the command for the audit trail. It never contains a secret, and is short even if a refused command
    /// contains long names.
    #[must_use]
    pub fn subject(&self) -> String {
        beginning(&self.whole_subject(), MAX_SUBJECT).to_owned()
    }

    fn whole_subject(&self) -> String {
        match self {
            Self::Add { name, role, .. } => format!("{name} as {role}"),
            Self::Change { name, role, is_disabled, link } => {
                let role = role.map(|role| format!("role {role}"));
                let is_disabled = is_disabled.map(|it| if it { "disabled" } else { "enabled" }.to_owned());
                let link = link.as_ref().map(|_| "new link".to_owned());
                let changes: Vec<_> = [role, is_disabled, link].into_iter().flatten().collect();
                format!("{name}: {}", changes.join(", "))
            }
            Self::Remove { name }
            | Self::SetPassword { name, .. }
            | Self::AddSecondFactor { name, .. }
            | Self::RenewRecoveryCodes { name, .. }
            | Self::RemoveSecondFactor { name, .. }
            | Self::EndSessions { name, session: None } => name.clone(),
            Self::SignIn { by, session } => match session.address {
                Some(address) => format!("{by} from {address}"),
                None => by.to_string(),
            },
            Self::SignInWithCode { by, code, session } => {
                let code = if matches!(code, CodeProof::Step(_)) { "code" } else { "recovery code" };
                let from = session.address.map(|address| format!(" from {address}")).unwrap_or_default();
                format!("{by} and {code}{from}")
            }
            Self::EndSessions { name, session: Some(session) } => format!("{name}: {session}"),
            Self::RecordUse { uses } => format!("{} uses", uses.len()),
            Self::CreateApiToken { name, person, role, ttl_seconds, .. } => {
                format!("{name} of {person} as {role} for {}", format_duration(*ttl_seconds))
            }
            Self::CreateTaxiiToken { name, person, ttl_seconds, .. } => {
                format!("{name} of {person} for TAXII for {}", format_duration(*ttl_seconds))
            }
            Self::RevokeApiToken { name, person } => format!("{name} of {person}"),
            Self::SetConsoleUrl { url } => url.clone(),
            Self::NotSignedIn { refused } => {
                refused.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
            }
        }
    }
}
