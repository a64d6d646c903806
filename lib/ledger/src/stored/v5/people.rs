//! People, with their second factors.

use crate as ledger;
use crate::{
    people,
    stored::{
        Map,
        v3::Timestamp,
        v4::{
            Account, ApiToken, NewLink, NewSession, RefusedSignIn, Role, SecretHash, SecretUse, Session,
            SignInLink, SignInProof,
        },
    },
};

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
        second_factor: Option<SecondFactor>,
    }
}

stored! {
    pub struct SecondFactor for people::SecondFactor {
        key: [u8; 20],
        last_step: u64,
        recovery_codes: Vec<SecretHash>,
    }
}

stored! {
    pub enum CodeProof for people::CodeProof { Step(step: u64), Recovery(digest: SecretHash) }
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
    }
    without { CreateTaxiiToken }
}
