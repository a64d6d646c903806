//! Users, their sessions, their second factors and their API tokens.

use crate::{
    NewLink, NewSession, PeopleCommand, RefusedSignIn, SecretUse, SignInProof,
    people::{
        Account, ApiToken, CodeProof, People, Person, SecondFactor, SecretHash, Session, SignInLink, SignedIn,
    },
    stored::{
        format::{AsOf, Changed},
        standard::Map,
    },
};
use netguard_core::{identity::Role, time::Timestamp};
use std::net::IpAddr;

/// The role in a command about users or in an API token. Version 5 stores only the roles of version 4 there.
type GrantedRole = Changed<6, AsOf<4, Role>, Role>;

stored! { struct SecretHash([u8; 32]) }
stored! { struct SignedIn { name: String, role: AsOf<4, Role>, token: Option<String>, secret: SecretHash } }

stored! {
    struct People {
        by_name: Map<String, Person>,
        sessions: Map<SecretHash, Session>,
        tokens: Map<SecretHash, ApiToken>,
        console_url: String,
        changes: u64,
    }
}

stored! {
    struct Person {
        name: String,
        role: AsOf<4, Role>,
        account: Account,
        is_disabled: bool,
        created_by: String,
        created_at: Timestamp,
        link: Option<SignInLink>,
        browsers: Vec<SecretHash>,
        #[since(5, absent = None)]
        second_factor: Option<SecondFactor>,
    }
}

stored! { enum Account { Local { password_hash: Option<String> }, Oidc { issuer: String, subject: String } } }
stored! { struct SignInLink { secret: SecretHash, expires_at: Timestamp } }

stored! {
    struct Session {
        person: String,
        started_at: Timestamp,
        used_at: Timestamp,
        recorded_at: Timestamp,
        address: Option<IpAddr>,
    }
}

stored! {
    struct ApiToken {
        name: String,
        person: String,
        role: GrantedRole,
        created_at: Timestamp,
        expires_at: Timestamp,
        used_at: Option<Timestamp>,
        #[since(6, absent = false)]
        taxii_only: bool,
    }
}

stored! {
    enum PeopleCommand {
        Add { name: String, role: GrantedRole, link: Option<NewLink> },
        Change { name: String, role: Option<GrantedRole>, is_disabled: Option<bool>, link: Option<NewLink> },
        Remove { name: String },
        SignIn { by: SignInProof, session: NewSession },
        SetPassword { name: String, previous: Option<String>, password_hash: String, keep: SecretHash },
        EndSessions { name: String, session: Option<String> },
        RecordUse { uses: Vec<SecretUse> },
        CreateApiToken {
            name: String,
            person: String,
            role: GrantedRole,
            secret: SecretHash,
            ttl_seconds: u64,
        },
        RevokeApiToken { name: String, person: String },
        SetConsoleUrl { url: String },
        NotSignedIn { refused: Vec<RefusedSignIn> },
        #[since(5)]
        SignInWithCode { by: SignInProof, code: CodeProof, session: NewSession },
        #[since(5)]
        AddSecondFactor { name: String, factor: SecondFactor, keep: SecretHash },
        #[since(5)]
        RenewRecoveryCodes { name: String, code: CodeProof, recovery_codes: Vec<SecretHash> },
        #[since(5)]
        RemoveSecondFactor { name: String, code: Option<CodeProof> },
        #[since(6)]
        CreateTaxiiToken { name: String, person: String, secret: SecretHash, ttl_seconds: u64 },
    }
}

stored! {
    enum SignInProof {
        Password { name: String, password_hash: String },
        Link { name: String, secret: SecretHash, password_hash: Option<String> },
        Oidc { issuer: String, subject: String, name: String, role: AsOf<4, Role> },
    }
}

stored! { struct NewSession { secret: SecretHash, address: Option<IpAddr>, browser: Option<SecretHash> } }
stored! { struct RefusedSignIn { name: String, address: Option<IpAddr>, attempts: u64 } }
stored! { struct NewLink { secret: SecretHash, ttl_seconds: u64 } }
stored! { struct SecretUse { secret: SecretHash, at: Timestamp } }
stored! { struct SecondFactor { key: [u8; 20], last_step: u64, recovery_codes: Vec<SecretHash> } }
stored! { enum CodeProof { Step(step: u64), Recovery(digest: SecretHash) } }
