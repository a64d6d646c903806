//! Commands that manage who uses the console.

use crate::moment::parse_seconds;
use clap::{Subcommand, ValueEnum};

/// What a person or an API token may do.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum PersonRole {
    /// Read everything
    Viewer,
    /// Also block, unblock and allow
    Operator,
    /// Everything, also change the policy and who may do what
    Owner,
}

impl PersonRole {
    /// Returns the name of the role in the protocol.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Viewer => "admin:viewer",
            Self::Operator => "admin:operator",
            Self::Owner => "admin:owner",
        }
    }
}

#[derive(Debug, Clone, Subcommand)]
pub enum PeopleCommand {
    /// Add a user, and print a link with which they sign in once and choose a password
    #[command(
        after_help = "Example:\n  netguard people add alice --role owner\n\nPass the link on where others cannot read it: the first person to open it is signed in. Users with an account at your OpenID Connect provider need no link, see `sign_in` in the coordinators' configuration."
    )]
    Add {
        /// Name for signing in, and in the audit trail
        name: String,
        /// What the person may do
        #[arg(long, value_enum)]
        role: PersonRole,
        /// How long the link can be used [default: 1h]
        #[arg(long, value_parser = parse_seconds, value_name = "DURATION")]
        ttl: Option<u64>,
    },
    /// List all with their roles and last use (the default without a subcommand)
    List,
    /// Print a new sign-in link, for somebody who forgot the password
    Link {
        /// Name of the person
        name: String,
        /// How long the link can be used [default: 1h]
        #[arg(long, value_parser = parse_seconds, value_name = "DURATION")]
        ttl: Option<u64>,
    },
    /// Remove the second factor of somebody who lost both the app and the recovery codes
    RemoveSecondFactor {
        /// Name of the person
        name: String,
    },
    /// Change what a user may do, from this moment on
    Role {
        /// Name of the person
        name: String,
        /// The new role
        #[arg(value_enum)]
        role: PersonRole,
    },
    /// Sign a user out everywhere, and refuse new sign-ins and API tokens
    Disable {
        /// Name of the person
        name: String,
    },
    /// Let a disabled user sign in again
    Enable {
        /// Name of the person
        name: String,
    },
    /// Remove a user with all sessions and API tokens
    Remove {
        /// Name of the person
        name: String,
    },
    /// Sign a user out in all browsers
    SignOut {
        /// Name of the person
        name: String,
    },
}

#[derive(Debug, Clone, Subcommand)]
pub enum ApiTokenCommand {
    /// Create a token, which is shown only once
    #[command(
        after_help = "Example:\n  netguard api-tokens create backup --person alice --role viewer --ttl 30d\n\nPrograms send it as `Authorization: Bearer TOKEN` to the console's REST API."
    )]
    Create {
        /// Name of the token, unique among those of the person
        name: String,
        /// The person in whose name the program acts
        #[arg(long)]
        person: String,
        /// What the program may do, at most what the person may
        #[arg(long, value_enum, default_value = "viewer")]
        role: PersonRole,
        /// Let the token read the shared blocks over TAXII, and nothing else
        #[arg(long, conflicts_with = "role")]
        taxii_only: bool,
        /// How long the token is valid, at most 366d [default: 90d]
        #[arg(long, value_parser = parse_seconds, value_name = "DURATION")]
        ttl: Option<u64>,
    },
    /// List all with their last use (the default without a subcommand)
    List,
    /// Revoke a token
    Revoke {
        /// Name of the token
        name: String,
        /// Name of the person who uses it
        #[arg(long)]
        person: String,
    },
}
