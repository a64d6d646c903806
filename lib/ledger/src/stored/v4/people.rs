//! People, their sessions and their API tokens.

use super::Role;
use crate as ledger;
use crate::{
    people,
    stored::{Map, v3::Timestamp},
};
use std::net::IpAddr;

stored! {
    pub struct SecretHash([u8; 32]) for people::SecretHash
}

stored! {
    pub struct SignedIn for people::SignedIn {
        name: String,
        role: Role,
        token: Option<String>,
        secret: SecretHash,
    }
}

stored! {
    pub(crate) struct People for people::People {
        by_name: Map<String, Person>,
        sessions: Map<SecretHash, Session>,
        tokens: Map<SecretHash, ApiToken>,
        console_url: String,
        changes: u64,
    }
}

stored! {
    pub(crate) struct Person for people::Person {
        name: String,
        role: Role,
        account: Account,
        is_disabled: bool,
        created_by: String,
        created_at: Timestamp,
        link: Option<SignInLink>,
        browsers: Vec<SecretHash>,
    }
    without { second_factor = None::<people::SecondFactor> }
}

stored! {
    pub(crate) enum Account for people::Account {
        Local { password_hash: Option<String> },
        Oidc { issuer: String, subject: String },
    }
}

stored! {
    pub(crate) struct SignInLink for people::SignInLink { secret: SecretHash, expires_at: Timestamp }
}

stored! {
    pub(crate) struct Session for people::Session {
        person: String,
        started_at: Timestamp,
        used_at: Timestamp,
        recorded_at: Timestamp,
        address: Option<IpAddr>,
    }
}

stored! {
    pub(crate) struct ApiToken for people::ApiToken {
        name: String,
        person: String,
        role: Role,
        created_at: Timestamp,
        expires_at: Timestamp,
        used_at: Option<Timestamp>,
    }
    without { taxii_only = false }
}

stored! {
    pub enum PeopleCommand for ledger::PeopleCommand {
        Add { name: String, role: Role, link: Option<NewLink> },
        Change { name: String, role: Option<Role>, is_disabled: Option<bool>, link: Option<NewLink> },
        Remove { name: String },
        SignIn { by: SignInProof, session: NewSession },
        SetPassword { name: String, previous: Option<String>, password_hash: String, keep: SecretHash },
        EndSessions { name: String, session: Option<String> },
        RecordUse { uses: Vec<SecretUse> },
        CreateApiToken { name: String, person: String, role: Role, secret: SecretHash, ttl_seconds: u64 },
        RevokeApiToken { name: String, person: String },
        SetConsoleUrl { url: String },
        NotSignedIn { refused: Vec<RefusedSignIn> },
    }
    without { SignInWithCode, AddSecondFactor, RenewRecoveryCodes, RemoveSecondFactor, CreateTaxiiToken }
}

stored! {
    pub enum SignInProof for ledger::SignInProof {
        Password { name: String, password_hash: String },
        Link { name: String, secret: SecretHash, password_hash: Option<String> },
        Oidc { issuer: String, subject: String, name: String, role: Role },
    }
}

stored! {
    pub struct NewSession for ledger::NewSession {
        secret: SecretHash,
        address: Option<IpAddr>,
        browser: Option<SecretHash>,
    }
}

stored! {
    pub struct RefusedSignIn for ledger::RefusedSignIn {
        name: String,
        address: Option<IpAddr>,
        attempts: u64,
    }
}

stored! { pub struct NewLink for ledger::NewLink { secret: SecretHash, ttl_seconds: u64 } }
stored! { pub struct SecretUse for ledger::SecretUse { secret: SecretHash, at: Timestamp } }
