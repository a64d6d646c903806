//! The second step of a sign-in, and how people turn their second factor on and off.

use super::{
    BegunSession, SignIn, SignInError, codes, known_browser, password_hash, pending::Pending, session_of,
    to_name,
};
use crate::caller::Caller;
use data_encoding::BASE32_NOPAD;
use netguard_cluster::wall_clock;
use netguard_ledger::{
    PeopleCommand, SignInProof,
    people::{CodeProof, Person, SecondFactor, SecretHash, SignedIn},
};
use std::time::Instant;

/// The purpose of what is pending between the steps of a sign-in.
const SIGN_IN: &str = "sign-in";

/// A key for an app. It is not stored before a code shows that the app has it.
pub(crate) struct NewKey {
    /// In base32.
    pub(crate) key: String,
    pub(crate) uri: String,
    pub(crate) pending: String,
}

/// Returns the text with which a person whose password was right can enter the code.
pub(super) fn pending_sign_in(name: &str, password_hash: &str) -> String {
    Pending::sign(name, SIGN_IN, password_hash, wall_clock::now())
}

impl SignIn {
    /// Finishes a sign-in with a code. `browser` is the secret of the browser, or empty.
    pub(crate) async fn by_code(
        &self,
        caller: &Caller,
        pending: &str,
        code: &str,
        browser: &str,
    ) -> Result<BegunSession, SignInError> {
        let pending = Pending::parse(pending).ok_or(SignInError::Restart)?;
        let result = self.try_code(caller, pending, code, browser).await;
        self.report(caller, pending.value, &result);
        result
    }

    async fn try_code(
        &self,
        caller: &Caller,
        pending: Pending<'_>,
        code: &str,
        browser: &str,
    ) -> Result<BegunSession, SignInError> {
        self.count_unverified(caller)?;
        let (ledger, name) = (self.current_ledger().await?, to_name(pending.value));
        let person = ledger.people().get(&name).ok_or(SignInError::Restart)?;
        let hash = password_hash(person).filter(|hash| pending.is_valid(SIGN_IN, hash, wall_clock::now()));
        let password_hash = hash.ok_or(SignInError::Restart)?;
        let browser = known_browser(&ledger, &name, browser);
        let code = self.check_code(person, code, browser)?;
        self.begin(caller, SignInProof::Password { name, password_hash }, code, browser.is_none()).await
    }

    /// Checks a code, or returns `None` if the person needs none. `client` is a known browser or a session.
    ///
    /// Errors: it is wrong or was used, or there were too many wrong ones.
    pub(super) fn check_code(
        &self,
        person: &Person,
        typed: &str,
        client: Option<SecretHash>,
    ) -> Result<Option<CodeProof>, SignInError> {
        let Some(factor) = &person.second_factor else { return Ok(None) };
        let guessing = &self.shared.guessing;
        guessing
            .count_code(&person.name, client, Instant::now())
            .map_err(|wait| SignInError::TooMany { wait })?;
        let code = codes::check(factor, typed, wall_clock::now()).ok_or(SignInError::WrongCode)?;
        guessing.forget_codes(&person.name, client);
        Ok(Some(code))
    }

    /// Generates a key for the signed-in person.
    pub(crate) async fn begin_second_factor(
        &self,
        caller: &Caller,
        password: String,
    ) -> Result<NewKey, SignInError> {
        let (person, hash) = self.own_account(caller).await?;
        if person.second_factor.is_some() {
            return Err(SignInError::Account("you have a second factor already: turn it off first"));
        }
        self.confirm_password(caller, password, hash.clone()).await?;
        let key = BASE32_NOPAD.encode(&codes::random::<20>()?);
        let (name, cluster) = (&person.name, &caller.spiffe.cluster);
        let uri = format!("otpauth://totp/NetGuard:{name}%40{cluster}?secret={key}&issuer=NetGuard");
        let pending = Pending::sign(&key, &session_of(caller)?.secret.id(), &hash, wall_clock::now());
        Ok(NewKey { key, uri, pending })
    }

    /// Turns the second factor on, if the code belongs to the new key. Returns the recovery codes.
    pub(crate) async fn confirm_second_factor(
        &self,
        caller: &Caller,
        pending: &str,
        code: &str,
    ) -> Result<Vec<String>, SignInError> {
        let (person, hash) = self.own_account(caller).await?;
        let (keep, now) = (session_of(caller)?.secret, wall_clock::now());
        let pending = Pending::parse(pending).filter(|pending| pending.is_valid(&keep.id(), &hash, now));
        let key = pending.and_then(|pending| BASE32_NOPAD.decode(pending.value.as_bytes()).ok());
        let key = key.and_then(|key| <[u8; 20]>::try_from(key).ok()).ok_or(SignInError::Account(
            "this key has expired: delete it in your app, and set the second factor up again",
        ))?;
        let (shown, recovery_codes) = codes::recovery_codes()?;
        let new = SecondFactor { key, last_step: 0, recovery_codes };
        let factor = codes::check(&new, code, now).and_then(|code| new.after_use(&code));
        let factor = factor.ok_or(SignInError::WrongCode)?;
        self.commit(caller, PeopleCommand::AddSecondFactor { name: person.name, factor, keep }).await?;
        Ok(shown)
    }

    /// Replaces the recovery codes of the signed-in person, and returns the new ones.
    pub(crate) async fn renew_recovery_codes(
        &self,
        caller: &Caller,
        password: String,
        code: &str,
    ) -> Result<Vec<String>, SignInError> {
        let (name, code) = self.confirm_both(caller, password, code).await?;
        let (shown, recovery_codes) = codes::recovery_codes()?;
        self.commit(caller, PeopleCommand::RenewRecoveryCodes { name, code, recovery_codes }).await?;
        Ok(shown)
    }

    /// Turns the second factor of the signed-in person off.
    pub(crate) async fn remove_second_factor(
        &self,
        caller: &Caller,
        password: String,
        code: &str,
    ) -> Result<(), SignInError> {
        let (name, code) = self.confirm_both(caller, password, code).await?;
        self.commit(caller, PeopleCommand::RemoveSecondFactor { name, code: Some(code) }).await
    }

    /// Checks the password and a code of the signed-in person. Returns the person's name with the code.
    async fn confirm_both(
        &self,
        caller: &Caller,
        password: String,
        code: &str,
    ) -> Result<(String, CodeProof), SignInError> {
        let (person, hash) = self.own_account(caller).await?;
        self.confirm_password(caller, password, hash).await?;
        let code = self.check_code(&person, code, Some(session_of(caller)?.secret))?;
        Ok((person.name, code.ok_or(SignInError::Account("you have no second factor"))?))
    }

    /// Returns the signed-in person with the hash of their password.
    ///
    /// Errors: the account cannot have a second factor.
    async fn own_account(&self, caller: &Caller) -> Result<(Person, String), SignInError> {
        let SignedIn { name, .. } = session_of(caller)?;
        let ledger = self.current_ledger().await?;
        let person = ledger.people().get(name).ok_or(SignInError::Wrong)?;
        let hash = password_hash(person).ok_or(SignInError::Account(
            "a second factor needs a password here; accounts at an OpenID Connect provider use the provider's",
        ))?;
        Ok((person.clone(), hash))
    }
}
