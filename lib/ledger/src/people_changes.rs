//! People, their sessions and their API tokens. Since version 4.
//!
//! Invariants: passwords are hashed before they reach the ledger, because hashing would delay other commands. A
//! person's command has an effect only if its session or token is still valid, with at least the role that the
//! coordinator checked.

mod command;
mod second_factor;

use super::{
    Ledger, Outcome, Refusal,
    clock::ClockStep,
    context::{Context, check_name},
};
use crate::people::{
    Account, ApiToken, CodeProof, MAX_API_TOKENS_OF_PERSON, MAX_BROWSERS, MAX_PEOPLE, People, Person,
    SecretHash, Session, SignInLink, SignedIn,
};
use netguard_core::{
    identity::{MAX_NAME_LEN, Role},
    time::{Timestamp, format_duration},
};
use std::time::Duration;

pub use command::{NewLink, NewSession, PeopleCommand, RefusedSignIn, SecretUse, SignInProof};

/// Longest life of a sign-in link and of an API token.
pub const MAX_LINK_TTL: Duration = Duration::from_secs(7 * 86_400);
pub const MAX_API_TOKEN_TTL: Duration = Duration::from_secs(366 * 86_400);
/// Longest address of a console, issuer, subject and password hash, in bytes. OpenID Connect allows a subject of 255.
const MAX_TEXT: usize = 512;
/// Maximum number of uses that one command records, which takes a few milliseconds.
pub const MAX_USES: usize = 1_000;
/// Maximum number of people with the same name at OpenID Connect providers.
const MAX_NAMESAKES: u32 = 1_000;

impl People {
    /// Shifts all times after the ledger's clock was set.
    pub(super) fn shift(&mut self, step: ClockStep) {
        let shift = |at: &mut Timestamp| *at = step.shift(*at);
        self.by_name = self
            .by_name
            .iter()
            .map(|(name, person)| {
                let mut person = person.clone();
                person.link.iter_mut().for_each(|link| shift(&mut link.expires_at));
                (name.clone(), person)
            })
            .collect();
        self.sessions = self
            .sessions
            .iter()
            .map(|(secret, session)| {
                let mut session = session.clone();
                [&mut session.started_at, &mut session.used_at, &mut session.recorded_at]
                    .into_iter()
                    .for_each(shift);
                (*secret, session)
            })
            .collect();
        self.tokens = self
            .tokens
            .iter()
            .map(|(secret, token)| {
                let mut token = token.clone();
                shift(&mut token.expires_at);
                (*secret, token)
            })
            .collect();
    }
}

impl Ledger {
    /// Returns the people who may sign in, with their sessions and API tokens.
    #[must_use]
    pub fn people(&self) -> &People {
        &self.people
    }

    /// Checks again that a person's session is valid and has the required role, since the coordinator may have had an
    /// older ledger.
    ///
    /// Errors: [`Refusal::SignedOut`].
    pub(super) fn check_signed_in(&self, by: &SignedIn) -> Result<(), Refusal> {
        match self.people.signed_in(&by.secret, self.now) {
            Some(current) if current.name == by.name && current.role >= by.role => Ok(()),
            _ => Err(Refusal::SignedOut { name: by.name.clone() }),
        }
    }

    pub(super) fn change_people(
        &mut self,
        context: &mut Context<'_>,
        command: &PeopleCommand,
    ) -> Result<Outcome, Refusal> {
        let outcome = match command {
            PeopleCommand::Add { name, role, link } => self.add_person(context, name, *role, link.as_ref()),
            PeopleCommand::Change { name, role, is_disabled, link } => {
                self.change_person(context, name, *role, *is_disabled, link.as_ref())
            }
            PeopleCommand::Remove { name } => self.remove_person(name),
            PeopleCommand::SignIn { by, session } => self.sign_in(context, by, None, session),
            PeopleCommand::SignInWithCode { by, code, session } => {
                self.sign_in(context, by, Some(code), session)
            }
            PeopleCommand::AddSecondFactor { name, factor, keep } => {
                self.add_second_factor(name, factor, keep)
            }
            PeopleCommand::RenewRecoveryCodes { name, code, recovery_codes } => {
                self.renew_recovery_codes(name, code, recovery_codes)
            }
            PeopleCommand::RemoveSecondFactor { name, code } => {
                self.remove_second_factor(name, code.as_ref())
            }
            PeopleCommand::SetPassword { name, previous, password_hash, keep } => {
                self.set_password(name, previous.as_ref(), password_hash, keep)
            }
            PeopleCommand::EndSessions { name, session } => self.end_sessions(name, session.as_deref()),
            PeopleCommand::RecordUse { uses } => Ok(self.record_use(context, uses)),
            PeopleCommand::CreateApiToken { name, person, role, secret, ttl_seconds } => self
                .create_api_token(
                    context,
                    (person.as_str(), name.as_str()),
                    (*role, false),
                    *secret,
                    *ttl_seconds,
                ),
            PeopleCommand::CreateTaxiiToken { name, person, secret, ttl_seconds } => self.create_api_token(
                context,
                (person, name),
                (Role::AdminViewer, true),
                *secret,
                *ttl_seconds,
            ),
            PeopleCommand::RevokeApiToken { name, person } => self.revoke_api_token(person, name),
            PeopleCommand::SetConsoleUrl { url } => self.set_console_url(url),
            PeopleCommand::NotSignedIn { .. } => return Ok(Outcome::Done),
        }?;
        if outcome != Outcome::Unchanged && command.is_audited() {
            self.people.changes += 1;
        }
        Ok(outcome)
    }

    fn person(&self, name: &str) -> Result<&Person, Refusal> {
        self.people
            .get(name)
            .ok_or_else(|| Refusal::NoPerson { name: name.chars().take(MAX_NAME_LEN).collect() })
    }

    fn add_person(
        &mut self,
        context: &Context<'_>,
        name: &str,
        role: Role,
        link: Option<&NewLink>,
    ) -> Result<Outcome, Refusal> {
        check_name("a person's name", name)?;
        check_role(role)?;
        if self.people.get(name).is_some() {
            return Err(Refusal::PersonExists { name: name.to_owned() });
        }
        let link = link.map(|link| valid_link(context, link)).transpose()?;
        self.insert_person(context, name, role, Account::Local { password_hash: None }, link)
    }

    fn insert_person(
        &mut self,
        context: &Context<'_>,
        name: &str,
        role: Role,
        account: Account,
        link: Option<SignInLink>,
    ) -> Result<Outcome, Refusal> {
        if self.people.by_name.size() >= MAX_PEOPLE {
            return Err(Refusal::Full { what: "the list of people".to_owned(), limit: MAX_PEOPLE as u64 });
        }
        let person = Person {
            name: name.to_owned(),
            role,
            account,
            is_disabled: false,
            created_by: context.actor.to_string(),
            created_at: context.now,
            link,
            browsers: Vec::new(),
            second_factor: None,
        };
        self.people.by_name.insert_mut(name.to_owned(), person);
        Ok(Outcome::Done)
    }

    fn change_person(
        &mut self,
        context: &Context<'_>,
        name: &str,
        role: Option<Role>,
        is_disabled: Option<bool>,
        link: Option<&NewLink>,
    ) -> Result<Outcome, Refusal> {
        let before = self.person(name)?;
        if let Account::Oidc { issuer, .. } = &before.account
            && (link.is_some() || role.is_some_and(|role| role != before.role))
        {
            return Err(Refusal::BadValue {
                what: format!("the account of {name}"),
                takes: format!("its role from {issuer} at each sign-in, and no link"),
            });
        }
        role.map_or(Ok(()), check_role)?;
        let link = link.map(|link| valid_link(context, link)).transpose()?;
        let mut person = before.clone();
        person.role = role.unwrap_or(person.role);
        person.is_disabled = is_disabled.unwrap_or(person.is_disabled);
        person.link = link.or(person.link).filter(|_| !person.is_disabled);
        if person == *before {
            return Ok(Outcome::Unchanged);
        }
        if person.is_disabled {
            self.people.end_sessions(name, |_| true);
        }
        self.people.by_name.insert_mut(name.to_owned(), person);
        Ok(Outcome::Done)
    }

    fn remove_person(&mut self, name: &str) -> Result<Outcome, Refusal> {
        self.person(name)?;
        self.people.end_sessions(name, |_| true);
        self.people.end_tokens(|token| token.person == name);
        self.people.by_name.remove_mut(name);
        Ok(Outcome::Done)
    }

    fn sign_in(
        &mut self,
        context: &mut Context<'_>,
        by: &SignInProof,
        code: Option<&CodeProof>,
        session: &NewSession,
    ) -> Result<Outcome, Refusal> {
        let factor = match by {
            SignInProof::Password { name, .. } | SignInProof::Link { name, .. } => {
                self.factor_after_use(name, code)?
            }
            SignInProof::Oidc { .. } => None,
        };
        let name = match by {
            SignInProof::Password { name, password_hash } => {
                let account = Account::Local { password_hash: Some(password_hash.clone()) };
                let person = self.people.get(name).filter(|person| person.account == account);
                person.filter(|person| !person.is_disabled).ok_or(Refusal::SignIn)?;
                name.clone()
            }
            SignInProof::Link { name, secret, password_hash } => {
                self.use_link(context, name, secret, password_hash.as_ref())?;
                name.clone()
            }
            SignInProof::Oidc { issuer, subject, name, role } => {
                self.sign_in_from_provider(context, (issuer.as_str(), subject.as_str()), name, *role)?
            }
        };
        self.store_factor(&name, factor);
        self.people.remove_expired(context.now);
        if let (Some(browser), Some(person)) = (session.browser, self.people.by_name.get_mut(&name)) {
            person.browsers.push(browser);
            let excess = person.browsers.len().saturating_sub(MAX_BROWSERS);
            person.browsers.drain(..excess);
        }
        let begun = Session {
            person: name,
            started_at: context.now,
            used_at: context.now,
            recorded_at: context.now,
            address: session.address,
        };
        self.people.add_session(session.secret, begun);
        Ok(Outcome::Done)
    }

    /// Invalidates a link, and sets the password if the person chose one.
    fn use_link(
        &mut self,
        context: &Context<'_>,
        name: &str,
        secret: &SecretHash,
        password_hash: Option<&String>,
    ) -> Result<(), Refusal> {
        let person = self.people.with_link(secret, context.now).filter(|person| person.name == name);
        let mut person = person.cloned().ok_or(Refusal::SignIn)?;
        person.link = None;
        if let Some(password_hash) = password_hash {
            check_text("a password's hash", password_hash)?;
            person.account = Account::Local { password_hash: Some(password_hash.clone()) };
            self.people.end_sessions(name, |_| true);
        }
        self.people.by_name.insert_mut(name.to_owned(), person);
        Ok(())
    }

    /// Finds the person whom a provider has identified, or adds them. Returns their name in the cluster.
    fn sign_in_from_provider(
        &mut self,
        context: &mut Context<'_>,
        (issuer, subject): (&str, &str),
        name: &str,
        role: Role,
    ) -> Result<String, Refusal> {
        check_role(role)?;
        check_name("a person's name", name)?;
        check_text("an issuer", issuer)?;
        check_text("a subject", subject)?;
        let account = Account::Oidc { issuer: issuer.to_owned(), subject: subject.to_owned() };
        if let Some(known) = self.people.with_account(&account) {
            if known.is_disabled {
                return Err(Refusal::SignIn);
            }
            let known = Person { role, ..known.clone() };
            let name = known.name.clone();
            self.people.by_name.insert_mut(name.clone(), known);
            return Ok(name);
        }
        let numbered = (2..=MAX_NAMESAKES).map(|number| {
            let number = format!("-{number}");
            let kept: String = name.chars().take(MAX_NAME_LEN - number.len()).collect();
            kept + &number
        });
        let free =
            std::iter::once(name.to_owned()).chain(numbered).find(|name| self.people.get(name).is_none());
        let free = free.ok_or_else(|| Refusal::PersonExists { name: name.to_owned() })?;
        self.insert_person(context, &free, role, account, None)?;
        if free != name {
            context.audit_note = Some(format!("as {free}"));
        }
        Ok(free)
    }

    fn set_password(
        &mut self,
        name: &str,
        previous: Option<&String>,
        password_hash: &str,
        keep: &SecretHash,
    ) -> Result<Outcome, Refusal> {
        check_text("a password's hash", password_hash)?;
        let mut person = self.person(name)?.clone();
        if person.account != (Account::Local { password_hash: previous.cloned() }) {
            return Err(Refusal::SignIn);
        }
        person.account = Account::Local { password_hash: Some(password_hash.to_owned()) };
        self.people.by_name.insert_mut(name.to_owned(), person);
        self.people.end_sessions(name, |secret| secret != keep);
        Ok(Outcome::Done)
    }

    fn end_sessions(&mut self, name: &str, session: Option<&str>) -> Result<Outcome, Refusal> {
        self.person(name)?;
        let ended = self.people.end_sessions(name, |secret| session.is_none_or(|id| secret.id() == id));
        Ok(if ended == 0 { Outcome::Unchanged } else { Outcome::Done })
    }

    fn record_use(&mut self, context: &Context<'_>, uses: &[SecretUse]) -> Outcome {
        let mut outcome = Outcome::Unchanged;
        for SecretUse { secret, at } in uses.iter().take(MAX_USES) {
            let at = (*at).min(context.now);
            if let Some(session) = self.people.sessions.get_mut(secret).filter(|session| session.used_at < at)
            {
                (session.used_at, session.recorded_at) = (at, context.now);
                outcome = Outcome::Done;
            } else if let Some(token) =
                self.people.tokens.get_mut(secret).filter(|token| token.used_at.is_none_or(|used| used < at))
            {
                token.used_at = Some(at);
                outcome = Outcome::Done;
            }
        }
        outcome
    }

    fn create_api_token(
        &mut self,
        context: &Context<'_>,
        (person, name): (&str, &str),
        (role, taxii_only): (Role, bool),
        secret: SecretHash,
        ttl_seconds: u64,
    ) -> Result<Outcome, Refusal> {
        check_name("an API token's name", name)?;
        check_role(role)?;
        let owner = self.person(person)?;
        if role > owner.role {
            return Err(Refusal::BadValue {
                what: format!("an API token of {person}"),
                takes: format!("at most the role {}", owner.role),
            });
        }
        let length = Duration::from_secs(ttl_seconds);
        check_length("an API token's life", length, MAX_API_TOKEN_TTL)?;
        self.people.remove_expired(context.now);
        let count = self.people.api_tokens().filter(|token| token.person == person).count();
        if self.people.api_tokens().any(|token| token.person == person && token.name == name) {
            return Err(Refusal::ApiTokenExists { person: person.to_owned(), name: name.to_owned() });
        }
        if count >= MAX_API_TOKENS_OF_PERSON {
            let limit = MAX_API_TOKENS_OF_PERSON as u64;
            return Err(Refusal::Full { what: format!("the list of API tokens of {person}"), limit });
        }
        let token = ApiToken {
            name: name.to_owned(),
            person: person.to_owned(),
            role,
            created_at: context.now,
            expires_at: context.now.saturating_add(length),
            used_at: None,
            taxii_only,
        };
        self.people.tokens.insert_mut(secret, token);
        Ok(Outcome::Done)
    }

    fn revoke_api_token(&mut self, person: &str, name: &str) -> Result<Outcome, Refusal> {
        let shortened = |text: &str| text.chars().take(MAX_NAME_LEN).collect();
        match self.people.end_tokens(|token| token.person == person && token.name == name) {
            0 => Err(Refusal::NoApiToken { person: shortened(person), name: shortened(name) }),
            _ => Ok(Outcome::Done),
        }
    }

    fn set_console_url(&mut self, url: &str) -> Result<Outcome, Refusal> {
        let is_url = url.starts_with("https://") || url.starts_with("http://");
        if !is_url || url.len() > MAX_TEXT || !url.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(Refusal::BadValue {
                what: "the address of a console".to_owned(),
                takes: format!("a URL of at most {MAX_TEXT} visible ASCII characters"),
            });
        }
        if self.people.console_url == url {
            return Ok(Outcome::Unchanged);
        }
        url.clone_into(&mut self.people.console_url);
        Ok(Outcome::Done)
    }
}

fn valid_link(context: &Context<'_>, link: &NewLink) -> Result<SignInLink, Refusal> {
    let length = Duration::from_secs(link.ttl_seconds);
    check_length("a sign-in link's life", length, MAX_LINK_TTL)?;
    Ok(SignInLink { secret: link.secret, expires_at: context.now.saturating_add(length) })
}

fn check_length(what: &str, length: Duration, max: Duration) -> Result<(), Refusal> {
    if length.is_zero() || length > max {
        let takes = format!("1s to {}", format_duration(max.as_secs()));
        return Err(Refusal::BadValue { what: what.to_owned(), takes });
    }
    Ok(())
}

fn check_role(role: Role) -> Result<(), Refusal> {
    if role.is_admin() {
        return Ok(());
    }
    Err(Refusal::BadValue {
        what: "a person's role".to_owned(),
        takes: "admin:viewer, admin:operator or admin:owner".to_owned(),
    })
}

fn check_text(what: &str, text: &str) -> Result<(), Refusal> {
    if text.is_empty() || text.len() > MAX_TEXT || text.chars().any(char::is_control) {
        let takes = format!("1 to {MAX_TEXT} bytes without control characters");
        return Err(Refusal::BadValue { what: what.to_owned(), takes });
    }
    Ok(())
}
