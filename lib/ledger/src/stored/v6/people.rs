//! People, whose API tokens can be limited to TAXII.

use crate::stored::{
    Map,
    v3::Timestamp,
    v4::{NewLink, NewSession, RefusedSignIn, SecretHash, SecretUse, Session, SignInProof},
    v5::{CodeProof, Person, Role, SecondFactor},
};
use crate::{self as ledger, people};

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
    pub(crate) struct ApiToken for people::ApiToken {
        name: String,
        person: String,
        role: Role,
        created_at: Timestamp,
        expires_at: Timestamp,
        used_at: Option<Timestamp>,
        taxii_only: bool,
    }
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
        SignInWithCode { by: SignInProof, code: CodeProof, session: NewSession },
        AddSecondFactor { name: String, factor: SecondFactor, keep: SecretHash },
        RenewRecoveryCodes { name: String, code: CodeProof, recovery_codes: Vec<SecretHash> },
        RemoveSecondFactor { name: String, code: Option<CodeProof> },
        CreateTaxiiToken { name: String, person: String, secret: SecretHash, ttl_seconds: u64 },
    }
}
