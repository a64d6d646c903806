//! Second factors of local accounts. Since version 5.
//!
//! Invariant: a command with a code uses it up, so that the whole cluster accepts each code once.

use crate::{
    Ledger, Outcome, Refusal,
    people::{Account, CodeProof, RECOVERY_CODES, SecondFactor, SecretHash},
};

impl Ledger {
    /// Returns a person's second factor as it is after the use of a code, or `None` if they have none. Changes nothing.
    ///
    /// Errors: [`Refusal::SignIn`] if the code is missing or was used, or if there is no factor for it.
    pub(super) fn factor_after_use(
        &self,
        name: &str,
        code: Option<&CodeProof>,
    ) -> Result<Option<SecondFactor>, Refusal> {
        match (self.people.get(name).and_then(|person| person.second_factor.as_ref()), code) {
            (None, None) => Ok(None),
            (Some(factor), Some(code)) => factor.after_use(code).map(Some).ok_or(Refusal::SignIn),
            _ => Err(Refusal::SignIn),
        }
    }

    pub(super) fn store_factor(&mut self, name: &str, mut factor: Option<SecondFactor>) {
        if let Some(factor) = &mut factor {
            factor.recovery_codes.truncate(RECOVERY_CODES);
        }
        if let Some(person) = self.people.by_name.get_mut(name) {
            person.second_factor = factor;
        }
    }

    pub(super) fn add_second_factor(
        &mut self,
        name: &str,
        factor: &SecondFactor,
        keep: &SecretHash,
    ) -> Result<Outcome, Refusal> {
        let person = self.person(name)?;
        let has_password = matches!(person.account, Account::Local { password_hash: Some(_) });
        if !has_password || person.second_factor.is_some() {
            return Err(Refusal::BadValue {
                what: "a new second factor".to_owned(),
                takes: "an account that has a password and no second factor".to_owned(),
            });
        }
        self.store_factor(name, Some(factor.clone()));
        self.people.end_sessions(name, |secret| secret != keep);
        Ok(Outcome::Done)
    }

    pub(super) fn renew_recovery_codes(
        &mut self,
        name: &str,
        code: &CodeProof,
        recovery_codes: &[SecretHash],
    ) -> Result<Outcome, Refusal> {
        let factor = self.factor_after_use(name, Some(code))?;
        let renewed = factor.map(|factor| SecondFactor { recovery_codes: recovery_codes.to_vec(), ..factor });
        self.store_factor(name, renewed);
        Ok(Outcome::Done)
    }

    pub(super) fn remove_second_factor(
        &mut self,
        name: &str,
        code: Option<&CodeProof>,
    ) -> Result<Outcome, Refusal> {
        if self.person(name)?.second_factor.is_none() {
            return Ok(Outcome::Unchanged);
        }
        if code.is_some() {
            self.factor_after_use(name, code)?;
        }
        self.store_factor(name, None);
        Ok(Outcome::Done)
    }
}
